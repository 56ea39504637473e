# SPDX-License-Identifier: Apache-2.0
"""A VM is backed up twice while it writes, deleted, and comes back as it was at each of both moments: on its disks are the records
that were acknowledged before, and none of later. The second backup reads only what was written since the first.
Then the cluster is lost, and its NAS is not: with only the target and the key, a new cluster restores the VM from its last backup."""
from __future__ import annotations

import time
from typing import TYPE_CHECKING, Any

from lab import drover, nas, net, own_disks, records, settings

if TYPE_CHECKING:
    from lab.host import Host
    from lab.scenario import Guest, Scenario

COVERS = ("backup", "storage", "node-agent/agent", "node-agent/decide", "consensus")
FRESH = True  # the NAS of a scenario before is gone with all backups, which the cluster would miss
SPOILS = True


def back_up(s: Scenario, guest: Guest, name: str) -> dict[str, Any]:
    """With the records that were acknowledged when it was asked for, and when it had been taken."""
    before, began = dict(guest.writer.acknowledged), time.monotonic()
    s.cluster.ask("backup", "now", guest.name, timeout=600)
    s.figure(name + "_s", time.monotonic() - began)
    backup: dict[str, Any] = s.cluster.read("/backups")["backups"][-1]
    s.check(backup["state"] == "done", f"it is not done: {backup}")
    for figure in ("read_bytes", "added_bytes"):
        s.figure(f"{name}_{figure}", backup[figure])
    return {**backup, "before": before, "after": len(guest.writer.acknowledged)}


def check_restored(s: Scenario, guest: Guest, name: str, backup: dict[str, Any]) -> None:
    """Of a VM that does not run."""
    disk = s.cluster.read("/disks/" + s.cluster.vm(name)["spec"]["disks"][0]["disk"])
    for copy in disk["copies"]:
        own_disks.read_copy(s.lab.host(copy["host"]), disk["uid"], guest.disk)
        problems = records.check_disk(guest.disk, backup["before"])
        s.check_safety(not problems, f"{name} on {copy['host']}: {'; '.join(problems)}")
        count = len(records.read_area(guest.disk, "R"))
        s.check_safety(count <= backup["after"] + 1, f"{name} has {count} records, and there were {backup['after']}")


def kill(s: Scenario, name: str) -> None:
    s.cluster.ask("vm", "kill", name)
    s.cluster.wait_vm(name, lambda vm: True, 60, state="stopped")


def delete(s: Scenario, name: str) -> None:
    kill(s, name)
    s.cluster.ask("vm", "delete", name, "--disks")


def replace_cluster(s: Scenario) -> Host:
    """Waits until the cluster's own state is in the target. Returns the only host of the new cluster."""
    end_time = time.monotonic() + 120 * settings.slack()
    while (said := s.cluster.read("/backups"))["state_behind"]:
        s.check(time.monotonic() < end_time, f"the cluster's state is not saved: {said['state_reason']}")
        time.sleep(1)
    host: Host = s.lab.hosts[-1]
    for other in s.lab.hosts[:-1]:
        other.run("systemctl stop droverd", timeout=120)
    host.run(["drover", "cluster", "leave", "--force"], timeout=120)
    drover.command(host, "cluster", "init", "--address", host.address, "--name", host.name, "--lease-ms", str(settings.lease_ms()))
    drover.pin_disk_cache(host)
    return host


def restore_elsewhere(s: Scenario, guest: Guest, target: str, key: str, backup: dict[str, Any]) -> None:
    host = replace_cluster(s)
    wrong = host.run(["drover", "backup", "to", target, "--key", "wrong"], timeout=600, check=False)
    s.check(wrong.status != 0 and "another key" in wrong.err, f"a wrong key: {wrong.out} {wrong.err}")
    began = time.monotonic()
    said = host.run(f"echo {key} | drover backup to {target} --key -", timeout=600).out
    s.check("2 backups are in this target" in said, f"they are not found: {said}")
    host.run(["drover", "vm", "restore", guest.name, "--no-start"], timeout=600)
    s.figure("restore_elsewhere_s", time.monotonic() - began)
    disk = host.api("/disks/" + host.api("/vms/" + guest.name)["spec"]["disks"][0]["disk"])
    own_disks.read_copy(host, disk["uid"], guest.disk)
    problems = records.check_disk(guest.disk, backup["before"])
    s.check_safety(not problems, f"in the new cluster: {'; '.join(problems)}")
    net.forget(guest.address)
    host.run(["drover", "vm", "start", guest.name], timeout=120)
    s.check(records.wait_answer(guest.address, records.BOOT_S) is not None, "the VM does not answer in the new cluster")


def run(s: Scenario) -> None:
    hosts = s.lab.hosts
    nas.serve(hosts[0])
    guest = own_disks.create_vm(s)
    uid = own_disks.wait_copies(s, guest, 60)["uid"]
    # Between the server's records and its heartbeats: empty parts are not read.
    guest.host.run(f"dd if=/dev/urandom of=/dev/mapper/drover-{uid} bs=1M seek=32 count=24 oflag=direct status=none", timeout=120)
    target = f"nfs://{hosts[0].address}/"
    said = hosts[0].run(["drover", "backup", "to", target]).out
    s.check("key: " in said, f"no key is shown: {said}")
    key = said.split("key: ")[1].split()[0]
    first = back_up(s, guest, "first")
    s.check(guest.writer.wait_count(20, 60), "writes don't go on after the backup")
    second = back_up(s, guest, "second")
    s.check(second["read_bytes"] < first["read_bytes"] / 2, f"the second backup has read {second['read_bytes']} bytes")
    guest.writer.stop()
    delete(s, guest.name)
    began = time.monotonic()
    s.cluster.ask("vm", "restore", guest.name, "--no-start", timeout=600)
    s.figure("restore_s", time.monotonic() - began)
    check_restored(s, guest, guest.name, second)
    at = time.strftime("%Y-%m-%d %H:%M:%S", time.localtime(first["unix_ms"] / 1000 + 1))
    s.cluster.ask("vm", "restore", guest.name, "--at", at, "--as", "older", "--no-start", timeout=600)
    check_restored(s, guest, "older", first)
    net.forget(guest.address)
    s.cluster.ask("vm", "start", guest.name)
    s.check(records.wait_answer(guest.address, records.BOOT_S) is not None, "the restored VM does not answer")
    s.say(hosts[1].run(["drover", "backup", "status"]).out)
    delete(s, "older")
    kill(s, guest.name)
    s.guests.remove(guest)
    s.check_no_resets()
    restore_elsewhere(s, guest, target, key, second)


def end(s: Scenario) -> None:
    nas.stop(s.lab.hosts[0])
