# SPDX-License-Identifier: Apache-2.0
"""The part of `disk` on drives with slow flushes (tests/lab/lab/slow_drive.py).

A guest writes at depth 1 and flushes at the end: with Drover's write cache, without it, and on DRBD by hand. Meanwhile the host reads
another volume of the pool. Flushes and FUA writes are those of both drives, from the start of the VMM until the drives are idle."""
from __future__ import annotations

import functools
import json
import math
import statistics
import time
from collections.abc import Callable
from typing import Any, NamedTuple

import compare
from disk_pair import DEVICES, DROVER, HAND, LARGE_MIB, VOLUME, Disks
from lab import cluster, slow_drive


class Kind(NamedTuple):
    requests: int
    words: str
    # Without a cache each request costs the same, so these contenders run only so many, and their figures are scaled.
    samples: dict[str, int]
    time_goal: float = math.inf
    flush_goal: float = math.inf


THROUGH, KERNEL = "writethrough", "kernel"
DISKS = {DROVER: f"{DEVICES[DROVER]},cache=writeback", THROUGH: DEVICES[DROVER], HAND: DEVICES[HAND]}
FILLED_MIB, FRESH_MIB, REUSED_MIB = 4, 16, 2048
COMMIT_GOAL = 3  # as release 2114098e: a durable write on each host, and the peer's flush at the barrier
KINDS = {
    "fresh": Kind(256, "bytes=65536", {THROUGH: 16, HAND: 64}, 0.2, 120),
    "sequential": Kind(4096, f"bytes=65536 span={REUSED_MIB}", {HAND: 64}, 0.5),  # eight times the cache
    "random": Kind(4096, f"bytes=65536 span={REUSED_MIB} random=1", {HAND: 64}, 0.5),
    "commit": Kind(40, f"flush=1 random=1 span={FILLED_MIB}", {THROUGH: 40, HAND: 40}),
}
# Reads from one byte on its input to the next, and then prints the times in milliseconds.
READER = """
import mmap, os, random, select, time
volume, page, times = os.open("/dev/mapper/drover-other", os.O_RDONLY | os.O_DIRECT), mmap.mmap(-1, 4096), []
while print(times, flush=True) or os.read(0, 1):
    times = []
    while not times or not select.select([0], [], [], random.uniform(0.02, 0.1))[0]:
        began = time.monotonic()
        os.preadv(volume, [page], 4096 * random.randrange(256))
        times.append(1000 * (time.monotonic() - began))
    os.read(0, 1)
"""
DD = "dd if=/dev/zero bs=64k count=256 seek={seek} conv=fsync of="
# A flush reaches only dm-writecache's own device, here in memory. The message writes it back.
KERNEL_WRITERS = {"direct": f"{DD}{DEVICES[HAND]} oflag=direct", "page_cache": f"{DD}{DEVICES[HAND]}",
                  "dm_writecache": f"{DD}/dev/mapper/cached oflag=direct && dmsetup message cached 0 flush"}
WRITECACHE = ("modprobe brd rd_nr=1 rd_size=32768 && modprobe dm-writecache && DM_DISABLE_UDEV=1 "
              f'dmsetup create cached --table "0 $(blockdev --getsz {DEVICES[HAND]}) writecache s {DEVICES[HAND]} /dev/ram0 4096 0"')


