# SPDX-License-Identifier: Apache-2.0
"""For scenarios that install Drover themselves: hosts without it, and the first steps after the installation."""
from __future__ import annotations

from typing import TYPE_CHECKING

from .. import drover, settings

if TYPE_CHECKING:
    from ..cluster import Lab
    from ..scenario import Guest, Scenario

REMOVE = """systemctl stop droverd
rm -rf /usr/sbin/droverd /usr/bin/drover /usr/bin/drover-* /etc/drover /var/lib/drover/* /run/drover
rm -rf /etc/systemd/system/drover*.service* /etc/systemd/system/*.wants/drover*.service
systemctl daemon-reload"""


def remove_drover(lab: Lab) -> None:
    for host in lab.hosts:
        host.run(REMOVE)


def first_migration(s: Scenario) -> Guest:
    """Forms a cluster with the installed service as it is, and migrates a new VM."""
    for host in s.lab.hosts:
        host.run("systemctl is-enabled droverd && echo 'bridge = drover0' >> /etc/drover/droverd.conf && systemctl restart droverd")
    s.cluster = drover.Cluster(s.lab)
    s.cluster.form(lambda host, words: s.say(f"{host.name}: drover {' '.join(words[:2])}"))
    s.cluster.wait_nodes_up()
    guest = s.create_vm()
    migrate(s, guest)
    return guest


def migrate(s: Scenario, guest: Guest) -> None:
    target = next(host for host in s.lab.hosts if host is not guest.host)
    s.say(f"drover vm migrate {guest.name} --to {target.name}")
    s.cluster.ask("vm", "migrate", guest.name, "--to", target.name, *settings.pause(), timeout=300)
    s.cluster.wait_vm(guest.name, lambda vm: vm["host"] == target.name, 60)
    s.check(guest.writer.wait_count(20, 60) and guest.writer.connections == 1, "the migration has interrupted the writes")
    program = target.run("readlink /proc/$(pgrep -f '[d]rover-vmm.*--name' | head -n 1)/exe").out.strip()
    s.check(program == "/usr/bin/drover-vmm", f"the VM runs {program}")
