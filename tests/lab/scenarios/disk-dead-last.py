# SPDX-License-Identifier: Apache-2.0
"""The device below a copy dies while its VM runs elsewhere: another host gets one. Then the device with the only good copy dies: nothing
is given up before the administrator says so, and the VM goes on with what the other copy has."""
from __future__ import annotations

import time
from typing import TYPE_CHECKING

from lab import dying_disk, own_disks, records

if TYPE_CHECKING:
    from lab.host import Host
    from lab.scenario import Guest, Scenario

COVERS = ("storage", "node-agent/storage", "node-agent/decide")
FRESH = SPOILS = True


def healed(s: Scenario, guest: Guest, victim: Host, third: Host) -> None:
    """Its copy comes to the third host; the VM notices nothing."""
    s.cluster.ask("cluster", "set", "heal-after", "1")
    guest.writer.patience_s = 20  # writes wait for 10 s before a stalled peer is given up
    s.say(f"the disk of {victim.name} dies below the other copy")
    began = time.monotonic()
    dying_disk.die(victim)
    own_disks.wait(s, guest.name, "no other host gets a copy", lambda disk: third.name in [copy["host"] for copy in disk["copies"]], 240)
    # The dead copy is still being removed, or has gone already.
    own_disks.wait(s, guest.name, "the new copy is not current",
                   lambda disk: [copy["state"] for copy in disk["copies"] if copy["state"] != "removing"] == ["current", "current"], 240)
    s.figure("copy_elsewhere_s", time.monotonic() - began)
    s.check(guest.writer.wait_count(20, 60), "the VM takes no records")
    s.check(guest.writer.connections == 1, "the VM's writer had to connect again")
    s.cluster.ask("cluster", "set", "heal-after", "60")
    dying_disk.restart(victim)
    dying_disk.give_new(s, victim, dying_disk.NEW[1])
    own_disks.wait_copies(s, guest, 120)  # the dead copy is forgotten


def only_copy_dies(s: Scenario, guest: Guest, last: Host, third: Host) -> None:
    """While the other host is off. That one comes back: its copy is old, and stays as it is."""
    third.power_cut()
    own_disks.wait_copies(s, guest, 120, ("behind", "current"))
    s.check(guest.writer.wait_count(20, 60), "the VM takes no records without the other copy")
    s.say(f"the disk of {last.name} dies with the only good copy")
    dying_disk.die(last)
    dying_disk.wait_warning(s, "not responding")  # the device by its name, or all of them
    guest.writer.stop()
    third.power_on()
    third.wait_ready()
    s.cluster.wait_nodes_up(60)
    dying_disk.restart(last)
    dying_disk.wait_warning(s, "missing")
    old = next(copy for copy in own_disks.disk(s, guest)["copies"] if copy["host"] == third.name)
    s.check(old["state"] == "behind" and not old["half_filled"], f"the old copy is {old}")


def older_copy(s: Scenario, guest: Guest, last: Host, third: Host) -> None:
    """The administrator takes it."""
    use = ("disk", "use", guest.name, "--copy-of", third.name)
    dying_disk.refused(s, " ".join(("disk", "choose-replica", *use[2:])), "storage", "remove", last.name, "missing")
    dying_disk.refused(s, "shut it down first", *use)
    s.cluster.ask("vm", "kill", guest.name)
    s.cluster.wait_vm(guest.name, lambda vm: True, 60, state="stopped")
    s.cluster.ask(*use)
    s.cluster.ask("vm", "start", guest.name)
    s.cluster.wait_vm(guest.name, lambda vm: vm["host"] == third.name, 120)
    s.check(records.wait_answer(guest.address, records.BOOT_S) is not None, "it does not answer on the older copy")


def run(s: Scenario) -> None:
    try:
        dying_disk.give(s)
        guest = own_disks.create_vm(s)
        own_disks.wait_copies(s, guest, 120)
        last, third = guest.host, s.lab.hosts[2]
        healed(s, guest, next(host for host in s.lab.hosts[:2] if host is not last), third)
        before = dict(guest.writer.acknowledged)
        only_copy_dies(s, guest, last, third)
        older_copy(s, guest, last, third)
        dying_disk.give_new(s, last, dying_disk.NEW[0])
        own_disks.wait_copies(s, guest, 240)
        s.cluster.ask("vm", "stop", guest.name)
        s.cluster.wait_vm(guest.name, lambda vm: True, 90, state="stopped")
        own_disks.read_copy(third, own_disks.disk(s, guest)["uid"], guest.disk)
        problems = records.check_disk(guest.disk, before)
        s.check_safety(not problems, f"of what the older copy had: {'; '.join(problems)}")
    finally:
        dying_disk.wipe(s.lab)
