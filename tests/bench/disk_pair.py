# SPDX-License-Identifier: Apache-2.0
"""A replicated disk and DRBD tuned by hand, on thin volumes in the same pools of two emulated hosts (tests/lab/).

DRBD by hand has a large activity log, more buffers, and its flushes on."""
from __future__ import annotations

import os
import sys
import time
from collections.abc import Callable

TOP = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path.insert(0, os.path.join(TOP, "tests", "lab"))
from lab import paths  # noqa: E402
from lab.host import Host  # noqa: E402

SPAN_MIB, MILLISECONDS = 128, 1000
SIZE = 2 * SPAN_MIB << 20
LARGE_MIB = 16 << 10
GUEST = "/opt/drover/guest/disks.elf"
UID = "00000000000000be"
TOOL, FOLDER, LOAD = "/run/disk_tool", "/var/lib/drover/disks", "/run/diskload"
DROVER, HAND = "drover", "peer"
DEVICES = {HAND: "/dev/drbd1", DROVER: f"/dev/mapper/drover-{UID}"}
LVCREATE = "lvcreate -q --yes --config global/system_id_source=machineid"
VOLUME = f"{LVCREATE} -V {SIZE}b --thin drover/pool --name"
# As the manual of DRBD 8.4 does it, with one command of LVM's before.
BY_HAND = """set -e
{volume} benchhand
dmsetup mknodes
drbdmeta --force 1 v08 /dev/mapper/drover-benchhand internal create-md
drbdsetup new-resource hand
drbdsetup new-minor hand 1 0
drbdsetup attach 1 /dev/mapper/drover-benchhand /dev/mapper/drover-benchhand internal --al-extents=6433
drbdsetup connect hand ipv4:{own}:7801 ipv4:{peer}:7801 --protocol=C --max-buffers=8000 --max-epoch-size=8000 --ping-timeout=100
"""


class Disks:
    """Both, on the first of two hosts. The pools are on the block device named `drive`, by default on virtio disks."""

    def __init__(self, hosts: list[Host], size: int = SIZE, filled_mib: int = SPAN_MIB, drive: str = "") -> None:
        self.hosts, self.size = hosts, size
        for number, host in enumerate(hosts):
            host.put(os.path.join(paths.build_dir(), "tests", "lab", "disk_tool"), TOOL)
            if drive:
                self.below = [drive] * len(hosts)
                host.run([TOOL, FOLDER, "pool-add", f"/dev/{drive}"], timeout=120)
                continue
            self.below = [os.path.basename(host.run(f"readlink /dev/disk/by-id/virtio-shared{n}").out.strip()) for n in range(2)]
            # LVM must not see the other host's pool.
            device = f"/sys/block/{self.below[1 - number]}/device"
            host.run(f"basename $(readlink -f {device}) > /sys/bus/virtio/drivers/virtio_blk/unbind")
            host.run([TOOL, FOLDER, "pool-add", f"/dev/disk/by-id/virtio-shared{number}"], timeout=120)
        pairs = (hosts, hosts[::-1])
        for order in ("make", "attach", "connect"):
            for own, peer in pairs:
                self._order(own, order, f"own={own.address}", f"peer={peer.address}", "secret=5ec4e7")
        for own, peer in pairs:
            own.run(BY_HAND.format(volume=VOLUME.replace(f"{SIZE}b", f"{size}b"), own=own.address, peer=peer.address), timeout=120)
        first = hosts[0]
        first.run("until [ $(grep -c cs:Connected /proc/drbd) = 2 ]; do sleep 0.2; done")
        self._order(first, "first")
        first.run("drbdsetup new-current-uuid --clear-bitmap=yes 1; "
                  "until [ $(grep -c ds:UpToDate/UpToDate /proc/drbd) = 2 ]; do sleep 0.2; done; drbdsetup primary 1")
        self._order(first, "promote")
        for device in DEVICES.values():
            first.run(f"dd if=/dev/zero of={device} bs=1M count={filled_mib} oflag=direct", timeout=300)

    def _order(self, host: Host, order: str, *options: str) -> None:
        host.run([TOOL, FOLDER, order, UID, "slot=3", f"size={self.size}", *options], timeout=120)

    def snapshot(self) -> None:
        for host in self.hosts:
            host.run(f"{LVCREATE} -s drover/drover-{UID} && {LVCREATE} -s drover/benchhand", timeout=120)

    def run_guest(self, disk: str, words: str, program: str = "drover-vmm", mark: Callable[[], None] = lambda: None) -> float:
        """The seconds that tests/guests/disks.c takes. Calls mark() when it begins, and when it ends."""
        first, times = self.hosts[0], list[float]()
        vmm = first.spawn([program, "--name", "bench", "--memory", "64M", "--cpus", "1", "--kernel", GUEST, "--cmdline", words,
                           "--disk", f"{disk},format=raw", "--control", "/run/bench.control"])
        said = b""
        for _, data in vmm.chunks(400):
            said += data.replace(b"\r", b"")
            while len(times) < said.count(b"begin\n") + said.count(b"end\n"):
                times.append(time.monotonic())
                mark()
            if len(times) == 2:
                break
        else:
            raise paths.LabError(f"the guest did not finish '{words}' on {disk}: {said!r}")
        first.run([program, "control", "/run/bench.control", "quit"])
        vmm.wait(60)
        return times[1] - times[0]

    def check_in_sync(self) -> None:
        if self.hosts[0].run("cat /proc/drbd").out.count("UpToDate/UpToDate") != len(DEVICES):
            raise paths.LabError("DRBD has lost a peer, so the figures are void")
