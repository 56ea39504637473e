# SPDX-License-Identifier: Apache-2.0
"""Runs one pair and judges it. A failure names its check:

down    No VM is down, or was restarted, unless an operation asked for it or took away the only host that fits.
effect  Exit status 0 means that the effect happened, and it lasts.
task    Every command and every task ends.
ha      A VM with "HA Active" survives the failure of its host.

Each check holds for any order in which the cluster sees the events. A slow machine can only shorten the overlap."""
import json
import signal
import time
from dataclasses import dataclass
from typing import Any

from journal import HOSTS, VMS, Facts
from loopback import BROKEN, need
from operations import LONG, SECOND, Operation
from world import CAPACITY_MIB, DEADLINE_S, Client, World, until

OVERLAP_S = 3  # for which the second command may wait for the first, before that is released
OVERHEAD_MIB = 48  # of a VM, at most


def matches(value: Any, promised: Any) -> bool:
    return bool(promised(value) if callable(promised) else value == promised)


@dataclass
class Run:
    operation: Operation
    client: Client | None
    is_orphaned: bool  # only its client fails

    @property
    def counts(self) -> bool:
        """The cluster finishes the operation of a client that was killed."""
        return self.client is None or self.client.status() == 0 or self.is_orphaned and self.client.status() == -signal.SIGKILL


