# SPDX-License-Identifier: Apache-2.0
"""A guest's writes to a raw disk while that is read for a backup (keep.c), on this machine and without KVM: no peer."""
import json
import os
import subprocess
from collections.abc import Callable
from typing import Any

import compare

BUILD = os.environ.get("DROVER_BUILD", os.path.join(os.path.dirname(__file__), "../../build"))
PROGRAM = os.path.join(BUILD, "tests/bench/keep")


def run(runs: int, say: Callable[[str], None]) -> dict[str, Any]:
    if not os.path.exists(PROGRAM):
        say(f"skipped: {PROGRAM} is not built")
        return {"bench": "keep", "skipped": f"{PROGRAM} is not built"}
    found = [json.loads(subprocess.run([PROGRAM], check=True, capture_output=True).stdout) for _ in compare.rounds(runs, say)]
    result: dict[str, Any] = {"bench": "keep", "runs": runs, "whole": True}
    for kind in ("first", "again"):
        for figure in ("median_us", "p99_us"):
            ratio = compare.Median(one[kind][figure] / one["without"][figure] for one in found)
            kept, without = (compare.Median(one[name][figure] for one in found) for name in (kind, "without"))
            result[f"write_{kind}_{figure}"] = {"drover": kept, "without": without, "ratio": round(ratio, 3), "ratios": ratio.spread,
                                                **compare.spreads(drover=kept, without=without)}
            say(f"a write {'for the first time' if kind == 'first' else 'to the same place again'} while its disk is read, {figure[:-3]}: "
                f"{kept} us; else {without}; ratio {ratio}")
    return result
