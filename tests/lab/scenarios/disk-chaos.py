# SPDX-License-Identifier: Apache-2.0
"""Random operations on the disk of one of three VMs (chaos_operations.py), each with a random fault while it runs (chaos_faults.py), and
often with a bad sector below one replica (chaos_sector.py). One host's pool has 4096-byte sectors. After each step every VM must take
records again, and its two replicas must be equal and hold every acknowledged record. A rollback or a restore must bring back the
records of its moment.

DROVER_LAB_SEED repeats a run's choices, and DROVER_LAB_SECONDS sets for how long new steps begin. DROVER_LAB_STEPS names the steps
instead, which then all run: `move+snapshot+power,rollback,rebuild+bad_own`. In a step with one operation and no fault, each command
must succeed."""
from __future__ import annotations

import itertools
import os
import random
import time
from concurrent.futures import Future, ThreadPoolExecutor
from typing import TYPE_CHECKING

from lab import caching, own_disks, replica_moves, settings, write_rules
from lab.paths import LabError
from lab.replica_moves import chaos_faults
from lab.replica_moves.chaos_operations import Operations, Shared
from lab.replica_moves.chaos_sector import BadSector

if TYPE_CHECKING:
    from collections.abc import Iterator

    from lab.scenario import Guest, Scenario

COVERS = ("storage", "node-agent/storage", "node-agent/agent/storage", "node-agent/decide", "standby", "consensus")
FRESH = LONG = SPOILS = True
DISK_CACHE = "writeback"
MEMORY_MIB = 1792  # all VMs fit on one host
SEED = int(os.environ.get("DROVER_LAB_SEED", "1"))
SECONDS = float(os.environ.get("DROVER_LAB_SECONDS", "120"))
STEPS = os.environ.get("DROVER_LAB_STEPS", "")
FAULTS = {fault.__name__: fault for fault in chaos_faults.FAULTS}
BAD = ("bad_own", "bad_own", "bad_read", "bad_peer")  # on the VM's host; there, and the guest reads it; on the other host


def draw_steps(dice: random.Random) -> Iterator[str]:
    """Each operation of the deck has its turn before any has its next."""
    while True:
        for name in dice.sample(Operations.DECK, len(Operations.DECK)):
            second = [dice.choice(["snapshot", "grow"])] if name in Operations.MOVING and dice.random() < 0.3 else []
            bad = [dice.choice(BAD)] if name != "rollback" and dice.random() < 0.5 else []  # a rollback replaces the block
            fault = [] if name == "rebuild" or bad and dice.random() < 0.3 else [dice.choice(chaos_faults.FAULTS).__name__]
            yield "+".join([name, *second, *bad, *fault])


def wait_phase(s: Scenario, guest: Guest, phase: str, operation: Future[None]) -> None:
    """Until the operation's replica move has reached that phase, or is over."""
    end, seen = time.monotonic() + 300 * settings.slack(), False
    while True:
        over = seen or operation.done()
        move = s.cluster.vm(guest.name)["replica_move"]
        if (move and phase in ("copying", move["phase"])) or (not move and over):
            return
        if time.monotonic() > end:
            s.check(False, f"the move does not reach '{phase}': {move}\n{replica_moves.describe(s)}")
        seen = seen or move is not None
        time.sleep(0.5)


def heal(s: Scenario, operations: Operations) -> None:
    for host in s.lab.hosts:
        host.heal()
    for host in s.lab.hosts:
        host.wait_ready()
    s.cluster.wait_nodes_up(60 + 6 * s.lease_s)
    operations.serve()


def prepare(s: Scenario, operations: Operations, words: list[str], dice: random.Random) -> BadSector | None:
    for word in words:
        operations.prepare(word, dice)
    operations.begin_step()
    if not set(words) & set(BAD):
        return None
    sector = BadSector(s, operations.guest, operations.peer if "bad_peer" in words else operations.own)
    operations.shared.done["bad sector"] += 1
    if "bad_read" in words:
        sector.read_as_guest()
    if "rebuild" in words:
        sector.wait_settled()  # else the VM would have no replica left
    return sector


