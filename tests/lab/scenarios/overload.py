# SPDX-License-Identifier: Apache-2.0
"""A VM with the records server shares a host with a pinned VM that takes all of its CPUs. With default settings it migrates within
five minutes, by the pressure that the host's kernel reports: no record is lost, and the connection stays open."""
from __future__ import annotations

import time
from typing import TYPE_CHECKING

from lab import drover, paths

if TYPE_CHECKING:
    from lab.scenario import Scenario

COVERS = ("node-agent/decide", "node-agent/metrics", "consensus/placement")
FRESH = SPOILS = BALANCES = LONG = True
LIMIT_S = 300
SHELL = "console=ttyS0 quiet panic=-1 cryptomgr.notests rdinit=/bin/busybox -- sh -c"
LOOP = "while :; do :; done"


def run(s: Scenario) -> None:
    guest = s.create_vm(cpus=1)
    if paths.accelerated():
        guest.writer.pause_s = 0.001  # a VM that is nearly idle is not worth a migration
    host = guest.host
    s.cluster.prefer(next(other for other in s.lab.hosts if other is not host))
    s.check(s.cluster.read("/cluster/balance")["mode"] == "auto", "relief is not the default")
    cpus = host.cpus + 1  # so that a vCPU always waits, however little the records server does
    loops = " & ".join([LOOP] * cpus)  # a background job needs /dev/null, and nothing is mounted
    s.cluster.ask("vm", "create", "hog", "--memory", drover.GUEST_MEMORY, "--cpus", str(cpus), "--kernel", drover.KERNEL, "--initrd", drover.INITRD,
                  "--cmdline", f'{SHELL} ": >/dev/null; {loops}"', "--hosts", host.name)
    s.cluster.wait_vm("hog", lambda vm: True, 60)
    began, after = time.monotonic(), s.cluster.last_event()
    while not (events := [event for event in s.cluster.events(after) if event["kind"] == "migration.automatic"]):
        if time.monotonic() - began > LIMIT_S:
            s.say(host.run("cd /sys/fs/cgroup/drover; grep . cpu.pressure */cpu.pressure */cpu.weight; head -1 /proc/stat; cat /proc/uptime", check=False).out)
            s.check(False, f"no VM migrates: {s.cluster.read('/cluster/balance')}; the hog is {s.cluster.vm('hog')['state']}")
        time.sleep(5)
    s.figure("overload_to_migration_s", time.monotonic() - began)
    s.say(events[0]["text"])
    s.check(events[0]["vm"] == guest.name and "VMs wait for a CPU" in events[0]["text"], "the event does not name the VM and the CPU pressure")
    s.cluster.wait_vm(guest.name, lambda vm: vm["host"] != host.name, 120 + 6 * s.lease_s)
    s.figure("overload_to_migrated_s", time.monotonic() - began)
    s.check(guest.writer.wait_count(20, 60), "the VM takes no records")
    s.say(host.run("drover cluster balance").out)
    kinds = [event["kind"] for event in s.cluster.events(after)]
    s.check(kinds.count("migration.begun") == 1 and "vm.assigned" not in kinds, f"the events are {kinds}")
    s.check(guest.writer.connections == 1, "the writer had to connect again")
    s.cluster.ask("vm", "kill", "hog")
    s.cluster.wait_vm("hog", lambda vm: True, 90, state="stopped")
    s.cluster.ask("vm", "delete", "hog")
    s.check_records(guest)
    s.check_no_resets()
