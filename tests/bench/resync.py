# SPDX-License-Identifier: Apache-2.0
"""A new replica and a replica move, beside a plain copy of the same data, in three emulated hosts (tests/lab/).

Each host sends at most LINK_MBITS. The replica travels over TLS, which an emulated Xeon of 2 GHz encrypts at 30 Mbit/s; `busy`, the
highest share of CPU time in use on a host, shows whether the link was the limit. A time runs from the first MiB on the target's cable
until the cluster has the replica in sync; `total_s` includes creating the volume, and `wire_s` ends when the cable has carried as much as
the data."""
from __future__ import annotations

import json
import os
import statistics
import sys
import tempfile
import time
from collections.abc import Callable
from typing import Any

import compare

TOP = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path.insert(0, os.path.join(TOP, "tests", "lab"))
from lab import cluster, drover, paths  # noqa: E402
from lab.host import Host  # noqa: E402

GOAL = 1 / 0.8
LINK_MBITS = 16
DISKS = {"full": (64, 64), "mostly_empty": (512, 16)}  # MiB in all, and written
LIMIT_S = 300
COPY = "/var/lib/drover/plain-copy"


def received(hosts: list[Host]) -> int:
    with open("/proc/thread-self/net/dev", encoding="ascii") as f:
        devices = [line.replace(":", " ").split() for line in f]
    return sum(int(words[9]) for words in devices if words[0] in {host.port.tap for host in hosts})


def wait(what: str, is_done: Callable[[], bool]) -> None:
    end = time.monotonic() + LIMIT_S
    while not is_done():
        if time.monotonic() > end:
            raise paths.LabError(f"{what} has not ended after {LIMIT_S} s")
        time.sleep(0.5)


def cpu_ticks(host: Host) -> tuple[int, int]:
    """Idle, and in all."""
    ticks = [int(word) for word in host.run("head -n 1 /proc/stat").out.split()[1:9]]
    return ticks[3] + ticks[4], sum(ticks)


def busiest(before: dict[Host, tuple[int, int]]) -> float:
    after = {host: cpu_ticks(host) for host in before}
    return max(1 - (after[host][0] - idle) / (after[host][1] - total) for host, (idle, total) in before.items())


def timed(what: str, targets: list[Host], data_mib: int, start: Callable[[], object], is_done: Callable[[], bool]) -> dict[str, float]:
    ticks = {host: cpu_ticks(host) for host in targets[0].lab.hosts}
    began, before, flowing, carried, looked = time.monotonic(), received(targets), 0.0, 0.0, 0.0
    start()
    while (now := time.monotonic()) < began + LIMIT_S:
        if not flowing and received(targets) > before + (1 << 20):
            flowing = now
        if not carried and received(targets) > before + (data_mib << 20):
            carried = now
        if carried and now > looked + 0.3:  # asking earlier would take CPU time from the hosts
            looked = now
            if is_done():
                figures = {"s": time.monotonic() - flowing, "total_s": time.monotonic() - began, "wire_s": carried - flowing}
                figures["busy"] = busiest(ticks)
                paths.note(f"{what}, {data_mib} MiB: {figures}")
                return figures
        time.sleep(0.05)
    raise paths.LabError(f"{what} has not ended after {LIMIT_S} s")


