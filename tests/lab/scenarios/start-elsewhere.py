# SPDX-License-Identifier: Apache-2.0
"""A VM needs a bridge that only two of three hosts have. The host of the VM loses its power: the VM comes up on the one that can
start it, and the other one is not asked."""
import time

from lab.scenario import Scenario

COVERS = ("node-agent/decide", "consensus")
BRIDGE = "br1"


def run(s: Scenario) -> None:
    first, lacking, last = s.lab.hosts
    for host in (first, last):
        host.run(f"ip link add {BRIDGE} type bridge && ip link set {BRIDGE} up")
    # So that the VM begins on the first, and the second one has most memory left.
    for host in (lacking, last):
        s.cluster.ask("node", "drain", host.name)
    guest = s.create_vm(more=("--net", f"bridge={BRIDGE}"))
    for host in (lacking, last):
        s.cluster.ask("node", "undrain", host.name)
    ha = s.cluster.read("/cluster")["ha"]
    s.check(ha["on"] and ha["losses_survived"] == 1, f"with a watchdog on each host the status says {ha}")
    after = s.cluster.last_event()
    s.say(f"power cut: {first.name}")
    fault, fault_unix = time.monotonic(), time.time()
    first.power_cut()
    vm = s.wait_moved(guest, fault, first)
    s.event_figures(fault_unix, after, guest.name)
    s.check(vm["host"] == last.name, f"it runs on {vm['host']}")
    asked = [e["node"] for e in s.cluster.events(after) if e["kind"] == "vm.assigned"]
    s.check(asked == [last.name], f"these were to start it: {asked}")
    s.say(last.run(f"drover vm show --why {guest.name}").out.strip())
    # A drain finds nobody who can take it while the first one is away, and does it no harm; then it ends.
    first.power_on()
    first.wait_ready()
    first.run(f"ip link add {BRIDGE} type bridge && ip link set {BRIDGE} up")
    s.cluster.wait_nodes_up(60)
    began = time.monotonic()
    s.cluster.ask("node", "drain", last.name, timeout=200)
    s.figure("drain_s", time.monotonic() - began)
    s.check(guest.host is first, f"it was drained to {guest.host.name}")
    s.check(guest.writer.wait_count(20, 60), "no records after the drain")
    s.cluster.ask("node", "undrain", last.name)
    s.check_records(guest)
    s.check_no_resets()
