# SPDX-License-Identifier: Apache-2.0
"""A cluster grows from one server with a VM to four. The VM's disk gets its second copy by itself, and `cluster status` says what the
last server's older processor means."""
from __future__ import annotations

import time
from typing import TYPE_CHECKING

from lab import drover, own_disks, servers, settings
from lab.host import API_SOCKET

if TYPE_CHECKING:
    from lab.host import Host
    from lab.scenario import Scenario

COVERS = ("consensus/placement", "node-agent/decide", "node-agent/peers")
STOCK, LONG, CLUSTER, HOSTS, SPOILS = True, True, False, 4, True
LACKS = ("avx2", "fma", "bmi1", "bmi2")  # x86-64-v2


def join(s: Scenario, host: Host) -> str:
    token = drover.command(s.lab.hosts[0], "cluster", "token")["token"]
    host.wait_socket(API_SOCKET, 60)
    said = host.run(f"drover cluster join {token} --address {host.name} && drover storage add {host.name} {servers.SPARE}", timeout=150).out
    s.say(f"{host.name} has joined")
    return said


def run(s: Scenario) -> None:
    one, two, three, old = s.lab.hosts
    old.power_cut()
    old.wipe()
    old.lacks = LACKS
    old.power_on()  # boots while the others grow together
    one.run(f"drover cluster init --address {one.name} --lease-ms {settings.lease_ms()}", timeout=150)
    drover.pin_disk_cache(one)
    s.cluster = drover.Cluster(s.lab)
    servers.add_storage(s, [one])
    guest = own_disks.create_vm(s)
    copies = own_disks.disk(s, guest)["copies"]
    s.check(len(copies) == 1, f"on one host: {copies}")
    began = time.monotonic()
    join(s, two)
    own_disks.wait_copies(s, guest, 120)
    s.figure("join_to_second_copy_s", time.monotonic() - began)
    join(s, three)
    old.wait_ready()
    said = join(s, old)
    hidden = said.partition("Hidden: ")[2].partition(".")[0].split(", ")
    s.check(sorted(hidden) == sorted(LACKS), f"the join does not list the hidden CPU features: {said}")
    s.check(f"different processor: {guest.name}." in said, f"the join does not name the VM that cannot migrate: {said}")
    s.cluster.wait_nodes_up()
    status = one.run("drover cluster status").out
    s.check(f"cannot live-migrate to host '{old.name}'" in status and guest.name in status, f"{status}")
    s.check(guest.writer.connections == 1, f"{guest.name} did not run all the time")
    own_disks.check_copies(s, guest)
