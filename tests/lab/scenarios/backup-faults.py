# SPDX-License-Identifier: Apache-2.0
"""What goes wrong with backups, each with a clear sentence, while the VM writes on: the NAS stands still and the host that saves loses its
power; the NAS is full; its disk flips a bit. Earlier backups stay, and the next one is whole."""
from __future__ import annotations

import time
from typing import TYPE_CHECKING, Any

from lab import nas, own_disks, records, settings

if TYPE_CHECKING:
    from lab.host import Host
    from lab.scenario import Guest, Scenario

COVERS = ("backup", "node-agent/agent", "node-agent/decide")
FRESH = SPOILS = True  # a cluster keeps its backup target after the NAS is gone
LONG = True
STORE_MIB, NEW_MIB = 160, 24
# The NAS's own disk can stand still.
MAKE = """set -e
modprobe loop
mkdir -p /var/lib/drover/nas
truncate -s {mib}M /var/lib/drover/store.img
loop=$(losetup --find --show /var/lib/drover/store.img)
DM_DISABLE_UDEV=1 dmsetup create store --table "0 $(blockdev --getsz $loop) linear $loop 0"
mkfs.ext4 -q -m 0 /dev/mapper/store
mount /dev/mapper/store /var/lib/drover/nas
rmdir /var/lib/drover/nas/lost+found
"""
REMOVE = "umount -l /var/lib/drover/nas; DM_DISABLE_UDEV=1 dmsetup remove --retry store; losetup -D; rm -f /var/lib/drover/store.img; true"
FLIP = """set -e
file=$(find /var/lib/drover/nas/{name}/data -type f -size +4M -printf '%T@ %p\\n' | sort -n | tail -n 1 | cut -d' ' -f2)
chmod u+w $file
printf wrong | dd of=$file bs=1 seek=9000 conv=notrunc status=none
"""


def last(s: Scenario) -> dict[str, Any]:
    backup: dict[str, Any] = s.cluster.read("/backups")["backups"][-1]
    return backup


def wait_backup(s: Scenario, state: str, host: str, timeout: float) -> dict[str, Any]:
    """By that host."""
    end = time.monotonic() + timeout * settings.slack()
    while (backup := last(s))["state"] != state or backup["host"] != host:
        s.check(time.monotonic() < end, f"it is not {state} at {host}: {backup}")
        time.sleep(0.5)
    return backup


def write_new(guest: Guest, uid: str) -> None:
    """Between the server's records and its heartbeats."""
    guest.host.run(f"dd if=/dev/urandom of=/dev/mapper/drover-{uid} bs=1M seek=32 count={NEW_MIB} oflag=direct status=none", timeout=120)


def locks(guest: Guest, server: Host) -> list[str]:
    return list(server.run(f"find /var/lib/drover/nas/{guest.name}/locks -name '{'?' * 64}'").out.split())


def stop_with_lock(s: Scenario, guest: Guest, server: Host, saver: Host) -> None:
    """Stops restic while it holds a lock."""
    deadline = time.monotonic() + 60 * settings.slack()
    while True:
        s.check(time.monotonic() < deadline, "the backup takes no lock")
        if locks(guest, server):
            saver.run("pkill -STOP -x restic; sleep 1")
            if locks(guest, server):
                return
            saver.run("pkill -CONT -x restic", check=False)


def lose_host(s: Scenario, guest: Guest, server: Host) -> list[str]:
    """It saves, and the other one that has the disk begins anew. Returns the locks that it left."""
    saver = next(host for host in s.lab.hosts if host not in (server, guest.host))
    server.run("DM_DISABLE_UDEV=1 dmsetup suspend --noflush --nolockfs store")
    guest.host.run(f"drover backup now {guest.name} > /run/now 2>&1 &")
    wait_backup(s, "running", saver.name, 60)
    s.check(guest.writer.wait_count(20, 60), "the VM waits for the NAS")
    server.run("DM_DISABLE_UDEV=1 dmsetup resume store")
    stop_with_lock(s, guest, server, saver)
    left = locks(guest, server)
    saver.power_cut()
    began = time.monotonic()
    wait_backup(s, "done", guest.host.name, 120 + 6 * s.lease_s)
    s.figure("lost_to_saved_s", time.monotonic() - began)
    saver.power_on()
    saver.wait_ready()
    s.cluster.wait_nodes_up(60)
    own_disks.wait_copies(s, guest, 120)
    return left


