# SPDX-License-Identifier: Apache-2.0
"""A move's new replica is silently damaged, and the source loses its power before the verification. The resync spreads the damage,
but a snapshot keeps the source's data. Then the stopped VM gets a snapshot during the switch of another move, on both hosts."""
from __future__ import annotations

import threading
from typing import TYPE_CHECKING

from lab import own_disks, replica_moves

if TYPE_CHECKING:
    from lab.scenario import Scenario

COVERS = ("node-agent/agent/storage", "node-agent/decide", "consensus")
FRESH = SPOILS = True
SWITCH_HELD_S = 15


def run(s: Scenario) -> None:
    guest = own_disks.create_vm(s, more=replica_moves.FEW_HEARTBEATS)
    replica_moves.calm(s, guest)
    disk, source = own_disks.wait_copies(s, guest, 60), guest.host
    device = f"/dev/mapper/drover-{disk['uid']}-data"
    read = f"dd if={device} bs=1M skip={replica_moves.FREE_MIB} count={replica_moves.FREE_SIZE_MIB} iflag=direct status=none | md5sum"
    note = f"/var/lib/drover/disks/drover-{disk['uid']}.compared"
    source.run(f"mkdir {note}; sync -f {note}")  # no verification starts without its note
    replica_moves.fill(source, disk["uid"])
    good = source.run(read).out
    move = replica_moves.Move(s, guest)
    move.wait(("done",), 180)

    s.say(f"the replica on {move.new.name} is damaged, and {source.name} loses its power")
    move.new.run(f"dd if=/dev/urandom of={device} bs=1M seek={replica_moves.FREE_MIB} count=1 oflag=direct status=none")
    guest.writer.stop()
    s.guests.remove(guest)
    s.cluster.prefer(move.old)
    source.power_cut()
    s.cluster.wait_vm(guest.name, lambda vm: vm["host"] == move.new.name, 120)
    source.power_on()
    s.cluster.ask("vm", "kill", guest.name)
    source.wait_ready()
    source.run(f"rmdir {note}")
    replica_moves.wait_settled(s, guest, 180)
    s.check(source.run(read).out != good, "the resync has not spread the damage")
    s.check_safety(replica_moves.snapshot_sum(source) == good, "no snapshot has the source's data")
    s.check("disk.source_saved" in [event["kind"] for event in s.cluster.events()], "no event names the snapshot")

    s.say("the stopped VM gets a snapshot during a switch")
    replica_moves.route_resync(move.new, move.old, "add")
    s.cluster.ask("disk", "move", disk["name"], "--from", source.name, "--to", move.old.name, "--yes")
    own_disks.wait(s, disk["name"], "no switch", lambda found: replica_moves.states(found).get(move.old.name) == "filling", 180)
    threading.Timer(SWITCH_HELD_S, replica_moves.route_resync, (move.new, move.old, "del")).start()
    s.cluster.ask("vm", "snapshot", guest.name, "--name", "switch")
    snapshot = s.cluster.read(f"/vms/{guest.name}/snapshots/switch")
    s.check(len(snapshot["hosts"]) == 2, f"the snapshot is not on both hosts: {snapshot}")