class Pair:
    def __init__(self, name: str, work: str) -> None:
        first, second = name.split("+")
        self.long, self.second = LONG[first], SECOND[second]
        self.world = World(work, "n3" if self.second.takes == "n2" else "n2", self.long.web_mib, self.second.line.startswith("network "))
        self.runs: list[Run] = []
        self.undone = False
        self.failovers = 0
        self.cancels_migration = self.second is SECOND["cancel"]  # that of web

    def start(self, operation: Operation) -> Run:
        world, client = self.world, None
        if operation.failure:
            operation.failure(world)
        else:
            tasks = [task["id"] for task in world.tasks()] if "{task}" in operation.line else []
            self.cancels_migration |= bool(tasks) and tasks[0].startswith(f"migration-{VMS.index('web') + 1}-")
            client = Client(world, world.via, operation.line.format(work=world.work, guest=world.guest, task=[*tasks, "drain-1"][0]))
            world.clients.append(client)
        self.runs.append(Run(operation, client, self.second is SECOND["client_dies"]))
        return self.runs[-1]

    # ---- what the operations allow ----

    def allowed_power(self, name: str) -> set[str]:
        allowed = {"running" if name in ("web", "app", "cluster") else "off"}
        for run in self.runs:
            if name in run.operation.power:
                allowed = {run.operation.power[name]} | (set() if run.counts else allowed)
            if name in run.operation.may_power:
                allowed.add(run.operation.may_power[name])
        return allowed

    def is_shut_down(self) -> bool:
        allowed = {"running"} if self.undone else self.allowed_power("cluster")
        if len(allowed) == 1:
            return "off" in allowed
        return any(incident["kind"] == "cluster_shutdown" for incident in self.world.read("/cluster")["incidents"])

    @staticmethod
    def has_place(vm: str, facts: Facts) -> bool:
        def mib(name: str) -> int:
            return int(facts[f"{name}.spec.memory"][:-1]) + OVERHEAD_MIB

        return any(facts.get(f"{host}.state") == "up" and not facts[f"{host}.draining"] and not facts[f"{host}.leaving"] and
                   host not in facts.get(f"{vm}.spec.not_hosts", "") and (host == "n1" or "/local/" not in str(facts[f"{vm}.spec.disks"])) and
                   sum(mib(name) for name in VMS if name == vm or facts[name] != "off" and facts[f"{name}.host"] == host) <= CAPACITY_MIB[host]
                   for host in HOSTS)

    # ---- the checks ----

    def check_power(self, facts: Facts) -> None:
        is_shut_down = self.is_shut_down()
        lost_host = not self.undone and any(run.operation.takes for run in self.runs)
        for vm in VMS:
            allowed, state = {"off"} if is_shut_down else self.allowed_power(vm), facts.get(f"{vm}.state")
            waits = facts[vm] == "off" and state == "unowned" and lost_host and not self.has_place(vm, facts)
            need(facts[vm] in allowed or waits, f"{'down' if facts[vm] == 'off' else 'effect'}: {vm} is {facts[vm]}, not "
                 f"{' or '.join(sorted(allowed))} ({state}: {facts.get(f'{vm}.reason')})")
            need(state in ((None, "stopped", "unowned") if facts[vm] == "off" else (facts[vm],)),
                 f"task: {vm} is {facts[vm]}, and stays {state}: {facts.get(f'{vm}.reason')}")
            size = facts.get(f"{vm}.spec.memory"), facts.get(f"{vm}.spec.cpus")
            need(facts[vm] == "off" or facts[f"{vm}.size"] == size, f"effect: {vm} runs with {facts.get(f'{vm}.size')}, not {size}")

    def check_restarts(self) -> None:
        history = self.world.journal.history()
        for vm in VMS:
            hosts = {facts.get(f"{vm}.host") for facts in history}
            asked = sum(vm in run.operation.restarts or run.operation.takes in hosts for run in self.runs)
            need(history[-1][f"{vm}.boots"] <= 1 + asked, f"down: {vm} has booted {history[-1][f'{vm}.boots']} times")

    def check_shown(self, run: Run) -> None:
        if run.client and run.client.status() == 0:
            during = self.world.journal.history()[run.client.began - 1:run.client.ended]
            need(any(all(matches(facts.get(key), value) for key, value in run.operation.shows.items()) for facts in during),
                 f"effect: 'drover {run.client.line}' has exit status 0 with { {key: during[-1].get(key) for key in run.operation.shows} }")
        if run.client:
            need(run.client.status() != 2 and run.client.status() not in (-signal.SIGABRT, -signal.SIGSEGV),
                 f"'drover {run.client.line}' has exit status {run.client.status()}: {run.client.output}")

    def check_left(self, facts: Facts) -> None:
        first, second = self.runs
        changed = {*second.operation.changes, *second.operation.leaves} if second.counts else set()
        for run in self.runs:
            if run.operation.task and any(task["kind"] == run.operation.task and task["state"] in ("failed", "cancelled")
                                          for task in self.world.read("/tasks")["tasks"]):
                continue
            for key, value in run.operation.leaves.items() if run.counts else ():
                subject, _, name = key.partition(".")
                if run is second and subject == facts.get("new.spec.name"):  # `vm apply` came after a rename
                    key = f"new.{name}"
                # A boot ends the shutdown of a host, and a drain without a client may stay blocked.
                is_over = name == "guests" and (run.operation.takes and facts[f"{subject}.boots"] > 1 or
                                                run.client and run.client.status() != 0 and self.is_blocked(subject, facts))
                is_deleted = subject == "web" and "web.state" not in facts and any("web.state" in one.operation.leaves for one in self.runs)
                need(matches(facts.get(key), value) or is_over or is_deleted or run is first and key in changed,
                     f"effect: after 'drover {run.operation.line}', {key} is {facts.get(key)}")

    def check_drained(self, facts: Facts) -> None:
        """A drain that has succeeded has lost none of the host's VMs."""
        for run in self.runs:
            if run.client and run.client.status() == 0 and run.operation.leaves.get("n1.draining") and self.second.failure:
                need(facts["web"] != "off", "effect: the drain has exit status 0, and web is down")

    def is_blocked(self, host: str, facts: Facts) -> bool:
        guests = [vm for vm in VMS if facts[vm] != "off" and facts[f"{vm}.host"] == host]
        was_cancelled = self.cancels_migration and self.runs[1].counts  # so web is to stay
        return bool(guests) and not any(self.has_place(vm, facts) and not (vm == "web" and was_cancelled) for vm in guests)

    def is_in_maintenance(self, facts: Facts) -> bool:
        """By a command of the pair."""
        return any(facts.get(f"{host}.draining") or facts.get(f"{host}.state") == "off"
                   for host in HOSTS for run in self.runs if f"{host}.guests" in run.operation.leaves)

    def check_tasks(self, facts: Facts) -> None:
        """A drain whose VMs cannot leave waits for its deadline, and an update waits for the end of a maintenance.
        So does an installation that the deadline of a cluster shutdown has cut off."""
        for task in self.world.tasks():
            waits = (task["kind"] == "drain" and task["deadline_unix_ms"] and self.is_blocked(task["host"], facts) or
                     task["kind"] == "update" and task["state"] == "waiting" and self.is_in_maintenance(facts) or
                     task["kind"] == "update" and self.is_shut_down() and self.world.clients[-1].is_late)
            need(waits and not self.undone, f"task: {task['id']} stays {task['state']}: {task['detail']}")
        need(not self.world.rebooting(), "task: a host does not finish its reboot")
        for host in HOSTS:
            need(facts.get(f"{host}.state") in ("up", None if self.undone else "off", None), f"task: {host} stays {facts.get(f'{host}.state')}")

    def settled(self) -> Facts:
        facts = self.world.facts()
        self.check_power(facts)
        self.check_tasks(facts)
        if not self.undone:
            self.check_left(facts)
            self.check_drained(facts)
        return facts

    def check_failover(self, before: Facts, host: str) -> None:
        """The host is still off."""
        def survives(vm: str) -> bool:
            facts = self.world.facts()
            need(facts[vm] != "off", f"{facts[f'{vm}.state']}: {facts[f'{vm}.reason']}")
            return True

        for vm in VMS:
            if before.get(f"{vm}.ha") == "active" and before.get(f"{vm}.host") == host:
                until(f"ha: {vm} had HA active, and survives {host}", lambda: survives(vm))
                self.failovers += 1

    def try_failover(self, facts: Facts) -> None:
        host = next((facts[f"{vm}.host"] for vm in VMS if facts.get(f"{vm}.ha") == "active"), None)
        if host:
            self.world.cut(host)
            self.check_failover(facts, host)

    # ---- the run ----

    def is_under_way(self) -> bool:
        """A new leader refuses some operations until it has heard from all hosts."""
        client = self.world.clients[0]
        was_refused = not client.is_alive() and client.status() != 0
        if self.long.is_open(self.world):
            return True
        if was_refused and not self.world.read("/tasks")["tasks"]:
            self.runs, self.world.clients = [], []
            self.start(self.long.operation)
        need(not was_refused, client.output)
        return False

    def overlap(self) -> None:
        world, hold = self.world, self.world.work / f"hold-{self.long.hold}"
        hold.touch()
        self.start(self.long.operation)
        until("the first operation is under way", self.is_under_way)
        before, began = world.facts(), time.monotonic()
        if client := self.start(self.second).client:
            client.join(OVERLAP_S)
        if self.long.released:
            hold.unlink()
        else:
            until("task: the deadline ends the guest's shutdown", lambda: world.facts().get("web.state") != "stopping")
            hold.unlink()
        for run in self.runs:
            self.check_shown(run)
        if (world.off or world.stalled) and self.second.failure and "off" not in self.long.operation.power.values():
            self.check_failover(before, self.second.takes)
        world.repair()
        time.sleep(max(0, began + DEADLINE_S + OVERLAP_S - time.monotonic()))

    def undo(self, facts: Facts) -> list[str]:
        """The commands that return all hosts to service."""
        lines = ["cluster shutdown --undo"] if self.is_shut_down() else [
            f"node shutdown {host} --undo" for host in HOSTS if facts.get(f"{host}.leaving") or facts.get(f"{host}.state") == "off"]
        return lines + [f"node undrain {host}" for host in HOSTS if facts.get(f"{host}.draining")]

    def run(self) -> str:
        world = self.world
        for path in ("shared.img", "n1/local/disk.img"):
            (world.work / path).write_bytes(bytes(1 << 20))
        (world.work / "web.yaml").write_text(json.dumps({**world.spec("web"), "tags": "applied"}))
        self.overlap()
        facts = until("the cluster settles", self.settled)
        self.check_restarts()
        lines = self.undo(facts)
        self.try_failover(facts)
        if lines:
            world.repair()
            for line in lines:
                world.order(line)
            self.undone = True
            facts = until("the cluster returns to service", self.settled)
            if not self.failovers:
                self.try_failover(facts)
        for host in world.hosts.values():
            need(not any(word in host.log() for word in BROKEN), f"droverd on {host.name} has aborted")
        return f"exit status {' and '.join(str(client.status()) for client in world.clients)}, {self.failovers} failovers"
