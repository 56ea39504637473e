# SPDX-License-Identifier: Apache-2.0
"""A backup meets a bad sector on the host without the VM, where no guest reads. It fails, the sector is repaired, and the next one succeeds."""
from __future__ import annotations

from typing import TYPE_CHECKING

from lab import bad_drive, nas

if TYPE_CHECKING:
    from lab.scenario import Scenario

COVERS = ("node-agent/agent/backup", "backup/save")
FRESH = SPOILS = LONG = PATIENT = True
MEMORY_MIB = bad_drive.MEMORY_MIB
PLACE = 40


def run(s: Scenario) -> None:
    drive = bad_drive.BadDrive(s, on_peer_too=True)
    drive.guest.writer.pause_s = 2  # a backup yields to the guest
    nas.serve(drive.third)
    s.cluster.ask("backup", "target", f"nfs://{drive.third.address}/", timeout=200)
    drive.write(PLACE)
    drive.spoil(PLACE, drive.peer)
    said = drive.host.run(["drover", "backup", "run", drive.guest.name], timeout=600, check=False)
    s.check(said.status != 0 and "cannot read the snapshot" in said.err, f"the backup does not meet the bad sector: {said.err}")
    drive.wait("the bad sector is reported", lambda _: bool(drive.events("disk.unreadable")))
    drive.wait_readable(drive.peer, PLACE)
    drive.check_replica_has(drive.peer, PLACE)
    s.cluster.ask("backup", "run", drive.guest.name, timeout=600)
    s.check_no_resets()
