# SPDX-License-Identifier: Apache-2.0
"""The records server in a Ceph pool. It migrates to a host without storage, and survives a reboot of Ceph, a full pool, a partition
that heals with a write pending, a power cut, and stalled connections. No acknowledged record is lost, and no late write lands."""
from __future__ import annotations

import os
import time
from typing import TYPE_CHECKING, Any

from lab import own_disks, records, settings
from lab.pools import ceph

if TYPE_CHECKING:
    from collections.abc import Callable

    from lab.scenario import Guest, Scenario

COVERS = ("storage/ceph", "storage/shared")
LONG, FRESH, SPOILS = True, True, True
HEAD_BYTES = 516 << 20  # DISK_VOLUME_HEAD
SPARE_MIB = 600  # the records server does not write there


def before() -> None:
    ceph.before()


def until(s: Scenario, what: str, holds: Callable[[], object]) -> None:
    end = time.monotonic() + 120 * settings.slack()
    while not holds():
        s.check(time.monotonic() < end, f"not seen: {what}: {s.cluster.read('/pools/ceph')}")
        time.sleep(1)


def wait_pool(s: Scenario, state: str) -> None:
    until(s, f"the pool is {state}", lambda: s.cluster.read("/pools/ceph")["state"] == state)


def add_pool(s: Scenario, server: ceph.Server) -> None:
    first, _, last = s.lab.hosts
    last.run("echo 'no-disks = yes' >> /etc/drover/droverd.conf && systemctl restart droverd")
    ceph.install_libraries(s)
    s.cluster.wait_nodes_up()
    said = first.run(f"drover pool add ceph --ceph {server.address} --ceph-pool {ceph.POOL} --key-file -", timeout=120, check=False,
                     stdin=ceph.new_key().encode())
    s.say(said.err.strip())
    s.check(said.status != 0 and "rejects the key" in said.err, "a wrong key is not named")
    ceph.add_pool(s, server)
    wait_pool(s, "ready")


def migrate(s: Scenario, server: ceph.Server, guest: Guest) -> None:
    entries, (first, _, last) = server.run("ceph", "osd", "blocklist", "ls"), s.lab.hosts
    for target in (first, last) if guest.host is last else (last,):
        source = guest.host
        s.say(f"drover vm migrate {guest.name} --to {target.name}")
        s.cluster.ask("vm", "migrate", guest.name, "--to", target.name, *settings.pause(), timeout=300)
        s.check(guest.writer.wait_count(10, 60), "the migrated VM takes no records")
    until(s, "the source unmaps the disk", lambda: not source.run("ls /sys/bus/rbd/devices").out)
    s.check(server.run("ceph", "osd", "blocklist", "ls") == entries, "a migration has left a blocklist entry")
    s.check(server.key not in last.run("cat /sys/bus/rbd/devices/*/config_info; journalctl -o cat; drover pool show ceph --json").out,
            "the key is visible")


def outages(s: Scenario, server: ceph.Server, guest: Guest) -> None:
    after = s.cluster.last_event()
    s.say("Ceph is killed")
    server.stop()
    wait_pool(s, "unavailable")
    server.start()
    wait_pool(s, "ready")
    s.check(guest.writer.wait_count(10, 90), "the VM does not resume after Ceph's reboot")
    s.say("the pool is full")
    server.ask("osd", "pool", "set-quota", ceph.POOL, "max_bytes", "1")
    wait_pool(s, "full")
    server.ask("osd", "pool", "set-quota", ceph.POOL, "max_bytes", "0")
    wait_pool(s, "ready")
    s.check(guest.writer.wait_count(10, 90), "the VM does not resume when space returns")
    kinds = {event["kind"] for event in s.cluster.events(after)}
    s.check(not kinds & {"vm.assigned", "vm.started", "host.dead"}, f"an outage of the pool has restarted the VM: {kinds}")


def check_fenced(s: Scenario, after: int) -> None:
    kinds = [event["kind"] for event in s.cluster.events(after) if event["kind"] in ("disk.fenced", "vm.started")]
    s.check_safety(kinds == ["disk.fenced", "vm.started"], f"the fence does not precede the start: {kinds}")


