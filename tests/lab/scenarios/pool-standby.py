# SPDX-License-Identifier: Apache-2.0
"""A VM in a Ceph pool is replicated to a DR site, also across a rollback, and is switched over and back with all its data.
The primary site has no storage of its own."""
from __future__ import annotations

from typing import TYPE_CHECKING

from lab import sites
from lab.pools import ceph, conformance

if TYPE_CHECKING:
    from lab.scenario import Scenario

COVERS = ("standby", "storage/ceph")
CLUSTER = False
LONG, SPOILS, PATIENT, HOSTS = True, True, True, 2


def before() -> None:
    ceph.before()


def run(s: Scenario) -> None:
    with ceph.Server(s.lab.run.disks) as server:
        s.lab.hosts[0].run("echo 'no-disks = yes' >> /etc/drover/droverd.conf && systemctl restart droverd")
        two = sites.Sites(s)
        ceph.install_libraries(s)
        ceph.add_pool(s, server)
        two.follow(two.token(), "--unencrypted")
        conformance.check_disaster_recovery(two, "ceph")
        two.until("the received recovery points are removed", lambda: "point" not in server.run("rbd", "ls", ceph.POOL), 180)
        two.end()
