# SPDX-License-Identifier: Apache-2.0
"""The replicas of a VM with a nearly empty 20 GiB disk, a second disk and a snapshot move back and forth under steady writes. Each
time the VM has a single in-sync replica only for seconds, and the new one equals its source. A move back does not wait for
the verification of the previous one. DROVER_LAB_MOVES sets how often. In the end the VM's host is drained, and the VM runs on the
replica that was moved."""
from __future__ import annotations

import itertools
import os
import time
from typing import TYPE_CHECKING

from lab import own_disks, replica_moves, settings
from lab.paths import LabError

if TYPE_CHECKING:
    from lab.host import Host
    from lab.scenario import Guest, Scenario

COVERS = ("storage", "node-agent/storage", "node-agent/agent/storage", "node-agent/decide", "standby", "consensus")
LONG = True
FRESH = SPOILS = True
MOVES = int(os.environ.get("DROVER_LAB_MOVES", "2"))
SINGLE_S, WRITE_S, MOVE_S = 10, 10, 60  # on real hosts
BLOCK_KIB = 256
MOUNTED = "/dev/disk/by-id/virtio-data"


def start_writes(host: Host, uid: str) -> None:
    first, count = (replica_moves.FREE_MIB << 10) // BLOCK_KIB, (replica_moves.FREE_SIZE_MIB << 10) // BLOCK_KIB
    host.run(["systemd-run", "--quiet", "--unit=steady", "bash", "-c",
              (f"n=0; while :; do n=$(((n + 37) % {count})); dd if=/dev/urandom of=/dev/mapper/drover-{uid} bs={BLOCK_KIB}k count=1 "
               f"seek=$(({first} + n)) oflag=direct status=none; sleep 1; done").replace("$", "$$")])


def move(s: Scenario, guest: Guest, comparisons: list[tuple[float, float]]) -> tuple[float, float, Host]:
    """The seconds of the whole move, and those with one in-sync replica; and its target. Adds when it compared the replicas."""
    one = replica_moves.Move(s, guest)
    cut = one.wait(("cut", "switched", "done"), MOVE_S * settings.time_scale())
    switched = one.wait(("switched", "done"), 60)
    one.wait(("done",), 60)
    done = time.monotonic()
    s.say(f"copied in {cut - one.began:.1f} s, last round {switched - cut:.1f} s, resync {done - switched:.1f} s")
    replica_moves.check_equal(s, guest)
    comparisons.append((done, time.monotonic()))
    for disk in replica_moves.disks(s, guest):
        s.check({name for name, state in replica_moves.states(disk).items() if state == "current"} == {one.source.name, one.new.name},
                f"a disk has not moved: {disk}")
    return done - one.began, done - cut, one.new


def check_writes(s: Scenario, guest: Guest, comparisons: list[tuple[float, float]]) -> None:
    """A comparison suspends the disk, so its time does not count as Drover's. DRBD delays a write until it has verified the
    surrounding 16 MiB, which takes an emulated host about ten seconds."""
    now = time.monotonic()
    gap, at = max((later - earlier - sum(max(0, min(later, end) - max(earlier, start)) for start, end in comparisons), earlier)
                  for earlier, later in itertools.pairwise([*guest.writer.answer_times, now]))
    s.figure("longest_write_gap_s", gap)
    s.figure("longest_comparison_s", max(end - start for start, end in comparisons))
    s.check(gap < WRITE_S * settings.time_scale(), f"a write waited for {gap:.1f} s, {now - at:.0f} s ago")
    s.check(guest.writer.connections == 1, "the VM's writer had to connect again")


def check_mounted_refused(s: Scenario, host: Host) -> None:
    try:
        s.cluster.ask("storage", "add", host.name, MOUNTED)
        s.check(False, "a device with a file system was taken")
    except LabError as error:
        s.say(f"refused as it should be: {error}")


def drain_to_moved_replica(s: Scenario, guest: Guest, new: Host) -> None:
    source = guest.host
    own_disks.wait_pair(s, guest, {source.name, new.name})
    s.check(guest.writer.wait_count(10, 30), "the VM takes no records")
    s.cluster.ask("node", "drain", source.name)
    s.cluster.wait_vm(guest.name, lambda vm: vm["host"] == new.name, 120)
    s.cluster.ask("node", "undrain", source.name, "--no-return")


def run(s: Scenario) -> None:
    check_mounted_refused(s, s.lab.hosts[-1])
    for host in s.lab.hosts:
        device = host.run("modprobe loop; truncate -s 40G /var/lib/drover/pool; losetup -f --show --direct-io=on /var/lib/drover/pool").out
        s.cluster.ask("storage", "add", host.name, device.strip())
    guest = own_disks.create_vm(s, size="20G", options=("--disk", "8M"))
    replica_moves.calm(s, guest)
    guest.writer.patience_s = 120  # check_writes() judges late answers
    replica_moves.wait_settled(s, guest, 60)
    source, uid = guest.host, own_disks.disk(s, guest)["uid"]
    replica_moves.fill(source, uid)
    s.cluster.ask("vm", "snapshot", guest.name, "--name", "before")
    start_writes(source, uid)
    s.check(source.run("sleep 1; systemctl is-active steady").out.strip() == "active", "nothing writes")

    comparisons: list[tuple[float, float]] = []
    times = [move(s, guest, comparisons) for _ in range(MOVES)]
    began = time.monotonic()
    replica_moves.wait_settled(s, guest, 120)
    s.figure("verified_and_removed_s", time.monotonic() - began)
    s.check(all(disk["compared"]["unix_ms"] for disk in replica_moves.disks(s, guest)), "a new replica was not verified")
    source.run("systemctl stop steady")
    s.figure("move_s", [round(whole, 1) for whole, _, _ in times])
    s.figure("one_replica_s", [round(single, 1) for _, single, _ in times])
    s.check(max(single for _, single, _ in times) < SINGLE_S * settings.time_scale(), f"one replica for too long: {times}")
    s.check_safety(replica_moves.snapshot_sum(source) == replica_moves.snapshot_sum(times[-1][2]), "the snapshot differs on the target")
    check_writes(s, guest, comparisons)
    end = time.monotonic() + 60 * settings.slack()
    while left := source.run("(ls /var/lib/drover/disks; dmsetup ls) | grep -E 'versions-|seed' || true").out:
        s.check(time.monotonic() < end, f"the moves have left volumes on their source: {left}")
        time.sleep(1)
    drain_to_moved_replica(s, guest, times[-1][2])
    own_disks.check_copies(s, guest)
    s.check_no_resets()
