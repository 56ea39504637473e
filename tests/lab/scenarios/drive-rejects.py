# SPDX-License-Identifier: Apache-2.0
"""A drive reports hardware errors while no droverd can react: for the peer's reads in a verification, for writes on either host, and for flushes.

No write is acknowledged until the log has that replica as out of date, so a crash at any moment loses nothing. That also holds
after an interrupted resync, and just after a complete one.
A bad sector of an idle disk is still repaired, and a read that waits does not prevent a failover."""
from __future__ import annotations

import contextlib
import time
from typing import TYPE_CHECKING

from lab import bad_drive, own_disks, replica_moves

if TYPE_CHECKING:
    from collections.abc import Iterator

    from lab.host import Host
    from lab.scenario import Scenario

COVERS = ("storage/disk", "storage/drbd", "node-agent/storage", "node-agent/decide/storage")
FRESH = SPOILS = LONG = True
MEMORY_MIB = bad_drive.MEMORY_MIB
PLACE, UNREPORTED_S = 40, 3
COMMANDS = {"writes": "0x2a", "flushes": "0x35"}  # of SCSI
RULES = "$(ls -d /sys/kernel/debug/scsi_debug/[0-9]*)/error"


@contextlib.contextmanager
def rejecting(host: Host, command: str) -> Iterator[None]:
    host.run("date +%s > /run/began; mountpoint -q /sys/kernel/debug || mount -t debugfs none /sys/kernel/debug")
    host.run(f"echo 2 -1000000 {command} 0 0 0x2 0x4 0x44 0 > {RULES}")  # sense: hardware error, internal target failure
    yield
    host.run(f"echo - 2 {command} > {RULES}")


@contextlib.contextmanager
def unreported(drive: bad_drive.BadDrive) -> Iterator[None]:
    for host in (drive.host, drive.peer):
        host.suspend_droverd()
    try:
        yield
    finally:
        for host in (drive.host, drive.peer):
            host.run("pkill -CONT -x droverd")


def start_write(drive: bad_drive.BadDrive, owner: Host, place: int) -> None:
    owner.run(f"rm -f /run/done; yes {place} | head -c 4096 > /run/block; (dd if=/run/block of={drive.device} bs=4k seek={place * 256} "
              "oflag=direct,dsync && touch /run/done) >/dev/null 2>&1 &")


def check_attached(drive: bad_drive.BadDrive, owner: Host) -> None:
    state = owner.run("cat /proc/drbd").out
    drive.s.check_safety("ds:UpToDate/UpToDate" in state, f"a replica was detached before the log knew: {state}")


def wait_in_sync(drive: bad_drive.BadDrive) -> None:
    drive.wait_states({drive.host: "current", drive.peer: "current"})
    owner = drive.s.cluster.vm(drive.guest.name)["host"]
    for host in (drive.host, drive.peer):
        if host.name != owner:  # until its reads take the same path as writes
            host.run(f"until dmsetup table {drive.device}-route | awk '{{exit $4 != $7}}'; do sleep 0.3; done", timeout=60)


def reject(drive: bad_drive.BadDrive, victim: Host, kind: str, place: int) -> None:
    s, owner = drive.s, drive.guest.host
    s.say(f"the drive of {victim.name} rejects {kind}")
    with contextlib.ExitStack() as errors:
        with unreported(drive):
            errors.enter_context(rejecting(victim, COMMANDS[kind]))
            start_write(drive, owner, place)
            time.sleep(UNREPORTED_S)
            s.check_safety(owner.run("test -e /run/done", check=False).status != 0, "a write was acknowledged by one replica")
            check_attached(drive, owner)
        began = time.monotonic()
        owner.run("until [ -e /run/done ]; do sleep 0.1; done", timeout=60)
        s.figure("flush_s" if kind == "flushes" else "own_write_s" if victim is owner else "peer_write_s", time.monotonic() - began)
        s.check_safety(victim.name not in replica_moves.in_sync(own_disks.disk(s, drive.guest)), "the log has the stale replica as in sync")
        if victim is not owner:
            victim.run("until journalctl -u droverd --since @$(cat /run/began) | grep -q command=attach; do sleep 0.5; done; sleep 2", timeout=30)
            victim.run("while ps -C drbdmeta -o stat= | grep -q D; do sleep 0.2; done", timeout=10)  # an attach must fail, and not hang


def leave_drive(drive: bad_drive.BadDrive, owner: Host, other: Host, kind: str, place: int) -> None:
    reject(drive, owner, kind, place)
    drive.s.cluster.wait_vm(drive.guest.name, lambda vm: vm["host"] == other.name, 120)
    drive.check_replica_has(other, place)
    wait_in_sync(drive)
    drive.check_replica_has(owner, place)


