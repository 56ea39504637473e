# SPDX-License-Identifier: Apache-2.0
"""A drive with a bad sector is removed from its pool. The move fails and changes no data; without the bad sector, it succeeds.

A move is also undone if a sector fails meanwhile, or if it loses its droverd."""
from __future__ import annotations

import time
from typing import TYPE_CHECKING

from lab import bad_drive, dying_disk, own_disks, replica_moves

if TYPE_CHECKING:
    from lab.host import Host
    from lab.scenario import Scenario

COVERS = ("storage/lvm",)
FRESH = SPOILS = LONG = True
MEMORY_MIB = bad_drive.MEMORY_MIB
PLACE = 40
FREE_SECTOR = 200000  # far from the guest's data, which it could misread for a moment (known-issues.md)
SETTINGS = bad_drive.drive.SETTINGS
THROTTLE = "/sys/module/dm_mirror/parameters/raid1_resync_throttle"
AWAIT_NO_MIRROR = "while dmsetup ls | grep -q pvmove; do sleep 0.5; done"


def await_removal(s: Scenario, host: Host) -> str:
    """Returns why it has failed, if it has."""
    end = time.monotonic() + 300
    while (found := s.cluster.read(f"/nodes/{host.name}/storage"))["emptying"]:
        s.check(time.monotonic() < end, f"the removal does not end: {found}")
        time.sleep(1)
    host.run(f"{AWAIT_NO_MIRROR}; echo 0 > {SETTINGS}/opts", timeout=120)
    return found["not_emptied"]


def remove(s: Scenario, host: Host, device: str) -> str:
    host.run(["drover", "storage", "remove", host.name, device], timeout=300, check=False)
    return await_removal(s, host)


def during_move(host: Host, device: str, commands: str) -> None:
    host.run(f"""echo 1 > {THROTTLE}; drover storage remove {host.name} {device} >/dev/null 2>&1 &
        until dmsetup table drover-pvmove0 2>/dev/null | grep -q mirror; do sleep 0.5; done
        vgs --config 'devices{{{own_disks.LVM_FILTER}}}' >/dev/null  # waits for the setup
        {commands}; echo 100 > {THROTTLE}""", timeout=180)


def run(s: Scenario) -> None:
    drive = bad_drive.BadDrive(s)
    host = drive.host
    old = "/dev/" + host.run(f"ls {SETTINGS}/adapter0/host*/target*/*/block").out.strip()
    drive.write(PLACE)
    s.cluster.ask("storage", "add", host.name, dying_disk.NEW[0])
    drive.spoil(PLACE)
    said = remove(s, host, old)
    drive.check_replica_has(host, PLACE)
    s.check("has a bad sector" in said, f"the removal does not fail clearly: {said}")

    s.say("a sector fails during the move")
    host.run("modprobe dm_mirror")
    during_move(host, old, f"echo {FREE_SECTOR} > /sys/module/scsi_debug/parameters/medium_error_start; echo 2 > {SETTINGS}/opts")
    said = await_removal(s, host)
    s.check("a device failed a request" in said, f"the move does not fail clearly: {said}")

    s.say("the move loses its droverd")
    during_move(host, old, f"pkill -KILL -x drover-disk; pkill -KILL -x pvmove; systemctl restart droverd; {AWAIT_NO_MIRROR}")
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
