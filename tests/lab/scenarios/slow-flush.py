# SPDX-License-Identifier: Apache-2.0
"""A cluster with default settings has its pools on drives with slow flushes and no FUA, so a new disk gets a write cache. A Linux guest's
writes must not cost device flushes one by one, unless the user or the guest turns the cache off. Writes that the guest never flushes must be
in a snapshot, and must survive a migration, a reset and a shutdown."""
from __future__ import annotations

import contextlib
import importlib
import itertools
import os
import threading
import time
from typing import TYPE_CHECKING

from lab import caching, records, settings, slow_drive
from lab.caching.shell_guest import ShellGuest

if TYPE_CHECKING:
    from lab.host import Host
    from lab.scenario import Scenario

COVERS = ("vmm/virtio/block", "node-agent/storage", "storage", "migration")
FRESH = SPOILS = True
DISK_CACHE = "auto"
NAME, WRITES, FLUSHES_MAX, FEW_WRITES = "writer", 256, 120, 16
CACHE_TYPE = "/sys/block/vda/cache_type"
FIRST_BYTE = records.AREAS["R"] * records.SLOT  # of the Writer's blocks: where read_snapshot() reads
# Behind the Writer's blocks. The second overwrites more than the cache holds.
WRITE = "dd if=/dev/zero of=/dev/vda bs=64k seek=1024 count={} oflag=direct conv=fsync"
FILL = "dd if=/dev/zero of=/dev/vda bs=256k seek=256 count=160 oflag=direct"


class Writer:
    """The guest writes TAG.N into its Nth block, and reports each completed write. It goes on until the guest or /tmp/go ends, so its last
    writes are always too young for the cache's timer."""

    def __init__(self, guest: ShellGuest, tag: str) -> None:
        guest.s.say(f"unflushed writes: {tag}")
        self.guest, self.tag, self.completed = guest, tag, list[str]()
        self._link = guest.spawn(f"touch /tmp/go; n=0; while [ -e /tmp/go ]; do echo {tag}.$n > /tmp/block; "
                                 f"dd if=/tmp/block of=/dev/vda bs=4k seek=$((n + {FIRST_BYTE // 4096})) conv=sync oflag=direct status=none; "
                                 f"echo {tag}.$n; n=$((n + 1)); usleep 300000; done")
        self._reader = threading.Thread(target=self._read, daemon=True)
        self._reader.start()
        self.wait_writes()
        caching.wait_status(guest.s, NAME, "cached_bytes")

    def _read(self) -> None:
        with contextlib.suppress(OSError), self._link, self._link.makefile() as lines:
            for line in itertools.takewhile(lambda line: line.startswith(self.tag), lines):
                self.completed.append(line.strip())

    def wait_writes(self) -> None:
        wanted = len(self.completed) + 3
        while len(self.completed) < wanted:
            self.guest.s.check(self._reader.is_alive(), f"{self.tag}: the guest does not write")
            time.sleep(0.2)

    def stop(self) -> None:
        self.wait_writes()
        self.guest.run("rm /tmp/go")
        self._reader.join()

    def check(self, host: Host, blocks: str, count: int) -> None:
        found = blocks.replace("\0", "").split()[:count]
        self.guest.s.check_safety(found == self.completed[:count], f"{self.tag}: after {count} writes, {host.name} has {found}")
        self.guest.s.figure(f"{self.tag}_writes", count)

    def check_replicas(self) -> None:
        count = len(self.completed)
        for host in self.guest.pair:
            self.check(host, host.run(f"dd if={self.guest.device}-data bs={4 * count}k skip={FIRST_BYTE} count=1 iflag=direct,skip_bytes").out, count)


def add_pool(s: Scenario, host: Host) -> slow_drive.SlowDrive:
    drive = slow_drive.SlowDrive(host)
    s.cluster.ask("storage", "add", host.name, slow_drive.DEVICE)
    return drive


