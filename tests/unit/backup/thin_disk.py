# SPDX-License-Identifier: Apache-2.0
"""A file as a disk in a thin pool, whose metadata thin_restore writes to another file. So backups can be tested and timed on a kernel without
the device mapper. For tests/unit/backup/test_backup_disk and tests/bench/backup.py."""
from __future__ import annotations

import os
import shutil
import subprocess
from collections.abc import Iterable

PART = 4 << 20  # as it is saved
BLOCK = 65536  # of the pool
PROGRAM = "tests/unit/backup/file_pool"  # drover-backup for such a pool, in the build directory
THIN_RESTORE = "/usr/sbin/thin_restore"
Blocks = tuple[int, int]  # the first one, and how many
# The guest of a restore test: it opens its tap (TUNSETIFF, with the VMM's flags) and sends frames.
FAKE_VMM = ["/usr/bin/python3", "-c", """
import fcntl, os, struct, time
tap = os.open("/dev/net/tun", os.O_RDWR)
fcntl.ioctl(tap, 0x400454CA, struct.pack("16sH22x", b"test0", 0x5102))
while os.write(tap, bytes(80)):
    time.sleep(0.1)
""", "--net", "tap=test0"]


def missing() -> str:
    """What this machine lacks for it; "": nothing."""
    if shutil.which("restic") is None:
        return "restic is missing"
    if not os.path.exists(THIN_RESTORE):
        return "thin-provisioning-tools is missing"
    mounts = subprocess.run(["unshare", "-m", "mount", "-t", "tmpfs", "tmpfs", "/mnt"], check=False, capture_output=True).returncode == 0
    return "" if mounts and os.access("/dev/fuse", os.W_OK) else "nothing can be mounted here"


def missing_for_restore_test() -> str:
    return "" if os.access("/dev/net/tun", os.W_OK) and shutil.which("fusermount3") else "/dev/net/tun or fuse3 is missing"


class Pool:
    """The metadata of a disk's last two snapshots. The directory must allow direct I/O."""

    def __init__(self, work: str) -> None:
        self.path = os.path.join(work, "metadata")
        self.environment = {**os.environ, "DROVER_TEST_METADATA": self.path}
        self.mappings, self.used, self.previous = dict[int, int](), 0, ""

    def snapshot(self, number: int, written: Iterable[Blocks], changed: Iterable[Blocks]) -> None:
        """Adds the volume with that ID. It shares its unchanged blocks with the previous one."""
        fresh = {block for first, count in changed for block in range(first, first + count)}
        blocks = sorted(block for first, count in written for block in range(first, first + count))
        self.mappings = {block: self.mappings[block] if block in self.mappings and block not in fresh else self.used + index
                         for index, block in enumerate(blocks)}
        self.used += len(blocks)
        lines = "".join(f'<single_mapping origin_block="{block}" data_block="{data}" time="0"/>\n' for block, data in self.mappings.items())
        device = f'<device dev_id="{number}" mapped_blocks="{len(blocks)}" transaction="0" creation_time="0" snap_time="0">\n{lines}</device>\n'
        with open(self.path + ".xml", "w", encoding="ascii") as text, open(self.path, "wb") as metadata:
            text.write(f'<superblock uuid="" time="0" transaction="1" flags="0" version="2" data_block_size="{BLOCK // 512}" '
                       f'nr_data_blocks="{self.used + 1}">\n{self.previous}{device}</superblock>\n')
            metadata.truncate(32 << 20)
        subprocess.run([THIN_RESTORE, "-q", "-i", self.path + ".xml", "-o", self.path], check=True)
        self.previous = device


class ThinDisk:
    """It, the place, and the pool's metadata, in one folder."""

    def __init__(self, work: str, program: str, size: int) -> None:
        self.work, self.program, self.size, self.count = work, program, size, 0
        self.written = dict[int, int]()  # of the blocks that have any content: the first ones, and how many follow
        self.path, self.key, self.place = (os.path.join(work, name) for name in ("disk", "key", "place"))
        os.mkdir(self.place)
        self.pool = Pool(work)
        with open(self.key, "w", encoding="ascii") as file:
            file.write("key")
        with open(self.path, "wb") as file:
            file.truncate(size)
        self.environment = self.pool.environment

    def words(self, verb: str, *more: str) -> list[str]:
        return [self.program, verb, "--to", self.place, "--vm", "web", "--key-file", self.key, *more]

    def save(self, changed: list[Blocks]) -> list[str]:
        """The command that saves it once more; `changed`: since the last time."""
        self.count += 1
        self.pool.snapshot(self.count, self.written.items(), changed)
        after = ["--after", f"id{self.count - 1}"] if self.count > 1 else []
        return self.words("save", "--id", f"id{self.count}", "--time", str(1797732000 + self.count), *after,
                          f"1,{self.path},{self.size},{self.count},{self.count - 1},0")
