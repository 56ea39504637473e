# SPDX-License-Identifier: Apache-2.0
"""As bad-sector-link, but DRBD sees the read error before it misses the peer. The writes that wait for the peer end after the attach."""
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
    owner, drop = drive.host, link.drop
    link.pause_resync(drive)
    for writer in range(drop.WRITERS):  # so that they need no new extent of the activity log
        drive.write(drop.WRITTEN + writer)
    with link.gate_held(drive):
        link.meet_bad_sector(drive, owner, "drbdsetup resume-sync 10000")
        # The peer acknowledges none of these writes: one without its barrier would crash the attach (known-issues.md).
        drive.peer.run(f"dmsetup suspend {drive.device}-data")
        drop.start_writers(drive)
        owner.run(f"""until grep -qE ' ap:([4-9]|[0-9][0-9])' /proc/drbd; do sleep 0.1; done
            {link.block(drive)}; dmsetup message {drive.device}-gate 0 fail_if_no_path
            until grep -q cs:WFConnection /proc/drbd; do sleep 0.1; done""")
        drive.peer.run(f"dmsetup resume {drive.device}-data")
        s.check(" pe:0 " not in owner.run("cat /proc/drbd").out, "no write waits for the peer")
    link.check_recovery(drive)
