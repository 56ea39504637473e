# SPDX-License-Identifier: Apache-2.0
"""A pool on the kernel's NFS server passes the fence test and the conformance suite. An export that squashes root cannot fence,
and takes disks without snapshots."""
from __future__ import annotations

from typing import TYPE_CHECKING

from lab.pools import conformance, nfs

if TYPE_CHECKING:
    from lab.scenario import Scenario

COVERS = ("storage/nfs", "storage/shared", "vmm/chain", "backup")
LONG, FRESH, SPOILS, PATIENT, HOSTS = True, True, True, True, 2


def run(s: Scenario) -> None:
    server = s.lab.hosts[0]
    nfs.add_pool(s, nfs.serve_by_kernel(server))
    s.check("vers=3" in server.run("grep drover-nfs /proc/mounts").out, "the pool is not mounted with NFSv3")
    nfs.add_pool(s, f"{server.address}:{nfs.SQUASHED_EXPORT}", "squashed", fences=False)
    conformance.check(s, "nas")
    conformance.check_without_snapshots(s, "squashed")
    said = server.run(f"drover disk snapshot {conformance.NAME} first", check=False)
    s.check(said.status != 0 and "cannot fence" in said.err, f"a pool without a fence takes a snapshot: {said.err}")
