# SPDX-License-Identifier: Apache-2.0
"""The devices that a copy fills. droverd has admitted each one (base/replica/replicated_device.h)."""
from __future__ import annotations

import fcntl
import os
import stat

from importer.fault import Fault
from importer.write_through import WriteThrough

GRAIN = 64 << 10  # what stays unwritten where all of it is zero
ZEROS = bytes(GRAIN)
BLOCK = 4096  # a replicated disk takes only whole blocks (base/replica/replicated_device.h)


class Target:
    """`PLACE,DEVICE,BYTES`."""

    def __init__(self, words: str) -> None:
        place, _, rest = words.partition(",")
        path, _, size = rest.rpartition(",")
        if not place.isdecimal() or not size.isdecimal() or not path or int(place) < 1:
            raise Fault(f"'{words}' is not INDEX,DEVICE,BYTES")
        self.place, self.path, self.size = int(place), path, int(size)
        try:
            self.file = os.open(path, os.O_RDWR | os.O_CLOEXEC)
            if os.lseek(self.file, 0, os.SEEK_END) < self.size:
                raise Fault(f"{path} is smaller than {self.size} bytes")
            self.device = as_device(self.file)
        except OSError as error:
            raise Fault(f"cannot open {path}: {error.strerror}") from error

    def close(self) -> None:
        if self.device is not None:
            self.device.close()
        file, self.file = self.file, -1
        os.close(file)

    def read(self, at: int, size: int) -> bytes:
        return os.pread(self.file, size, at) if self.device is None else self.device.read(at, size)

    def write(self, at: int, data: bytes | bytearray, blank: bool) -> None:
        """`blank`: the device has zeros there. Only what is none is written."""
        if at < 0 or at + len(data) > self.size:
            raise Fault(f"disk {self.place} is larger at the source than the {self.size} bytes allocated for it")
        begin = 0 if blank else len(data)
        if not blank:
            self.put(at, memoryview(data))
        while begin < len(data):
            end = begin
            while end < len(data) and not is_zero(data, end):
                end = min(end + GRAIN, len(data))
            self.put(at + begin, memoryview(data)[begin:end])
            while end < len(data) and is_zero(data, end):
                end = min(end + GRAIN, len(data))
            begin = end

    def put(self, at: int, data: memoryview) -> None:
        if self.device is not None:
            self.device.write(at, data)
            return
        while len(data) > 0:
            done = os.pwrite(self.file, data, at)
            at, data = at + done, data[done:]

    def clear(self, at: int, size: int) -> None:
        """Zeros, written only where others are."""
        end = min(at + size, self.size)
        while at < end:
            piece = self.read(at, min(GRAIN * 16, end - at))
            if not is_empty(piece):
                self.put(at, memoryview(bytes(len(piece))))
            at += max(len(piece), 1)

    def sync(self) -> None:
        if self.device is not None:
            self.device.drain()
            return
        os.fdatasync(self.file)
        os.posix_fadvise(self.file, 0, 0, os.POSIX_FADV_DONTNEED)  # a host's memory is for its VMs


def as_device(file: int) -> WriteThrough | None:
    """None for a regular file."""
    if not stat.S_ISBLK(os.fstat(file).st_mode):
        return None
    fcntl.fcntl(file, fcntl.F_SETFL, os.O_DIRECT)
    return WriteThrough(file, BLOCK)


def is_empty(data: bytes | bytearray) -> bool:
    """Of any size: only zeros."""
    return all(is_zero(data, at) for at in range(0, len(data), GRAIN))


def is_zero(data: bytes | bytearray, at: int) -> bool:
    piece = data[at:at + GRAIN]
    return piece == (ZEROS if len(piece) == GRAIN else bytes(len(piece)))
