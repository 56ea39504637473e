# SPDX-License-Identifier: Apache-2.0
"""What a 15-minute RPO costs a guest's writes, by thin snapshots and by changed-block tracking, in two emulated hosts.

A guest in drover-vmm writes as in snapshots.py: each interval has a sixteenth of the writes of 15 minutes, in a sixteenth of the span.
The kernel times them at the VM's device, during each recovery point and after it. The mean weights both by their share of 15 minutes, and
adds the time for which requests were held. Sending and deleting recovery points are left out."""
from __future__ import annotations

import json
import statistics
import tempfile
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from disk_pair import DEVICES, DROVER, FOLDER, SIZE, TOOL, UID, Disks
from lab import cluster, paths
from lab.host import Host
from snapshots import SHARE, SPAN_KIB, WRITES

GOAL = 1.1
INTERVAL_S, INTERVAL_WRITES = 900, WRITES // 4
PER_ANCHOR = 16  # recovery points, of which the first is a thin snapshot
IOPS = 24
SOCKET = "/run/bench.control"

Figures = dict[str, float]


class Load:
    def __init__(self, hosts: list[Host]) -> None:
        Disks(hosts, filled_mib=SPAN_KIB >> 10)
        self.hosts, self.count = hosts, 0
        self.stat = hosts[0].run(f"echo /sys/block/dm-$(dmsetup info -c --noheadings -o minor drover-{UID})/stat").out.strip()
        self.vmm = hosts[0].spawn(["drover-vmm", "--name", "bench", "--memory", "64M", "--cpus", "1", "--kernel", "/opt/drover/guest/disks.elf",
                                   "--cmdline", f"count=100000000 write=1 random=1 span={SPAN_KIB >> 10}",
                                   "--disk", f"{DEVICES[DROVER]},format=raw,iops={IOPS}", "--control", SOCKET])
        hosts[0].wait_socket(SOCKET, 60)

    def written(self) -> tuple[int, int]:
        """Writes so far, and the milliseconds that they took."""
        fields = self.hosts[0].run(["cat", self.stat]).out.split()
        return int(fields[4]), int(fields[7])

    def take(self, way: str) -> float:
        """Returns for how many milliseconds the guest's requests were held."""
        self.count += 1
        words = [TOOL, FOLDER, "snapshot", UID, "slot=3", f"size={SIZE}", f"name={self.count:016x}"]
        with ThreadPoolExecutor() as pool:
            peer = pool.submit(self.hosts[1].run, words, timeout=120) if way == "thin" else None
            said = self.hosts[0].run([*words, f"vmm={SOCKET}", *([] if peer else [f"base={self.count - 1:016x}"])], timeout=120)
        if peer:
            peer.result()
        return float(json.loads(said.out)["held_ms"])

    def measure(self, way: str) -> Figures:
        first, began = self.written(), time.monotonic()
        held_ms = self.take(way) if way != "none" else 0
        took_s = time.monotonic() - began
        second = last = self.written()
        while (left := INTERVAL_WRITES - (last[0] - second[0])) > IOPS:
            time.sleep(left / IOPS)
            before, last = last, self.written()
            if last == before:
                raise paths.LabError("the guest does not write")
        during, after = ((end[1] - start[1]) / max(end[0] - start[0], 1) for start, end in ((first, second), (second, last)))
        mean = (took_s * during + (INTERVAL_S - took_s) * after) / INTERVAL_S + held_ms / (SHARE * INTERVAL_WRITES)
        return {"mean_ms": mean, "during_ms": during, "after_ms": after, "took_s": took_s, "held_ms": held_ms}


def body(runs: int, target: str) -> int:
    rounds = []
    with cluster.Lab(hosts=2) as lab:
        lab.start()
        load = Load(lab.hosts)
        load.measure("none")  # warms up
        for number in range(runs):
            rounds.append({way: load.measure(way) for way in ("none", "thin", "tracked")})
            paths.note(f"round {number + 1}: {rounds[-1]}")
    with open(target, "w", encoding="ascii") as file:
        json.dump(rounds, file)
    return 0


def run(runs: int, say: Callable[[str], None]) -> dict[str, Any]:
    with tempfile.NamedTemporaryFile() as target:
        if cluster.run(lambda _detach: body(runs, target.name)) != 0:
            return {"bench": "tracking", "whole": False}
        rounds = json.load(target)
    result: dict[str, Any] = {"bench": "tracking", "runs": runs}
    for one in rounds:
        one["with_anchors"] = {key: (one["thin"][key] + (PER_ANCHOR - 1) * value) / PER_ANCHOR for key, value in one["tracked"].items()}
    for way, keys in rounds[0].items():
        ratios = sorted(round(one[way]["mean_ms"] / one["none"]["mean_ms"], 3) for one in rounds)
        result[way] = {key: round(statistics.median(one[way][key] for one in rounds), 2) for key in keys}
        result[way] |= {"ratio": statistics.median(ratios), "ratios": [ratios[0], ratios[-1]]}
        say(f"{way:13} {result[way]['mean_ms']} ms per write; ratio {result[way]['ratio']:.2f} ({ratios[0]:.2f} to {ratios[-1]:.2f})")
    result["whole"] = result["with_anchors"]["ratio"] <= GOAL
    return result
