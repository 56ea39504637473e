# SPDX-License-Identifier: Apache-2.0
"""A VM whose writes can outlast its freeze, because its NBD server is on its own host, and a fence agent for that host."""
import os
import signal
import subprocess
import time

from cases_power import Bmc, node, prove
from loopback import BUILD, GUESTS, LEASE_MS, ArmedKeeper, Cluster, Host, need, until


def lose_host(leader: Host, bmc: Bmc, url: str) -> float:
    """Returns the seconds from the host's last sign of life to the failover."""
    lost = bmc.host
    leader.ok("vm", "create", "late", "--memory", "32M", "--kernel", os.path.join(GUESTS, "timer.elf"), "--disk", url + ",format=raw", "--hosts", lost.name)
    leader.ok("vm", "set", "late", "--hosts", "")
    until("HA names its condition", lambda: f"Active: fails over only once {lost.name} is confirmed off" in leader.drover("vm", "show", "late").stdout)
    began = time.monotonic()
    lost.signal(signal.SIGSTOP)
    until("its watchdog has fenced it", lambda: node(leader, lost.name)["state"] == "dead")
    need(leader.vm("late")["host"] == lost.name, "the VM has left a host that is on")
    until("the failover", lambda: (vm := leader.vm("late"))["state"] == "running" and vm["host"] != lost.name, 60 + 24 * LEASE_MS / 1000, 0.5)
    took = time.monotonic() - began
    need(node(leader, lost.name)["proof"]["kind"] == "power_off" and took > 12 * LEASE_MS / 1000, f"failed over after {took:.0f} s")
    return took


def case_late_writes_wait_for_the_fence_agent(c: Cluster) -> str:
    """The host is powered off in spite of its watchdog, but not during a short outage."""
    c.hosts_have_kvm()
    leader, (lost, _) = c.leader()
    socket = os.path.join(lost.folder, "nbd")
    with Bmc(lost) as bmc:
        c.whole()
        prove(leader, bmc)
        lost.stop()
        keeper = ArmedKeeper(lost.run)
        lost.start("--watchdog", keeper.DEVICE, "--vmm-path", os.path.join(BUILD, "drover-vmm"))
        keeper.serve()
        server = subprocess.Popen(["qemu-nbd", "-t", "-e", "2", "-f", "raw", "-k", socket, "null-co://"], stderr=subprocess.DEVNULL)
        try:
            c.whole()
            until("its watchdog, and the server", lambda: node(leader, lost.name)["watchdog_ms"] > 0 and os.path.exists(socket))
            took = lose_host(leader, bmc, f"nbd+unix:///?socket={socket}")
            leader.ok("node", "fence-agent", lost.name, "--none")
            leader.ok("vm", "kill", "late")
            leader.ok("vm", "delete", "late")
        finally:
            server.kill()
            server.wait()
            keeper.die()
            keeper.lock.close()
    c.whole()
    until("the frozen VMM is gone", lambda: not lost.vmms())
    return f"failover after {took * 1000 / LEASE_MS:.1f} L"


CASES = [case_late_writes_wait_for_the_fence_agent]
