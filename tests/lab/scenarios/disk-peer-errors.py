# SPDX-License-Identifier: Apache-2.0
"""The device below a VM's second replica returns errors. Its host reports that replica as out of date, so the guest's writes do not
wait for DRBD's timeout. The replica is then rebuilt on the third host."""
from __future__ import annotations

import itertools
import time
from typing import TYPE_CHECKING

from lab import dying_disk, own_disks, replica_moves

if TYPE_CHECKING:
    from lab.scenario import Scenario

COVERS = ("storage", "node-agent/storage", "node-agent/decide")
FRESH = SPOILS = True


def run(s: Scenario) -> None:
    try:
        dying_disk.give(s)
        guest = own_disks.create_vm(s, more=replica_moves.FEW_HEARTBEATS)
        replica_moves.calm(s, guest)
        guest.writer.patience_s = 120
        peer = own_disks.peer_of(s, own_disks.wait_copies(s, guest, 60), guest.host)
        s.say(f"the disk of {peer.name} dies")
        began = time.monotonic()
        dying_disk.die(peer)
        replica_moves.fill(guest.host, own_disks.disk(s, guest)["uid"], 1)  # only an allocation is certain to reach the first device
        disk = own_disks.wait_copies(s, guest, 60, ("behind", "current"))
        s.check(guest.writer.wait_count(10, 60), "the VM takes no records")
        times = [began, *(at for at in guest.writer.answer_times if at > began)]
        longest_s = max(b - a for a, b in itertools.pairwise(times))
        s.figure("longest_write_s", longest_s)
        s.say(f"writes waited for {longest_s:.1f} s")
        s.check(any("returns errors" in copy["why"] for copy in disk["copies"]),
                f"the peer did not report itself: {disk['copies']}\n{replica_moves.describe(s)}")
        s.check("ko-count" not in guest.host.run("dmesg").out, f"DRBD timed out\n{replica_moves.describe(s)}")

        replica_moves.fill(guest.host, disk["uid"])
        replica_moves.Move(s, guest).wait(("done",), 180)
        replica_moves.check_records(s, guest)
        s.check_no_resets()
        guest.writer.stop()
        s.guests.remove(guest)
    finally:
        dying_disk.wipe(s.lab)
