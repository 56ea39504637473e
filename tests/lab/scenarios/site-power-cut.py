# SPDX-License-Identifier: Apache-2.0
"""A site loses its power. The hosts come back in another order, and the VMs start by themselves, the one with the lowest start order
first."""
import time

from lab import drover, records, scenario

COVERS = ("node-agent/decide", "consensus")


def run(s: scenario.Scenario) -> None:
    names, addresses = ["second", "first"], []
    for host in s.lab.hosts[1:]:  # so that both begin on the first
        s.cluster.ask("node", "drain", host.name)
    for number, name in enumerate(names, 1):
        s.lab.wipe_shared_disk(number - 1)
        words, address = drover.create_words(name, number, 1, drover.QUICKER)
        s.cluster.ask(*words, "--start-order", str(3 - number))
        addresses.append(address)
    for address in addresses:
        s.check(records.wait_answer(address, records.BOOT_S) is not None, f"{address} does not answer")
    for host in s.lab.hosts[1:]:
        s.cluster.ask("node", "undrain", host.name)
    after = s.cluster.last_event()
    s.say("power cut: all hosts")
    for host in s.lab.hosts:
        host.power_cut()
    began = time.monotonic()
    for host in reversed(s.lab.hosts):
        host.power_on()
    for host in s.lab.hosts:
        host.wait_ready()
    s.cluster.wait_nodes_up(60 + 4 * s.lease_s)
    for name, address in zip(names, addresses):
        s.cluster.wait_vm(name, lambda vm: True, 60 + 4 * s.lease_s)
        s.check(records.wait_answer(address, records.BOOT_S) is not None, f"{address} does not answer")
    s.figure("power_on_to_answers_s", time.monotonic() - began)
    started = [event["vm"] for event in s.cluster.events(after) if event["kind"] == "vm.started"]
    s.check(started == ["first", "second"], f"they started in this order: {started}")
    end = time.monotonic() + 3 * s.lease_s  # a host that was reset reports the outage two leases after the election
    while True:
        quorum = [event["kind"] for event in s.cluster.events(after) if event["kind"].startswith("quorum.")]
        if quorum or time.monotonic() >= end:
            break
        time.sleep(1)
    s.check(quorum == ["quorum.lost", "quorum.restored"], f"the outage is recorded as {quorum}")


def end(s: scenario.Scenario) -> None:
    for name in ("first", "second"):
        s.cluster.remove_vm(name)
