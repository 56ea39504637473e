# SPDX-License-Identifier: Apache-2.0
"""A host has 20 TB for disks. After a power cut LVM checks the pool for longer than two minutes: the VM runs on elsewhere, the cluster says
since when and how long it took last time, and then the host has its copy again."""
from __future__ import annotations

import time
from typing import TYPE_CHECKING

from lab import own_disks, settings

if TYPE_CHECKING:
    from lab.host import Host
    from lab.scenario import Scenario

COVERS = ("storage", "node-agent/storage", "node-agent/agent")
FRESH = SPOILS = True
BYTES = 20 * 10**12
CHECK_S = 125  # droverd once gave it two minutes
# As large as it says, with room for what is written to it.
DEVICE = """set -e
modprobe -a dm_mod dm_thin_pool
export DM_DISABLE_UDEV=1
meta=/dev/disk/by-id/virtio-shared5 data=/dev/disk/by-id/virtio-shared6
[ {new} = 0 ] || dd if=/dev/zero of=$meta bs=64k count=1 status=none
dmsetup create far --table "0 $(blockdev --getsz $data) thin-pool $meta $data 128 0"
if [ {new} = 1 ]; then
    # The data's first block is another one's: else LVM finds its label there, too, and takes that for a second device.
    dmsetup message far 0 "create_thin 1"
    dmsetup create first --table "0 128 thin /dev/mapper/far 1"
    dd if=/dev/zero of=/dev/mapper/first bs=64k count=1 oflag=direct status=none
    dmsetup remove --retry first
    dmsetup message far 0 "create_thin 0"
fi
dmsetup create large --table "0 {sectors} thin /dev/mapper/far 0"
"""
SLOW = """printf '#!/bin/sh\\nsleep {seconds}\\nexec /usr/sbin/thin_check "$@"\\n' > /run/thin_check
chmod 755 /run/thin_check
echo 'global {{ thin_check_executable = "/run/thin_check" }}' >> /etc/lvm/lvm.conf
"""


def give(host: Host, is_new: bool) -> None:
    host.run(DEVICE.format(new=int(is_new), sectors=BYTES // 512), timeout=60)


def run(s: Scenario) -> None:
    large, *others = s.lab.hosts
    give(large, True)
    s.cluster.ask("storage", "add", large.name, "/dev/mapper/large")
    storage = next(one for one in s.cluster.read("/storage")["storage"] if one["node"] == large.name)
    s.say(str(storage))
    s.cluster.ask("disk", "create", "big", "2T", "--copies", "1", "--on", large.name)
    s.cluster.ask("disk", "create", "own", own_disks.SIZE, "--on", large.name, "--on", others[0].name)
    guest = own_disks.create_vm(s, size="own")
    own_disks.wait_copies(s, guest, 90)
    s.say(f"power cut: {large.name}, whose pool is checked for {CHECK_S} s then")
    large.power_cut()
    large.power_on()
    large.wait_ready()
    large.run(SLOW.format(seconds=CHECK_S))
    began = time.monotonic()
    give(large, False)
    while not any(one["problem_kind"] == "checking" for one in s.cluster.read("/storage")["storage"]):
        s.check(time.monotonic() < began + 120 * settings.slack(), "no storage is shown as being checked")
        time.sleep(1)
    s.figure("told_s", time.monotonic() - began)
    s.cluster.wait_vm(guest.name, lambda vm: vm["host"] == others[0].name, 120)
    s.check(guest.writer.wait_count(20, 60), "the VM takes no records")
    own_disks.wait_copies(s, guest, CHECK_S + 60 * settings.slack())
    s.figure("open_again_s", time.monotonic() - began)
    kinds = [event["kind"] for event in s.cluster.read("/events?limit=1000")["events"]]
    s.check("host.storage_failed" not in kinds[kinds.index("host.storage_checking"):], f"the check was reported as a failure: {kinds}")
    s.check(time.monotonic() - began > CHECK_S, "nothing was checked")
    own_disks.wait(s, "big", "the large disk is not there", lambda disk: disk["state"] == "ready")
    own_disks.check_copies(s, guest)
