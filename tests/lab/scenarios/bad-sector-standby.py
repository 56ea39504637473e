# SPDX-License-Identifier: Apache-2.0
"""A DR transfer meets a bad sector that no guest reads. The sector is repaired, and the recovery point arrives with its data."""
from __future__ import annotations

from typing import TYPE_CHECKING

from lab import bad_drive, sites

if TYPE_CHECKING:
    from lab.scenario import Scenario

COVERS = ("node-agent/agent/standby", "standby/send.c")
CLUSTER = False
FRESH = SPOILS = LONG = True
HOSTS = 3
MEMORY_MIB = bad_drive.MEMORY_MIB
PLACE = 40


def run(s: Scenario) -> None:
    two = sites.Sites(s)
    drive = bad_drive.BadDrive(s)
    drive.write(PLACE)
    wanted = drive.host.run(f"dd if={drive.device} bs=1M skip={PLACE} count=1 iflag=direct status=none | md5sum").out
    drive.spoil(PLACE)
    two.follow(two.token(), "--unencrypted")
    drive.wait("the bad sector is reported", lambda _: bool(drive.events("disk.unreadable")))
    version = two.first_copy(drive.guest.name)["versions"][-1]
    s.check_safety(two.sum_of(version, PLACE, PLACE + 1) == wanted, "the recovery point lacks the block's data")
    drive.check_guest_reads(PLACE)
    drive.wait_states({drive.host: "current", drive.peer: "current"})
    s.check_no_resets()
    two.end()
