# SPDX-License-Identifier: Apache-2.0
"""The records server in a pool on NFS-Ganesha. It runs through a migration during a merge, a late fence, a reboot of the server,
a full export, a partition that heals with a write pending, and a power cut. No acknowledged record is lost, and no late write lands."""
from __future__ import annotations

import glob
import os
import subprocess
import time
from typing import TYPE_CHECKING, Any

from lab import own_disks, records, settings
from lab.pools import nfs

if TYPE_CHECKING:
    from collections.abc import Callable

    from lab.host import Host
    from lab.scenario import Guest, Scenario

COVERS = ("storage/nfs", "storage/shared", "vmm/chain")
LONG, FRESH, SPOILS = True, True, True
SPARE_MIB = 600  # the records server does not write there
FILLER_AT_MIB, FILLER_MIB = 320, 64  # its search for the last record and heartbeat does not read there


def before() -> None:
    nfs.before()


def until(s: Scenario, what: str, holds: Callable[[], object]) -> None:
    end = time.monotonic() + 120 * settings.slack()
    while not holds():
        s.check(time.monotonic() < end, f"not seen: {what}: {s.cluster.read('/pools/nas')}")
        time.sleep(0.3)


def wait_pool(s: Scenario, state: str) -> None:
    until(s, f"the pool is {state}", lambda: s.cluster.read("/pools/nas")["state"] == state)


def layers(server: nfs.Ganesha) -> list[str]:
    return sorted(glob.glob(f"{server.export}/drover-*/disks/*/*.qcow2"))


def write_spare(device: str, text: str) -> str:
    return f"echo {text} | dd of={device} bs=4k seek={SPARE_MIB * 256} conv=sync oflag=direct"


def add_pool(s: Scenario, server: nfs.Ganesha) -> None:
    said = s.lab.hosts[0].run(f"drover pool add nas --nfs {server.address}:/other", timeout=120, check=False)
    s.say(said.err.strip())
    s.check(said.status != 0 and "does not export /other" in said.err, "a wrong path is not named")
    nfs.add_pool(s, server.source)
    wait_pool(s, "ready")


def migrate_and_merge(s: Scenario, server: nfs.Ganesha, guest: Guest) -> None:
    source, uid = guest.host, own_disks.disk(s, guest)["uid"]
    s.cluster.ask("snapshot", "create", guest.name, "one", timeout=300)
    source.run(f"yes | dd of=/dev/mapper/drover-{uid} bs=8M seek={FILLER_AT_MIB // 8} count={FILLER_MIB // 8} "
               "iflag=fullblock oflag=direct", timeout=300)
    s.say("a migration interrupts a merge")
    base_bytes = os.path.getsize(layers(server)[0])
    s.cluster.ask("snapshot", "delete", guest.name, "one")
    until(s, "the merge begins", lambda: os.path.getsize(layers(server)[0]) > base_bytes)
    s.figure("layers_at_migration", len(layers(server)))
    for words in (("vm", "migrate", guest.name, *settings.pause()), ("snapshot", "create", guest.name, "two"), ("snapshot", "delete", guest.name, "two")):
        s.say("drover " + " ".join(words))
        s.cluster.ask(*words, timeout=300)
        s.check(guest.writer.wait_count(10, 60), "the VM takes no records")
    until(s, "the layers are merged", lambda: len(layers(server)) == 1)
    until(s, "the source closes the disk", lambda: not source.run("pgrep -x drover-chain", check=False).out)
    until(s, "the VMM talks to the storage daemon", lambda: guest.host.run("grep -q guest-ram /proc/$(pgrep qemu-storage)/maps", check=False).status == 0)


def late_fence(s: Scenario, server: nfs.Ganesha, guest: Guest) -> None:
    s.say("an earlier generation's change of owner arrives")
    other = next(host for host in s.lab.hosts if host is not guest.host)
    other.run(f"chown -R {os.stat(layers(server)[0]).st_uid - 1} /run/drover-nfs/*/drover-*/disks/*")
    s.check(guest.writer.wait_count(10, 60), "a late fence has locked the VM out")


def refuse_rollback(s: Scenario, server: nfs.Ganesha, guest: Guest) -> None:
    server.fill(spare_mib=FILLER_MIB)
    said = guest.host.run(f"drover snapshot rollback {guest.name} early --restart", timeout=120, check=False)
    server.empty()
    s.say(said.err.strip())
    s.check(said.status != 0 and "lacks the space" in said.err, "a rollback that does not fit is not refused")


