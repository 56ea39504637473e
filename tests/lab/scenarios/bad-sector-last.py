# SPDX-License-Identifier: Apache-2.0
"""The last replica's drive answers bad sectors with plain I/O errors, so requests wait. A read ends without a scan of the disk, also
while a resize waits behind it. Bad sectors in DRBD's activity log and superblock stop neither writes nor the start after a power cut.
A resync's read ends too, although the disconnect of the kept replica waits for it."""
from __future__ import annotations

import os
import time
from concurrent.futures import ThreadPoolExecutor
from typing import TYPE_CHECKING

from lab import own_disks, replica_moves
from lab.replica_moves import chaos_sector

if TYPE_CHECKING:
    from lab.scenario import Guest, Scenario

COVERS = ("storage", "node-agent/storage", "node-agent/agent/storage", "standby")
FRESH = SPOILS = True
BLOCK = chaos_sector.BLOCK
SUPERBLOCK, LOG_BLOCK, UNUSED_BLOCK = 0, 3, 15  # of the volume's first chunk; the disk is too small for its bitmap to reach the last
SCAN_MIB = 12  # less than a scan reads before it gets to the block


def read_mib(guest: Guest, volume: str) -> float:
    return int(guest.host.run(f"cat /sys/dev/block/$(dmsetup info -c --noheadings -o devno {volume})/stat").out.split()[2]) / 2048


def spoil_head(s: Scenario, guest: Guest, volume: str, block: int, snapshot: str = "") -> None:
    """A signature shows where the chunk is on the drive."""
    signature = os.urandom(BLOCK)
    guest.host.run(f"dd of={volume} bs={BLOCK} seek={UNUSED_BLOCK} iflag=fullblock oflag=direct,dsync", stdin=signature)
    chaos_sector.spoil(s, guest.host, signature, (block - UNUSED_BLOCK) * BLOCK)
    if snapshot:
        s.cluster.ask("snapshot", "create", guest.name, snapshot)
    s.check(not is_readable(guest, volume, block), f"block {block} of the metadata is readable")


def is_readable(guest: Guest, volume: str, block: int) -> bool:
    return guest.host.run(f"dd if={volume} of=/dev/null bs={BLOCK} skip={block} count=1 iflag=direct", check=False).status == 0


def read_beside_resize(s: Scenario, guest: Guest, sector: chaos_sector.BadSector) -> None:
    host, began, before = guest.host, time.monotonic(), read_mib(guest, sector.volume)
    read = f"dd if={sector.device} of=/run/lost bs={BLOCK} skip={chaos_sector.OFFSET // BLOCK} count=1 iflag=direct"
    with ThreadPoolExecutor(1) as pool:
        reader = pool.submit(host.run, read, timeout=70)
        host.run(f"until dmsetup status {sector.device}-low | grep -q ' F '; do sleep 0.2; done")
        s.cluster.ask("disk", "resize", own_disks.disk(s, guest)["name"], "656M")
        reader.result()
    s.figure("read_error_s", time.monotonic() - began)
    s.figure("searched_mib", searched := read_mib(guest, sector.volume) - before)
    s.check(searched < SCAN_MIB, "the disk was scanned")
    s.check(sector.was_lost(), "the loss is not recorded")
    sector.end(may_be_lost=True, is_dropped=False)


def run(s: Scenario) -> None:
    guest = own_disks.create_vm(s, more=replica_moves.FEW_HEARTBEATS)
    replica_moves.calm(s, guest)
    disk, host = own_disks.wait_copies(s, guest, 60), guest.host
    peer = own_disks.peer_of(s, disk, host)
    replica_moves.fill(host, disk["uid"])
    sector = chaos_sector.BadSector(s, guest, host)
    s.cluster.ask("cluster", "set", "heal-after", "60")
    s.cluster.prefer(host)
    peer.power_cut()
    own_disks.wait_copies(s, guest, 90, ("behind", "current"))
    own_disks.wait(s, disk["name"], "the peer is not fenced",  # until then, a loss would start a rebuild
                   lambda _: any(event["kind"] == "host.dead" for event in s.cluster.events()))
    read_beside_resize(s, guest, sector)
    own_disks.wait(s, disk["name"], "the overwritten block stays lost", lambda found: not found["lost_blocks"])

    s.say("the activity log has a bad sector, in a chunk that a snapshot shares")
    spoil_head(s, guest, sector.volume, LOG_BLOCK, snapshot="shares")
    began = time.monotonic()
    host.run(f"dd if=/dev/urandom of={sector.device} bs={BLOCK} seek={400 * 256} count=1 oflag=direct,dsync", timeout=180)  # a new extent
    s.figure("log_write_s", time.monotonic() - began)
    s.check(is_readable(guest, sector.volume, LOG_BLOCK), "the activity log is not repaired")
    s.check(guest.writer.wait_count(4, 60), "the VM takes no records")

    s.say("the superblock has a bad sector, and its host loses its power")
    spoil_head(s, guest, sector.volume, SUPERBLOCK)
    host.power_cut()
    host.power_on()
    host.wait_ready()
    s.check(guest.writer.wait_count(4, 120 + 6 * s.lease_s), "the VM does not start again")

    s.say("the peer's resync meets a bad sector")
    sector.data = os.urandom(BLOCK)
    sector.write()
    chaos_sector.spoil(s, host, sector.data)
    peer.power_on()
    own_disks.wait(s, disk["name"], "the block is not marked", lambda found: any(lost["state"] != "marking" for lost in found["lost_blocks"]), 200)
    s.check(guest.writer.wait_count(4, 60), "the VM takes no records")
    sector.write()
    began = time.monotonic()
    replica_moves.wait_settled(s, guest, 240)
    s.figure("resync_s", time.monotonic() - began)
    sector.check_replicas()
    own_disks.check_copies(s, guest)
