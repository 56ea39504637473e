# SPDX-License-Identifier: Apache-2.0
"""A device dies while it is being removed from the pool of a VM's host. The VM loses no record, and the replica is rebuilt on the new device."""
from __future__ import annotations

from typing import TYPE_CHECKING

from lab import dying_disk, own_disks

if TYPE_CHECKING:
    from lab.scenario import Scenario

COVERS = ("storage/lvm",)
FRESH = SPOILS = LONG = True


def run(s: Scenario) -> None:
    host, peer = s.lab.hosts[:2]
    try:
        dying_disk.give(s)
        guest = own_disks.create_vm(s)
        own_disks.wait_copies(s, guest, 60)
        if guest.host is not host:
            s.cluster.ask("vm", "migrate", guest.name, "--to", host.name)
        guest.writer.patience_s = 120  # its writes wait for the log
        s.cluster.ask("storage", "add", host.name, dying_disk.NEW[0])
        s.say("the old device dies during the move")
        dying_disk.during_move(host, "/dev/mapper/below", dying_disk.DIE)
        s.cluster.wait_vm(guest.name, lambda vm: vm["host"] == peer.name, 240)
        s.check(guest.writer.wait_count(20, 60), "the VM takes no records")
        s.check(guest.writer.connections == 1, "the VM was restarted")
        dying_disk.wait_warning(s, "has failed")

        devices = s.cluster.ask("storage", "remove", host.name, "missing", timeout=300)["devices"]
        s.check(len(devices) == 1, f"the pool is not on the new device alone: {devices}")
        found = own_disks.wait_copies(s, guest, 240)
        s.check({copy["host"] for copy in found["copies"]} == {host.name, peer.name}, "the replica is on another host")
        own_disks.check_copies(s, guest)
    finally:
        dying_disk.wipe(s.lab)
