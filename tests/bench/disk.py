# SPDX-License-Identifier: Apache-2.0
"""A replicated disk beside DRBD tuned by hand, in two emulated hosts (tests/lab/), interleaved.

A small guest in drover-vmm drives each. Both are 16 GiB thin volumes in the same pool, and have a snapshot. DRBD by hand has a large
activity log, more buffers, and its flushes on. Figures: requests that reach the disks of both hosts for each of the guest's, which is the goal,
and microseconds for a request. Each round goes to new random places, so most writes copy or allocate a chunk.
All runs twice: on NVMe disks, which have FUA, and on virtio disks, where Linux replaces FUA by a flush.
An emulated host is slow and noisy, so times come with their spread, and only their ratios mean something."""
from __future__ import annotations

import json
import multiprocessing
import os
import statistics
import sys
import tempfile
import time
from collections.abc import Callable
from typing import Any

TOP = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path.insert(0, os.path.join(TOP, "tests", "lab"))
from lab import cluster, paths  # noqa: E402
from lab.host import Host  # noqa: E402

GOAL = 1.05
SPAN_MIB, MILLISECONDS = 128, 1000
SIZE = 2 * SPAN_MIB << 20
LARGE_MIB, FILLED_MIB = 16 << 10, 64
GUEST = "/run/disks.elf"
NVME, NVME_BYTES = "nvme0n1", 4 << 30
UID = "00000000000000be"
TOOL, FOLDER, LOAD = "/run/disk_tool", "/var/lib/drover/disks", "/run/diskload"
DROVER, HAND = "drover", "peer"
DEVICES = {HAND: "/dev/drbd1", DROVER: f"/dev/mapper/drover-{UID}"}
KINDS = {  # name -> the number of requests, and what else the guest is told
    "read_4k_1": (300, f"random=1 span={FILLED_MIB}"),
    "commit_4k": (200, f"write=1 flush=1 random=1 span={FILLED_MIB}"),
    "write_4k_1": (100, f"write=1 random=1 span={FILLED_MIB}"),
    "write_4k_32": (200, f"write=1 random=1 depth=32 span={LARGE_MIB - 1}"),
    "write_256k": (40, f"write=1 bytes=262144 depth=4 span={FILLED_MIB}"),
}
LVCREATE = "lvcreate -q --yes --config global/system_id_source=machineid"
VOLUME = f"{LVCREATE} -V {SIZE}b --thin drover/pool --name"
# As the manual of DRBD 8.4 does it, with one command of LVM's before.
BY_HAND = """set -e
{volume} benchhand
dmsetup mknodes
drbdmeta --force 1 v08 /dev/mapper/drover-benchhand internal create-md
drbdsetup new-resource hand
drbdsetup new-minor hand 1 0
drbdsetup attach 1 /dev/mapper/drover-benchhand /dev/mapper/drover-benchhand internal --al-extents=6433
drbdsetup connect hand ipv4:{own}:7801 ipv4:{peer}:7801 --protocol=C --max-buffers=8000 --max-epoch-size=8000
"""


