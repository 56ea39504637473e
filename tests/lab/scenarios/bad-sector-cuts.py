# SPDX-License-Identifier: Apache-2.0
"""A write meets a bad sector, and all hosts lose power before any droverd can report that. It happens on the VM's host, then on the peer.

The stale replica does not serve the VM, even if its host returns alone. If only the VM's host reboots, all its disks go to the peer.
That also holds after a read error, if the host fails before DRBD's helper has stored its evidence."""
from __future__ import annotations

import importlib
import time
from typing import TYPE_CHECKING, Any

from lab import own_disks

if TYPE_CHECKING:
    from collections.abc import Callable

    from lab.host import Host
    from lab.scenario import Guest, Scenario

COVERS = ("node-agent/decide/storage", "node-agent/storage", "storage/disk", "consensus/commands/storage")
FRESH = SPOILS = LONG = True
cuts = importlib.import_module("scenarios.disk-recovery-cuts")
drive = importlib.import_module("scenarios.bad-sector")
# This error arises above the layers that would hold it. It ends with the boot.
SPOIL = """set -e
set -- $(dmsetup table {name})
printf '0 {at} linear %s %d\\n{at} 8 error\\n{after} %d linear %s %d\\n' $7 $8 $(($2 - {after})) $7 $(($8 + {after})) | dmsetup load {name}
dmsetup resume {name}
"""
# One block of the pool gets medium errors until the next boot: scsi_debug's bad sectors begin at 4660.
SPOIL_POOL = """set -e
modprobe -a sd_mod
modprobe scsi_debug delay=0 lbpu=1 opts=2
until bad=$(ls {settings}/adapter0/host*/target*/*/block 2>/dev/null) && [ -b /dev/$bad ]; do sleep 0.1; done
set -- $(dmsetup table drover-pool_tdata)
at=$(({sector} - $5))
printf '%s\\n' "0 $at linear $4 $5" "$at 8 linear /dev/$bad 4656" "$((at + 8)) $(($2 - at - 8)) linear $4 $(({sector} + 8))" |
    dmsetup load drover-pool_tdata
dmsetup resume drover-pool_tdata
"""
# DRBD lets a write pass its helper only in a race of microseconds. Without a helper, it lets all pass.
NO_HELPER = "echo -n /bin/true > /sys/module/drbd/parameters/usermode_helper"
# Without a quorum, only a hanging droverd lets the gate reach its limit. systemd would restart it.
READ_UNTIL_LIMIT = """
systemctl service-watchdogs no
dd if=/dev/mapper/drover-{uid} of=/dev/null bs=1M skip={place} count=1 iflag=direct >/dev/null 2>&1 &
until pgrep -x --older 3 drover-disk >/dev/null; do sleep 0.5; done  # the job that will open the gate
kill -STOP $(systemctl show -p MainPID --value droverd)
until grep -qE 'ds:(Failed|Diskless)' /proc/drbd; do sleep 0.05; done
"""


def write_unreported(s: Scenario, guest: Guest, victim: Host, uid: str, cut: list[Host]) -> str:
    """Returns the checksum of the acknowledged write. The hosts in `cut` are off afterwards."""
    owner, at = guest.host, cuts.PLACE_MIB * 2048
    s.say(f"a write on {owner.name} meets a bad sector on {victim.name}")
    checksum = owner.run("head -c 1M /dev/urandom | tee /run/new | md5sum").out
    victim.run(SPOIL.format(name=f"drover-{uid}-data", at=at, after=at + 8))
    for host in s.lab.hosts:
        host.suspend_droverd()
    owner.run(f"dd if=/run/new of=/dev/mapper/drover-{uid} bs=1M seek={cuts.PLACE_MIB} oflag=direct,dsync status=none", timeout=10)
    victim.run("grep -qE 'ds:(Failed|Diskless)/UpToDate' /proc/drbd && sleep 1")
    for host in cut:
        host.power_cut()
    for host in s.lab.hosts:
        if host not in cut:
            host.run("pkill -CONT -x droverd")
    return checksum


