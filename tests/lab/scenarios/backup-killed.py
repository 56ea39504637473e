# SPDX-License-Identifier: Apache-2.0
"""A backup is interrupted where its own programs can't be: droverd is killed on the host that saves, then the VM's host loses its power. Each
time the backup is made in the end, and what it has is whole. Before that, one is cancelled."""
from __future__ import annotations

import time
from typing import TYPE_CHECKING, Any

from lab import nas, own_disks, records, settings

if TYPE_CHECKING:
    from lab.scenario import Guest, Scenario

COVERS = ("backup", "node-agent/agent", "node-agent/decide")
FRESH = SPOILS = True  # a cluster keeps its backup target after the NAS is gone
LONG = True  # ten minutes in emulated hosts
NEW_MIB = 24


def begin(s: Scenario, guest: Guest, uid: str) -> dict[str, Any]:
    """Until a host saves it."""
    guest.host.run(f"dd if=/dev/urandom of=/dev/mapper/drover-{uid} bs=1M seek=32 count={NEW_MIB} oflag=direct status=none", timeout=120)
    known = {backup["id"] for backup in s.cluster.read("/backups")["backups"]}
    s.lab.hosts[0].run(f"drover backup now {guest.name} > /run/now 2>&1 &")
    end = time.monotonic() + 90 * settings.slack()
    while True:
        backups = s.cluster.read("/backups")["backups"]
        if backups and backups[-1]["id"] not in known and backups[-1]["state"] == "running":
            found: dict[str, Any] = backups[-1]
            return found
        s.check(time.monotonic() < end, f"nobody saves it: {backups[-1:]}")
        time.sleep(0.1)


def wait_done(s: Scenario, what: str) -> None:
    began = time.monotonic()
    while (last := s.cluster.read("/backups")["backups"][-1])["state"] != "done":
        s.check(last["state"] != "failed" and time.monotonic() < began + 150 * settings.slack(), f"{what}: {last}")
        time.sleep(0.5)
    s.figure(f"{what}_saved_s", time.monotonic() - began)


def cancel(s: Scenario, guest: Guest, uid: str) -> None:
    begin(s, guest, uid)
    task = s.cluster.read("/tasks?kind=backup")["tasks"][0]["id"]
    s.cluster.ask("task", "cancel", task)
    waited = s.lab.hosts[0].run(f"drover task wait {task} --timeout 150", timeout=180, check=False)
    s.check(waited.status == 3, f"the backup does not end as cancelled: {waited.out}{waited.err}")
    s.check(guest.writer.wait_count(5, 60), "the VM takes no records after the cancellation")


def run(s: Scenario) -> None:
    s.cluster.ask("disk", "create", "own", own_disks.SIZE, "--on", "h2", "--on", "h3")
    guest = own_disks.create_vm(s, size="own")
    found = own_disks.wait_copies(s, guest, 60)
    nas.serve(s.lab.hosts[0])
    s.cluster.ask("backup", "to", f"nfs://{s.lab.hosts[0].address}/")

    cancel(s, guest, found["uid"])
    backup = begin(s, guest, found["uid"])
    s.say(f"droverd is killed on {backup['host']}, which saves")
    s.lab.host(backup["host"]).run("systemctl kill -s KILL droverd")
    wait_done(s, "killed")

    before = dict(guest.writer.acknowledged)
    backup = begin(s, guest, found["uid"])
    lost = guest.host
    s.say(f"power cut: {lost.name}, which has the VM, while {backup['host']} saves")
    lost.power_cut()
    wait_done(s, "power_cut")
    s.cluster.ask("vm", "restore", guest.name, "--as", "good", "--no-start", timeout=600)
    restores = s.cluster.ask("task", "list", "--kind", "restore")["tasks"]
    s.check([(task["target"], task["state"]) for task in restores] == [("good", "completed")], f"the restore tasks: {restores}")
    disk = s.cluster.read("/disks/" + s.cluster.vm("good")["spec"]["disks"][0]["disk"])
    own_disks.read_copy(s.lab.host(disk["copies"][0]["host"]), disk["uid"], guest.disk)
    problems = records.check_disk(guest.disk, before)
    s.check_safety(not problems, "; ".join(problems))
    s.cluster.ask("vm", "delete", "good", "--disks")
    lost.power_on()
    lost.wait_ready()


def end(s: Scenario) -> None:
    nas.stop(s.lab.hosts[0])
