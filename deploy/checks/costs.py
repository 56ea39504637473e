# SPDX-License-Identifier: Apache-2.0
"""The recorded costs of the check's pieces: a table of seconds, in emulated hosts and with hardware virtualization."""
import os
from collections.abc import Mapping

PATH = os.path.join(os.path.dirname(os.path.abspath(__file__)), "costs")
COLUMNS = ("emulated", "kvm")
HEAD = """# Seconds that each piece of deploy/check takes on two processors that have nothing else to do, in emulated hosts and with
# hardware virtualization. '~': estimated. '-': not measured; the emulated figure stands in. 'deploy/check --all --renew-costs'
# measures anew. The builds and the linter count with empty caches.
"""


def read(path: str = PATH) -> dict[str, dict[str, str]]:
    """column -> piece -> figure"""
    found: dict[str, dict[str, str]] = {column: {} for column in COLUMNS}
    with open(path, encoding="utf-8") as file:
        for line in file:
            if line.startswith("#") or not line.strip():
                continue
            name, *figures = line.rstrip("\n").split("\t")
            for column, figure in zip(COLUMNS, figures, strict=True):
                if figure != "-":
                    found[column][name] = figure
    return found


def of(column: str, path: str = PATH) -> dict[str, float]:
    """Of one kind of machine; what was not measured there is taken from the slower one."""
    table = read(path)
    return {name: float(figure.lstrip("~")) for name, figure in {**table["emulated"], **table[column]}.items()}


def renew(column: str, measured: Mapping[str, float], pieces: set[str], path: str = PATH) -> None:
    """Writes what was measured; lines of pieces that no longer exist go."""
    table = read(path)
    table[column].update((name, f"{seconds:.0f}") for name, seconds in measured.items())
    names = sorted((set(table["emulated"]) | set(table["kvm"])) & pieces)
    with open(path, "w", encoding="utf-8") as file:
        file.write(HEAD)
        for name in names:
            file.write("\t".join([name, *(table[column].get(name, "-") for column in COLUMNS)]) + "\n")
