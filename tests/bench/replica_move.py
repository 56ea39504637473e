# SPDX-License-Identifier: Apache-2.0
"""The transfer of a replica move between files in memory, encrypted, over the loopback, beside the code of release 2114098e.

CPU time is that of both ends, with their relays, and includes reading each batch back. The data is random, or the files of /usr as a
stand-in for a system disk. Each copy is compared with its source, as are those from either release to the other."""
from __future__ import annotations

import functools
import itertools
import os
import re
import shlex
import socket
import subprocess
import tempfile
from collections.abc import Callable, Iterator
from typing import Any

import compare
import machine

RELEASE = "2114098e"
HERE = os.path.dirname(os.path.abspath(__file__))
TOP = os.path.dirname(os.path.dirname(HERE))
BUILD = os.environ.get("DROVER_BUILD", os.path.join(TOP, "build"))
MOVER = os.path.join(BUILD, "tests/bench/replica/mover")
MIB = 1 << 20
SIZE = int(os.environ.get("DROVER_BENCH_MIB", "512")) * MIB
GOAL = 0.5
SO_MAX_PACING_RATE = 47
GIGABIT = 125_000_000  # bytes per second
RELEASED_SOURCES = """standby/seed standby/seed_batch standby/disk_sender standby/extents standby/wan_link proto/standby.pb-c
    node-agent/migration/move_relay node-agent/peers/tls/ktls node-agent/peers/tls/tls_secrets node-agent/peers/tls/tls_stream
    base/buffer base/check base/clock base/err""".split()


def build_released(folder: str) -> str | None:
    """Builds the mover from the release's sources, with this build's compiler and flags. None: the commit is not here."""
    checkout = os.environ.get("DROVER_CHECKOUT", TOP)
    sources = subprocess.run(["git", "-c", "safe.directory=*", "-C", checkout, "archive", RELEASE, "base", "proto", "standby", "node-agent"],
                             capture_output=True, check=False)
    if sources.returncode != 0:
        return None
    subprocess.run(["tar", "-x"], input=sources.stdout, cwd=folder, check=True)
    protos = [f"proto/{name}" for name in os.listdir(f"{folder}/proto") if name.endswith(".proto")]
    subprocess.run(["protoc-c", "--c_out=.", *protos], cwd=folder, check=True)
    with open(os.path.join(BUILD, "Makefile"), encoding="utf-8") as file:
        made = dict(re.findall(r"^(\w+) = (.*)$", file.read(), re.MULTILINE))
    compiler = shlex.split(" ".join(made[name] for name in ("CC", "CPPFLAGS", "SANITIZE_FLAGS", "CFLAGS", "LDFLAGS")))
    # Dropping unused functions spares building all that they call.
    subprocess.run([*compiler, "-std=gnu17", "-pthread", "-D_GNU_SOURCE", "-DRELEASED", "-I.", "-ffunction-sections", "-fdata-sections",
                    "-Wl,--gc-sections", "-o", "mover", f"{HERE}/replica/mover.c", *(f"{name}.c" for name in RELEASED_SOURCES),
                    "-lssl", "-lcrypto", "-lprotobuf-c", "-lzstd", "-lz"], cwd=folder, check=True)
    return os.path.join(folder, "mover")


def system_files() -> Iterator[bytes]:
    """In whole blocks, and at most 16 MiB of each file."""
    for folder, folders, names in os.walk("/usr"):
        folders.sort()
        for path in (os.path.join(folder, name) for name in sorted(names)):
            if os.path.isfile(path) and not os.path.islink(path) and os.access(path, os.R_OK):
                with open(path, "rb") as file:
                    data = file.read(16 * MIB)
                yield data + bytes(-len(data) % 4096)


def fill(disk: int, parts: Iterator[bytes]) -> None:
    offset = 0
    while offset < SIZE:
        offset += os.pwrite(disk, next(parts)[:SIZE - offset], offset)


class Disks:
    """A source and a sink in memory."""

    def __init__(self) -> None:
        self.source, self.sink = os.memfd_create("source"), os.memfd_create("sink")
        self.encryption: dict[str, str] = {}

    def move(self, sender: str, receiver: str, link_rate: int = 0) -> dict[str, float]:
        def start(program: str, verb: str, disk: int, end: socket.socket, peer: str) -> subprocess.Popen[str]:
            with end:
                end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                if link_rate:
                    end.setsockopt(socket.SOL_SOCKET, SO_MAX_PACING_RATE, link_rate)
                return subprocess.Popen([program, verb, str(disk), str(end.fileno()), "main" if peer == MOVER else "released"],
                                        pass_fds=(disk, end.fileno()), stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

        fill(self.sink, itertools.repeat(bytes(MIB)))  # allocating the sink's memory is no part of a move
        machine.warm(256 * MIB)
        with socket.create_server(("127.0.0.1", 0)) as listener:
            target = start(receiver, "receive", self.sink, socket.create_connection(listener.getsockname()), sender)
            source = start(sender, "send", self.source, listener.accept()[0], receiver)
        received, sent = target.communicate()[0].split(), source.communicate()[0].split()
        if target.returncode or source.returncode or \
                any(os.pread(self.source, MIB, at) != os.pread(self.sink, MIB, at) for at in range(0, SIZE, MIB)):
            raise RuntimeError(f"the move from {sender} to {receiver} failed")
        self.encryption[compare.DROVER if sender == MOVER else "peer"] = sent[0]
        gib, seconds = SIZE / (1024 * MIB), float(received[2])
        return {"cpu_s_per_gib": (float(sent[1]) + float(received[1])) / gib, "s_per_gib": seconds / gib, "gbit_per_s": SIZE / GIGABIT / seconds}


def run(runs: int, say: Callable[[str], None]) -> dict[str, Any]:
    result: dict[str, Any] = {"bench": "replica-move", "mib": SIZE // MIB}
    with tempfile.TemporaryDirectory() as folder:
        released = build_released(folder) if os.path.exists(MOVER) else None
        if released is None:
            return result | {"skipped": f"needs {MOVER}, and commit {RELEASE} in this clone or in DROVER_CHECKOUT"}
        disks, movers = Disks(), {compare.DROVER: MOVER, RELEASE: released}
        for parts, links in ((map(os.urandom, itertools.repeat(MIB)), {"random": 0}),
                             (itertools.cycle(system_files()), {"system": 0, "system_1gbit": GIGABIT})):
            fill(disks.source, parts)
            say("  warm-up   " + compare.row(f"to {RELEASE}", disks.move(MOVER, released)))
            say("  warm-up   " + compare.row(f"from {RELEASE}", disks.move(released, MOVER)))
            for case, rate in links.items():
                say(f"{case}:")
                contenders = {name: functools.partial(disks.move, mover, mover, rate) for name, mover in movers.items()}
                found = compare.ratios(compare.interleave(contenders, runs, say, warm_up=False))
                result |= {f"{case}_{figure}": found[figure] for figure in ("cpu_s_per_gib", "s_per_gib")}
    result["encrypted_by"] = disks.encryption
    return dict(compare.judge(result, "random_cpu_s_per_gib", {"random_cpu_s_per_gib": GOAL, "system_cpu_s_per_gib": GOAL}, say))