def fill(s: Scenario, guest: Guest, server: Host, uid: str) -> None:
    server.run("dd if=/dev/zero of=/var/lib/drover/nas/other bs=1M status=none; sync", timeout=120, check=False)
    write_new(guest, uid)
    said = server.run(["drover", "backup", "now", guest.name], timeout=600, check=False)
    s.check(said.status != 0 and "no space left" in said.err, f"a full NAS: {said.out} {said.err}")
    s.say(said.err.strip())
    server.run("rm /var/lib/drover/nas/other")
    s.cluster.ask("backup", "now", guest.name, timeout=600)


def check_restored(s: Scenario, guest: Guest, name: str, acknowledged: dict[str, int]) -> None:
    disk = s.cluster.read("/disks/" + s.cluster.vm(name)["spec"]["disks"][0]["disk"])
    own_disks.read_copy(s.lab.host(disk["copies"][0]["host"]), disk["uid"], guest.disk)
    problems = records.check_disk(guest.disk, acknowledged)
    s.check_safety(not problems, f"{name}: {'; '.join(problems)}")
    s.cluster.ask("vm", "delete", name, "--disks")


def flip(s: Scenario, guest: Guest, server: Host, left: list[str]) -> None:
    """In what the last backup wrote. A restore finds it, and the next backup mends it."""
    server.run(FLIP.format(name=guest.name))
    words = ["drover", "vm", "restore", guest.name, "--as", "bad", "--no-start"]
    said = server.run(words, timeout=600, check=False)
    s.check(said.status != 0 and "are damaged" in said.err, f"a damaged backup: {said.out} {said.err}")
    s.say(said.err.strip())
    s.check(locks(guest, server) == left, "only the lost host may have left a lock")
    said = server.run(["drover", "backup", "now", guest.name], timeout=600, check=False)
    s.check(said.status != 0 and "in the last 30 minutes" in said.err, f"a repair beside a lock: {said.out} {said.err}")
    server.run(["rm", *left])  # instead of waiting: test_backup_locks covers the expiry
    before = dict(guest.writer.acknowledged)
    s.cluster.ask("backup", "now", guest.name, timeout=600)
    s.cluster.ask("vm", "restore", guest.name, "--as", "good", "--no-start", timeout=600)
    check_restored(s, guest, "good", before)


def run(s: Scenario) -> None:
    guest = own_disks.create_vm(s)
    found = own_disks.wait_copies(s, guest, 60)
    having = [copy["host"] for copy in found["copies"]]
    server = next(host for host in s.lab.hosts if host.name not in having)
    s.server = server
    server.run(MAKE.format(mib=STORE_MIB), timeout=120)
    nas.serve(server)
    write_new(guest, found["uid"])
    s.cluster.ask("backup", "to", f"nfs://{server.address}/")
    s.cluster.ask("backup", "now", guest.name, timeout=600)
    write_new(guest, found["uid"])
    left = lose_host(s, guest, server)
    fill(s, guest, server, found["uid"])
    flip(s, guest, server, left)
    s.check_safety(len([backup for backup in s.cluster.read("/backups")["backups"] if backup["state"] == "done"]) == 4, "earlier backups are gone")
    s.say(server.run(["drover", "backup", "status"]).out)


def end(s: Scenario) -> None:
    if hasattr(s, "server"):
        nas.stop(s.server)
        s.server.run(REMOVE)
