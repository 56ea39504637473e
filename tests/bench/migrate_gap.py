# SPDX-License-Identifier: Apache-2.0
"""The longest wait of a request-and-reply TCP client during an encrypted migration, beside QEMU (encrypted.py).

The client is this machine's TCP stack, on a bridge with both VMMs' taps. It sends each request 1 ms after the previous reply,
so a lost frame costs a retransmission timeout. The server is tests/guests/tcp_echo.c, which dirties memory with each request.
`quiet_gap_ms` is the longest wait before the migration: the noise of the machine."""
import os
import socket
import struct
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import compare
import encrypted
import machine
from encrypted import Figures, Say, vmm

BRIDGE, CLIENT_MAC = "bench0", "52:54:00:00:00:01"
CLIENT, SERVER, PORT = "192.0.2.1", "192.0.2.2", 7
GUEST = encrypted.Guest(compare.guest("tcp_echo.elf"), "used=64 hot=16", "256M", BRIDGE)
MARGIN_S = 0.3  # before and after the migration
THINK_S = 0.001  # without it, the one request is usually inside the guest when it pauses, and cannot be lost
AIM = 0.15
TOTAL_RETRANS = struct.Struct("100xI")  # in struct tcp_info


class Client:
    def __init__(self, link: socket.socket) -> None:
        self.link, self.requests = link, 0
        link.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        link.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))  # the guest answers no FIN

    def longest_wait_ms(self, done: Callable[[], bool] = lambda: True) -> float:
        """Sends requests until MARGIN_S after `done`."""
        longest, end = 0.0, time.monotonic() + MARGIN_S
        while (sent := time.monotonic()) < end:
            self.requests += 1
            request = self.requests.to_bytes(8, "big")
            self.link.sendall(request)
            if self.link.recv(64) != request:
                raise vmm.Failure(f"wrong reply to request {self.requests}")
            longest = max(longest, time.monotonic() - sent)
            time.sleep(THINK_S)
            if not done():
                end = time.monotonic() + MARGIN_S
        return longest * 1000

    def retransmissions(self) -> int:
        return int(TOTAL_RETRANS.unpack(self.link.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, TOTAL_RETRANS.size))[0])


def measure(vm: encrypted.Vm) -> Figures:
    with socket.create_connection((SERVER, PORT), timeout=60) as link, ThreadPoolExecutor() as pool:
        machine.warm(encrypted.WARM_BYTES)
        client = Client(link)
        quiet_ms, before = client.longest_wait_ms(), client.retransmissions()
        vm.start_migration()
        migrated = pool.submit(vm.wait_migrated)
        gap_ms = client.longest_wait_ms(migrated.done)
        migrated.result()
        return {"gap_ms": gap_ms, "quiet_gap_ms": quiet_ms, "retransmissions": client.retransmissions() - before,
                "vmm_ms": vm.figures()["vmm_ms"]}


def run(runs: int, say: Say) -> dict[str, Any]:
    reason = compare.reason_to_skip("tcp_echo.elf") or (None if os.geteuid() == 0 else "it needs root")
    if reason:
        say(f"skipped: {reason}")
        return {"skipped": reason}
    encrypted.own_network()
    encrypted.ip(f"link add {BRIDGE} address {CLIENT_MAC} up type bridge")
    encrypted.ip(f"address add {CLIENT}/24 dev {BRIDGE}")
    encrypted.ip(f"neighbour add {SERVER} lladdr {encrypted.MAC} dev {BRIDGE}")  # the guest answers no ARP
    table, encryption = encrypted.beside_qemu(GUEST, measure, runs, say)
    if not encrypted.WITH_PEERS:
        return encrypted.without_peers(table, encryption)
    return dict(compare.judge({"runs": runs, "encryption": encryption, **compare.ratios(table)}, "gap_ms", {}, say, {"gap_ms": AIM}))
