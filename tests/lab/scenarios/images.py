# SPDX-License-Identifier: Apache-2.0
"""A VM on hosts that share nothing, with a disk, a kernel and a CD-ROM from files of one of them: after its host was lost, and after it
has migrated, it runs on another one with the same data and CD. By UEFI one boots as well, with its variables on a disk of their own.
A disk is imported from a VMDK and exported again without a change; an image that names a file of the host is refused."""
from __future__ import annotations

import json
import os
import shlex
import time
from typing import TYPE_CHECKING

from lab import alone, drover, net, own_disks, records, whole
from lab.paths import LabError
from lab.scenario import Guest

if TYPE_CHECKING:
    from lab.host import Host
    from lab.scenario import Scenario

COVERS = ("importer/reader", "node-agent/images", "storage", "node-agent/storage", "consensus")
LONG = True
FOLDER = "/run/images"
MAKE_CD = ("truncate -s 3M disc.iso; head -c 1M /dev/urandom | dd of=disc.iso bs=1M seek=1 conv=notrunc status=none; "
           "printf CD001 | dd of=disc.iso bs=1 seek=32769 conv=notrunc status=none")
# What the disk's image has, where the records server writes nothing.
MARKED_MIB = 300
MAKE_BASE = (f"truncate -s {own_disks.SIZE} base.raw; dd if=/dev/urandom of=base.raw bs=1M count=1 seek={MARKED_MIB} conv=notrunc status=none; "
             f"qemu-img convert -O qcow2 base.raw base.qcow2; dd if=base.raw bs=1M count=1 skip={MARKED_MIB} status=none | md5sum; rm base.raw")
MAKE_DISK = ("head -c 12M /dev/urandom > old.raw; truncate -s 24M old.raw; "
             "qemu-img convert -O vmdk -o subformat=streamOptimized old.raw old.vmdk; "
             "tar --format=posix -cSf old.tar old.raw; gzip -k old.tar; "
             "qemu-img create -q -f qcow2 -F raw -b /etc/hostname -u bad.qcow2 1M")
OVF = b"""<Envelope><References><File id="f" href="old.vmdk"/></References><DiskSection><Disk diskId="d" fileRef="f"/></DiskSection>
<VirtualSystem id="old"><VirtualHardwareSection><Item><ResourceType>4</ResourceType><VirtualQuantity>64</VirtualQuantity></Item>
<Item><ResourceType>17</ResourceType><HostResource>ovf:/disk/d</HostResource></Item></VirtualHardwareSection></VirtualSystem></Envelope>"""


def has_image(host: Host, sha256: str) -> bool:
    return host.run(f"sha256sum /var/lib/drover/images/{sha256}", check=False).out.startswith(sha256)


def create(s: Scenario, host: Host) -> Guest:
    words, address = drover.create_words("imaged", 9, 1, drover.QUICKER)
    words[words.index("--disk") + 1] = f"image=base.qcow2,size={own_disks.SIZE}"
    words[words.index("--kernel") + 1] = "lab-kernel"
    net.forget(address)
    began = time.monotonic()
    host.run(f"cd {FOLDER} && drover image add {drover.KERNEL} --name lab-kernel")
    host.run(f"cd {FOLDER} && drover {shlex.join(words)} --cdrom disc.iso", timeout=150)
    s.figure("create_to_running_s", time.monotonic() - began)
    s.check(records.wait_answer(address, records.BOOT_S) is not None, "the server in the VM does not answer")
    guest = Guest(s, "imaged", address, os.path.join(s.lab.run.disks, "imaged.read"))
    s.guests.append(guest)
    return guest


def check_data(s: Scenario, guest: Guest, sha256: str, marked: str) -> None:
    """Where the VM is: its CD, and what its disk began with."""
    host = guest.host
    s.check(has_image(host, sha256), f"{host.name} runs the VM without its CD")
    s.check(host.run(f"pgrep -f 'cdrom /var/lib/drover/images/{sha256}'", check=False).status == 0, "the VM has another CD")
    device = f"/dev/mapper/drover-{own_disks.disk(s, guest)['uid']}"
    found = host.run(f"dd if={device} bs=1M count=1 skip={MARKED_MIB} iflag=direct status=none | md5sum").out
    s.check_safety(found == marked, f"the disk on {host.name} has not what its image had")


