# SPDX-License-Identifier: Apache-2.0
"""Reads the file core-list: the pieces and cases that the check runs for every commit."""
import os
from dataclasses import dataclass, field

PATH = os.path.join(os.path.dirname(os.path.abspath(__file__)), "core-list")


class Invalid(Exception):
    """The list is malformed, or it names a piece that does not exist."""


@dataclass
class Core:
    pieces: set[str] = field(default_factory=set)  # these run whole
    cases: dict[str, dict[str, float]] = field(default_factory=dict)  # suite -> case -> seconds


def read(path: str = PATH) -> Core:
    found = Core()
    with open(path, encoding="utf-8") as file:
        for number, line in enumerate(file, 1):
            if line.startswith("#") or not line.strip():
                continue
            piece, *rest = (word.strip() for word in line.split("|"))
            if not rest:
                found.pieces.add(piece)
                continue
            try:
                case, seconds = rest
                found.cases.setdefault(piece, {})[case] = float(seconds)
            except ValueError:
                raise Invalid(f"{path}:{number}: write 'PIECE' or 'SUITE | CASE | SECONDS'") from None
    return found
