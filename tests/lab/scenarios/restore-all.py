# SPDX-License-Identifier: Apache-2.0
"""Everything back on a new cluster, by one command: VMs in their start order, each as it was at its last backup, from which it runs
until its disks are filled.

DROVER_LAB_RESTORE_VMS=10 brings back ten."""
from __future__ import annotations

import os
import time
from typing import TYPE_CHECKING

from lab import drover, net, own_disks, records, scenario, settings

if TYPE_CHECKING:
    from lab.host import Host
    from lab.scenario import Scenario

COVERS = ("backup", "cli", "consensus", "node-agent/decide")
FRESH = SPOILS = True
HOSTS = 1
LONG = True
COUNT = int(os.environ.get("DROVER_LAB_RESTORE_VMS", "2"))
MEMORY_MIB = 1024 if COUNT <= 2 else 1024 + 256 * COUNT
PLACE = "/var/lib/drover/place"  # of the host's own disk
ANSWER_S = 120 if COUNT <= 2 else 90 * COUNT  # emulated guests start one after the other
MORE_STORAGE = [f"/dev/disk/by-id/virtio-shared{number}" for number in range(4, 8)] if COUNT > 2 else []


def create(s: Scenario) -> list[scenario.Guest]:
    """The first one is what the others need: they start once its server answers."""
    guests = []
    for number in range(1, COUNT + 1):
        words, address = drover.create_words(f"vm{number}", number, 1, drover.QUICKER)
        words[words.index("--disk") + 1] = own_disks.SIZE
        net.forget(address)
        first = ["--start-order", "1", "--ready-port", str(records.PORT)] if number == 1 else []
        s.cluster.ask(*words, *first, "--no-wait")
    for number in range(1, COUNT + 1):
        address = f"10.77.0.{100 + number}"
        s.check(records.wait_answer(address, ANSWER_S) is not None, f"vm{number} does not answer")
        guest = scenario.Guest(s, f"vm{number}", address, os.path.join(s.lab.run.disks, f"vm{number}.read"))
        s.guests.append(guest)
        guests.append(guest)
    for guest in guests:
        s.check(guest.writer.wait_count(20, ANSWER_S), f"20 records of {guest.name} are not written")
    return guests


def save(s: Scenario, guests: list[scenario.Guest]) -> dict[str, dict[str, int]]:
    """Backs all of them up; what had been acknowledged before."""
    before = {guest.name: dict(guest.writer.acknowledged) for guest in guests}
    for guest in guests:
        s.cluster.ask("backup", "now", guest.name, timeout=900)
    end = time.monotonic() + 120 * settings.slack()
    while (said := s.cluster.read("/backups"))["state_behind"]:
        s.check(time.monotonic() < end, f"the cluster's state is not saved: {said['state_reason']}")
        time.sleep(1)
    return before


def new_cluster(host: Host) -> None:
    host.run(["drover", "cluster", "leave", "--force"], timeout=120)
    drover.command(host, "cluster", "init", "--address", host.address, "--name", host.name, "--lease-ms", str(settings.lease_ms()))
    drover.pin_disk_cache(host)


def check_order(s: Scenario, host: Host) -> None:
    started = [event["vm"] for event in drover.command(host, "events", "--limit", "1000") if event["kind"] == "vm.started"]
    s.check(started[:1] == ["vm1"] and len(started) == COUNT, f"they started in this order: {started}")


def wait_filled(s: Scenario, guests: list[scenario.Guest]) -> None:
    end = time.monotonic() + (120 + 30 * COUNT) * settings.slack()
    while filling := [disk["name"] for disk in s.cluster.read("/disks")["disks"] if disk["state"] == "restoring"]:
        s.check(time.monotonic() < end, f"they are never filled: {filling}, of {len(guests)}")
        time.sleep(1)


def run(s: Scenario) -> None:
    host = s.lab.hosts[0]
    host.run(f"mkdir -p {PLACE}")
    for device in MORE_STORAGE:
        s.cluster.ask("storage", "add", host.name, device)
    guests = create(s)
    key = s.cluster.ask("backup", "to", PLACE)["key"]
    before = save(s, guests)
    for guest in guests:
        guest.writer.stop()
        s.cluster.ask("vm", "kill", guest.name)
    for guest in guests:
        s.cluster.wait_vm(guest.name, lambda vm: True, 60, state="stopped")
        net.forget(guest.address)
    new_cluster(host)
    host.run(f"echo {key} | drover backup to {PLACE} --key -", timeout=600)
    unknown = host.run(["drover", "backup", "status"]).out
    s.check("is unknown: no backup has been restored" in unknown, f"a time that nobody has measured: {unknown}")
    began = time.monotonic()
    said = host.run(["drover", "vm", "restore", "--all", "--yes", "--no-wait"], timeout=120 * settings.slack()).out
    tasks = [task["id"] for task in drover.command(host, "task", "list", "--kind", "recovery")["tasks"] if task["vm"] is None]
    s.check(len(tasks) == 1, f"the restore is not one task: {tasks}")
    host.run(["drover", "task", "wait", tasks[0]], timeout=900 * settings.slack())
    s.figure("all_run_s", time.monotonic() - began)
    s.say(said.strip())
    for guest in guests:
        found = records.wait_answer(guest.address, ANSWER_S)
        s.check(found is not None, f"{guest.name} does not answer after the restore")
        s.check_safety(found["records"] >= len(before[guest.name]), f"{guest.name} has {found}, and had {len(before[guest.name])} records before its backup")
    s.figure("all_answer_s", time.monotonic() - began)
    check_order(s, host)
    wait_filled(s, guests)
    s.figure("all_filled_s", time.monotonic() - began)
    for guest in guests:
        s.check(guest.name in {vm["name"] for vm in s.cluster.read("/vms")["vms"] if vm["state"] == "running"}, f"{guest.name} does not run any more")
        s.check(records.wait_answer(guest.address, ANSWER_S) is not None, f"{guest.name} does not answer any more")
    again = host.run(["drover", "vm", "restore", "--all", "--yes"], timeout=120).out
    s.check("No VM is left to restore" in again, f"something is done twice: {again}")
    known = host.run(["drover", "backup", "status"]).out
    s.check("estimated from earlier restores" in known, f"no time was measured: {known}")
    s.say(known.strip())
    for guest in guests:
        s.guests.remove(guest)

