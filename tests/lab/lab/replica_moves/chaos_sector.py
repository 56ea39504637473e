# SPDX-License-Identifier: Apache-2.0
"""The bad sector of disk-chaos: a block of a VM's disk that one host's drive cannot read (forgetful-disk.c). It stays bad across power
cuts, until it is overwritten. The guest never uses that block, so the scenario knows its content."""
from __future__ import annotations

import contextlib
import errno
import os
import time
from typing import TYPE_CHECKING

from .. import own_disks, replica_moves, settings

if TYPE_CHECKING:
    from ..host import Host
    from ..scenario import Guest, Scenario

BLOCK, SECTOR = 4096, 512
VOLUME_HEAD = 516 << 20
OFFSET = replica_moves.FREE_MIB + replica_moves.FREE_SIZE_MIB << 20


def find_block(path: str, data: bytes) -> int | None:
    """Its offset in a sparse file."""
    with open(path, "rb", buffering=0) as file:
        try:
            while True:
                offset = file.seek(file.tell(), os.SEEK_DATA)
                if (found := file.read(1 << 20).find(data)) >= 0:
                    return offset + found
        except OSError as error:
            if error.errno != errno.ENXIO:  # past the last data
                raise
    return None


def spoil(s: Scenario, host: Host, data: bytes, shift: int = 0) -> None:
    """The block that is `shift` bytes from this data on the host's drive becomes unreadable, instead of any other."""
    host.run("sync")
    place = find_block(host.data_disk, data)
    s.check(place is not None and place % BLOCK == 0, f"the block is not on the drive of {host.name}: {place}")
    unspoil(host)
    os.symlink(str((place or 0) + shift), f"{host.data_disk}.bad")


def unspoil(host: Host) -> None:
    with contextlib.suppress(FileNotFoundError):  # it was overwritten
        os.unlink(f"{host.data_disk}.bad")


def is_marker(sector: bytes, offset: int) -> bool:
    """See base/replica/lost_sector.h."""
    return sector == (sector[:24] + offset.to_bytes(8, "big")) * 16


class BadSector:
    """The disk must have two in-sync replicas, one of them on `host`."""

    def __init__(self, s: Scenario, guest: Guest, host: Host) -> None:
        disk = own_disks.disk(s, guest)
        self.s, self.guest, self.good_host = s, guest, own_disks.peer_of(s, disk, host)
        self.device, self.bad_host = f"/dev/mapper/drover-{disk['uid']}", host
        self.volume = f"/dev/mapper/drover-drover--{disk['uid']}"  # a read through the layers would make the host give the replica up
        self.after, self.data = s.cluster.vm(guest.name)["applied_index"], os.urandom(BLOCK)
        self.write()
        spoil(s, host, self.data)
        s.say(f"bad sector: {guest.name} on {host.name}")
        s.check(self.read(host, self.volume) is None, "the bad sector is readable")

    def write(self) -> None:
        self.guest.host.run(f"dd of={self.device} bs={BLOCK} seek={OFFSET // BLOCK} count=1 iflag=fullblock oflag=direct,dsync", stdin=self.data)

    def read(self, host: Host, device: str) -> bytes | None:
        """None: an I/O error."""
        offset = OFFSET + (VOLUME_HEAD if device == self.volume else 0)
        said = host.run(f"dd if={device} bs={BLOCK} skip={offset // BLOCK} count=1 iflag=direct of=/run/block && od -An -v -tx1 /run/block",
                        check=False)
        self.s.check(said.status == 0 or "Input/output error" in said.err, f"{host.name} cannot read {device}: {said.err}")
        return bytes.fromhex(said.out) if said.status == 0 else None

    def read_as_guest(self) -> None:
        self.s.check_safety(self.read(self.guest.host, self.device) == self.data, "the guest does not get the block from the good replica")

    def was_lost(self) -> bool:
        return any(event["kind"] == "disk.blocks_lost" for event in self.s.cluster.events(self.after))

    def is_settled(self) -> bool:
        """The cluster's state does not show a replica that DRBD has detached after a read error."""
        states = replica_moves.states(own_disks.disk(self.s, self.guest))
        return list(states.values()) == ["current", "current"] and \
            not self.guest.host.run("grep ro:Primary /proc/drbd | grep -v ds:UpToDate/UpToDate", check=False).out

    def check_loss(self, is_dropped: bool) -> None:
        """Unless it is repaired by now, the block is an error, and the replica that has it is still there."""
        s, states = self.s, replica_moves.states(own_disks.disk(self.s, self.guest))
        found = self.read(self.guest.host, self.volume)
        for at in range(0, BLOCK, SECTOR):
            s.check_safety(found is None or found[at:at + SECTOR] == self.data[at:at + SECTOR] or is_marker(found[at:at + SECTOR], OFFSET + at),
                           "a lost block reads as other data")
        s.check_safety(found == self.data or is_dropped or self.good_host.name in states, f"the only good replica is gone: {states}")

    def wait_settled(self) -> None:
        """Or until the block is lost: the replica that is kept then stays out of date."""
        s, end = self.s, time.monotonic() + 300 * settings.slack()
        while not self.is_settled() and not self.was_lost():
            if time.monotonic() > end:
                s.check(False, f"the replicas do not settle beside a bad sector: {own_disks.disk(s, self.guest)}\n{replica_moves.describe(s)}")
            time.sleep(2)

    def end(self, may_be_lost: bool, is_dropped: bool) -> bool:
        """With all hosts up. `is_dropped`: a command of this step may have dropped the good replica. Returns whether the block was lost."""
        self.wait_settled()
        if lost := self.was_lost():
            self.s.check_safety(may_be_lost, "a block was lost, although an in-sync replica had it all the time")
            self.check_loss(is_dropped)
            self.data = os.urandom(BLOCK)
            self.write()
        unspoil(self.bad_host)
        return lost

    def check_replicas(self) -> None:
        """After end(), once the replicas have settled."""
        for name in replica_moves.in_sync(own_disks.disk(self.s, self.guest)):
            self.s.check_safety(self.read(self.s.lab.host(name), f"{self.device}-data") == self.data, f"{name} has other data in the bad block")
