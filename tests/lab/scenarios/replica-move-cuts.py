# SPDX-License-Identifier: Apache-2.0
"""Each host of a replica move loses its power at each step of it. Afterwards the VM has two equal replicas with every acknowledged
record. DROVER_LAB_FAULTS selects cases, such as "cut-source,switched-new"."""
from __future__ import annotations

import os
import time
from typing import TYPE_CHECKING

from lab import own_disks, replica_moves, settings

if TYPE_CHECKING:
    from lab.scenario import Guest, Scenario

COVERS = ("node-agent/storage", "node-agent/agent/storage", "standby", "consensus")
LONG = SPOILS = True
CASES = [f"{step}-{role}" for step in ("copying", "cut", "switched") for role in ("new", "old", "source")]


def run_case(s: Scenario, guest: Guest, case: str) -> None:
    step, role = case.split("-")
    s.cluster.ask("cluster", "set", "fill-limit", "1M" if step == "copying" else "none")
    move = replica_moves.Move(s, guest)
    if step == "copying":
        end = time.monotonic() + 90 * settings.slack()
        while next(copy["used_bytes"] for copy in own_disks.disk(s, guest)["copies"] if copy["host"] == move.new.name) < 2 << 20:
            s.check(time.monotonic() < end, "nothing arrives on the target")
            time.sleep(0.3)
    else:
        move.wait((step, "done"), 180)
    host, reached = getattr(move, role), move.step()
    host.power_cut()
    s.say(f"power cut: {host.name} ({case})")
    s.check(reached == step, f"{case}: the move was already at the step {reached}")
    began = time.monotonic()
    host.power_on()
    host.wait_ready()
    s.cluster.wait_nodes_up(60 + 4 * s.lease_s)
    s.cluster.ask("cluster", "set", "fill-limit", "none")
    s.check(guest.writer.wait_count(10, 180), f"{case}: the VM takes no records")
    replica_moves.wait_settled(s, guest, 240)
    moved = move.new.name in replica_moves.states(own_disks.disk(s, guest))
    s.check(moved or role == "source" or case == "switched-new", f"{case}: the move has not resumed")
    replica_moves.check_equal(s, guest)
    s.figure(f"{case}_s", time.monotonic() - began)


def run(s: Scenario) -> None:
    guest = own_disks.create_vm(s)
    replica_moves.calm(s, guest)
    replica_moves.fill(guest.host, own_disks.wait_copies(s, guest, 60)["uid"])
    for case in os.environ.get("DROVER_LAB_FAULTS", ",".join(CASES)).split(","):
        run_case(s, guest, case)
    own_disks.check_copies(s, guest)
