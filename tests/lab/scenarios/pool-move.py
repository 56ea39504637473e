# SPDX-License-Identifier: Apache-2.0
"""The records server's disk moves from a path through two replicated pools, Ceph and NFS, while the guest writes. Other moves are
cancelled, fill their pool, or lose their agent or host. No acknowledged record is lost, and only the power cut restarts the guest."""
from __future__ import annotations

import hashlib
import os
import time
from typing import TYPE_CHECKING, Any

from lab import caching, containers, dying_disk, own_disks, records, settings
from lab.pools import ceph, nfs

if TYPE_CHECKING:
    from collections.abc import Callable

    from lab.scenario import Guest, Scenario

COVERS = ("standby/pool_move", "consensus/commands/pool", "vmm/virtio/block")
LONG, FRESH, SPOILS = True, True, True
# It makes a copy last until its fault. The server bisects its first 512 MiB for the last record, so it never reads their second half.
BALLAST_AT_MIB, BALLAST_MIB = 320, 32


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
    s.cluster.ask("disk", "set", guest.name, "--cache", "writeback")
    caching.wait_status(s, guest.name, "cached_disks")
    s.cluster.ask("pool", "add", "hdd")
    dying_disk.refused(s, "cannot use pool 'hdd'", "disk", "move", guest.name, "--pool", "hdd")
    s.cluster.ask("storage", "add", host.name, "/dev/disk/by-id/virtio-shared1", "--pool", "hdd")
    s.cluster.ask("snapshot", "create", guest.name, "before")
    dying_disk.refused(s, "--leave-snapshots", "disk", "move", guest.name, "--pool", "hdd")
    move(s, guest, "hdd", "--leave-snapshots", "--copies", "1")
    limit_kib = own_disks.queue_limit(host, own_disks.disk(s, guest)["uid"], "max_hw_sectors_kb")
    s.check(limit_kib > 4, f"DRBD splits the requests of a disk with one replica into {limit_kib} KiB")


def move_to_full(s: Scenario, guest: Guest, nas: nfs.Ganesha) -> None:
    interrupt(s, guest, "nas", lambda _: nas.fill(), "failed")
    nas.empty()
    end = time.monotonic() + 90 * settings.slack()
    while (pool := s.cluster.read("/pools/nas"))["state"] != "ready" or pool["disks"] or pool["used_bytes"] > pool["size_bytes"] / 2:
        s.check(time.monotonic() < end, f"the pool does not become empty: {pool}")
        time.sleep(1)


def move_shared(s: Scenario, guest: Guest, nas: nfs.Ganesha) -> None:
    move(s, guest, "ceph")
    caching.wait_status(s, guest.name, "cached_disks")
    s.cluster.ask("disk", "set", guest.name, "--cache", "writethrough")
    move_to_full(s, guest, nas)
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


def move_container(s: Scenario) -> None:
    host, root = next(host for host in s.lab.hosts if host.is_on), containers.busybox_root(f"{s.lab.run.disks}/box", {})
    containers.create(s, host, "box", containers.upload(host, containers.archive(root, f"{root}.tar")), "--memory", "64M", "--disk", "128M")
    containers.shell(s, "box", "echo kept > /note; sync")
    dying_disk.refused(s, "shut it down first", "disk", "move", "box", "--pool", "ceph")
    s.cluster.ask("vm", "kill", "box")
    s.cluster.wait_vm("box", lambda _: True, 90, state="stopped")
    dying_disk.refused(s, "cannot hold containers", "disk", "move", "box", "--pool", "nas")
    s.cluster.ask("disk", "move", "box", "--pool", "ceph")
    s.cluster.ask("vm", "start", "box")
    containers.expect(s, "box", "cat /note", "kept")


def check_data(s: Scenario, guest: Guest, ballast: bytes) -> None:
    device = f"/dev/mapper/drover-{own_disks.disk(s, guest)['uid']}"
    said = guest.host.run(f"dd if={device} iflag=direct bs=1M skip={BALLAST_AT_MIB} count={BALLAST_MIB} | md5sum").out
    s.check_safety(said.split()[0] == hashlib.md5(ballast).hexdigest(), "the moves have changed data that the guest never wrote to")
    own_disks.check_copies(s, guest)
    s.check(len(records.boots(guest.disk)) == 2, "a move has restarted the guest")


def run(s: Scenario) -> None:
    s.cluster.ask("cluster", "set", "disk-promise", "1000")
    guest = s.create_vm(cpus=1)
    guest.writer.pause_s = 0.2
    ballast = os.urandom(BALLAST_MIB << 20)
    with open(guest.disk, "r+b") as disk:
        disk.seek(BALLAST_AT_MIB << 20)
        disk.write(ballast)
    move_replicated(s, guest)
    with ceph.Server(s.lab.run.disks) as cluster, nfs.Ganesha(s.lab.run.disks) as nas:
        ceph.install_libraries(s)
        ceph.add_pool(s, cluster)
        nfs.add_pool(s, nas.source)
        move_shared(s, guest, nas)
        check_data(s, guest, ballast)
        move_container(s)
        move_firmware(s)
    s.check_no_resets()
