# SPDX-License-Identifier: Apache-2.0
"""An encrypted migration through the agents, beside a bare TLS copy of as many bytes (tls/tls_copy.c) and QEMU with TLS; and
how many KVM calls interrupt the vCPUs for each GiB.

A small guest runs and checks its own pages. The rest of its memory is filled from outside with random bytes, and compared
on the target. All use AES-128-GCM.

Without /dev/kvm, Drover is its migration engine with droverd's relays (engine.c), QEMU emulates its guest, and no calls are counted."""
import contextlib
import ctypes
import functools
import json
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from typing import Any

import compare
import engine
import machine
import migrate
import qemu

vmm: Any = migrate.vmm  # tests/kvm/vmm.py; imported by name, mypy takes it for the directory vmm/
sys.path.insert(0, os.path.join(vmm.TOP, "tests/agent"))
import loopback  # noqa: E402

TLS_COPY = os.path.join(vmm.BUILD, "tests/bench/tls_copy")
MIB = 1 << 20
USED_MIB = int(os.environ.get("DROVER_BENCH_MIB", "8192"))
GUEST_MIB = 64  # the guest's own, below the filled memory
MEMORY_MIB = USED_MIB + 2 * GUEST_MIB
CLONE_NEWNET = 0x40000000
BLOCK = os.urandom(MIB)
BARE_GOAL, QEMU_GOAL, CALLS_GOAL = 1.15, 0.5, 20
INTERRUPTING = re.compile(r"KVM_GET_DIRTY_LOG|KVM_CLEAR_DIRTY_LOG|KVM_SET_USER_MEMORY_REGION")

Figures = dict[str, float]
Say = Callable[[str], None]


def idle_line() -> str:
    return f"used=16 hot=1 rate=200 rest=1 khz={vmm.tsc_khz()}"


def blocks(pid: int) -> Iterator[tuple[int, int, bytes]]:
    """Of each MiB that is filled: the process's memory as a descriptor, the address, and the content."""
    with open(f"/proc/{pid}/maps", encoding="utf-8") as maps:
        ranges = [[int(address, 16) for address in line.split()[0].split("-")] for line in maps if " rw" in line]
    start = next(start for start, end in ranges if end - start >= MEMORY_MIB * MIB) + GUEST_MIB * MIB
    with open(f"/proc/{pid}/mem", "r+b", buffering=0) as memory:
        for number in range(USED_MIB):
            yield memory.fileno(), start + number * MIB, number.to_bytes(8, "big") + BLOCK[8:]


def fill(pid: int) -> None:
    for memory, address, content in blocks(pid):
        os.pwrite(memory, content, address)
    machine.warm(MEMORY_MIB * MIB)


def verify(pid: int) -> None:
    for memory, address, content in blocks(pid):
        if os.pread(memory, MIB, address) != content:
            raise vmm.Failure(f"the memory at {address:#x} has not arrived")


def busy_s() -> float:
    """Of the whole machine, so that relays and the kernel's threads count."""
    with open("/proc/stat", encoding="ascii") as stat:
        ticks = stat.readline().split()
    return sum(int(ticks[i]) for i in (1, 2, 3, 6, 7)) / os.sysconf("SC_CLK_TCK")


def figures(total_ms: float, cpu_s: float) -> Figures:
    return {"total_ms": total_ms, "cpu_s_per_gib": cpu_s * 1024 / USED_MIB}


def own_loopback() -> None:
    """The agents use port 7400, which a droverd of this machine may have."""
    if ctypes.CDLL(None, use_errno=True).unshare(CLONE_NEWNET) != 0:
        raise OSError(ctypes.get_errno(), "cannot create a network namespace")
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)


class Agents:
    """A cluster on the loopback, as it comes."""

    def __init__(self, folder: str, stack: contextlib.ExitStack) -> None:
        self.cluster = loopback.Cluster(folder)
        self.encryption: dict[str, str] = {}
        for host in self.cluster.hosts:
            stack.callback(host.start().stop)
        self.cluster.hosts[0].ok("cluster", "init")
        for host in self.cluster.hosts[1:]:
            host.ok("cluster", "join", self.cluster.token())
        self.cluster.whole()

    def migrate(self) -> Figures:
        hosts = self.cluster.hosts
        created = hosts[0].ok("vm", "create", "bench", "--memory", f"{MEMORY_MIB}M", "--cpus", "1", "--kernel", vmm.GUEST,
                              "--cmdline", idle_line())
        try:
            source = next(host for host in hosts if host.name == created["host"])
            target = next(host for host in hosts if host is not source)
            fill(source.vmm_status(source.vmms()[0])["pid"])
            began = busy_s()
            source.ok("vm", "migrate", "bench", "--to", target.name, timeout=600)
            used = busy_s() - began
            last = target.vm("bench")["last_migration"]
            self.encryption = last["encryption"]
            verify(target.vmm_status(target.vmms()[0])["pid"])
            seen = migrate.beats(loopback.Serial(target.vmms()[0]).read(0.5).encode())
            if not seen or seen[-1][3] != 0:
                raise vmm.Failure(f"the guest is not there, or lost writes: {seen[-1:]}")
            return figures(last["total_ms"], used)
        finally:
            hosts[0].drover("vm", "kill", "bench")
            hosts[0].drover("vm", "delete", "bench")
            loopback.until("the VMMs are gone", lambda: not any(host.vmms() for host in hosts))


def move_engine() -> Figures:
    found = json.loads(subprocess.run([engine.PROGRAM, str(USED_MIB), "2", "tls"], check=True, capture_output=True).stdout)
    return figures(found["total_ms"], (found["source_cpu_ms"] + found["target_cpu_ms"]) / 1000)


