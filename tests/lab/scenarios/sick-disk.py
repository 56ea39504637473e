# SPDX-License-Identifier: Apache-2.0
"""An NVMe disk says that its spare blocks run out, a mirror loses a member, and a file system is damaged. The real smartctl and the real kernel
tell it; the cluster warns once of each, with the disk's serial number, and says when it is over. The host is not emptied."""
from __future__ import annotations

import os
import subprocess
import tempfile
import time
from typing import TYPE_CHECKING

from lab import settings
from lab.paths import LabError

if TYPE_CHECKING:
    from lab.cluster import Lab
    from lab.host import Host
    from lab.scenario import Scenario

COVERS = ("node-agent/health",)
HOSTS = 1
SPOILS = True
SMARTCTL = "/usr/sbin/smartctl"
SERIAL = "LAB4711"
SPARE = 1  # a bit of NVMe's critical warning
WAIT_S = 60
# Without mdadm, by the kernel's own files.
MIRROR = """set -e; modprobe raid1; modprobe loop
echo md0 > /sys/module/md_mod/parameters/new_array; cd /sys/block/md0/md
echo none > metadata_version; echo raid1 > level; echo 2 > raid_disks
for n in 0 1; do
    truncate -s 4M /run/half$n; loop=$(basename $(losetup --find --show /run/half$n))
    cat /sys/block/$loop/dev > new_dev; echo 4096 > dev-$loop/size; echo $n > dev-$loop/slot
done
echo 4096 > component_size; echo none > resync_start; echo active > array_state; echo $loop"""


def change_hosts(lab: Lab) -> None:
    if not os.path.exists(SMARTCTL):
        raise LabError("smartctl is missing: run deploy/install-packages lab")
    host = lab.hosts[0]
    host.power_cut()
    host.devices = ["-drive", "driver=null-co,read-zeroes=on,size=64M,if=none,id=sick", "-device", f"nvme,id=nvme,drive=sick,serial={SERIAL}"]
    host.power_on()
    host.wait_ready(400)
    host.put(SMARTCTL, SMARTCTL)
    host.run("modprobe nvme; printf 'health-every = 2\\nhealth-ignore = clock, kernel\\n' >> /etc/drover/droverd.conf; systemctl restart droverd")


def wait_parts(s: Scenario, kinds: list[str]) -> dict:
    """The host's health, once just these are sick."""
    end = time.monotonic() + WAIT_S * settings.slack()
    while True:
        health = s.cluster.read("/nodes/h1")["health"]
        if health and sorted(one["kind"] for one in health["ailments"]) == kinds:
            return dict(health)
        s.check(time.monotonic() < end, f"not {kinds} is told, but {health}")
        time.sleep(1)


def damage_boot(host: Host) -> None:
    """The kernel makes it read-only."""
    with tempfile.NamedTemporaryFile() as image:
        subprocess.run(["mke2fs", "-qF", "-t", "ext4", image.name, "4M"], check=True)
        host.put(image.name, "/run/boot.ext4")
    host.run("mkdir -p /boot && loop=$(losetup --find --show /run/boot.ext4) && mount -o errors=remount-ro $loop /boot && "
             "echo the lab > /sys/fs/ext4/${loop#/dev/}/trigger_fs_error")


def run(s: Scenario) -> None:
    host = s.lab.hosts[0]
    try:
        unseen = wait_parts(s, [])["unseen"]
        s.check(not any("disk" in line for line in unseen), f"the disk can't be asked: {unseen}")
        began = time.monotonic()
        host.set_property("nvme", "smart_critical_warning", SPARE)
        disk = wait_parts(s, ["disk"])["ailments"][0]
        s.figure("told_s", round(time.monotonic() - began, 1))
        s.check(disk["urgent"] and f"serial {SERIAL}, PCI" in disk["part"] and "spare blocks" in disk["text"], f"{disk}")
        member = host.run(MIRROR).out.strip()
        host.run(f"echo faulty > /sys/block/md0/md/dev-{member}/state")
        wait_parts(s, ["array", "disk"])
        damage_boot(host)
        wait_parts(s, ["array", "disk", "filesystem"])
        s.say(host.run("drover node health").out)
        status = host.run("drover cluster status").out
        s.check(SERIAL in status and f"array /dev/md0 (raid1) has lost /dev/{member}" in status, f"the status does not warn: {status}")
        s.check("file system /boot is damaged" in status, f"the status does not warn: {status}")
        host.set_property("nvme", "smart_critical_warning", 0)
        host.run("echo clear > /sys/block/md0/md/array_state; umount /boot")
        wait_parts(s, [])
        told = [event["kind"] for event in s.cluster.events() if event["kind"] in ("host.sick", "host.well", "host.draining")]
        s.check(told == ["host.sick"] * 3 + ["host.well"] * 3, f"the events are {told}")
    finally:
        host.devices = []
