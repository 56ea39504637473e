# SPDX-License-Identifier: Apache-2.0
"""The 20 likeliest pairs of sim_pairs, on real replicated disks: a second operation or a power cut while a first one is under way.
After each pair every task has ended, each command with exit status 0 has had its effect, the VM runs and was not restarted unasked,
and its replicas hold every acknowledged record. With "HA Active", the VM must survive the power cut.

DROVER_LAB_PAIRS names other pairs: `move+reboot,backup+power`."""
from __future__ import annotations

import os
import random
import time
from concurrent.futures import ThreadPoolExecutor
from typing import TYPE_CHECKING, Any

from lab import own_disks, records, replica_moves, settings
from lab.replica_moves.chaos_operations import WAIT, Operations, Shared

if TYPE_CHECKING:
    from collections.abc import Callable

    from lab.scenario import Scenario

COVERS = ("consensus", "node-agent/decide", "node-agent/status")
FRESH = LONG = SPOILS = True
# Replica moves come first, because each snapshot lengthens them.
LIKELIEST = ("move+reboot,move+drain,migrate_far+cancel,move+snapshot,drain+reboot,drain+undrain,migrate+snapshot,migrate+grow,"
             "snapshot+migrate,change+reset,change+drain,rollback+reset,rollback+drain,backup+migrate,backup+reboot,backup+grow,"
             "backup+rollback,restore+drain,cluster_shutdown+cluster_undo,change+power")
PAIRS = os.environ.get("DROVER_LAB_PAIRS", LIKELIEST).split(",")
RESTARTING = {"reboot", "reset", "change", "rollback", "cluster_shutdown", "power"}
STOP_S = 30


class Overlapping(Operations):
    """Adds the operations on the VM's power."""
    memory_mib = 192

    def begin_step(self) -> None:
        super().begin_step()
        self.succeeded = set[str]()  # "vm reboot"
        self.known_tasks = {task["id"] for task in self.s.cluster.read("/tasks?limit=500")["tasks"]}

    def order(self, *words: str) -> bool:
        good = super().order(*words)
        if good:
            self.succeeded.add(" ".join(words[:2]))
        return good

    def tasks(self) -> list[dict[str, Any]]:
        """Of this pair."""
        return [task for task in self.s.cluster.read("/tasks?limit=20")["tasks"] if task["id"] not in self.known_tasks]

    def reboot(self, _dice: random.Random) -> None:
        self.order("vm", "reboot", self.guest.name, *WAIT)

    def reset(self, _dice: random.Random) -> None:
        self.order("vm", "reset", self.guest.name, *WAIT)

    def change(self, _dice: random.Random) -> None:
        self.memory_mib += 2
        self.order("vm", "set", self.guest.name, "--memory", f"{self.memory_mib}M", "--restart", *WAIT)

    def cancel(self, _dice: random.Random) -> None:
        self.order("vm", "cancel", self.guest.name)

    def undrain(self, _dice: random.Random) -> None:
        self.order("node", "undrain", self.own.name, "--no-return")

    def cluster_shutdown(self, _dice: random.Random) -> None:
        self.order("cluster", "shutdown", "--stop", str(STOP_S))

    def cluster_undo(self, _dice: random.Random) -> None:
        self.s.check(self.order("cluster", "shutdown", "--undo"), "the shutdown cannot be cancelled")
        time.sleep(STOP_S)  # past its deadline

    def power(self, _dice: random.Random) -> None:
        s, vm = self.s, self.s.cluster.vm(self.guest.name)
        host = s.lab.host(vm["host"] or self.own.name)
        s.say(f"power cut: {host.name}, with HA {vm['ha']['state']}")
        host.power_cut()
        if vm["ha"]["state"] == "active":
            s.cluster.wait_vm(self.guest.name, lambda now: now["host"] != host.name, 120 + 6 * s.lease_s)
            self.shared.done["failover"] += 1
        host.power_on()
        host.wait_ready()
        s.cluster.wait_nodes_up(60 + 6 * s.lease_s)
        self.serve()


def wait(vm: Overlapping, what: str, holds: Callable[[], object]) -> None:
    end = time.monotonic() + 400 * settings.slack()
    while not holds():
        if time.monotonic() > end:
            vm.s.check(False, f"{what}: {vm.tasks()}")
        time.sleep(0.2)


