# SPDX-License-Identifier: Apache-2.0
"""`drover vm set` changes the devices of a VM that runs. Linux notices that its CD-ROM is gone, and reads the next one. It finds a disk of
the host's, one of the cluster's and a network card at once, and uses them. What is taken away it loses at once, and what it has left moves along, and starts with it elsewhere when its host is lost."""
from __future__ import annotations

import os
import tempfile
import time
from typing import TYPE_CHECKING, Any

from lab import alone, drover, guest_modules, initrd, settings

if TYPE_CHECKING:
    from lab.host import Host
    from lab.scenario import Scenario

COVERS = ("vmm/devices", "node-agent/decide", "node-agent/images", "consensus", "cli")
SPOILS = True  # its disks and images stay
NUMBER, BLOCK, BLOCKS = 13, 2048, 512
DISK = "/dev/disk/by-id/virtio-shared1"
MAC = "52:54:00:77:02:13"
FOLDER = "/run/hot-plug"
READ_S = 120


def disc(name: str) -> bytes:
    """An ISO image with this name, and nothing else."""
    volume = bytearray(BLOCK)
    volume[:7] = b"\x01CD001\x01"
    volume[40:72] = name.encode().ljust(32)
    volume[80:84] = BLOCKS.to_bytes(4, "little")
    return bytes(16 * BLOCK) + bytes(volume) + os.urandom((BLOCKS - 17) * BLOCK)


def prepare(s: Scenario) -> str:
    """Two images of the cluster's; the guest's initramfs gets drivers for CD-ROM drives."""
    archive = initrd.Archive()
    modules = guest_modules.of_host(s.lab, "ahci", "sr_mod")
    for name, data in modules.items():
        archive.add(f"cdrom/{name}", data)
    archive.add("cdrom/load", "".join(f"insmod /cdrom/{name}\n" for name in modules).encode(), 0o755)
    with tempfile.TemporaryDirectory() as work:
        archive.write(f"{work}/more")
        for name in ("one", "two"):
            with open(f"{work}/{name}.iso", "wb") as f:
                f.write(disc(name.upper()))
        for host in s.lab.hosts:
            host.run(["mkdir", "-p", FOLDER])
            host.put(f"{work}/more", f"{FOLDER}/more")
            host.run(f"cat {drover.INITRD} {FOLDER}/more > {FOLDER}/initrd")
        for name in ("one", "two"):
            s.lab.hosts[0].put(f"{work}/{name}.iso", f"{FOLDER}/{name}.iso")
            s.lab.hosts[0].run(["drover", "image", "add", f"{FOLDER}/{name}.iso"], timeout=120)
    return f"{FOLDER}/initrd"


def wait_disc(s: Scenario, console: alone.Console, name: str) -> None:
    """Until the guest reads a disc of this name; "": until it says that there is none."""
    end = time.monotonic() + READ_S * settings.slack()
    wanted = f"<{name}>" if name else "No medium found"
    while time.monotonic() < end:
        after = len(console.text)
        console.type("echo \"<$(dd if=/dev/sr0 bs=2048 skip=16 count=1 iflag=direct | tail -c +41 | head -c 3)>\"; echo asked $((40 + 2))\n")
        s.check(console.wait("asked 42", 60, after), f"the guest does not answer: {console.text[-600:]!r}")
        if wanted in console.text[after:]:
            return
        time.sleep(1)
    s.check(False, f"no {wanted} within {READ_S} s: {console.text[-600:]!r}")


def tell(s: Scenario, host: Host, words: str, wanted: str, what: str) -> None:
    """Until the guest has done what it is told, and said so. A new console begins with what was said before: each answer has its number."""
    console = s.vm.console(host)
    s.told = getattr(s, "told", 1000) + 1
    console.type(f"\n{words}; echo {wanted} $(({s.told} + 1))\n")
    s.check(console.wait(f"{wanted} {s.told + 1}", READ_S * settings.slack()), f"{what}: {console.text[-600:]!r}")
    s.check("error" not in console.text[console.text.rfind(words[:20]):], f"{what}: {console.text[-600:]!r}")
    console.close()


def wait_disk(s: Scenario, host: Host, disk: str) -> None:
    """Until the guest has this disk, which takes a write."""
    tell(s, host, f"until [ -b /dev/{disk} ]; do sleep 0.1; done; echo hello | dd of=/dev/{disk} bs=512 conv=sync oflag=direct", "has",
         f"{disk} is not there, or takes no write")


