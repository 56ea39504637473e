# SPDX-License-Identifier: Apache-2.0
"""A read meets a bad sector on the VM's host while there is no quorum, and the disk is written.

The read waits beyond the gate's limit, also across a restart of droverd, and the writes continue on both replicas.
A later read error is still noticed."""
from __future__ import annotations

import importlib
import time
from typing import TYPE_CHECKING

from lab import bad_drive, replica_moves

if TYPE_CHECKING:
    from lab.scenario import Scenario

drop = importlib.import_module("scenarios.bad-sector-drop")
COVERS = ("storage/disk", "node-agent/storage", "node-agent/agent/storage")
FRESH = SPOILS = LONG = True
MEMORY_MIB = drop.MEMORY_MIB
GATE_LIMIT_S, JOB_S = 20, 45


def check_waits(drive: bad_drive.BadDrive, seconds: int) -> None:
    time.sleep(seconds)
    drive.s.check_safety("-> Failed" not in drive.host.run("dmesg").out, "the replica was detached without a quorum")
    drive.host.run('before=$(cat /run/round-0); until [ "$(cat /run/round-0)" -gt $before ]; do sleep 0.2; done', timeout=60)


def run(s: Scenario) -> None:
    drive = bad_drive.BadDrive(s)
    owner, others = drive.host, (drive.peer, drive.third)
    drive.write(drop.PLACE)
    drive.write(drop.PLACE + 1)
    drive.spoil(drop.PLACE)
    drop.start_writers(drive)
    for host in others:
        host.run("systemctl stop droverd", timeout=120)
    drive.start_read(drop.PLACE)
    check_waits(drive, GATE_LIMIT_S + 5)
    s.check("reads wait for a quorum" in owner.run("journalctl -u droverd").out, "the journal does not say why the reads wait")
    owner.run("systemctl restart droverd", timeout=120)
    check_waits(drive, JOB_S + GATE_LIMIT_S + 5)

    for host in others:
        host.run("systemctl start droverd", timeout=120)
    said = owner.run("until [ -s /run/read ]; do sleep 0.1; done; head -n 1 /run/read", timeout=90).out
    s.check_safety(said == f"{drop.PLACE}\n", f"the read returns {said!r}")
    s.check("passes before the log has it" not in owner.run("dmesg").out, "the gate opened at its limit")
    drive.wait_readable(owner, drop.PLACE)
    drive.wait_states({owner: "current", drive.peer: "current"})
    drive.spoil(drop.PLACE + 1)
    drive.check_guest_reads(drop.PLACE + 1)
    drive.wait_readable(owner, drop.PLACE + 1)
    drive.wait_states({owner: "current", drive.peer: "current"})
    drop.end_writers(drive)
    s.check(drive.guest.writer.wait_count(4, 60), "the VM takes no records")
    replica_moves.check_records(s, drive.guest)
    s.check_no_resets()
