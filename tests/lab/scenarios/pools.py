# SPDX-License-Identifier: Apache-2.0
"""The records server with disks in two replicated pools: placement, growth with one replica, a snapshot, a replica move, a power cut
and a dead device. A full or failed pool leaves the host's other pools alone."""
from __future__ import annotations

import time
from typing import TYPE_CHECKING

from lab import dying_disk, own_disks, settings

if TYPE_CHECKING:
    from collections.abc import Callable

    from lab.host import Host
    from lab.scenario import Guest, Scenario

COVERS = ("storage", "node-agent/storage", "node-agent/agent", "standby")
LONG, FRESH, SPOILS = True, True, True
DEVICE = "/dev/disk/by-id/virtio-shared{}"
CONFIG = f"--config 'global{{system_id_source=machineid}} devices{{{own_disks.LVM_FILTER}}}'"


def until(s: Scenario, what: str, holds: Callable[[], object]) -> None:
    end = time.monotonic() + 120 * settings.slack()
    while not holds():
        s.check(time.monotonic() < end, f"not seen: {what}: {s.cluster.read('/pools')}")
        time.sleep(1)


def states(s: Scenario) -> dict[str, str]:
    return {pool["name"]: pool["state"] for pool in s.cluster.read("/pools")["pools"]}


def volumes(host: Host, group: str) -> list[str]:
    """The first word of each name."""
    return sorted(name.split("-")[0] for name in host.run(f"lvs --noheadings -o lv_name {CONFIG} {group}", timeout=60).out.split())


def wait_pair(s: Scenario, *hosts: Host) -> None:
    for name in ("own", "own-2"):
        own_disks.wait(s, name, "the replicas are not in sync", lambda disk: {(copy["host"], copy["state"]) for copy in disk["copies"]} ==
                       {(host.name, "current") for host in hosts}, 180)


def create(s: Scenario) -> Guest:
    first, second, _ = s.lab.hosts
    s.cluster.ask("pool", "add", "hdd")
    dying_disk.refused(s, "pool 'hdd'", "disk", "create", "early", "8M", "--pool", "hdd")
    for number, host in enumerate((first, second), 1):
        s.cluster.ask("storage", "add", host.name, DEVICE.format(number), "--pool", "hdd")
    dying_disk.refused(s, "pool 'hdd'", "storage", "add", first.name, DEVICE.format(1))
    guest = own_disks.create_vm(s, size=f"{own_disks.SIZE},pool=hdd", options=("--disk", "8M,copies=1"))
    guest.writer.pause_s = 0.2
    return guest


def grow_alone(s: Scenario, guest: Guest, size_mib: int) -> None:
    """The second disk grows with one replica, and then gets another. The guest does not use it, so its host writes."""
    s.say(f"a disk with one replica grows to {size_mib}M, and gets a second one")
    disk = own_disks.wait(s, "own-2", "the disk has two replicas", lambda disk: len(disk["copies"]) == 1)
    device, pair = f"/dev/mapper/drover-{disk['uid']}", s.lab.hosts[:2]
    s.cluster.ask("disk", "resize", "own-2", f"{size_mib}M")
    until(s, "the device grows", lambda: int(guest.host.run(f"blockdev --getsize64 {device}").out) == size_mib << 20)
    written = guest.host.run(f"yes {size_mib} | head -c {size_mib}M > /run/data && dd if=/run/data of={device} bs=1M oflag=direct && md5sum < /run/data").out
    s.cluster.ask("disk", "replicas", "own-2", "2")
    wait_pair(s, *pair)
    s.cluster.wait_vm(guest.name, lambda vm: vm["replica_move"] is None, 60)
    for host in pair:
        read = host.run(f"dd if={device}-data bs=1M count={size_mib} iflag=direct status=none | md5sum").out
        s.check_safety(read == written, f"the replica on {host.name} has wrong data")


