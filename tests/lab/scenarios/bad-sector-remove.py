# SPDX-License-Identifier: Apache-2.0
"""A drive with a bad sector is removed from its pool. The move fails and changes no data; without the bad sector, it succeeds.

A move is also undone if a sector fails meanwhile, or if it loses its droverd."""
from __future__ import annotations

import time
from typing import TYPE_CHECKING

from lab import bad_drive, dying_disk, replica_moves, sites

if TYPE_CHECKING:
    from lab.host import Host
    from lab.scenario import Scenario

COVERS = ("storage/lvm",)
FRESH = SPOILS = LONG = True
MEMORY_MIB = bad_drive.MEMORY_MIB
PLACE = 40
FREE_SECTOR = 200000  # far from the guest's data, which it could misread for a moment (known-issues.md)
SETTINGS = bad_drive.drive.SETTINGS
AWAIT_NO_MIRROR = "while dmsetup ls | grep -q pvmove; do sleep 0.5; done"
# As after a power failure at the end of a move.
LEAVE_MIRROR = f"""set -e
lvcreate -q {sites.LVM} --type error -L 8M -an -Zn -n leftover drover
vgcfgbackup {sites.LVM} -f /run/group drover
sed -i '/leftover {{/,/status/{{s/leftover/pvmove0/; s/, "VISIBLE"//}}' /run/group
vgcfgrestore -y --force {sites.LVM} -f /run/group drover
"""
# Else a move of several hours would never end beside scheduled snapshots.
SNAPSHOT_KEEPS_PROGRESS = """copied() { dmsetup status drover-pvmove0 | grep -o '[0-9]*/' | tr -d /; }
until [ $(copied) -ge 5 ]; do sleep 0.5; done
drover vm snapshot own >/dev/null & snapshot=$!
while kill -0 $snapshot 2>/dev/null; do [ $(copied) -ge 5 ] || { echo 'the snapshot has restarted the move' >&2; exit 1; }; sleep 0.2; done
wait $snapshot || exit"""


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


def run(s: Scenario) -> None:
    drive = bad_drive.BadDrive(s)
    host = drive.host
    old = "/dev/" + host.run(f"ls {SETTINGS}/adapter0/host*/target*/*/block").out.strip()
    drive.write(PLACE)
    said = remove(s, host, old)
    s.check("too little free space" in said, f"the removal of the only device does not fail clearly: {said}")
    s.cluster.ask("storage", "add", host.name, dying_disk.NEW[0])
    drive.spoil(PLACE)
    said = remove(s, host, old)
    drive.check_replica_has(host, PLACE)
    s.check("has a bad sector" in said, f"the removal does not fail clearly: {said}")

    s.say("a sector fails during the move")
    host.run(LEAVE_MIRROR, timeout=120)
    dying_disk.during_move(host, old, f"echo {FREE_SECTOR} > /sys/module/scsi_debug/parameters/medium_error_start; echo 2 > {SETTINGS}/opts")
    said = await_removal(s, host)
    s.check("a device failed a request" in said, f"the move does not fail clearly: {said}")

    s.say("the move continues through a snapshot, and then loses its droverd")
    dying_disk.during_move(host, old, f"{SNAPSHOT_KEEPS_PROGRESS}; pkill -KILL -x drover-disk; pkill -KILL -x pvmove; systemctl restart droverd; {AWAIT_NO_MIRROR}")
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
