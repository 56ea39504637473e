# SPDX-License-Identifier: Apache-2.0
"""A migration between hosts with bridges of their own, behind a switch that does not learn the guest's new port."""
import contextlib
import os
import pathlib
import subprocess
import sys

from loopback import GUESTS, TOP, Cluster, Skipped, need, until

sys.path.append(os.path.join(TOP, "tests/lab"))
from lab import pings

MAC = "52:54:00:00:19:01"
OWN_SYSFS = ("unshare", "-m", "sh", "-c", 'mount -t sysfs sysfs /sys && exec "$@"', "sh")


def run(*commands: str) -> None:
    for command in commands:
        subprocess.run(command.split(), check=True)


def packet_sockets() -> int:
    return len(pathlib.Path("/proc/net/packet").read_text("ascii").splitlines()) - 1


def case_frames_of_a_slow_switch_are_forwarded(c: Cluster) -> None:
    """Pings that reach the source after the announcement are answered, and nothing stays on its uplink."""
    c.hosts_have_kvm()
    if "4294967295" not in pathlib.Path("/proc/self/uid_map").read_text("ascii"):
        raise Skipped("eBPF needs the host's root user")
    with contextlib.ExitStack() as stack:
        run("ip link add slow up address 02:00:00:00:19:00 type bridge")
        stack.callback(run, "ip link del slow")
        for host in c.hosts:
            name = host.name
            run(f"ip link add br{name} up type bridge", f"ip link add to{name} up master slow type veth peer name up{name}",
                f"ip link set up{name} master br{name} up")
            stack.callback(run, f"ip link del to{name}", f"ip link del br{name}")
            host.stop()
            host.start("--bridge", f"br{name}", inside=OWN_SYSFS)
        c.whole()
        one = c.hosts[0]
        one.ok("vm", "create", "web", "--memory", "64M", "--kernel", os.path.join(GUESTS, "responder.elf"), "--net", f"mac={MAC}")
        pinger = stack.enter_context(contextlib.closing(pings.Pinger("slow", [pings.Path("web", MAC)])))
        need(not pinger.reach(30), "the guest does not answer")
        sockets = packet_sockets()
        source = next(host for host in c.hosts if host.vmms())
        run(f"bridge fdb replace {MAC} dev to{source.name} master static sticky")
        pinger.start(100)
        one.ok("vm", "migrate", "web", "--max-downtime", "10000", "--no-wait")
        until("the guest is announced", lambda: pinger.announced, step=0.005)
        rounds = pinger.rounds
        until("the switch has misdirected some pings", lambda: pinger.rounds >= rounds + 10, step=0.005)
        run(f"bridge fdb del {MAC} dev to{source.name} master")
        lost = pinger.lost(10)
        need(not lost, f"lost pings: {lost}")
        until("the source stops listening", lambda: packet_sockets() <= sockets)


CASES = [case_frames_of_a_slow_switch_are_forwarded]
