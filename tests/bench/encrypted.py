# SPDX-License-Identifier: Apache-2.0
"""A VM that migrates once with TLS and AES-128-GCM: through Drover's agents, or between two QEMUs. Both may pause for 300 ms.

Both report the same two spans. `total_ms` runs from the established TLS connections until the guest runs on the target; QEMU's also
leaves out the start of its dirty log. `command_ms` includes the start of the target VMM: it is the wall time of `drover vm migrate`."""
import contextlib
import dataclasses
import functools
import os
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from typing import Any

import compare
import memory
import migrate
import qemu

vmm: Any = migrate.vmm  # tests/kvm/vmm.py; imported by name, mypy takes it for the directory vmm/
sys.path.insert(0, os.path.join(vmm.TOP, "tests/agent"))
import loopback  # noqa: E402

WITH_PEERS = os.environ.get("DROVER_BENCH_PEERS") != "0"
SIDES = ("source", "target")
MAC = "52:54:00:00:00:02"
TIMEOUT_S = 600
WARM_BYTES = 256 << 20  # more than the target of a small guest needs

Figures = dict[str, float]
Say = Callable[[str], None]
Contenders = dict[str, Callable[[], Figures]]


@dataclasses.dataclass
class Guest:
    kernel: str
    cmdline: str
    memory: str
    bridge: str = ""  # for one virtio NIC with the address MAC


def ip(words: str) -> None:
    subprocess.run(["ip", *words.split()], check=True)


def own_network() -> None:
    """The agents use port 7400, which a droverd of this machine may have."""
    memory.network_of_our_own()
    ip("link set lo up")


class DroverVm:
    """`stack` ends the VM."""

    def __init__(self, hosts: list[Any], guest: Guest, stack: contextlib.ExitStack) -> None:
        self.stack = stack
        stack.callback(loopback.until, "the VMMs are gone", lambda: not any(host.vmms() for host in hosts))
        stack.callback(hosts[0].drover, "vm", "delete", "bench")
        stack.callback(hosts[0].drover, "vm", "kill", "bench")
        created = hosts[0].ok("vm", "create", "bench", "--memory", guest.memory, "--cpus", "1", "--kernel", guest.kernel,
                              "--cmdline", guest.cmdline, "--net", f"bridge={guest.bridge},mac={MAC}" if guest.bridge else "none")
        self.hosts = dict(zip(SIDES, sorted(hosts, key=lambda host: host.name != created["host"])))

    def pid(self, side: str) -> int:
        return int(self.hosts[side].vmm_status(self.hosts[side].vmms()[0])["pid"])

    def serial_path(self, side: str) -> str | None:
        return next((os.path.join(folder, "serial.sock") for folder in self.hosts[side].vmms()), None)

    def start_migration(self) -> None:
        source, target = self.hosts.values()
        self.began = time.monotonic()
        self.command = self.stack.enter_context(subprocess.Popen(
            [os.path.join(source.build, "drover"), "--socket", source.socket, "vm", "migrate", "bench", target.name,
             "--timeout", str(TIMEOUT_S)], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True))

    def wait_migrated(self) -> None:
        said = self.command.communicate()[0]
        self.command_ms = (time.monotonic() - self.began) * 1000
        if self.command.returncode != 0:
            raise vmm.Failure(f"drover vm migrate: {said.strip()}")

    def last_migration(self) -> Any:
        return loopback.until("the migration is recorded", lambda: self.hosts["source"].vm("bench")["last_migration"])

    def figures(self) -> Figures:
        last = self.last_migration()
        return {"total_ms": last["total_ms"], "command_ms": self.command_ms, "vmm_ms": last["downtime_ms"]}


