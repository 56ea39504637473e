# SPDX-License-Identifier: Apache-2.0
"""The records server in a Ceph pool. Neither a restart of droverd nor a lost quorum with writes pending restarts it. When only its host
loses the pool, it is fenced and restarts elsewhere, and no host is reset."""
from __future__ import annotations

import time
from typing import TYPE_CHECKING

from lab import own_disks, records, settings
from lab.pools import ceph

if TYPE_CHECKING:
    from lab.scenario import Guest, Scenario

COVERS = ("storage/shared",)
LONG, FRESH, SPOILS = True, True, True
HEAD_BYTES = 516 << 20  # DISK_VOLUME_HEAD
CEPH_PORTS = ("3300", "6789-7568")


def before() -> None:
    ceph.before()


def restarts(s: Scenario, after: int) -> list[str]:
    return [event["kind"] for event in s.cluster.events(after) if event["kind"] in ("host.dead", "disk.fenced", "vm.started")]


def keep_running(s: Scenario, guest: Guest) -> None:
    host, after = guest.host, s.cluster.last_event()
    s.say(f"droverd restarts on {host.name}")
    host.run("systemctl restart droverd")
    s.cluster.wait_nodes_up()
    s.check(guest.writer.wait_count(10, 60), "the VM takes no records after the restart of droverd")
    s.say("all links are cut")
    for each in s.lab.hosts:
        each.link_cut()
    pending = host.spawn("dd if=/dev/rbd0 of=/dev/null count=1 iflag=direct")
    time.sleep(2 * s.lease_s)
    s.check(pending.status is None, "the pool is still reachable")
    for each in s.lab.hosts:
        each.link_restore()
    s.cluster.wait_nodes_up(60 + 4 * s.lease_s)
    s.check(guest.writer.wait_count(10, 120), "the VM does not resume")
    s.check(not restarts(s, after), f"the VM was restarted: {restarts(s, after)}")


def lose_pool(s: Scenario, server: ceph.Server, guest: Guest) -> None:
    lost, after, fault = guest.host, s.cluster.last_event(), time.monotonic()
    rules = [f"to {server.address} ipproto tcp dport {ports} unreachable" for ports in CEPH_PORTS]
    s.say(f"{lost.name} loses Ceph")
    lost.run(" && ".join(f"ip rule add {rule}" for rule in rules))
    s.wait_moved(guest, fault, lost, timeout_leases=4 + 90 // s.lease_s)
    s.check_safety(restarts(s, after) == ["disk.fenced", "vm.started"], f"expected a fence, then a start: {restarts(s, after)}")
    lost.run(" && ".join(f"ip rule del {rule}" for rule in rules))
    lost.run("while ls /sys/bus/rbd/devices | grep -q .; do sleep 1; done", timeout=150 * settings.slack())


def run(s: Scenario) -> None:
    with ceph.Server(s.lab.run.disks) as server:
        ceph.install_libraries(s)
        ceph.add_pool(s, server)
        guest = own_disks.create_vm(s, size=f"{own_disks.SIZE},pool=ceph")
        image, path = f"drover-{own_disks.disk(s, guest)['uid']}", f"{server.directory}/export"
        lose_pool(s, server, guest)
        keep_running(s, guest)
        s.check_no_resets()
        guest.writer.stop()
        s.cluster.ask("vm", "kill", guest.name)
        s.cluster.wait_vm(guest.name, lambda _: True, 90, state="stopped")
        s.guests.remove(guest)
        server.run("rbd", "export", f"{ceph.POOL}/{image}", path)
        problems = records.check_disk(path, guest.writer.acknowledged, HEAD_BYTES)
        s.check_safety(not problems, "; ".join(problems))
        s.figure("records_acknowledged", len(guest.writer.acknowledged))
