# SPDX-License-Identifier: Apache-2.0
"""The protocol between a test suite and deploy/check.

A suite prints 'CASES NAME...' before its first case, and then one line for each case that starts with 'PASS NAME',
'FAIL NAME' or 'SKIP NAME'. The check fails when an announced case has no result."""
import sys
from collections.abc import Iterable, Sequence
from typing import TypeVar

Case = TypeVar("Case")


def announce(names: Iterable[str]) -> None:
    print("CASES", *names, flush=True)


def select(cases: Sequence[tuple[str, Case]]) -> list[tuple[str, Case]]:
    """Returns the cases that the command line names, or all of them. With --list it only announces them, and exits."""
    wanted = [word for word in sys.argv[1:] if word != "--list"]
    unknown = set(wanted) - {name for name, _ in cases}
    if unknown:
        sys.exit(f"error: no such case: {' '.join(sorted(unknown))} (--list prints the names)")
    chosen = [(name, case) for name, case in cases if not wanted or name in wanted]
    if "--list" in sys.argv:
        announce(name for name, _ in chosen)
        sys.exit(0)
    return chosen
