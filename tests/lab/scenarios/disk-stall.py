# SPDX-License-Identifier: Apache-2.0
"""The device below a host's storage pool accepts requests and completes none. The cluster names the cause, and the VM fails over to its other
replica without losing a record."""
from __future__ import annotations

import time
from typing import TYPE_CHECKING

from lab import dying_disk, own_disks, records

if TYPE_CHECKING:
    from lab.cluster import Lab
    from lab.scenario import Scenario

COVERS = ("storage", "node-agent/storage", "node-agent/decide")
FRESH = SPOILS = LONG = True


def change_hosts(lab: Lab) -> None:
    for host in lab.hosts[:2]:
        host.run("echo 'storage-timeout = 45' >> /etc/drover/droverd.conf; systemctl restart droverd")


def run(s: Scenario) -> None:
    try:
        dying_disk.give(s)
        guest = own_disks.create_vm(s)
        uid = own_disks.wait_copies(s, guest, 60)["uid"]
        victim, after = guest.host, s.cluster.last_event()
        s.figure("victim_leads", s.cluster.leader() is victim)
        s.cluster.prefer(s.lab.hosts[2])
        s.say(f"the disk of {victim.name} hangs under the VM")
        began = time.monotonic()
        dying_disk.stall(victim)
        dying_disk.wait_warning(s, "gets no response from its storage pool")
        s.figure("fault_to_warning_s", time.monotonic() - began)
        s.wait_moved(guest, began, victim)
        s.check_proof(after, victim)
        s.check_no_resets(but=[victim])
        guest.writer.stop()
        survivor = guest.host
        s.cluster.ask("vm", "stop", guest.name)
        s.guests.remove(guest)
        own_disks.read_copy(survivor, uid, guest.disk)
        problems = records.check_disk(guest.disk, guest.writer.acknowledged)
        s.check_safety(not problems, "; ".join(problems))
        s.figure("records_acknowledged", len(guest.writer.acknowledged))
    finally:
        dying_disk.wipe(s.lab)
