# SPDX-License-Identifier: Apache-2.0
"""A Ceph pool passes the conformance suite, and a container in it keeps its files through a migration and a rollback."""
from __future__ import annotations

from typing import TYPE_CHECKING

from lab import containers
from lab.pools import ceph, conformance

if TYPE_CHECKING:
    from lab.scenario import Scenario

COVERS = ("storage/ceph", "storage/shared", "backup", "container")
LONG, FRESH, SPOILS, PATIENT, HOSTS = True, True, True, True, 2
NAME = "box"


def before() -> None:
    ceph.before()


def check_container(s: Scenario) -> None:
    host, root = s.lab.hosts[0], containers.busybox_root(f"{s.lab.run.disks}/box", {})
    source = containers.upload(host, containers.archive(root, f"{root}.tar"))
    containers.create(s, host, NAME, source, "--memory", "64M", "--disk", "128M,pool=ceph")
    containers.shell(s, NAME, "echo first > /note; sync")
    s.cluster.ask("snapshot", "create", NAME, "first")
    containers.shell(s, NAME, "echo second > /note")
    s.cluster.ask("vm", "migrate", NAME, timeout=300)
    containers.expect(s, NAME, "cat /note", "second")
    s.cluster.ask("vm", "kill", NAME)
    s.cluster.wait_vm(NAME, lambda _: True, 90, state="stopped")
    s.cluster.ask("snapshot", "rollback", NAME, "first", timeout=300)
    s.cluster.ask("vm", "start", NAME, timeout=300)
    containers.expect(s, NAME, "cat /note", "first")
    s.cluster.remove_vm(NAME, "--disks")


def run(s: Scenario) -> None:
    with ceph.Server(s.lab.run.disks) as server:
        ceph.install_libraries(s)
        ceph.add_pool(s, server)
        check_container(s)
        conformance.check(s, "ceph")
