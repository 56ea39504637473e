# SPDX-License-Identifier: Apache-2.0
"""The Debian installer, left alone, finds Intel's network card and takes the address that it is told; a SATA disk is all else that the VM has. It
migrates, and answers from where it is."""
from __future__ import annotations

import os
import subprocess
import tempfile
import time
from typing import TYPE_CHECKING

from lab import alone, guest_disk, settings

if TYPE_CHECKING:
    from lab.host import Host
    from lab.scenario import Scenario

COVERS = ("vmm/devices",)
LONG = True
NUMBER = 13
DISK = 2  # of the shared ones
FOLDER = "/run/old-installer"
ANSWERS = ("lowmem=+0 priority=critical locale=en_US.UTF-8 keymap=us hostname=old domain=lab netcfg/disable_autoconfig=true "
           "netcfg/get_ipaddress={address} netcfg/get_netmask=255.255.255.0 netcfg/get_gateway=10.77.0.1 netcfg/get_nameservers=10.77.0.1 "
           "netcfg/confirm_static=true mirror/country=manual mirror/http/hostname=10.77.0.1 mirror/http/directory=/none mirror/http/proxy=")


def before() -> None:
    guest_disk.ensure()


def unpack(s: Scenario, hosts: list[Host]) -> None:
    """The installer's kernel and its first file system, as they are on its CD-ROM."""
    with tempfile.TemporaryDirectory(dir=s.lab.run.disks) as work:
        subprocess.run(["debugfs", "-R", f"dump /installer.iso {work}/iso", os.path.join(guest_disk.ensure(), "media.ext4")], check=True,
                       stderr=subprocess.DEVNULL)
        subprocess.run(["xorriso", "-osirrox", "on", "-indev", f"{work}/iso", "-extract", "/linux", f"{work}/linux", "-extract", "/initrd.gz",
                        f"{work}/initrd.gz"], check=True, stderr=subprocess.DEVNULL)
        for host in hosts:
            host.run(["mkdir", "-p", FOLDER])
            for name in ("linux", "initrd.gz"):
                host.put(f"{work}/{name}", f"{FOLDER}/{name}")


def answers(s: Scenario, host: Host, timeout: float) -> bool:
    end = time.monotonic() + timeout * settings.slack()
    while time.monotonic() < end:
        if " 0% packet loss" in host.run(f"busybox ping -c 2 -W 4 {s.vm.address}", check=False).out:
            return True
        time.sleep(1)
    return False


def run(s: Scenario) -> None:
    s.lab.wipe_shared_disk(DISK)
    source, target, other = s.lab.hosts[:3]
    unpack(s, [source, target])
    address = f"10.77.0.{100 + NUMBER}"
    words = ["--kernel", f"{FOLDER}/linux", "--initrd", f"{FOLDER}/initrd.gz", "--cmdline", f"console=ttyS0 {ANSWERS.format(address=address)}", "--no-ha",
             "--hosts", f"{source.name},{target.name}", "--disk", f"/dev/disk/by-id/virtio-shared{DISK},bus=sata"]
    s.vm = alone.ClusterVm(s, "old", NUMBER, words, memory="512M", cpus=1, card="e1000e")
    began = time.monotonic()
    source = s.vm.start()
    console = s.vm.console(source)
    s.check(answers(s, other, 240 * settings.time_scale()), f"the installer has no network: {console.text[-1500:]!r}")
    s.figure("start_to_network_s", time.monotonic() - began)
    s.vm.move(source, next(host for host in s.lab.hosts[:2] if host is not source))
    s.check(answers(s, other, 60), "the installer has lost its network by the move")
    console.close()
    s.vm.kill()
    s.check_no_resets()


def end(s: Scenario) -> None:
    if hasattr(s, "vm"):
        s.vm.end()
    for host in s.lab.hosts[:2]:
        host.run(f"rm -rf {FOLDER}")
