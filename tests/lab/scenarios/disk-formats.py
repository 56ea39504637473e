# SPDX-License-Identifier: Apache-2.0
"""One disk in each kind of image: it is read without its format being said, or refused with the command that converts it. An image boots
also from a device with larger sectors."""
from __future__ import annotations

import base64
from typing import TYPE_CHECKING

from lab import alone, drover
from lab.paths import LabError

if TYPE_CHECKING:
    from lab.host import Host
    from lab.scenario import Scenario

COVERS = ("vmm/storage", "vmm/options", "vmm/firmware", "consensus")
FOLDER = "/var/lib/drover/disk-formats"
WORDS = b"this disk boots\r\n"
# cli; cld; ds = 0; writes what follows to the serial port; sti; halts. SeaBIOS flushes its own serial output in the timer interrupt.
CODE = b"\xfa\xfc\x31\xc0\x8e\xd8\xbe\x18\x7c\xba\xf8\x03\xac\x84\xc0\x74\x03\xee\xeb\xf8\xfb\xf4\xeb\xfd"

MAKE = """set -e
mkdir -p {folder}/base {folder}/links && cd {folder}
printf %s {sector} | base64 -d > a.img && truncate -s 4M a.img
for kind in qcow2 vmdk vdi vhdx; do qemu-img convert -O $kind a.img a.$kind; done
cp a.img large.raw && truncate -s 80G large.raw
qemu-img convert -O vmdk -o subformat=twoGbMaxExtentSparse large.raw parts.vmdk
cp a.img base/base.img
(cd base && qemu-img create -q -f qcow2 -b base.img -F raw real.qcow2)
ln -s ../base/real.qcow2 links/link.qcow2
qemu-img convert -O vpc -o subformat=fixed,force_size=on a.img fixed.vhd
qemu-img convert -O vpc -o subformat=dynamic,force_size=on a.img dynamic.vhd
qemu-img convert -O qed a.img a.qed
qemu-img convert -O vmdk -o subformat=streamOptimized a.img stream.vmdk
gzip -c a.img > a.img.gz
cp a.qcow2 hidden.img && cp a.img bare.qcow2
"""
WORK = ("a.img", "a.qcow2", "a.vmdk", "a.vdi", "a.vhdx", "parts.vmdk", "links/link.qcow2", "fixed.vhd")
# What the refusal names.
REFUSED = {"dynamic.vhd": "qemu-img convert -O qcow2", "a.qed": "qemu-img convert -O qcow2", "stream.vmdk": "qemu-img convert -O qcow2",
           "a.img.gz": "gunzip", "hidden.img": "format=qcow2", "bare.qcow2": "format=raw"}


def read(s: Scenario, host: Host, files: tuple[str, ...]) -> None:
    """A guest that has them all: each begins with the words that were written into it."""
    disks = [word for file in files for word in ("--disk", f"{FOLDER}/{file}")]
    vm = s.vm = alone.ClusterVm(s, "kinds", 10, ["--kernel", drover.KERNEL, "--initrd", drover.INITRD, "--cmdline",
                                                 f"console=ttyS0 quiet lab.guest=shell lab.address=10.77.0.110/24{drover.QUICKER}",
                                                 "--no-ha", "--hosts", host.name, *disks], memory=drover.GUEST_MEMORY, cpus=1)
    console = vm.console(vm.start())
    s.check(console.wait("[/~] # ", 150), f"the guest does not come up: {console.text[-300:]!r}")
    console.type(f"for d in /dev/vd?; do echo $d: $(dd if=$d bs=1 skip={len(CODE)} count={len(WORDS) - 2} 2>/dev/null); done; echo all $((1 + 1))\n")
    s.check(console.wait("all 2", 60), f"the guest does not answer: {console.text[-300:]!r}")
    for index, file in enumerate(files):
        s.check_safety(f"/dev/vd{chr(ord('a') + index)}: {WORDS.decode().strip()}" in console.text, f"{file} is misread: {console.text[-900:]!r}")
    console.close()
    vm.kill()


def boots(s: Scenario, host: Host) -> None:
    """From a device with larger sectors than those that the image was made for."""
    device = host.run(f"modprobe loop; losetup --sector-size 4096 --find --show {FOLDER}/a.img").out.strip()
    vm = s.vm = alone.ClusterVm(s, "boots", 11, ["--firmware", "bios", "--no-ha", "--hosts", host.name, "--disk", device], memory="64M", cpus=1)
    console = vm.console(vm.start())
    s.check(console.wait(WORDS.decode().strip(), 60), f"{device} does not boot: {console.text[-300:]!r}")
    console.close()
    vm.kill()


def refused(s: Scenario, host: Host, file: str, names: str) -> None:
    words = ["vm", "create", "refused", "--memory", "64M", "--firmware", "bios", "--no-ha", "--hosts", host.name, "--disk", f"{FOLDER}/{file}"]
    try:
        s.cluster.ask(*words)
    except LabError as error:
        s.say(str(error))
        s.check(names in str(error) and file in str(error), f"{file}: it does not say {names}: {error}")
    else:
        s.check(False, f"{file} was not refused")
    if any(vm["name"] == "refused" for vm in s.cluster.read("/vms")["vms"]):
        s.cluster.ask("vm", "kill", "refused")
        s.cluster.wait_vm("refused", lambda vm: True, 60, state="stopped")
        s.cluster.ask("vm", "delete", "refused")


def run(s: Scenario) -> None:
    host = s.lab.hosts[0]
    sector = (CODE + WORDS + b"\0").ljust(510, b"\0") + b"\x55\xaa"
    host.run(MAKE.format(folder=FOLDER, sector=base64.b64encode(sector).decode()), timeout=120)
    # An emulated host takes seconds for each storage daemon.
    read(s, host, WORK[:4])
    read(s, host, WORK[4:])
    boots(s, host)
    for file, names in REFUSED.items():
        refused(s, host, file, names)
    s.figure("kinds", 1 + len(WORK) + len(REFUSED))


def end(s: Scenario) -> None:
    if hasattr(s, "vm"):
        s.vm.end()
    s.lab.hosts[0].run(f"losetup -D; rm -rf {FOLDER}")