def partition(s: Scenario, guest: Guest, image: str) -> None:
    lost, after, fault = guest.host, s.cluster.last_event(), time.monotonic()
    s.say(f"link cut: {lost.name}")
    lost.link_cut()
    late = lost.spawn(f"echo late | dd of=/dev/mapper/{image} bs=4k seek={SPARE_MIB * 256} conv=sync oflag=direct")
    s.wait_moved(guest, fault, lost)
    check_fenced(s, after)
    s.check(late.status is None, "the write is not pending")
    lost.link_restore()
    until(s, "the pending write ends", late.ended.is_set)
    s.check_safety(late.status != 0, "Ceph has accepted a write of the fenced host")
    s.cluster.wait_nodes_up(60 + 4 * s.lease_s)
    until(s, "the fenced host unmaps the disk", lambda: not lost.run("ls /sys/bus/rbd/devices").out)
    wait_pool(s, "ready")
    s.check_no_resets()


def power_cut(s: Scenario, guest: Guest) -> None:
    lost, after, fault = guest.host, s.cluster.last_event(), time.monotonic()
    s.say(f"power cut: {lost.name}")
    lost.power_cut()
    s.wait_moved(guest, fault, lost)
    check_fenced(s, after)


def stall(s: Scenario, server: ceph.Server, guest: Guest) -> None:
    """Only established connections stop, as behind a firewall that has lost its state, so the probes' own writes succeed."""
    lost, after, fault = guest.host, s.cluster.last_event(), time.monotonic()
    s.say(f"the disk's connections stall: {lost.name}")
    connections = lost.run(f"ss -Htn state established dst {server.address} dport ge 6800 dport le 7300").out.splitlines()
    rules = [f"to {server.address} sport {line.split()[2].rpartition(':')[2]} blackhole" for line in connections]
    s.check(rules, "the host has no connection to the OSD")
    lost.run(" && ".join(f"ip rule add {rule}" for rule in rules))
    s.cluster.wait_vm(guest.name, lambda vm: vm["host"] != lost.name, 300)
    s.check("get no answer" in str(s.cluster.read("/pools/ceph")), "the pool does not name the stalled disk")
    lost.run(" && ".join(f"ip rule del {rule}" for rule in rules))
    s.check(guest.writer.wait_count(10, records.BOOT_S), "the restarted VM takes no records")
    s.figure("stall_to_answer_s", time.monotonic() - fault)
    check_fenced(s, after)
    until(s, "the stalled host unmaps the disk", lambda: not lost.run("ls /sys/bus/rbd/devices").out)


def check_export(s: Scenario, server: ceph.Server, source: str, acknowledged: dict[Any, Any]) -> None:
    """Reads the image or snapshot without Drover."""
    path = f"{server.directory}/export"
    server.run("rbd", "export", f"{ceph.POOL}/{source}", path)
    problems = records.check_disk(path, acknowledged, HEAD_BYTES)
    s.check_safety(not problems, f"{source}: {'; '.join(problems)}")
    with open(path, "rb") as file:
        file.seek(HEAD_BYTES + (SPARE_MIB << 20))
        s.check_safety(file.read(4) == bytes(4), "the fenced host's write has landed")
    os.unlink(path)


def run(s: Scenario) -> None:
    with ceph.Server(s.lab.run.disks) as server:
        add_pool(s, server)
        guest = own_disks.create_vm(s, size=f"{own_disks.SIZE},pool=ceph")
        image = f"drover-{own_disks.disk(s, guest)['uid']}"
        migrate(s, server, guest)
        early = dict(guest.writer.acknowledged)
        snapshot = s.cluster.ask("snapshot", "create", guest.name, "early")
        outages(s, server, guest)
        partition(s, guest, image)
        power_cut(s, guest)
        stall(s, server, guest)
        guest.writer.stop()
        s.cluster.ask("vm", "kill", guest.name)
        s.cluster.wait_vm(guest.name, lambda _: True, 90, state="stopped")
        check_export(s, server, image, guest.writer.acknowledged)
        check_export(s, server, f"{image}@snap-{snapshot['uid']}-1", early)
        s.figure("records_acknowledged", len(guest.writer.acknowledged))
        s.guests.remove(guest)
        s.cluster.ask("vm", "delete", guest.name, "--disks")
        s.cluster.ask("recycle-bin", "empty")
        until(s, "the disk is removed", lambda: not s.cluster.read("/disks")["disks"])
        s.cluster.ask("pool", "remove", "ceph")
        s.check(not server.images(), "images are left in Ceph")
