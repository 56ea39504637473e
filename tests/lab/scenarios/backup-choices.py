# SPDX-License-Identifier: Apache-2.0
"""A running VM has a qcow2 disk on shared storage, and two excluded disks. Its backup has every record of its moment. A restore under a
new name creates the excluded disks empty or omits them; a restore test and a restore in place leave them unchanged."""
from __future__ import annotations

from typing import TYPE_CHECKING, Any

from lab import nas, own_disks, records

if TYPE_CHECKING:
    from lab.scenario import Scenario

COVERS = ("backup", "node-agent/api/backup", "vmm/storage")
FRESH = True  # the NAS of an earlier scenario is gone, with backups that the cluster would miss
LONG, SPOILS, PATIENT, HOSTS = True, True, True, 2
IMAGE, LUN = "/dev/disk/by-id/virtio-shared1", "/dev/mapper/lun"


def disks_of(s: Scenario, name: str) -> list[dict[str, Any]]:
    return list(s.cluster.vm(name)["spec"]["disks"])


def head(s: Scenario, entry: dict[str, Any]) -> str:
    disk = s.cluster.read("/disks/" + entry["disk"])
    host = s.lab.host(disk["copies"][0]["host"])
    return str(host.run(f"dd if=/dev/mapper/drover-{disk['uid']}-data bs=4k count=1 iflag=direct status=none | tr -d '\\0'").out)


def restore(s: Scenario, *words: str) -> str:
    return str(s.lab.hosts[0].run(["drover", "vm", "restore", "own", "--no-start", *words], timeout=900).out)


def run(s: Scenario) -> None:
    for number in (1, 2):
        s.lab.wipe_shared_disk(number)
    for host in s.lab.hosts:
        host.run("dmsetup create lun --uuid mpath-36001405000000000000000000000002 --table '0 32768 linear /dev/disk/by-id/virtio-shared2 0' && dmsetup mknodes lun")
    s.lab.hosts[0].run(f"qemu-img create -q -f qcow2 {IMAGE} 640M && sync {IMAGE}")
    guest = own_disks.create_vm(s, size=IMAGE + ",format=qcow2", options=("--disk", "64M,no-backup", "--disk", LUN + ",no-backup"))
    guest.writer.pause_s = 2  # a backup yields to the guest, which would otherwise fill the only CPU
    scratch = disks_of(s, "own")[1]
    guest.host.run(f"printf mine | dd of=/dev/mapper/drover-{s.cluster.read('/disks/' + scratch['disk'])['uid']} bs=512 conv=sync oflag=direct status=none")
    server = next(host for host in s.lab.hosts if host is not guest.host)
    nas.serve(server)
    s.cluster.ask("backup", "target", f"nfs://{server.address}/")
    before = dict(guest.writer.acknowledged)
    backup = s.cluster.ask("backup", "run", "own", timeout=900)
    s.figure("records_during_backup", len(guest.writer.acknowledged) - len(before))
    sizes = [disk["size_bytes"] for disk in backup["excluded_disks"]]
    s.check(backup["bytes"] == 640 << 20 and sizes == [64 << 20, 16 << 20], f"the backup is {backup}")
    guest.writer.stop()
    s.guests.remove(guest)
    s.cluster.ask("vm", "kill", "own")

    said = restore(s, "--as", "copy")
    disks = disks_of(s, "copy")
    s.check(said.count("gets an empty disk") == 2 and all(disk["disk"] for disk in disks) and head(s, disks[1]) == "", f"{said}: {disks}")
    disk = s.cluster.read("/disks/" + disks[0]["disk"])
    own_disks.read_copy(s.lab.host(disk["copies"][0]["host"]), disk["uid"], guest.disk)
    problems = records.check_disk(guest.disk, before)
    s.check_safety(not problems, f"the restored disk: {'; '.join(problems)}")

    s.cluster.ask("vm", "set", "own", "--disk", "32M,no-backup", "--add-tag", "gold")  # the backup has neither
    s.cluster.ask("backup", "schedule", "--tag", "gold", "--days", "30")
    attached = [(disk["path"], disk["place"]) for disk in disks_of(s, "own")[1:]]
    said = restore(s)
    disks = disks_of(s, "own")
    s.check(said.count("stays attached") == 3 and disks[0]["disk"] and [(disk["path"], disk["place"]) for disk in disks[1:]] == attached, f"{said}: {disks}")
    s.check(s.cluster.vm("own")["spec"]["tags"] == "gold", "the restore has dropped the VM's backup policy")

    backup = s.cluster.ask("backup", "run", "own", timeout=900)  # from a snapshot, this time
    s.check(backup["bytes"] == 640 << 20 and len(backup["excluded_disks"]) == 3, f"the second backup is {backup}")
    s.cluster.ask("vm", "restore", "own", "--try", timeout=900)
    s.check_safety(head(s, scratch) == "mine", "the excluded disk has changed")
    said = restore(s, "--as", "bare", "--skip-excluded", "--no-wait")
    s.check(said.count("lacks it") == 3 and len(disks_of(s, "bare")) == 1, said)