class QemuVm:
    """`channels`: of multifd, or 0. Without /dev/kvm, QEMU emulates the guest. `stack` ends the VM."""

    def __init__(self, program: str, channels: int, guest: Guest, stack: contextlib.ExitStack) -> None:
        self.program, self.channels, self.guest, self.stack = program, channels, guest, stack
        self.folder = stack.enter_context(tempfile.TemporaryDirectory(prefix="drover-bench-"))
        self.sides: dict[str, Any] = {}
        with open(os.path.join(self.folder, "keys.psk"), "w", encoding="ascii") as keys:
            keys.write(f"qemu:{os.urandom(32).hex()}\n")
        self.launch("source", "client")

    def launch(self, side: str, endpoint: str) -> None:
        guest = self.guest
        words = ["-object", f"tls-creds-psk,id=tls,dir={self.folder},endpoint={endpoint},priority=NORMAL:-CIPHER-ALL:+AES-128-GCM"]
        words += ["-bios", "qboot.rom"]  # SeaBIOS takes seconds where KVM emulates
        if guest.bridge:
            vhost = "on" if os.access("/dev/vhost-net", os.W_OK) else "off"  # as Drover chooses
            words += ["-netdev", f"tap,id=net,ifname={side},script=no,downscript=no,vhost={vhost}",
                      "-device", f"virtio-net-pci,netdev=net,mac={MAC},romfile=,disable-legacy=on"]
            ip(f"tuntap add {side} mode tap")
            self.stack.callback(ip, f"link delete {side}")
            ip(f"link set {side} master {guest.bridge} up")
        self.sides[side] = qemu.Qemu(self.program, self.folder, side, guest.kernel, guest.cmdline, guest.memory,
                                     incoming=side == "target", accel="tcg" if vmm.reason_to_skip() else "kvm", words=words,
                                     serial=f"unix:{self.serial_path(side)},server=on,wait=off")
        self.stack.callback(self.sides[side].end)

    def pid(self, side: str) -> int:
        return int(self.sides[side].process.pid)

    def serial_path(self, side: str) -> str | None:
        return os.path.join(self.folder, f"{side}.serial")

    def start_migration(self) -> None:
        self.began = time.time()  # the clock of QEMU's events
        self.launch("target", "server")
        source, target = self.sides.values()
        source.command("migrate", uri=migrate.qemu_listen(source, target, self.channels, **{"tls-creds": "tls"}))

    def wait_migrated(self) -> None:
        self.resumed = self.sides["target"].wait_event("RESUME", TIMEOUT_S)

    def figures(self) -> Figures:
        stopped = self.sides["source"].wait_event("STOP")
        active = next(when for _, when, data in self.sides["source"].events if data == {"status": "active"})
        since = {"total_ms": active, "command_ms": self.began, "vmm_ms": stopped}
        return {key: (self.resumed - when) * 1000 for key, when in since.items()}


Vm = DroverVm | QemuVm
Measure = Callable[[Vm], Figures]


def serial_connect(vm: Vm, side: str) -> socket.socket | None:
    """None until that side's VMM listens."""
    path, link = vm.serial_path(side), socket.socket(socket.AF_UNIX)
    if path is not None and link.connect_ex(path) == 0:
        return link
    link.close()
    return None


class Agents:
    """A cluster on the loopback with default settings."""

    def __init__(self, stack: contextlib.ExitStack) -> None:
        self.cluster = loopback.Cluster(stack.enter_context(tempfile.TemporaryDirectory(prefix="drover-bench-")))
        self.encryption: dict[str, str] = {}  # as the last migration reported it
        for host in self.cluster.hosts:
            stack.callback(host.start().stop)
        self.cluster.hosts[0].ok("cluster", "init")
        for host in self.cluster.hosts[1:]:
            host.ok("cluster", "join", self.cluster.token())
        self.cluster.whole()

    def contender(self, guest: Guest, measure: Measure) -> Contenders:
        def once() -> Figures:
            with contextlib.ExitStack() as stack:
                vm = DroverVm(self.cluster.hosts, guest, stack)
                figures = measure(vm)
                self.encryption = vm.last_migration()["encryption"]
            return figures
        return {compare.DROVER: once}


def qemu_contenders(guest: Guest, measure: Measure, channels: tuple[int, ...] = (0, 2)) -> Contenders:
    def once(program: str, count: int) -> Figures:
        with contextlib.ExitStack() as stack:
            figures = measure(QemuVm(program, count, guest, stack))
        return figures
    return {f"{name} multifd {count}": functools.partial(once, program, count)
            for name, program in qemu.programs().items() for count in channels if WITH_PEERS}


def beside_qemu(guest: Guest, measure: Measure, runs: int, say: Say) -> tuple[dict[str, Any], dict[str, str]]:
    """The table of compare.interleave(), and the kind of encryption that Drover used."""
    with contextlib.ExitStack() as stack:
        agents = Agents(stack)
        table = compare.interleave(agents.contender(guest, measure) | qemu_contenders(guest, measure), runs, say, warm_up=False)
    return table, agents.encryption


def without_peers(table: dict[str, Any], encryption: object) -> dict[str, Any]:
    """The result when only Drover ran. No goal is judged."""
    figures = {key: {"drover": round(value, 4), **compare.spreads(drover=value)} for key, value in table[compare.DROVER].items()}
    return {"whole": True, "encryption": encryption, **figures}
