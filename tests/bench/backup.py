# SPDX-License-Identifier: Apache-2.0
"""Backups of a disk beside plain restic that reads the whole disk, to the same folder: the first one, and the next with 1 % changed in a few
places, and in many. Then a disk of 1 TB without content. These run on this machine, with a file as the disk, and another as the thin
pool's metadata (tests/unit/backup/thin_disk.py).

What a write costs beside a backup is measured in an emulated host, on a real pool: with a snapshot there in both cases, and all places
written to since. An emulated host has one slow processor for both: only the ratio means something, and it is worse than on real hosts."""
from __future__ import annotations

import json
import os
import resource
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from typing import Any

import compare
from disk_pair import FOLDER, LOAD, MILLISECONDS, TOOL, TOP
from lab import cluster, image, paths
from lab.host import Host

sys.path.insert(0, os.path.join(TOP, "tests", "unit", "backup"))
import thin_disk  # noqa: E402

WORK = "/var/tmp"  # with room, and no memory
SIZES_MIB = (8192, 4096, 1024, 256)  # the largest that has room
ROOM = 4  # times its size: two stores, and what changes
LARGE = 1 << 40
GOALS = {"first": 1.0, "next": 0.1}
PARTS = {"next": 5, "scattered": 50}  # in so many places 1 % is written
SPAN_MIB = 32  # that they go to
PLACE = "/var/lib/drover/place"
SETUP = """set -e
modprobe -q fuse || true
mkdir -p {place}
printf key > /run/key
volume() {{ lvcreate -q --yes --config global/system_id_source=machineid "$@" >&2; dmsetup mknodes; }}
volume -V {size}b --thin drover/pool --name bench
dd if=/dev/urandom of=/dev/mapper/drover-bench bs=1M count={mib} oflag=direct status=none
volume --snapshot --setactivationskip n --name busy drover/bench
dd if=/dev/zero of=/dev/mapper/drover-bench bs=1M count={span} oflag=direct status=none
lvs --noheadings -o thin_id drover/busy
"""
# As a service: it ends with who started it. Until it has read something of the disk.
BEGIN = """systemd-run --quiet --unit=busy -p StandardOutput=file:/run/said $(command -v drover-backup) {words}
until grep -q '([1-9]' /run/said; do systemctl is-active --quiet busy || {{ journalctl -u busy >&2; exit 1; }}; sleep 0.1; done
"""
END = "systemctl is-active busy && systemctl stop busy"  # fails if it was over before


class Run:
    """Seconds, processor seconds, and the most memory that it and its restic had at once."""

    def __init__(self, words: list[str], environment: dict[str, str], disk: str | None = None) -> None:
        """`disk`: what it reads as its input."""
        before, began = resource.getrusage(resource.RUSAGE_CHILDREN), time.monotonic()
        with open(disk or os.devnull, "rb") as source, subprocess.Popen(words, env=environment, stdin=source, stdout=subprocess.DEVNULL) as process:
            self.memory_kib = 0
            while process.poll() is None:
                self.memory_kib = max(self.memory_kib, sum(anonymous_kib(pid) for pid in (process.pid, *children(process.pid))))
                time.sleep(0.02)
        self.seconds, after = time.monotonic() - began, resource.getrusage(resource.RUSAGE_CHILDREN)
        self.processor = after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime
        if process.returncode != 0:
            raise RuntimeError(f"{words} ended with {process.returncode}")


def children(pid: int) -> list[int]:
    try:
        with open(f"/proc/{pid}/task/{pid}/children", encoding="ascii") as file:
            return [int(child) for child in file.read().split()]
    except OSError:  # it is over
        return []


def anonymous_kib(pid: int) -> int:
    try:
        with open(f"/proc/{pid}/status", encoding="ascii", errors="replace") as file:
            return next((int(line.split()[1]) for line in file if line.startswith("RssAnon:")), 0)
    except OSError:
        return 0