def read_unreported(s: Scenario, guest: Guest, owner: Host, uid: str, cut: list[Host]) -> str:
    """As write_unreported(), but a read has detached the replica without a quorum, and DRBD's helper has neither held the write nor stored evidence."""
    place = cuts.PLACE_MIB + 1
    s.say(f"a read on {owner.name} meets a bad sector")
    checksum = owner.run("head -c 1M /dev/urandom | tee /run/new | md5sum").out
    owner.run(f"dd if=/run/new of=/dev/mapper/drover-{uid} bs=1M seek={place} oflag=direct,dsync status=none")
    owner.run(SPOIL_POOL.format(settings=drive.SETTINGS, sector=drive.find_sector(owner, uid, place)), timeout=60)
    others = [host for host in s.lab.hosts if host is not owner]
    for host in others:
        host.run("systemctl stop droverd")  # systemd would restart a suspended one before the gate's limit
    time.sleep(s.lease_s)  # without a lease, the owner proposes nothing that could be committed later
    owner.run(NO_HELPER + READ_UNTIL_LIMIT.format(uid=uid, place=place), timeout=40)
    owner.run("dmesg | grep -q 'a failed read passes before the log has it'")
    owner.run(f"dd if=/run/new of=/dev/mapper/drover-{uid} bs=1M seek={cuts.PLACE_MIB} oflag=direct,dsync status=none", timeout=10)
    for host in cut:
        host.power_cut()
    for host in others:
        host.run("systemctl start --no-block droverd")
    return checksum


def reboot_owner(s: Scenario, guest: Guest, disk: dict[str, Any], fault: Callable[[Scenario, Guest, Host, str, list[Host]], str]) -> None:
    owner = guest.host
    peer = own_disks.peer_of(s, disk, owner)
    s.cluster.prefer(peer)
    after = s.cluster.last_event()
    checksum = fault(s, guest, owner, disk["uid"], [owner])
    owner.power_on()
    owner.wait_ready()
    cuts.check_return(s, guest, disk["uid"], 1, checksum)
    events = s.cluster.events(after)
    s.say("\n".join(event["text"] for event in events))
    s.check(not any(event["kind"] == "disk.behind" and event["node"] == peer.name for event in events), "a whole replica was outdated")


def run(s: Scenario) -> None:
    guest = own_disks.create_vm(s, options=("--disk", "64M"))
    disk = own_disks.wait_copies(s, guest, 90)
    second = s.cluster.vm(guest.name)["spec"]["disks"][1]["disk"]
    for fault in (read_unreported, write_unreported):
        own_disks.wait(s, second, "the second disk is not in sync", lambda found: found["state"] == "ready")
        reboot_owner(s, guest, disk, fault)
    for is_peer in (False, True):
        own_disks.wait(s, second, "the second disk is not in sync", lambda found: found["state"] == "ready")
        owner = guest.host
        peer = own_disks.peer_of(s, disk, owner)
        stale, whole = (peer, owner) if is_peer else (owner, peer)
        checksum = write_unreported(s, guest, stale, disk["uid"], s.lab.hosts)
        first = [host for host in s.lab.hosts if host is not whole]
        for host in first:
            host.power_on()
        for host in first:
            host.wait_ready()
        s.cluster.prefer(stale)
        stale.run(f"until drover node list | grep -qi '^{whole.name} .*offline'; do sleep 2; done; sleep 5", timeout=60 + 4 * s.lease_s)
        s.say(stale.run(["drover", "vm", "list"]).out + stale.run(["drover", "disk", "show", disk["name"]]).out)
        s.check_safety(stale.run("pgrep -x drover-vmm", check=False).status != 0, f"the VM runs on the stale replica of {stale.name}")
        whole.power_on()
        whole.wait_ready()
        s.cluster.wait_nodes_up(60 + 4 * s.lease_s)
        cuts.check_return(s, guest, disk["uid"], 1, checksum)
    own_disks.check_copies(s, guest)
