# SPDX-License-Identifier: Apache-2.0
"""Hosts that are emptied, and hosts that leave on purpose. Their VMs are fakes (fake_vm.c), which move and shut down without KVM."""
import json
import os
import re
import time

from cases_upgrade import Api
from loopback import BUILD, LEASE_MS, need, until

FAKE = os.path.join(BUILD, "tests/agent/fake_vm")


def restart(c, *options):
    for host in c.hosts:
        host.stop()
    for host in c.hosts:
        host.start(*options)
    c.whole()


def create(c, name, host, *options, cmdline="", memory="32M"):
    """A VM that runs on this host."""
    others = [h for h in c.hosts if h is not host]
    for other in others:
        host.ok("node", "drain", other.name)
    host.ok("vm", "create", name, "--memory", memory, "--kernel", "/fake", "--cmdline", cmdline, *options)
    for other in others:
        host.ok("node", "undrain", other.name)
    need(host.vm(name)["host"] == host.name, f"{name} is not on {host.name}")


def end(c, *names):
    """These VMs are gone, and all hosts take VMs again."""
    for host in c.hosts:
        if host.process.poll() is not None:
            host.start("--vmm-path", FAKE)
    c.hosts[0].ok("cluster", "shutdown", "--undo")
    for host in c.hosts:
        c.hosts[0].ok("node", "undrain", host.name)
    c.whole()
    for name in names:
        if c.hosts[0].drover("vm", "show", name).returncode == 0:
            c.hosts[0].ok("vm", "kill", name)
            c.hosts[0].ok("vm", "delete", name)


def events(host, after=0):
    lines = host.drover("--json", "events", "--limit", "1000").stdout.splitlines()
    return [e for e in map(json.loads, lines) if e["index"] > after]


def last_event(host):
    return max(e["index"] for e in events(host))


def case_drain_ends_with_a_failed_vm(c):
    """A VM that its host can't start does not keep that host from being emptied."""
    leader, others = c.leader()
    for host in others:
        leader.ok("node", "drain", host.name)
    leader.ok("vm", "create", "broken", "--memory", "32M", "--kernel", "/nonexistent/vmlinuz", "--no-wait")
    try:
        until("it has failed", lambda: leader.vm("broken")["state"] == "failed")
        done = leader.drover("node", "drain", leader.name)
        need(done.returncode == 0, f"the drain failed: {done.stderr}")
        node = leader.ok("node", "show", leader.name)
        need(node["remaining"] == [] and node["vms"] == [], f"not empty: {node}")
        vm = leader.vm("broken")
        need(vm["state"] == "unowned" and vm["reason"], f"{vm['state']}: {vm['reason']}")
    finally:
        end(c, "broken")


def case_drain_waits_for_arriving_vms(c):
    """A VM on its way to a host that is drained turns back, or leaves again: it never is there when the drain says that it is done."""
    restart(c, "--vmm-path", FAKE)
    source, target = c.hosts[0], c.hosts[2]
    try:
        create(c, "traveller", source, cmdline="moves=4000")
        source.ok("vm", "migrate", "traveller", "--to", target.name, "--no-wait")
        until("it is on its way", lambda: source.vm("traveller")["migration"]["phase"] == "copying")
        began = time.monotonic()
        done = source.drover("node", "drain", target.name)
        need(done.returncode == 0, f"the drain failed: {done.stderr}")
        vm = source.vm("traveller")
        need(vm["migration"] is None and vm["host"] != target.name, f"it still arrives: {vm['host']} {vm['migration']}")
        need("traveller" in done.stderr, f"the drain did not say what was left: {done.stderr!r}")
        return f"{time.monotonic() - began:.1f} s"
    finally:
        end(c, "traveller")


