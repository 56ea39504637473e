# SPDX-License-Identifier: Apache-2.0
"""The peer of a replicated disk loses power while the VM's own host is still flushing. DRBD never completes a flush that
ends while it holds writes back. The guest must continue, and the replicas must be equal after the resync."""
from __future__ import annotations

from lab import own_disks, scenario, write_rules

COVERS = ("vmm/virtio/block", "vmm/storage", "storage", "node-agent/storage")
SPOILS = True
DISK_CACHE = "writeback"


def run(s: scenario.Scenario) -> None:
    write_rules.lose_peer_during_flush(s, own_disks.create_vm(s))
