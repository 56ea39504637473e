# SPDX-License-Identifier: Apache-2.0
"""A disk that is used while it is filled from its backup: it has the right data at any time, also while the place is away, after its
process was killed, and after a power cut; and it keeps what was written to it."""
from __future__ import annotations

import time
from typing import TYPE_CHECKING

from lab import fills, settings

if TYPE_CHECKING:
    from lab.host import Host
    from lab.scenario import Scenario

COVERS = ("backup",)
CLUSTER = False
HOSTS = 1
LONG = True
FOLDER = "/var/lib/drover/live"  # on the host's own disk, which a power cut leaves
MIB = 1 << 20
SIZE_MIB = 128
DEVICE = "/run/live"  # udev takes its own name of the device away once drover-backup has changed that
MODULES = "modprobe -a dm-multipath dm-round-robin loop fuse"


def wait(s: Scenario, host: Host, command: str, what: str, timeout: float = 60) -> None:
    end = time.monotonic() + timeout * settings.slack()
    while host.run(command, check=False).status != 0:
        s.check(time.monotonic() < end, f"{what}: {host.run(f'cat {FOLDER}/said; dmsetup status', check=False).out}")
        time.sleep(0.5)


def save(host: Host) -> None:
    """A backup of a disk with data in half of it."""
    host.run(f"mkdir -p {FOLDER}/place; echo secret > {FOLDER}/key; truncate -s {SIZE_MIB}M {FOLDER}/source; truncate -s {SIZE_MIB + 4}M {FOLDER}/disk")
    host.run(f"dd if=/dev/urandom of={FOLDER}/source bs=1M count={SIZE_MIB // 2} seek=16 conv=notrunc status=none", timeout=120)
    host.run(f"{MODULES}; drover-backup save --to {FOLDER}/place --vm web --key-file {FOLDER}/key --id 00000000000000a1 --time 1797602400 "
             f"1,$(losetup --show -f {FOLDER}/source),{SIZE_MIB * MIB}", timeout=600)


def serve(s: Scenario, host: Host, device: str, known: str = "") -> None:
    host.run(f"setsid drover-backup live --to {FOLDER}/place --vm web --key-file {FOLDER}/key --id 00000000000000a1 {known} "
             f"1,{device},{SIZE_MIB * MIB} -- live > {FOLDER}/said 2>&1 < /dev/null & echo $! > {FOLDER}/pid")
    wait(s, host, f"grep -q '(0.10/100' {FOLDER}/said", "the disk can't be used")


def begin(s: Scenario, host: Host, known: str = "") -> str:
    """As after each start of a host: first its own device, then the backup's data over it."""
    device = host.run(f"{MODULES}; losetup --show -f {FOLDER}/disk").out.strip()
    host.run(f"dmsetup create live --table '0 {SIZE_MIB * 2048} linear {device} 0'")
    host.run(f"ln -sfn /dev/dm-$(dmsetup info -c --noheadings -o minor live | tr -d ' ') {DEVICE}")
    serve(s, host, device, known)
    return device


def run(s: Scenario) -> None:
    host = s.lab.hosts[0]
    save(host)
    fills.hold(host)
    began = time.monotonic()
    device = begin(s, host)
    s.figure("usable_s", time.monotonic() - began)
    host.run(f"mv {FOLDER}/place {FOLDER}/away; kill -9 $(cat {FOLDER}/pid)")
    host.run(f"(cmp -n {8 * MIB} -i {64 * MIB} {DEVICE} {FOLDER}/source && touch {FOLDER}/same) > {FOLDER}/compared 2>&1 < /dev/null &")
    time.sleep(3)
    s.check(host.run(f"test -e {FOLDER}/same -o -s {FOLDER}/compared", check=False).status != 0, f"it was read without its backup: {host.run(f'cat {FOLDER}/compared', check=False).out}")
    host.run(f"mv {FOLDER}/away {FOLDER}/place")
    serve(s, host, device, "--known")
    wait(s, host, f"test -e {FOLDER}/same", "what was asked for while nobody served it is wrong, or never came")
    for name in (DEVICE, f"{FOLDER}/source"):
        host.run(f"yes written | dd of={name} bs=100k count=30 seek=400 conv=notrunc,fsync iflag=fullblock status=none")
    host.power_cut()
    host.power_on()
    host.wait_ready()
    begin(s, host, "--known")
    fills.go_on(host)
    wait(s, host, "test ! -e /dev/mapper/live-live", "it is never filled", 120)
    s.figure("filled_s", time.monotonic() - began)
    compared = host.run(f"echo 3 > /proc/sys/vm/drop_caches; cmp {DEVICE} {FOLDER}/source", timeout=120, check=False)
    s.check_safety(compared.status == 0, f"the restored disk differs from its source: {compared.out}{compared.err}")
    wait(s, host, "! pgrep -x drover-backup", "its process goes on")