def case_host_is_shut_down(c):
    """Before a host is switched off its VMs move, or shut down and start elsewhere at once: nobody waits for a lease."""
    restart(c, "--vmm-path", FAKE)
    leader, others = c.leader()
    leaver = others[0]
    try:
        create(c, "mover", leaver)
        create(c, "slow", leaver, cmdline="moves=never")
        create(c, "local", leaver, "--no-ha", cmdline="moves=never")
        after = last_event(leader)
        began = time.monotonic()
        leaver.ok("node", "shutdown", "--move", "3", "--stop", "30")
        took = time.monotonic() - began
        need(leader.ok("node", "show", leaver.name)["state"] == "off", "it did not say that it has left")
        leaver.stop()
        for name in ("mover", "slow"):
            until(f"{name} runs elsewhere", lambda n=name: leader.vm(n)["state"] == "running" and leader.vm(n)["host"] != leaver.name)
        local = leader.vm("local")
        need(local["state"] == "unowned" and leaver.name in local["reason"], f"{local['state']}: {local['reason']}")
        kinds = [e["kind"] for e in events(leader, after)]
        need("host.left" in kinds and "host.dead" not in kinds, f"{kinds}")
        need(leader.vm("mover")["epoch"] == 2 and "migration.done" in kinds, "mover was not migrated")
        leaver.start("--vmm-path", FAKE)
        until("it is back", lambda: leader.ok("node", "show", leaver.name)["state"] == "up")
        until("its own VM runs again", lambda: leader.vm("local")["state"] == "running")
        return f"{took:.1f} s with a lease of {LEASE_MS} ms"
    finally:
        end(c, "mover", "slow", "local")


def case_majority_ends_with_a_host(c):
    """While a host is off, another one is shut down only if somebody says that the VMs may freeze; a shutdown of its system does."""
    restart(c, "--vmm-path", FAKE)
    leader, (leaver, off) = c.leader()
    try:
        create(c, "mover", leaver)
        off.kill()
        until("it counts as silent", lambda: leader.status()["voters_up"] == 2)
        leaver.refused("node", "shutdown", says="VMs on other hosts would freeze. Start the other hosts first, or add --lose-majority")
        leader.refused("node", "reboot", leaver.name, says="--lose-majority")
        need(leader.vm("mover")["host"] == leaver.name, "its VM has moved all the same")
        done = leaver.drover("node", "shutdown", "--lose-majority")
        need(done.returncode == 0 and "freeze while it is off: only 1 of 3 hosts would be online" in done.stderr, f"{done.returncode}: {done.stderr}")
        leaver.ok("node", "shutdown", "--undo")
        off.start("--vmm-path", FAKE)
        c.whole()
    finally:
        end(c, "mover")


def start_again(c):
    """All hosts are off: they come back, and their VMs start by themselves."""
    for host in reversed(c.hosts):
        host.boot("--vmm-path", FAKE)
    c.whole()


def none_froze(c, after):
    """A guest that stands still while it shuts down has lost its disks' last writes, maybe."""
    bad = [e["text"] for e in events(c.hosts[0], after) if e["kind"] in ("vm.frozen", "host.dead")]
    need(not bad, f"{bad}")


def case_cluster_is_shut_down(c):
    """`drover cluster shutdown` stops every VM, and nothing starts until hosts have come back; then the VMs run again, by their order."""
    restart(c, "--vmm-path", FAKE)
    names = ("last", "second", "first")
    try:
        for name, options in zip(names, ((), ("--start-order", "2"), ("--start-order", "1"))):
            create(c, name, c.hosts[0], *options, "--hosts", c.hosts[0].name, cmdline="stops=1500")
        after = last_event(c.hosts[0])
        c.hosts[1].ok("cluster", "shutdown")
        need(not any(host.vmms() for host in c.hosts), "a VMM is left")
        c.hosts[1].ok("vm", "create", "new", "--memory", "32M", "--kernel", "/fake", "--no-wait")
        time.sleep(2)
        need(c.hosts[1].vm("new")["state"] == "unowned", "a VM was started")
        none_froze(c, after)
        for host in c.hosts:
            host.stop()
        start_again(c)
        for name in names:
            until(f"{name} runs", lambda n=name: c.hosts[0].vm(n)["state"] == "running")
        started = [e for e in events(c.hosts[0], after) if e["kind"] == "vm.started" and e["vm"] in names]
        need([e["vm"] for e in started] == ["first", "second", "last"], f"they started in this order: {started}")
        pause = started[-1]["unix_ms"] - started[0]["unix_ms"]  # on a busy machine a host may tell of a start late
        need(pause > 900, f"no pauses between them: {pause} ms")  # `start-pause` is a second
    finally:
        end(c, "new", *names)


