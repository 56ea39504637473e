# SPDX-License-Identifier: Apache-2.0
"""As bad-sector-link, but the read belongs to a verification that the peer has started, so DRBD also suspends the writes."""
from __future__ import annotations

import importlib
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from lab.scenario import Scenario

link = importlib.import_module("scenarios.bad-sector-link")
COVERS = ("storage/disk",)
FRESH = SPOILS = LONG = True
MEMORY_MIB = link.MEMORY_MIB


def run(s: Scenario) -> None:
    drive = link.prepare(s)
    link.drop.start_writers(drive)
    with link.gate_held(drive):
        link.meet_bad_sector(drive, drive.peer, f"drbdsetup verify 10000 --start={link.PLACE * 2048} --stop={(link.PLACE + 1) * 2048}")
        link.lose_peer(drive)
    link.check_recovery(drive)
