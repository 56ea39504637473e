# SPDX-License-Identifier: Apache-2.0
"""A synthetic week of office load through the real decisions of overload relief (planning/relief.c). Each run has another seed."""
import json
import os
import subprocess
from collections.abc import Callable
from typing import Any

BUILD = os.environ.get("DROVER_BUILD", os.path.join(os.path.dirname(__file__), "../../build"))
PROGRAM = os.path.join(BUILD, "tests/bench/relief")


def run(runs: int, say: Callable[[str], None]) -> dict[str, Any]:
    if not os.path.exists(PROGRAM):
        say(f"skipped: {PROGRAM} is not built")
        return {"bench": "relief", "skipped": f"{PROGRAM} is not built"}
    result: dict[str, Any] = {"bench": "relief", "runs": runs, "whole": True}
    for hosts in (3, 8):
        for storage in ("replicas", "shared"):
            weeks = [json.loads(subprocess.run([PROGRAM, str(hosts), str(seed), storage], check=True, capture_output=True).stdout)
                     for seed in range(1, runs + 1)]
            unbalanced, relieved, hindsight, bound, migrations, foreseen = (
                sum(week[figure] for week in weeks) / runs
                for figure in ("unbalanced_h", "relieved_h", "hindsight_h", "bound_h", "migrations", "hindsight_migrations"))
            removed, at_least = (round(100 * (unbalanced - relieved) / (unbalanced - best)) if unbalanced > best else None
                                 for best in (hindsight, bound))
            phases = {phase: round(sum(week[f"{phase}_h"] for week in weeks) / runs, 1) for phase in ("unsustained", "migrating", "stuck")}
            most, peaks = max(week["day_most"] for week in weeks), [week["peak_percent"] for week in weeks]
            result[f"{hosts}_hosts_{storage}_wait_h"] = {
                "drover": round(relieved, 2), "peer": round(unbalanced, 2), "ratio": round(relieved / unbalanced, 3) if unbalanced else None,
                "hindsight": round(hindsight, 2), "removed_percent": removed, "migrations": round(migrations, 1), "most_per_vm_and_day": most,
                "hindsight_migrations": round(foreseen, 1), "bound": round(bound, 2), "removed_percent_at_least": at_least,
                "left_above_bound": phases}
            say(f"{hosts} hosts, {storage}, peak demand {min(peaks)} to {max(peaks)} %: vCPUs wait {unbalanced:.1f} h a week without balancing, "
                f"{relieved:.1f} h with relief, {hindsight:.1f} h in hindsight ({foreseen:.0f} migrations), never below {bound:.1f} h; "
                f"{removed} % of the avoidable waiting is removed (at least {at_least} %) by {migrations:.0f} migrations, at most {most} per VM "
                f"and day; above the bound, {phases['unsustained']} h pass before an overload "
                f"is sustained, {phases['migrating']} h during migrations, {phases['stuck']} h without a migration that helps")
    return result
