# SPDX-License-Identifier: Apache-2.0
"""Writes to a block device with FUA and without flushes, as a replicated disk needs them (base/write_through.h)."""
from __future__ import annotations

import ctypes
import errno
import mmap
import os
import struct
import threading

RUN_BYTES = 4 << 20
# linux/aio_abi.h, on x86-64
IO_SETUP, IO_DESTROY, IO_GETEVENTS, IO_SUBMIT = 206, 207, 208, 209
IOCB, EVENT, PWRITE = struct.Struct("QIIHhIQQqQII"), struct.Struct("QQqq"), 1
LIBC = ctypes.CDLL(None, use_errno=True)


def call(*arguments: int) -> None:
    while LIBC.syscall(*(ctypes.c_long(argument) for argument in arguments)) < 0:
        if (code := ctypes.get_errno()) != errno.EINTR:
            raise OSError(code, os.strerror(code))


class WriteThrough:
    """Borrows `file`, which has direct I/O. Collects adjacent writes into a run, and writes one run while the next is
    collected. Takes any alignment, from any thread. After a failed write, every call fails."""

    def __init__(self, file: int, sector: int) -> None:
        self.file, self.sector, self.lock = file, sector, threading.Lock()
        self.run, self.flying = mmap.mmap(-1, RUN_BYTES), mmap.mmap(-1, RUN_BYTES)
        self.run_at = self.run_bytes = self.flying_bytes = self.failure = 0
        self.context = ctypes.c_ulong()
        call(IO_SETUP, 1, ctypes.addressof(self.context))

    def close(self) -> None:
        """What was not drained may be lost."""
        call(IO_DESTROY, self.context.value)

    def write(self, at: int, data: memoryview) -> None:
        with self.lock:
            while len(data) > 0:
                if at != self.run_at + self.run_bytes or self.run_bytes == RUN_BYTES:
                    self._submit()
                if self.run_bytes == 0:
                    head = at % self.sector
                    self.run[:head] = self._read(at - head, head)
                    self.run_at, self.run_bytes = at - head, head
                size = min(len(data), RUN_BYTES - self.run_bytes)
                self.run[self.run_bytes:self.run_bytes + size] = data[:size]
                self.run_bytes += size
                at, data = at + size, data[size:]

    def read(self, at: int, size: int) -> bytes:
        with self.lock:
            self._submit()
            return self._read(at, size)

    def drain(self) -> None:
        """All earlier writes are durable."""
        with self.lock:
            self._submit()
            self._wait()

    def _read(self, at: int, size: int) -> bytes:
        if size == 0:
            return b""
        self._wait()
        head = at % self.sector
        with mmap.mmap(-1, head + size + -(head + size) % self.sector) as sectors:
            got = os.preadv(self.file, [sectors], at - head)
            return sectors[head:min(got, head + size)]

    def _submit(self) -> None:
        if self.run_bytes == 0:
            return
        self._wait()
        tail = -self.run_bytes % self.sector
        size = self.run_bytes + tail
        self.run[self.run_bytes:size] = self._read(self.run_at + self.run_bytes, tail).ljust(tail, b"\0")
        address = ctypes.addressof(ctypes.c_char.from_buffer(self.run))
        request = ctypes.create_string_buffer(IOCB.pack(0, 0, os.RWF_DSYNC, PWRITE, 0, self.file, address, size, self.run_at, 0, 0, 0))
        requests = ctypes.c_void_p(ctypes.addressof(request))
        call(IO_SUBMIT, self.context.value, 1, ctypes.addressof(requests))
        self.run, self.flying, self.run_bytes, self.flying_bytes = self.flying, self.run, 0, size

    def _wait(self) -> None:
        if self.flying_bytes > 0:
            event = ctypes.create_string_buffer(EVENT.size)
            call(IO_GETEVENTS, self.context.value, 1, 1, ctypes.addressof(event), 0)
            written = EVENT.unpack(event.raw)[2]
            if written != self.flying_bytes:
                self.failure = -written if written < 0 else errno.ENOSPC
            self.flying_bytes = 0
        if self.failure != 0:
            raise OSError(self.failure, os.strerror(self.failure))
