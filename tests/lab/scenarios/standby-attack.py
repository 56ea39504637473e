# SPDX-License-Identifier: Apache-2.0
"""Root at the first site encrypts a VM's disk, floods the second site until that is full, and deletes the VM. The version of before is
held, passes its test, and starts with all records that it had."""
from __future__ import annotations

import time
from typing import TYPE_CHECKING

from lab import own_disks, records, sites

if TYPE_CHECKING:
    from lab.scenario import Scenario

COVERS = ("standby", "consensus")
CLUSTER = False
FRESH = SPOILS = True
HOSTS = 2
LONG = True


def run(s: Scenario) -> None:
    two = sites.Sites(s)
    guest = own_disks.create_vm(s, size=sites.SIZE)
    two.follow(two.token(), "--unencrypted")
    two.first_copy(guest.name)
    before = dict(guest.writer.acknowledged)
    good = two.fetch(guest.name)
    guest.writer.stop()
    s.figure("test_s", two.cellar.ask("standby", "test", guest.name, timeout=900)["test"]["took_ms"] / 1000)
    s.check(records.wait_answer(guest.address, 30) is not None, "the test has disturbed the VM")

    s.say("the disk is encrypted")
    device, host = f"/dev/mapper/drover-{own_disks.disk(s, guest)['uid']}", two.first[0]
    two.office.ask("vm", "pause", guest.name)
    host.run(f"dd if=/dev/urandom of={device} bs=1M count=48 iflag=fullblock oflag=direct status=none", timeout=300)
    two.fetch(guest.name)
    s.check(two.told(two.cellar, "standby.suspect"), "nobody is told of the encryption")

    s.say("the cellar is filled")
    pool = two.cellar.read("/storage")["storage"][0]
    size, used = pool["size_bytes"] >> 20, pool["used_bytes"] >> 20
    two.second.run(f"lvcreate -q -y {sites.LVM} -V {size}M -n ballast --thin drover/pool && dmsetup mknodes", timeout=120)
    two.second.run(f"dd if=/dev/zero of=/dev/mapper/drover-ballast bs=1M count={size * 78 // 100 - used} oflag=direct status=none", timeout=900)
    host.run(f"dd if=/dev/urandom of={device} bs=1M count={max(size * 4 // 100, 128)} iflag=fullblock oflag=direct status=none", timeout=600)
    full = two.second.run(["drover", "standby", "now", guest.name], timeout=900, check=False)
    s.check(full.status == 1 and "80 % full" in full.err and two.told(two.cellar, "standby.full"), f"it does not stop: {full.out} {full.err}")

    two.office.ask("vm", "kill", guest.name)
    two.office.wait_vm(guest.name, lambda vm: True, 60, state="stopped")
    two.office.ask("vm", "delete", guest.name, "--disks")
    gone = two.wait(two.cellar, guest.name, "the VM is gone", lambda one: one["state"] == "gone")
    s.check_safety([version["held"] for version in gone["versions"]] == [True, True, False], f"versions are gone, or not held: {gone}")
    two.second.run(f"lvremove -q -y {sites.LVM} drover/ballast", timeout=120)
    at = time.strftime("%Y-%m-%d %H:%M:%S", time.gmtime(good["unix_ms"] / 1000))
    two.cellar.ask("standby", "try", guest.name, "--at", at, timeout=600)
    s.check(not two.cellar.vm(guest.name + "-try")["spec"].get("nics"), "the copy has a network")
    two.cellar.ask("vm", "kill", guest.name + "-try")
    two.cellar.ask("standby", "start", "--all", "--at", at, "--anyway", "--yes", timeout=600)
    guest.writer = records.Writer(guest.address, "cellar")
    two.answers(guest)
    guest.writer.stop()
    two.read_records(two.cellar, guest)
    problems = records.check_disk(guest.disk, {**before, **guest.writer.acknowledged})
    s.check_safety(not problems, "; ".join(problems))
    two.end()