def wait_copies(s: Scenario) -> list[dict[str, Any]]:
    """Until two hosts have the VM's newest disk."""
    name = s.cluster.vm("hot")["spec"]["disks"][-1]["disk"]
    end = time.monotonic() + READ_S * settings.slack()
    while True:
        copies = s.cluster.read(f"/disks/{name}")["copies"]
        if [copy["state"] for copy in copies] == ["current", "current"]:
            found: list[dict[str, Any]] = copies
            return found
        s.check(time.monotonic() < end, f"disk {name} is not made: {copies}")
        time.sleep(1)


def move_to_copy(s: Scenario, source: Host) -> Host:
    """To the other host that has the cluster's disk of the VM."""
    other = next(copy["host"] for copy in wait_copies(s) if copy["host"] != source.name)
    target = next(host for host in s.lab.hosts if host.name == other)
    s.vm.move(source, target)
    return target


def lose_host(s: Scenario, host: Host) -> None:
    """Just after the guest has got one disk more, and written to it: where it starts anew, it has both."""
    s.cluster.ask("vm", "set", "hot", "--disk", "32M")
    wait_copies(s)
    wait_disk(s, host, "vda")
    host.power_cut()
    s.cluster.wait_vm("hot", lambda vm: vm["host"] != host.name, 60 + 4 * s.lease_s)
    last = s.cluster.vm_host("hot")
    console = s.vm.console(last)
    s.check(console.wait("[/~] # ", 120), f"the guest does not come up again: {console.text[-600:]!r}")
    console.close()
    both = " && ".join(f"dd if=/dev/{disk} bs=512 count=1 iflag=direct | grep -q hello" for disk in ("vda", "vdb"))
    tell(s, last, f"until {both}; do sleep 1; done", "kept", "it has lost what it wrote")
    host.power_on()
    host.wait_ready()


def run(s: Scenario) -> None:
    words = ["--kernel", drover.KERNEL, "--initrd", prepare(s), "--cmdline",
             f"console=ttyS0 quiet lab.guest=shell lab.address=10.77.0.{100 + NUMBER}/24{drover.QUICKER}", "--cdrom", "one.iso"]
    s.vm = alone.ClusterVm(s, "hot", NUMBER, words, memory=drover.GUEST_MEMORY, cpus=1)
    source = s.vm.start()
    console = s.vm.console(source)
    s.check(console.wait("[/~] # ", 120), f"the guest does not come up: {console.text[-600:]!r}")
    console.type("sh /cdrom/load; until [ -b /dev/sr0 ]; do sleep 0.1; done\n")
    wait_disc(s, console, "ONE")
    s.cluster.ask("vm", "set", "hot", "--eject", "one.iso")
    wait_disc(s, console, "")
    began = time.monotonic()
    s.cluster.ask("vm", "set", "hot", "--cdrom", "two.iso")
    wait_disc(s, console, "TWO")
    s.figure("disc_to_read_s", time.monotonic() - began)
    console.close()
    began = time.monotonic()
    s.cluster.ask("vm", "set", "hot", "--disk", DISK)
    wait_disk(s, source, "vda")
    s.figure("disk_to_write_s", time.monotonic() - began)
    s.cluster.ask("vm", "set", "hot", "--disk", "64M")
    wait_disk(s, source, "vdb")
    s.cluster.ask("vm", "set", "hot", "--net", f"bridge=drover0,mac={MAC}")
    card = f"$(grep -l {MAC} /sys/class/net/*/address | cut -d/ -f5)"
    tell(s, source, f"until grep -q {MAC} /sys/class/net/*/address; do sleep 0.1; done; ip addr flush dev eth0; ip link set {card} up; "
         f"ip addr add 10.77.0.{100 + NUMBER}/24 dev {card}; until ping -c 1 10.77.0.1; do sleep 1; done", "card", "no new network card, or one that nobody hears")
    last = move_to_copy(s, source)
    tell(s, last, "until ping -c 1 10.77.0.1; do sleep 1; done", "moved", "the new network card is silent since the migration")
    s.cluster.ask("vm", "set", "hot", "--no-disk", DISK, "--no-net", MAC)
    tell(s, last, f"while [ -b /dev/vda ] || grep -q {MAC} /sys/class/net/*/address; do sleep 0.1; done", "lost", "its devices stay")
    last = move_to_copy(s, last)
    tell(s, last, "until dd if=/dev/vdb bs=512 count=1 iflag=direct | grep -q hello; do sleep 1; done", "read", "the cluster's disk is another one")
    console = s.vm.console(last)
    wait_disc(s, console, "TWO")
    console.close()
    lose_host(s, last)
    s.vm.kill()
    s.check_no_resets()
