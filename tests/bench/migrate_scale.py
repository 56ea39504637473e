# SPDX-License-Identifier: Apache-2.0
"""How a move grows: with the guest's memory, with the streams, and with the number of VMs that move at once. Without
/dev/kvm the engine alone moves the same (engine.c), with nobody who writes to it."""
import concurrent.futures
import functools
import json
import os
import statistics
import subprocess
import tempfile
import time

import compare
import engine
import machine
import migrate
import vmm

# memory in MiB, of which a quarter is used, as far as the guest can reach
SIZES = (128, 512, 2048, 8192)
USED_MAX = 512
STREAMS = (1, 2, 4)
VMS = (1, 2, 4, 8, 16)
MANY = ("128M", "used=64 hot=1 rate=200")  # each of the VMs that move at once


def private_kib(pid):
    """Memory of the process alone that is written to; the guest's is shared."""
    with open(f"/proc/{pid}/smaps_rollup", encoding="ascii") as rollup:
        return next(int(line.split()[1]) for line in rollup if line.startswith("Private_Dirty:"))


class Move:
    """One VM, and where it goes."""

    def __init__(self, folder, number, memory, line):
        self.source = vmm.Vmm(folder, f"source{number}", cmdline=line, memory=memory)
        self.target, self.folder, self.number, self.memory, self.line = None, folder, number, memory, line

    def ready(self):
        self.source.wait_for(lambda: b"ready" in self.source.serial() and len(self.source.beats()) >= 3, 120,
                             "a filled memory")
        self.target = vmm.Vmm(self.folder, f"target{self.number}", "--incoming", "tcp:127.0.0.1:0", cmdline=self.line,
                              memory=self.memory)
        self.uri = self.target.status()["incoming_uri"]

    def run(self, *words):
        before = self.source.beats()[-1]
        figures = self.source.control("migrate", self.uri, *words)
        figures = figures.get("migration", figures)
        if figures["status"] != "completed":
            raise vmm.Failure(f"drover: {figures}")
        migrate.after(self.target.serial, before)
        return figures

    def end(self):
        self.source.end()
        if self.target:
            self.target.end()


def many(count, memory, line, *words):
    """`count` moves at once: the time until the last is done, the median and the longest pause, memory of a source."""
    moves = []
    with tempfile.TemporaryDirectory(prefix="drover-bench-") as folder:
        try:
            for number in range(count):
                moves.append(Move(folder, number, memory, line))
            for move in moves:
                move.ready()
            time.sleep(migrate.SETTLE_S)
            machine.warm(2 * migrate.WARM_BYTES)
            pid = moves[0].source.status()["pid"]
            before, start = private_kib(pid), time.monotonic()
            with concurrent.futures.ThreadPoolExecutor(count) as pool:
                figures = list(pool.map(lambda move: move.run(*words), moves))
            pauses = [one["downtime_ms"] for one in figures]
            return {"all_ms": (time.monotonic() - start) * 1000, "total_ms": max(one["total_ms"] for one in figures),
                    "pause_ms": statistics.median(pauses), "pause_longest_ms": max(pauses),
                    "memory_kib": private_kib(pid) - before, "bytes": sum(one["bytes_sent"] for one in figures)}
        finally:
            for move in moves:
                move.end()


def many_engines(count, used_mib, streams):
    """As many()."""
    wait, go = os.pipe()
    begun = [subprocess.Popen([engine.PROGRAM, str(used_mib), str(streams), "wait"], stdin=wait, stdout=subprocess.PIPE)
             for _ in range(count)]
    os.close(wait)
    for one in begun:
        one.stdout.readline()
    os.close(go)
    figures = [json.loads(one.communicate()[0] or "null") for one in begun]
    if None in figures:
        raise vmm.Failure("a move failed")
    return {"total_ms": max(one["total_ms"] for one in figures),
            "pause_ms": statistics.median(one["pause_ms"] for one in figures),
            "pause_longest_ms": max(one["pause_ms"] for one in figures),
            "cpu_ms": sum(one["source_cpu_ms"] + one["target_cpu_ms"] for one in figures),
            "memory_kib": max(one["memory_kib"] for one in figures), "bytes": sum(one["bytes_sent"] for one in figures)}


def plan_of_engines():
    plan = {f"{size}_mib": (many_engines, 1, size, 2) for size in SIZES}
    plan.update({f"{count}_streams": (many_engines, 1, 2048, count) for count in STREAMS})
    plan.update({f"{count}_vms": (many_engines, count, 64, 2) for count in VMS})
    return plan


def plan_of_vms():
    khz = f" khz={vmm.tsc_khz()}"
    plan = {f"{size}_mib": (many, 1, f"{size}M", f"used={min(size // 4, USED_MAX)} hot=4 rate=2000{khz}") for size in SIZES}
    plan.update({f"{count}_streams": (many, 1, "2048M", f"used=512 hot=4 rate=2000{khz}", "--streams", str(count))
                 for count in STREAMS})
    plan.update({f"{count}_vms": (many, count, MANY[0], MANY[1] + khz) for count in VMS})
    return plan


def run(runs, say):
    reason = vmm.reason_to_skip()
    if reason and not os.path.exists(engine.PROGRAM):
        say(f"skipped: {reason}")
        return {"skipped": reason}
    if reason:
        say(f"{reason}: the engine alone")
    result = {"whole": True, "runs": runs, "kvm": not reason}
    plan = plan_of_engines() if reason else plan_of_vms()
    try:
        table = compare.interleave({name: functools.partial(*call) for name, call in plan.items()}, runs, say, warm_up=False)
    except (vmm.Failure, OSError) as failure:
        say(f"migrate-scale: {failure}")
        return {**result, "whole": False}
    for name, figures in table.items():
        result[name] = {key: round(value, 1) for key, value in figures.items()} | compare.spreads(**figures)
    return result
