# SPDX-License-Identifier: Apache-2.0
"""`drover cluster selftest` beside a user's VM: a complete run whose CLI is killed, a run with Ctrl-C, and a run whose
agents are killed. After each, nothing of it is left."""
from __future__ import annotations

import json
import time
from typing import TYPE_CHECKING, Any

from lab import drover, own_disks

if TYPE_CHECKING:
    from collections.abc import Callable

    from lab.scenario import Scenario

COVERS = ("selftest", "node-agent/agent", "node-agent/decide", "consensus")
LONG = True
FRESH = True
PATIENT = True
STEP_S = 900  # without progress; the product's own limit for a step is 780 s with this lease
PATH = "/cluster/selftest"
KERNEL = "/boot/vmlinuz-$(uname -r)"  # the lab's hosts have no /boot of their own


def wait(s: Scenario, what: str, holds: Callable[[dict[str, Any]], object]) -> dict[str, Any]:
    end, last, started = time.monotonic() + STEP_S, "", False
    while True:
        test: dict[str, Any] = s.cluster.read(PATH)
        now = f"{[check['result'] for check in test['checks']]} {test['activity']}"
        if now != last:
            s.say(last := now)
            end = time.monotonic() + STEP_S
        if holds(test):
            return test
        s.check(time.monotonic() < end and not (started and test["state"] != "running"), f"never saw {what}: {test}")
        started |= test["state"] == "running"
        time.sleep(2)


def check_clean(s: Scenario, user_vms: list[str]) -> None:
    for path, key in (("/vms", "vms"), ("/disks", "disks")):
        names = [item["name"] for item in s.cluster.read(path)[key]]
        s.check(names == user_vms, f"{key} after the run: {names}")
    s.check("selftest" not in json.dumps(s.cluster.read("/bin")), "the recycle bin has a test VM")
    for host in s.lab.hosts:
        left = host.run("pgrep -af '[d]rover-vmm.*--name selftest'; ls /run/drover/selftest.initrd", check=False).out
        s.check(left == "", f"left on {host.name}: {left}")


def run_without_kernels(s: Scenario) -> None:
    result = s.lab.hosts[0].run("drover cluster selftest --report /run/selftest.tar.gz", timeout=120, check=False)
    s.say(result.out)
    s.check(result.status == 1 and result.out.count("cannot read the running kernel") == 3, f"{result.out} {result.err}")
    report = s.lab.hosts[0].run("tar -xzOf /run/selftest.tar.gz --wildcards '*/cluster/selftest.json'").out
    s.check(json.loads(report)["state"] == "failed", f"the report has {report}")


def run_interrupted(s: Scenario) -> None:
    host = s.lab.hosts[1]
    job = host.spawn("echo $$ > /run/selftest.pid; exec drover cluster selftest --json")
    wait(s, "the first boot", lambda test: test["activity"] == "booting the guest")
    host.run("kill -INT $(cat /run/selftest.pid)")
    out = b"".join(data for kind, data in job.chunks(180) if kind == "O")
    s.check(job.status == 1 and json.loads(out)["state"] == "cancelled", f"after Ctrl-C: {job.status} {out!r}")


def run_with_crashes(s: Scenario) -> None:
    """The CLI, the agent of the host that boots the guest, and the leader's agent are killed. The run still passes."""
    job = s.lab.hosts[2].spawn("exec drover cluster selftest")
    test = wait(s, "the first boot", lambda test: test["activity"] == "booting the guest")
    job.kill()
    for host in {s.lab.host(test["checks"][0]["node"]), s.cluster.leader()}:
        s.say(f"kill -9 droverd on {host.name}")
        host.run("systemctl kill -s KILL --kill-whom=main droverd")
        s.cluster.wait_nodes_up(120)
    test = wait(s, "the end", lambda test: test["state"] != "running")
    s.say(s.lab.hosts[0].run("drover cluster selftest --status", check=False).out)
    kinds = [check["kind"] for check in test["checks"] if check["result"] == "passed"]
    s.check(kinds == 3 * ["boot"] + 3 * ["migration"] + 2 * ["disk"], f"passed checks: {test}")
    moves = test["checks"][3:]
    s.check(all(check["downtime_us"] > 0 and check["bytes_per_second"] > 0 for check in moves), f"no metrics: {moves}")
    s.figure("selftest_s", (test["ended_unix_ms"] - test["begun_unix_ms"]) / 1000)


def run(s: Scenario) -> None:
    guest = own_disks.create_vm(s)
    connections, after = guest.writer.connections, s.cluster.last_event()
    s.check("run 'drover cluster selftest'" in s.lab.hosts[0].run("drover cluster status").out, "no suggestion")
    run_without_kernels(s)
    for host in s.lab.hosts:
        host.run(f"mkdir -p /boot && ln -s {drover.KERNEL} {KERNEL}")
    for part in (run_interrupted, run_with_crashes):
        part(s)
        check_clean(s, [guest.name])
    s.check("selftest" not in s.lab.hosts[0].run("drover cluster status").out, "the self-test is still suggested")
    noise = [event["text"] for event in s.cluster.events(after) if "VM 'selftest-" in event["text"]]
    s.check(not noise, f"events about test VMs: {noise}")
    s.check(guest.writer.wait_count(10, 60) and guest.writer.connections == connections, "the user's VM was disturbed")
    own_disks.check_copies(s, guest)
    s.check_no_resets()
    for host in s.lab.hosts:
        host.run(f"rm {KERNEL}")