def copy_bare(streams: int) -> Figures:
    with subprocess.Popen([TLS_COPY, str(USED_MIB), str(streams)], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as copy:
        assert copy.stdout is not None
        copy.stdout.readline()  # its memory is filled
        machine.warm(MEMORY_MIB * MIB)
        found = json.loads(copy.communicate()[0])
    return figures(found["total_ms"], found["cpu_ms"] / 1000)


def move_qemu(program: str, channels: int, accel: str) -> Figures:
    with tempfile.TemporaryDirectory(prefix="drover-bench-") as folder, contextlib.ExitStack() as stack:
        with open(os.path.join(folder, "keys.psk"), "w", encoding="ascii") as keys:
            keys.write(f"qemu:{os.urandom(32).hex()}\n")
        sides = []
        for name, endpoint in (("source", "client"), ("target", "server")):
            tls = f"tls-creds-psk,id=tls,dir={folder},endpoint={endpoint},priority=NORMAL:-CIPHER-ALL:+AES-128-GCM"
            sides.append(qemu.Qemu(program, folder, name, vmm.GUEST, idle_line(), f"{MEMORY_MIB}M",
                                   incoming=name == "target", accel=accel, words=("-object", tls)))
            stack.callback(sides[-1].end)
        source, target = sides
        migrate.wait(lambda: len(migrate.beats(source.serial())) >= 2, 60, "running guest")
        uri = migrate.qemu_listen(source, target, channels, **{"tls-creds": "tls"})
        fill(source.process.pid)
        before, began, start = migrate.beats(source.serial())[-1], busy_s(), time.time()
        source.command("migrate", uri=uri)
        found = figures((target.wait_event("RESUME", 600) - start) * 1000, busy_s() - began)
        verify(target.process.pid)
        migrate.after(target.serial, before)
    return found


def calls_per_gib() -> float:
    """Of a guest with 16 MiB hot. strace slows the migration, so this one is not timed, and needs no agents."""
    with vmm.Machines() as machines:
        line = f"used=16 hot=16 rate=20000 khz={vmm.tsc_khz()}"
        source = machines.start("source", cmdline=line, memory=f"{MEMORY_MIB}M")
        target = machines.start("target", "--incoming", "tcp:127.0.0.1:0", memory=f"{MEMORY_MIB}M")
        source.wait_for(source.beats, 60, "the guest")
        pid, log = source.status()["pid"], source.log_path + ".strace"
        fill(pid)
        with subprocess.Popen(["strace", "-f", "-e", "trace=ioctl", "-o", log, "-p", str(pid)],
                              stderr=subprocess.PIPE) as tracer:
            assert tracer.stderr is not None
            try:
                tracer.stderr.readline()  # it is attached
                status = source.control("migrate", target.status()["incoming_uri"], timeout=600)
            finally:
                tracer.send_signal(signal.SIGINT)
                tracer.communicate()
        with open(log, encoding="utf-8") as lines:
            calls = len(INTERRUPTING.findall(lines.read()))
        if calls == 0:
            raise vmm.Failure("strace saw no dirty log")
        return float(calls / (status.get("migration", status)["bytes_sent"] / (1 << 30)))


def run(runs: int, say: Say) -> dict[str, Any]:
    accel = "tcg" if vmm.reason_to_skip() else "kvm"
    reason = next((f"{path} is not built" for path in (TLS_COPY, engine.PROGRAM, vmm.GUEST) if not os.path.exists(path)), None)
    reason = reason or (None if qemu.programs() else "no qemu-system-x86_64 to compare with")
    reason = reason or (None if shutil.which("strace") and os.geteuid() == 0 else "it needs strace and root")
    if reason:
        say(f"skipped: {reason}")
        return {"skipped": reason}
    own_loopback()
    with tempfile.TemporaryDirectory(prefix="drover-bench-") as folder, contextlib.ExitStack() as stack:
        agents = Agents(folder, stack) if accel == "kvm" else None
        contenders: dict[str, Callable[[], Figures]] = {compare.DROVER: agents.migrate if agents else move_engine}
        contenders |= {f"bare, {count} streams": functools.partial(copy_bare, count) for count in (1, 2)}
        for name, program in qemu.programs().items():
            contenders |= {f"{name} multifd {count}": functools.partial(move_qemu, program, count, accel) for count in (0, 2, 4)}
        found: dict[str, list[Figures]] = {name: [] for name in contenders}
        for _ in range(runs):
            for name, move in contenders.items():
                found[name].append(move())
                say(f"  {name:26} " + "  ".join(f"{key} {value:.4g}" for key, value in found[name][-1].items()))
    table = {name: compare.medians(all_runs) for name, all_runs in found.items()}
    result: dict[str, Any] = {"runs": runs, "mib": USED_MIB, "encryption": agents.encryption if agents else "relays, without KVM"}
    for peer in ("bare", "qemu"):
        ratios = compare.ratios({name: row for name, row in table.items() if name.startswith((compare.DROVER, peer))})
        result |= {f"{peer}_{key}": triple for key, triple in ratios.items()}
    goals = {"bare_total_ms": BARE_GOAL, "qemu_total_ms": QEMU_GOAL}
    if agents:
        result["kvm_calls_per_gib"] = compare.triple(calls_per_gib(), CALLS_GOAL)
        goals["kvm_calls_per_gib"] = 1
    return dict(compare.judge(result, "qemu_total_ms", goals, say))
