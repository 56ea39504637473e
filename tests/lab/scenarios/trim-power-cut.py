# SPDX-License-Identifier: Apache-2.0
"""All hosts lose their power during a discard. One pool leaks a chunk, and the other keeps a surplus reference to a shared one.
Both pools start again, and so does the VM."""
from __future__ import annotations

from typing import TYPE_CHECKING

from lab.caching.shell_guest import ShellGuest

if TYPE_CHECKING:
    from lab.scenario import Scenario

COVERS = ("storage/lvm",)
FRESH = SPOILS = True
SHARED_MIB, OWN_MIB = 1, 16
KEPT = "dd if=/dev/vda bs=1M skip=4 count=4 iflag=direct 2>/dev/null | md5sum"


def run(s: Scenario) -> None:
    guest = ShellGuest(s, "trims", 32)
    guest.run("dd if=/dev/urandom of=/dev/vda bs=1M count=8 conv=fsync")
    kept = guest.run(KEPT)
    s.cluster.ask("snapshot", "create", guest.name, "shares")
    guest.run(f"dd if=/dev/urandom of=/dev/vda bs=1M seek={OWN_MIB} count=1 conv=fsync")
    # Below DRBD, no flush follows: the pool's last commit is the one during the discard.
    for host, at_mib in zip(guest.pair, (SHARED_MIB, OWN_MIB), strict=True):
        host.run(f"dmsetup table {guest.device}-data | DM_DISABLE_UDEV=1 dmsetup create twin")  # DRBD holds the original
        host.run(f"sleep 3; busybox blkdiscard -o {at_mib << 20} -l 65536 /dev/mapper/twin")
    s.say("power cut: all hosts")
    for host in s.lab.hosts:
        host.power_cut()
    for host in s.lab.hosts:
        host.power_on()
    for host in guest.pair:
        host.wait_ready()
        host.run("until dmsetup status drover-pool-tpool; do sleep 2; done", timeout=90)
    guest.wait_boot()
    s.check_safety(guest.run(KEPT) == kept, "the data beside the discarded range has changed")
    guest.wait_in_sync()