def boot_id(vm: Overlapping) -> str:
    status = records.wait_answer(vm.guest.address, 120 + 6 * vm.s.lease_s)
    vm.s.check(status, f"the VM is down: {vm.s.cluster.vm(vm.guest.name)}")
    return str(status["boot"])


def overlap(vm: Overlapping, first: str, second: str, dice: random.Random) -> bool:
    """Returns whether the first operation was still under way when the second was issued."""
    def is_under_way() -> bool:
        if first == "snapshot":
            return any(one["state"] == "taking" for one in vm.s.cluster.read(f"/vms/{vm.guest.name}/snapshots")["snapshots"])
        return any(task["ended_unix_ms"] is None for task in vm.tasks())

    with ThreadPoolExecutor(1) as pool:
        running = pool.submit(getattr(vm, first), dice)
        wait(vm, f"{first} does not begin", lambda: running.done() or is_under_way())
        vm.s.check(not running.done() or vm.succeeded, f"{first} has failed on its own")
        overlaps = not running.done() or is_under_way()
        getattr(vm, second)(dice)
        running.result()
    return overlaps


def check_effects(vm: Overlapping, names: list[str], rebooted: bool) -> None:
    """Operations has the checks of snapshots, rollbacks and restores."""
    s, now, disk = vm.s, vm.s.cluster.vm(vm.guest.name), own_disks.disk(vm.s, vm.guest)
    ended = {(task["kind"], task["state"]) for task in vm.tasks()}
    effects = {
        "vm reboot": rebooted,
        "vm reset": rebooted,
        "vm set": rebooted and now["spec"]["memory"] == f"{vm.memory_mib}M",
        "vm migrate": now["host"] != vm.own.name or "power" in names,
        "node drain": now["host"] != vm.own.name or "drain_replicas" in names,
        "disk resize": disk["size"] == f"{vm.size_mib}M",
        "disk move": vm.third.name in replica_moves.in_sync(disk) or ended & {("move", "failed"), ("move", "cancelled")},
        "backup run": ("backup", "completed") in ended,
    }
    for command in vm.succeeded & effects.keys():
        s.check(effects[command], f"'{command}' has exit status 0 without its effect: {now} {disk} {vm.tasks()}")
    s.check(not rebooted or RESTARTING & set(names), "the VM was restarted unasked")


def run_pair(vm: Overlapping, pair: str) -> None:
    s, names, dice = vm.s, pair.split("+"), random.Random(pair)
    s.say(f"pair {pair}")
    for name in names:
        vm.prepare(name, dice)
    vm.begin_step()
    boot = boot_id(vm)
    s.cluster.poll_s = 0.3
    vm.shared.done["overlap"] += overlap(vm, names[0], names[1], dice)
    s.cluster.poll_s = 1.0
    wait(vm, "a task does not end", lambda: all(task["ended_unix_ms"] for task in vm.tasks()))
    s.cluster.wait_vm(vm.guest.name, lambda now: now["replica_move"] is None, 120)
    vm.check_rollback()
    check_effects(vm, names, boot_id(vm) != boot)
    s.check(vm.guest.writer.wait_count(2, 120), "the VM takes no records")
    vm.undo()
    vm.check_restore()
    replica_moves.check_resynced(s, vm.guest)
    vm.prune_snapshots(dice)


def run(s: Scenario) -> None:
    guest = own_disks.create_vm(s, more=replica_moves.FEW_HEARTBEATS)
    replica_moves.calm(s, guest)
    guest.writer.pause_s = 0.75
    own_disks.wait_copies(s, guest, 60)
    vm = Overlapping(s, guest, Shared())
    vm.begin_step()
    s.figure("done", vm.shared.done)
    s.figure("not_done", vm.shared.not_done)
    for count, pair in enumerate(PAIRS, 1):
        run_pair(vm, pair)
        s.figure("pairs", count)
    if not vm.shared.done["failover"]:
        s.cluster.wait_vm(guest.name, lambda now: now["ha"]["state"] == "active", 60)
        vm.power(random.Random())
        s.check(guest.writer.wait_count(2, 120), "the VM takes no records after its failover")
        replica_moves.check_resynced(s, guest)
