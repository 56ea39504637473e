# SPDX-License-Identifier: Apache-2.0
"""Files out of a backup of a VM's disk, which has a partition with ext4: one file, a list, and a whole folder, as `drover` gives them at a
host that has nothing of the disk."""
from __future__ import annotations

import os
import shutil
import subprocess
import time
from typing import TYPE_CHECKING

from lab import drover, nas

if TYPE_CHECKING:
    from lab.host import Host
    from lab.scenario import Scenario

COVERS = ("backup", "node-agent/agent", "node-agent/api", "cli")
FRESH = True  # the NAS of a scenario before is gone with all backups, which the cluster would miss
SPOILS = True  # its backup target stays set
MEMORY_MIB = 2048
FIRST = 1 << 20  # byte of the partition
# The lab's hosts have the kernel that runs there elsewhere.
KERNEL = f"cp {drover.KERNEL} /boot/vmlinuz-$(uname -r)"


def make_disk(folder: str) -> str:
    tree, image = os.path.join(folder, "tree"), os.path.join(folder, "files.img")
    shutil.rmtree(tree, ignore_errors=True)  # of a first try
    for name, text in (("etc/fstab", "# nothing\n"), ("etc/hosts", "127.0.0.1 localhost\n"), ("usr/bin/true", ""), ("etc/a b\033[31m", "1")):
        os.makedirs(os.path.dirname(os.path.join(tree, name)), exist_ok=True)
        with open(os.path.join(tree, name), "w", encoding="ascii") as file:
            file.write(text)
    os.symlink("/etc/hosts", os.path.join(tree, "etc/link"))
    with open(image, "wb") as disk:
        disk.truncate(FIRST + (33 << 20))
    subprocess.run(["sfdisk", "-q", image], input=b"start=2048,size=65536,type=L\n", check=True)
    subprocess.run(["mke2fs", "-q", "-t", "ext4", "-E", f"offset={FIRST}", "-d", tree, image, "32M"], check=True)
    return image


def files(s: Scenario, host: Host, name: str, *words: str) -> str:
    began = time.monotonic()
    said = host.run(["drover", "vm", "files", "files", *words], timeout=1200, check=False)
    s.figure(name + "_s", time.monotonic() - began)
    return f"{said.out}{said.err}"


def run(s: Scenario) -> None:
    first, *_, host = s.lab.hosts
    nas.serve(first)
    first.put(make_disk(s.lab.run.disks), "/var/lib/drover/files.img")
    s.cluster.ask("disk", "import", "files", "/var/lib/drover/files.img", "--copies", "1", "--on", first.name, timeout=600)
    s.cluster.ask("vm", "create", "files", "--memory", drover.GUEST_MEMORY, "--kernel", drover.KERNEL, "--initrd", drover.INITRD, "--cmdline",
                  "console=ttyS0 quiet", "--disk", "files", "--no-start")
    s.cluster.ask("backup", "to", f"nfs://{first.address}/")
    s.cluster.ask("backup", "now", "files", timeout=600)
    host.run(KERNEL)
    said = files(s, host, "file", "/etc/link")
    s.check(said == "127.0.0.1 localhost\n", f"it is not what the link leads to: {said!r}")
    said = files(s, host, "list", "/etc")
    s.check("fstab\n" in said and "link -> /etc/hosts\n" in said and "\033" not in said, f"the folder's list: {said!r}")
    files(s, host, "folder", "/", "--to", "/run/all")
    said = host.run("cat /run/all/etc/fstab; stat -c %F /run/all/etc/link", check=False).out
    s.check(said == "# nothing\nsymbolic link\n", f"the folder: {said!r}")
    said = files(s, host, "missing", "/none")
    s.check("the backup has no /none" in said, f"what is not there: {said!r}")
    s.cluster.ask("vm", "delete", "files", "--disks")
