# SPDX-License-Identifier: Apache-2.0
"""An encrypted migration through the agents, beside QEMU with TLS and the cheapest encrypted copy of as many bytes (copy/copy_floor.c);
and how many KVM calls interrupt the vCPUs for each GiB. A qualifying round chooses the variants of each peer.

A small guest runs and checks its own pages. The rest of its memory is filled from outside with random bytes, and compared
on the target. encrypted.py says what the times cover.

Without /dev/kvm, Drover is its migration engine with the same record code (engine.c), QEMU emulates its guest, and no calls are counted."""
import contextlib
import ctypes
import functools
import json
import os
import re
import shutil
import signal
import subprocess
from collections.abc import Iterator
from typing import Any

import compare
import encrypted
import engine
import machine
import migrate
import qemu
from encrypted import Figures, Say, vmm

COPY_FLOOR = os.path.join(vmm.BUILD, "tests/bench/copy_floor")
MIB = 1 << 20
USED_MIB = int(os.environ.get("DROVER_BENCH_MIB", "4096"))
GUEST_MIB = 64  # the guest's own, below the filled memory
MEMORY_MIB = USED_MIB + 2 * GUEST_MIB
LIBC = ctypes.CDLL(None, use_errno=True)
BLOCK = os.urandom(MIB)
QEMU_GOAL, CALLS_GOAL = 0.5, 20
AIMS = {"qemu_total_ms": 0.33, "bare_total_ms": 1.2}
INTERRUPTING = re.compile(r"KVM_GET_DIRTY_LOG|KVM_CLEAR_DIRTY_LOG|KVM_SET_USER_MEMORY_REGION")


def blocks(pid: int) -> Iterator[tuple[int, bytearray]]:
    """The address and the content of each MiB that is filled."""
    with open(f"/proc/{pid}/maps", encoding="utf-8") as maps:
        ranges = [[int(address, 16) for address in line.split()[0].split("-")] for line in maps if " rw" in line]
    start = next(start for start, end in ranges if end - start >= MEMORY_MIB * MIB) + GUEST_MIB * MIB
    content = bytearray(BLOCK)
    for number in range(USED_MIB):
        content[:8] = number.to_bytes(8, "big")
        yield start + number * MIB, content


def transfer(call: Any, pid: int, address: int, block: bytearray) -> None:
    """With process_vm_readv or process_vm_writev, which copy once. /proc/PID/mem copies twice, page by page."""
    iovec, one = ctypes.c_size_t * 2, ctypes.c_ulong(1)
    local = iovec(ctypes.addressof(ctypes.c_char.from_buffer(block)), MIB)
    if call(pid, local, one, iovec(address, MIB), one, ctypes.c_ulong(0)) != MIB:
        raise OSError(ctypes.get_errno(), f"cannot access the memory of process {pid} at {address:#x}")


def fill(pid: int) -> None:
    for address, content in blocks(pid):
        transfer(LIBC.process_vm_writev, pid, address, content)
    machine.warm(MEMORY_MIB * MIB)


def verify(pid: int) -> None:
    found = bytearray(MIB)
    for address, content in blocks(pid):
        transfer(LIBC.process_vm_readv, pid, address, found)
        if found != content:
            raise vmm.Failure(f"the memory at {address:#x} has not arrived")


def busy_s() -> float:
    """Of the whole machine, so that the agents and the kernel's threads count."""
    with open("/proc/stat", encoding="ascii") as stat:
        ticks = stat.readline().split()
    return sum(int(ticks[i]) for i in (1, 2, 3, 6, 7)) / os.sysconf("SC_CLK_TCK")


def figures(total_ms: float, cpu_s: float) -> Figures:
    return {"total_ms": total_ms, "cpu_s_per_gib": cpu_s * 1024 / USED_MIB}


