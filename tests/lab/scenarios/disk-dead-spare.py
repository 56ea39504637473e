# SPDX-License-Identifier: Apache-2.0
"""The new device dies while a pool's data moves to it: once on the running host, and once in a power failure. The host keeps its replica."""
from __future__ import annotations

from typing import TYPE_CHECKING

from lab import dying_disk, own_disks

if TYPE_CHECKING:
    from lab.host import Host
    from lab.scenario import Guest, Scenario

COVERS = ("storage/lvm",)
FRESH = SPOILS = LONG = True
OLD = dying_disk.NEW[0]


def check_pool_is_whole(s: Scenario, host: Host, guest: Guest) -> None:
    host.run("until dmsetup table drover-pool_tdata && ! dmsetup ls | grep -q pvmove; do sleep 1; done", timeout=120)
    own_disks.wait_copies(s, guest, 180)
    s.cluster.ask("vm", "snapshot", guest.name, timeout=120)  # LVM creates no volume while a device is missing
    found = s.cluster.read(f"/nodes/{host.name}/storage")
    s.check(len(found["devices"]) == 1 and not found["problem"], f"the pool is not whole on its old device: {found}")


def run(s: Scenario) -> None:
    host, peer = s.lab.hosts[:2]
    try:
        s.cluster.ask("storage", "add", host.name, OLD)
        s.cluster.ask("disk", "create", "kept", own_disks.SIZE, "--on", host.name, "--on", peer.name)
        guest = own_disks.create_vm(s, size="kept")
        own_disks.wait_copies(s, guest, 90)
        if guest.host is not peer:
            s.cluster.ask("vm", "migrate", guest.name, "--to", peer.name)

        s.say("the new device dies during the move")
        s.cluster.ask("storage", "add", host.name, dying_disk.create(host))
        dying_disk.during_move(host, OLD, dying_disk.DIE)
        check_pool_is_whole(s, host, guest)

        s.say("the new device does not return after a power failure")
        host.run("dmsetup remove --noudevsync below; dd if=/dev/zero of=/dev/disk/by-id/virtio-shared1 bs=1M count=4 oflag=direct", timeout=60)
        s.cluster.ask("storage", "add", host.name, dying_disk.create(host))
        dying_disk.during_move(host, OLD, "exit")  # the move stays slow
        dying_disk.restart(host)
        check_pool_is_whole(s, host, guest)
        own_disks.check_copies(s, guest)
    finally:
        dying_disk.wipe(s.lab)
