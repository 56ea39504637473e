# SPDX-License-Identifier: Apache-2.0
"""The pause of a live migration as others than the VMM see it, beside QEMU; and how it grows with vCPUs and memory.

The guest reports its longest gap between two readings of the TSC, in the 200 ms around the handover. It also prints a dot
every PULSE_US; the observer takes the time from the last byte of the source's serial port to the first of the target's."""
import contextlib
import functools
import os
import select
import statistics
import subprocess
import tempfile
import time
from collections.abc import Callable
from typing import Any

import compare
import migrate
import qemu

import cases_sizes  # isort: skip (of tests/kvm, which migrate puts on the path)

vmm: Any = migrate.vmm  # tests/kvm/vmm.py; imported by name, mypy takes it for the directory vmm/

PULSE_US = 200
MEMORY = "2048M"
GOAL, SCALE_GOAL = 0.15, 3
MANY_VCPUS = 16
# name: vCPUs, memory
SIZES = {"small": (1, "512M"), "memory": (1, "64G"), "vcpus": (MANY_VCPUS, "512M"), "large": (MANY_VCPUS, "64G")}
SIZE_LIMIT_MS = 10000  # under the default limit, an emulated host refuses to migrate 16 vCPUs
SIDES = ("source", "target")

Figures = dict[str, float]
Say = Callable[[str], None]


def guest_line() -> str:
    return f"used=64 hot=16 rate=20000 pulse={PULSE_US} khz={vmm.tsc_khz()}"


class Observer:
    """Reads both sides' serial ports, which are FIFOs where the VMMs expect files."""

    def __init__(self, folder: str, stack: contextlib.ExitStack) -> None:
        self.sides: dict[int, str] = {}
        self.text = {side: bytearray() for side in SIDES}
        self.first: dict[str, float] = {}
        self.last: dict[str, float] = {}
        for side in SIDES:
            path = os.path.join(folder, f"{side}.serial")
            os.mkfifo(path)
            descriptor = os.open(path, os.O_RDWR | os.O_NONBLOCK)
            stack.callback(os.close, descriptor)
            self.sides[descriptor] = side

    def watch(self, side: str, more_beats: int) -> None:
        """Until that side has printed so many more lines."""
        end = time.monotonic() + 120
        while more_beats > 0:
            ready = select.select(list(self.sides), [], [], 1)[0]
            now = time.monotonic()
            if now > end:
                raise vmm.Failure(f"no sign of the guest on the {side}")
            for descriptor in ready:
                name, data = self.sides[descriptor], os.read(descriptor, 65536)
                self.text[name] += data
                self.first.setdefault(name, now)
                self.last[name] = now
                more_beats -= data.count(b"\n") if name == side else 0

    def handover(self, order: Callable[[], object]) -> Figures:
        self.watch("source", 6)
        before = migrate.beats(self.text["source"])[-1]
        order()
        self.watch("target", 4)
        return {"guest_ms": migrate.after(lambda: self.text["target"], before),
                "observer_ms": (self.first["target"] - self.last["source"]) * 1000}


def move_drover(cpus: int, memory: str, limit_ms: int = 300) -> Figures:
    with tempfile.TemporaryDirectory(prefix="drover-bench-") as folder, contextlib.ExitStack() as stack:
        observer = Observer(folder, stack)
        program = cases_sizes.on_large_host(folder) if memory.endswith("G") else None
        start = functools.partial(vmm.Vmm, folder, cmdline=guest_line(), memory=memory, cpus=cpus, program=program)
        source = start("source")
        stack.callback(source.end)
        target = start("target", "--incoming", "tcp:127.0.0.1:0")
        stack.callback(target.end)
        words = [vmm.PROGRAM, "control", source.control_path, "migrate", target.status()["incoming_uri"],
                 "--compress", "never", "--max-downtime", str(limit_ms)]
        figures = observer.handover(lambda: stack.enter_context(subprocess.Popen(words, stdout=subprocess.DEVNULL)))
        figures["vmm_ms"] = source.status()["migration"]["downtime_ms"]
    return figures


