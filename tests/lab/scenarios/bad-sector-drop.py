# SPDX-License-Identifier: Apache-2.0
"""A read meets a bad sector on the VM's host just as the other replica is dropped, while the disk is written.

The link ends before DRBD sees the error, so no write reaches only the dropped replica, and the kernel survives the next attach.
With both replicas in sync, the error waits for the log."""
from __future__ import annotations

import re
from typing import TYPE_CHECKING

from lab import bad_drive, replica_moves

if TYPE_CHECKING:
    from lab.scenario import Scenario

COVERS = ("storage/disk", "node-agent/storage", "node-agent/decide/storage")
FRESH = SPOILS = LONG = True
MEMORY_MIB = bad_drive.MEMORY_MIB
PLACE, WRITTEN, WRITERS = 40, 48, 4  # a verification blocks the writes to its 16 MiB
# Each writer fills its own MiB with the number of its round, and notes the last round that was acknowledged.
# Like a VM, it sends no flushes, which DRBD can lose at a detach.
WRITE = """for writer in $(seq 0 {last}); do
    (round=0
     until [ -e /run/stop ]; do
        round=$((round + 1))
        yes $round | dd of={device} bs=4k seek=$((({place} + writer) * 256)) count=256 iflag=fullblock oflag=direct || exit
        echo $round > /run/round-$writer
     done; touch /run/ended-$writer) >/dev/null 2>&1 &
done"""


def start_writers(drive: bad_drive.BadDrive) -> None:
    drive.host.run(WRITE.format(device=drive.device, place=WRITTEN, last=WRITERS - 1))


def end_writers(drive: bad_drive.BadDrive) -> None:
    """Also mends the drive, and checks what they have written."""
    s, owner = drive.s, drive.host
    owner.run(f"echo 0 > {bad_drive.drive.SETTINGS}/opts; touch /run/stop")
    for writer in range(WRITERS):
        owner.run(f"until [ -e /run/ended-{writer} ]; do sleep 0.2; done", timeout=120)
        owner.run(f"yes $(cat /run/round-{writer}) | head -c 1M > /run/wanted")
        read = f"dd if={drive.device} bs=1M skip={WRITTEN + writer} count=1 iflag=direct status=none | cmp - /run/wanted"
        s.check_safety(owner.run(read, check=False, timeout=60).status == 0, "an acknowledged write is lost")


def read_beside_drop(drive: bad_drive.BadDrive, verifies: bool) -> None:
    s, owner = drive.s, drive.host
    start_writers(drive)
    drive.spoil(PLACE + 1)
    owner.suspend_droverd()
    try:
        if verifies:  # first, because its start would wait for the other read
            owner.run(f"""dmesg --clear; drbdsetup verify 10000 --start={PLACE * 2048} --stop={(PLACE + 2) * 2048}
                until dmesg | grep -q 'critical medium error'; do sleep 0.1; done
                dd if={drive.device} of=/dev/null bs=4k skip={PLACE * 256} count=1 iflag=direct >/dev/null 2>&1 &""", timeout=30)
        else:
            drive.start_read(PLACE + 1)
        drive.third.run(f"for try in 1 2 3 4 5; do drover disk replicas {bad_drive.NAME} 1 && exit; sleep 1; done; exit 1", timeout=60)
    finally:
        owner.run("pkill -CONT -x droverd")
    owner.run("until dmesg | grep -q 'disk( UpToDate -> Failed'; do sleep 0.1; done", timeout=60)
    owner.run("until dmesg | grep -q 'disk( Attaching'; do sleep 0.1; done; sleep 2", timeout=60)
    log = owner.run("dmesg").out
    s.check_safety(re.search("Oops|BUG:", log) is None, f"the kernel has crashed: {log}")
    s.check_safety("pdsk( UpToDate -> " in log.partition("disk( UpToDate -> Failed")[0], f"the replica was detached beside its peer: {log}")
    s.check("passes before the log has it" not in log, "the read waited until its limit")
    end_writers(drive)


def read_beside_peer(drive: bad_drive.BadDrive) -> None:
    owner = drive.host
    drive.spoil(PLACE)
    drive.read_without_quorum(PLACE)
    drive.wait("the bad sector is reported", lambda _: bool(drive.events("disk.unreadable")))
    drive.wait_readable(owner, PLACE)
    drive.wait_states({owner: "current", drive.peer: "current"})


def run(s: Scenario, verifies: bool = False) -> None:
    drive = bad_drive.BadDrive(s)
    s.cluster.prefer(drive.third)
    for place in (PLACE, PLACE + 1):
        drive.write(place)
    if not verifies:
        read_beside_peer(drive)
    read_beside_drop(drive, verifies)
    s.cluster.ask("disk", "replicas", bad_drive.NAME, "2")
    drive.wait("both replicas are in sync", lambda disk: len(replica_moves.in_sync(disk)) == 2)
    s.check(drive.guest.writer.wait_count(4, 60), "the VM takes no records")
    replica_moves.check_records(s, drive.guest)
    s.check_no_resets()
