# SPDX-License-Identifier: Apache-2.0
"""The pause of an encrypted live migration as others than the VMM see it, beside QEMU (encrypted.py); and how the pause between
two standalone VMMs, without encryption, grows with vCPUs and memory.

The guest reports its longest gap between two readings of the TSC, in the 200 ms around the handover (`guest_ms`). That includes
the end of the pre-copy, when both hosts' streams compete with the vCPU for this machine's CPUs. `handover_ms` is its longest gap from the pause on.
It also prints a dot every PULSE_US; the observer takes the time from the last byte of the source's serial port to the first of the target's."""
import contextlib
import functools
import os
import re
import select
import subprocess
import tempfile
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import compare
import encrypted
import machine
import migrate
from encrypted import SIDES, Figures, Say, vmm

import cases_sizes  # isort: skip (of tests/kvm, which migrate puts on the path)

PULSE_US = 200
MEMORY = "2048M"
GOAL, AIM, SCALE_GOAL = 0.33, 0.15, 3
MANY_VCPUS = 16
# name: vCPUs, memory
SIZES = {"small": (1, "512M"), "memory": (1, "64G"), "vcpus": (MANY_VCPUS, "512M"), "large": (MANY_VCPUS, "64G")}
SIZE_LIMIT_MS = 10000  # under the default limit, an emulated host refuses to migrate 16 vCPUs
OPEN_EVERY_S = 0.005


def guest_line() -> str:
    return f"used=64 hot=16 rate=20000 pulse={PULSE_US} khz={vmm.tsc_khz()}"


class Observer:
    """Reads both sides' serial ports. `port_open` returns a side's descriptor, or None while its VMM does not exist."""

    def __init__(self, port_open: Callable[[str], int | None]) -> None:
        self.port_open = port_open
        self.sides: dict[int, str] = {}
        self.text = {side: bytearray() for side in SIDES}
        self.first: dict[str, float] = {}
        self.last: dict[str, float] = {}

    def watch(self, side: str, more_beats: int) -> None:
        """Until that side has printed so many more lines."""
        now = open_at = time.monotonic()
        end = now + 120
        while more_beats > 0:
            if side not in self.sides.values() and now >= open_at:
                open_at = now + OPEN_EVERY_S
                if (opened := self.port_open(side)) is not None:
                    self.sides[opened] = side
            ready = select.select(list(self.sides), [], [], OPEN_EVERY_S)[0]
            now = time.monotonic()
            if now > end:
                raise vmm.Failure(f"no sign of the guest on the {side}")
            for descriptor in ready:
                name, data = self.sides[descriptor], os.read(descriptor, 65536)
                if not data:  # its agent has ended the VMM
                    del self.sides[descriptor]
                    continue
                self.text[name] += data
                self.first.setdefault(name, now)
                self.last[name] = now
                more_beats -= data.count(b"\n") if name == side else 0

    def handover(self, order: Callable[[], object]) -> Figures:
        self.watch("source", 6)
        before = migrate.beats(self.text["source"])[-1]
        order()
        self.watch("target", 4)
        two_beats = b"".join(self.text["target"].splitlines()[:2])
        stalls_us = [int(found) for found in re.findall(rb"<(\d+)>", two_beats)]
        return {"guest_ms": migrate.after(lambda: self.text["target"], before),
                "handover_ms": max(stalls_us, default=2 * PULSE_US) / 1000,  # the guest reports no shorter stall
                "observer_ms": (self.first["target"] - self.last["source"]) * 1000}


def fifo_open(path: str, stack: contextlib.ExitStack) -> int:
    """A FIFO where a VMM expects a file."""
    os.mkfifo(path)
    descriptor = os.open(path, os.O_RDWR | os.O_NONBLOCK)
    stack.callback(os.close, descriptor)
    return descriptor


