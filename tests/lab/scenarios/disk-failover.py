# SPDX-License-Identifier: Apache-2.0
"""A VM writes to a disk with two replicas, on three hosts that share nothing. After each fault, both replicas have every acknowledged record.

- The VM's host loses its power. The VM fails over, and the host's replica is resynced when it is back.
- The VM's host loses its network. The VM fails over, and the host is not reset, although the last writes hang in its kernel.
- All hosts lose their power, and come back in another order. The VM starts by itself on the host where it ran, unless that is fenced first."""
import time

from lab import own_disks, records, replica_moves, scenario

COVERS = ("storage", "node-agent/storage", "node-agent/decide", "consensus", "fencing", "vmm")


def power_cut(s: scenario.Scenario, guest: scenario.Guest) -> None:
    lost, after = guest.host, s.cluster.last_event()
    s.say(f"power cut: {lost.name}")
    fault = time.monotonic()
    lost.power_cut()
    s.wait_moved(guest, fault, lost)
    s.figure("power_cut_to_running_leases", s.figures["fault_to_running_leases"])
    s.check_proof(after, lost)
    s.check_safety({copy["host"]: copy["state"] for copy in own_disks.disk(s, guest)["copies"]}[lost.name] == "behind",
                   "the copy of the lost host is not recorded as behind")
    s.say(f"power on: {lost.name}")
    back = time.monotonic()
    lost.power_on()
    lost.wait_ready()
    s.cluster.wait_nodes_up(60)
    own_disks.wait_copies(s, guest, 120)
    s.figure("power_on_to_both_copies_s", time.monotonic() - back)


def partition(s: scenario.Scenario, guest: scenario.Guest) -> None:
    lost = guest.host
    s.say(f"network cut: {lost.name}")
    fault = time.monotonic()
    lost.link_cut("both")
    s.wait_moved(guest, fault, lost)
    s.say(f"network back: {lost.name}")
    back = time.monotonic()
    lost.link_restore()
    s.cluster.wait_nodes_up(60 + 4 * s.lease_s)
    own_disks.wait_copies(s, guest, 120)
    s.figure("network_to_both_copies_s", time.monotonic() - back)


def site_power_cut(s: scenario.Scenario, guest: scenario.Guest) -> None:
    last, after = guest.host, s.cluster.last_event()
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
    s.check(records.wait_answer(guest.address, records.BOOT_S) is not None, "the VM does not answer")
    s.figure("power_on_to_answer_s", time.monotonic() - began)
    if guest.host is not last:
        s.check_proof(after, last)
    s.check(guest.writer.wait_count(10, 60), "it takes no records")


def run(s: scenario.Scenario) -> None:
    guest = own_disks.create_vm(s)
    own_disks.wait_copies(s, guest, 60)
    for fault in (power_cut, partition):
        fault(s, guest)
        replica_moves.check_records(s, guest)  # now, because the next resync could hide a difference
        s.check(guest.writer.wait_count(10, 60), "the VM takes no records after its replicas were compared")
        s.check_no_resets()
    site_power_cut(s, guest)
    own_disks.check_copies(s, guest)
