# SPDX-License-Identifier: Apache-2.0
"""A VM is backed up twice while it writes, deleted, and comes back as it was at each of both moments: on its disks are the records
that were acknowledged before, and none of later. The second backup reads only what was written since the first."""
from __future__ import annotations

import time
from typing import TYPE_CHECKING, Any

from lab import nas, net, own_disks, records

if TYPE_CHECKING:
    from lab.scenario import Guest, Scenario

COVERS = ("backup", "node-agent/agent", "node-agent/decide", "consensus")
FRESH = True  # the NAS of a scenario before is gone with all backups, which the cluster would miss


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


def delete(s: Scenario, name: str) -> None:
    s.cluster.ask("vm", "kill", name)
    s.cluster.wait_vm(name, lambda vm: True, 60, state="stopped")
    s.cluster.ask("vm", "delete", name, "--disks")


def run(s: Scenario) -> None:
    hosts = s.lab.hosts
    nas.serve(hosts[0])
    guest = own_disks.create_vm(s)
    uid = own_disks.wait_copies(s, guest, 60)["uid"]
    # Between the server's records and its heartbeats: empty parts are not read.
    guest.host.run(f"dd if=/dev/urandom of=/dev/mapper/drover-{uid} bs=1M seek=32 count=24 oflag=direct status=none", timeout=120)
    said = hosts[0].run(["drover", "backup", "to", f"nfs://{hosts[0].address}/"]).out
    s.check("key: " in said, f"no key is shown: {said}")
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
    s.check(records.wait_answer(guest.address, 120) is not None, "the restored VM does not answer")
    s.say(hosts[1].run(["drover", "backup", "status"]).out)
    for name in (guest.name, "older"):
        delete(s, name)
    s.guests.remove(guest)
    s.check_no_resets()


def end(s: Scenario) -> None:
    nas.stop(s.lab.hosts[0])
