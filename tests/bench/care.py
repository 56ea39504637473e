# SPDX-License-Identifier: Apache-2.0
"""What an idle host with 50 VMs pays for being looked after: updates by the clock, balance, links, health, figures. Three real droverds on
the loopback; the one that leads has all VMs, which are stand-ins (tests/agent/fake_vm.c). It is the processor time of that droverd and
of the programs that it has run, so leases, raft and all else are in it. The peer is the last release, which has all that but no care."""
from __future__ import annotations

import json
import os
import shutil
import subprocess
import sys
import time
from collections.abc import Callable
from typing import Any

import compare
from failover import LEASE_MS, agent_tests

VMS = 50
MOST_PERCENT = 0.5
WITHOUT_CARE = "95c0ca87"
SECONDS = int(os.environ.get("DROVER_BENCH_SECONDS", "60"))


def cpu_s(pid: int) -> float:
    """Of all its threads, and of its children that have ended."""
    with open(f"/proc/{pid}/stat", encoding="ascii") as file:
        fields = file.read().rsplit(")", 1)[1].split()
    own_s = time.clock_gettime((~pid << 3) | 2)  # as clock_getcpuclockid() names it: finer than the ticks in that file
    return own_s + (int(fields[13]) + int(fields[14])) / os.sysconf("SC_CLK_TCK")


def measure(build: str) -> float:
    """Percent of one processor. `build`: of the older release; "": this one."""
    tests = agent_tests()
    tests.own_namespaces()
    work, lock = tests.workplace()
    cluster = tests.Cluster(work)
    try:
        for host in cluster.hosts:
            host.build = build or host.build
            host.start("--vmm-path", os.path.join(tests.BUILD, "tests/agent/fake_vm"))
        cluster.hosts[0].ok("cluster", "init")
        for host in cluster.hosts[1:]:
            host.ok("cluster", "join", cluster.token())
        cluster.whole()
        leader, _ = cluster.leader()
        for number in range(VMS):
            leader.ok("vm", "create", f"vm{number}", "--memory", "16M", "--kernel", "/fake", "--hosts", leader.name)
        if not build:
            leader.ok("cluster", "update", "--every", time.strftime("%A 02:00", time.localtime(time.time() + 3 * 86400)))
            leader.ok("cluster", "balance", "--mode", "on")
        time.sleep(10)
        before_s, began = cpu_s(leader.process.pid), time.monotonic()
        time.sleep(SECONDS)
        percent = 100 * (cpu_s(leader.process.pid) - before_s) / (time.monotonic() - began)
        tests.need(cluster.leader()[0] is leader and leader.status()["vms_running"] == VMS, "another host leads, or a VM has stopped")
        return percent
    finally:
        tests.end_all(cluster)
        shutil.rmtree(work, ignore_errors=True)
        lock.close()


def run(runs: int, say: Callable[[str], None]) -> dict[str, Any]:
    """Each in a process of its own, since the hosts' network is."""
    release = os.path.join(os.path.dirname(os.path.dirname(os.path.abspath(__file__))), "lab", "release")
    builds = {"drover": "", "peer": subprocess.run([release, WITHOUT_CARE], check=True, stdout=subprocess.PIPE, text=True).stdout.strip()}
    found: dict[str, list[float]] = {name: [] for name in builds}
    for turn in range(runs):
        for name, build in builds.items():
            done = subprocess.run([sys.executable, os.path.abspath(__file__), build], stdout=subprocess.PIPE, text=True, check=False,
                                  env=dict(os.environ, DROVER_TEST_LEASE_MS=str(LEASE_MS)))
            if done.returncode != 0:
                return {"whole": False}
            found[name].append(json.loads(done.stdout.splitlines()[-1]))
            say(f"  {turn + 1}/{runs} {name}: {found[name][-1]:.2f} %")
    drover, peer = (compare.Median(found[name]) for name in builds)
    say(f"{drover} % of a processor, {drover - peer:.2f} more than the release without care; it may be {MOST_PERCENT} more")
    return {"runs": runs, "vms": VMS, **compare.triple(drover, peer), "care_percent": drover - peer,
            "whole": drover - peer <= MOST_PERCENT}


if __name__ == "__main__":
    print(json.dumps(measure(sys.argv[1])))
