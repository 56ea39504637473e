# SPDX-License-Identifier: Apache-2.0
"""A backup counts when a VM has come up from it: at once when somebody asks, and by itself after the night."""
from __future__ import annotations

import time
from typing import TYPE_CHECKING, Any

from lab import nas, own_disks, settings

if TYPE_CHECKING:
    from collections.abc import Callable

    from lab.scenario import Scenario

COVERS = ("backup", "node-agent/agent", "node-agent/decide")
FRESH = SPOILS = True  # a cluster keeps its backup target after the NAS is gone
# From now. The backup window begins at EVENING_S and lasts five hours. The restore test follows it.
EVENING_S, NIGHT_S, MORNING_S = 2 * 3600, 5 * 3600, 8 * 3600


def turn_clocks(s: Scenario, ahead_s: float) -> None:
    for host in s.lab.hosts:
        host.run(f"date -s @{time.time() + ahead_s:.0f}")


def wait_last(s: Scenario, problem: str, holds: Callable[[dict[str, Any]], object]) -> dict[str, Any]:
    """Returns the latest backup once it meets the condition."""
    deadline = time.monotonic() + 600 * settings.slack()
    while not holds(last := s.cluster.read("/backups")["backups"][-1]):
        s.check(last["state"] != "failed" and time.monotonic() < deadline, f"{problem}: {last}")
        time.sleep(2)
    return dict(last)


def run(s: Scenario) -> None:
    server = s.lab.hosts[0]
    nas.serve(server)
    guest = own_disks.create_vm(s)
    own_disks.wait_copies(s, guest, 60)
    s.cluster.ask("cluster", "set", "backup-time", time.strftime("%H:%M", time.gmtime(time.time() + EVENING_S)))
    s.cluster.ask("backup", "to", f"nfs://{server.address}/")
    s.cluster.ask("backup", "now", guest.name, timeout=600)
    began = time.monotonic()
    said = server.run(["drover", "vm", "restore", guest.name, "--try"], timeout=900)
    s.figure("try_s", time.monotonic() - began)
    s.say(said.out.strip())
    proof = s.cluster.read("/backups")["backups"][-1]["proof"]
    s.check(proof["state"] == "done", f"it did not come up: {proof}")
    s.check(guest.writer.wait_count(10, 60), "the VM that runs was disturbed")

    manual_id = s.cluster.read("/backups")["backups"][-1]["id"]
    turn_clocks(s, NIGHT_S)
    wait_last(s, "no nightly backup is done", lambda backup: backup["id"] != manual_id and backup["state"] == "done")
    turn_clocks(s, MORNING_S)
    last = wait_last(s, "the nightly backup is not tested", lambda backup: backup.get("proof") and backup["proof"]["state"] != "running")
    s.check(last["proof"]["state"] == "done" and last["proof"]["store_checked"], f"it did not come up: {last}")
    s.figure("spoke_after_s", last["proof"]["took_ms"] / 1000)
    said = server.run(["drover", "backup", "status"])
    s.check("1 of 1 VMs have passed a restore test" in said.out, said.out)


def end(s: Scenario) -> None:
    turn_clocks(s, 0)
    nas.stop(s.lab.hosts[0])
