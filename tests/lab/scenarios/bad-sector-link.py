# SPDX-License-Identifier: Apache-2.0
"""A resync meets a bad sector on the VM's host just as the link to the peer is lost, while the disk is written.

DRBD cannot close the link before that read has ended. The writes must still go on, and the kernel must survive the next attach."""
from __future__ import annotations

import contextlib
import importlib
import re
from typing import TYPE_CHECKING

from lab import bad_drive, replica_moves

if TYPE_CHECKING:
    from collections.abc import Iterator

    from lab.host import Host
    from lab.scenario import Scenario

drop = importlib.import_module("scenarios.bad-sector-drop")
COVERS = ("storage/disk", "node-agent/decide/storage")
FRESH = SPOILS = LONG = True
MEMORY_MIB = drop.MEMORY_MIB
PLACE = drop.PLACE + 1


def block(drive: bad_drive.BadDrive, verb: str = "add") -> str:
    """The command that cuts the two hosts off from each other. The third one leads, so there is no election."""
    return f"ip route {verb} blackhole {drive.peer.address}"


def pause_resync(drive: bad_drive.BadDrive) -> None:
    """The peer then lacks PLACE."""
    drive.host.run(block(drive))
    drive.wait("the peer is out of date", lambda disk: len(replica_moves.in_sync(disk)) == 1)
    drive.write(PLACE)
    drive.host.run(f"drbdsetup pause-sync 10000; {block(drive, 'del')}")
    drive.host.run("until grep -q cs:PausedSyncS /proc/drbd; do sleep 0.2; done", timeout=120)


def meet_bad_sector(drive: bad_drive.BadDrive, host: Host, command: str) -> None:
    drive.host.run("dmesg --clear")
    host.run(command)
    drive.host.run("until dmesg | grep -q 'critical medium error'; do sleep 0.1; done", timeout=30)


def lose_peer(drive: bad_drive.BadDrive) -> None:
    drive.host.run(f"{block(drive)}; until grep -q ro:Primary/Unknown /proc/drbd; do sleep 0.1; done", timeout=30)


@contextlib.contextmanager
def gate_held(drive: bad_drive.BadDrive) -> Iterator[None]:
    """The stopped droverd stands for a drive that takes long to fail a read."""
    drive.spoil(PLACE)
    drive.host.suspend_droverd()
    try:
        yield
    finally:
        drive.host.run("pkill -CONT -x droverd")


def prepare(s: Scenario) -> bad_drive.BadDrive:
    drive = bad_drive.BadDrive(s, third=s.cluster.leader())
    s.cluster.prefer(drive.third)
    drive.write(PLACE)
    return drive


def check_recovery(drive: bad_drive.BadDrive) -> None:
    s, owner = drive.s, drive.host
    owner.run("until dmesg | grep -q 'disk( Attaching'; do sleep 0.1; done; sleep 2", timeout=90)
    log = owner.run("dmesg").out
    s.check_safety(re.search("Oops|BUG:", log) is None, f"the kernel has crashed: {log}")
    drop.end_writers(drive)
    s.check("passes before the log has it" not in log, "the read waited until its limit")
    s.check(drive.guest.writer.wait_count(4, 60), "the VM takes no records")

    drive.write(PLACE)  # the block may have been lost
    owner.run(block(drive, "del"))
    drive.wait("two replicas are in sync", lambda disk: len(replica_moves.in_sync(disk)) == 2 and not disk["lost_blocks"])
    replica_moves.check_records(s, drive.guest)
    s.check_no_resets()


def run(s: Scenario) -> None:
    drive = prepare(s)
    pause_resync(drive)
    drop.start_writers(drive)
    with gate_held(drive):
        meet_bad_sector(drive, drive.host, "drbdsetup resume-sync 10000")
        lose_peer(drive)
    check_recovery(drive)