def merge_orphan(s: Scenario, server: nfs.Ganesha, host: Host, vm: str) -> None:
    """The files are those of a snapshot that a restored cluster state lacks."""
    s.say("a layer without a snapshot is merged")
    chain, snapshot = layers(server), f"snap-{'0' * 16}-1"
    disk, top = chain[-1].split("/")[-2:]
    host.run(f"cd /run/drover-nfs/*/drover-*/disks/{disk} && ln -s ../disks/{disk} ../../snapshots/{snapshot} && "
             f"qemu-img create -f qcow2 -F qcow2 -u -b {top} 00000099-after-{snapshot}.qcow2 {own_disks.SIZE}", timeout=120)
    s.cluster.ask("vm", "start", vm, timeout=300)
    until(s, "the orphan is merged", lambda: layers(server) == chain)
    s.cluster.ask("vm", "kill", vm)
    s.cluster.wait_vm(vm, lambda _: True, 90, state="stopped")


def outages(s: Scenario, server: nfs.Ganesha, guest: Guest) -> None:
    after = s.cluster.last_event()
    for state, begin, end in (("full", server.fill, server.empty), ("unavailable", server.stop, server.start)):
        s.say(f"the pool becomes {state}")
        begin()
        wait_pool(s, state)
        end()
        wait_pool(s, "ready")
        s.check(guest.writer.wait_count(10, 90), "the VM does not resume")
    kinds = {event["kind"] for event in s.cluster.events(after)}
    s.check(not kinds & {"vm.assigned", "vm.started", "host.dead"}, f"an outage of the pool has restarted the VM: {kinds}")


def partition(s: Scenario, guest: Guest) -> None:
    """The late write goes to a cluster that is allocated already, so it would show without any metadata."""
    lost, device = guest.host, f"/dev/mapper/drover-{own_disks.disk(s, guest)['uid']}"
    lost.run(write_spare(device, "good"))
    s.say(f"link cut: {lost.name}")
    fault = time.monotonic()
    lost.link_cut()
    late = lost.spawn(write_spare(device, "late"))
    s.wait_moved(guest, fault, lost)
    s.check(late.status is None, "the write is not pending")
    lost.link_restore()
    until(s, "the pending write ends", late.ended.is_set)
    s.check_safety(late.status != 0, "the server has accepted a write of the fenced host")
    s.cluster.wait_nodes_up(60 + 4 * s.lease_s)
    until(s, "the fenced host closes the disk", lambda: not lost.run("pgrep -x drover-chain", check=False).out)
    wait_pool(s, "ready")
    s.check_no_resets()


def check_layer(s: Scenario, layer: str, acknowledged: dict[Any, Any], spare: bytes) -> None:
    """Reads it without Drover. A crash may leak clusters."""
    path = f"{s.lab.run.disks}/raw"
    s.check_safety(subprocess.run(["qemu-img", "check", "-q", layer], check=False).returncode in (0, 3), f"{layer} is damaged")
    subprocess.run(["qemu-img", "convert", layer, path], check=True)
    problems = records.check_disk(path, acknowledged, 0)
    s.check_safety(not problems, f"{layer}: {'; '.join(problems)}")
    with open(path, "rb") as file:
        file.seek(SPARE_MIB << 20)
        s.check_safety(file.read(4) == spare, f"a late write has landed in {layer}")
    os.unlink(path)


def run(s: Scenario) -> None:
    with nfs.Ganesha(s.lab.run.disks) as server:
        add_pool(s, server)
        guest = own_disks.create_vm(s, size=f"{own_disks.SIZE},pool=nas")
        migrate_and_merge(s, server, guest)
        late_fence(s, server, guest)
        early = dict(guest.writer.acknowledged)
        s.cluster.ask("snapshot", "create", guest.name, "early")
        refuse_rollback(s, server, guest)
        outages(s, server, guest)
        partition(s, guest)
        lost, fault = guest.host, time.monotonic()
        s.say(f"power cut: {lost.name}")
        lost.power_cut()
        s.wait_moved(guest, fault, lost)
        guest.writer.stop()
        s.cluster.ask("vm", "kill", guest.name)
        s.cluster.wait_vm(guest.name, lambda _: True, 90, state="stopped")
        base, top = layers(server)
        check_layer(s, base, early, bytes(4))
        check_layer(s, top, guest.writer.acknowledged, b"good")
        s.figure("records_acknowledged", len(guest.writer.acknowledged))
        s.guests.remove(guest)
        merge_orphan(s, server, next(host for host in s.lab.hosts if host.is_on), guest.name)
        s.cluster.ask("vm", "delete", guest.name, "--disks")
        s.cluster.ask("recycle-bin", "empty")
        until(s, "the disk is removed", lambda: not s.cluster.read("/disks")["disks"])
        s.cluster.ask("pool", "remove", "nas")
        s.check(not layers(server), "files are left on the server")
