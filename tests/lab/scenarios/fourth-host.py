# SPDX-License-Identifier: Apache-2.0
"""A fourth host joins, and gets its share of the disks, while a VM takes records."""
from __future__ import annotations

import time
from typing import TYPE_CHECKING

from lab import drover, own_disks, settings
from lab.host import API_SOCKET

if TYPE_CHECKING:
    from lab.host import Host
    from lab.scenario import Scenario

COVERS = ("consensus/placement", "node-agent/decide")
LONG, CLUSTER, HOSTS, SPOILS = True, False, 4, True
EVEN_S = 300


def join(s: Scenario, host: Host) -> None:
    token = drover.command(s.lab.hosts[0], "cluster", "token")["token"]
    host.wait_socket(API_SOCKET, 60)
    drover.command(host, "cluster", "join", token, "--address", host.address, "--name", host.name)


def run(s: Scenario) -> None:
    one, two, three, new = s.lab.hosts
    one.wait_socket(API_SOCKET, 60)
    drover.command(one, "cluster", "init", "--address", one.address, "--name", one.name, "--lease-ms", str(settings.lease_ms()))
    drover.pin_disk_cache(one)
    join(s, two)
    join(s, three)
    s.cluster = drover.Cluster(s.lab)
    guest = own_disks.create_vm(s)
    own_disks.wait_copies(s, guest, 120)
    for name in "second", "third":
        s.cluster.ask("vm", "create", name, "--memory", "128M", "--disk", own_disks.SIZE, "--no-start")
    join(s, new)
    s.cluster.wait_nodes_up()
    s.say(one.run("drover cluster balance").out)
    s.check(not any(copy["host"] == new.name for disk in s.cluster.read("/disks")["disks"] for copy in disk["copies"]), "it did not wait for the night")
    began = time.monotonic()
    s.cluster.ask("cluster", "balance", "--now")
    while (said := s.cluster.read("/cluster/balance"))["now"]:
        s.check(time.monotonic() - began < EVEN_S * settings.slack(), f"it does not end: {said}")
        time.sleep(1)
    s.figure("even_s", time.monotonic() - began)
    s.say(one.run("drover cluster balance").out)
    disks = s.cluster.read("/disks")["disks"]
    s.check(all(disk["state"] == "ready" for disk in disks), f"not all disks have their copies: {disks}")
    s.check(any(copy["host"] == new.name for disk in disks for copy in disk["copies"]), f"{new.name} has no copy: {said}")
    s.check(not any(node["new"] for node in said["nodes"]), f"it is still new: {said}")
    s.check(guest.writer.connections == 1, f"{guest.name} did not run all the time")
    own_disks.check_copies(s, guest)
