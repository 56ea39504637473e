# SPDX-License-Identifier: Apache-2.0
"""What hourly snapshots cost a guest: a disk with two copies in two emulated hosts, with a snapshot before each round and without.

After a snapshot the first write to each 64 KiB copies them, on both hosts. How often that happens in an hour is up to the guest. This one
writes twelve times a second, and changes 5 GiB a day: a sixteenth of an hour of that is one round. Only the ratios mean something.

DROVER_BENCH_MINUTES=15: as for a second site, the round has four snapshots, each of which stays until the next one is taken.

The other way to know what has changed is measured beside it: DRBD by hand with the kernel's dm-era below it on both hosts, against the same
without. A new era begins where a snapshot would be taken. The snapshot that sending would still need for a while is not in that figure."""
from __future__ import annotations

import json
import os
import statistics
import tempfile
from collections.abc import Callable
from typing import Any

from disk_pair import DEVICES, DROVER, HAND, SIZE, TOP, UID, VOLUME, Disks
from lab import cluster, image, paths

MINUTES = int(os.environ.get("DROVER_BENCH_MINUTES", "60"))
PARTS = max(60 // MINUTES, 1)
GOAL = 1.10 if PARTS == 1 else 1.05
SHARE = 16
WRITES = 12 * 3600 // SHARE
SPAN_KIB = 5 * 1024 * 1024 // 24 // SHARE // 64 * 64
LOAD = "/run/hourload"
SNAPSHOT_ID = 9000  # and the next ones, that LVM does not use
# As droverd takes it: the volume stands for a moment.
TAKE = """set -e
volume=drover-drover--{uid}
origin=$(dmsetup table $volume | cut -d' ' -f5)
dmsetup suspend $volume
dmsetup message drover-pool-tpool 0 "create_snap {id} $origin"
dmsetup resume $volume
"""
ERA = "/dev/drbd2"
# With blocks of 64 KiB, as the pool's.
WITH_ERA = """set -e
modprobe dm_era
{volume} benchera
{volume} benchmeta
dmsetup mknodes
dd if=/dev/zero of=/dev/mapper/drover-benchmeta bs=1M count=8 oflag=direct
DM_DISABLE_UDEV=1 dmsetup create era --table "0 {sectors} era /dev/mapper/drover-benchmeta /dev/mapper/drover-benchera 128"
drbdmeta --force 2 v08 /dev/mapper/era internal create-md
drbdsetup new-resource era
drbdsetup new-minor era 2 0
drbdsetup attach 2 /dev/mapper/era /dev/mapper/era internal
drbdsetup connect era ipv4:{own}:7802 ipv4:{peer}:7802 --protocol=C
"""
KINDS = ("all", "first", "others")


class Load:
    def __init__(self, disks: Disks) -> None:
        self.hosts = disks.hosts
        self.hosts[0].put(image.compiled(os.path.join(TOP, "tests", "bench", "hourload.c")), LOAD)
        self._own_all()
        for own, peer in (self.hosts, self.hosts[::-1]):
            own.run(WITH_ERA.format(volume=VOLUME, sectors=SIZE // 512, own=own.address, peer=peer.address), timeout=120)
        self.hosts[0].run("until [ $(grep -c cs:Connected /proc/drbd) = 3 ]; do sleep 0.2; done; drbdsetup new-current-uuid --clear-bitmap=yes 2; "
                          "until [ $(grep -c ds:UpToDate/UpToDate /proc/drbd) = 3 ]; do sleep 0.2; done; drbdsetup primary 2")
        self._own_all(ERA)

    def _own_all(self, device: str = DEVICES[DROVER]) -> None:
        """No part is shared any more, not even with a snapshot that is gone."""
        self.hosts[0].run(f"dd if=/dev/urandom of={device} bs=64K count={SPAN_KIB // 64} oflag=direct", timeout=300)

    def _delete(self, part: int) -> None:
        for host in self.hosts:
            host.run(f"dmsetup message drover-pool-tpool 0 'delete {SNAPSHOT_ID + part}'")

    def _write(self, device: str, part: int) -> list[float]:
        return [float(word) for word in self.hosts[0].run(f"{LOAD} {device} {WRITES // PARTS} {SPAN_KIB} {part + 1}", timeout=600).out.split()]

    def measure_era(self, era: bool) -> dict[str, float]:
        said = []
        for part in range(PARTS):
            for host in self.hosts if era else []:
                host.run("dmsetup message era 0 checkpoint")
            said.append(self._write(ERA if era else DEVICES[HAND], part))
        return means(said)

    def measure(self, snapshot: bool) -> dict[str, float]:
        said = []
        for part in range(PARTS):
            for host in self.hosts if snapshot else []:
                host.run(TAKE.format(uid=UID, id=SNAPSHOT_ID + part))
            if snapshot and part > 0:
                self._delete(part - 1)
            said.append(self._write(DEVICES[DROVER], part))
        if snapshot:
            self._delete(PARTS - 1)
            self._own_all()
        return means(said)


def means(said: list[list[float]]) -> dict[str, float]:
    return dict(zip(KINDS, map(statistics.fmean, zip(*said))))


def body(runs: int, target: str) -> int:
    found: dict[str, dict[str, list[dict[str, float]]]] = {way: {"with": [], "without": []} for way in ("snapshot", "era")}
    with cluster.Lab(hosts=2) as lab:
        lab.start()
        load = Load(Disks(lab.hosts))
        for number in range(runs + 1):
            for way, measure in (("snapshot", load.measure), ("era", load.measure_era)):
                for on in (False, True) if number % 2 else (True, False):
                    figures = measure(on)
                    if number > 0:  # the first warms up
                        found[way]["with" if on else "without"].append(figures)
            paths.note(f"round {number} of {runs}")
    with open(target, "w", encoding="ascii") as f:
        json.dump(found, f)
    return 0


def summary(what: str, found: dict[str, list[dict[str, float]]], say: Callable[[str], None]) -> dict[str, Any]:
    result = {}
    for kind in KINDS:
        ratios = sorted(one[kind] / other[kind] for one, other in zip(found["with"], found["without"]))
        figures = {name: round(statistics.median(run[kind] for run in rounds)) for name, rounds in found.items()}
        result[kind] = {**figures, "ratio": round(statistics.median(ratios), 3), "ratios": [round(ratios[0], 3), round(ratios[-1], 3)]}
        say(f"{kind:6} with {what} {figures['with']} us, without {figures['without']}; ratio {result[kind]['ratio']:.2f} "
            f"({ratios[0]:.2f} to {ratios[-1]:.2f})")
    return result


def run(runs: int, say: Callable[[str], None]) -> dict[str, Any]:
    with tempfile.NamedTemporaryFile() as target:
        if cluster.run(lambda _detach: body(runs, target.name)) != 0:
            return {"bench": "snapshots", "whole": False}
        with open(target.name, encoding="ascii") as f:
            found = json.load(f)
    result: dict[str, Any] = {"bench": "snapshots", "runs": runs, "minutes": 60 // PARTS, **summary("a snapshot", found["snapshot"], say),
                              "era": summary("dm-era", found["era"], say)}
    result["whole"] = result["all"]["ratio"] <= GOAL
    if not result["whole"]:
        say(f"  missed: ratio {result['all']['ratio']}, goal {GOAL}")
    return result