def snapshot_beside_full_pool(s: Scenario, guest: Guest) -> None:
    host = guest.host
    s.say(f"a third pool on {host.name} fills")
    device = host.run("truncate -s 96M /var/lib/drover/tiny && losetup --find --show /var/lib/drover/tiny").out.strip()
    s.cluster.ask("pool", "add", "tiny")
    size = s.cluster.ask("storage", "add", host.name, device, "--pool", "tiny")["size_bytes"]
    host.run(f"yes | head -c {size * 9 // 10 >> 20}M > /var/lib/drover/ballast && drover disk import ballast /var/lib/drover/ballast --pool tiny",
             timeout=180)
    until(s, "only that pool is full", lambda: states(s) == {"main": "ready", "hdd": "ready", "tiny": "full"})
    dying_disk.wait_warning(s, "--pool tiny")
    s.say(host.run("drover pool list; drover pool show hdd; drover storage list; drover disk list").out)
    s.cluster.ask("snapshot", "create", guest.name, "early")
    dying_disk.refused(s, "ballast", "pool", "remove", "tiny")
    s.cluster.ask("disk", "delete", "ballast")
    s.cluster.ask("recycle-bin", "empty")
    until(s, "the disk is removed", lambda: len(s.cluster.read("/disks")["disks"]) == 2 and volumes(host, "drover-named-tiny") == ["pool"])
    dying_disk.refused(s, device, "pool", "remove", "tiny")
    s.cluster.ask("storage", "remove", host.name, device)
    s.cluster.ask("pool", "remove", "tiny")
    s.check(not host.run(f"wipefs {device}").out, "the removed device is not blank")


def move(s: Scenario, guest: Guest, third: Host) -> None:
    s.say(f"the second replicas move to {third.name}")
    words = ("disk", "move", "own-2", "--from", own_disks.peer_of(s, own_disks.disk(s, guest), guest.host).name, "--to", third.name, "--yes")
    dying_disk.refused(s, "pool 'hdd'", *words)
    s.cluster.ask("storage", "add", third.name, dying_disk.create(third), "--pool", "hdd")
    s.cluster.ask(*words, timeout=300)
    wait_pair(s, guest.host, third)
    until(s, "each pool has one replica and its snapshot",
          lambda: all(volumes(host, group) == ["drover", "pool", "snap"] for host in (guest.host, third) for group in ("drover", "drover-named-hdd")))


def power_cut(s: Scenario, guest: Guest) -> None:
    lost, fault = guest.host, time.monotonic()
    s.say(f"power cut: {lost.name}")
    lost.power_cut()
    s.wait_moved(guest, fault, lost)
    lost.power_on()
    lost.wait_ready()
    wait_pair(s, lost, guest.host)


def dead_device(s: Scenario, guest: Guest) -> None:
    victim = guest.host
    s.say(f"the device of pool hdd dies on {victim.name}")
    guest.writer.patience_s = 120
    dying_disk.die(victim)
    s.cluster.wait_vm(guest.name, lambda vm: vm["host"] != victim.name, 180)
    s.check(guest.writer.wait_count(5, 60), "the VM takes no records")
    until(s, "only that pool has failed", lambda: states(s) == {"main": "ready", "hdd": "degraded"})
    s.cluster.ask("storage", "add", victim.name, dying_disk.NEW[0], "--pool", "hdd")
    wait_pair(s, victim, guest.host)


def run(s: Scenario) -> None:
    try:
        guest = create(s)
        grow_alone(s, guest, 12)
        s.cluster.ask("disk", "replicas", "own-2", "1")  # DRBD now remembers a peer and its size
        grow_alone(s, guest, 16)
        snapshot_beside_full_pool(s, guest)
        move(s, guest, s.lab.hosts[2])
        power_cut(s, guest)
        dead_device(s, guest)
        own_disks.check_copies(s, guest)
    finally:
        dying_disk.wipe(s.lab)
        s.lab.wipe_shared_disk(3)
