# SPDX-License-Identifier: Apache-2.0
"""A VM whose host has a drive with one bad place. It stays bad when it is written, as on a drive without spare sectors."""
from __future__ import annotations

import contextlib
import importlib
from typing import TYPE_CHECKING, Any

from . import own_disks, records, replica_moves

if TYPE_CHECKING:
    from collections.abc import Callable

    from .host import Host
    from .scenario import Scenario

drive = importlib.import_module("scenarios.bad-sector")
MEMORY_MIB, NAME = drive.MEMORY_MIB, drive.NAME


class BadDrive:
    """Places are in MiB on the VM's disk, between the server's records and its heartbeats."""

    def __init__(self, s: Scenario, on_peer_too: bool = False, third: Host | None = None) -> None:
        hosts = sorted(s.lab.hosts, key=lambda host: host is third)
        self.s, (self.host, self.peer, self.third) = s, hosts
        for host in hosts[:2 if on_peer_too else 1]:
            s.cluster.ask("storage", "add", host.name, host.run(drive.GIVE, timeout=120).out.strip())
        s.cluster.ask("disk", "create", NAME, own_disks.SIZE, "--on", self.host.name, "--on", self.peer.name)
        self.guest = own_disks.create_vm(s, size=NAME, more=replica_moves.FEW_HEARTBEATS)
        self.guest.writer.pause_s = 0.5
        self.device = f"/dev/mapper/drover-{own_disks.wait_copies(s, self.guest, 90)['uid']}"
        if self.guest.host is not self.host:
            s.cluster.ask("vm", "migrate", self.guest.name, "--to", self.host.name)
        self.first_event = s.cluster.last_event()

    def write(self, place: int, text: str = "", first_block: int = 0, blocks: int = 16) -> None:
        """As the guest would, with FUA. Each sector begins with the line `text`, by default the place's number."""
        sector = f"{text or place}\n".encode().ljust(records.SLOT, b".")
        self.guest.host.run(f"dd of={self.device} bs=4k seek={place * 256 + first_block} iflag=fullblock oflag=direct,dsync status=none",
                            stdin=sector * 8 * blocks, timeout=120)

    def spoil(self, place: int, host: Host | None = None) -> None:
        """Its first 4 KiB become unreadable, instead of the place before."""
        host = host or self.host
        sector = drive.find_sector(host, self.device.rpartition("-")[2], place)
        self.s.say(f"{host.name} cannot read the block at {place} MiB")
        host.run(f"echo {sector} > /sys/module/scsi_debug/parameters/medium_error_start; echo 2 > {drive.SETTINGS}/opts")

    def start_read(self, place: int) -> None:
        """Returns a while after it has met the bad sector."""
        self.host.run(f"""dmesg --clear; rm -f /run/read
            dd if={self.device} of=/run/read bs=4k skip={place * 256} count=1 iflag=direct >/dev/null 2>&1 &
            until dmesg | grep -q 'critical medium error'; do sleep 0.1; done; sleep 1.5""", timeout=30)

    def read_without_quorum(self, place: int, first: str = "true") -> None:
        """The error must wait for the log. The host runs `first` once the quorum is gone."""
        others = (self.peer, self.third)
        try:
            for host in others:
                host.suspend_droverd()
            self.host.run(first, timeout=60)
            self.start_read(place)
            self.s.check_safety("Failed" not in self.host.run("dmesg | grep 'disk( '", check=False).out, "the replica was detached before the log knew")
        finally:
            for host in others:
                host.run("pkill -CONT -x droverd")
        said = self.host.run("until [ -s /run/read ]; do sleep 0.1; done; head -n 1 /run/read", timeout=60).out
        self.s.check_safety(said == f"{place}\n", f"the read returns {said!r}")

    def check_guest_reads(self, place: int, text: str = "", sector: int = 0) -> None:
        with contextlib.closing(records.Client(self.guest.address, 120)) as client:
            said = client.call(f"READ {place * 2048 + sector}")
        self.s.check_safety(said == f"OK {text or place}", f"at {place} MiB, sector {sector}, the guest reads {said}")

    def check_replica_has(self, host: Host, place: int) -> None:
        said = host.run(f"dd if={self.device}-data bs=4k skip={place * 256} count=1 iflag=direct status=none | head -n 1 | cat -v").out
        self.s.check_safety(said == f"{place}\n", f"at {place} MiB, {host.name} has {said!r}")

    def wait_readable(self, host: Host, place: int) -> None:
        """Reads the volume itself: an error in the layers above it would put the replica out of date."""
        volume = f"/dev/mapper/drover-drover--{self.device.rpartition('-')[2]}"
        host.run(f"until dd if={volume} of=/dev/null bs=1M skip={drive.HEAD_MIB + place} count=1 iflag=direct; do sleep 3; done", timeout=120)

    def events(self, kind: str) -> list[str]:
        return [event["text"] for event in self.s.cluster.events(self.first_event) if event["kind"] == kind]

    def wait(self, what: str, holds: Callable[[dict[str, Any]], bool]) -> None:
        self.s.say(f"waiting until {what}")
        own_disks.wait(self.s, NAME, f"it is not true that {what}", holds, 120)

    def wait_states(self, states: dict[Host, str]) -> None:
        named = {host.name: state for host, state in states.items()}
        self.wait(f"the replicas are {named}", lambda disk: replica_moves.states(disk) == named)

    def wait_lost(self, *places: int) -> None:
        """Until exactly these places are recorded, in the disk or its snapshots."""
        self.wait(f"the lost blocks are at {places} MiB",
                  lambda disk: {(block["offset"], block["bytes"]) for block in disk["lost_blocks"]} == {(at << 20, 4096) for at in places})

    def power_on(self, host: Host) -> None:
        host.power_on()
        host.wait_ready()
