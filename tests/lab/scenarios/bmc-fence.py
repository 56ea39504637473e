# SPDX-License-Identifier: Apache-2.0
"""A host loses its power, and its BMC says so: the VM runs elsewhere without waiting for the lease. Then the host hangs without a
watchdog: after its lease the cluster switches it off through its BMC, and its VM runs elsewhere. Last, the BMC dies with the host: its
silence proves nothing, and the VM runs elsewhere once lease and watchdog have run out."""
from __future__ import annotations

import time

from lab import bmc
from lab.host import Host
from lab.scenario import Guest, Scenario

COVERS = ("node-agent/power", "fencing", "node-agent/decide", "consensus")
TAKES_VM = True


def lose_with_bmc(s: Scenario, guest: Guest, lost: Host, power: bmc.Bmc) -> None:
    """The host has just booted, so it has its watchdog again, and lacks the fence agent."""
    bmc.install(lost)
    s.cluster.ask("vm", "migrate", guest.name, "--to", lost.name)
    s.say(f"power cut: {lost.name} and its BMC")
    after, fault = s.cluster.last_event(), time.monotonic()
    power.mute = True
    lost.power_cut()
    s.wait_moved(guest, fault, lost)
    s.check_proof(after, lost, ("lease_watchdog",))
    s.figure("dead_bmc_to_running_leases", s.figures["fault_to_running_leases"])
    kinds = [event["kind"] for event in s.cluster.events(after)]
    s.check("host.power_unknown" in kinds, "nobody was told that the BMC does not answer")
    lost.power_on()
    lost.wait_ready()
    s.cluster.wait_nodes_up(60 + 4 * s.lease_s)


def run(s: Scenario) -> None:
    guest = s.take_vm()
    lost = bmc.spare_host(s, guest.host)
    with bmc.Bmc(lost.number, lost) as power:
        bmc.give(s, lost, power)
        began = time.monotonic()
        bmc.prove(s, lost)
        s.figure("test_s", time.monotonic() - began)
        s.cluster.ask("vm", "migrate", guest.name, "--to", lost.name)

        s.say(f"power cut: {lost.name}, whose BMC has power")
        after, fault = s.cluster.last_event(), time.monotonic()
        lost.power_cut()
        s.wait_moved(guest, fault, lost)
        s.check_proof(after, lost, ("power_off",))
        s.figure("off_to_running_leases", s.figures["fault_to_running_leases"])
        lost.power_on()
        lost.wait_ready()
        lost.run("echo 'watchdog = none' >> /etc/drover/droverd.conf; systemctl restart droverd")
        s.cluster.wait_nodes_up(60 + 4 * s.lease_s)
        s.check(s.cluster.nodes()[lost.name]["watchdog_ms"] == 0, "it has a watchdog")
        s.cluster.ask("vm", "migrate", guest.name, "--to", lost.name)

        s.say(f"stall: {lost.name}, which has no watchdog")
        before = power.asked.count("off")
        after, fault, fault_unix = s.cluster.last_event(), time.monotonic(), time.time()
        lost.stall()
        s.wait_moved(guest, fault, lost)
        s.event_figures(fault_unix, after, guest.name)
        s.check_proof(after, lost, ("power_off",))
        s.check_safety(power.asked.count("off") > before, "the cluster has not switched it off")
        s.figure("stall_to_running_leases", s.figures["fault_to_running_leases"])
        # Its last lease began up to a renewal before the stall, so the time since the fault tells nothing.
        proof = next(event["proof"] for event in s.cluster.events(after) if event["kind"] == "host.dead")
        s.check_safety(proof["silent_ms"] > proof["lease_ms"], f"it was switched off before its lease had ended: {proof}")
        lost.power_on()
        lost.wait_ready()
        s.cluster.wait_nodes_up(60 + 4 * s.lease_s)

        lose_with_bmc(s, guest, lost, power)
        bmc.forget(s)
    s.check_records(guest)
    s.leave_vm(guest)
