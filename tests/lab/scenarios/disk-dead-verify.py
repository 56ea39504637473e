# SPDX-License-Identifier: Apache-2.0
"""A device dies during a verification, and the healthy host is told to end the link while DRBD detaches the other replica."""
from __future__ import annotations

import time
from typing import TYPE_CHECKING

from lab import dying_disk, own_disks, settings

if TYPE_CHECKING:
    from lab.scenario import Scenario

COVERS = ("storage",)
FRESH = SPOILS = True


def run(s: Scenario) -> None:
    victim, other = s.lab.hosts[:2]
    try:
        s.cluster.ask("storage", "add", victim.name, dying_disk.create(victim))
        s.cluster.ask("disk", "create", "data", "32M", "--on", victim.name, "--on", other.name)
        own_disks.wait(s, "data", "its replicas are not in sync", lambda disk: [copy["state"] for copy in disk["copies"]] == ["current"] * 2, 120)
        uid = s.cluster.read("/disks/data")["uid"]
        # Only allocated blocks are read from the device. After an import, the other host would let the writer disconnect first.
        victim.run(f"dd if=/dev/zero of=/dev/mapper/drover-{uid}-data bs=1M count=32 oflag=direct conv=fsync", timeout=120)
        dying_disk.die(victim)
        s.cluster.ask("disk", "verify", "data")
        dying_disk.slow_helper_after_backlog(s, victim)
        victim.run(f"dmsetup message drover-{uid}-low 0 fail_if_no_path")  # as droverd does for a replica that the log has dropped
        s.cluster.ask("disk", "delete", "data")
        end = time.monotonic() + 60 * settings.slack()
        while any(link in other.run("cat /proc/drbd").out for link in ("cs:Verify", "cs:Connected")):
            s.check(time.monotonic() < end, "the link does not end")
            time.sleep(0.5)
        dying_disk.check_drbd_survived(s, victim)
        s.check_no_resets()
    finally:
        dying_disk.wipe(s.lab)
