# SPDX-License-Identifier: Apache-2.0
"""An office moves: all servers are switched off, have addresses of another network in /etc/network/interfaces, and start together. They
find each other, though /etc/hosts names the old addresses; VMs run, and their disks are copied."""
from __future__ import annotations

import time
from typing import TYPE_CHECKING

from lab import own_disks, servers

if TYPE_CHECKING:
    from lab.host import Host
    from lab.scenario import Scenario

COVERS = ("node-agent/peers", "node-agent/config", "storage", "node-agent/storage")
STOCK, LONG, SPOILS = True, True, True
OLD, NEW = "10.77.0.", "10.78.0."


def switch_off(s: Scenario) -> None:
    """As docs/how-to/vms.md says."""
    s.cluster.ask("cluster", "shutdown")
    servers.at_once(lambda host: host.run("systemctl poweroff", check=False), s.lab.hosts)
    for host in s.lab.hosts:
        servers.wait_off(s, host, host.resets)


def address_of(host: Host) -> str:
    return host.address.replace(OLD, NEW)


def run(s: Scenario) -> None:
    servers.add_storage(s, s.lab.hosts)
    guest = own_disks.create_vm(s)
    own_disks.wait_copies(s, guest, 60)
    servers.at_once(lambda host: host.run(f"sed -i s/{OLD}/{NEW}/ /etc/network/interfaces"), s.lab.hosts)
    s.say("all hosts are switched off, and move")
    switch_off(s)
    began = time.monotonic()
    for host in s.lab.hosts:
        host.power_on()
    servers.wait_back(s, s.lab.hosts)
    s.figure("power_on_to_current_s", time.monotonic() - began)
    servers.check_answers(s, [guest], 120)
    status = s.cluster.read("/cluster")
    s.check(not status["silent"], f"{status['silent']}")
    told = {entry["node"]: entry["address"] for entry in s.cluster.read("/storage")["storage"]}
    s.check(told == {host.name: address_of(host) for host in s.lab.hosts}, f"copies go to {told}")
    own_disks.check_copies(s, guest)