def check_uefi(s: Scenario) -> None:
    vm = alone.ClusterVm(s, "efi", 10, ["--firmware", "uefi", "--disk", "32M", "--cdrom", "disc.iso"], memory="256M", cpus=1)
    console = vm.console(vm.start())
    s.check(console.wait("BdsDxe|UEFI", whole.BOOT_S), f"its firmware says nothing: {console.text[-300:]!r}")
    console.close()
    sizes = sorted(disk["size"] for disk in s.cluster.read("/disks")["disks"] if disk["vm"] == "efi")
    s.check(sizes == ["32M", "4M"], f"it has no disk for its variables: {sizes}")
    s.cluster.ask("vm", "kill", "efi")
    s.cluster.wait_vm("efi", lambda vm: True, 60, state="stopped")
    s.cluster.ask("vm", "delete", "efi", "--disks")


def check_import(s: Scenario, host: Host) -> None:
    began = time.monotonic()
    host.run(f"cd {FOLDER} && {MAKE_DISK} && drover disk import old old.vmdk", timeout=150)
    s.figure("import_s", time.monotonic() - began)
    host.run(f"cd {FOLDER} && drover disk export old new.raw && cmp old.raw new.raw && rm new.raw", timeout=150)
    host.run(f"cd {FOLDER} && drover disk import packed old.tar.gz && drover disk export packed new.raw && cmp old.raw new.raw", timeout=150)
    s.cluster.ask("disk", "delete", "packed")
    host.run(f"cd {FOLDER} && cat >old.ovf && tar -czf old.ova ./old.ovf ./old.vmdk", stdin=OVF)
    for name, command in (("file", "drover vm import file old.ova"), ("pipe", "cat old.ova | drover vm import pipe -")):
        host.run(f"cd {FOLDER} && {command} --no-start && rm -f new.raw && drover disk export {name} new.raw && cmp old.raw new.raw", timeout=200)
        s.cluster.ask("vm", "delete", name, "--disks")
    refused = host.run(f"cd {FOLDER} && drover disk import bad bad.qcow2", check=False)
    s.check(refused.status == 1 and "/etc/hostname" in refused.err, f"an image with a backing file is not refused: {refused.err}")
    try:
        s.cluster.ask("disk", "show", "bad")
        s.check(False, "a refused image has left a disk")
    except LabError:
        pass
    s.cluster.ask("disk", "delete", "old")


def run(s: Scenario) -> None:
    first = s.lab.hosts[0]
    marked = first.run(f"mkdir -p {FOLDER} && cd {FOLDER} && {MAKE_CD}; {MAKE_BASE}").out
    guest = create(s, first)
    own_disks.wait_copies(s, guest, 60)
    image = json.loads(first.run(["drover", "image", "show", "disc.iso", "--json"]).out)
    check_data(s, guest, image["sha256"], marked)
    check_import(s, first)
    check_uefi(s)
    lost = guest.host
    s.say(f"power cut: {lost.name}")
    fault = time.monotonic()
    lost.power_cut()
    s.wait_moved(guest, fault, lost)
    check_data(s, guest, image["sha256"], marked)
    lost.power_on()
    lost.wait_ready()
    s.cluster.wait_nodes_up(60)
    own_disks.wait_copies(s, guest, 120)
    s.cluster.ask("vm", "migrate", guest.name, "--to", lost.name)
    s.cluster.wait_vm(guest.name, lambda vm: vm["host"] == lost.name, 60)
    s.check(guest.writer.wait_count(10, 30), "it takes no records after it has migrated")
    check_data(s, guest, image["sha256"], marked)
    try:
        s.cluster.ask("image", "remove", "disc.iso")
        s.check(False, "an image that a VM has can be removed")
    except LabError as error:
        s.check("imaged" in str(error), f"the refusal does not name the VM: {error}")
    own_disks.check_copies(s, guest)
    for name in ("base.qcow2", "disc.iso", "lab-kernel"):
        s.cluster.ask("image", "remove", name)
    s.check_no_resets()
