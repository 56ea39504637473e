# SPDX-License-Identifier: Apache-2.0
"""Both hosts of a replicated disk lose their power, and the peer boots first.

The VM starts there if that replica's drive errors were trapped. Otherwise it waits for its last host. It keeps every acknowledged record."""
from __future__ import annotations

import time
from typing import TYPE_CHECKING

from lab import own_disks

if TYPE_CHECKING:
    from lab.host import Host
    from lab.scenario import Guest, Scenario

COVERS = ("node-agent/decide/storage", "storage/disk")
SPOILS = LONG = True
FOLDER = "/var/lib/drover/disks"


def boot_peer(s: Scenario, last: Host, peer: Host, uid: str) -> None:
    peer.power_on()
    peer.wait_ready()
    peer.run(f"until drover node list | grep -qi '^{last.name} .*offline' && [ -e /dev/mapper/drover-{uid}-data ]; do sleep 1; done",
             timeout=120 + 4 * s.lease_s)


def boot_last(s: Scenario, guest: Guest, last: Host) -> None:
    last.power_on()
    last.wait_ready()
    s.cluster.wait_nodes_up(60 + 4 * s.lease_s)
    s.check(guest.writer.wait_count(10, 180), "the VM takes no records after both hosts have returned")
    own_disks.wait_copies(s, guest, 120)


def run(s: Scenario) -> None:
    guest = own_disks.take_vm(s)
    disk = own_disks.disk(s, guest)
    peer = guest.host
    last = own_disks.peer_of(s, disk, peer)

    s.say(f"{peer.name} cannot change its routes; the VM leaves it; power cut: both hosts")
    peer.run(f"while [ -e {FOLDER}/*.trapped ]; do sleep 0.2; done")
    peer.run(["systemd-run", "flock", f"{FOLDER}/drover-{disk['uid']}-low.lock", "sh", "-c", "touch /run/locked; sleep infinity"])
    peer.run("until [ -e /run/locked ]; do sleep 0.2; done")
    s.cluster.ask("vm", "migrate", guest.name, "--to", last.name)
    s.check(guest.writer.wait_count(10, 30), "the VM takes no records after its migration")
    own_disks.wait_copies(s, guest, 10)
    last.power_cut()
    peer.power_cut()
    boot_peer(s, last, peer, disk["uid"])
    time.sleep(3 * s.lease_s)
    states = {copy["host"]: copy["state"] for copy in own_disks.disk(s, guest)["copies"]}
    s.check_safety(states[peer.name] == "restarted", f"an untrapped replica has taken over: {states}")
    s.check("so this replica waits for its peer" in peer.run("journalctl -u droverd").out, "its log gives no reason")
    boot_last(s, guest, last)

    last = guest.host
    peer = own_disks.peer_of(s, disk, last)
    s.say(f"power cut: {last.name}, and {peer.name} once it has lost its link")
    peer.run(f"until [ -e {FOLDER}/*.trapped ]; do sleep 0.2; done")
    last.power_cut()
    third = next(host for host in s.lab.hosts if host not in (last, peer))
    third.run("systemctl stop droverd")  # without a quorum, the VM cannot fail over yet
    peer.run("until grep -q cs:WFConnection /proc/drbd; do sleep 0.2; done; sleep 3")
    peer.power_cut()
    third.run("systemctl start droverd")
    boot_peer(s, last, peer, disk["uid"])
    s.check(guest.writer.wait_count(10, 180), "the VM does not start on its other replica")
    own_disks.check_out_of_date(s, guest, last)
    boot_last(s, guest, last)
    own_disks.check_copies(s, guest)
