# SPDX-License-Identifier: Apache-2.0
"""A migration between hosts with bridges of their own, behind a switch that does not learn the guest's new port."""
import contextlib
import os
import pathlib
import signal
import socket
import subprocess
import sys

from loopback import GUESTS, TOP, Cluster, Host, Skipped, need, until

sys.path.append(os.path.join(TOP, "tests/lab"))
from lab import pings

MAC = "52:54:00:00:19:01"
PINGS = 10
OWN_SYSFS = ("unshare", "-m", "sh", "-c", 'mount -t sysfs sysfs /sys && exec "$@"', "sh")


def run(*commands: str) -> None:
    for command in commands:
        subprocess.run(command.split(), check=True)


def listens(host: Host) -> bool:
    uplink = str(socket.if_nametoindex(f"up{host.name}"))
    return any(line.split()[4] == uplink for line in pathlib.Path("/proc/net/packet").read_text("ascii").splitlines())


def misdirect(source: Host, pinger: pings.Pinger) -> None:
    """Announces the guest to the source's bridge and pings it. Returns when the tap has the last ping, or the report of its loss."""
    with socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(pings.ETH_P_ALL)) as wire:
        wire.settimeout(30)
        wire.sendto(bytes.fromhex("ff" * 6 + MAC.replace(":", "") + "8035").ljust(60, b"\0"), (f"to{source.name}", 0))
        for _ in range(PINGS):
            pinger.send_round()
        while True:
            frame, (port, *_) = wire.recvfrom(128)
            is_last_ping = frame[:6].hex(":") == MAC and frame[42:46] == (pinger.rounds - 1).to_bytes(4, "big")
            if port.startswith("dr") and (is_last_ping or frame[14:22] == b"lost" + PINGS.to_bytes(4, "big")):
                return


def migrate(source: Host, pinger: pings.Pinger) -> int:
    """Returns the dropped frames. The source's VMM is stopped while the pings arrive, so they cannot miss its time limits."""
    source.ok("vm", "pause", "web")
    run(f"bridge fdb replace {MAC} dev to{source.name} master static sticky")
    pid = source.vmm_status(source.vmms()[0])["pid"]
    os.kill(pid, signal.SIGSTOP)
    try:
        source.ok("vm", "migrate", "web", "--max-downtime", "10000", "--no-wait")
        until("the source listens", lambda: listens(source))
        misdirect(source, pinger)
    finally:
        os.kill(pid, signal.SIGCONT)
    until("the source stops listening", lambda: not source.vmms() and not listens(source))
    until("the counts are final", lambda: not source.vm("web")["last_migration"]["frames"]["ongoing"])
    run(f"bridge fdb del {MAC} dev to{source.name} master")
    source.ok("vm", "resume", "web")
    return source.vm("web")["last_migration"]["frames"]["dropped"]


def case_frames_of_a_slow_switch_are_forwarded(c: Cluster) -> None:
    """Pings that reach the source after the announcement are answered, or counted as dropped if its bridge filters."""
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
        for isolated, expected in (("off", 0), ("on", PINGS)):
            source = next(host for host in c.hosts if host.vmms())
            run(f"bridge link set dev up{source.name} isolated {isolated}")
            dropped = migrate(source, pinger)
            lost = sum(pinger.lost(0.2 if expected else 30).values())
            need(lost == dropped == expected, f"{lost} pings lost and {dropped} frames dropped, instead of {expected}")


CASES = [case_frames_of_a_slow_switch_are_forwarded]
