# SPDX-License-Identifier: Apache-2.0
"""As bad-sector-drop, but the gate also holds the reads of a verification, which outlast the link."""
from __future__ import annotations

import importlib
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from lab.scenario import Scenario

drop = importlib.import_module("scenarios.bad-sector-drop")
COVERS = ("storage/disk",)
FRESH = SPOILS = LONG = True
MEMORY_MIB = drop.MEMORY_MIB


def run(s: Scenario) -> None:
    drop.run(s, verifies=True)