def interrupt_resync(drive: bad_drive.BadDrive) -> None:
    drive.s.say("a resync is interrupted")
    drive.s.cluster.ask("cluster", "set", "fill-limit", "1M")
    drive.peer.link_cut()
    replica_moves.fill(drive.host, drive.device.rpartition("-")[2], 32)
    drive.peer.link_restore()
    drive.peer.run("until grep -q SyncTarget /proc/drbd; do sleep 0.5; done", timeout=90)
    drive.peer.link_cut()
    drive.s.cluster.ask("vm", "kill", drive.guest.name)
    drive.host.run("until grep -q ro:Secondary/Unknown /proc/drbd; do sleep 0.2; done", timeout=60)
    drive.s.cluster.ask("vm", "start", drive.guest.name)  # without the peer, which is recorded as out of date
    drive.wait_states({drive.host: "current", drive.peer: "behind"})
    drive.peer.link_restore()
    drive.s.cluster.ask("cluster", "set", "fill-limit", "none")
    wait_in_sync(drive)
    drive.s.check(drive.guest.writer.wait_count(4, 60), "the VM takes no records")


def start_verification(drive: bad_drive.BadDrive, leader: Host, victim: Host, place: int) -> None:
    """Returns once it has met a bad sector there."""
    drive.spoil(place, victim)
    victim.run("dmesg --clear")
    leader.run(f"drbdsetup verify 10000 --start={place * 2048} --stop={(place + 1) * 2048}")
    victim.run("until dmesg | grep -q 'critical medium error'; do sleep 0.1; done; sleep 1", timeout=30)


def wait_repaired(drive: bad_drive.BadDrive, victim: Host, place: int) -> None:
    drive.wait("the bad sector is reported", lambda _: any(victim.name in text for text in drive.events("disk.unreadable")))
    drive.wait_readable(victim, place)
    wait_in_sync(drive)
    drive.check_replica_has(victim, place)
    victim.run(f"echo 0 > {bad_drive.drive.SETTINGS}/opts")


def read_after_resync(drive: bad_drive.BadDrive, place: int) -> None:
    """The log still has the owner's replica as the only one in sync, so no evidence could put it out of date."""
    s, owner = drive.s, drive.host
    s.say("a read fails just after a resync, without a quorum")
    s.cluster.ask("cluster", "set", "fill-limit", "1M")
    drive.first_event = s.cluster.last_event()
    drive.peer.link_cut()
    replica_moves.fill(owner, drive.device.rpartition("-")[2], 6)
    drive.spoil(place)
    drive.peer.link_restore()
    owner.run("until grep -q SyncSource /proc/drbd; do sleep 0.1; done", timeout=90)
    drive.read_without_quorum(place, "grep -q SyncSource /proc/drbd && until grep -q ds:UpToDate/UpToDate /proc/drbd; do sleep 0.1; done")
    s.cluster.ask("cluster", "set", "fill-limit", "none")
    wait_repaired(drive, owner, place)


def verify_idle(drive: bad_drive.BadDrive, place: int) -> None:
    s = drive.s
    drive.guest.writer.stop()
    s.cluster.ask("vm", "kill", drive.guest.name)
    drive.first_event = s.cluster.last_event()
    drive.spoil(place, drive.host)
    s.cluster.ask("disk", "verify", bad_drive.NAME, timeout=300)
    wait_repaired(drive, drive.host, place)
    s.cluster.ask("vm", "start", drive.guest.name)


def fail_over_beside_read(drive: bad_drive.BadDrive, place: int) -> None:
    s, owner = drive.s, drive.guest.host
    other = drive.peer if owner is drive.host else drive.host
    wait_in_sync(drive)
    other.suspend_droverd()
    start_verification(drive, owner, other, place)
    began = time.monotonic()
    owner.power_cut()
    other.run("while grep -q cs:Verify /proc/drbd; do sleep 0.2; done; pkill -CONT -x droverd", timeout=30)
    s.cluster.wait_vm(drive.guest.name, lambda vm: vm["host"] == other.name, 60 + 6 * s.lease_s)
    s.figure("failover_s", time.monotonic() - began)
    drive.check_replica_has(other, PLACE + 2)


def verify_unreported(drive: bad_drive.BadDrive) -> None:
    with unreported(drive):
        start_verification(drive, drive.host, drive.peer, PLACE)
        check_attached(drive, drive.host)
    drive.wait("the peer is out of date", lambda _: bool(drive.events("disk.behind")))
    wait_repaired(drive, drive.peer, PLACE)


def run(s: Scenario) -> None:
    drive = bad_drive.BadDrive(s, on_peer_too=True)
    s.cluster.ask("cluster", "set", "heal-after", "60")
    s.cluster.prefer(drive.third)
    for place in range(PLACE, PLACE + 6):  # a write to a new chunk would fail in the pool's metadata first
        drive.write(place, "old" if place in (PLACE + 1, PLACE + 2, PLACE + 4) else "")
    wait_in_sync(drive)
    verify_unreported(drive)
    read_after_resync(drive, PLACE + 5)

    interrupt_resync(drive)
    reject(drive, drive.peer, "writes", PLACE + 1)
    wait_in_sync(drive)
    drive.check_replica_has(drive.peer, PLACE + 1)

    leave_drive(drive, drive.host, drive.peer, "writes", PLACE + 2)
    leave_drive(drive, drive.peer, drive.host, "flushes", PLACE + 4)  # DRBD flushes when that place enters this host's activity log
    s.check(drive.guest.writer.wait_count(4, 60), "the VM takes no records")
    replica_moves.check_records(s, drive.guest)
    s.check_no_resets()

    verify_idle(drive, PLACE + 3)
    fail_over_beside_read(drive, PLACE)
    s.guests.remove(drive.guest)