def act(s: Scenario, operations: Operations, words: list[str], dice: random.Random) -> None:
    names, faults = [word for word in words if word not in (*FAULTS, *BAD)], [word for word in words if word in FAULTS]
    failed_before = operations.shared.not_done.total()
    with ThreadPoolExecutor(len(words)) as pool:
        running: list[Future[None]] = []
        for name in names:
            running.append(pool.submit(getattr(operations, name), random.Random(dice.random())))
            if name in Operations.MOVING:
                wait_phase(s, operations.guest, "copying", running[0])
        if faults and names and names[0] in Operations.MOVING:
            wait_phase(s, operations.guest, dice.choice(["copying", "switching", "switching", "done"]), running[0])
            chaos_faults.pause(dice, 6)
        elif faults and names == ["fill_pool"]:
            running[0].result()  # the fault is to meet a full pool
        elif faults:
            time.sleep(dice.uniform(0, s.lease_s))
        for name in faults:
            FAULTS[name](s, dice)
        if faults:
            heal(s, operations)
        for operation in running:
            try:
                operation.result()
            except (LabError, OSError) as error:
                s.check(bool(faults), f"the operation has failed: {error}")
    s.check(len(words) > 1 or operations.shared.not_done.total() == failed_before, "a command has failed without a fault")


def wait_writing(s: Scenario, operations: Operations) -> None:
    guest, limit_s = operations.guest, 120 + 6 * s.lease_s
    s.cluster.wait_vm(guest.name, lambda vm: vm["migration"] is None and vm["replica_move"] is None, 180 + limit_s)
    operations.check_rollback()
    s.check(guest.writer.wait_count(4, limit_s), f"the VM takes no records: {s.cluster.vm(guest.name)}")


def check_disk(s: Scenario, operations: Operations) -> None:
    guest = operations.guest
    replica_moves.wait_settled(s, guest, 300)
    own_disks.wait(s, operations.disk_name, "the verification does not end", lambda disk: not disk["compared"]["under_way"], 600)
    replica_moves.wait_settled(s, guest, 60)  # also checks the verification's result
    caching.check_enabled(s, guest.name)
    operations.wait_backups()
    replica_moves.check_records(s, guest)


def take_step(s: Scenario, vms: list[Operations], words: list[str], dice: random.Random) -> None:
    chosen = dice.choice(vms)
    s.say(f"seed {SEED} step {chosen.shared.step + 1}: {'+'.join(words)} on {chosen.guest.name}")
    sector = prepare(s, chosen, words, dice)
    act(s, chosen, words, dice)
    heal(s, chosen)  # a watchdog may have reset a host since
    chosen.undo()
    for operations in vms:
        wait_writing(s, operations)
    degrades = bool(set(words) & {*FAULTS, "rebuild", "drop_and_add", "fill_pool"})
    if sector and sector.end(may_be_lost=degrades, is_dropped="drop_and_add" in words):
        chosen.shared.done["lost block"] += 1
        chosen.delete_snapshots()
    for operations in vms:
        check_disk(s, operations)
    if sector:
        sector.check_replicas()
    chosen.check_restore()
    chosen.prune_snapshots(dice)


def create_vm(s: Scenario, number: int) -> Guest:
    """Each pair of hosts starts with one disk."""
    name, hosts = f"vm{number}", s.lab.hosts
    s.cluster.ask("disk", "create", name, own_disks.SIZE, "--on", hosts[number - 1].name, "--on", hosts[number % len(hosts)].name)
    guest = own_disks.create_vm(s, name, number, size=name, more=replica_moves.FEW_HEARTBEATS)
    guest.writer.pause_s = 0.75  # all three may run on one emulated CPU
    replica_moves.fill(guest.host, own_disks.wait_copies(s, guest, 60)["uid"])
    caching.check_enabled(s, guest.name)
    return guest


def run(s: Scenario) -> None:
    s.cluster.poll_s = 1.5
    coarse = s.lab.hosts[1]
    write_rules.add_4kn_pool(s, coarse)
    coarse.run("cat > /var/lib/drover/lab-devices && sync", stdin=write_rules.DEVICE_4KN.encode())
    shared = Shared()
    vms = [Operations(s, create_vm(s, number), shared) for number in (1, 2, 3)]
    s.check(coarse.run("blockdev --getss /dev/mapper/drover-pool_tdata").out.strip() == "4096", f"the pool of {coarse.name} is not 4Kn")
    s.figure("seed", SEED)
    s.figure("done", shared.done)
    s.figure("not_done", shared.not_done)
    end = time.monotonic() + SECONDS
    drawn = itertools.takewhile(lambda _: time.monotonic() < end, draw_steps(random.Random(SEED)))
    for step in STEPS.split(",") if STEPS else drawn:
        take_step(s, vms, step.split("+"), random.Random(f"{SEED}/{shared.step}"))
        s.figure("steps", shared.step)
    for operations in vms:
        own_disks.check_copies(s, operations.guest)
