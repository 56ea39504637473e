# SPDX-License-Identifier: Apache-2.0
"""What a second site costs (standby.c): on this machine, on disks in memory, with the real sender, tunnels and taker.

Ten guests write as that of snapshots.py does, and each gets a version each 15 minutes. A round is a sixteenth of those minutes: a
sixteenth of their writes, into a sixteenth of the hour's span. Bytes and times are multiplied by 16 again, and with them what a version
costs whatever its size, such as the handshake. Left out are LVM, the disks, and the heads of TCP and IP.

Also what is read of a pool's bookkeeping to find the writes of 15 whole minutes in a full volume of 1 TB."""
from __future__ import annotations

import json
import os
import re
import resource
import shutil
import statistics
import subprocess
import sys
import tempfile
from collections.abc import Callable
from typing import Any

import compare
from snapshots import SHARE, SPAN_KIB, WRITES

BUILD = os.environ.get("DROVER_BUILD", os.path.join(os.path.dirname(__file__), "../../build"))
PROGRAM = os.path.join(BUILD, "tests/bench/standby")
GOAL = 1.10
MINUTES = 15
ROUND_WRITES = WRITES * MINUTES // 60
MBITS = (20, 100)
POOL = ('<superblock uuid="" time="1" transaction="1" flags="0" version="2" data_block_size="128" nr_data_blocks="1000">'
        + "".join(f'<device dev_id="{number}" mapped_blocks="0" transaction="0" creation_time="0" snap_time="0"></device>'
                  for number in (1, 2, 3)) + "</superblock>\n")


def ask(*words: object) -> list[dict[str, int]]:
    found = []
    with subprocess.Popen([PROGRAM, *map(str, words)], stdout=subprocess.PIPE) as program:
        for line in program.stdout or ():
            found.append(json.loads(line))
            print("  " + compare.row(f"{words[0]} {len(found)}", found[-1]), file=sys.stderr, flush=True)
    if program.returncode != 0:
        raise subprocess.CalledProcessError(program.returncode, program.args)
    return found


def triple(pairs: list[tuple[float, float]]) -> dict[str, float]:
    return dict(compare.triple(*map(compare.Median, zip(*pairs))))


def measure_line(runs: int, say: Callable[[str], None]) -> dict[str, Any]:
    found = {"data": ask("line", "data", ROUND_WRITES, SPAN_KIB, *[0] * runs, *MBITS * runs),
             "hourload": ask("line", "hourload", ROUND_WRITES, SPAN_KIB, *[0] * runs)}
    result: dict[str, Any] = {}
    for content, rounds in found.items():
        figure = result[f"{content}_bytes"] = triple([(SHARE * one["line_bytes"], SHARE * one["zstd_bytes"]) for one in rounds])
        changed = SHARE * statistics.median(one["changed_bytes"] for one in rounds)
        say(f"ten versions, {content}: {changed / 1e6:.0f} MB have changed, {figure['drover'] / 1e6:.2f} MB on the line, "
            f"zstd {figure['peer'] / 1e6:.2f}; ratio {figure['ratio']:.3f}")
    for site in ("first", "second"):
        result[f"{site}_site_processor_s"] = round(SHARE * statistics.median(one[f"{site}_us"] for one in found["data"]) / 1e6, 1)
    result["zstd_processor_s"] = round(SHARE * statistics.median(one["zstd_us"] for one in found["data"]) / 1e6, 1)
    say(f"processor: {result['first_site_processor_s']} s at the first site, {result['second_site_processor_s']} at the second; "
        f"zstd alone {result['zstd_processor_s']}")
    for mbit in MBITS:
        rounds = [one for one in found["data"] if one["mbit"] == mbit]
        figure = result[f"seconds_at_{mbit}_mbit"] = triple([(SHARE * one["took_us"] / 1e6, SHARE * one["zstd_bytes"] * 8 / mbit / 1e6)
                                                             for one in rounds])
        age = result[f"oldest_minutes_at_{mbit}_mbit"] = round(MINUTES + figure["drover"] / 60, 1)
        say(f"at {mbit} Mbit/s they take {figure['drover']:.0f} s, zstd's bytes alone {figure['peer']:.0f}: at most {age} minutes old")
    return result


def thin_delta(path: str, volume: int) -> tuple[int, int]:
    """The chunks that differ, and the bytes that it has read from the disk."""
    before = resource.getrusage(resource.RUSAGE_CHILDREN).ru_inblock
    said = subprocess.run(["thin_delta", "--snap1", "1", "--snap2", str(volume), path], check=True, stdout=subprocess.PIPE, text=True)
    return (sum(int(length) for length in re.findall(r'<different begin="\d+" length="(\d+)"', said.stdout)),
            512 * (resource.getrusage(resource.RUSAGE_CHILDREN).ru_inblock - before))


def measure_map(say: Callable[[str], None]) -> tuple[dict[str, Any], bool]:
    """Also whether both have found the same."""
    result: dict[str, Any] = {}
    alike = True
    with tempfile.NamedTemporaryFile(dir="/var/tmp") as pool, tempfile.NamedTemporaryFile("w", encoding="ascii") as text:
        print(POOL, file=text, flush=True)
        pool.truncate(512 << 20)
        subprocess.run(["thin_restore", "-q", "-i", text.name, "-o", pool.name], check=True)
        together, scattered, first = ask("map", pool.name, SHARE * ROUND_WRITES, SHARE * SPAN_KIB)
        for volume, name, ours in ((2, "together", together), (3, "scattered", scattered)):
            chunks, read_bytes = thin_delta(pool.name, volume)
            alike = alike and chunks == ours["chunks"]
            result[f"map_{name}_bytes"] = triple([(ours["read_bytes"], read_bytes)])
            say(f"{ours['chunks']} chunks of 1 TB, {name}: {ours['read_bytes'] / 1e6:.2f} MB are read; thin_delta finds {chunks} "
                f"in {read_bytes / 1e6:.0f} MB")
    result["map_first_copy_bytes"] = first["read_bytes"]
    say(f"for its first copy: {first['read_bytes'] / 1e6:.2f} MB")
    return result, alike


def run(runs: int, say: Callable[[str], None]) -> dict[str, Any]:
    for program in (PROGRAM, "thin_delta"):
        if shutil.which(program) is None:
            say(f"skipped: {program} is missing")
            return {"bench": "standby", "skipped": f"{program} is missing"}
    line = measure_line(runs, say)
    maps, alike = measure_map(say)
    if line["data_bytes"]["ratio"] > GOAL:
        say(f"  missed: ratio {line['data_bytes']['ratio']}, goal {GOAL}")
    return {"bench": "standby", "runs": runs, **line, **maps, "whole": alike and line["data_bytes"]["ratio"] <= GOAL}
