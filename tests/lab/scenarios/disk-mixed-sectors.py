# SPDX-License-Identifier: Apache-2.0
"""A guest with 512-byte sectors on one pool of that sector size and two 4Kn pools. It starts under the drover-vmm of 0.2.0, which
uses a storage daemon on 4Kn. It then migrates to both kinds of pool, a replica moves onto 4Kn, its disk grows, and it gets another."""
from __future__ import annotations

from typing import TYPE_CHECKING

from lab import drover, old_release, own_disks, replica_moves, write_rules

if TYPE_CHECKING:
    from lab.host import Host
    from lab.scenario import Guest, Scenario

COVERS = ("vmm/virtio/block", "vmm/storage", "standby")
FRESH = SPOILS = True
OLD_RELEASE, OLD_MACHINE, DISK = "2114098e", "4", "mixed"
START_VMM = f"timeout 60 drover-vmm --name refused --cpus 1 --memory 128M --control /run/refused.sock --kernel {drover.KERNEL}"
VMM_FILES = "$(pgrep -f '[d]rover-vmm.*--name' | sed 's|.*|/proc/&/fd|')"


def before() -> None:
    old_release.folder(OLD_RELEASE)


def has_daemon(host: Host) -> bool:
    return bool(host.run(["pgrep", "qemu-storage"], check=False).status == 0)


def migrate(s: Scenario, guest: Guest, target: Host) -> None:
    s.say(f"migration to {target.name}")
    s.cluster.ask("vm", "migrate", guest.name, target.name)
    s.cluster.wait_vm(guest.name, lambda vm: vm["host"] == target.name, 60)
    write_rules.check_requests(s, guest)


def check_refusals(s: Scenario, host: Host, uid: str) -> None:
    top = f"/dev/mapper/drover-{uid}"
    layers = ("/dev/drbd10000", f"{top}-data", f"/dev/mapper/drover-drover--{uid}")
    for disk, reason in {**dict.fromkeys(layers, "a layer of a replicated disk"), f"{top},format=qcow2": "always raw"}.items():
        said = host.run(f"{START_VMM} --disk {disk} 2>&1", check=False).out
        s.check(reason in said, f"{disk} is not refused: {said}")


def wait_vmm(host: Host, condition: str) -> None:
    host.run(f"until {condition}; do sleep 1; done", timeout=40)


def run(s: Scenario) -> None:
    old, small, large = s.lab.hosts
    for host in (old, large):
        write_rules.add_4kn_pool(s, host)
    old.put(f"{old_release.folder(OLD_RELEASE)}/drover-vmm", "/opt/old-vmm")
    old.run("chmod +x /opt/old-vmm; mount --bind /opt/old-vmm /usr/bin/drover-vmm")
    s.cluster.ask("disk", "create", DISK, own_disks.SIZE, "--on", old.name, "--on", small.name)
    guest = own_disks.create_vm(s, size=DISK, more=replica_moves.FEW_HEARTBEATS, options=("--hosts", old.name, "--machine", OLD_MACHINE))
    s.check(has_daemon(old), "the old drover-vmm uses no storage daemon")
    s.cluster.ask("vm", "set", guest.name, "--hosts", ",".join(host.name for host in s.lab.hosts))
    replica_moves.calm(s, guest)
    uid = own_disks.wait_copies(s, guest, 60)["uid"]
    migrate(s, guest, small)

    s.say(f"replica move to {large.name}")
    s.cluster.ask("disk", "move", DISK, "--to", large.name)
    own_disks.wait_pair(s, guest, {small.name, large.name})
    replica_moves.wait_settled(s, guest, 120)
    migrate(s, guest, large)
    s.check(not has_daemon(large), "the new drover-vmm uses a storage daemon")

    s.say("growth and hot-plug on 4Kn")
    s.cluster.ask("disk", "resize", DISK, "+8M")
    wait_vmm(large, "grep -q 'has grown' /run/drover/vms/*/vmm.log")
    s.cluster.ask("vm", "set", guest.name, "--disk", "8M")
    added = s.cluster.read(f"/disks/{s.cluster.vm(guest.name)['spec']['disks'][1]['disk']}")["uid"]
    wait_vmm(large, f"find -L {VMM_FILES} -maxdepth 1 -samefile /dev/mapper/drover-{added} | grep -q .")
    s.say("other ways to the disk")
    check_refusals(s, large, uid)
    s.say("comparison of the replicas")
    own_disks.check_copies(s, guest)
    s.check_no_resets()