class Disk(thin_disk.ThinDisk):
    def __init__(self, work: str, size: int) -> None:
        super().__init__(work, os.path.join(paths.build_dir(), thin_disk.PROGRAM), size)
        self.places = 0
        self.plain_environment = {**os.environ, "RESTIC_CACHE_DIR": work + "/cache", "RESTIC_PASSWORD_FILE": self.key, "RESTIC_REPOSITORY": work + "/plain"}

    def fill(self) -> None:
        self.written = {0: self.size // thin_disk.BLOCK}
        with open(self.path, "r+b") as file:
            for _ in range(self.size >> 20):
                file.write(os.urandom(1 << 20))

    def change(self, parts: int) -> list[thin_disk.Blocks]:
        """1 % of it, in so many places."""
        blocks, changed = self.size // thin_disk.BLOCK, []
        each = max(1, blocks // 100 // parts)
        with open(self.path, "r+b") as file:
            for _ in range(parts):
                self.places += 1
                changed.append((self.places * 7919 * 31 % (blocks - each), each))
                file.seek(changed[-1][0] * thin_disk.BLOCK)
                file.write(os.urandom(each * thin_disk.BLOCK))
        return changed

    def _forget(self) -> None:
        """A disk is read from the disk."""
        with open(self.path, "rb") as file:
            os.fsync(file.fileno())
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)

    def own(self, changed: list[thin_disk.Blocks]) -> Run:
        self._forget()
        return Run(self.save(changed), self.environment)

    def plain(self) -> Run:
        """As patient with others as drover-backup is."""
        self._forget()
        make = "" if os.path.exists(self.plain_environment["RESTIC_REPOSITORY"]) else "restic init --quiet && "
        return Run(["nice", "-n", "10", "sh", "-c", make + "exec restic backup --quiet --stdin --stdin-filename disk"], self.plain_environment, self.path)


def one_round(mib: int) -> dict[str, dict[str, Run]]:
    """All of them once, from empty stores."""
    with tempfile.TemporaryDirectory(prefix="drover-bench-", dir=WORK) as work:
        disk = Disk(work, mib << 20)
        disk.fill()
        found = {"first": {"drover": disk.own([]), "peer": disk.plain()}}
        for name, parts in PARTS.items():
            changed = disk.change(parts)
            found[name] = {"drover": disk.own(changed), "peer": disk.plain()}
    return found


def without_content() -> tuple[Run, Run]:
    """The first backup of a disk of 1 TB, and the next."""
    with tempfile.TemporaryDirectory(prefix="drover-bench-", dir=WORK) as work:
        disk = Disk(work, LARGE)
        return disk.own([]), disk.own([])


def writes(host: Host, mib: int) -> dict[str, float]:
    """Microseconds of a write, with a backup beside it and without."""
    host.put(os.path.join(paths.build_dir(), "tests", "lab", "disk_tool"), TOOL)
    host.put(image.compiled(os.path.join(TOP, "tests", "bench", "diskload.c")), LOAD)
    host.run([TOOL, FOLDER, "pool-add", "/dev/disk/by-id/virtio-shared0"], timeout=120)
    number = int(host.run(SETUP.format(place=PLACE, size=mib << 20, mib=mib, span=SPAN_MIB), timeout=600).out)
    load = f"{LOAD} /dev/mapper/drover-bench write 4096 1 {SPAN_MIB} {MILLISECONDS}"
    save = (f"save --to {PLACE} --vm bench --key-file /run/key --id busy --time 1797732000 "
            f"1,/dev/mapper/drover-busy,{mib << 20},{number},0,0")
    found = {}
    for name in ("without", "with"):
        if name == "with":
            host.run(BEGIN.format(words=save), timeout=600)
        rounds = [host.run(load).out.split() for _ in compare.rounds(compare.ROUNDS, paths.note)]
        found[name] = compare.Median(int(took) / int(count) for count, took in rounds)
    host.run(END)
    return {**found, **compare.spreads(**found)}


def body(mib: int, target: str) -> int:
    with cluster.Lab(hosts=1, memory_mib=2048) as lab:
        lab.start()
        found = writes(lab.hosts[0], mib)
    with open(target, "w", encoding="ascii") as f:
        json.dump(found, f)
    return 0


def summary(pairs: list[dict[str, Run]]) -> dict[str, Any]:
    own, plain = (compare.Median(one[name].seconds for one in pairs) for name in ("drover", "peer"))
    return {**compare.triple(own, plain),
            "processor_ratio": round(compare.Median(one["drover"].processor / one["peer"].processor for one in pairs), 3)}


def run(runs: int, say: Callable[[str], None]) -> dict[str, Any]:
    if thin_disk.missing():
        say(thin_disk.missing())
        return {"bench": "backup", "whole": False}
    free_mib = shutil.disk_usage(WORK).free >> 20
    mib = next((size for size in SIZES_MIB if size * ROOM < free_mib), SIZES_MIB[-1])
    writes_mib = 1024 if paths.accelerated() else 512  # it goes on for longer than the writes
    result: dict[str, Any] = {"bench": "backup", "runs": runs, "size_mib": mib, "writes_mib": writes_mib, "missed": []}
    rounds = [one_round(mib) for _ in compare.rounds(runs, say)]
    for kind in ("first", *PARTS):
        result[kind] = summary([one[kind] for one in rounds])
        say(f"{kind:10} seconds beside plain restic: {compare.text(result[kind])}; of processor time {result[kind]['processor_ratio']}")
        if result[kind]["ratio"] > GOALS.get(kind, result[kind]["ratio"]):
            result["missed"].append(f"{kind}: {result[kind]['ratio']}, goal {GOALS[kind]}")
    first, after = without_content()
    result["empty_1t"] = {"first_s": round(first.seconds, 1), "next_s": round(after.seconds, 1),
                          "memory_mib": round(max(first.memory_kib, after.memory_kib) / 1024, 1)}
    say(f"1 TB       without content: {first.seconds:.1f} s, the next {after.seconds:.1f} s; {result['empty_1t']['memory_mib']} MiB of memory")
    with tempfile.NamedTemporaryFile() as target:
        if cluster.run(lambda _detach: body(writes_mib, target.name)) != 0:
            return {**result, "whole": False}
        with open(target.name, encoding="ascii") as f:
            found = json.load(f)
    result["write_us"] = {**found, "ratio": round(found["with"] / found["without"], 2)}
    say(f"a write    {found['with']:.0f} us during a backup, {found['without']:.0f} without; ratio {result['write_us']['ratio']}")
    result["whole"] = not result["missed"]
    return result
