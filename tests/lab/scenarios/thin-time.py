# SPDX-License-Identifier: Apache-2.0
"""A thin pool corrupts data after 2^24 snapshots, and its thin IDs end at the same number. One host's pool is about to reach 95% of the
first limit, and another's of the second. Both warn, and then refuse snapshots. A replica still moves from one to a third host, and the
emptied pool is recreated and takes snapshots again. The third host pretends to run a faulty kernel, which only raises an alert."""
from __future__ import annotations

import time
from concurrent.futures import ThreadPoolExecutor
from typing import TYPE_CHECKING

from lab import drover, dying_disk, old_pool, own_disks, settings

if TYPE_CHECKING:
    from collections.abc import Callable

    from lab.cluster import Lab
    from lab.host import Host
    from lab.scenario import Scenario

COVERS = ("storage", "node-agent/storage", "node-agent/health")
FRESH = SPOILS = LONG = True
REFUSED_FROM = 2**24 * 95 // 100 + 1
LIMIT = "has reached its lifetime snapshot limit"
SETTINGS = "sed -i 's/, kernel$//' /etc/drover/droverd.conf; echo 'health-every = 15' >> /etc/drover/droverd.conf; systemctl restart droverd"
OLD_KERNEL = "echo '#1 SMP PREEMPT_DYNAMIC Debian 6.1.170-3' > /run/version; mount --bind /run/version /proc/sys/kernel/version"
PATTERN = "seq 200000 | head -c 1048576"


def change_hosts(lab: Lab) -> None:
    def change(host: Host) -> None:
        if host.name == "h1":
            old_pool.make_aged(host, dying_disk.NEW[0], REFUSED_FROM - 1, 1)
        elif host.name == "h2":
            old_pool.make_aged(host, dying_disk.NEW[1], 1, REFUSED_FROM - 3)  # the disk and one snapshot fit
        else:
            host.run(OLD_KERNEL)
        host.run(SETTINGS)

    with ThreadPoolExecutor() as threads:
        list(threads.map(change, lab.hosts))


def wait(s: Scenario, what: str, holds: Callable[[], bool]) -> None:
    s.say(what)
    end = time.monotonic() + 90 * settings.slack()
    while not holds():
        s.check(time.monotonic() < end, f"timed out: {what}")
        time.sleep(1)


def refused(s: Scenario, why: str, command: str) -> None:
    said = s.lab.hosts[2].run(f"drover {command}", check=False, timeout=150)
    s.say(said.err.strip())
    s.check(said.status != 0 and why in said.err, f"'{command}' is not refused with '{why}'")


def pool_time(host: Host) -> int:
    return int(host.run("dd if=/dev/mapper/drover-pool_tmeta bs=4k count=1 iflag=direct status=none | od -An -tu4 -j44 -N4").out)


def snapshot(s: Scenario, vm: str, name: str) -> list[str]:
    """The hosts that have taken it."""
    s.cluster.ask("snapshot", "create", vm, name)
    return sorted(s.cluster.read(f"/vms/{vm}/snapshots/{name}")["hosts"])


def create_vm(s: Scenario, name: str, hosts: list[Host]) -> str:
    """A stopped VM whose disk has the same name, and PATTERN on each replica. Returns the device of a replica."""
    s.cluster.ask("disk", "create", name, "16M", "--copies", str(len(hosts)), *(word for host in hosts for word in ("--on", host.name)))
    s.cluster.ask("vm", "create", name, "--memory", drover.GUEST_MEMORY, "--kernel", drover.KERNEL, "--disk", name, "--no-start")
    found = own_disks.wait(s, name, "it is not made", lambda disk: {copy["state"] for copy in disk["copies"]} == {"current"})
    device = f"/dev/mapper/drover-{found['uid']}-data"
    for host in hosts:
        host.run(f"{PATTERN} | dd of={device} bs=1M iflag=fullblock oflag=direct conv=fsync status=none")
    return device


def check_refusal(s: Scenario) -> None:
    s.say("both pools warn, and take a last snapshot")
    for name in ("h1", "h2"):
        dying_disk.wait_warning(s, f"'{name}': the storage pool has used 94 % of its lifetime snapshot limit")
    s.check(snapshot(s, "web", "last") == ["h1", "h2"], "the last snapshot is not on both hosts")
    for host in s.lab.hosts[:2]:
        s.say(f"{host.name} refuses the next one")
        create_vm(s, f"on-{host.name}", [host])
        refused(s, LIMIT, f"snapshot create on-{host.name}")
    for host in s.lab.hosts[:2]:
        dying_disk.wait_warning(s, f"'{host.name}': the storage pool {LIMIT}")
    s.cluster.ask("vm", "delete", "on-h2", "--disks")
    s.cluster.ask("recycle-bin", "empty")
    times = [pool_time(host) for host in s.lab.hosts[:2]]
    s.figure("refused_at", times[0])
    s.check_safety(times == [REFUSED_FROM, 2], f"the pools have taken {times} snapshots")


def check_way_out(s: Scenario, device: str) -> None:
    source, emptied, target = s.lab.hosts
    refused(s, "a replica of disk 'web'", "storage recreate h2")
    s.cluster.ask("disk", "move", "web", "--from", "h2", "--to", "h3")
    s.say("the replica leaves h2")
    own_disks.wait(s, "web", "it has not moved", lambda disk: sorted(copy["host"] for copy in disk["copies"]) == ["h1", "h3"], 180)
    s.figure("snapshots_of_move", pool_time(source) - REFUSED_FROM)
    s.check(pool_time(source) > REFUSED_FROM, "the move has not used the reserve")
    for host in (source, target):
        sums = host.run(f"{PATTERN} | md5sum; dd if={device} bs=1M count=1 iflag=direct status=none | md5sum").out.splitlines()
        s.check_safety(sums[0] == sums[1], f"the replica on {host.name} has other data")
    emptied.run(f"lvremove -q -y {old_pool.only(dying_disk.NEW[1])} {old_pool.FIRST}")
    wait(s, "its pool is recreated", lambda: emptied.run("drover storage recreate h2", check=False, timeout=120).status == 0)
    s.check(pool_time(emptied) == 0, "the counter is not reset")
    wait(s, "its warning ends", lambda: "'h2': the storage pool" not in " ".join(s.cluster.read("/cluster")["warnings"]))
    create_vm(s, "new", [emptied])
    s.check(snapshot(s, "new", "again") == ["h2"], "the new pool takes no snapshot")


def check_removal(s: Scenario) -> None:
    """A snapshot goes while a backup reads the pool."""
    host = s.lab.hosts[1]
    uid = s.cluster.read("/vms/new/snapshots/again")["uid"]
    host.run("systemd-run flock /run/drover-backup.lock sleep infinity")
    s.cluster.ask("snapshot", "delete", "new", "again")
    wait(s, "a snapshot is removed beside a backup", lambda: uid not in host.run(f"lvs {old_pool.only(dying_disk.NEW[1])} drover").out)


def run(s: Scenario) -> None:
    try:
        device = create_vm(s, "web", s.lab.hosts[:2])
        dying_disk.wait_warning(s, "'h3': Linux 6.1.170 has a known bug")
        check_refusal(s)
        check_way_out(s, device)
        check_removal(s)
        s.check_no_resets()
    finally:
        dying_disk.wipe(s.lab)