def move_qemu(program: str, channels: int) -> Figures:
    with tempfile.TemporaryDirectory(prefix="drover-bench-") as folder, contextlib.ExitStack() as stack:
        observer = Observer(folder, stack)
        source = qemu.Qemu(program, folder, "source", vmm.GUEST, guest_line(), MEMORY)
        stack.callback(source.end)
        target = qemu.Qemu(program, folder, "target", vmm.GUEST, guest_line(), MEMORY, incoming=True)
        stack.callback(target.end)
        uri = migrate.qemu_listen(source, target, channels)
        figures = observer.handover(lambda: source.command("migrate", uri=uri))
        figures["vmm_ms"] = (target.wait_event("RESUME") - source.wait_event("STOP")) * 1000
    return figures


def spread(contenders: dict[str, Callable[[], Figures]], runs: int, say: Say) -> dict[str, Figures]:
    """Each contender's median and 99th percentile of each figure, from interleaved runs."""
    found: dict[str, list[Figures]] = {name: [] for name in contenders}
    for _ in range(runs):
        for name, move in contenders.items():
            found[name].append(move())
    table: dict[str, Figures] = {}
    for name, all_runs in found.items():
        table[name] = {}
        for key in all_runs[0]:
            values = [one[key] for one in all_runs]
            table[name] |= {key: statistics.median(values), key.replace("_ms", "_p99_ms"): migrate.percentile(values, 99)}
        say(f"  {name:22} " + "  ".join(f"{key} {value:.3g}" for key, value in table[name].items()))
    return table


def beside_qemu(runs: int, say: Say) -> dict[str, Any]:
    contenders: dict[str, Callable[[], Figures]] = {compare.DROVER: functools.partial(move_drover, 1, MEMORY)}
    for name, program in qemu.programs().items():
        contenders[name] = functools.partial(move_qemu, program, 0)
        contenders[f"{name} multifd"] = functools.partial(move_qemu, program, 2)
    table = spread(contenders, runs, say)
    for name, row in table.items():
        if name != compare.DROVER and row["guest_ms"] < row["vmm_ms"] / 2:
            say(f"  {name} stops its guest's TSC during the pause, so the observer's figure stands in for the guest's")
            row.update(guest_ms=row["observer_ms"], guest_p99_ms=row["observer_p99_ms"])
    return dict(compare.ratios(table))


def by_size(runs: int, say: Say) -> dict[str, Any]:
    """The peer is the small VM. With fewer processors than vCPUs, their states are saved in turn: that is told apart."""
    table = spread({name: functools.partial(move_drover, *size, SIZE_LIMIT_MS) for name, size in SIZES.items()}, runs, say)
    result: dict[str, Any] = {f"{name}_{key}": compare.triple(table[name][key], table["small"][key])
                              for name in ("large", "memory") for key in ("guest_ms", "observer_ms", "vmm_ms")}
    result["ms_per_vcpu"] = round((table["vcpus"]["vmm_ms"] - table["small"]["vmm_ms"]) / (MANY_VCPUS - 1), 4)
    return result


def run(runs: int, say: Say) -> dict[str, Any]:
    reason = compare.reason_to_skip() or (None if os.geteuid() == 0 else "a guest larger than this machine needs root")
    if reason:
        say(f"skipped: {reason}")
        return {"skipped": reason}
    result = {"runs": runs, **beside_qemu(runs, say), **by_size(min(runs, 15), say)}
    goals = dict.fromkeys(("guest_ms", "guest_p99_ms", "observer_ms", "observer_p99_ms"), GOAL)
    goals |= dict.fromkeys(("large_guest_ms", "large_observer_ms"), SCALE_GOAL)
    return dict(compare.judge(result, "guest_ms", goals, say))
