# SPDX-License-Identifier: Apache-2.0
"""One host loses a Ceph and an NFS pool under three records servers. Failing probes alone disturb none. The HA VMs restart elsewhere, also
one that is migrating and one with a replicated disk, and the administrator restarts the third. Neither a restart of droverd nor a lost
quorum resets a host or a guest while their old VMMs hang. A host that shuts down closes its disks."""
from __future__ import annotations

import glob
import subprocess
import time
from typing import TYPE_CHECKING

from lab import net, own_disks, records, settings
from lab.pools import ceph, nfs

if TYPE_CHECKING:
    from lab.host import Host
    from lab.scenario import Guest, Scenario

COVERS = ("storage/shared",)
LONG, FRESH, SPOILS = True, True, True
MEMORY_MIB = 1536
HEAD_BYTES = 516 << 20  # DISK_VOLUME_HEAD
PAUSE_S = 0.5  # between records
OPEN_DISKS = "ls /sys/bus/rbd/devices; pgrep -x drover-chain; grep -h severed /sys/block/dm-*/dm/name"
MONITOR_PORTS, OSD_PORTS, NFS_PORTS = ("3300", "6789"), ("6800-7568",), ("2049",)


def before() -> None:
    ceph.before()
    nfs.before()


def rules(verb: str, ports: tuple[str, ...]) -> str:
    return " && ".join(f"ip rule {verb} to {net.ADDRESS} ipproto tcp dport {each} unreachable" for each in ports)


def restarts(s: Scenario, after: int) -> list[str]:
    return [event["kind"] for event in s.cluster.events(after) if event["kind"] in ("host.dead", "disk.fenced", "vm.started")]


def create_on_nfs(s: Scenario, host: Host, name: str, number: int, *options: str) -> Guest:
    guest = own_disks.create_vm(s, name, number, f"{own_disks.SIZE},pool=nas", options=("--hosts", host.name, *options))
    guest.writer.pause_s = PAUSE_S
    s.cluster.ask("vm", "set", name, "--hosts", "")
    return guest


def restart_by_hand(s: Scenario, guest: Guest, lost: Host) -> None:
    command = f"drover vm kill {guest.name} && drover vm start {guest.name}"
    s.cluster.wait_vm(guest.name, lambda vm: command in str(vm), 90, state="paused")
    s.say(command)
    lost.run(command, timeout=120)
    s.check(guest.host is not lost, "the VM without HA has not left")


def lose_pools(s: Scenario, mixed: Guest, migrating: Guest, plain: Guest) -> None:
    lost, after, fault = mixed.host, s.cluster.last_event(), time.monotonic()
    s.say(f"{lost.name} loses NFS")
    lost.run(rules("add", NFS_PORTS))
    time.sleep(4 * PAUSE_S)
    said = lost.run(f"drover vm migrate {migrating.name} {' '.join(settings.pause())}", timeout=150, check=False)
    s.say(said.err.strip())
    s.check(said.status != 0, "a VM has migrated with a write pending")
    restart_by_hand(s, plain, lost)
    s.check(s.cluster.read("/pools/ceph")["state"] == "degraded", "the probes of Ceph do not fail")
    told = [event["text"] for event in s.cluster.events(after) if event.get("vm") == mixed.name and event["kind"] in ("vm.storage_trouble", "vm.stopped")]
    s.check(not told and mixed.writer.wait_count(3, 30), f"failing probes have disturbed a VM whose disks work: {told}")
    s.say(f"{lost.name} loses Ceph")
    lost.run(rules("add", OSD_PORTS))
    for guest in (mixed, migrating):
        s.wait_moved(guest, fault, lost, timeout_leases=4 + 90 // s.lease_s)
    s.check_safety(sorted(restarts(s, after)) == 3 * ["disk.fenced"] + 3 * ["vm.started"], f"expected a fence for each start: {restarts(s, after)}")
    lost.run("while ls /run/drover/vms | grep -q .; do sleep 1; done", timeout=60)


def keep_running(s: Scenario, guest: Guest, lost: Host) -> None:
    host, after = guest.host, s.cluster.last_event()
    for each in (lost, host):
        s.say(f"droverd restarts on {each.name}")
        each.run("systemctl restart droverd")
        s.cluster.wait_nodes_up()
    s.check(guest.writer.wait_count(5, 60), "the VM takes no records after the restart of droverd")
    s.say("all links are cut")
    for each in s.lab.hosts:
        each.link_cut()
    pending = host.spawn("dd if=/dev/rbd0 of=/dev/null count=1 iflag=direct")
    time.sleep(2 * s.lease_s)
    s.check(pending.status is None, "the pool is still reachable")
    lost.run(rules("del", MONITOR_PORTS + OSD_PORTS + NFS_PORTS))
    for each in s.lab.hosts:
        each.link_restore()
    s.cluster.wait_nodes_up(60 + 4 * s.lease_s)
    for running in s.guests:
        s.check(running.writer.wait_count(3, 120), f"{running.name} does not resume")
    s.check(not restarts(s, after), f"a VM was restarted: {restarts(s, after)}")


def shut_down(s: Scenario, plain: Guest, lost: Host) -> None:
    """The VM without HA stays on its host."""
    while s.guests:
        guest = s.guests.pop()
        guest.writer.stop()
        if guest is not plain:
            s.cluster.ask("vm", "kill", guest.name)
    lost.run(f"while {{ {OPEN_DISKS}; }} | grep -q .; do sleep 1; done", timeout=150 * settings.slack())
    host = plain.host
    s.say(f"drover node shutdown {host.name}")
    host.run("drover node shutdown --move 0 --stop 0", timeout=120)
    left = host.run(OPEN_DISKS, check=False).out
    s.check(not left, f"disks are open at the power-off: {left}")


def check_records(s: Scenario, guest: Guest, offset: int) -> None:
    problems = records.check_disk(guest.disk, guest.writer.acknowledged, offset)
    s.check_safety(not problems, f"{guest.name}: {'; '.join(problems)}")
    s.figure(f"records_of_{guest.name}", len(guest.writer.acknowledged))


def run(s: Scenario) -> None:
    with ceph.Server(s.lab.run.disks) as server, nfs.Ganesha(s.lab.run.disks) as nas:
        ceph.install_libraries(s)
        ceph.add_pool(s, server)
        mixed = own_disks.create_vm(s, "mixed", size=f"{own_disks.SIZE},pool=ceph", options=("--disk", "64M"))
        mixed.writer.pause_s, lost = PAUSE_S, mixed.host
        s.say(f"{lost.name} loses Ceph's monitor")
        lost.run(rules("add", MONITOR_PORTS))
        nfs.add_pool(s, nas.source)
        migrating, plain = create_on_nfs(s, lost, "migrating", 10), create_on_nfs(s, lost, "plain", 11, "--no-ha")
        lose_pools(s, mixed, migrating, plain)
        keep_running(s, mixed, lost)
        shut_down(s, plain, lost)
        s.check_no_resets()
        server.run("rbd", "export", f"{ceph.POOL}/drover-{own_disks.disk(s, mixed)['uid']}", mixed.disk)
        check_records(s, mixed, HEAD_BYTES)
        for guest in (migrating, plain):
            layer, = glob.glob(f"{nas.export}/drover-*/disks/{own_disks.disk(s, guest)['uid']}/*.qcow2")
            subprocess.run(["qemu-img", "convert", layer, guest.disk], check=True)
            check_records(s, guest, 0)
