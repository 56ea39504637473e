# SPDX-License-Identifier: Apache-2.0
"""Debian's graphical installer comes up on a VM's screen, by BIOS and by UEFI, and is driven by keyboard and pointer. The one by UEFI
moves to another host before that, as it is. Pictures are taken, and keys typed, on a host that has not got the VM."""
from __future__ import annotations

import os
import shutil
import struct
import subprocess
import time
import zlib
from typing import TYPE_CHECKING

from lab import alone, image, settings

if TYPE_CHECKING:
    from lab.host import Host
    from lab.scenario import Scenario

COVERS = ("vmm/display", "vmm/input", "node-agent/api", "cli")
LONG = True
PATIENT = True
MEMORY_MIB = 2048  # else its kernel looks for huge pages for so long that the emulated host stands
ISO_DISK, VARS_DISK = 3, 2
DEVICE = "/dev/disk/by-id/virtio-shared{}"
WHITE, SAME = 0.3, 0.01  # of a picture: a list to choose from; what a pointer or a cursor may change
PAGE_S = 300
GRUB = """insmod all_video
set gfxpayload=800x600x32
set timeout=0
menuentry 'Graphical install' {
    linux /linux quiet
    initrd /initrd.gz
}
"""
FETCH = r"""set -e
package=$(apt-cache pkgnames debian-installer- | grep -E '^debian-installer-[0-9]+-netboot-amd64$')
apt-get -q download "$package"
dpkg-deb --fsys-tarfile ./*.deb | tar -x --wildcards '*/gtk/debian-installer/amd64/linux' '*/gtk/debian-installer/amd64/initrd.gz'
find usr -type f -exec mv {} iso/ \;
grub-mkrescue -o gtk.iso iso
rm -rf usr iso ./*.deb
"""


def make_iso(folder: str, log: str) -> None:
    os.makedirs(f"{folder}/iso/boot/grub")
    with open(f"{folder}/iso/boot/grub/grub.cfg", "w", encoding="ascii") as f:
        f.write(GRUB)
    with open(log, "ab") as out:
        subprocess.run(["sh", "-c", FETCH], cwd=folder, stdout=out, stderr=out, check=True)


def iso() -> str:
    folder: str = image.cached("graphical", "the graphical installer's CD-ROM", image.key_of([image.release(), GRUB, FETCH], []), make_iso)
    return f"{folder}/gtk.iso"


def before() -> None:
    iso()


class Picture:
    """What `drover vm screenshot` has saved: red, green and blue of each pixel."""

    def __init__(self, s: Scenario, host: Host, name: str) -> None:
        path = os.path.join(host.state_dir, f"vm-{name}.png")  # kept with the logs
        host.run(["drover", "vm", "screenshot", "inst", "/run/screen.png"], timeout=120)
        host.get("/run/screen.png", path)
        with open(path, "rb") as f:
            data = f.read()
        self.width, self.height = struct.unpack(">II", data[16:24])
        self.pixels = zlib.decompress(data[41:41 + struct.unpack(">I", data[33:37])[0]])
        s.check(len(self.pixels) == self.height * (1 + 3 * self.width), f"{path} is no picture")

    def white(self) -> float:
        return self.pixels.count(b"\xff\xff\xff") / (self.width * self.height)

    def differs(self, other: Picture) -> float:
        """The part of the bytes that are others."""
        if len(self.pixels) != len(other.pixels):
            return 1.0
        changed = int.from_bytes(self.pixels, "big") ^ int.from_bytes(other.pixels, "big")
        return 1 - changed.to_bytes(len(self.pixels), "big").count(0) / len(self.pixels)


def wait_page(s: Scenario, host: Host, name: str, last: Picture | None) -> Picture:
    """The next page with a list to choose from."""
    end = time.monotonic() + PAGE_S * settings.slack()
    while time.monotonic() < end:
        picture = Picture(s, host, name)
        if picture.white() > WHITE and (last is None or picture.differs(last) > SAME):
            return picture
        time.sleep(3)
    s.check(False, f"no page '{name}' within {PAGE_S} s: see vm-{name}.png")
    raise AssertionError


def click(host: Host, x: int, y: int) -> None:
    """With the left button, as a VNC viewer on the VM's own host."""
    def event(buttons: int) -> str:
        return "".join(f"\\{byte:03o}" for byte in struct.pack(">BBHH", 5, buttons, x, y))
    steps = "; sleep 1; ".join(f"printf '{event(buttons)}'" for buttons in (0, 1, 0))
    host.run(f"(printf 'RFB 003.008\\n\\001\\001'; {steps}; sleep 1) | "
             "socat - UNIX-CONNECT:$(ls /run/drover/vms/*/screen.sock) > /dev/null", timeout=60)


def install(s: Scenario, name: str, options: list[str], used: Host | None = None) -> Host:
    """To the installer's third page; pictures are NAME-PAGE.png. With a used host it never runs there, and moves. Returns where it started."""
    s.vm = alone.ClusterVm(s, "inst", 9, [*options, "--cdrom", f"{DEVICE.format(ISO_DISK)},boot=1"], memory="896M", cpus=1)
    began = time.monotonic()
    host = first_host = s.vm.start()
    other, target = sorted((each for each in s.lab.hosts if each is not host), key=lambda each: each is not used)
    first = wait_page(s, other, f"{name}-language", None)
    s.figure(f"{name}_start_to_page_s", time.monotonic() - began)
    if used is not None:
        s.vm.move(host, target)
        host = target
        moved = Picture(s, other, f"{name}-moved")
        s.check(moved.differs(first) < SAME, f"the screen is another one after the migration: see vm-{name}-language.png, vm-{name}-moved.png")
    other.run(["drover", "vm", "type", "inst", "--key", "enter"], timeout=120)
    second = wait_page(s, other, f"{name}-location", first)
    click(host, second.width - 61, second.height - 26)  # "Continue"
    wait_page(s, other, f"{name}-keyboard", second)
    s.figure(f"{name}_start_to_third_page_s", time.monotonic() - began)
    s.vm.kill()
    return first_host


def run(s: Scenario) -> None:
    s.lab.wipe_shared_disk(VARS_DISK)
    s.lab.wipe_shared_disk(ISO_DISK)
    with open(iso(), "rb") as source, open(s.lab.shared_disk(ISO_DISK), "r+b") as target:
        shutil.copyfileobj(source, target, 1 << 20)
    used = install(s, "bios", ["--firmware", "bios"])
    # An emulated host clears memory that code has run in so slowly that its watchdog ends it.
    install(s, "uefi", ["--firmware", "uefi", "--vars", DEVICE.format(VARS_DISK), "--not-hosts", used.name], used)
    s.check_no_resets()


def end(s: Scenario) -> None:
    if hasattr(s, "vm"):
        s.vm.end()
