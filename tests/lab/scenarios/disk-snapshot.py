# SPDX-License-Identifier: Apache-2.0
"""A VM on a disk with two copies is snapshotted while it writes: both hosts have the same, with each record that was acknowledged
before. Another VM is made of it within seconds, and the first one goes back to it: what it had until then is kept.
Then the VM is deleted with its disk, and comes back from the recycle bin with each acknowledged record. In between, neither host has the
disk open. Once the recycle bin is emptied, the volumes are gone."""
from __future__ import annotations

import os
import time
from typing import TYPE_CHECKING, Any

from lab import caching, net, own_disks, records

if TYPE_CHECKING:
    from lab.host import Host
    from lab.scenario import Guest, Scenario

COVERS = ("storage", "node-agent/storage", "node-agent/decide", "consensus")
DISK_CACHE = "writeback"
HEAD_SECTORS = 516 << 11  # of a volume: DRBD's bookkeeping
CLONE = "twin"


def read_snapshot(host: Host, snapshot: dict[str, Any], path: str) -> None:
    """What the records' check looks at."""
    volume = f"drover/snap-{snapshot['uid']}-1"
    use = f"--config 'devices{{use_devicesfile=0 {own_disks.LVM_FILTER}}} global{{system_id_source=\"machineid\"}}' --ignoreactivationskip --activate"
    host.run(f"DM_DISABLE_UDEV=1 lvchange {use} y {volume}")
    with open(path, "wb") as whole:
        for first in records.AREAS.values():
            host.run(f"dd if=/dev/{volume} of=/run/area bs=512 skip={HEAD_SECTORS + first} count={own_disks.SLOTS_READ} iflag=direct status=none")
            host.get("/run/area", path + ".area")
            with open(path + ".area", "rb") as part:
                whole.seek(first * records.SLOT)
                whole.write(part.read())
    os.unlink(path + ".area")
    host.run(f"DM_DISABLE_UDEV=1 lvchange {use} n {volume}")


def take(s: Scenario, guest: Guest, name: str) -> tuple[dict[str, Any], dict[str, int]]:
    """And what had been acknowledged before."""
    before, began = dict(guest.writer.acknowledged), time.monotonic()
    s.cluster.ask("vm", "snapshot", guest.name, "--name", name)
    s.figure("snapshot_s", time.monotonic() - began)
    times = [at for at in guest.writer.answer_times if at >= began] + [time.monotonic()]
    s.figure("writes_stood_s", max(b - a for a, b in zip([began, *times], times)))
    found: dict[str, Any] = s.cluster.read(f"/vms/{guest.name}/snapshots/{name}")
    return found, before


def check_alike(s: Scenario, guest: Guest, snapshot: dict[str, Any], acknowledged: dict[str, int]) -> None:
    s.check(len(snapshot["hosts"]) == 2, f"it is not on both hosts: {snapshot}")
    seen = []
    for name in snapshot["hosts"]:
        read_snapshot(s.lab.host(name), snapshot, guest.disk)
        problems = records.check_disk(guest.disk, acknowledged)
        s.check_safety(not problems, f"on {name}: {'; '.join(problems)}")
        with open(guest.disk, "rb") as f:
            seen.append(f.read())
    s.check_safety(seen[0] == seen[1], "the two hosts' snapshots differ")


def clone(s: Scenario, guest: Guest) -> None:
    """Only its disk is looked at: the guest's address is in its kernel's command line, which is the same."""
    began = time.monotonic()
    s.cluster.ask("vm", "clone", guest.name, CLONE, "--snapshot", "first", "--no-start")
    end = began + 60
    while s.cluster.read(f"/disks/{CLONE}")["state"] != "ready":
        s.check(time.monotonic() < end, f"the clone's disk is not ready: {s.cluster.read(f'/disks/{CLONE}')}")
        time.sleep(0.2)
    s.figure("clone_s", time.monotonic() - began)
    first, other = (s.cluster.vm(name)["spec"] for name in (guest.name, CLONE))
    s.check(first["nics"][0]["mac"] != other["nics"][0]["mac"], "both have the same MAC address")


def wait_hosts(s: Scenario, hosts: list[str], command: str, what: str) -> None:
    """Until the command fails on all of them."""
    end = time.monotonic() + 90
    while any(s.lab.host(name).run(command, check=False).status == 0 for name in hosts):
        s.check(time.monotonic() < end, what)
        time.sleep(0.5)


def delete_and_undelete(s: Scenario, guest: Guest, hosts: list[str], uid: str) -> None:
    s.check(guest.writer.wait_count(5, 60), "no records are taken")
    guest.writer.stop()
    s.cluster.ask("vm", "stop", guest.name)
    s.cluster.wait_vm(guest.name, lambda vm: True, 90, state="stopped")
    s.cluster.ask("vm", "delete", guest.name, "--disks")
    began = time.monotonic()
    wait_hosts(s, hosts, f"test -e /dev/mapper/drover-{uid}-low", "a disk in the bin is open on a host")
    s.figure("down_s", time.monotonic() - began)
    items = s.cluster.read("/bin")["bin"]
    s.check([item["name"] for item in items] == [guest.name], f"it is not in the bin: {items}")
    began = time.monotonic()
    s.cluster.ask("vm", "undelete", guest.name)
    s.cluster.ask("vm", "start", guest.name)
    net.forget(guest.address)
    s.check(records.wait_answer(guest.address, records.BOOT_S) is not None, "the guest does not answer after it came back")
    s.figure("undelete_s", time.monotonic() - began)


def run(s: Scenario) -> None:
    guest = own_disks.create_vm(s)
    own_disks.wait_copies(s, guest, 60)
    caching.check_enabled(s, guest.name)
    snapshot, before = take(s, guest, "first")
    s.check(guest.writer.wait_count(5, 60), "writes don't go on after the snapshot")
    check_alike(s, guest, snapshot, before)
    clone(s, guest)
    s.check(guest.writer.wait_count(5, 60), "the first VM takes no records any more")
    guest.writer.stop()
    began = time.monotonic()
    s.cluster.ask("vm", "back", guest.name, "--to", "first", "--restart")
    s.figure("back_s", time.monotonic() - began)
    net.forget(guest.address)
    s.check(records.wait_answer(guest.address, records.BOOT_S) is not None, "the guest does not answer after it went back")
    listed = [one for one in s.cluster.read(f"/vms/{guest.name}/snapshots")["snapshots"] if not one["automatic"]]
    s.check(len(listed) == 2, f"the present was not kept: {listed}")
    read_snapshot(s.lab.host(listed[1]["hosts"][0]), listed[1], guest.disk)
    problems = records.check_disk(guest.disk, guest.writer.acknowledged)
    s.check_safety(not problems, f"what it had before it went back: {'; '.join(problems)}")

    guest.writer = records.Writer(guest.address, "after")
    guest.writer.acknowledged.update(before)  # these it has again
    found = own_disks.wait_copies(s, guest, 120)
    hosts = [copy["host"] for copy in found["copies"]]
    delete_and_undelete(s, guest, hosts, found["uid"])
    own_disks.check_copies(s, guest)  # and deletes it
    s.cluster.ask("vm", "delete", CLONE, "--disks")
    s.cluster.ask("bin", "empty")
    wait_hosts(s, hosts, f"test -e /dev/mapper/drover-{found['uid']}-data", "a host keeps its volume")
    s.check_no_resets()
