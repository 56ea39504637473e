# SPDX-License-Identifier: Apache-2.0
"""The VM's own replica is detached, as after a read error. Before it is in sync again, all hosts lose power, the peer does, or the VM stops.

Each time the VM returns by itself, with every acknowledged record."""
from __future__ import annotations

import time
from typing import TYPE_CHECKING

from lab import own_disks

if TYPE_CHECKING:
    from lab.host import Host
    from lab.scenario import Guest, Scenario

COVERS = ("node-agent/decide/storage", "storage/disk", "consensus/commands/storage")
FRESH = SPOILS = LONG = True
PLACE_MIB, WRITTEN_MIB = 264, 24  # beyond the server's records
REPORT_S = 2  # for the log to learn of the detach; after 10 s the replica would be abandoned


def write_detached(owner: Host, uid: str, mib: int, then: str = "true") -> str:
    """Returns the checksum of the data. The lock keeps droverd from reattaching the replica."""
    checksum = owner.run(f"head -c {mib}M /dev/urandom | tee /run/new | md5sum").out
    owner.run(["flock", f"/var/lib/drover/disks/drover-{uid}.lock", "sh", "-ec", f"""
        drbdsetup detach 10000
        dd if=/run/new of=/dev/mapper/drover-{uid} bs=1M seek={PLACE_MIB} oflag=direct conv=fsync status=none
        {then}"""], timeout=100)
    return checksum


def power_cycle(s: Scenario, hosts: list[Host]) -> None:
    for host in hosts:
        host.power_cut()
    for host in hosts:
        host.power_on()
    for host in hosts:
        host.wait_ready()
    s.cluster.wait_nodes_up(60 + 4 * s.lease_s)


def check_return(s: Scenario, guest: Guest, uid: str, mib: int, checksum: str) -> None:
    s.cluster.ask("cluster", "set", "fill-limit", "none")
    s.check(guest.writer.wait_count(10, 120), "the VM takes no records")
    own_disks.wait_copies(s, guest, 120)
    found = guest.host.run(f"dd if=/dev/mapper/drover-{uid} bs=1M skip={PLACE_MIB} count={mib} iflag=direct status=none | md5sum").out
    s.check_safety(found == checksum, "a write is lost that was made while the replica was detached")


def start_slow_resync(s: Scenario, owner: Host, uid: str) -> str:
    s.cluster.ask("cluster", "set", "fill-limit", "1M")
    checksum = write_detached(owner, uid, WRITTEN_MIB)
    owner.run("until grep -q 'SyncTarget ro:Primary' /proc/drbd; do sleep 0.5; done", timeout=60)
    return checksum


def run(s: Scenario) -> None:
    guest = own_disks.create_vm(s)
    disk = own_disks.wait_copies(s, guest, 90)
    uid, owner = disk["uid"], guest.host

    s.say(f"all hosts lose power while {owner.name}'s replica is detached")
    checksum = write_detached(owner, uid, 1, "setsid sleep 60 </dev/null >/dev/null 2>&1 &")
    time.sleep(REPORT_S)
    owner.run("grep -q ds:Diskless/UpToDate /proc/drbd")
    power_cycle(s, s.lab.hosts)
    check_return(s, guest, uid, 1, checksum)

    s.say("the peer loses power during the resync")
    owner = guest.host
    checksum = start_slow_resync(s, owner, uid)
    power_cycle(s, [own_disks.peer_of(s, disk, owner)])
    check_return(s, guest, uid, WRITTEN_MIB, checksum)

    s.say("the VM stops during the resync")
    owner = guest.host
    checksum = start_slow_resync(s, owner, uid)
    s.cluster.ask("vm", "kill", guest.name)
    s.cluster.ask("vm", "start", guest.name)
    s.check_safety(guest.host is not owner, "the VM has started on the inconsistent replica")
    check_return(s, guest, uid, WRITTEN_MIB, checksum)
    own_disks.check_copies(s, guest)
