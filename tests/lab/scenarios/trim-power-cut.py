# SPDX-License-Identifier: Apache-2.0
"""All hosts lose their power during a discard. One pool leaks a chunk, and the other keeps a surplus reference to a shared one.
Both pools start again, and so does the VM."""
from __future__ import annotations

from typing import TYPE_CHECKING

from lab import image, old_pool
from lab.caching.shell_guest import ShellGuest

if TYPE_CHECKING:
    from lab.scenario import Scenario

COVERS = ("storage/lvm",)
FRESH = SPOILS = True
SHARED_MIB, OWN_MIB = 1, 16
KEPT = "dd if=/dev/vda bs=1M skip=4 count=4 iflag=direct 2>/dev/null | md5sum"
# Below DRBD and without droverd, no flush follows, so the pool's last commit can be one during the discard.
# The kernel commits a change within two seconds, and then nothing for one second.
DISCARD = """set -e
export DM_DISABLE_UDEV=1
systemctl stop droverd
lvchange -q {ours} --discards passdown drover/pool # as on a device: the lab's pool is in a file
dmsetup table {device}-data | dmsetup create twin
for chunk in 0 1 2 3 4 5 6 7; do
    sleep 3.5
    busybox blkdiscard -o $(({offset} + chunk * 65536)) -l 65536 /dev/mapper/twin
    dd if=/dev/mapper/drover-pool_tmeta of=/tmp/metadata bs=1M iflag=direct status=none
    loop=$(losetup --find --show /tmp/metadata) # Debian 12's thin_check needs direct I/O
    thin_check $loop 2>&1 || break
    losetup --detach $loop
done
dmsetup suspend --noflush --nolockfs drover-pool_tmeta
"""


def run(s: Scenario) -> None:
    guest = ShellGuest(s, "trims", 32)
    guest.run("dd if=/dev/urandom of=/dev/vda bs=1M count=8 conv=fsync")
    kept = guest.run(KEPT)
    s.cluster.ask("snapshot", "create", guest.name, "shares")
    guest.run(f"dd if=/dev/urandom of=/dev/vda bs=1M seek={OWN_MIB} count=1 conv=fsync")
    for host, at_mib, finding in zip(guest.pair, (SHARED_MIB, OWN_MIB), ("Bad reference count", "have leaked"), strict=True):
        said = host.run(DISCARD.format(ours=old_pool.OURS, device=guest.device, offset=at_mib << 20), timeout=90).out
        s.check(finding in said or image.host_release() == "bookworm", f"thin_check accepts the pool, so this run shows nothing: {said}")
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
