# SPDX-License-Identifier: Apache-2.0
"""A cluster of two hosts: each is rebooted in turn while a VM runs on, and hosts are killed at each step of that."""
import os
import time
from typing import Any

from loopback import BUILD, Host, need, until

FAKE = os.path.join(BUILD, "tests/agent/fake_vm")


def start(host: Host) -> None:
    host.start("--vmm-path", FAKE)


def runs_on(asked: Host, host: Host) -> bool:
    vm = asked.vm("web")
    return bool(vm["state"] == "running" and vm["host"] == host.name)


def whole(hosts: list[Host]) -> None:
    for host in hosts:
        if host.process is None or host.process.poll() is not None:
            start(host)
    until("both vote", lambda: all(h.status()["voters_up"] == 2 for h in hosts), 40)
    until("both are up", lambda: all(n["state"] == "up" and n["vote"] == "yes" for n in hosts[0].ok("node", "list")["nodes"]), 40)


def reboot(leaves: Host, stays: Host) -> None:
    """By the book; the other one works on, and even starts alone."""
    leaves.ok("node", "shutdown")
    leaves.stop()
    status = stays.status()
    need(status["without_vote"] == [leaves.name] and status["voters"] == 1, f"{leaves.name} votes: {status}")
    stays.refused("node", "shutdown", says=f"without {stays.name}, no VM would run")
    time.sleep(2 * status["lease_ms"] / 1000)
    need(runs_on(stays, stays), "the VM does not run on")
    stays.ok("vm", "create", f"by-{stays.name}", "--memory", "64M", "--kernel", "/k", "--no-start", "--no-wait")
    stays.kill()
    start(stays)
    until("the host that is left decides alone", lambda: not stays.status()["stale"])
    until("its VM runs", lambda: runs_on(stays, stays))


def running(hosts: list[Host]) -> int:
    return sum(host.vmm_status(folder).get("state") == "running" for host in hosts for folder in host.vmms())


def kill_at(step_s: float, hosts: list[Host], victims: list[Host]) -> None:
    """The last host is shut down, and these lose power so long after that began."""
    order = hosts[-1].popen("node", "shutdown")
    time.sleep(step_s)
    for victim in victims:
        victim.kill()
    order.kill()
    order.wait()
    for victim in victims:
        start(victim)
    hosts[0].ok("node", "shutdown", "--undo", hosts[-1].name)
    whole(hosts)
    until("the VM runs once", lambda: running(hosts) == 1, 40)


def case_two_hosts(c: Any) -> str:
    """Of two hosts, each is rebooted while a VM runs on; nothing that was acknowledged is lost."""
    one, two = hosts = [Host(c.work, 21), Host(c.work, 22)]
    try:
        for host in hosts:
            start(host)
        one.ok("cluster", "init", "--name", one.name, "--address", one.address)
        two.ok("cluster", "join", c.token(one), "--name", two.name, "--address", two.address)
        whole(hosts)
        one.ok("vm", "create", "web", "--memory", "64M", "--kernel", "/fake", "--cmdline", "moves=100 stops=100")
        for leaves, stays in ((two, one), (one, two)):
            reboot(leaves, stays)
            # Who is left is the only one that knows all: the other one waits for it.
            stays.kill()
            start(leaves)
            time.sleep(3)
            need(leaves.status()["stale"], f"{leaves.name} decides by what it knew before it left")
            whole(hosts)
            names = {vm["name"] for vm in leaves.ok("vm", "list")["vms"]}
            need(f"by-{stays.name}" in names, "a VM that was created meanwhile is gone")
        for step_s, victims in ((0.3, [two]), (1.5, [one]), (2.5, [one, two]), (4, [one])):
            kill_at(step_s, hosts, victims)
        # It stays after all; then both are switched off, and the last one boots first.
        one.ok("node", "shutdown", two.name)
        one.ok("node", "shutdown", "--undo", two.name)
        whole(hosts)
        one.ok("node", "shutdown")
        one.stop()
        said = two.drover("node", "shutdown", "--lose-majority")  # as the shutdown of its system does
        need(said.returncode == 0 and "no VM runs until it returns" in said.stderr, f"{said.returncode}: {said.stderr}")
        two.stop()
        for host in reversed(hosts):
            start(host)
        whole(hosts)
        one.ok("cluster", "shutdown")
        for host in hosts:
            host.ok("node", "shutdown")
            host.stop()
        for host in reversed(hosts):
            host.boot("--vmm-path", FAKE)
        whole(hosts)
        until("the VM runs once", lambda: running(hosts) == 1, 40)
        names = {vm["name"] for vm in two.ok("vm", "list")["vms"]}
        need({"web", f"by-{one.name}", f"by-{two.name}"} <= names, f"VMs are gone: {names}")
        return "each was rebooted in turn"
    finally:
        for host in hosts:
            host.stop()


CASES = [case_two_hosts]
