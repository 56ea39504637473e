# SPDX-License-Identifier: Apache-2.0
"""A Debian that ran on a SCSI controller and an e1000 card, as a folder of VMware's, comes over to a host without libguestfs: it starts on SATA
and Intel's card, and answers at its own address, which it gives to the card with its MAC address."""
from __future__ import annotations

import os
import tempfile
import time
from typing import TYPE_CHECKING, Any

from lab import foreign_disk, guest_disk, image, net, records, settings

if TYPE_CHECKING:
    from lab.scenario import Scenario

COVERS = ("importer", "node-agent/agent", "vmm/devices")
FRESH = SPOILS = True
LONG = True
HOSTS = 1
FOLDER, SOURCE, ROOM = "/run/old", 4, ("/dev/disk/by-id/virtio-shared5", "/dev/disk/by-id/virtio-shared6")
COPY_S, BOOT_S = 1200, 600
VMX = f"""displayName = "old"
guestOS = "debian12-64"
memsize = "320"
numvcpus = "1"
scsi0.present = "TRUE"
scsi0.virtualDev = "lsilogic"
scsi0:0.present = "TRUE"
scsi0:0.fileName = "old.vmdk"
ethernet0.present = "TRUE"
ethernet0.virtualDev = "e1000"
ethernet0.addressType = "static"
ethernet0.address = "{foreign_disk.MAC}"
"""


def before() -> None:
    guest_disk.ensure()


def fill_folder(s: Scenario) -> None:
    """On a disk that the host sees."""
    with tempfile.TemporaryDirectory(dir=s.lab.run.disks) as work:
        log, folder = f"{work}/log", f"{work}/old"
        os.makedirs(f"{work}/making")
        os.makedirs(folder)
        foreign_disk.make(f"{work}/disk.raw", f"{work}/making", f"MACAddress={foreign_disk.MAC}")
        image.run(["qemu-img", "convert", "-O", "vmdk", "-o", "subformat=streamOptimized", f"{work}/disk.raw", f"{folder}/old.vmdk"], log)
        with open(f"{folder}/old.vmx", "w", encoding="ascii") as file:
            file.write(VMX)
        image.run(["mke2fs", "-q", "-t", "ext4", "-d", folder, s.lab.shared_disk(SOURCE)], log)


def state(s: Scenario) -> dict[str, Any]:
    found: dict[str, Any] = s.cluster.read("/imports")["imports"][0]
    return found


def wait(s: Scenario, wanted: str, timeout: float) -> dict[str, Any]:
    end = time.monotonic() + timeout * settings.slack()
    while (found := state(s))["state"] != wanted:
        s.check(found["state"] != "failed" and time.monotonic() < end, f"it is not {wanted}: {found}")
        time.sleep(1)
    return found


def run(s: Scenario) -> None:
    host = s.lab.hosts[0]
    fill_folder(s)
    host.run(f"mkdir {FOLDER} && mount -o ro /dev/disk/by-id/virtio-shared{SOURCE} {FOLDER}")
    for device in ROOM:
        s.cluster.ask("storage", "add", host.name, device)
    s.say(host.run(f"drover import list {FOLDER}", timeout=120).out.strip())
    began = time.monotonic()
    host.run(f"drover import start {FOLDER} old", timeout=180)
    wait(s, "copied", COPY_S)
    s.figure("copy_s", time.monotonic() - began)
    s.cluster.ask("vm", "set", "old", "--net", "default")
    net.forget(foreign_disk.ADDRESS)
    began = time.monotonic()
    host.run("drover import finish old", timeout=60)
    s.say(str(wait(s, "here", COPY_S)))
    s.check(records.wait_answer(foreign_disk.ADDRESS, BOOT_S) is not None, f"it does not answer at its address: {s.cluster.vm('old')}")
    s.figure("finish_to_answer_s", time.monotonic() - began)
