# SPDX-License-Identifier: Apache-2.0
"""A host's pool has the bookkeeping of thousands of snapshots. It opens after a power cut, and while disks are made and deleted there the
writes of a VM beside them don't stand."""
from __future__ import annotations

import os
import time
from typing import TYPE_CHECKING

from lab import old_pool, own_disks, settings

if TYPE_CHECKING:
    from lab.cluster import Lab
    from lab.scenario import Guest, Scenario

COVERS = ("storage", "node-agent/storage")
FRESH = SPOILS = True
DEVICE = "/dev/disk/by-id/virtio-shared5"
SNAPSHOTS = int(os.environ.get("DROVER_LAB_SNAPSHOTS", "1500"))
BEARABLE_S = 2.0  # between two records, at most
FILLED_MIB = 192


def change_hosts(lab: Lab) -> None:
    old_pool.make(lab.hosts[0], DEVICE, SNAPSHOTS)


def longest_pause(guest: Guest, since: float) -> float:
    times = list(guest.writer.answer_times)
    return max((later - earlier for earlier, later in zip(times, times[1:]) if later > since), default=0.0)


def run(s: Scenario) -> None:
    old, other = s.lab.hosts[:2]
    on = ("--on", old.name, "--on", other.name)
    s.cluster.ask("disk", "create", "own", own_disks.SIZE, *on)
    s.cluster.ask("disk", "create", "gone", "512M", *on)
    guest = own_disks.create_vm(s, size="own")
    own_disks.wait_copies(s, guest, 120)
    gone = own_disks.wait(s, "gone", "it is not made", lambda disk: disk["state"] == "ready", 120)
    old.run(f"dd if=/dev/zero of=/dev/mapper/drover-drover--{gone['uid']} bs=1M seek=520 count={FILLED_MIB} oflag=direct status=none", timeout=120)

    began = time.monotonic()
    s.cluster.ask("disk", "delete", "gone")
    s.cluster.ask("bin", "empty")
    while gone["uid"] in old.run("ls /dev/mapper").out:
        s.check(time.monotonic() < began + 120 * settings.slack(), "the disk is not deleted")
        time.sleep(0.5)
    s.figure("deleted_s", time.monotonic() - began)
    s.figure("pause_while_deleted_s", longest_pause(guest, began))
    s.check(longest_pause(guest, began) < BEARABLE_S * settings.slack(), "the VM's writes stand while a disk is deleted")

    s.say(f"power cut: {old.name}")
    old.power_cut()
    old.power_on()
    old.wait_ready()
    began = time.monotonic()
    own_disks.wait_copies(s, guest, 180)
    s.figure("open_again_s", time.monotonic() - began)
    s.check(guest.writer.wait_count(20, 180), "the VM takes no records")
    own_disks.check_copies(s, guest)
