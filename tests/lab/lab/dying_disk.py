# SPDX-License-Identifier: Apache-2.0
"""Devices that die below a host's disks."""
from __future__ import annotations

import re
import time
from typing import TYPE_CHECKING

from . import own_disks, settings
from .paths import LabError

if TYPE_CHECKING:
    from .cluster import Lab
    from .host import Host
    from .scenario import Scenario

NEW = [f"/dev/disk/by-id/virtio-shared{number}" for number in (5, 6)]  # in place of dead ones
SECOND = "/dev/disk/by-id/virtio-shared7"
TWO = "h2"  # has its disks on two devices, of which one dies
MAX_BUFFERS = 4096
# As die(), for a script on the host.
DIE = """echo "0 $(blockdev --getsz /dev/mapper/below) error" | dmsetup load below
dmsetup suspend --noflush --noudevsync below; dmsetup resume --noudevsync below"""
THROTTLE = "/sys/module/dm_mirror/parameters/raid1_resync_throttle"
# DRBD's helper finds this first. While it runs, DRBD cannot free a verification's failed reads.
SLOW_GREP = b'#!/bin/sh\n[ -z "$DRBD_PEER_ADDRESS" ] || sleep 2\nexec /bin/grep "$@"\n'


def _below(host: Host, action: str, kind: str) -> None:
    number = int(host.name[1:])
    device = f"/dev/disk/by-id/virtio-shared{number}"
    size = int(host.run(f"blockdev --getsz {device}").out) - 2048
    target = "error" if kind == "error" else f"linear {device} 2048"
    host.run(f"modprobe dm_mod; DM_DISABLE_UDEV=1 dmsetup {action} below", stdin=f"0 {size} {target}\n".encode())


def create(host: Host) -> str:
    """Returns the path of a device that can die."""
    _below(host, "create", "linear")
    return "/dev/mapper/below"


def give(s: Scenario) -> None:
    """The first two hosts keep disks on devices that can die. The third one has less room, in a file."""
    for host in s.lab.hosts[:2]:
        s.cluster.ask("storage", "add", host.name, create(host), *([SECOND] if host.name == TWO else []))


def die(host: Host) -> None:
    """For good: the device is gone also after the host's next start."""
    _below(host, "load", "error")
    host.run("export DM_DISABLE_UDEV=1; dmsetup suspend --noflush below; dmsetup resume below")


def stall(host: Host) -> None:
    """The device accepts requests and completes none, until the host is reset."""
    host.run("DM_DISABLE_UDEV=1 dmsetup suspend --noflush --nolockfs below")


def during_move(host: Host, device: str, commands: str) -> None:
    """Starts a slow removal of the device, and runs the commands while its data is being moved."""
    host.run(f"""modprobe dm_mirror; echo 1 > {THROTTLE}; drover storage remove {host.name} {device} >/dev/null 2>&1 &
        until dmsetup table drover-pvmove0 2>/dev/null | grep -q mirror; do sleep 0.5; done
        vgs --config 'devices{{{own_disks.LVM_FILTER}}}' >/dev/null  # waits for the setup
        {commands}; echo 100 > {THROTTLE}""", timeout=180)


def slow_helper_after_backlog(s: Scenario, host: Host) -> None:
    """Waits until a verification's reads fill DRBD's buffers. An end of the link during DRBD's next helper would crash its receiver."""
    end = time.monotonic() + 30 * settings.slack()
    while max(map(int, re.findall(r" ua:(\d+)", said := host.run("cat /proc/drbd").out))) < MAX_BUFFERS:
        s.check(time.monotonic() < end, f"the verification's reads do not pile up: {said}")
        time.sleep(0.5)
    host.run("cat > /sbin/grep; chmod +x /sbin/grep", stdin=SLOW_GREP)


def check_drbd_survived(s: Scenario, host: Host) -> None:
    log = host.run("rm /sbin/grep; dmesg").out
    s.check("local-io-error" in log, "DRBD has not seen the error")
    s.check_safety("Oops" not in log, "DRBD crashed when the link ended")


def restart(host: Host) -> None:
    host.power_cut()
    host.power_on()
    host.wait_ready()


def wait_warning(s: Scenario, text: str) -> None:
    """Until the cluster says so."""
    end = time.monotonic() + 120 * settings.slack()
    while text not in (said := " ".join(s.cluster.read("/cluster")["warnings"])):
        s.check(time.monotonic() < end, f"no warning says '{text}': {said}")
        time.sleep(1)


def give_new(s: Scenario, victim: Host, new: str) -> None:
    """Another device in place of the dead one."""
    if victim.name == TWO:
        refused(s, "missing", "storage", "add", victim.name, new)
        s.cluster.ask("storage", "remove", victim.name, "missing")
    s.cluster.ask("storage", "add", victim.name, new)


def refused(s: Scenario, why: str, *words: str) -> None:
    try:
        s.cluster.ask(*words)
        s.check(False, f"not refused: {' '.join(words)}")
    except LabError as error:
        s.check(why in str(error), f"what to do is not said: {error}")


def wipe(lab: Lab) -> None:
    for number in (1, 2, 5, 6, 7):
        lab.wipe_shared_disk(number)
