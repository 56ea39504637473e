# SPDX-License-Identifier: Apache-2.0
"""Cases of test_migrate: no network frame is lost. The VMMs' taps share a bridge in a network namespace of the case's own."""
from __future__ import annotations

import contextlib
import ctypes
import os
import subprocess
import sys
import time
from collections.abc import Iterator
from typing import Any

import process
import vmm

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lab"))
from lab import pings

CLONE_NEWNET = 0x40000000
ONE, MANY, INTEL = (f"52:54:00:00:00:0{number}" for number in (1, 2, 3))
NICS = {ONE: "queues=1", MANY: "queues=3,any-mac", INTEL: "model=e1000e"}
PATHS = [pings.Path("one queue", ONE), pings.Path("multiqueue", MANY), pings.Path("e1000e", INTEL),
         pings.Path("VLAN", MANY, vlan=10), pings.Path("high VLAN", MANY, vlan=4094), pings.Path("e1000e VLAN", INTEL, vlan=33)]
WAIT_S = 20 * process.SLOWER


def expect(found: object, wanted: object, what: str) -> None:
    if found != wanted:
        raise vmm.Failure(f"{what}: {found}, not {wanted}")


def ip(*lines: str) -> None:
    subprocess.run(["ip", "-batch", "-"], input="\n".join(lines), text=True, check=True)


class Network:
    """A guest that answers pings, and the VMMs to which it migrates."""

    def __init__(self, machines: vmm.Machines, pinger: pings.Pinger) -> None:
        self.machines, self.pinger = machines, pinger
        self.guest = self.start()
        expect(pinger.reach(WAIT_S), [], "silent paths")

    def start(self, *words: str, mtu: int = 1500) -> Any:
        name = f"vm{len(self.machines.all)}"
        for index, (mac, options) in enumerate(NICS.items()):
            tap = f"{name}n{index}"
            ip(f"tuntap add {tap} mode tap multi_queue", f"link set {tap} mtu {mtu} master switch up")
            words += ("--net", f"tap={tap},mac={mac},{options}" + (f",mtu={mtu}" if mac == ONE else ""))
        return self.machines.start(name, *words, kernel=process.guest("responder"), memory="64M")

    def migrate(self, *words: str) -> Any:
        """Returns the final frame counts. The source is told to quit as soon as an agent could."""
        source, target = self.guest, self.start("--incoming", "tcp:127.0.0.1:0")
        self.pinger.announced.clear()
        source.control("migrate", target.status()["incoming_uri"], "--max-downtime", "5000", *words)
        source.control("quit")
        expect(source.process.wait(WAIT_S), 0, "the source's exit status")
        target.wait_for(lambda: not self.pinger.unannounced(), 10, "an announcement on each NIC and VLAN")
        target.wait_for(lambda: not target.status()["migration"]["frames"]["ongoing"], 10, "the final frame counts")
        self.guest = target
        return target.status()["migration"]["frames"]

    def send_while_paused(self, rounds: int) -> None:
        self.guest.control("pause")
        for _ in range(rounds):
            self.pinger.send_round()


@contextlib.contextmanager
def network(paths: list[pings.Path]) -> Iterator[Network]:
    libc = ctypes.CDLL(None)
    with open("/proc/thread-self/ns/net", "rb") as home, contextlib.ExitStack() as stack:
        expect(libc.unshare(CLONE_NEWNET), 0, "the result of creating a network namespace")
        stack.callback(libc.setns, home.fileno(), CLONE_NEWNET)
        with contextlib.suppress(FileNotFoundError), open("/proc/sys/net/ipv6/conf/default/disable_ipv6", "w", encoding="ascii") as setting:
            setting.write("1")
        ip("link set lo up", "link add name switch address 02:00:00:00:00:01 type bridge mcast_snooping 0", "link set switch up")
        machines = stack.enter_context(vmm.Machines())
        yield Network(machines, stack.enter_context(contextlib.closing(pings.Pinger("switch", paths))))
        expect([one.name for one in machines.all if b"REFLECTED" in one.serial()], [], "VMMs whose guest received its own frames")


def test_frames_are_not_lost_in_precopy_or_postcopy() -> str:
    with network([*PATHS, pings.Path("broadcast", ONE, broadcast=True)]) as net:
        net.pinger.start(50)
        forwarded = sum(net.migrate("--post-copy", mode)["forwarded"] for mode in ("never", "now") * 3)
        time.sleep(0.2)
        expect(net.pinger.lost(WAIT_S), {}, "lost pings")
        return f"{forwarded} frames forwarded, {net.pinger.duplicates()} duplicates"


def test_frames_follow_a_paused_guest_through_two_migrations() -> None:
    """They outnumber the guest's buffers. The VMM in the middle knows the VLANs only from the saved state."""
    with network(PATHS) as net:
        net.send_while_paused(200)
        for _ in range(2):
            expect(net.migrate(), {"forwarded": 200 * len(PATHS), "dropped": 0, "ongoing": False}, "frames")
        net.guest.control("resume")
        expect(net.pinger.lost(WAIT_S), {}, "lost pings")
        expect(net.pinger.duplicates(), 0, "duplicates")


def test_frames_reach_the_other_addresses_of_a_guest() -> None:
    routers = [pings.Path("VRRP", "00:00:5e:00:01:01"), pings.Path("e1000e VRRP", "00:00:5e:00:02:03", vlan=33)]
    with network([*routers, pings.Path("nested", "06:00:5e:00:00:02", vlan=10)]) as net:
        net.pinger.start(50)
        for _ in range(2):
            net.migrate()
        expect(net.pinger.lost(WAIT_S), {}, "lost pings")


def test_frames_are_snooped_without_a_packet_socket() -> None:
    """With one, a jailed VMM could send on every interface of the host."""
    with network(PATHS) as net:
        ip("tuntap add added mode tap")
        net.guest.control("add-net", "tap=added")
        with open("/proc/thread-self/net/packet", encoding="ascii") as sockets:
            expect(len(sockets.readlines()[1:]), 1, "packet sockets, including the pinger's")


def test_frames_stay_at_the_source_when_the_handover_fails() -> None:
    with network(PATHS) as net:
        net.send_while_paused(100)
        target = net.start("--incoming", "tcp:127.0.0.1:0", mtu=1400)  # refused only when the state is loaded
        answer = net.guest.control("migrate", target.status()["incoming_uri"], "--max-downtime", "5000", check=False)
        expect("MTU of 1500" in str(answer), True, f"whether {answer} names the MTU")
        net.guest.control("resume")
        expect(net.pinger.lost(WAIT_S), {}, "lost pings")
        expect(net.pinger.announced, set(), "announcements")
