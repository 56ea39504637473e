# SPDX-License-Identifier: Apache-2.0
"""The device below a host's disks dies for good: its VM goes on by the other copy, and migrates there without a restart. The cluster says
what is wrong, and with a new device the host keeps its copy again, without a restart."""
from __future__ import annotations

import time
from typing import TYPE_CHECKING

from lab import dying_disk, own_disks

if TYPE_CHECKING:
    from lab.host import Host
    from lab.scenario import Guest, Scenario

COVERS = ("storage", "node-agent/storage", "node-agent/decide")
FRESH = SPOILS = True


def exchange(s: Scenario, guest: Guest, victim: Host, new: str) -> None:
    """The device of the VM's own host."""
    copies = own_disks.wait_copies(s, guest, 60)["copies"]
    other = next(copy["host"] for copy in copies if copy["host"] != victim.name)
    guest.writer.patience_s = 120  # its writes stand until the log has this copy as given up
    s.say(f"the disk of {victim.name} dies under the VM")
    dying_disk.die(victim)
    began = time.monotonic()
    epoch = s.cluster.vm(guest.name)["epoch"]
    s.cluster.wait_vm(guest.name, lambda vm: vm["host"] == other and vm["epoch"] > epoch, 240)
    s.figure(f"from_{victim.name}_migrated_s", time.monotonic() - began)
    s.check(guest.writer.wait_count(20, 60), "the VM takes no records")
    s.check(guest.writer.connections == 1, "the VM was restarted: its writer had to connect again")
    dying_disk.wait_warning(s, "has failed")

    s.say("the disk is exchanged, and the host runs on")
    began = time.monotonic()
    s.cluster.ask("storage", "add", victim.name, new)
    found = own_disks.wait_copies(s, guest, 240)
    s.figure(f"to_{victim.name}_copied_anew_s", time.monotonic() - began)
    s.check({copy["host"] for copy in found["copies"]} == {victim.name, other}, "the copy is on another host")


def run(s: Scenario) -> None:
    try:
        dying_disk.give(s)
        guest = own_disks.create_vm(s)
        for new in dying_disk.NEW:  # the VM comes to the other one, and back
            exchange(s, guest, guest.host, new)
        own_disks.check_copies(s, guest)
    finally:
        dying_disk.wipe(s.lab)