def move_standalone(cpus: int, memory: str) -> Figures:
    with tempfile.TemporaryDirectory(prefix="drover-bench-") as folder, contextlib.ExitStack() as stack:
        observer = Observer({side: fifo_open(os.path.join(folder, f"{side}.serial"), stack) for side in SIDES}.get)
        program = cases_sizes.on_large_host(folder) if memory.endswith("G") else None
        start = functools.partial(vmm.Vmm, folder, cmdline=guest_line(), memory=memory, cpus=cpus, program=program)
        source = start("source")
        stack.callback(source.end)
        target = start("target", "--incoming", "tcp:127.0.0.1:0")
        stack.callback(target.end)
        words = [vmm.PROGRAM, "control", source.control_path, "migrate", target.status()["incoming_uri"],
                 "--compress", "never", "--max-downtime", str(SIZE_LIMIT_MS)]
        figures = observer.handover(lambda: stack.enter_context(subprocess.Popen(words, stdout=subprocess.DEVNULL)))
        figures["vmm_ms"] = source.status()["migration"]["downtime_ms"]
    return figures


def measure(vm: encrypted.Vm) -> Figures:
    def port_open(side: str) -> int | None:
        link = encrypted.serial_connect(vm, side)
        return vm.stack.enter_context(link).fileno() if link else None
    machine.warm(encrypted.WARM_BYTES)
    with ThreadPoolExecutor() as pool:  # the observer must keep reading while the target starts
        ordered = []
        figures = Observer(port_open).handover(lambda: ordered.append(pool.submit(vm.start_migration)))
        ordered[0].result()
    vm.wait_migrated()
    return figures | {"vmm_ms": vm.figures()["vmm_ms"]}


def ratios(table: dict[str, Any], say: Say) -> dict[str, Any]:
    """Of the medians and of the 99th percentiles."""
    for name, row in table.items():
        for key in ("guest_ms", "handover_ms"):
            if name != compare.DROVER and row[key] < row["vmm_ms"] / 2:
                say(f"  {name} stops its guest's TSC during the pause, so the observer's figure stands in for {key}")
                row[key] = row["observer_ms"]
        row |= {key.replace("_ms", "_p99_ms"): migrate.percentile(median.values, 99) for key, median in row.items()}
    return dict(compare.ratios(table))


def by_size(runs: int, say: Say) -> dict[str, Any]:
    """The peer is the small VM. With fewer processors than vCPUs, their states are saved in turn: that is told apart."""
    table = compare.interleave({name: functools.partial(move_standalone, *size) for name, size in SIZES.items()}, runs, say, warm_up=False)
    result: dict[str, Any] = {f"{name}_{key}": compare.triple(table[name][key], table["small"][key])
                              for name in ("large", "memory") for key in ("guest_ms", "observer_ms", "vmm_ms")}
    result["ms_per_vcpu"] = round((table["vcpus"]["vmm_ms"] - table["small"]["vmm_ms"]) / (MANY_VCPUS - 1), 4)
    return result


def run(runs: int, say: Say) -> dict[str, Any]:
    reason = compare.reason_to_skip() or (None if os.geteuid() == 0 else "it needs root")
    if reason:
        say(f"skipped: {reason}")
        return {"skipped": reason}
    encrypted.own_network()
    table, encryption = encrypted.beside_qemu(encrypted.Guest(vmm.GUEST, guest_line(), MEMORY), measure, runs, say)
    if not encrypted.WITH_PEERS:
        return encrypted.without_peers(table, encryption)
    result = {"runs": runs, "encryption": encryption, **ratios(table, say), **by_size(min(runs, 15), say)}
    goals = dict.fromkeys(("guest_ms", "guest_p99_ms", "handover_ms", "observer_ms", "observer_p99_ms"), GOAL)
    goals |= dict.fromkeys(("large_guest_ms", "large_observer_ms"), SCALE_GOAL)
    return dict(compare.judge(result, "guest_ms", goals, say, {"guest_ms": AIM}))
