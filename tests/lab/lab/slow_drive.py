# SPDX-License-Identifier: Apache-2.0
"""A drive without power-loss protection: reads and writes are fast, but a flush or a FUA write takes FLUSH_S.

The lab serves it to the host's NBD driver, so that waiting and counting cost the host no CPU time. If the drive has no FUA, Linux
sends a flush after such writes. It disappears when its host loses power."""
from __future__ import annotations

import contextlib
import os
import queue
import socket
import struct
import threading
import time
from typing import TYPE_CHECKING

from . import net
from .paths import LabError

if TYPE_CHECKING:
    from .host import Host

FLUSH_S, BYTES, NAME = 0.04, 4 << 30, "nbd7"
DEVICE = f"/dev/{NAME}"
QUIET_S = 1.5  # a thin pool commits once per second
REQUEST, REPLY, REPLY_MAGIC = struct.Struct(">4xHHQQI"), struct.Struct(">I4xQ"), 0x67446698
READ, WRITE, FLUSH, WITH_FUA = 0, 1, 3, 1
HAS_FLUSH, HAS_FUA = 1 | 4, 8
ATTACH = f"""
import fcntl, os, socket, sys
SET_SOCK, SET_BLKSIZE, DO_IT, SET_SIZE_BLOCKS, SET_FLAGS = 0xab00, 0xab01, 0xab03, 0xab07, 0xab0a
link = socket.create_connection((sys.argv[1].encode(), int(sys.argv[2])))
link.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
device = os.open("{DEVICE}", os.O_RDWR)
for request, value in ((SET_SOCK, link.fileno()), (SET_BLKSIZE, 512), (SET_SIZE_BLOCKS, {BYTES // 512}), (SET_FLAGS, int(sys.argv[3])), (DO_IT, 0)):
    fcntl.ioctl(device, request, value)
"""


class SlowDrive:
    """Appears in the host as DEVICE."""

    def __init__(self, host: Host, has_fua: bool = False) -> None:
        self.flushes = self.fua_writes = 0
        self.written_at = time.monotonic()
        self._late: queue.Queue[tuple[float, int]] = queue.Queue()
        self._sending = threading.Lock()
        host.run("modprobe nbd")
        with socket.create_server((net.ADDRESS, 0)) as listener:
            listener.settimeout(120)
            host.spawn(["python3", "-c", ATTACH, *map(str, listener.getsockname()), str(HAS_FLUSH | HAS_FUA * has_fua)])
            self._link = listener.accept()[0]
        self._link.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        threading.Thread(target=self._serve, args=(os.path.join(host.lab.run.disks, f"{host.name}-slow.raw"),), daemon=True).start()
        threading.Thread(target=self._reply_late, daemon=True).start()
        host.run(f"cd /sys/block/{NAME}; until grep -qx {BYTES // 512} size && grep -q back queue/write_cache; do sleep 0.2; done; "
                 f"grep -qx {has_fua:d} queue/fua")

    def _serve(self, path: str) -> None:
        with contextlib.suppress(ConnectionError), open(path, "w+b") as file, self._link.makefile("rb") as stream:
            file.truncate(BYTES)
            while len(header := stream.read(REQUEST.size)) == REQUEST.size:
                flags, kind, cookie, offset, size = REQUEST.unpack(header)
                if kind == READ:
                    self._reply(cookie, os.pread(file.fileno(), size, offset))
                    continue
                os.pwrite(file.fileno(), stream.read(size), offset)
                self.written_at = time.monotonic()
                if kind == FLUSH or flags & WITH_FUA:
                    self.flushes += kind == FLUSH
                    self.fua_writes += kind == WRITE
                    self._late.put((self.written_at + FLUSH_S, cookie))
                else:
                    self._reply(cookie)

    def _reply(self, cookie: int, data: bytes = b"") -> None:
        with self._sending:
            self._link.sendall(REPLY.pack(REPLY_MAGIC, cookie) + data)

    def _reply_late(self) -> None:
        with contextlib.suppress(ConnectionError):
            while True:
                due, cookie = self._late.get()
                time.sleep(max(0.0, due - time.monotonic()))
                self._reply(cookie)


def settled_counts(drives: list[SlowDrive]) -> tuple[int, int]:
    """The flushes and the FUA writes of all drives so far, once nothing writes to them."""
    end = time.monotonic() + 120
    while any(time.monotonic() < drive.written_at + QUIET_S for drive in drives):
        if time.monotonic() > end:
            raise LabError("the writes to the slow drives do not end")
        time.sleep(0.1)
    return sum(drive.flushes for drive in drives), sum(drive.fua_writes for drive in drives)
