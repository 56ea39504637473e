# SPDX-License-Identifier: Apache-2.0
"""Drain of 10 VMs over a shaped link: the share of the bandwidth budget that it uses, from the command until its end. Two real
droverds in network namespaces, with small guests on /dev/kvm. tbf limits the link to the speed that its NICs report."""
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
from failover import agent_tests

VMS = 10
USED_MIB = int(os.environ.get("DROVER_BENCH_MIB", "64"))
LINK_MBITS = 100
GOAL = 0.9
BUDGET = LINK_MBITS * 125_000 * 3 / 4  # bytes per second


def one_drain(source: Any) -> dict[str, float]:
    began = time.monotonic()
    drain = source.popen("node", "drain", source.name)
    if drain.wait(600) != 0:
        raise RuntimeError(f"the drain failed: {source.drover('events').stdout}")
    seconds = time.monotonic() - began
    sent = sum(source.vm(f"vm{number}")["last_migration"]["bytes_sent"] for number in range(VMS))
    return {"seconds": seconds, "bytes": sent, "share": sent / seconds / BUDGET}


def measure(runs: int) -> list[dict[str, float]]:
    tests = agent_tests()
    from servers import Servers, together  # beside tests/agent/cluster
    tests.own_namespaces()
    work, lock = tests.workplace()
    drains = []
    cluster = tests.Cluster(work)
    cluster.hosts = []  # none on the loopback
    try:
        with Servers(cluster, 2) as servers:
            for server in servers:
                server.nic_speeds(eth0=LINK_MBITS)
                server.shape("eth0", LINK_MBITS)
                server.start("--address", server.ip, "--start-pause", "0", "--lease-ms", "5000")
            together(servers)
            source, target = servers
            source.ok("node", "drain", target.name)
            for number in range(VMS):
                source.ok("vm", "create", f"vm{number}", "--memory", f"{USED_MIB + 32}M", "--cpus", "1", "--kernel",
                          os.path.join(tests.GUESTS, "checker.elf"), "--cmdline", f"used={USED_MIB} hot=1 rate=10 khz=2000000 rest=1")
            for _ in range(runs):
                source.ok("node", "undrain", target.name, "--no-return")
                drains.append(one_drain(source))
                print(f"  {drains[-1]}", file=sys.stderr, flush=True)
                source, target = target, source
    finally:
        shutil.rmtree(work, ignore_errors=True)
        lock.close()
    return drains


def run(runs: int, say: Callable[[str], None]) -> dict[str, Any]:
    """In a process of its own, since the hosts' network is. Its guests end with its PID namespace."""
    if not os.access("/dev/kvm", os.R_OK | os.W_OK):
        return {"skipped": "no /dev/kvm"}
    done = subprocess.run([sys.executable, os.path.abspath(__file__), str(runs)], stdout=subprocess.PIPE, text=True, check=False)
    if done.returncode != 0:
        return {"whole": False}
    drains = json.loads(done.stdout.splitlines()[-1])
    share = compare.Median(drain["share"] for drain in drains)
    say(f"drain of {VMS} VMs over a shaped link: share of the budget used {share}")
    missed = [f"budget_share: {share:.2f}, goal {GOAL}"] if share < GOAL else []
    return {"runs": runs, "whole": not missed, "missed": missed, "link_mbits": LINK_MBITS, "budget_share": share, "drains": drains,
            **compare.spreads(budget_share=share)}


if __name__ == "__main__":
    print(json.dumps(measure(int(sys.argv[1]))))