class Disk:
    """Begins with one replica, on the first host."""

    def __init__(self, hosts: list[Host], api: drover.Cluster, name: str, kind: str) -> None:
        self.hosts, self.api, self.name = hosts, api, name
        size_mib, self.data_mib = DISKS[kind]
        api.ask("disk", "create", name, f"{size_mib}M", "--copies", "1", "--on", hosts[0].name)
        wait(f"the creation of {name}", lambda: bool(self.in_sync()))
        device = f"/dev/mapper/drover-{api.read(f'/disks/{name}')['uid']}-data"
        self.read = f"dd if={device} bs=1M count={self.data_mib} iflag=direct status=none"
        hosts[0].run(f"dd if=/dev/urandom of={device} bs=1M count={self.data_mib} iflag=fullblock oflag=direct conv=fsync status=none", timeout=LIMIT_S)

    def in_sync(self) -> list[Host]:
        names = {copy["host"] for copy in self.api.read(f"/disks/{self.name}")["copies"] if copy["state"] == "current"}
        return [host for host in self.hosts if host.name in names]

    def wait_verified(self) -> None:
        """Each new replica is verified, which would disturb the next measurement."""
        wait("the verification of a new replica", lambda: not self.api.read(f"/disks/{self.name}")["compared"]["under_way"])

    def plain_copy(self) -> dict[str, float]:
        source, target = self.hosts[:2]
        sink = target.spawn(f"socat -u -b 262144 TCP-LISTEN:7999,reuseaddr - | dd of={COPY} bs=1M iflag=fullblock oflag=direct conv=fsync")
        send = f"{self.read} | socat -u -b 262144 - TCP:{target.address}:7999,retry=50,interval=0.2"
        figures = timed("the plain copy", [target], self.data_mib, lambda: source.spawn(send), sink.ended.is_set)
        target.run(f"test $(stat -c %s {COPY}) = {self.data_mib << 20} && rm {COPY}")
        return figures

    def replicate(self, *words: str) -> dict[str, float]:
        self.wait_verified()
        before = self.in_sync()
        targets = [host for host in self.hosts if host not in before]
        figures = timed(f"disk {words[0]}", targets, self.data_mib, lambda: self.api.ask("disk", *words),
                        lambda: any(host in targets for host in self.in_sync()))
        if len({host.run(f"{self.read} | cksum", timeout=LIMIT_S).out for host in self.in_sync()}) != 1:
            raise paths.LabError(f"the replicas of {self.name} differ")
        return figures

    def measure(self) -> dict[str, dict[str, float]]:
        found = {"plain": self.plain_copy(), "resync": self.replicate("replicas", self.name, "2")}
        old = self.in_sync()[1]
        new = next(host for host in self.hosts[1:] if host is not old)
        found["move"] = self.replicate("move", self.name, "--from", old.name, "--to", new.name, "--yes")
        return found

    def delete(self) -> None:
        wait("the removal of the old replica", lambda: len(self.api.read(f"/disks/{self.name}")["copies"]) == 2)
        self.api.ask("disk", "delete", self.name)


def summary(rounds: list[dict[str, dict[str, float]]], way: str) -> dict[str, Any]:
    own, plain = (compare.Median(found[name]["s"] for found in rounds) for name in (way, "plain"))
    return {**compare.triple(own, plain),
            **{name: round(statistics.median(found[way][name] for found in rounds), 2) for name in ("total_s", "wire_s", "busy")}}


def body(runs: int, target: str) -> int:
    found: dict[str, list[dict[str, dict[str, float]]]] = {kind: [] for kind in DISKS}
    with cluster.Lab(hosts=3) as lab:
        lab.start()
        api = drover.Cluster(lab)
        api.form()
        api.wait_nodes_up()
        wait("the search for storage", lambda: all(host["size_bytes"] for host in api.read("/storage")["storage"]))
        for host in lab.hosts[1:]:  # a host's first disk creates its pool
            api.ask("disk", "create", f"first-{host.name}", "1M", "--copies", "1", "--on", host.name)
        for host in lab.hosts:
            host.run(f"tc qdisc replace dev eth0 root tbf rate {LINK_MBITS}mbit burst 512k latency 50ms")
        disk = None
        for number in compare.rounds(runs, paths.note):
            for index, (kind, rounds) in enumerate(found.items()):
                if disk is not None:
                    disk.delete()
                disk = Disk(lab.hosts, api, f"disk{number}-{index}", kind)
                rounds.append(disk.measure())
    with open(target, "w", encoding="ascii") as f:
        json.dump({f"{way}_{kind}": summary(rounds, way) for kind, rounds in found.items() for way in ("resync", "move")}, f)
    return 0


def run(runs: int, say: Callable[[str], None]) -> dict[str, Any]:
    with tempfile.NamedTemporaryFile() as target:
        if cluster.run(lambda _detach: body(runs, target.name)) != 0:
            return {"bench": "resync", "whole": False}
        with open(target.name, encoding="ascii") as f:
            kinds = json.load(f)
    for kind, figures in kinds.items():
        say(f"{kind:20} seconds beside a plain copy: {compare.text(figures)}; {figures['total_s']} s in all; "
            f"the busiest host used {figures['busy']:.0%} of its CPU")
    missed = [kind for kind, figures in kinds.items() if kind.endswith("full") and figures["ratio"] > GOAL]
    for kind in missed:
        say(f"  missed: {kind}: ratio {kinds[kind]['ratio']}, goal {GOAL}")
    return {"bench": "resync", "runs": runs, "whole": not missed, "missed": missed, **kinds}