def count_flushes(guest: ShellGuest, drives: list[slow_drive.SlowDrive], case: str, writes: int) -> int:
    before = slow_drive.settled_counts(drives)[0]
    guest.run(WRITE.format(writes))
    count = slow_drive.settled_counts(drives)[0] - before
    guest.s.figure(f"{case}_flushes", count)
    guest.s.say(f"{case}: {writes} writes and one flush cost {count} device flushes")
    return count


def check_switches(s: Scenario, guest: ShellGuest, drives: list[slow_drive.SlowDrive]) -> None:
    def check(who: str, mode: str) -> None:
        count = count_flushes(guest, drives, f"{who}_write{mode}", FEW_WRITES)
        s.check(count < FEW_WRITES if mode == "back" else count >= len(drives) * FEW_WRITES,
                f"the {who} has chosen write{mode}, but {FEW_WRITES} writes cost {count} device flushes")

    for mode in ("through", "back"):
        s.cluster.ask("disk", "set", NAME, "--cache", f"write{mode}")
        caching.wait_status(s, NAME, "cached_disks", is_set=mode == "back")
        check("user", mode)
    for mode in ("through", "back"):
        said = guest.run(f"echo write {mode} > {CACHE_TYPE}; cat {CACHE_TYPE}")
        s.check(said == f"write {mode}", f"the guest has chosen write {mode}, and sees {said}")
        check("guest", mode)


def check_snapshot(s: Scenario, guest: ShellGuest) -> None:
    writer, path = Writer(guest, "snapshot"), os.path.join(s.lab.run.disks, "snapshot.read")
    count = len(writer.completed)
    s.cluster.ask("vm", "snapshot", NAME, "--name", "first")
    writer.stop()
    for host in guest.pair:
        importlib.import_module("scenarios.disk-snapshot").read_snapshot(host, s.cluster.read(f"/vms/{NAME}/snapshots/first"), path)
        with open(path, encoding="latin-1") as file:
            file.seek(FIRST_BYTE)
            writer.check(host, file.read(4096 * count), count)


def check_migration(s: Scenario, guest: ShellGuest) -> None:
    writer = Writer(guest, "migration")
    with guest.spawn(f"while [ -e /tmp/go ]; do {FILL}; done") as filler:
        s.check(filler.recv(100).startswith(b"160+0"), "the guest does not fill the cache")
        s.figure("cached_before_migration_mib", caching.wait_status(s, NAME, "cached_bytes") >> 20)
        downtime_ms = guest.migrate()
        caching.wait_status(s, NAME, "cached_disks")
        writer.stop()
    guest.run(WRITE.format(1))
    writer.check_replicas()
    s.figure("downtime_ms", downtime_ms)
    s.figure("downtime_limit_ms", settings.pause_ms())
    s.check(downtime_ms <= settings.pause_ms(), f"the downtime was {downtime_ms} ms, and its limit {settings.pause_ms()} ms")


def run(s: Scenario) -> None:
    s.cluster.poll_s = 0.5
    drives = [add_pool(s, host) for host in s.lab.hosts[:2]]
    guest = ShellGuest(s, NAME, 640)
    measured = [pool["sync_write_us"] for pool in s.cluster.read("/storage")["storage"] if s.lab.host(pool["node"]) in guest.pair]
    s.figure("sync_write_us", measured)
    s.check(min(measured) >= 1e6 * slow_drive.FLUSH_S, f"the pools are not measured as slow: {measured}")
    s.check(s.cluster.read(f"/disks/{NAME}")["cache"] == "writeback", "a new disk on slow pools has no write cache")
    caching.wait_status(s, NAME, "cached_disks")
    count = count_flushes(guest, drives, "fresh", WRITES)
    s.check(len(drives) <= count <= FLUSHES_MAX, f"{WRITES} writes and one flush cost {count} device flushes; the limit is {FLUSHES_MAX}")
    check_switches(s, guest, drives)
    check_snapshot(s, guest)
    check_migration(s, guest)

    writer = Writer(guest, "reset")
    s.cluster.ask("vm", "reset", NAME)
    guest.wait_boot()
    writer.check_replicas()
    writer = Writer(guest, "shutdown")
    guest.stop()
    writer.check_replicas()
    s.check_no_resets()
