# SPDX-License-Identifier: Apache-2.0
"""The pieces of `deploy/check --changed`: the linter and the tests of the changed directories, in the developer's own build."""
import dataclasses
import os
from collections.abc import Collection, Sequence
from functools import partial

import core_list
import pieces
import plan

LIMIT_S = 4 * 60  # by the estimates below, which leaves a minute for their errors
BUILD_S, LINT_FILE_S, UNIT_S, SIMULATION_S = 20.0, 2.0, 1.5, 8.0
# Tests outside the mirror of the sources in tests/unit/, and the directories that they cover.
UNITS_COVER = {
    "tests/sim": ("consensus", "fencing", "node-agent/decide"),
    "tests/container": ("container",),
    "tests/unit/releases": ("cli", "consensus", "docs/openapi.yaml", "proto", "tests/golden"),
}
SUITES_COVER = {
    "core of cluster": ("cli", "consensus", "fencing", "node-agent", "proto", "tests/agent"),
    "core of kvm: test_vmm": ("vmm", "tests/guests", "tests/kvm"),
    "core of kvm: test_migrate": ("migration", "vmm/migration", "tests/kvm"),
    "core of page": ("web", "tests/web"),
}


class Impossible(Exception):
    """There is no build, or no history to compare with."""


def touches(paths: Collection[str], folders: Collection[str]) -> bool:
    return any(plan.is_in(path, folder) for path in paths for folder in folders)


def tests_of(paths: Collection[str], tests: Sequence[str]) -> list[str]:
    """Those of `make check` that belong to these files. A directory without tests has those of its parent."""
    with_tests = {os.path.dirname(test) for test in tests}
    wanted = {"tests/tree", *(folder for folder, covered in UNITS_COVER.items() if touches(paths, covered))}
    for path in paths:
        folder = os.path.dirname(path if plan.is_in(path, "tests") else f"tests/unit/{path}")
        while folder and folder not in with_tests:
            folder = os.path.dirname(folder)
        wanted.add(folder)
    return [test for test in tests if os.path.dirname(test) in wanted]


def table(setting: pieces.Setting, paths: Collection[str], fixed: core_list.Core) -> list[pieces.Entry]:
    """The build, the linter and the units always run. The core's cases of a suite run if they fit into the time."""
    if not paths:
        raise Impossible("--changed finds no changed files: run it in a git checkout with history, or use --quick")
    build = os.path.abspath(os.environ.get("DROVER_BUILD") or os.path.join(setting.top, "build"))
    known = pieces.all_tests(build)
    if not known:
        raise Impossible(f"--changed needs a working build in {build}: build as CONTRIBUTING.md says, or set DROVER_BUILD")
    tests = tests_of(paths, known)
    os.symlink(build, setting.path("build"))
    units_s = sum(SIMULATION_S if plan.is_in(test, "tests/sim") else UNIT_S for test in tests)
    make = ["make", "-C", build, f"-j{os.cpu_count() or 1}"]
    lint = [f"{setting.top}/deploy/lint", "--among", *sorted(paths)]
    own = [(plan.Piece("build", BUILD_S, 2, True), partial(pieces.step, setting, "build", 2400, make)),
           (plan.Piece("units", units_s, 1, True, needs=("build",)), partial(pieces.some_units, setting, "units", "build", tests)),
           (plan.Piece("lint", LINT_FILE_S * len(paths), 1, True), partial(pieces.step, setting, "lint", 2400, lint))]
    entries = [pieces.Entry(piece, pieces.single(piece.name, outcome)) for piece, outcome in own]
    for entry in pieces.core_cases(setting, fixed):
        if entry.piece.needs == ("build",) and touches(paths, SUITES_COVER.get(entry.piece.name, ())):
            entries.append(pieces.Entry(dataclasses.replace(entry.piece, always=False), entry.work))
    return entries
