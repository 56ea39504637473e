# SPDX-License-Identifier: Apache-2.0
"""Random operations on a VM's disk, replica moves most often, each with a random fault while it runs. After each step the VM
must take records again, and its two replicas must be equal and hold every acknowledged record. DROVER_LAB_SEED repeats a run's
choices, and DROVER_LAB_SECONDS sets for how long new steps begin."""
from __future__ import annotations

import os
import random
import time
from typing import TYPE_CHECKING

from lab import own_disks, records, replica_moves, settings

if TYPE_CHECKING:
    from lab.host import Host
    from lab.scenario import Guest, Scenario

COVERS = ("node-agent/storage", "node-agent/agent/storage", "node-agent/decide", "standby", "consensus")
LONG = SPOILS = True
SEED = int(os.environ.get("DROVER_LAB_SEED", "1"))
SECONDS = float(os.environ.get("DROVER_LAB_SECONDS", "300"))
DRBD_PORTS = "17000-18100"
SNAPSHOTS_KEPT = 3


class Chaos:
    def __init__(self, s: Scenario, guest: Guest) -> None:
        self.s, self.guest, self.random = s, guest, random.Random(SEED)
        self.size_mib, self.snapshots, self.steps = 640, list[str](), 0

    def order(self, *words: str) -> bool:
        """A refusal is no failure: the cluster may be busy with an earlier step."""
        said = self.s.lab.hosts[self.steps % 3].run(["drover", *words], timeout=200, check=False)
        self.s.say(f"drover {' '.join(words)}: {'done' if said.status == 0 else said.err.strip()}")
        return bool(said.status == 0)

    def pause(self, most_s: float) -> None:
        time.sleep(self.random.choice([0, self.random.uniform(0, most_s / 4), self.random.uniform(0, most_s)]))

    # ---- operations ----

    def move(self) -> None:
        """The fault then comes at a random step of the move, or after another operation."""
        move, step = replica_moves.Move(self.s, self.guest), self.random.choice(["copying", "cut", "switched"])
        if step == "copying":
            self.random.choice([self.snapshot, self.grow, self.migrate, lambda: self.pause(15)])()
        else:
            move.wait((step, "done"), 240)

    def migrate(self) -> None:
        self.order("vm", "migrate", self.guest.name, "--timeout", "120", *settings.pause())

    def snapshot(self) -> None:
        if self.order("vm", "snapshot", self.guest.name, "--name", f"s{self.steps}"):
            self.snapshots.append(f"s{self.steps}")
        if len(self.snapshots) > SNAPSHOTS_KEPT:
            self.order("vm", "snapshot", self.guest.name, "--delete", self.snapshots.pop(self.random.randrange(len(self.snapshots))))

    def grow(self) -> None:
        self.size_mib += 32
        self.order("disk", "grow", self.guest.name, f"{self.size_mib}M")

    def drop_and_add(self) -> None:
        self.order("disk", "replicas", self.guest.name, "1")
        own_disks.wait_copies(self.s, self.guest, 120, ("current",))
        self.order("disk", "replicas", self.guest.name, "2")
        self.pause(20)

    # ---- faults ----

    def pick(self) -> Host:
        host: Host = self.random.choice(self.s.lab.hosts)
        return host

    def power(self) -> None:
        hosts = self.random.sample(self.s.lab.hosts, self.random.choice([1, 1, 1, 2, 3]))
        for host in hosts:
            self.s.say(f"power cut: {host.name}")
            host.power_cut()
            self.pause(2 * self.s.lease_s / len(hosts))
        for host in self.random.sample(hosts, len(hosts)):
            host.power_on()
            self.pause(8)

    def cable(self) -> None:
        host, direction = self.pick(), self.random.choice(["both", "in", "out"])
        self.s.say(f"cable cut: {host.name} ({direction})")
        host.link_cut(direction)
        time.sleep(self.random.uniform(1, self.random.choice([6, 3 * self.s.lease_s])))
        host.link_restore()

    def replication_link(self) -> None:
        host = self.pick()
        self.s.say(f"DRBD is cut off: {host.name}")
        for verb in ("add", "del"):
            host.run("; ".join(f"ip rule {verb} ipproto tcp {end} {DRBD_PORTS} unreachable" for end in ("sport", "dport")))
            time.sleep(self.random.uniform(1, 20) if verb == "add" else 0)

    def agent(self) -> None:
        host = self.pick()
        self.s.say(f"droverd is killed: {host.name}")
        host.run("systemctl kill -s KILL --kill-whom=main droverd")

    # ---- one step ----

    def check(self) -> None:
        s, guest = self.s, self.guest
        for host in s.lab.hosts:
            host.heal()
        for host in s.lab.hosts:
            host.wait_ready()
        s.cluster.wait_nodes_up(60 + 6 * s.lease_s)
        s.check(guest.writer.wait_count(10, 120 + 6 * s.lease_s), f"the VM takes no records: {s.cluster.vm(guest.name)}")
        replica_moves.wait_settled(s, guest, 300)
        acknowledged = dict(guest.writer.acknowledged)
        replica_moves.check_equal(s, guest)
        own_disks.read_copy(guest.host, own_disks.disk(s, guest)["uid"], guest.disk)
        problems = records.check_disk(guest.disk, acknowledged)
        s.check_safety(not problems, "; ".join(problems))

    def step(self) -> None:
        operation = self.random.choice([self.move] * 4 + [self.migrate, self.snapshot, self.grow, self.drop_and_add])
        fault = self.random.choice([self.power, self.power, self.cable, self.replication_link, self.agent, self.agent])
        self.steps += 1
        self.s.say(f"seed {SEED} step {self.steps}: {operation.__name__}, {fault.__name__}")
        operation()
        fault()
        self.check()


def run(s: Scenario) -> None:
    guest = own_disks.create_vm(s)
    replica_moves.calm(s, guest)
    replica_moves.fill(guest.host, own_disks.wait_copies(s, guest, 60)["uid"])
    chaos, end = Chaos(s, guest), time.monotonic() + SECONDS
    s.figure("seed", SEED)
    while time.monotonic() < end:
        chaos.step()
    s.figure("steps", chaos.steps)
    own_disks.check_copies(s, guest)
