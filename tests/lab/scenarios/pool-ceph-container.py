# SPDX-License-Identifier: Apache-2.0
"""A container in a Ceph pool grows, and keeps its files through a migration, a rollback and a restore.
Imports and restores leave the pool's reserve alone. The first of three monitors hangs throughout."""
from __future__ import annotations

import time
from typing import TYPE_CHECKING

from lab import containers, own_disks, settings
from lab.pools import ceph, conformance

if TYPE_CHECKING:
    from lab.scenario import Scenario

COVERS = ("storage/ceph", "storage/shared", "backup", "container")
LONG, FRESH, SPOILS, PATIENT, HOSTS = True, True, True, True, 2
NAME = "box"


def before() -> None:
    ceph.before()


def kill(s: Scenario) -> None:
    s.cluster.ask("vm", "kill", NAME)
    s.cluster.wait_vm(NAME, lambda _: True, 90, state="stopped")


def check_container(s: Scenario) -> None:
    host, root = s.lab.hosts[0], containers.busybox_root(f"{s.lab.run.disks}/box", {})
    source = containers.upload(host, containers.archive(root, f"{root}.tar"))
    containers.create(s, host, NAME, source, "--memory", "64M", "--disk", "128M,pool=ceph")
    containers.shell(s, NAME, "echo first > /note; sync")
    s.cluster.ask("snapshot", "create", NAME, "first")
    containers.shell(s, NAME, "echo second > /note")
    s.cluster.ask("vm", "migrate", NAME, timeout=300)
    containers.expect(s, NAME, "cat /note", "second")
    s.cluster.ask("disk", "resize", NAME, "256M")
    containers.expect(s, NAME, "df -Pm / | awk 'END { print ($2 > 200) }'", "1", 60)
    s.cluster.ask("backup", "run", NAME, timeout=300)
    kill(s)
    s.cluster.ask("snapshot", "rollback", NAME, "first", timeout=300)
    s.cluster.ask("vm", "start", NAME, timeout=300)
    containers.expect(s, NAME, "cat /note", "first")
    kill(s)
    s.cluster.ask("vm", "restore", NAME, timeout=300)
    containers.expect(s, NAME, "cat /note", "second")
    kill(s)


def check_reserve(s: Scenario, server: ceph.Server) -> None:
    """After check_container(). The ballast makes the pool's usage, which Ceph reports late, almost constant."""
    host, path = s.lab.hosts[0], f"{containers.UPLOADS}/small.raw"
    server.run("rbd", "create", "--thick-provision", "--size", "256M", f"{ceph.POOL}/ballast")
    host.run(f"yes | head -c 1M > {path} && drover image add {path} --name small", timeout=300)
    end = time.monotonic() + 120 * settings.slack()
    while (pool := s.cluster.read("/pools/ceph"))["state"] == "full" or not 0.91 < pool["used_bytes"] / pool["size_bytes"] < 0.96:
        s.check(time.monotonic() < end, f"the pool is not nearly full: {pool}")
        stored = next(one["stats"]["stored"] for one in server.ask("df")["pools"] if one["name"] == ceph.POOL)
        server.ask("osd", "pool", "set-quota", ceph.POOL, "max_bytes", str(int(max(stored, 256 << 20) / 0.93)))
        time.sleep(5)
    containers.refused(s, "nearly full", "disk", "import", "small", path, "--pool", "ceph")
    containers.refused(s, "can spare", "vm", "restore", NAME, "--no-start")
    s.cluster.ask("vm", "create", "small", "--memory", "64M", "--firmware", "bios", "--disk", "image=small,pool=ceph", "--no-start", "--no-wait")
    own_disks.wait(s, "small", "the copy has no host", lambda disk: disk["state"] == "importing" and bool(disk["task"]["host"]))
    time.sleep(10)
    own_disks.wait(s, "small", "the copy does not wait", lambda disk: "waiting for space" in str(disk["reason"]), 0)
    server.ask("osd", "pool", "set-quota", ceph.POOL, "max_bytes", "0")
    own_disks.wait(s, "small", "the copy does not resume", lambda disk: disk["state"] == "ready")


def run(s: Scenario) -> None:
    with ceph.Server(s.lab.run.disks, monitors=3) as server:
        server.hang_first_monitor()
        ceph.install_libraries(s)
        ceph.add_pool(s, server)
        conformance.ensure_backup_target(s)
        check_container(s)
        check_reserve(s, server)
