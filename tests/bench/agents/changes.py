# SPDX-License-Identifier: Apache-2.0
"""The CPU time of one change in a cluster with 4,000 VMs, beside the same cluster without them. Three real droverds run on the
loopback. Each round measures the empty cluster before and after the full one, because a shared machine's speed drifts.
tests/unit/consensus/commands/test_many_vms.c asserts, without a clock, that a change reads no other VM's record."""
from __future__ import annotations

import glob
import json
import os
import shutil
import subprocess
import sys
from collections.abc import Callable
from typing import Any

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
import compare  # noqa: E402
from failover import LEASE_MS, agent_tests  # noqa: E402

VMS = 4000
SAMPLE = 250  # VMs that are created and deleted
HISTORY = 700  # VMs whose creation and deletion fill the cluster's lists of requests and events
SPEC: dict[str, object] = {"memory": "64M", "kernel": "/nonexistent", "start": False}


def create(api: Any, name: str) -> None:
    api.ask("POST", "/vms", dict(SPEC, name=name))


def delete(api: Any, name: str) -> None:
    api.ask("DELETE", f"/vms/{name}")


def cpu_ms(hosts: list[Any]) -> float:
    """Of all threads of these droverds."""
    used = 0
    for host in hosts:
        for path in glob.glob(f"/proc/{host.process.pid}/task/*/schedstat"):
            with open(path, encoding="ascii") as file:
                used += int(file.read().split()[0])
    return used / 1e6


def change_ms(api: Any, hosts: list[Any]) -> float:
    before = cpu_ms(hosts)
    for _ in range(SAMPLE):
        create(api, "changes")
        delete(api, "changes")
    api.close()
    return (cpu_ms(hosts) - before) / (2 * SAMPLE)


def measure(runs: int) -> list[dict[str, float]]:
    tests = agent_tests()
    client = sys.modules["cases_upgrade"]
    tests.own_namespaces()
    work, lock = tests.workplace()
    cluster = tests.Cluster(work)
    names = [f"many{number}" for number in range(VMS)]

    def after(job: Callable[[Any, str], None], count: int) -> float:
        client.on_each(cluster.leader()[0], job, names[:count])
        return change_ms(client.Api(cluster.leader()[0]), cluster.hosts)

    found = []
    try:
        tests.case_init_and_join(cluster)
        client.on_each(cluster.leader()[0], create, names[:HISTORY])
        empty_ms = after(delete, HISTORY)
        for turn in range(runs):
            found.append({"before_ms": empty_ms, "full_ms": after(create, VMS), "after_ms": after(delete, VMS)})
            empty_ms = found[-1]["after_ms"]
            print(f"  {turn + 1}/{runs} {json.dumps(found[-1])}", file=sys.stderr, flush=True)
    finally:
        tests.end_all(cluster)
        shutil.rmtree(work, ignore_errors=True)
        lock.close()
    return found


def run(runs: int, say: Callable[[str], None]) -> dict[str, Any]:
    """Measures in a child process, which gets its own network namespace."""
    done = subprocess.run([sys.executable, os.path.abspath(__file__), str(runs)], stdout=subprocess.PIPE, text=True, check=False,
                          env=dict(os.environ, DROVER_TEST_LEASE_MS=str(LEASE_MS)))
    if done.returncode != 0:
        return {"whole": False}
    found = json.loads(done.stdout.splitlines()[-1])
    figure = compare.triple(compare.Median([each["full_ms"] for each in found]),
                            compare.Median([(each["before_ms"] + each["after_ms"]) / 2 for each in found]))
    say(f"CPU time of a change in ms, with {VMS} VMs and without: {compare.text(figure)}")
    return {"runs": runs, "vms": VMS, "change_ms": figure, "whole": True}


if __name__ == "__main__":
    print(json.dumps(measure(int(sys.argv[1]))))
