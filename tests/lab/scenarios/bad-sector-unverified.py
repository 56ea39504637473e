# SPDX-License-Identifier: Apache-2.0
"""A move's source dies before the verification, and the new replica has a bad sector that nobody has met. The rebuild needs the host of
the old replica, which has the only good version. It stays until that block is recovered and the new replica has been read in full."""
from __future__ import annotations

import os
from typing import TYPE_CHECKING

from lab import own_disks, replica_moves
from lab.replica_moves import chaos_sector

if TYPE_CHECKING:
    from lab.scenario import Scenario

COVERS = ("node-agent/agent/storage", "node-agent/decide", "standby", "consensus")
FRESH = SPOILS = True


def run(s: Scenario) -> None:
    guest = own_disks.create_vm(s, more=replica_moves.FEW_HEARTBEATS)
    replica_moves.calm(s, guest)
    disk, source, data = own_disks.wait_copies(s, guest, 60), guest.host, os.urandom(chaos_sector.BLOCK)
    name, device, block = disk["name"], f"/dev/mapper/drover-{disk['uid']}", chaos_sector.OFFSET // len(data)
    source.run(f"mkdir /var/lib/drover/disks/drover-{disk['uid']}.compared")  # no verification starts without its note
    source.run(f"dd of={device} bs={len(data)} seek={block} iflag=fullblock oflag=direct,dsync", stdin=data)
    move = replica_moves.Move(s, guest)
    move.wait(("done",), 180)
    chaos_sector.spoil(s, move.new, data)
    s.cluster.ask("cluster", "set", "heal-after", "1")
    s.cluster.prefer(move.old)
    source.power_cut()

    found = own_disks.wait(s, name, "the bad sector is not found",
                           lambda disk: any(lost["state"] != "marking" for lost in disk["lost_blocks"]), 240)
    s.say(move.old.run(["drover", "disk", "show", name]).out + move.old.run(["drover", "status"], check=False).out)
    s.check_safety(replica_moves.states(found).get(move.old.name) == "kept", f"the only good replica is gone: {found}")
    s.cluster.ask("disk", "recover-blocks", name, "--from", move.old.name, "--yes")
    own_disks.wait(s, name, "the disk is not rebuilt", lambda disk: set(replica_moves.in_sync(disk)) == {move.old.name, move.new.name}, 240)
    for host in (move.old, move.new):
        said = host.run(f"dd if={device}-data bs={len(data)} skip={block} count=1 iflag=direct status=none | od -An -v -tx1")
        s.check_safety(bytes.fromhex(said.out) == data, f"{host.name} has other data in the block")
    s.check(guest.writer.wait_count(4, 60), "the VM takes no records")
    replica_moves.check_records(s, guest)
