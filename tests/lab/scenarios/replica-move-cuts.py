# SPDX-License-Identifier: Apache-2.0
"""Each host of a replica move loses its power at each step of it. One source stays off, so that its replica is rebuilt. After each move
the VM has two equal replicas with every acknowledged record. DROVER_LAB_FAULTS selects moves, such as "cut-source,cut-new+switched-new"."""
from __future__ import annotations

import os
import time
from typing import TYPE_CHECKING

from lab import own_disks, replica_moves, settings

if TYPE_CHECKING:
    from lab.host import Host
    from lab.scenario import Guest, Scenario

COVERS = ("storage", "node-agent/storage", "node-agent/agent/storage", "standby", "consensus")
LONG = SPOILS = True
MOVES = ("cut-old", "copying-old+switched-old", "cut-new+switched-new", "copying-new+switched-source", "cut-source", "copying-source")
# The target's last act in a cut is `drbdmeta set-gi`.
HOLDING_DRBDMETA = """#!/bin/sh
case "$*" in *set-gi*) while [ -e /run/hold ]; do : > /run/held; sleep 0.6; done ;; esac
exec /usr/sbin/drbdmeta.real "$@"
"""


def limit(s: Scenario, rate: str) -> None:
    s.cluster.ask("cluster", "set", "fill-limit", rate)


def hold_cut(new: Host) -> None:
    new.run(["sh", "-c", 'path=$(command -v drbdmeta); [ -e /usr/sbin/drbdmeta.real ] || cp $path /usr/sbin/drbdmeta.real; '
             'printf %s "$0" > $path; rm -f /run/held; : > /run/hold', HOLDING_DRBDMETA])


def wait_on(s: Scenario, host: Host, condition: str) -> None:
    seconds = int(120 * settings.slack())
    if host.run(["timeout", str(seconds), "sh", "-c", f"until {condition}; do sleep 0.6; done"], timeout=seconds + 30, check=False).status:
        s.check(False, f"never on {host.name}: {condition}\n{replica_moves.describe(s)}")


def reach(s: Scenario, move: replica_moves.Move, uid: str, step: str) -> None:
    """Returns while data is being copied, just before the switch, or during the resync."""
    if step == "copying":
        wait_on(s, move.new, f"[ 0$(dmsetup status drover-drover--{uid} 2>/dev/null | cut -d' ' -f4) -gt 4096 ]")
    elif step == "cut":
        wait_on(s, move.new, "[ -e /run/held ]")
    else:
        move.wait(("switched",), 180)
        replica_moves.fill(move.source, uid)
        limit(s, "1M")
        replica_moves.route_resync(move.source, move.new, "del")
        wait_on(s, move.new, "grep -q SyncTarget /proc/drbd")


def power_on(s: Scenario, host: Host) -> None:
    host.power_on()
    host.wait_ready()
    s.cluster.wait_nodes_up(60 + 4 * s.lease_s)


def check_rebuild(s: Scenario, guest: Guest, move: replica_moves.Move) -> None:
    """The VM fails over to the old replica, from which the lost one is rebuilt."""
    s.cluster.ask("cluster", "set", "heal-after", "1")
    after = s.cluster.last_event()
    own_disks.wait(s, move.names[0], "the replica is not rebuilt", lambda disk: disk["compared"]["under_way"] is False and
                   {name for name, state in replica_moves.states(disk).items() if state == "current"} == {move.old.name, move.new.name}, 300)
    s.check("disk.move_done" in [event["kind"] for event in s.cluster.events(after)], "the rebuild was not a move")
    s.check(guest.writer.wait_count(10, 180), "the VM takes no records after its failover")
    s.cluster.ask("cluster", "set", "heal-after", "60")


def check_snapshot(s: Scenario, guest: Guest, move: replica_moves.Move) -> None:
    """A snapshot that is requested during the cut reaches the new replica."""
    def snapshots() -> list[dict[str, object]]:
        return [one for one in s.cluster.read(f"/vms/{guest.name}/snapshots")["snapshots"] if one["name"] == "late"]
    job = move.source.spawn(f"drover vm snapshot {guest.name} --name late")
    end = time.monotonic() + 120 * settings.slack()
    while not (found := snapshots()) or found[0]["state"] == "taking":
        s.check(time.monotonic() < end, f"the snapshot is not taken: {found}")
        if found:
            move.new.run("rm -f /run/hold")
        time.sleep(0.5)
    job.wait(60)
    s.check(found[0]["hosts"] in ([move.source.name, move.new.name], [move.new.name, move.source.name]), f"the snapshot is {found}")
    s.cluster.ask("vm", "snapshot", guest.name, "--delete", "late")


def run_move(s: Scenario, guest: Guest, cases: list[str]) -> None:
    disk, steps = own_disks.disk(s, guest), [case.split("-")[0] for case in cases]
    _, new = replica_moves.old_and_new(s, disk, guest.host)
    if "copying" in steps:
        limit(s, "1M")
    if "cut" in steps:
        hold_cut(new)
    if "switched" in steps:
        replica_moves.route_resync(guest.host, new, "add")
    move = replica_moves.Move(s, guest)
    for case, step in zip(cases, steps):
        reach(s, move, disk["uid"], step)
        host, reached = getattr(move, case.split("-")[1]), move.step()
        host.power_cut()
        s.say(f"power cut: {host.name} ({case})")
        s.check(reached == step, f"{case}: the move was at the step {reached}")
        if case == "cut-old":
            check_snapshot(s, guest, move)
        elif case == "cut-source":
            new.run("rm /run/hold")
        elif case == "copying-source":
            limit(s, "none")
            check_rebuild(s, guest, move)
        power_on(s, host)
        limit(s, "none")
    s.check(guest.writer.wait_count(10, 180), f"{cases}: the VM takes no records")
    replica_moves.wait_settled(s, guest, 240)
    moved = new.name in replica_moves.states(own_disks.disk(s, guest))
    s.check(moved or cases[-1] in ("cut-source", "switched-new"), f"{cases}: the move has not resumed")
    replica_moves.check_equal(s, guest)
    s.figure(f"{'+'.join(cases)}_s", time.monotonic() - move.began)


def run(s: Scenario) -> None:
    s.cluster.poll_s = 1.5
    guest = own_disks.create_vm(s, more=replica_moves.FEW_HEARTBEATS)
    replica_moves.calm(s, guest)
    replica_moves.fill(guest.host, own_disks.wait_copies(s, guest, 60)["uid"])
    for cases in os.environ.get("DROVER_LAB_FAULTS", ",".join(MOVES)).split(","):
        run_move(s, guest, cases.split("+"))
    own_disks.check_copies(s, guest)