def case_all_hosts_leave_at_once(c):
    """Three hosts are switched off together, without a word to the cluster before: the quick ones wait for the last guest."""
    restart(c, "--vmm-path", FAKE)
    names = [f"guest{host.number}" for host in c.hosts]
    try:
        for name, host in zip(names, c.hosts):
            host.ok("vm", "create", name, "--memory", "32M", "--kernel", "/fake", "--hosts", host.name,
                    "--cmdline", f"stops={3 * LEASE_MS if host.number == 3 else 100}")
        after = last_event(c.hosts[0])
        leaving = [host.popen("node", "shutdown", "--move", "0", "--stop", "60") for host in c.hosts]
        while any(host.process.poll() is None for host in c.hosts):
            for host, command in zip(c.hosts, leaving):
                if command.poll() is not None and host.process.poll() is None:
                    host.stop()
            time.sleep(0.05)
        start_again(c)
        none_froze(c, after)
        for name in names:
            until(f"{name} runs", lambda n=name: c.hosts[0].vm(n)["state"] == "running")
    finally:
        end(c, *names)


def case_last_host_is_shut_down(c):
    """Without a majority no VM can move, and those with HA are frozen: the others are shut down by their power buttons all the same."""
    restart(c, "--vmm-path", FAKE)
    host = c.hosts[2]
    try:
        create(c, "local", host, "--no-ha", cmdline="stops=2000")
        create(c, "frozen", host)
        for other in c.hosts[:2]:
            other.kill()
        until("its lease is over", lambda: any(g["frozen"] for g in Api(host).ask("GET", "/shutdown")["guests"]))
        began = time.monotonic()
        done = host.drover("node", "shutdown", "--stop", "20")
        took = time.monotonic() - began
        need(done.returncode == 0, f"it failed: {done.stderr}")
        need(not host.vmms(), "a VMM is left")
        ended = [line for line in done.stderr.splitlines() if "powering off the VMs" in line]
        need(len(ended) == 1 and "frozen" in ended[0] and "local" not in ended[0], f"not shut down: {done.stderr!r}")
        time.sleep(1)
        need(not host.vmms(), "a VM was started again")
        for other in c.hosts[:2]:
            other.start("--vmm-path", FAKE)
        # Now the cluster can be told: what may start elsewhere does. The rest waits until the host takes VMs again.
        until("frozen runs elsewhere", lambda: host.vm("frozen")["state"] == "running" and host.vm("frozen")["host"] != host.name)
        until("it has left", lambda: c.hosts[0].ok("node", "show", host.name)["state"] == "off")
        host.ok("node", "shutdown", "--undo")
        until("local runs", lambda: c.hosts[0].vm("local")["state"] == "running")
        return f"{took:.1f} s"
    finally:
        end(c, "local", "frozen")


