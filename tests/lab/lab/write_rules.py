# SPDX-License-Identifier: Apache-2.0
"""Checks of the rules for writers of replicated disks (base/replica/replicated_device.h), and pools with 4096-byte sectors."""
from __future__ import annotations

import re
import time
from typing import TYPE_CHECKING

from . import caching, own_disks

if TYPE_CHECKING:
    from .host import Host
    from .scenario import Guest, Scenario

REACH_S = 1.5  # for the guest to reach its next flush
# On the host's own disk, whose flushes the lab can hold. The offset hides the loop device from LVM.
DEVICE_4KN = """set -e
modprobe -a loop dm_mod
truncate -s 3001M /var/lib/drover/device
sync /var/lib/drover
loop=$(losetup --find --show --direct-io=on --sector-size 4096 /var/lib/drover/device)
DM_DISABLE_UDEV=1 dmsetup create below --table "0 6144000 linear $loop 2048"
"""
EVENT = "/sys/kernel/tracing/events/block/block_bio_queue"
# DRBD has major 147.
TRACE = f"""set -e
mountpoint -q /sys/kernel/tracing || mount -t tracefs none /sys/kernel/tracing
: > /sys/kernel/tracing/trace
echo 'dev >= {147 << 20} && dev < {148 << 20}' > {EVENT}/filter
echo 1 > {EVENT}/enable
"""


def add_4kn_pool(s: Scenario, host: Host) -> None:
    """After a power cut, the host needs DEVICE_4KN again."""
    host.run(DEVICE_4KN)
    s.cluster.ask("storage", "add", host.name, "/dev/mapper/below")


def check_requests(s: Scenario, guest: Guest) -> None:
    """The guest writes single sectors and flushes. DRBD must get whole blocks with FUA, and no flush."""
    host = guest.host
    host.run(TRACE)
    s.check(guest.writer.wait_count(20, 60), "the guest does not write")
    trace = host.run(f"echo 0 > {EVENT}/enable; cat /sys/kernel/tracing/trace").out
    requests = re.findall(r"block_bio_queue: \S+ (\w+) (\d+) \+ (\d+)", trace)
    # A leading F is a flush, and an F after the W is FUA.
    wrong = [(kind, first, count) for kind, first, count in requests
             if not kind.startswith(("R", "WF")) or int(first) % 8 != 0 or int(count) % 8 != 0]
    s.check(not wrong, f"DRBD on {host.name} gets flushes, writes without FUA, or partial blocks: {wrong[:5]}")
    writes = sum(kind.startswith("W") for kind, _, _ in requests)
    s.check(writes > 0, f"no write was traced on {host.name}")
    s.figure(f"fua_writes_{host.name}", writes)


def lose_peer_during_flush(s: Scenario, guest: Guest, after_boot: str = "true") -> None:
    """The guest must continue, and the replicas must be equal after the resync. The returning peer runs `after_boot`."""
    own = guest.host
    peer = own_disks.peer_of(s, own_disks.wait_copies(s, guest, 60), own)
    caching.check_enabled(s, guest.name)
    check_requests(s, guest)
    s.say(f"{own.name}'s disk completes no flush; power cut: {peer.name}")
    # Started first, since a host whose disk is held may not start programs quickly.
    suspended = own.spawn("echo ready; until grep -q ' C s' /proc/drbd; do sleep 0.05; done; echo suspended")
    output = suspended.chunks(60)
    next(output)
    with own_disks.flushes_held(own):
        time.sleep(REACH_S)
        peer.power_cut()
        s.check(b"suspended" in b"".join(data for _, data in output), "DRBD does not hold writes back")
    began = time.monotonic()
    own_disks.wait_copies(s, guest, 60, ("behind", "current"))
    s.check(guest.writer.wait_count(20, 15), "the guest's flush does not end")
    s.figure("flush_to_records_s", time.monotonic() - began)

    peer.power_on()
    peer.wait_ready()
    peer.run(after_boot)
    s.cluster.wait_nodes_up(60 + 4 * s.lease_s)
    own_disks.check_copies(s, guest)
    s.check_no_resets()
