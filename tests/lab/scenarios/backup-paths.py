# SPDX-License-Identifier: Apache-2.0
"""A VM whose disk is a LUN that all hosts see: its backup has all records of its moment, and comes back as a disk of the cluster's. So does
a second disk, of the cluster's, that the VM gets while it runs."""
from __future__ import annotations

from typing import TYPE_CHECKING

from lab import nas, own_disks, records

if TYPE_CHECKING:
    from lab.scenario import Scenario

COVERS = ("backup", "node-agent/agent", "vmm/storage")
FRESH = SPOILS = True  # a cluster keeps its backup target after the NAS is gone
LUN, SECTORS = "/dev/mapper/lun", 1310720
MAKE = f"DM_DISABLE_UDEV=1 dmsetup create lun --table '0 {SECTORS} linear /dev/disk/by-id/virtio-shared1 0'; dmsetup mknodes"


def run(s: Scenario) -> None:
    s.lab.wipe_shared_disk(1)
    for host in s.lab.hosts:
        host.run(MAKE)
    guest = own_disks.create_vm(s, size=LUN)
    server = next(host for host in s.lab.hosts if host is not guest.host)
    s.server = server
    nas.serve(server)
    s.cluster.ask("backup", "to", f"nfs://{server.address}/")
    before = dict(guest.writer.acknowledged)
    s.cluster.ask("backup", "now", guest.name, timeout=600)
    s.cluster.ask("vm", "restore", guest.name, "--as", "older", "--no-start", timeout=600)
    disk = s.cluster.read("/disks/" + s.cluster.vm("older")["spec"]["disks"][0]["disk"])
    own_disks.read_copy(s.lab.host(disk["copies"][0]["host"]), disk["uid"], guest.disk)
    problems = records.check_disk(guest.disk, before)
    s.check_safety(not problems, f"the restored disk: {'; '.join(problems)}")
    s.cluster.ask("vm", "delete", "older", "--disks")
    save_both(s)


def save_both(s: Scenario) -> None:
    """The VM gets a disk of the cluster's while it runs: its next backup has both."""
    guest = s.guests[-1]
    s.cluster.ask("vm", "set", guest.name, "--disk", "64M")
    vm = s.cluster.wait_vm(guest.name, lambda vm: vm["reason"] == "", 120)
    disk = s.cluster.read("/disks/" + vm["spec"]["disks"][1]["disk"])
    guest.host.run(f"printf both | dd of=/dev/mapper/drover-{disk['uid']} bs=512 conv=sync oflag=direct status=none")
    s.cluster.ask("backup", "now", guest.name, timeout=600)
    s.cluster.ask("vm", "restore", guest.name, "--as", "both", "--no-start", timeout=600)
    disk = s.cluster.read("/disks/" + s.cluster.vm("both")["spec"]["disks"][1]["disk"])
    said = s.lab.host(disk["copies"][0]["host"]).run(f"head -c 4 /dev/mapper/drover-{disk['uid']}-data").out
    s.check_safety(said == "both", f"the second disk begins with {said!r}")


def end(s: Scenario) -> None:
    if hasattr(s, "server"):
        nas.stop(s.server)
