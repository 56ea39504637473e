# SPDX-License-Identifier: Apache-2.0
"""Writes to a block device with FUA and without flushes, as a replicated disk needs them (base/write_through.h)."""
from __future__ import annotations

import ctypes
import dataclasses
import errno
import mmap
import os
import struct
import threading

BATCH_BYTES, BATCH_RUNS = 16 << 20, 256
# linux/aio_abi.h, on x86-64
IO_SETUP, IO_DESTROY, IO_GETEVENTS, IO_SUBMIT = 206, 207, 208, 209
IOCB, EVENT, PWRITE = struct.Struct("QIIHhIQQqQII"), struct.Struct("QQqq"), 1
LIBC = ctypes.CDLL(None, use_errno=True)


def call(*arguments: int) -> int:
    while (result := int(LIBC.syscall(*(ctypes.c_long(argument) for argument in arguments)))) < 0:
        if (code := ctypes.get_errno()) != errno.EINTR:
            raise OSError(code, os.strerror(code))
    return result


@dataclasses.dataclass
class Run:
    """Adjacent writes. It begins at a sector."""
    begin: int
    end: int


def overlaps(runs: list[Run], begin: int, end: int) -> bool:
    return any(begin < run.end and run.begin < end for run in runs)


class WriteThrough:
    """Borrows `file`, which has direct I/O. Collects writes into a batch, and has one batch in flight while the next is
    collected. Takes any alignment, from any thread. After a failed write, every call fails."""

    def __init__(self, file: int, sector: int) -> None:
        self.file, self.sector, self.lock = file, sector, threading.Lock()
        self.data, self.flying_data = mmap.mmap(-1, BATCH_BYTES), mmap.mmap(-1, BATCH_BYTES)
        self.runs: list[Run] = []  # they follow each other in `data`, and only the last may end within a sector
        self.flying: list[Run] = []
        self.used = self.failure = 0
        self.context = ctypes.c_ulong()
        call(IO_SETUP, BATCH_RUNS, ctypes.addressof(self.context))

    def close(self) -> None:
        """What was not drained may be lost."""
        call(IO_DESTROY, self.context.value)

    def write(self, at: int, data: memoryview) -> None:
        with self.lock:
            self._check()
            while len(data) > 0:
                if not self.runs or at != self.runs[-1].end or self.used == BATCH_BYTES or overlaps(self.runs, at, at + len(data)):
                    self._begin_run(at, len(data))
                size = min(len(data), BATCH_BYTES - self.used)
                self._append(data[:size])
                at, data = at + size, data[size:]

    def read(self, at: int, size: int) -> bytes:
        with self.lock:
            self._check()
            if overlaps(self.runs, at, at + size):
                self._submit()
            return self._read(at, size)

    def drain(self) -> None:
        """All earlier writes are durable."""
        with self.lock:
            self._submit()
            self._wait()

    def _append(self, data: bytes | memoryview) -> None:
        self.data[self.used:self.used + len(data)] = data
        self.used += len(data)
        self.runs[-1].end += len(data)

    def _begin_run(self, at: int, size: int) -> None:
        self._end_run()
        if self.used == BATCH_BYTES or len(self.runs) == BATCH_RUNS or overlaps(self.runs, at, at + size):
            self._submit()
        begin = at - at % self.sector
        head = self._read(begin, at - begin).ljust(at - begin, b"\0")
        self.runs.append(Run(begin, begin))
        self._append(head)

    def _end_run(self) -> None:
        if tail := -self.used % self.sector:
            self._append(self._read(self.runs[-1].end, tail).ljust(tail, b"\0"))

    def _read(self, at: int, size: int) -> bytes:
        if size == 0:
            return b""
        if overlaps(self.flying, at, at + size):
            self._wait()
        head = at % self.sector
        with mmap.mmap(-1, head + size + -(head + size) % self.sector) as sectors:
            got = os.preadv(self.file, [sectors], at - head)
            return sectors[head:min(got, head + size)]

    def _submit(self) -> None:
        self._wait()
        self._end_run()
        address = ctypes.addressof(ctypes.c_char.from_buffer(self.data))
        requests = []
        for run in self.runs:
            size = run.end - run.begin  # also the request's tag, which its event returns
            requests.append(ctypes.create_string_buffer(IOCB.pack(size, 0, os.RWF_DSYNC, PWRITE, 0, self.file, address, size, run.begin, 0, 0, 0)))
            address += size
        try:
            while rest := requests[len(self.flying):]:
                pointers = (ctypes.c_void_p * len(rest))(*map(ctypes.addressof, rest))
                taken = call(IO_SUBMIT, self.context.value, len(rest), ctypes.addressof(pointers))
                self.flying = self.runs[:len(self.flying) + taken]
        except OSError as error:
            self.failure = error.errno or errno.EIO
            raise
        self.data, self.flying_data, self.runs, self.used = self.flying_data, self.data, [], 0

    def _wait(self) -> None:
        event = ctypes.create_string_buffer(EVENT.size)
        while self.flying:
            call(IO_GETEVENTS, self.context.value, 1, 1, ctypes.addressof(event), 0)
            self.flying.pop()
            size, _, written, _ = EVENT.unpack(event.raw)
            if written != size:
                self.failure = -written if written < 0 else errno.ENOSPC
        self._check()

    def _check(self) -> None:
        if self.failure != 0:
            raise OSError(self.failure, os.strerror(self.failure))
