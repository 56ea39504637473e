# SPDX-License-Identifier: Apache-2.0
"""A site loses its power while a VM writes to a disk with two copies. The hosts come back in another order, and the VM starts by itself
on the host where it ran, with every acknowledged record on both copies."""
import time

from lab import own_disks, records, scenario

COVERS = ("node-agent/storage", "node-agent/decide", "consensus")


def run(s: scenario.Scenario) -> None:
    guest = own_disks.create_vm(s)
    own_disks.wait_copies(s, guest, 60)
    last = guest.host
    s.say("power cut: all hosts")
    for host in s.lab.hosts:
        host.power_cut()
    began = time.monotonic()
    for host in sorted(s.lab.hosts, key=lambda host: host is last):
        host.power_on()
    for host in s.lab.hosts:
        host.wait_ready()
    s.cluster.wait_nodes_up(60 + 4 * s.lease_s)
    s.cluster.wait_vm(guest.name, lambda vm: True, 60 + 6 * s.lease_s)
    s.check(records.wait_answer(guest.address, 120) is not None, "the VM does not answer")
    s.figure("power_on_to_answer_s", time.monotonic() - began)
    s.check_safety(guest.host is last, "it runs where the last flush may be missing")
    s.check(guest.writer.wait_count(10, 60), "it takes no records")
    own_disks.check_copies(s, guest)
