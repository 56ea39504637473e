# SPDX-License-Identifier: Apache-2.0
"""As flush-peer-loss, on pools with 4096-byte sectors."""
from __future__ import annotations

from lab import own_disks, scenario, write_rules

COVERS = ("vmm/virtio/block", "vmm/storage", "storage", "node-agent/storage")
FRESH = SPOILS = True
DISK_CACHE = "writeback"


def run(s: scenario.Scenario) -> None:
    first, second = s.lab.hosts[:2]
    for host in (first, second):
        write_rules.add_4kn_pool(s, host)
    s.cluster.ask("disk", "create", "coarse", own_disks.SIZE, "--on", first.name, "--on", second.name)
    write_rules.lose_peer_during_flush(s, own_disks.create_vm(s, size="coarse"), after_boot=write_rules.DEVICE_4KN)
