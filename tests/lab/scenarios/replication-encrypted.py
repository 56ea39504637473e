# SPDX-License-Identifier: Apache-2.0
"""Turns encrypt-replication on and off under a guest's writes, and captures what reaches the host of the other replica.

No switch disconnects the replica, not even behind a firewall that drops ESP. Once encryption is on, nothing is replicated in plain text:
not after an address change, not by a host that was off during the switch, and not when the keys are gone."""
from __future__ import annotations

import socket
import struct
import threading
import time
import uuid
from typing import TYPE_CHECKING

from lab import dying_disk, own_disks, records, settings

if TYPE_CHECKING:
    from collections.abc import Callable

    from lab.host import Host
    from lab.scenario import Guest, Scenario

COVERS = ("storage", "node-agent/storage", "node-agent/decide")
FRESH = SPOILS = LONG = True
PORTS = range(17000, 25192)
ESP, ETH_P_ALL = 50, 3
FIREWALL = ("tc qdisc add dev drover0 ingress && "
            f"tc filter add dev drover0 parent ffff: protocol ip u32 match ip protocol {ESP} 0xff action drop")
OTHER_USER = "ip xfrm policy add src 192.0.2.1 dst 192.0.2.2 dir out tmpl proto esp reqid 1"
NEW_ADDRESS = "10.77.0.61"


class Capture(threading.Thread):
    """Counts the ESP packets on a host's cable, and keeps the TCP packets of the replication ports."""

    def __init__(self, host: Host) -> None:
        super().__init__(daemon=True)
        self.esp = 0
        self.plain: list[bytes] = []
        self._ended = False
        self._socket = socket.socket(socket.AF_PACKET, socket.SOCK_RAW)
        self._socket.bind((f"far{host.port.tap[3:]}", ETH_P_ALL))
        self._socket.settimeout(0.2)
        self.start()

    def run(self) -> None:
        while True:
            try:
                frame = self._socket.recv(1 << 17)
            except TimeoutError:
                frame = b""
            if frame[12:14] == b"\x08\x00":
                ports = struct.unpack_from("!HH", frame, 14 + 4 * (frame[14] & 15))
                self.esp += frame[23] == ESP
                if frame[23] == socket.IPPROTO_TCP and any(port in PORTS for port in ports):
                    self.plain.append(frame)
            if self._ended:
                return

    def stop(self) -> None:
        self._ended = True
        self.join()
        self._socket.close()


def wait(s: Scenario, what: str, holds: Callable[[], object]) -> None:
    end = time.monotonic() + 60 * settings.slack()
    while not holds():
        if time.monotonic() > end:
            answer = s.cluster.read("/cluster")
            s.check(False, f"{what}: {answer['replication_encryption']}, {answer['warnings']}")
        time.sleep(0.5)


def state(s: Scenario) -> str:
    return str(s.cluster.read("/cluster")["replication_encryption"]["state"])


def is_alerted(s: Scenario) -> bool:
    return any(alert["kind"] == "encryption_failed" for alert in s.cluster.read("/cluster")["alerts"])


def spis(host: Host) -> set[str]:
    return set(host.run("ip xfrm state list nokeys | grep -o 'spi 0x[0-9a-f]*' | cut -c5-").out.split())


def check_marker(s: Scenario, guest: Guest, peer: Host, encrypted: bool, when: str) -> None:
    marker = f"marker-{uuid.uuid4().hex[:12]}"
    capture = Capture(peer)
    client = records.Client(guest.address, 30 * settings.slack())
    s.check(client.call(f"APPEND {marker}").startswith("OK "), f"{when}: the marker is not written")
    client.close()
    s.check(guest.writer.wait_count(10, 60), f"{when}: the VM takes no records")
    capture.stop()
    if encrypted:
        s.check_safety(not capture.plain, f"{when}: {len(capture.plain)} replication packets are not encrypted")
        s.check(capture.esp >= 10, f"{when}: only {capture.esp} ESP packets")
    else:
        s.check(marker.encode() in b"".join(capture.plain), f"{when}: the capture lacks the marker")


