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
PLACE, WRITTEN, WRITERS = 40, 44, 4
# Each writer fills its own MiB with the number of its round, and notes the last round that was acknowledged.
WRITE = """for writer in $(seq 0 {last}); do
    (round=0
     until [ -e /run/stop ]; do
        yes $((round += 1)) | dd of={device} bs=4k seek=$((({place} + writer) * 256)) count=256 iflag=fullblock oflag=direct,dsync || exit
        echo $round > /run/round-$writer
     done; touch /run/ended-$writer) >/dev/null 2>&1 &
done"""


def start_read(drive: bad_drive.BadDrive, place: int) -> None:
    """Returns a while after it has failed."""
    drive.host.run(f"""dmesg --clear; rm -f /run/read
        dd if={drive.device} of=/run/read bs=4k skip={place * 256} count=1 iflag=direct >/dev/null 2>&1 &
        until dmesg | grep -q 'critical medium error'; do sleep 0.1; done; sleep 1.5""", timeout=30)


def read_beside_drop(drive: bad_drive.BadDrive) -> None:
    s, owner = drive.s, drive.host
    owner.run(WRITE.format(device=drive.device, place=WRITTEN, last=WRITERS - 1))
    drive.spoil(PLACE + 1)
    owner.suspend_droverd()
    try:
        start_read(drive, PLACE + 1)
        drive.third.run(f"for try in 1 2 3 4 5; do drover disk replicas {bad_drive.NAME} 1 && exit; sleep 1; done; exit 1", timeout=60)
    finally:
        owner.run("pkill -CONT -x droverd")
    owner.run("until dmesg | grep -q 'disk( UpToDate -> Failed'; do sleep 0.1; done", timeout=60)
    owner.run("until dmesg | grep -q 'disk( Attaching'; do sleep 0.1; done; sleep 2", timeout=60)
    log = owner.run("dmesg").out
    s.check_safety(re.search("Oops|BUG:", log) is None, f"the kernel has crashed: {log}")
    s.check_safety("pdsk( UpToDate -> " in log.partition("disk( UpToDate -> Failed")[0], f"the replica was detached beside its peer: {log}")
    s.check("passes before the log has it" not in log, "the read waited until its limit")
    owner.run(f"echo 0 > {bad_drive.drive.SETTINGS}/opts; touch /run/stop")
    for writer in range(WRITERS):
        owner.run(f"until [ -e /run/ended-{writer} ]; do sleep 0.2; done", timeout=120)
        owner.run(f"yes $(cat /run/round-{writer}) | head -c 1M > /run/wanted")
        read = f"dd if={drive.device} bs=1M skip={WRITTEN + writer} count=1 iflag=direct status=none | cmp - /run/wanted"
        s.check_safety(owner.run(read, check=False, timeout=60).status == 0, "an acknowledged write is lost")


def read_without_quorum(drive: bad_drive.BadDrive) -> None:
    s, owner, others = drive.s, drive.host, (drive.peer, drive.third)
    drive.spoil(PLACE)
    try:
        for host in others:
            host.suspend_droverd()
        start_read(drive, PLACE)
        s.check_safety("Failed" not in owner.run("dmesg | grep 'disk( '", check=False).out, "the replica was detached before the log knew")
    finally:
        for host in others:
            host.run("pkill -CONT -x droverd")
    said = owner.run("until [ -s /run/read ]; do sleep 0.1; done; head -n 1 /run/read", timeout=60).out
    s.check_safety(said == f"{PLACE}\n", f"the read returns {said!r}")
    drive.wait("the bad sector is reported", lambda _: bool(drive.events("disk.unreadable")))
    drive.wait_readable(owner, PLACE)
    drive.wait_states({owner: "current", drive.peer: "current"})


def run(s: Scenario) -> None:
    drive = bad_drive.BadDrive(s)
    s.cluster.prefer(drive.third)
    for place in (PLACE, PLACE + 1):
        drive.write(place)
    read_without_quorum(drive)
    read_beside_drop(drive)
    s.check(drive.guest.writer.wait_count(4, 60), "the VM takes no records")
    replica_moves.check_records(s, drive.guest)
    s.check_no_resets()
