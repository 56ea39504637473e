# SPDX-License-Identifier: Apache-2.0
"""Pings the NICs of tests/guests/responder.c from a bridge, and accounts for each reply and announcement."""
from __future__ import annotations

import collections
import select
import socket
import struct
import threading
import time
from typing import NamedTuple

ETH_P_ALL, SOL_PACKET, PACKET_AUXDATA, SO_RCVBUFFORCE = 3, 263, 8, 33
FLOWS = 16  # source addresses, so that a tap uses all of its queues


class Path(NamedTuple):
    name: str
    mac: str
    vlan: int = 0
    broadcast: bool = False


def _with_checksum(data: bytes, offset: int) -> bytes:
    total = sum(struct.unpack(f"!{len(data) // 2}H", data)) % 0xffff
    return data[:offset] + struct.pack("!H", 0xffff - total) + data[offset + 2:]


class Pinger:
    """Sends one ping on each path per round."""

    def __init__(self, bridge: str, paths: list[Path]) -> None:
        self.paths, self.rounds = paths, 0
        self.announced: set[tuple[str, int]] = set()  # MAC address and VLAN
        self._replies: collections.Counter[tuple[int, int]] = collections.Counter()  # by path and round
        self._first = 0
        self._ended = threading.Event()
        self._threads = [threading.Thread(target=self._receive, daemon=True)]
        self._wire = socket.socket(socket.AF_PACKET, socket.SOCK_RAW)
        self._wire.setsockopt(SOL_PACKET, PACKET_AUXDATA, 1)
        try:
            self._wire.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, 32 << 20)
        except PermissionError:  # in a user namespace
            self._wire.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 32 << 20)
        self._wire.bind((bridge, ETH_P_ALL))
        self._threads[0].start()

    def _receive(self) -> None:
        while not self._ended.is_set():
            if not select.select([self._wire], [], [], 0.1)[0]:
                continue
            frame, extra, _, _ = self._wire.recvmsg(128, 64)
            sender = frame[6:12].hex(":"), struct.unpack_from("H", extra[0][2], 16)[0] & 0xfff
            if frame[12:14] == b"\x80\x35":
                self.announced.add(sender)
            elif len(frame) >= 46 and frame[12:14] == b"\x08\x00" and frame[23] == socket.IPPROTO_ICMP and frame[34] == 0:
                index, _, number = struct.unpack_from("!HHI", frame, 38)
                if index < len(self.paths) and sender == (self.paths[index].mac, self.paths[index].vlan):
                    self._replies[index, number] += 1

    def send_round(self) -> None:
        addresses = bytes([192, 0, 2, 1 + self.rounds % FLOWS, 192, 0, 2, 200])
        ip = _with_checksum(struct.pack("!BBHIBBH", 0x45, 0, 32, 0, 64, socket.IPPROTO_ICMP, 0) + addresses, 10)
        for index, path in enumerate(self.paths):
            destination = b"\xff" * 6 if path.broadcast else bytes.fromhex(path.mac.replace(":", ""))
            tag = struct.pack("!HH", 0x8100, path.vlan) if path.vlan else b""
            icmp = _with_checksum(struct.pack("!4HI", 0x800, 0, index, self.rounds & 0xffff, self.rounds), 2)
            self._wire.send(destination + self._wire.getsockname()[4] + tag + b"\x08\x00" + ip + icmp)
        self.rounds += 1

    def reach(self, timeout_s: float) -> list[str]:
        """Pings until all paths have answered, and counts from then on. Returns the paths that stay silent."""
        end = time.monotonic() + timeout_s
        while True:
            self.send_round()
            silent = list(self.lost(1))
            if not silent or time.monotonic() > end:
                return silent

    def start(self, per_second: float) -> None:
        def send() -> None:
            due = time.monotonic()
            while not self._ended.wait(due - time.monotonic()):
                self.send_round()
                due += 1 / per_second

        self._threads.append(threading.Thread(target=send, daemon=True))
        self._threads[-1].start()

    def lost(self, timeout_s: float) -> dict[str, int]:
        """Waits for replies to the pings since the previous call. Returns how many are missing on each path that misses any."""
        rounds, end = range(self._first, self.rounds), time.monotonic() + timeout_s
        self._first = rounds.stop
        missing = [(index, number) for index in range(len(self.paths)) for number in rounds]
        while missing and time.monotonic() < end:
            time.sleep(0.02)
            missing = [ping for ping in missing if ping not in self._replies]
        return dict(collections.Counter(self.paths[index].name for index, _ in missing))

    def unannounced(self) -> list[str]:
        return [path.name for path in self.paths if (path.mac, path.vlan) not in self.announced]

    def duplicates(self) -> int:
        return sum(count - 1 for count in list(self._replies.values()))

    def close(self) -> None:
        self._ended.set()
        for thread in self._threads:
            thread.join()
        self._wire.close()
