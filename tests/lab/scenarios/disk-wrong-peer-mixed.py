# SPDX-License-Identifier: Apache-2.0
"""As disk-wrong-peer, but the dropped replica's host is not updated, so the DRBD secret cannot change. The VM's host
recognizes that replica by its address and turns it away. The new replica also recovers from what repeated intrusions
do to the source's history."""
from __future__ import annotations

import os
import subprocess
from typing import TYPE_CHECKING

from lab import own_disks, paths, wrong_peer

if TYPE_CHECKING:
    from lab.cluster import Lab
    from lab.scenario import Scenario

COVERS = ("storage", "node-agent/storage", "node-agent/decide")
SPOILS = True
RELEASE = "1c5d3d25"  # the last one with one secret for all pairs
DROVERD = "/usr/sbin/droverd"


def old_agent() -> str:
    built = subprocess.run([os.path.join(paths.LAB_DIR, "release"), "--agents", RELEASE], check=True,
                           capture_output=True, text=True)
    return os.path.join(built.stdout.strip(), "droverd")


def before() -> None:
    old_agent()


def change_hosts(lab: Lab) -> None:
    agent = old_agent()
    for host in lab.hosts:
        host.run(f"systemctl stop droverd; rm -rf /var/lib/drover/* /run/drover; mv {DROVERD} {DROVERD}.new")
        host.put(agent, DROVERD)
        host.run("systemctl start droverd")


def run(s: Scenario) -> None:
    guest = own_disks.create_vm(s)
    move = wrong_peer.Move(s, guest)
    after = s.cluster.last_event()
    for host in (move.source, move.new):
        host.run(f"mv {DROVERD}.new {DROVERD}; systemctl restart droverd")
        s.cluster.wait_nodes_up(60)
    s.check(guest.writer.wait_count(50, 60), "the VM takes no records")
    s.check("disk.behind" not in [event["kind"] for event in s.cluster.events(after)], "the update cost a replica")
    connections = move.old_connections()
    move.begin()
    s.check(move.old_connections() > connections, "the dropped replica did not connect: the address was not tested")
    s.cluster.ask("cluster", "set", "fill-limit", "1M")
    move.redial()
    move.admit_new()
    s.say("the resync is interrupted, and the source forgets the new replica's generation")
    move.interrupt()
    s.cluster.ask("cluster", "set", "fill-limit", "none")
    move.admit_new()
    s.check("Unrelated data" in move.new.run("dmesg").out, "the source still knew the new replica")
    move.finish()
    s.figure("old_replica_connections", move.old_connections() - connections)
    own_disks.check_copies(s, guest)
    s.check_no_resets()
