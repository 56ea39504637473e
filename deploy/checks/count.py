# SPDX-License-Identifier: Apache-2.0
"""What the logs of test programs say: how many cases passed, failed and were skipped, and what went wrong."""
import re
from collections import Counter
from collections.abc import Collection
from dataclasses import asdict, dataclass, field
from typing import Any

SKIPPED = 77  # the exit status of a program that left out everything

WRONG = re.compile(r"^FAIL |^\[ *(ERROR|FAILED) *\]|ERROR: |runtime error|WARNING: ThreadSanitizer|Traceback")
# The lines of a suite (tests/kvm/suite.py).
ANNOUNCED = re.compile(r"^CASES (.*)")
RESULT = re.compile(r"^(PASS|FAIL|SKIP) ([^\s:]+)")
CASE_LEFT_OUT = re.compile(r"^skip: ")  # turns the next PASS into a SKIP
EMULATOR_FAULT = "emulator fault: "  # printed by tests/lab/here
# cmocka's.
UNIT_BEGINS = re.compile(r"\[=+\] .*Running \d+ test\(s\)")
UNIT_ENDS = re.compile(r"\[=+\] .*\d+ test\(s\) run")
UNIT_PASSED = re.compile(r"^\[ *OK \]")
UNIT_FAILED = re.compile(r"^\[ *FAILED *\] ([a-zA-Z_]\S*)")
UNIT_SKIPPED = re.compile(r"^\[ *SKIPPED \] ([a-zA-Z_]\S*)")


@dataclass
class Outcome:
    """Of one piece of the check."""
    passed: int = 0
    failed: int = 0
    skipped: int = 0
    seconds: float = 0.0
    complaints: list[str] = field(default_factory=list)  # of what failed, and of what was skipped
    retries: dict[str, int] = field(default_factory=dict)  # by test

    def add(self, other: "Outcome") -> None:
        self.passed += other.passed
        self.failed += other.failed
        self.skipped += other.skipped
        self.complaints += other.complaints
        self.retries = dict(Counter(self.retries) + Counter(other.retries))

    def to_json(self) -> dict[str, Any]:
        return asdict(self)


def failure(text: str, log: str = "") -> Outcome:
    return Outcome(failed=1, complaints=[f"fail: {text}" + (f", see {log}:\n{excerpt(log)}" if log else "")])


def lines(path: str) -> list[str]:
    """A log may have a guest's bytes in it."""
    try:
        with open(path, encoding="utf-8", errors="replace") as file:
            return file.read().splitlines()
    except OSError as error:
        return [str(error)]


def excerpt(log: str) -> str:
    """What went wrong, where the log says so, else how it ended."""
    text = lines(log)
    wrong = [number for number, line in enumerate(text) if WRONG.search(line)][:2]
    shown = sorted({near for number in wrong for near in range(max(0, number - 3), min(len(text), number + 13))})
    return "\n".join("    " + text[number][:250] for number in shown or range(max(0, len(text) - 15), len(text)))


def cases(name: str, log: str, status: int, required: Collection[str] = ()) -> Outcome:
    """Holds a suite's results against the cases that it announced, and against those that the caller requires."""
    text = lines(log)
    result, announced, reported, left_out = Outcome(), Counter[str](), Counter[str](), ""
    for line in text:
        if found := ANNOUNCED.search(line):
            announced.update(found[1].split())
        elif CASE_LEFT_OUT.search(line) and announced:
            left_out = line.removeprefix("skip: ")
        elif found := RESULT.search(line):
            reported[found[2]] += 1
            if found[1] == "FAIL":
                result.failed += 1
            elif found[1] == "SKIP" or left_out:
                result.skipped += 1
                result.complaints.append(f"skip: {name}: {found[2]}: {left_out or line[found.end():].lstrip(': ')}")
            else:
                result.passed += 1
            left_out = ""
    if status == SKIPPED and not (announced or required or result.failed):
        return Outcome(skipped=1, complaints=[f"skip: {name}: {text[-1] if text else 'it says nothing'}"])
    missing = list(((announced | Counter(required)) - reported).elements())
    if missing or result.failed or status != 0 or not announced:
        why = f"no result of {' '.join(missing)}; " if missing else "" if announced else "it announced no cases; "
        result.failed = max(result.failed + len(missing), 1)
        result.complaints += failure(f"{name}: {why}exit {status}", log).complaints
    return result


def excusing_fault(log: str) -> str | None:
    """The emulator fault that ended a run of tests/lab/here. None also when something had failed before that fault."""
    text = lines(log)
    if any(WRONG.search(line) for line in text):
        return None
    return next((line for line in text if line.startswith(EMULATOR_FAULT)), None)


def unit(name: str, log: str, outcome: str) -> Outcome:
    """Of a program that `make check` ran; `outcome` as automake's driver has it. One that says nothing of cases counts as one."""
    text = lines(log)
    result = Outcome(passed=sum(1 for line in text if UNIT_PASSED.search(line)),
                     failed=len({found[1] for line in text if (found := UNIT_FAILED.search(line))}),
                     skipped=len({found[1] for line in text if (found := UNIT_SKIPPED.search(line))}))
    unfinished = sum(1 for line in text if UNIT_BEGINS.search(line)) > sum(1 for line in text if UNIT_ENDS.search(line))
    if unfinished and outcome in ("PASS", "SKIP"):
        result.add(failure(f"{name}: it ended before its last case", log))
    elif outcome == "PASS":
        if not result.passed and not result.skipped:
            result.passed = 1
    elif outcome == "SKIP":
        if not result.skipped:
            result.skipped = 1
            result.complaints.append(f"skip: {name}: {text[-1] if text else 'it says nothing'}")
    else:
        result.failed = max(result.failed, 1)
        result.complaints += failure(name, log).complaints
    return result
