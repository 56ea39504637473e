# SPDX-License-Identifier: Apache-2.0
"""A host keeps disks on two devices, and one of them dies: only what lay on that one is lost. Another device takes its place while the host
runs, and what was lost is filled from the other host."""
from __future__ import annotations

import time
from typing import TYPE_CHECKING, Any

from lab import dying_disk, own_disks, settings

if TYPE_CHECKING:
    from lab.host import Host
    from lab.scenario import Scenario

COVERS = ("storage", "node-agent/storage", "node-agent/agent")
FRESH = SPOILS = LONG = True
FIRST_MIB = 448
SIZES_MIB = {"one": 64, "two": 288, "three": 96}  # the third one finds no room on the first device
MAKE = """set -e
modprobe -a loop dm_mod
truncate -s {mib}M /var/lib/drover/first.img
losetup --find --show /var/lib/drover/first.img
sectors=$(($(blockdev --getsz /dev/disk/by-id/virtio-shared5) - 2048))
DM_DISABLE_UDEV=1 dmsetup create below --table "0 $sectors linear /dev/disk/by-id/virtio-shared5 2048"
"""  # not from its beginning: LVM would see the same device twice
DIE = """export DM_DISABLE_UDEV=1
dmsetup load below --table "0 $(blockdev --getsz /dev/mapper/below) error"
dmsetup suspend --noflush below; dmsetup resume below
"""
# With the mark of a boot sector.
IMPORT = """set -e
file=/var/lib/drover/{name}.raw
(head -c 510 /dev/zero; printf '\\125\\252'; head -c {bytes} /dev/urandom) > $file
drover disk import {name} {on} $file
rm $file
"""
NEW = "/dev/disk/by-id/virtio-shared6"


def sums(s: Scenario, host: Host) -> dict[str, str]:
    """What each disk has there."""
    found = {}
    for name, mib in SIZES_MIB.items():
        disk: dict[str, Any] = s.cluster.read(f"/disks/{name}")
        found[name] = host.run(f"dd if=/dev/mapper/drover-{disk['uid']}-data bs=1M count={mib} iflag=direct status=none | md5sum", timeout=120).out
    return found


def gone_at_boot(s: Scenario, victim: Host, other: Host, before: dict[str, str]) -> None:
    """The same where the host was off meanwhile."""
    victim.power_cut()
    s.lab.wipe_shared_disk(6)
    victim.power_on()
    victim.wait_ready()
    victim.run("modprobe loop; losetup --find /var/lib/drover/first.img")
    dying_disk.wait_warning(s, "missing")
    s.cluster.ask("storage", "add", victim.name, dying_disk.SECOND)
    for name in SIZES_MIB:
        own_disks.wait(s, name, "it is not filled again", lambda disk: [copy["state"] for copy in disk["copies"]] == ["current"] * 2, 180)
    s.check_safety(sums(s, victim) == sums(s, other) == before, "a copy is not what it was")


def run(s: Scenario) -> None:
    victim, other = s.lab.hosts[:2]
    first = victim.run(MAKE.format(mib=FIRST_MIB)).out.strip()
    s.cluster.ask("storage", "add", victim.name, first)
    s.cluster.ask("storage", "add", victim.name, "/dev/mapper/below")
    for name, mib in SIZES_MIB.items():
        other.run(IMPORT.format(name=name, bytes=(mib << 20) - 512, on=f"--on {victim.name} --on {other.name}"), timeout=300)
        own_disks.wait(s, name, "it has no two copies", lambda disk: [copy["state"] for copy in disk["copies"]] == ["current"] * 2, 120)
    before = sums(s, other)
    s.say(victim.run("dmsetup table drover-pool_tdata; dmsetup table drover-pool_tmeta").out)
    after = s.cluster.last_event()

    s.say("the second device dies")
    victim.run(DIE)
    s.cluster.ask("disk", "verify", "three")
    began = time.monotonic()
    while not any("returns errors" in text for text in s.cluster.read("/cluster")["warnings"]):
        s.check(time.monotonic() < began + 90 * settings.slack(), f"nobody says so: {s.cluster.read('/cluster')['warnings']}")
        time.sleep(1)
    s.say(str(s.cluster.read("/cluster")["warnings"]))
    dying_disk.slow_helper_after_backlog(s, victim)
    began = time.monotonic()
    s.cluster.ask("storage", "add", victim.name, NEW)
    dying_disk.check_drbd_survived(s, victim)
    own_disks.wait(s, "three", "it is not filled again", lambda disk: [copy["state"] for copy in disk["copies"]] == ["current"] * 2, 180)
    s.figure("exchanged_s", time.monotonic() - began)
    s.check_safety(sums(s, victim) == sums(s, other) == before, "a copy is not what it was")
    lost = {event["text"].split("'")[1] for event in s.cluster.events(after) if event["kind"] == "disk.behind"}
    s.check("three" in lost and "one" not in lost, f"these copies were lost: {lost}")
    s.check_no_resets()
    gone_at_boot(s, victim, other, before)