def switch_on_behind_firewall(s: Scenario, guest: Guest, peer: Host) -> None:
    peer.run(FIREWALL)
    s.cluster.ask("cluster", "set", "encrypt-replication", "on")
    dying_disk.wait_warning(s, f"do not reach host '{peer.name}'; allow IP protocol 50")
    s.check("not encrypted yet" in guest.host.run("drover cluster status").out, "the status claims encryption")
    s.check(guest.writer.wait_count(10, 30), "the VM takes no records while ESP is dropped")
    began = time.monotonic()
    peer.run("tc qdisc del dev drover0 ingress")
    wait(s, "encryption does not come on", lambda: state(s) == "on" and not is_alerted(s))
    s.figure("switch_on_s", time.monotonic() - began)


def restart_with_new_address(s: Scenario, peer: Host) -> None:
    """The link keeps the old address. The new agent replaces the keys that it sends with."""
    before = spis(peer)
    peer.run(f"ip address add {NEW_ADDRESS}/24 dev drover0 && echo 'disk-address = {NEW_ADDRESS}' >> /etc/drover/droverd.conf && "
             "systemctl restart droverd", timeout=90)
    wait(s, "no key is replaced", lambda: before - spis(peer))
    wait(s, "the new address gets no keys", lambda: peer.run(f"ip xfrm state list dst {NEW_ADDRESS} nokeys").out)


def switch_off(s: Scenario) -> None:
    began = time.monotonic()
    s.cluster.ask("cluster", "set", "encrypt-replication", "off")
    wait(s, "a host keeps policies or keys",
         lambda: all("10.77." not in host.run("ip xfrm policy; ip xfrm state list nokeys").out for host in s.lab.hosts))
    s.figure("switch_off_s", time.monotonic() - began)


def check_fails_closed(s: Scenario, guest: Guest, peer: Host) -> None:
    peer.power_cut()
    own_disks.wait_copies(s, guest, 60, ("behind", "current"))
    s.cluster.ask("cluster", "set", "encrypt-replication", "on")
    wait(s, "a dead host holds up the switch", lambda: state(s) == "on")
    capture = Capture(peer)
    peer.power_on()
    peer.wait_ready()
    own_disks.wait_copies(s, guest, 120)
    s.say("the VM's host loses its keys")
    guest.host.run("ip xfrm state flush")
    s.check(guest.writer.wait_count(20, 60), "the VM takes no records after its host has lost the keys")
    own_disks.wait_copies(s, guest, 120)
    capture.stop()
    s.check_safety(not capture.plain, f"{len(capture.plain)} replication packets were not encrypted")


def run(s: Scenario) -> None:
    guest = own_disks.create_vm(s)
    own = guest.host
    copies = own_disks.wait_copies(s, guest, 60)["copies"]
    peer = s.lab.host(next(copy["host"] for copy in copies if copy["host"] != own.name))
    s.cluster.prefer(own)
    own.run(f"{OTHER_USER} && dmesg --clear")
    s.check("replication is not encrypted" in own.run("drover cluster status").out, "the status does not warn")
    check_marker(s, guest, peer, False, "at first")
    began = time.monotonic()
    s.say("on, behind a firewall")
    switch_on_behind_firewall(s, guest, peer)
    check_marker(s, guest, peer, True, "after the switch")
    s.say("a new address")
    restart_with_new_address(s, peer)
    check_marker(s, guest, peer, True, "after the address change")
    s.say("off")
    switch_off(s)
    check_marker(s, guest, peer, False, "after turning it off")
    times = [moment for moment in guest.writer.answer_times if moment > began]
    s.figure("longest_write_pause_s", max(later - earlier for earlier, later in zip(times, times[1:])))
    said = own.run("dmesg | grep drbd || true").out
    s.check("Connection closed" not in said, f"a switch has disconnected the replica: {said}")
    s.check("192.0.2.1" in own.run("ip xfrm policy").out, "another user's policy is gone")
    s.say(f"on, while {peer.name} is off")
    check_fails_closed(s, guest, peer)
    check_marker(s, guest, peer, True, "at the end")
    own_disks.check_copies(s, guest)
    s.check_no_resets()