class Disks:
    """Both, on the first of two hosts."""

    def __init__(self, hosts: list[Host], size: int = SIZE, filled_mib: int = SPAN_MIB, nvme: bool = False) -> None:
        self.hosts, self.size = hosts, size
        for number, host in enumerate(hosts):
            host.put(os.path.join(paths.build_dir(), "tests", "lab", "disk_tool"), TOOL)
            if nvme:
                self.below = [NVME] * len(hosts)
                host.run(f"modprobe nvme; until test -e /dev/{NVME}; do sleep 0.2; done; grep -qx 1 /sys/block/{NVME}/queue/fua")
                host.run([TOOL, FOLDER, "pool-add", f"/dev/{NVME}"], timeout=120)
                continue
            self.below = [os.path.basename(host.run(f"readlink /dev/disk/by-id/virtio-shared{n}").out.strip()) for n in range(2)]
            # LVM must not see the other host's pool.
            device = f"/sys/block/{self.below[1 - number]}/device"
            host.run(f"basename $(readlink -f {device}) > /sys/bus/virtio/drivers/virtio_blk/unbind")
            host.run([TOOL, FOLDER, "pool-add", f"/dev/disk/by-id/virtio-shared{number}"], timeout=120)
        pairs = (hosts, hosts[::-1])
        for order in ("make", "attach", "connect"):
            for own, peer in pairs:
                self._order(own, order, f"own={own.address}", f"peer={peer.address}", "secret=5ec4e7")
        for own, peer in pairs:
            own.run(BY_HAND.format(volume=VOLUME.replace(f"{SIZE}b", f"{size}b"), own=own.address, peer=peer.address), timeout=120)
        first = hosts[0]
        first.run("until [ $(grep -c cs:Connected /proc/drbd) = 2 ]; do sleep 0.2; done")
        self._order(first, "first")
        first.run("drbdsetup new-current-uuid --clear-bitmap=yes 1; "
                  "until [ $(grep -c ds:UpToDate/UpToDate /proc/drbd) = 2 ]; do sleep 0.2; done; drbdsetup primary 1")
        self._order(first, "promote")
        for device in DEVICES.values():
            first.run(f"dd if=/dev/zero of={device} bs=1M count={filled_mib} oflag=direct", timeout=300)

    def _order(self, host: Host, order: str, *options: str) -> None:
        host.run([TOOL, FOLDER, order, UID, "slot=3", f"size={self.size}", *options], timeout=120)

    def snapshot(self) -> None:
        for host in self.hosts:
            host.run(f"{LVCREATE} -s drover/drover-{UID} && {LVCREATE} -s drover/benchhand", timeout=120)

    def _requests_below(self) -> int:
        return sum(requests(host.run(f"cat /sys/block/{disk}/stat").out) for host, disk in zip(self.hosts, self.below))

    def measure(self, name: str, kind: str, seed: int) -> dict[str, float]:
        count, words = KINDS[kind]
        first, before = self.hosts[0], self._requests_below()
        vmm = first.spawn(["drover-vmm", "--name", "bench", "--memory", "64M", "--cpus", "1", "--kernel", GUEST, "--cmdline",
                           f"count={count} seed={seed} {words}", "--disk", f"{DEVICES[name]},format=raw", "--control", "/run/bench.control"])
        said, times = b"", dict[bytes, float]()
        for _, data in vmm.chunks(120):
            said += data
            times = {word: times.get(word, time.monotonic()) for word in (b"begin\n", b"end\n") if word in said.replace(b"\r", b"")}
            if len(times) == 2:
                break
        else:
            raise paths.LabError(f"the guest did not finish {kind} on {name}: {said!r}")
        first.run(["drover-vmm", "control", "/run/bench.control", "quit"])
        vmm.wait(60)
        # The guest warms up with another tenth.
        return {"us": 1e6 * (times[b"end\n"] - times[b"begin\n"]) / count, "below": (self._requests_below() - before) / (count + count // 10)}


def requests(stat: str) -> int:
    """That a disk has done: reads, writes and flushes."""
    fields = [int(word) for word in stat.split()]
    return fields[0] + fields[4] + fields[15]


def summary(found: dict[str, list[dict[str, float]]]) -> dict[str, Any]:
    """Of one kind: the median times, the mean requests, and how the ratios of all rounds spread."""
    ratios = sorted(one["us"] / other["us"] for one, other in zip(found[DROVER], found[HAND]))
    result: dict[str, Any] = {name: round(statistics.median(run["us"] for run in runs), 1) for name, runs in found.items()}
    result["ratio"] = round(result[DROVER] / result[HAND], 3)
    result["ratios"] = [round(ratios[0], 3), round(ratios[-1], 3)]
    result["below"] = {name: round(statistics.mean(run["below"] for run in runs), 2) for name, runs in found.items()}
    result["below_ratio"] = round(result["below"][DROVER] / result["below"][HAND], 3)
    return result


def plug_nvme(lab: cluster.Lab) -> None:
    for host in lab.hosts:
        path = os.path.join(lab.run.disks, f"{host.name}-nvme.raw")
        with open(path, "wb") as disk:
            disk.truncate(NVME_BYTES)
        host.power_cut()
        host.devices = ["-drive", f"file={path},format=raw,cache=unsafe,if=none,id=nvme", "-device", f"nvme,drive=nvme,serial={host.name}"]
        host.power_on()
    for host in lab.hosts:
        host.wait_ready(400)


def measure_all(runs: int, nvme: bool) -> dict[str, dict[str, Any]]:
    found: dict[str, dict[str, list[dict[str, float]]]] = {kind: {name: [] for name in DEVICES} for kind in KINDS}
    with cluster.Lab(hosts=2) as lab:
        lab.start()
        if nvme:
            plug_nvme(lab)
        disks = Disks(lab.hosts, LARGE_MIB << 20, FILLED_MIB, nvme)
        disks.snapshot()
        lab.hosts[0].put(os.path.join(paths.build_dir(), "tests", "guests", "disks.elf"), GUEST)
        for number in range(runs):
            for index, (kind, results) in enumerate(found.items()):
                names = list(DEVICES)
                for name in names[number % 2:] + names[:number % 2]:
                    results[name].append(disks.measure(name, kind, number * len(KINDS) + index))
                paths.note(f"round {number + 1}, {kind}: " + str({name: figures[-1] for name, figures in results.items()}))
    return {f"{'nvme' if nvme else 'no_fua'}_{kind}": summary(results) for kind, results in found.items()}


def body(runs: int, nvme: bool, target: str) -> int:
    figures = measure_all(runs, nvme)
    with open(target, "w", encoding="ascii") as f:
        json.dump(figures, f)
    return 0


def run_lab(runs: int, nvme: bool) -> dict[str, Any]:
    """In a child, because a process can create only one lab."""
    with tempfile.NamedTemporaryFile() as target:
        child = multiprocessing.get_context("fork").Process(target=lambda: sys.exit(cluster.run(lambda _detach: body(runs, nvme, target.name))))
        child.start()
        child.join()
        if child.exitcode != 0:
            raise paths.LabError("the measurement has failed")
        with open(target.name, encoding="ascii") as f:
            return dict(json.load(f))


def run(runs: int, say: Callable[[str], None]) -> dict[str, Any]:
    kinds = run_lab(runs, nvme=True) | run_lab(runs, nvme=False)
    missed = [kind for kind, figures in kinds.items() if figures["below_ratio"] > GOAL]
    for kind, figures in kinds.items():
        say(f"{kind:19} drover {figures[DROVER]:.0f} us, DRBD by hand {figures[HAND]:.0f}; ratio "
            f"{figures['ratio']:.2f} ({figures['ratios'][0]:.2f} to {figures['ratios'][1]:.2f}); requests below: "
            + ", ".join(f"{figures['below'][name]:.2f}" for name in (DROVER, HAND)))
    for kind in missed:
        say(f"  missed: {kind}: {kinds[kind]['below_ratio']} times the requests below, goal {GOAL:.3f}")
    return {"bench": "disk", "runs": runs, "whole": not missed, "missed": missed, **kinds}
