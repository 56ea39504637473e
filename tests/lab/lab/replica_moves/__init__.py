# SPDX-License-Identifier: Apache-2.0
"""Moves a running VM's replicas to the third host, and compares the replicas while the VM runs."""
from __future__ import annotations

import contextlib
import time
from typing import TYPE_CHECKING, Any

from .. import own_disks, records, settings

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ..host import Host
    from ..scenario import Guest, Scenario

# A part of the disk that the records server leaves alone. After a reboot it finds its last record by bisection, and would continue
# behind any data in the lower half of its first area.
FREE_MIB, FREE_SIZE_MIB = 264, 8
RECORDS_MIB = 2  # of each of its areas
FEW_HEARTBEATS = " HEARTBEAT_MS=1000"  # ten a second leave an emulated host no time for a move
HEAD_MIB = 516  # of a volume, before the disk's data
DRBD_PORTS = "17000-25191"
DMSETUP = "dmsetup --noudevsync"


def disks(s: Scenario, guest: Guest) -> list[dict[str, Any]]:
    names = [disk["disk"] for disk in s.cluster.vm(guest.name)["spec"]["disks"]]
    return [s.cluster.read(f"/disks/{name}") for name in names]


def states(disk: dict[str, Any]) -> dict[str, str]:
    return {copy["host"]: copy["state"] for copy in disk["copies"]}


def in_sync(disk: dict[str, Any]) -> list[str]:
    return [name for name, state in states(disk).items() if state == "current"]


def calm(s: Scenario, guest: Guest) -> None:
    """At its full rate the guest takes all of an emulated host's CPU, and load relief would migrate it."""
    guest.writer.pause_s = 0.25
    s.cluster.ask("cluster", "balance", "--mode", "suggest")


def fill(host: Host, uid: str, size_mib: int = FREE_SIZE_MIB) -> None:
    host.run(f"dd if=/dev/urandom of=/dev/mapper/drover-{uid} bs=1M seek={FREE_MIB} count={size_mib} "
             "oflag=direct status=none")


def snapshot_sum(host: Host) -> str:
    """Of the random data in the snapshot of the first disk."""
    lvm = f"--config 'global{{system_id_source=machineid}} activation{{udev_sync=0 udev_rules=0}} devices{{use_devicesfile=0 {own_disks.LVM_FILTER}}}'"
    return str(host.run(f"set -e; name=$(lvs {lvm} --noheadings -o lv_name drover | grep -o 'snap-.*-1'); "
                        f"lvchange {lvm} -ay -K drover/$name; dd if=/dev/mapper/drover-$(echo $name | sed 's/-/--/g') bs=1M "
                        f"skip={HEAD_MIB + FREE_MIB} count={FREE_SIZE_MIB} iflag=direct status=none > /run/snapshot; "
                        f"lvchange {lvm} -an drover/$name; md5sum < /run/snapshot; rm /run/snapshot").out)


def route_resync(source: Host, new: Host, verb: str) -> None:
    """Adds or deletes the rules that keep DRBD from reaching the target."""
    source.run("; ".join(f"ip rule {verb} to {new.address} ipproto tcp {end} {DRBD_PORTS} unreachable" for end in ("sport", "dport")))


def describe(s: Scenario) -> str:
    """What explains a move that does not end."""
    look = "grep -A1 cs: /proc/drbd; dmesg | grep drbd | tail -n 12; journalctl -u droverd -o cat | tail -n 12"
    return "\n".join(f"{host.name}: {host.run(look, check=False).out}" for host in s.lab.hosts if host.is_on)


def wait_settled(s: Scenario, guest: Guest, timeout: float) -> None:
    """Until each disk has two in-sync replicas, and no other."""
    end = time.monotonic() + timeout * settings.slack()
    while True:
        found = disks(s, guest)
        s.check_safety(not any(disk["compared"]["differs_bytes"] for disk in found), f"a verification has failed: {found}")
        if all(list(states(disk).values()) == ["current", "current"] for disk in found):
            return
        if time.monotonic() > end:
            s.check(False, f"the replicas do not settle: {found}\n{describe(s)}")
        time.sleep(0.5)


def old_and_new(s: Scenario, disk: dict[str, Any], source: Host) -> tuple[Host, Host]:
    """The host of the disk's second replica, and the third host."""
    pair = [name for name, state in states(disk).items() if state != "removing"]
    return (s.lab.host(next(name for name in pair if name != source.name)),
            next(host for host in s.lab.hosts if host.name not in pair))


