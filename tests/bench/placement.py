# SPDX-License-Identifier: Apache-2.0
"""One plan for 4,096 VMs on 16 hosts (planning/placement.c), beside judging the same VMs one by one."""
import json
import os
import subprocess
from collections.abc import Callable
from typing import Any

import compare

BUILD = os.environ.get("DROVER_BUILD", os.path.join(os.path.dirname(__file__), "../../build"))
PROGRAM = os.path.join(BUILD, "tests/bench/placement")


def run(runs: int, say: Callable[[str], None]) -> dict[str, Any]:
    if not os.path.exists(PROGRAM):
        say(f"skipped: {PROGRAM} is not built")
        return {"bench": "placement", "skipped": f"{PROGRAM} is not built"}
    found = [json.loads(subprocess.run([PROGRAM], check=True, capture_output=True).stdout) for _ in compare.rounds(runs, say)]
    result: dict[str, Any] = {"bench": "placement", "runs": runs, "whole": True}
    for case in ("fitting", "scarce"):
        plan, single = (compare.Median(one[case][figure] for one in found) for figure in ("plan_ms", "one_by_one_ms"))
        result[f"{case}_ms"] = compare.triple(plan, single)
        say(f"{case} memory, {found[0][case]['placed']} VMs placed: {plan} ms of CPU time; one by one {single} ms")
    return result
