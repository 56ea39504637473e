# SPDX-License-Identifier: Apache-2.0
"""A drive with a bad sector is removed from its pool. The move fails and changes no data; without the bad sector, it succeeds.

A move that loses its droverd is undone."""
from __future__ import annotations

import time
from typing import TYPE_CHECKING

from lab import bad_drive, dying_disk, replica_moves

if TYPE_CHECKING:
    from lab.host import Host
    from lab.scenario import Scenario

COVERS = ("storage/lvm",)
FRESH = SPOILS = LONG = True
MEMORY_MIB = bad_drive.MEMORY_MIB
PLACE = 40
SETTINGS = bad_drive.drive.SETTINGS
THROTTLE = "/sys/module/dm_mirror/parameters/raid1_resync_throttle"
AWAIT_NO_MIRROR = "while dmsetup ls | grep -q pvmove; do sleep 0.5; done"


def remove(s: Scenario, host: Host, device: str) -> str:
    """Returns why it has failed, if it has."""
    host.run(["drover", "storage", "remove", host.name, device], timeout=300, check=False)
    end = time.monotonic() + 240
    while (found := s.cluster.read(f"/nodes/{host.name}/storage"))["emptying"]:
        s.check(time.monotonic() < end, f"the removal does not end: {found}")
        time.sleep(1)
    return found["not_emptied"]


def interrupt_move(host: Host, device: str) -> None:
    host.run(f"""echo 1 > {THROTTLE}; drover storage remove {host.name} {device} >/dev/null 2>&1 &
        until dmsetup status drover-pvmove0 2>/dev/null | grep -q ' AA '; do sleep 0.2; done; sleep 3
        pkill -KILL -x drover-disk; pkill -KILL -x pvmove
        systemctl restart droverd; {AWAIT_NO_MIRROR}; echo 100 > {THROTTLE}""", timeout=120)


def run(s: Scenario) -> None:
    drive = bad_drive.BadDrive(s)
    host = drive.host
    old = "/dev/" + host.run(f"ls {SETTINGS}/adapter0/host*/target*/*/block").out.strip()
    drive.write(PLACE)
    s.cluster.ask("storage", "add", host.name, dying_disk.NEW[0])
    drive.spoil(PLACE)
    said = remove(s, host, old)
    host.run(f"{AWAIT_NO_MIRROR}; echo 0 > {SETTINGS}/opts", timeout=120)
    drive.check_replica_has(host, PLACE)
    s.check("a device failed a request" in said, f"the removal does not fail clearly: {said}")

    interrupt_move(host, old)
    s.cluster.wait_nodes_up()
    drive.wait_states({host: "current", drive.peer: "current"})
    said = remove(s, host, old)
    s.check(not said, f"the removal fails: {said}")
    s.check(not host.run(f"ls /sys/block/{old.removeprefix('/dev/')}/holders").out, f"{old} is still in use")
    drive.check_replica_has(host, PLACE)
    drive.check_guest_reads(PLACE)
    drive.wait_states({host: "current", drive.peer: "current"})
    replica_moves.check_records(s, drive.guest)
    s.check_no_resets()
