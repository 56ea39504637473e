# SPDX-License-Identifier: Apache-2.0
"""Two clusters in one lab: the last host is the cellar, which follows the others, the office."""
from __future__ import annotations

import os
import time
from types import SimpleNamespace
from typing import TYPE_CHECKING, Any

from . import drover, net, own_disks, records, settings
from .paths import LabError

if TYPE_CHECKING:
    from collections.abc import Callable

    from .host import Host
    from .scenario import Guest, Scenario

SIZE = "768M"
SPARE_MIB = 641  # from here on the records server leaves its disk alone; it looks at 640 for the end of its heartbeats
HEAD_MIB = 516  # of a volume, before its disk
LVM = f"--config 'devices{{{own_disks.LVM_FILTER}}} global{{system_id_source=\"machineid\"}} activation{{monitoring=0 udev_sync=0 udev_rules=0}}'"


class Sites:
    """`s.cluster` is the office while the scenario runs."""

    def __init__(self, s: Scenario) -> None:
        self.s = s
        *first, self.second = s.lab.hosts
        self.first: list[Host] = first
        self.office, self.cellar = (drover.Cluster(SimpleNamespace(hosts=hosts, host=s.lab.host)) for hosts in (first, [self.second]))
        s.cluster = self.office
        self.office.form()
        self.cellar.form()
        for site in (self.office, self.cellar):
            drover.postpone_nightly_jobs(site.lab.hosts[0])

    def token(self, *words: str) -> str:
        token = str(self.office.ask("standby", "token", "--name", "cellar", *words)["token"])
        self.until("the office listens", lambda: all(":1CEA " in host.run("cat /proc/net/tcp*").out for host in self.first))
        return token

    def follow(self, token: str, *words: str) -> str:
        self.s.say("drover standby from … --name office")
        return str(self.second.run(["drover", "standby", "from", token, "--name", "office", *words], timeout=300).out)

    def until(self, what: str, holds: Callable[[], Any], timeout: float = 120) -> Any:
        end, seen = time.monotonic() + timeout * settings.slack(), None
        while time.monotonic() < end:
            try:
                if seen := holds():
                    return seen
            except LabError as error:
                seen = str(error)
            time.sleep(1)
        told = [host.run("drover standby list", check=False).out for host in self.s.lab.hosts if host.is_on]
        self.s.check(False, f"not seen: {what} ({seen}): {told}")
        return None

    def wait(self, site: drover.Cluster, name: str, what: str, holds: Callable[[dict[str, Any]], Any], timeout: float = 120) -> dict[str, Any]:
        """Until the standby of that name is so."""
        found: dict[str, Any] = self.until(what, lambda: holds(one := site.read(f"/standby/vms/{name}")) and one, timeout)
        return found

    def first_copy(self, name: str) -> dict[str, Any]:
        return self.wait(self.cellar, name, f"the first copy of {name}", lambda one: one["versions"] and not one["sending"], 300)

    def fetch(self, name: str) -> dict[str, Any]:
        """`drover standby now`; the version."""
        version: dict[str, Any] = self.cellar.ask("standby", "now", name, timeout=600)["versions"][-1]
        return version

    def scribble(self, guest: Guest, mib: int, at_mib: int = 0) -> str:
        """Random bytes on the disk, as if the guest had written them; the sum of all that it leaves alone."""
        device, host = f"/dev/mapper/drover-{own_disks.disk(self.s, guest)['uid']}", self.office.vm_host(guest.name)
        host.run(f"dd if=/dev/urandom of={device} bs=1M seek={SPARE_MIB + at_mib} count={mib} iflag=fullblock oflag=direct conv=fsync status=none", timeout=300)
        return str(host.run(f"dd if={device} bs=1M skip={SPARE_MIB} iflag=direct status=none | md5sum", timeout=300).out)

    def sum_of(self, version: dict[str, Any], first_mib: int = SPARE_MIB, end_mib: int = int(SIZE[:-1])) -> str:
        """The same sum, of a version in the cellar."""
        volume = f"snap-{version['id']}-1"
        self.second.run(f"lvchange -q -ay -K {LVM} drover/{volume} && dmsetup mknodes")
        count = end_mib - first_mib
        device = "/dev/mapper/drover-" + volume.replace("-", "--")
        return str(self.second.run(f"dd if={device} bs=1M skip={HEAD_MIB + first_mib} count={count} iflag=direct status=none | md5sum", timeout=300).out)

    def answers(self, guest: Guest) -> None:
        net.forget(guest.address)
        self.s.check(guest.writer.wait_count(10, 180), f"{guest.name} takes no records")

    def read_records(self, site: drover.Cluster, guest: Guest, name: str = "") -> list[str]:
        """Stops the VM at that site; the texts of the records on its disk, which is in `guest.disk` then."""
        name = name or guest.name
        site.ask("vm", "stop", name, timeout=300)
        disk = site.read("/disks/" + site.wait_vm(name, lambda vm: True, 120, state="stopped")["spec"]["disks"][0]["disk"])
        host = next(copy["host"] for copy in disk["copies"] if copy["state"] == "current")
        if os.path.exists(guest.disk):
            os.unlink(guest.disk)
        own_disks.read_copy(self.s.lab.host(host), disk["uid"], guest.disk)
        return [entry.text for entry in records.read_area(guest.disk, "R")]

    def told(self, site: drover.Cluster, kind: str) -> list[str]:
        return [event["text"] for event in site.events() if event["kind"] == kind]

    def end(self) -> None:
        """The hosts are of no use to another scenario."""
        for guest in self.s.guests:
            guest.writer.stop()
        self.s.guests.clear()
        self.s.cluster = None