def check_guest(vm: encrypted.Vm, side: str) -> None:
    """Waits for a line of the guest, which must have lost no write."""
    link, text = encrypted.serial_connect(vm, side), b""
    if link is not None:
        with link:
            link.settimeout(60)
            while not migrate.beats(text) and (data := link.recv(65536)):
                text += data
    seen = migrate.beats(text)
    if not seen or seen[-1][3] != 0:
        raise vmm.Failure(f"the guest does not run on the {side}, or lost writes: {text[-200:]!r}")


def measure(vm: encrypted.Vm) -> Figures:
    check_guest(vm, "source")
    fill(vm.pid("source"))
    began = busy_s()
    vm.start_migration()
    vm.wait_migrated()
    used, times = busy_s() - began, vm.figures()
    verify(vm.pid("target"))
    check_guest(vm, "target")
    return times | figures(times["total_ms"], used)


def move_engine() -> Figures:
    found = json.loads(subprocess.run([engine.PROGRAM, str(USED_MIB), "2", "tls"], check=True, capture_output=True).stdout)
    return figures(found["total_ms"], (found["source_cpu_ms"] + found["target_cpu_ms"]) / 1000)


def copy_floor(library: str, streams: int) -> Figures:
    found = json.loads(subprocess.run([COPY_FLOOR, library, str(USED_MIB), str(streams)], check=True, stdout=subprocess.PIPE).stdout)
    return figures(found["total_ms"], found["cpu_ms"] / 1000)


def best_peers(guest: encrypted.Guest, say: Say) -> encrypted.Contenders:
    copies = {f"bare {library}, {count} streams": functools.partial(copy_floor, library, count)
              for library in ("openssl", "ipsec-mb") for count in (1, 2, 4)}
    return {**compare.finalists(copies, "total_ms", say),
            **compare.finalists(encrypted.qemu_contenders(guest, measure, (0, 2, 4)), "total_ms", say)}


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
    without_kvm = vmm.reason_to_skip()
    needed = [vmm.GUEST, engine.PROGRAM if without_kvm else vmm.PROGRAM] + ([COPY_FLOOR] if encrypted.WITH_PEERS else [])
    reason = next((f"{path} is not built" for path in needed if not os.path.exists(path)), None)
    reason = reason or (None if qemu.programs() else "no qemu-system-x86_64 to compare with")
    reason = reason or (None if shutil.which("strace") and os.geteuid() == 0 else "it needs strace and root")
    if reason:
        say(f"skipped: {reason}")
        return {"skipped": reason}
    if without_kvm:
        say(f"{without_kvm}: measuring the engine alone, without agents")
    encrypted.own_network()
    guest = encrypted.Guest(vmm.GUEST, f"used=16 hot=1 rate=200 rest=1 khz={vmm.tsc_khz()}", f"{MEMORY_MIB}M")
    peers = best_peers(guest, say) if encrypted.WITH_PEERS else {}
    with contextlib.ExitStack() as stack:
        agents = None if without_kvm else encrypted.Agents(stack)
        drover = agents.contender(guest, measure) if agents else {compare.DROVER: move_engine}
        table = compare.interleave(drover | peers, runs, say, warm_up=False)
    encryption = agents.encryption if agents else "the engine alone, without KVM"
    if not peers:
        return {"mib": USED_MIB, **encrypted.without_peers(table, encryption)}
    result: dict[str, Any] = {"runs": runs, "mib": USED_MIB, "encryption": encryption, "peers": list(peers)}
    for peer in ("bare", "qemu"):
        ratios = compare.ratios({name: row for name, row in table.items() if name.startswith((compare.DROVER, peer))})
        result |= {f"{peer}_{key}": triple for key, triple in ratios.items()}
    goals = {"qemu_total_ms": QEMU_GOAL}
    if agents:
        result["kvm_calls_per_gib"] = compare.triple(calls_per_gib(), CALLS_GOAL)
        goals["kvm_calls_per_gib"] = 1
    return dict(compare.judge(result, "qemu_total_ms", goals, say, AIMS))
