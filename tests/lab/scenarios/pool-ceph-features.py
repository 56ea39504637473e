# SPDX-License-Identifier: Apache-2.0
"""A Ceph pool passes the conformance suite."""
from __future__ import annotations

from typing import TYPE_CHECKING

from lab.pools import ceph, conformance

if TYPE_CHECKING:
    from lab.scenario import Scenario

COVERS = ("storage/ceph", "storage/shared", "backup")
LONG, FRESH, SPOILS, PATIENT, HOSTS = True, True, True, True, 2


def before() -> None:
    ceph.before()


def run(s: Scenario) -> None:
    with ceph.Server(s.lab.run.disks) as server:
        ceph.install_libraries(s)
        ceph.add_pool(s, server)
        conformance.check(s, "ceph")
