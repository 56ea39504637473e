# SPDX-License-Identifier: Apache-2.0
"""The table of accepted differences from QEMU. Its format is described at the top of qemu_differences.txt."""
import dataclasses
import re
import shlex

from inventory_acpi import Fields

Value = int | str
WILDCARDS = {"*": ".*", "?": ".", "{": "(", ",": "|", "}": ")"}


def show(value: Value) -> str:
    return f"{value:#x}" if isinstance(value, int) else shlex.quote(value)


def matches(pattern: str, value: Value) -> bool:
    if isinstance(value, int):
        return any(word == "*" or word == f"{value:#x}" or (word, value) == ("0", 0) for word in pattern.split("|"))
    return re.fullmatch(re.escape(pattern).replace(r"\*", ".*").replace(r"\|", "|"), value) is not None


@dataclasses.dataclass
class Entry:
    line: str
    field: re.Pattern[str]
    bits: int  # -1: the whole value
    ours: str
    theirs: str
    conditions: list[str]
    used: bool = False

    def covers(self, name: str, ours: Value, theirs: Value, facts: set[str]) -> bool:
        if not self.field.fullmatch(name) or not all(facts & set(either.split("|")) for either in self.conditions):
            return False
        if isinstance(ours, int) and isinstance(theirs, int):
            if (ours ^ theirs) & self.bits == 0:
                return False
            ours, theirs = ours & self.bits, theirs & self.bits
        return matches(self.ours, ours) and matches(self.theirs, theirs)


def parse(text: str) -> list[Entry]:
    entries = []
    for paragraph in text.split("\n\n"):
        lines = [line for line in paragraph.splitlines() if not line.startswith("#")]
        assert not lines or paragraph.startswith("# "), f"no reason is given for: {lines[0]}"
        for line in lines:
            field, ours, theirs, *conditions = shlex.split(line)
            name, _, bits = field.partition("&")
            pattern = "".join(WILDCARDS.get(part, part if part.startswith("[") else re.escape(part)) for part in re.findall(r"\[[^]]*]|.", name))
            entries.append(Entry(line, re.compile(pattern), int(bits, 16) if bits else -1, ours, theirs, conditions))
    return entries


def between(ours: Fields, theirs: Fields) -> list[tuple[str, Value, Value]]:
    pairs = ((name, ours.get(name, 0), theirs.get(name, 0)) for name in sorted(ours.keys() | theirs.keys()))
    return [(name, one, other) for name, one, other in pairs if one != other]


def unexplained(entries: list[Entry], ours: Fields, theirs: Fields, facts: set[str]) -> list[str]:
    """The differences, or those of their bits, that no entry covers: as lines in the table's format."""
    found = []
    for name, one, other in between(ours, theirs):
        left = one ^ other if isinstance(one, int) and isinstance(other, int) else -1
        for entry in entries:
            if entry.covers(name, one, other, facts):
                entry.used = True
                left &= ~entry.bits
        if left != 0:
            found.append(f"{name}{f'&{left:#x}' if left > 0 else ''} {show(one)} {show(other)}")
    return found
