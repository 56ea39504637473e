# SPDX-License-Identifier: Apache-2.0
"""A restored VM runs while its disk is still filled from its backup. Its host's droverd is restarted, then that host loses its power: the VM
goes on elsewhere with every acknowledged record, and is filled there."""
from __future__ import annotations

import time
from typing import TYPE_CHECKING

from lab import drover, fills, nas, net, own_disks, records
from lab.scenario import Guest

if TYPE_CHECKING:
    from lab.scenario import Scenario

COVERS = ("backup", "node-agent/agent", "node-agent/decide", "consensus")
FRESH = SPOILS = LONG = True


def run(s: Scenario) -> None:
    hosts = s.lab.hosts
    nas.serve(hosts[0])
    guest = own_disks.create_vm(s)
    s.cluster.ask("vm", "set", guest.name, "--not-hosts", hosts[0].name)
    s.cluster.ask("backup", "to", f"nfs://{hosts[0].address}/")
    s.cluster.ask("backup", "now", guest.name, timeout=900)
    before = len(guest.writer.acknowledged)
    guest.writer.stop()
    s.cluster.ask("vm", "kill", guest.name)
    s.cluster.wait_vm(guest.name, lambda vm: True, 60, state="stopped")
    net.forget(guest.address)
    for host in hosts[1:]:
        fills.hold(host)
    began = time.monotonic()
    s.say(hosts[0].run(["drover", "vm", "restore", guest.name], timeout=600).out.strip())
    s.figure("restore_to_running_s", time.monotonic() - began)
    found = records.wait_answer(guest.address, records.BOOT_S)
    s.check(found is not None and found["records"] > 0, f"the restored VM has {found}, and had {before} records")
    s.figure("restore_to_answer_s", time.monotonic() - began)
    s.guests.remove(guest)
    guest = Guest(s, guest.name, guest.address, guest.disk, "x")
    s.guests.append(guest)
    s.check(guest.writer.wait_count(20, 60), "the restored VM takes no records")
    reason = s.cluster.vm(guest.name)["reason"]
    s.check(reason is not None and "is being restored from its backup" in reason, f"it is not told how far that is: {reason}")
    lost = guest.host
    other = next(host for host in hosts[1:] if host is not lost)
    refused = hosts[0].run(["drover", "vm", "migrate", guest.name, "--to", other.name], check=False)
    s.check(refused.status != 0 and "until its disk" in refused.err, f"it may leave before it is filled: {refused.out} {refused.err}")
    lost.run("systemctl restart droverd", timeout=120)
    s.check(guest.writer.wait_count(20, 120), "the VM does not go on when droverd was restarted")
    s.check(drover.command(hosts[0], "disk", "show", own_disks.disk(s, guest)["name"])["state"] == "restoring", "it was filled too early")
    s.say(f"power cut: {lost.name}")
    fault = time.monotonic()
    lost.power_cut()
    s.wait_moved(guest, fault, lost, 12)
    fills.go_on(other)
    name = own_disks.disk(s, guest)["name"]
    own_disks.wait(s, name, "it is never filled", lambda disk: disk["state"] != "restoring", 180)
    s.check(guest.writer.wait_count(20, 60), "the VM does not go on when its disk was filled")
    guest.writer.stop()
    s.cluster.ask("vm", "stop", guest.name)
    s.cluster.wait_vm(guest.name, lambda vm: True, 90, state="stopped")
    own_disks.read_copy(other, own_disks.disk(s, guest)["uid"], guest.disk)
    problems = records.check_disk(guest.disk, guest.writer.acknowledged)
    s.check_safety(not problems, "; ".join(problems))
    s.figure("records_acknowledged", len(guest.writer.acknowledged))
    s.guests.remove(guest)


def end(s: Scenario) -> None:
    nas.stop(s.lab.hosts[0])
