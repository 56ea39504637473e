# SPDX-License-Identifier: Apache-2.0
"""Disks that boot a small guest by UEFI. One for Secure Boot has what Debian's do: Microsoft has signed shim, which starts GRUB and the stock
kernel, as Debian has signed them."""
from __future__ import annotations

import os
import subprocess
from typing import TYPE_CHECKING

from . import drover, image, paths

if TYPE_CHECKING:
    from .cluster import Lab
    from .initrd import Archive

PACKAGES = "shim-signed grub-efi-amd64-signed"
SHIM, GRUB = "usr/lib/shim/shimx64.efi.signed", "usr/lib/grub/x86_64-efi-signed/grubx64.efi.signed"
ARGUMENTS = "console=ttyS0 quiet panic=-1 cryptomgr.notests"
OWN_GRUB_MODULES = ["fat", "search", "linux"]  # none that measures files: a TPM's four sums of each take an emulated machine minutes
START = f"""linux /linux {ARGUMENTS}
initrd /initrd
boot
"""


def packages(name: str, wanted: str) -> str:
    """A folder with what Debian packages hold, which are named as a shell's words; needs the machine's own network the first time."""
    def make(target: str, log: str) -> None:
        image.run(["sh", "-c", f"cd {target} && {image.APT_DOWNLOAD} {wanted} && "
                   "for package in *.deb; do dpkg-deb -x $package root; done && rm *.deb"], log)
    return os.path.join(image.cached(name, f"packages for guests ({name})", image.key_of([image.release(), wanted], []), make), "root")


def ensure() -> str:
    return packages("signed-boot", PACKAGES)


def with_application(lab: Lab, name: str) -> str:
    """A raw disk that boots one of tests/guests/*.efi."""
    disk = f"{lab.run.disks}/{name}.img"
    for tool, *words in (("mformat", "-C", "-f", "1440", "::"), ("mmd", "::EFI", "::EFI/BOOT"),
                         ("mcopy", f"{paths.build_dir()}/tests/guests/{name}.efi", "::EFI/BOOT/BOOTX64.EFI")):
        subprocess.run([tool, "-i", disk, *words], check=True)
    return disk


def write(lab: Lab, work: str, archive: Archive, signed: bool, more: dict[str, str] | None = None, grub_cfg: str = START) -> str:
    """A raw disk in the folder `work`, whose initramfs is the lab's and behind it this archive. `more`: files in `work` that it has, too."""
    def tool(*words: str) -> None:
        subprocess.run(words, cwd=work, check=True, stdout=subprocess.DEVNULL)
    archive.write(f"{work}/behind")
    with open(f"{work}/grub.cfg", "w", encoding="ascii") as config:
        config.write(grub_cfg if signed else f"search --no-floppy --set=root --file /linux\n{grub_cfg}")
    if not os.path.exists(f"{work}/linux"):
        lab.hosts[0].get(drover.KERNEL, f"{work}/linux")
    lab.hosts[0].get(drover.INITRD, f"{work}/first")
    tool("sh", "-c", "cat first behind > initrd")
    if signed:
        files = {"EFI/BOOT/BOOTX64.EFI": os.path.join(ensure(), SHIM), "EFI/BOOT/grubx64.efi": os.path.join(ensure(), GRUB),
                 "EFI/debian/grub.cfg": "grub.cfg"}
    else:
        tool("grub-mkimage", "-O", "x86_64-efi", "-p", "/", "-c", "grub.cfg", "-o", "grub.efi", *OWN_GRUB_MODULES)
        files = {"EFI/BOOT/BOOTX64.EFI": "grub.efi"}
    files = {**files, "linux": "linux", "initrd": "initrd", **(more or {})}
    tool("truncate", "-s", "64M", "disk")
    tool("mformat", "-i", "disk", "-F", "::")
    tool("mmd", "-i", "disk", "::/EFI", "::/EFI/BOOT", "::/EFI/debian")
    for name, path in files.items():
        tool("mcopy", "-i", "disk", path, f"::/{name}")
    return f"{work}/disk"
