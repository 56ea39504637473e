# SPDX-License-Identifier: Apache-2.0
"""What a scenario file is given: a formed cluster, a VM with records, checks and figures.

A scenario is a file of scenarios/ with a function run(s). It may set FRESH = True to get a
cluster that nobody used before."""
from __future__ import annotations

import time

from . import drover, net, qemu, records, settings
from .paths import LabError

class Failed(Exception):
    """A check of the scenario did not hold."""


class Skipped(Exception):
    """Raised by a scenario's before(): this machine lacks a package that the scenario needs."""


class Guest:
    """A VM with the records server, the writer that fills it, and where its disk is outside."""

    def __init__(self, scenario, name, address, disk, writer="w", is_replicated=False):
        self.name, self.address, self.disk, self.is_replicated = name, address, disk, is_replicated
        self.writer = records.Writer(address, writer)
        self._scenario = scenario

    @property
    def host(self):
        return self._scenario.cluster.vm_host(self.name)


class Scenario:
    """One run of one scenario."""

    def __init__(self, name, lab, cluster, say):
        self.name, self.lab, self.cluster, self.say = name, lab, cluster, say
        self.lease_s = settings.lease_ms() / 1000.0
        self.figures = {"lease_s": self.lease_s}
        self.guests, self.checks = [], 0
        self.violations: list[str] = []  # failed safety assertions
        self._resets = {host.name: host.resets for host in lab.hosts}

    def figure(self, name, value):
        self.figures[name] = round(value, 3) if isinstance(value, float) else value

    def check(self, holds, text):
        """Ends the scenario when a claim does not hold."""
        self.checks += 1
        if not holds:
            raise Failed(text)

    def check_safety(self, holds: object, text: str) -> None:
        """As check(), for a lost or duplicated write, a VM that runs twice, or replicas that diverge. The failure is
        final. It is recorded here, so that an exception during cleanup cannot replace it."""
        if not holds:
            self.violations.append(text)
        self.check(holds, text)

    def audit_shared_disks(self) -> None:
        """Checks the records of a scenario that ended before its own check. The hosts must be off."""
        shared = [self.lab.shared_disk(number) for number in range(qemu.SHARED_DISKS)]
        for guest in self.guests:
            if guest.disk in shared:
                self.violations += records.check_disk(guest.disk, guest.writer.acknowledged)

    def take_vm(self) -> Guest:
        """The VM that the scenario before has left, or as create_vm(): a guest's boot takes an emulated host long.
        Only with TAKES_VM = True."""
        return self.take_left_vm(is_replicated=False) or self.create_vm()

    def take_left_vm(self, is_replicated: bool) -> Guest | None:
        """Removes a VM that was left on the other kind of disk."""
        left = self.cluster.left_vm
        if left is None or left.is_replicated != is_replicated:
            self.cluster.remove_left_vm()
            return None
        self.cluster.left_vm = None
        self.say(f"{left.name} is there already")
        # Its records are told apart from those that are on the disk.
        guest = Guest(self, left.name, left.address, left.disk, f"{self.name}-{time.monotonic():.0f}", is_replicated)
        self.guests.append(guest)
        self.check(guest.writer.wait_count(20, 60), "20 records are not written within 60 s")
        return guest

    def leave_vm(self, guest: Guest) -> None:
        """At a scenario's end, for the next one: nothing is in the guest's memory that others would not expect."""
        self.guests.remove(guest)
        self.cluster.left_vm = guest

    def create_vm(self, name="vm1", cpus=2, number=1, more=()):
        """`drover vm create`, and until its server answers and has written some records. `more`: options."""
        self.lab.wipe_shared_disk(number - 1)
        words, address = drover.create_words(name, number, cpus, drover.QUICKER)
        words = [*words, *more]
        net.forget(address)
        began = time.monotonic()
        self.say("drover " + " ".join(words[:3]) + " …")
        self.cluster.ask(*words)
        self.cluster.wait_vm(name, lambda vm: True, 60)
        self.figure("create_to_running_s", time.monotonic() - began)
        status = records.wait_answer(address, records.BOOT_S)
        self.check(status is not None, f"the server in {name} does not answer")
        self.figure("create_to_answer_s", time.monotonic() - began)
        self.check(status["cpus"] == cpus, f"the guest sees {status['cpus']} of {cpus} processors")
        guest = Guest(self, name, address, self.lab.shared_disk(number - 1))
        self.guests.append(guest)
        self.check(guest.writer.wait_count(20, 30), "20 records are not written within 30 s")
        return guest

    def wait_moved(self, guest, fault, old_host, timeout_leases=6):
        """Until the VM runs on another host and writes again; takes the figures since the fault
        (a time.monotonic())."""
        vm = self.cluster.wait_vm(guest.name, lambda vm: vm["host"] != old_host.name,
                                  timeout_leases * self.lease_s + 60)
        running_s = time.monotonic() - fault
        self.check(guest.writer.wait_count(5, records.BOOT_S), "the restarted VM takes no records")
        answer = guest.writer.first_after(fault + 1.0)
        self.figure("fault_to_running_s", running_s)
        self.figure("fault_to_running_leases", running_s / self.lease_s)
        self.figure("fault_to_answer_s", answer - fault)
        return vm

    def event_figures(self, fault_unix, after, name_of_vm):
        """From the cluster's own events since the fault: when each step was recorded."""
        steps = []
        for event in self.cluster.events(after):
            steps.append({"kind": event["kind"], "after_s": round(event["unix_ms"] / 1000
                                                                  - fault_unix, 2),
                          "text": event["text"]})
            if event["kind"] in ("vm.assigned", "vm.started") and event.get("vm") == name_of_vm:
                key = "fault_to_" + event["kind"].split(".")[1]
                self.figure(key + "_s", event["unix_ms"] / 1000 - fault_unix)
                self.figure(key + "_leases", (event["unix_ms"] / 1000 - fault_unix) / self.lease_s)
        return steps

    def check_proof(self, after, dead_host, kinds=("power_off", "lease_watchdog", "operator")):
        """A recorded proof stands before the VM's new assignment."""
        events = self.cluster.events(after)
        dead = [e for e in events if e["kind"] == "host.dead" and e.get("node") == dead_host.name]
        self.check(dead, f"no event says that {dead_host.name} is dead")
        proof = dead[0].get("proof")
        self.check_safety(proof and proof["kind"] in kinds, f"host.dead carries no proof: {dead[0]}")
        assigned = [e for e in events if e["kind"] == "vm.assigned"]
        self.check(assigned, "no event says that the VM was assigned")
        self.check_safety(assigned[0]["index"] > dead[0]["index"],
                          "the VM was assigned before the proof was recorded")
        self.figure("proof", proof["kind"])

    def check_records(self, guest, *writers):
        """Stops writing; nothing lost, nothing doubled, never in two places. `writers`: others beside the guest's own."""
        acknowledged = {}
        for writer in (guest.writer, *writers):
            writer.stop()
            acknowledged.update(writer.acknowledged)
        problems = records.check_disk(guest.disk, acknowledged)
        self.figure("records_acknowledged", len(acknowledged))
        self.figure("records_problems", len(problems))
        self.check_safety(not problems, "; ".join(problems))

    def check_no_resets(self, but=()):
        for host in self.lab.hosts:
            if host not in but:
                count = host.resets - self._resets[host.name]
                why = ", ".join(what for _, what in host.history if what.startswith("machine ended"))
                self.check(count == 0, f"{host.name} reset itself {count} times ({why})")

    def remove_guests(self):
        while self.guests:
            guest = self.guests[-1]
            guest.writer.stop()
            self.cluster.remove_vm(guest.name)
            self.guests.pop()

    def end(self, passed=True):
        """Leaves the cluster as it was found: all hosts up, no VM. True if that worked. After a failure the hosts are on again, no more:
        they are not used for another scenario."""
        for guest in self.guests:
            guest.writer.stop()
        try:
            for host in self.lab.hosts:
                host.heal()
            for host in self.lab.hosts:
                host.wait_ready()
            if not passed:
                return False
            if self.cluster:
                self.cluster.wait_nodes_up(60 + 4 * self.lease_s)
            self.remove_guests()
            return True
        except LabError as error:
            self.say(f"cannot be used for another scenario: {error}")
            return False