class Move:
    """Starts `disk move` from the host of the VM's second replica to the third host."""

    def __init__(self, s: Scenario, guest: Guest) -> None:
        disk = own_disks.disk(s, guest)
        self.s, self.names, self.source = s, [one["name"] for one in disks(s, guest)], guest.host
        self.old, self.new = old_and_new(s, disk, self.source)
        s.say(f"the replicas move from {self.old.name} to {self.new.name}")
        self.began = time.monotonic()
        s.cluster.ask("disk", "move", disk["name"], "--from", self.old.name, "--to", self.new.name, "--yes")

    def step(self) -> str:
        """ "copying", "cut", "switched" or "done", by the states of the replicas."""
        for name in self.names:
            found = states(self.s.cluster.read(f"/disks/{name}"))
            if found.get(self.new.name) == "filling":
                return "switched"
            if found.get(self.new.name) != "current":
                return "copying" if found.get(self.old.name) == "current" else "cut"
        return "done"

    def wait(self, steps: tuple[str, ...], timeout: float) -> float:
        """Returns the last time at which the move had not reached one of these steps."""
        before, end = time.monotonic(), time.monotonic() + timeout * settings.slack()
        while True:
            asked = time.monotonic()
            if self.step() in steps:
                return before
            if asked > end:
                self.s.check(False, f"the move does not reach {steps}: {self.step()}\n{describe(self.s)}")
            before = asked
            time.sleep(0.5)  # each request takes CPU time from an emulated host


def checksum(host: Host, device: str) -> str:
    """Of the parts of a records disk that are written to."""
    parts = [(first * records.SLOT >> 20, RECORDS_MIB) for first in records.AREAS.values()] + [(FREE_MIB, FREE_SIZE_MIB)]
    reads = "; ".join(f"dd if={device} bs=1M skip={first} count={count} iflag=direct status=none" for first, count in parts)
    return str(host.run(f"set -e; ({reads}) > /run/parts; md5sum < /run/parts; wc -c < /run/parts; rm /run/parts").out)


@contextlib.contextmanager
def suspended(s: Scenario, guest: Guest) -> Iterator[dict[str, Any]]:
    """Suspends the writes to the VM's first disk, which must have two in-sync replicas. Yields that disk."""
    disk, host = own_disks.disk(s, guest), guest.host
    top = f"drover-{disk['uid']}"
    s.check(len(in_sync(disk)) == 2, f"the disk is not redundant: {disk['copies']}")
    lock = f"/var/lib/drover/disks/{top}.lock"  # else droverd would resume it
    host.run(["systemd-run", "--quiet", "--collect", "--unit=hold-disk", "flock", lock, "sh", "-c", "touch /run/disk-held; exec sleep 600"])
    try:
        host.run(f"until rm /run/disk-held 2> /dev/null; do sleep 0.2; done; {DMSETUP} suspend --nolockfs {top}")
        yield disk
    finally:
        host.run(f"{DMSETUP} resume {top}; systemctl stop hold-disk")


def check_sums(s: Scenario, disk: dict[str, Any]) -> None:
    sums = [checksum(s.lab.host(name), f"/dev/mapper/drover-{disk['uid']}-data") for name in in_sync(disk)]
    s.check_safety(sums[0] == sums[1], f"the replicas on {in_sync(disk)} differ: {sums}")


def check_equal(s: Scenario, guest: Guest) -> None:
    """Compares the replicas of the VM's first disk while its writes are suspended."""
    with suspended(s, guest) as disk:
        check_sums(s, disk)


def check_records(s: Scenario, guest: Guest) -> None:
    """As check_equal(), and both replicas hold every acknowledged record. The two areas of the disk are read one after the other, so
    a write in between would look like a lost one."""
    acknowledged, entries = dict(guest.writer.acknowledged), []
    with suspended(s, guest) as disk:
        for name in in_sync(disk):
            own_disks.read_copy(s.lab.host(name), disk["uid"], guest.disk)
            problems = records.check_disk(guest.disk, acknowledged)
            s.check_safety(not problems, f"on {name}: {'; '.join(problems)}")
            entries.append([vars(entry) for kind in records.AREAS for entry in records.read_area(guest.disk, kind)])
        s.check_safety(entries[0] == entries[1], f"the replicas on {in_sync(disk)} hold different records")
        check_sums(s, disk)


def check_resynced(s: Scenario, guest: Guest) -> None:
    """As check_records(), once both replicas are in sync. Call it after each fault: the next resync could hide a difference."""
    wait_settled(s, guest, 120)
    check_records(s, guest)
    s.figure("records_acknowledged", len(guest.writer.acknowledged))
