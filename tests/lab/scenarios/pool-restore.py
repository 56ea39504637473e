# SPDX-License-Identifier: Apache-2.0
"""A cluster restore with disks on Ceph and NFS. Since the backup, the VM has restarted on another host, disks have grown or are new,
and snapshots have come and gone. The VM starts with all its data, the other host is fenced, and the new disks stay on the servers."""
from __future__ import annotations

import glob
import time
from typing import TYPE_CHECKING, Any

from lab import own_disks, settings
from lab.caching.shell_guest import ShellGuest
from lab.pools import ceph, nfs

if TYPE_CHECKING:
    from collections.abc import Callable

    from lab.scenario import Scenario

COVERS = ("storage/ceph", "storage/nfs", "storage/shared")
LONG, FRESH, SPOILS = True, True, True
HOSTS = 2
VM, BACKUP = "web", "/var/lib/drover/lab-configuration"
DEVICES = {"ceph": "vda", "nas": "vdb"}  # by pool
SIZE_MIB, GROWN_MIB = 16, 22  # Ceph's images round that up


def before() -> None:
    ceph.before()
    nfs.before()


def ask(s: Scenario, *words: str) -> Any:
    s.say("drover " + " ".join(words))
    return s.cluster.ask(*words, timeout=300)


def until(s: Scenario, what: str, holds: Callable[[], object]) -> None:
    end = time.monotonic() + 90 * settings.slack()
    while not holds():
        s.check(time.monotonic() < end, f"not seen: {what}")
        time.sleep(1)


def ready_disk(s: Scenario, name: str) -> dict[str, Any]:
    return own_disks.wait(s, name, "the disk is not ready", lambda disk: disk["state"] == "ready", 90)


def create_disks(s: Scenario, prefix: str) -> dict[str, str]:
    """One in each pool. Returns their UIDs."""
    for pool in DEVICES:
        ask(s, "disk", "create", f"{prefix}-{pool}", f"{SIZE_MIB}M", "--pool", pool)
    return {pool: ready_disk(s, f"{prefix}-{pool}")["uid"] for pool in DEVICES}


class Subject(ShellGuest):
    """It has a disk in each pool, and starts on the first host."""

    def create_disk(self, name: str, size_mib: int) -> None:
        self.uids = create_disks(self.s, name)

    def create_vm(self, words: list[str]) -> None:
        words[words.index("--disk") + 1] = f"{VM}-ceph"
        self.s.cluster.ask(*words, "--disk", f"{VM}-nas", "--hosts", self.pair[0].name)

    def wait_in_sync(self, name: str | None = None) -> dict[str, Any]:
        return ready_disk(self.s, name or f"{VM}-ceph")

    def write(self, at_mib: int) -> None:
        self.run("; ".join(f"dd if=/dev/urandom of=/dev/{device} bs=64k count=1 seek={at_mib * 16} conv=fsync" for device in DEVICES.values()))

    def digests(self) -> str:
        return self.run("; ".join(f"dd if=/dev/{device} bs=1M iflag=direct 2> /dev/null | md5sum" for device in DEVICES.values()))


def wait_layers(s: Scenario, guest: Subject, nas: nfs.Ganesha, count: int) -> None:
    until(s, f"{count} layers", lambda: len(glob.glob(f"{nas.export}/drover-*/disks/{guest.uids['nas']}/*.qcow2")) == count)


def outdate_backup(s: Scenario, guest: Subject, nas: nfs.Ganesha) -> None:
    ask(s, "snapshot", "delete", VM, "deleted")
    wait_layers(s, guest, nas, 1)
    ask(s, "snapshot", "create", VM, "unknown")
    ask(s, "vm", "kill", VM)
    s.cluster.wait_vm(VM, lambda _: True, 90, state="stopped")
    for pool in DEVICES:
        for prefix in (VM, "unused"):
            ask(s, "disk", "resize", f"{prefix}-{pool}", f"{GROWN_MIB}M")
    ask(s, "vm", "set", VM, "--hosts", s.lab.hosts[1].name)
    ask(s, "vm", "start", VM)
    guest.wait_boot()
    guest.write(GROWN_MIB - 1)


def restore(s: Scenario, guest: Subject) -> None:
    """The lost host is only cut off, and has a write pending on each disk."""
    first, lost = s.lab.hosts
    digests = guest.digests()
    s.say(f"link cut: {lost.name}")
    lost.link_cut()
    writes = [lost.spawn(f"echo late | dd of=/dev/mapper/drover-{uid} bs=4k seek={(GROWN_MIB - 1) * 256} conv=sync oflag=direct")
              for uid in guest.uids.values()]
    until(s, "the first host may leave", lambda: first.run("drover cluster leave --force", timeout=120, check=False).status == 0)
    ask(s, "cluster", "restore", BACKUP, "--confirm-off", lost.name)
    guest.wait_boot()
    s.check_safety(guest.digests() == digests, "the restored VM lacks data")
    s.check(all(write.status is None for write in writes), "the writes are not pending")
    s.say(f"link restored: {lost.name}")
    lost.link_restore()
    until(s, "the pending writes end", lambda: all(write.ended.is_set() for write in writes))
    s.check_safety(all(write.status != 0 for write in writes), "a server has accepted a write from before the restore")
    s.check_safety(guest.digests() == digests, "a write from before the restore has landed")
    s.cluster.wait_nodes_up(60 + 4 * s.lease_s)
    until(s, "the lost host closes the disks", lambda: not lost.run("ls /sys/bus/rbd/devices; pgrep -x drover-chain", check=False).out)


def change_snapshots(s: Scenario, guest: Subject, nas: nfs.Ganesha) -> None:
    guest.write(3)
    digests = guest.digests()
    ask(s, "snapshot", "delete", VM, "deleted")
    wait_layers(s, guest, nas, 1)
    ask(s, "snapshot", "create", VM, "next")
    s.check_safety(guest.digests() == digests, "the snapshots have changed the VM's data")


def run(s: Scenario) -> None:
    with ceph.Server(s.lab.run.disks) as server, nfs.Ganesha(s.lab.run.disks) as nas:
        ceph.install_libraries(s)
        ceph.add_pool(s, server)
        nfs.add_pool(s, nas.source)
        create_disks(s, "unused")
        guest = Subject(s, VM, SIZE_MIB)
        guest.write(1)
        ask(s, "snapshot", "create", VM, "deleted")
        s.lab.hosts[0].run(f"drover cluster backup {BACKUP}")
        guest.write(2)
        new = create_disks(s, "new")
        outdate_backup(s, guest, nas)
        restore(s, guest)
        change_snapshots(s, guest, nas)
        sizes = [disk["size"] for disk in s.cluster.read("/disks")["disks"]]
        s.check(sizes == [f"{GROWN_MIB}M"] * 4, f"the disks of the backup have these sizes: {sizes}")
        create_disks(s, "new")
        s.check_safety(f"drover-{new['ceph']}" in server.images() and glob.glob(f"{nas.export}/drover-*/disks/{new['nas']}/*.qcow2"),
                       "a disk that is newer than the backup is gone")
        s.check_no_resets()
