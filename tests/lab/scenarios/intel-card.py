# SPDX-License-Identifier: Apache-2.0
"""A stock Linux without any virtio driver: Intel's network card (model=e1000e) and a SATA disk. One TCP connection streams and another one writes,
also over a migration; so does a VLAN whose tags the guest has the card put in and take out."""
from __future__ import annotations

import os
import tempfile
import time
from typing import TYPE_CHECKING

from lab import alone, guest_disk, guest_modules, image, initrd, net, paths

if TYPE_CHECKING:
    from lab.host import Host
    from lab.scenario import Scenario

COVERS = ("vmm/devices",)
NUMBER = 12
DISK = 2  # of the shared ones
FOLDER = "/run/intel-card"
INIT = """#!/bin/sh
/bin/busybox mkdir -p /proc /sys /dev
/bin/busybox --install -s /bin
mount -t proc proc /proc
mount -t sysfs sys /sys
mount -t devtmpfs dev /dev
for module in {modules}; do insmod "/modules/$module"; done
ip link set lo up
ip link set eth0 up
ip addr add {address}/24 dev eth0
ip link add link eth0 name tagged type vlan id 10
ip addr add 10.78.0.2/24 dev tagged
ip link set tagged up
until [ -b /dev/sda ]; do sleep 0.1; done
grep eth0 /proc/interrupts
echo "guest: $(basename "$(readlink /sys/class/net/eth0/device/driver)") at $(cat /sys/class/net/eth0/speed), up"
exec /bin/recordd /dev/sda
"""


def before() -> None:
    guest_disk.ensure()


def make_guest(s: Scenario) -> None:
    kernel, modules = guest_modules.of_debian("e1000e", "8021q", "ahci", "sd_mod")
    s.check(not any("virtio" in name for name in modules), f"{list(modules)}")
    archive = initrd.Archive()
    archive.add_file("bin/busybox", os.path.join(s.lab.image_dir, "busybox"), 0o755)
    archive.link("bin/sh", "busybox")
    archive.add_file("bin/recordd", image.compiled(os.path.join(paths.TOP_DIR, "tests", "guests", "recordd.c")), 0o755)
    for name, data in modules.items():
        archive.add(f"modules/{name}", data)
    archive.add("init", INIT.format(modules=" ".join(modules), address=f"10.77.0.{100 + NUMBER}").encode(), 0o755)
    with tempfile.TemporaryDirectory(dir=s.lab.run.disks) as work:
        archive.write(f"{work}/initrd")
        with open(f"{work}/kernel", "wb") as file:
            file.write(kernel)
        for host in s.lab.hosts:
            host.run(["mkdir", "-p", FOLDER])
            host.put(f"{work}/kernel", f"{FOLDER}/kernel")
            host.put(f"{work}/initrd", f"{FOLDER}/initrd")


def check_vlan(s: Scenario, host: Host) -> None:
    """From the VM's host, by its bridge."""
    host.run("ip link add link drover0 name tagged type vlan id 10 && ip addr add 10.78.0.1/24 dev tagged && ip link set tagged up")
    answer = host.run("busybox ping -c 3 -W 5 10.78.0.2", check=False).out
    host.run("ip link del tagged")
    s.check(" 0% packet loss" in answer, f"{host.name} does not reach the VM in VLAN 10: {answer}")


def run(s: Scenario) -> None:
    s.lab.wipe_shared_disk(DISK)
    make_guest(s)
    words = ["--kernel", f"{FOLDER}/kernel", "--initrd", f"{FOLDER}/initrd", "--cmdline", "console=ttyS0 quiet panic=-1 cryptomgr.notests", "--no-ha",
             "--disk", f"/dev/disk/by-id/virtio-shared{DISK},bus=sata"]
    s.vm = alone.ClusterVm(s, "card", NUMBER, words, memory="192M", cpus=1, card="e1000e")
    began = time.monotonic()
    source = s.vm.start()
    console = s.vm.console(source)
    s.check(console.wait("guest: e1000e at 1000, up", 150), f"it does not come up: {console.text[-800:]!r}")
    s.say(next(line for line in console.text.split("\n") if "eth0" in line))
    watch = s.watch = alone.Watch(s, s.vm.address, 60)
    s.figure("start_to_answer_s", time.monotonic() - began)
    check_vlan(s, source)
    target = next(host for host in s.lab.hosts if host is not source)
    s.vm.move(source, target)
    watch.check_goes_on()
    check_vlan(s, target)
    net.forget(s.vm.address)  # its new VMM learns the address when somebody asks for it
    s.cluster.wait_vm("card", lambda vm: s.vm.address in vm["addresses"], 30)
    watch.writer.stop()
    console.close()
    s.vm.kill()
    watch.check_records(s.lab.shared_disk(DISK))
    s.check_no_resets()


def end(s: Scenario) -> None:
    if hasattr(s, "watch"):
        s.watch.end()
    if hasattr(s, "vm"):
        s.vm.end()
