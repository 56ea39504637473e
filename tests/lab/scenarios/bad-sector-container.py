# SPDX-License-Identifier: Apache-2.0
"""As bad-sector-both, with a container. It restarts on the peer, and loses no record."""
from __future__ import annotations

import time
from typing import TYPE_CHECKING

from lab import bad_drive, containers, own_disks, records
from lab.scenario import Guest

if TYPE_CHECKING:
    from lab.host import Host
    from lab.scenario import Scenario

COVERS = ("container", "storage", "node-agent/decide/storage")
FRESH = SPOILS = LONG = True
MEMORY_MIB = bad_drive.MEMORY_MIB
NAME, ADDRESS, TEXT = "wiki", "10.77.0.123", "the-text-of-the-unreadable-file"
FILES = {"etc/inittab": "::once:/bin/sh /etc/start\n", "etc/start": "truncate -s 640M /records; recordd /records\n"}


def spoil(host: Host, device: str) -> None:
    found = host.run(f"dd if={device} bs=4M count=50 iflag=direct status=none | grep -abom1 {TEXT} | head -1 | cut -d: -f1", timeout=120)
    host.run(f"echo {int(found.out) // 512} > /sys/module/scsi_debug/parameters/medium_error_start; "
             f"echo 2 > {bad_drive.drive.SETTINGS}/opts")


def run(s: Scenario) -> None:
    first, work = s.lab.hosts[0], s.lab.run.disks
    devices = {host.name: host.run(bad_drive.drive.GIVE, timeout=120).out.strip() for host in s.lab.hosts}
    for name, device in devices.items():
        s.cluster.ask("storage", "add", name, device)
    image = containers.upload(first, containers.archive(containers.busybox_root(f"{work}/root", FILES), f"{work}/records.tar.gz"))
    containers.create(s, first, NAME, image, "--disk", "128M", "--memory", "64M", "--no-ha", address=ADDRESS)
    guest = Guest(s, NAME, ADDRESS, f"{work}/{NAME}.read")
    s.guests.append(guest)
    guest.writer.pause_s = 0.2
    s.check(guest.writer.wait_count(20, 60), "20 records are not written")
    owner = guest.host
    peer = own_disks.peer_of(s, own_disks.wait_copies(s, guest, 60), owner)
    owner.run(f"drover vm exec {NAME} -- sh -c 'yes {TEXT} | head -c 4096 > /file; sync'")
    for host in (owner, peer):
        spoil(host, devices[host.name])
    s.cluster.prefer(peer)
    began = time.monotonic()
    owner.run(f"setsid drover vm exec {NAME} -- dd if=/file of=/dev/null bs=4k iflag=direct >/dev/null 2>&1 &")
    s.cluster.wait_vm(NAME, lambda vm: vm["host"] == peer.name and vm["state"] == "running", 60 + 6 * s.lease_s)
    s.check(guest.writer.wait_count(4, 120), "the container takes no records")
    s.figure("stalled_s", time.monotonic() - began)
    owner.run("timeout 20 drbdsetup status")
    guest.writer.stop()
    own_disks.read_areas(peer, f"drover vm exec {NAME} -- dd if=/records", guest.disk)
    problems = records.check_disk(guest.disk, guest.writer.acknowledged)
    s.check_safety(not problems, "; ".join(problems))
    peer.run(f"drover vm exec {NAME} -- dd if=/dev/zero of=/file bs=4k count=1 conv=notrunc,fsync")
    own_disks.wait_copies(s, guest, 180)
    s.check_no_resets()
