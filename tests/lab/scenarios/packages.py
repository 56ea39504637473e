# SPDX-License-Identifier: Apache-2.0
"""Bare Debian hosts become a cluster with a VM that migrates: by apt, from the repository's folder, without network and without this checkout."""
from __future__ import annotations

import concurrent.futures
import time
from typing import TYPE_CHECKING

from lab import records, repository
from lab.installation import bare_hosts

if TYPE_CHECKING:
    from lab.cluster import Lab
    from lab.host import Host
    from lab.scenario import Scenario

COVERS = ("deploy", "cli", "node-agent/config")
CLUSTER = False
SPOILS = True  # it purges Drover from a host


def before() -> None:
    repository.ensure()


def change_hosts(lab: Lab) -> None:
    bare_hosts.remove_drover(lab)


def install(host: Host) -> float:
    repository.offer(host)
    began = time.monotonic()
    repository.install(host)
    return time.monotonic() - began


def check_purge(s: Scenario, host: Host) -> None:
    """The settings outlive a replaced package, and are purged with the last one."""
    host.run("echo '# edited' >> /etc/drover/droverd.conf")
    for old, new in (("drover-host", "drover-witness"), ("drover-witness", "drover-host")):
        repository.install(host, new)
        host.run(f"dpkg --purge {old}", timeout=120)
        s.check("# edited" in host.run("cat /etc/drover/droverd.conf", check=False).out, f"purging {old} deleted the settings of {new}")
    said = host.run("dpkg --purge drover-host 2>&1 && test ! -e /etc/drover/droverd.conf", timeout=120).out
    s.check("still a cluster member" in said and "Failed" not in said, f"the removal from a member says: {said}")


def run(s: Scenario) -> None:
    s.say("apt install drover-host")
    with concurrent.futures.ThreadPoolExecutor(len(s.lab.hosts)) as pool:
        s.figure("install_s", max(pool.map(install, s.lab.hosts)))
    for host in s.lab.hosts:
        host.run("systemctl is-active drover-guests && systemctl is-enabled drover-guests")
    guest = bare_hosts.first_migration(s)
    host = guest.host
    s.check(s.cluster.vm(guest.name)["vmm_outdated"] is False, "it counts as a VM of an earlier release")
    said = host.run("DEBIAN_FRONTEND=noninteractive apt-get -qy remove drover-host 2>&1", check=False, timeout=120)
    s.check(said.status != 0 and "drover node drain" in said.out, f"the host's package is removed under its VM: {said.out[-300:]}")
    s.check(records.status(guest.address) is not None, "the VM does not answer any more")
    s.check_records(guest)
    s.check_no_resets()
    check_purge(s, next(other for other in s.lab.hosts if other is not host))