class Bench:
    def __init__(self, lab: cluster.Lab, has_fua: bool) -> None:
        self.drives = [slow_drive.SlowDrive(host, has_fua) for host in lab.hosts]
        self.disks, self.host = Disks(lab.hosts, LARGE_MIB << 20, FILLED_MIB, slow_drive.NAME), lab.hosts[0]
        self.host.run(f"{VOLUME} other && dmsetup mknodes && dd if=/dev/urandom of=/dev/mapper/drover-other bs=1M count=1 oflag=direct conv=fsync",
                      timeout=120)
        self.reader = self.host.spawn(["python3", "-c", READER])
        next(self.reader.lines(60))
        self.fresh_mib = iter(range(FILLED_MIB + REUSED_MIB, LARGE_MIB, FRESH_MIB))
        self.seed = 0

    def _count(self, write: Callable[[], float], scale: float = 1) -> dict[str, float]:
        before = slow_drive.settled_counts(self.drives)
        seconds = write()
        flushes, fua_writes = slow_drive.settled_counts(self.drives)
        return {"s": scale * seconds, "flushes": scale * (flushes - before[0]), "fua_writes": scale * (fua_writes - before[1])}

    def _prepare(self, kind: str, name: str) -> int:
        """Returns where to write, in MiB."""
        if kind == "commit":
            return 0
        if kind == "fresh":
            return next(self.fresh_mib)
        # This also enters the range into DRBD's activity log, whose misses would weigh too much in a sample.
        self.host.run(f"blkdiscard -f -o {FILLED_MIB}M -l {REUSED_MIB}M {DEVICES[name]}", timeout=300)
        return FILLED_MIB

    def run_guest(self, kind: str, name: str, reads: list[float]) -> dict[str, float]:
        plan = KINDS[kind]
        count = plan.samples.get(name, plan.requests)
        self.seed += 1
        words = f"write=1 warm=0 sync=1 count={count} seed={self.seed} start={self._prepare(kind, name)} {plan.words}"
        figures = self._count(lambda: self.disks.run_guest(DISKS[name], words, mark=lambda: self.reader.feed(b".")), plan.requests / count)
        reads += json.loads(next(self.reader.lines(60)))
        return figures

    def run_dd(self, name: str) -> dict[str, float]:
        def write() -> float:
            began = time.monotonic()
            self.host.run(KERNEL_WRITERS[name].format(seek=16 * next(self.fresh_mib)), timeout=300)
            return time.monotonic() - began

        if name != "dm_writecache":
            return self._count(write)
        self.host.run(WRITECACHE)
        figures = self._count(write)
        self.host.run("DM_DISABLE_UDEV=1 dmsetup remove cached")
        return figures


def measure_kind(bench: Bench, kind: str, runs: int, say: Callable[[str], None]) -> dict[str, Any]:
    if kind == KERNEL:
        return {"missed": [], **compare.interleave({name: functools.partial(bench.run_dd, name) for name in KERNEL_WRITERS}, runs, say, False)}
    plan = KINDS[kind]
    reads: dict[str, list[float]] = {name: [] for name in (DROVER, *plan.samples)}
    table = compare.interleave({name: functools.partial(bench.run_guest, kind, name, times) for name, times in reads.items()}, runs, say, False)
    for name, times in reads.items():
        table[name] |= {"read_median_ms": statistics.median(times), "read_p99_ms": sorted(times)[len(times) * 99 // 100], "reads": len(times)}
    result = {key: compare.triple(value, table[HAND][key]) for key, value in table[DROVER].items()}
    for key, figure in result.items():
        say(f"  {key}: {compare.text(figure)}")
    limits = {"time ratio": (result["s"]["ratio"], plan.time_goal), "flushes": (table[DROVER]["flushes"], plan.flush_goal)}
    if kind == "commit":
        limits["flushes and FUA writes"] = (table[DROVER]["flushes"] + table[DROVER]["fua_writes"], COMMIT_GOAL * plan.requests // 2)
    return {**result, THROUGH: table.get(THROUGH), "missed": [f"{key} {value:g}, goal {goal:g}" for key, (value, goal) in limits.items() if value > goal]}


def measure(lab: cluster.Lab, has_fua: bool, kinds: list[str], runs: int, say: Callable[[str], None]) -> dict[str, Any]:
    bench, results = Bench(lab, has_fua), {}
    for kind in kinds:
        say(kind)
        results[kind] = measure_kind(bench, kind, runs, say)
        bench.disks.check_in_sync()
    return results
