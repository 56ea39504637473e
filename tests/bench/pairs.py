# SPDX-License-Identifier: Apache-2.0
"""The VM memory that replica pairs protect against the loss of one host, beside free placement (planning/pairs.c)."""
import json
import os
import subprocess
from collections.abc import Callable
from typing import Any

BUILD = os.environ.get("DROVER_BUILD", os.path.join(os.path.dirname(__file__), "../../build"))
PROGRAM = os.path.join(BUILD, "tests/bench/pairs")
SEEDS_PER_RUN = 10


def run(runs: int, say: Callable[[str], None]) -> dict[str, Any]:
    if not os.path.exists(PROGRAM):
        say(f"skipped: {PROGRAM} is not built")
        return {"bench": "pairs", "skipped": f"{PROGRAM} is not built"}
    result: dict[str, Any] = {"bench": "pairs", "runs": runs, "whole": True}
    for hosts in range(3, 9):
        found = json.loads(subprocess.run([PROGRAM, str(hosts), str(runs * SEEDS_PER_RUN)], check=True, capture_output=True).stdout)
        free, spread, space = found["free_gib"], found["spread_gib"], found["space_gib"]
        result[f"{hosts}_hosts_gib"] = {"drover": spread, "peer": free, "ratio": round(spread / free, 3), "by_free_space": space}
        say(f"{hosts} hosts: free placement protects {free:.0f} GiB, spread pairs {100 * spread / free:.0f} % of that, "
            f"pairs by free space {100 * space / free:.0f} %")
    return result
