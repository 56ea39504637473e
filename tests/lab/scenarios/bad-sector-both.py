# SPDX-License-Identifier: Apache-2.0
"""The same block is unreadable on both hosts. DRBD never resumes, so the VM restarts on the peer, even without HA.

Only that block is lost, no host is reset, and DRBD still works on the old host."""
from __future__ import annotations

import time
from typing import TYPE_CHECKING

from lab import bad_drive, own_disks, records

if TYPE_CHECKING:
    from lab.scenario import Scenario

COVERS = ("storage", "node-agent/decide/storage", "consensus/commands/storage")
FRESH = SPOILS = True
MEMORY_MIB = bad_drive.MEMORY_MIB
PLACE = 40
HANGS_S, WORKERS_MAX = 15, 8  # the VM is ended after 20 s


def run(s: Scenario) -> None:
    drive = bad_drive.BadDrive(s, on_peer_too=True)
    s.cluster.ask("vm", "set", drive.guest.name, "--no-ha")
    drive.write(PLACE)
    drive.spoil(PLACE)
    drive.spoil(PLACE, drive.peer)
    began = time.monotonic()
    read = f"dd if={drive.device} of=/dev/null bs=4k skip={PLACE * 256} count=1 iflag=direct"
    drive.host.run(f"setsid {read} >/dev/null 2>&1 &")
    s.cluster.prefer(drive.peer)
    time.sleep(HANGS_S)
    workers = int(drive.host.run("pgrep -cx drover-disk", check=False).out)
    s.check(workers <= WORKERS_MAX, f"{workers} storage commands hang")
    s.cluster.wait_vm(drive.guest.name, lambda vm: vm["host"] == drive.peer.name, 60 + 6 * s.lease_s)
    s.check(drive.guest.writer.wait_count(4, 120), "the VM takes no records")
    s.figure("stalled_s", time.monotonic() - began)
    drive.host.run("timeout 20 drbdsetup status")
    drive.peer.run(read, timeout=120)
    drive.wait_lost(PLACE)
    drive.check_guest_reads(PLACE, sector=8)
    drive.write(PLACE)
    drive.wait_lost()
    s.check(drive.guest.writer.wait_count(4, 60), "the VM takes no records")
    own_disks.wait_copies(s, drive.guest, 180)
    drive.guest.writer.stop()
    own_disks.read_copy(drive.peer, own_disks.disk(s, drive.guest)["uid"], drive.guest.disk)
    problems = records.check_disk(drive.guest.disk, drive.guest.writer.acknowledged)
    s.check_safety(not problems, "; ".join(problems))
    s.check_no_resets()
