# SPDX-License-Identifier: Apache-2.0
"""The records server's disk moves from a path through two replicated pools, Ceph and NFS, while the guest writes. Other moves are
cancelled, or lose their agent or their host. No acknowledged record is lost, and only the power cut restarts the guest."""
from __future__ import annotations

import os
import time
from typing import TYPE_CHECKING, Any

from lab import dying_disk, own_disks, records, settings
from lab.pools import ceph, nfs

if TYPE_CHECKING:
    from collections.abc import Callable

    from lab.scenario import Guest, Scenario

COVERS = ("standby/pool_move", "consensus/commands/pool", "vmm/virtio/block")
LONG, FRESH, SPOILS = True, True, True


def before() -> None:
    ceph.before()
    nfs.before()


def begin(s: Scenario, name: str, pool: str, *options: str) -> str:
    s.say(f"drover disk move {name} --pool {pool} {' '.join(options)}")
    return str(s.cluster.ask("disk", "move", name, "--pool", pool, "--no-wait", *options)["id"])


def wait(s: Scenario, task_id: str, holds: Callable[[dict[str, Any]], object]) -> None:
    end = time.monotonic() + 120 * settings.slack()
    while not holds(task := s.cluster.read(f"/tasks/{task_id}")):
        s.check(time.monotonic() < end and task["ended_unix_ms"] is None, f"the move has gone wrong: {task}")
        time.sleep(0.3)


def move(s: Scenario, guest: Guest, pool: str, *options: str) -> None:
    first, began = len(guest.writer.answer_times) - 1, time.monotonic()
    wait(s, begin(s, guest.name, pool, *options), lambda task: task["state"] == "completed")
    s.figure(f"to_{pool}_s", time.monotonic() - began)
    s.check(guest.writer.wait_count(5, 30), f"the guest takes no records in pool {pool}")
    s.check(own_disks.disk(s, guest)["pool"] == pool, f"the disk is not in pool {pool}")
    times = guest.writer.answer_times[first:]
    s.figure(f"to_{pool}_longest_wait_s", max(later - earlier for earlier, later in zip(times, times[1:])))


def interrupt(s: Scenario, guest: Guest, pool: str, fault: Callable[[str], object], outcome: str) -> None:
    task_id = begin(s, guest.name, pool)
    wait(s, task_id, lambda task: "copying" in task["detail"])
    fault(task_id)
    wait(s, task_id, lambda task: task["state"] == outcome)
    s.check(guest.writer.wait_count(5, 120), f"the guest takes no records after a move has {outcome}")
    s.check(not any(disk["name"].startswith("disk-move-") and disk["state"] != "removing" for disk in s.cluster.read("/disks")["disks"]),
            "the unfinished disk stays")


def move_replicated(s: Scenario, guest: Guest) -> None:
    host = guest.host
    interrupt(s, guest, "main", lambda task_id: s.cluster.ask("task", "cancel", task_id), "cancelled")
    interrupt(s, guest, "main", lambda _: host.run("systemctl kill -s KILL --kill-whom=main droverd"), "failed")
    guest.disk, guest.is_replicated = os.path.join(s.lab.run.disks, "moved.read"), True
    move(s, guest, "main")
    s.cluster.ask("pool", "add", "hdd")
    dying_disk.refused(s, "cannot use pool 'hdd'", "disk", "move", guest.name, "--pool", "hdd")
    s.cluster.ask("storage", "add", host.name, "/dev/disk/by-id/virtio-shared1", "--pool", "hdd")
    s.cluster.ask("snapshot", "create", guest.name, "before")
    dying_disk.refused(s, "--leave-snapshots", "disk", "move", guest.name, "--pool", "hdd")
    move(s, guest, "hdd", "--leave-snapshots", "--copies", "1")


def move_shared(s: Scenario, guest: Guest) -> None:
    move(s, guest, "ceph")
    move(s, guest, "nas")
    s.cluster.ask("vm", "migrate", guest.name, *settings.pause(), timeout=300)
    host = guest.host
    interrupt(s, guest, "ceph", lambda _: host.power_cut(), "failed")
    move(s, guest, "main")


def move_firmware(s: Scenario) -> None:
    """The variables follow the disk, while the VM is paused and while it is stopped."""
    s.cluster.ask("vm", "create", "efi", "--memory", "128M", "--firmware", "uefi", "--tpm", "--disk", "8M")
    for pool, command in (("nas", "pause"), ("main", "kill")):
        s.cluster.ask("vm", command, "efi")
        s.cluster.ask("disk", "move", "efi", "--pool", pool, timeout=120)
        s.check(s.cluster.read("/disks/efi-uefi")["pool"] == pool, f"the variables are not in pool {pool}")
    s.cluster.ask("vm", "start", "efi")


def run(s: Scenario) -> None:
    s.cluster.ask("cluster", "set", "disk-promise", "1000")
    guest = s.create_vm(cpus=1)
    guest.writer.pause_s = 0.2
    move_replicated(s, guest)
    with ceph.Server(s.lab.run.disks) as cluster, nfs.Ganesha(s.lab.run.disks) as nas:
        ceph.install_libraries(s)
        ceph.add_pool(s, cluster)
        nfs.add_pool(s, nas.source)
        move_shared(s, guest)
        own_disks.check_copies(s, guest)
        s.check(len(records.boots(guest.disk)) == 2, "a move has restarted the guest")
        move_firmware(s)
    s.check_no_resets()