def case_majority_is_lost_during_a_shutdown(c):
    """A VM that was on its way to another host is shut down instead, and not only when its time to move is over."""
    restart(c, "--vmm-path", FAKE)
    host = c.hosts[2]
    try:
        create(c, "local", host, "--no-ha", cmdline="moves=never stops=1000")
        leaving = host.popen("node", "shutdown", "--move", "200", "--stop", "100")
        until("it is on its way", lambda: (host.vm("local")["migration"] or {}).get("phase") == "copying")
        for other in c.hosts[:2]:
            other.kill()
        began = time.monotonic()
        until("the host can be switched off", lambda: leaving.poll() is not None)
        need(leaving.returncode == 0 and not host.vmms(), f"exit {leaving.returncode}, {len(host.vmms())} VMMs are left")
        took = time.monotonic() - began
        for other in c.hosts[:2]:
            other.start("--vmm-path", FAKE)
        host.ok("node", "shutdown", "--undo")
        until("it runs again", lambda: host.vm("local")["state"] == "running")
        return f"{took:.1f} s"
    finally:
        end(c, "local")


def case_host_without_droverd_is_shut_down(c):
    """Its VMs are shut down all the same."""
    restart(c, "--vmm-path", FAKE)
    host = c.hosts[2]
    try:
        create(c, "local", host, "--no-ha", cmdline="stops=2000")
        host.stop()
        done = host.drover("node", "shutdown", "--stop", "20")
        need(done.returncode == 0 and "powering off the VMs" not in done.stderr, f"{done.returncode}: {done.stderr}")
        done = host.drover("node", "shutdown")
        need(done.returncode == 0, f"a second time: {done.stderr}")
    finally:
        end(c, "local")


def case_a_host_is_told_to_reboot(c):
    """From any host, as systemd there does it. One that was started by hand says so, and stays."""
    one, two = c.hosts[:2]
    told, programs = os.path.join(c.work, "told"), os.path.join(c.work, "programs")
    os.makedirs(programs)
    with open(os.path.join(programs, "systemctl"), "w", encoding="ascii") as file:  # a stand-in: nothing here may reboot
        file.write(f'#!/bin/sh\necho "$@" >>{told}\n')
    os.chmod(file.name, 0o755)
    before = {name: os.environ.pop(name, None) for name in ("PATH", "INVOCATION_ID")}
    os.environ["PATH"] = f"{programs}:{before['PATH']}"
    try:
        for host in (one, two):
            host.stop()
        one.start()
        os.environ["INVOCATION_ID"] = "of the test"
        two.start()
    finally:
        for name, value in before.items():
            os.environ.pop(name, None)
            if value is not None:
                os.environ[name] = value
    c.whole()
    two.refused("node", "reboot", one.name, says="droverd was started manually on this host: run 'systemctl reboot' there")
    need(not os.path.exists(told), "it was told all the same")
    task = one.ok("node", "reboot", two.name)["task"]
    until("systemd is told", lambda: one.ok("task", "show", task)["phase"] == "start")
    two.ok("node", "shutdown", "--lose-majority", "--final")  # as its unit does
    for limits, move_s in (((), []), (("--move", "1800"), ["540"]), (("--move", "1800", "--stop", "3600"), ["300"])):
        done = two.drover("node", "shutdown", "--lose-majority", "--final", *limits)
        need(done.returncode == 0 and re.findall(r"migrations are limited to (\d+) s", done.stderr) == move_s, f"{limits}: {done.stderr}")
    one.refused("node", "shutdown", two.name, "--undo", says=task)
    one.ok("task", "wait", one.ok("node", "reboot", "--off", two.name)["task"])
    with open(told, encoding="ascii") as file:
        need(file.read() == "--no-block reboot\n--no-block poweroff\n", "it was told something else")
    one.refused("node", "reboot", "n9", says="no such host")


CASES = [case_a_host_is_told_to_reboot, case_majority_ends_with_a_host, case_last_host_is_shut_down, case_majority_is_lost_during_a_shutdown, case_host_without_droverd_is_shut_down,
         case_drain_ends_with_a_failed_vm, case_drain_waits_for_arriving_vms, case_host_is_shut_down, case_cluster_is_shut_down,
         case_all_hosts_leave_at_once]
