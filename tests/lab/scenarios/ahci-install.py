# SPDX-License-Identifier: Apache-2.0
"""A small Linux without virtio's disk driver is installed on a disk of the AHCI controller, and starts from it by BIOS. It migrates while it
writes. While it is installed its kernel uses no MSI: all devices interrupt by INTx."""
from __future__ import annotations

import tempfile
import time
from typing import TYPE_CHECKING

from lab import alone, cloud_image, drover, guest_modules, initrd

if TYPE_CHECKING:
    from lab.scenario import Scenario

COVERS = ("vmm/devices", "vmm/bus", "vmm/virtio/block")
NUMBER = 11
DEVICE = "/dev/disk/by-id/virtio-shared{}"
TARGET, MEDIUM = 0, 1
FOLDER = "/run/ahci-install"
INIT = """#!/bin/sh
/bin/busybox mkdir -p /proc /sys /dev
/bin/busybox --install -s /bin
mount -t proc proc /proc
mount -t sysfs sys /sys
mount -t devtmpfs dev /dev
if grep -q lab.install /proc/cmdline; then
    while read -r module; do insmod "/modules/$module"; done < /modules/list
else
    for module in $(grep -v virtio_blk /modules/list); do insmod "/modules/$module"; done
fi
for module in {modules}; do insmod "/sata/$module"; done
until [ -b /dev/sda ]; do sleep 0.1; done
if grep -q lab.install /proc/cmdline; then
    dd if=/dev/vda of=/dev/sda bs=1M count={mib} 2> /dev/null && sync
    dd if=/dev/sda bs=1M count=32 iflag=direct 2> /dev/null | cmp -n 33554432 - /dev/vda && echo "installed: the same"
    grep -E "ahci|virtio" /proc/interrupts
    echo "interrupts: all"
    exec /bin/sh
fi
ip link set lo up
ip link set eth0 up
ip addr add {address}/24 dev eth0
echo "guest: up from $(ls /dev/sd?) $(ls /dev/vd? 2> /dev/null)"
exec /bin/recordd /dev/sda2
"""
RECORDS_MIB = cloud_image.DISK_MIB


def medium_make(s: Scenario, host_initrd: str) -> None:
    """The disk to install from; its initramfs is the installer's, too."""
    modules = guest_modules.of_host(s.lab, "ahci", "sd_mod")
    archive = initrd.Archive()
    for name, data in modules.items():
        archive.add(f"sata/{name}", data)
    archive.add("init", INIT.format(modules=" ".join(modules), address=f"10.77.0.{100 + NUMBER}", mib=cloud_image.DISK_MIB).encode(), 0o755)
    with tempfile.TemporaryDirectory(dir=s.lab.run.disks) as work:
        disk = cloud_image.boot_disk(s.lab, work, archive, f"start={RECORDS_MIB * 2048}, type=da\n", RECORDS_MIB + 700)
        with open(disk, "rb") as source, open(s.lab.shared_disk(MEDIUM), "r+b") as target:
            target.write(source.read(cloud_image.DISK_MIB << 20))
        for host in s.lab.hosts:
            host.run(["mkdir", "-p", FOLDER])
            host.put(f"{work}/initrd", host_initrd)


def install(s: Scenario, host_initrd: str) -> None:
    words = ["--kernel", drover.KERNEL, "--initrd", host_initrd, "--cmdline", f"console=ttyS0 quiet lab.install pci=nomsi{drover.QUICKER}",
             "--no-ha", "--disk", f"{DEVICE.format(TARGET)},bus=sata", "--disk", f"{DEVICE.format(MEDIUM)},ro"]
    s.vm = alone.ClusterVm(s, "installer", NUMBER, words, memory="256M", cpus=1)
    began = time.monotonic()
    console = s.vm.console(s.vm.start())
    s.check(console.wait("interrupts: all", 120), f"it is not installed: {console.text[-600:]!r}")
    s.figure("install_s", time.monotonic() - began)
    s.check_safety("installed: the same" in console.text, f"the disk has something else: {console.text[-600:]!r}")
    lines = [line for line in console.text.split("\n") if "IO-APIC" in line]
    s.say("\n".join(lines))
    s.check("PCI-MSI" not in console.text and any("ahci" in line for line in lines) and any("virtio" in line for line in lines),
            f"not by INTx: {console.text[-600:]!r}")
    console.close()
    s.vm.kill()


def run(s: Scenario) -> None:
    s.lab.wipe_shared_disk(TARGET)
    s.lab.wipe_shared_disk(MEDIUM)
    host_initrd = f"{FOLDER}/initrd"
    medium_make(s, host_initrd)
    install(s, host_initrd)
    began = time.monotonic()
    s.vm = alone.ClusterVm(s, "installed", NUMBER, ["--firmware", "bios", "--disk", f"{DEVICE.format(TARGET)},bus=sata"], memory="256M", cpus=1)
    source = s.vm.start()
    console = s.vm.console(source)
    s.check(console.wait("guest: up from /dev/sda *\n", 120), f"it does not start from its disk: {console.text[-600:]!r}")
    watch = s.watch = alone.Watch(s, s.vm.address, 60)
    s.figure("start_to_answer_s", time.monotonic() - began)
    s.vm.move(source, next(host for host in s.lab.hosts if host is not source))
    watch.check_goes_on()
    watch.writer.stop()
    console.close()
    s.vm.stop(None)
    watch.check_records(s.lab.shared_disk(TARGET), RECORDS_MIB << 20)
    s.check_no_resets()


def end(s: Scenario) -> None:
    if hasattr(s, "watch"):
        s.watch.end()
    if hasattr(s, "vm"):
        s.vm.end()
