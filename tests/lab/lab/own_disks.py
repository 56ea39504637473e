# SPDX-License-Identifier: Apache-2.0
"""VMs on disks of the cluster's: made by a size, with copies on the hosts' own storage."""
from __future__ import annotations

import contextlib
import os
import time
from typing import TYPE_CHECKING, Any

from . import drover, net, records, settings
from .scenario import Guest

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from .host import Host
    from .scenario import Scenario

SIZE = "640M"  # the records server wants more than 512 MiB
SLOTS_READ = 2048  # in one request; the areas begin at multiples of it
# Of LVM's devices, for its commands in a host: it would read a disk whose writes stand, and hang with all that waits for it.
LVM_FILTER = 'global_filter=["r|^/dev/drbd|","r|^/dev/mapper/drover-|","r|^/dev/drover-container/|"]'


def create_vm(s: Scenario, name: str = "own", number: int = 9, size: str = SIZE, more: str = "",
              options: tuple[str, ...] = (), cpus: int = 1) -> Guest:
    """As Scenario.create_vm(), on hosts that share nothing. `more`: of the kernel's command line."""
    words, address = drover.create_words(name, number, cpus, f"{drover.QUICKER} nokaslr mitigations=off{more}")
    words[words.index("--disk") + 1] = size
    net.forget(address)
    began = time.monotonic()
    s.say(f"drover vm create {name} --disk {size} …")
    s.cluster.ask(*words, *options)
    s.figure("create_to_running_s", time.monotonic() - began)
    s.check(records.wait_answer(address, records.BOOT_S) is not None, f"the server in {name} does not answer")
    guest = Guest(s, name, address, os.path.join(s.lab.run.disks, f"{name}.read"), is_replicated=True)
    s.guests.append(guest)
    s.check(guest.writer.wait_count(20, 60), "20 records are not written")
    return guest


def take_vm(s: Scenario) -> Guest:
    """As Scenario.take_vm(), on a disk with default settings. Both replicas are in sync."""
    guest = s.take_left_vm(is_replicated=True) or create_vm(s, "replicated", cpus=2)
    wait_copies(s, guest, 60)
    return guest


def disk(s: Scenario, guest: Guest) -> dict[str, Any]:
    """The VM's only disk, as the API has it."""
    name = s.cluster.vm(guest.name)["spec"]["disks"][0]["disk"]
    found: dict[str, Any] = s.cluster.read(f"/disks/{name}")
    return found


def wait(s: Scenario, name: str, what: str, holds: Callable[[dict[str, Any]], bool], timeout: float = 90) -> dict[str, Any]:
    """Until the disk of that name is so."""
    end = time.monotonic() + timeout * settings.slack()
    while True:
        found: dict[str, Any] = s.cluster.read(f"/disks/{name}")
        if holds(found):
            return found
        s.check(time.monotonic() < end, f"{what}: {found}")
        time.sleep(0.5)


def wait_copies(s: Scenario, guest: Guest, timeout: float, states: tuple[str, ...] = ("current", "current")) -> dict[str, Any]:
    end = time.monotonic() + timeout * settings.slack()
    while True:
        found = disk(s, guest)
        if tuple(sorted(copy["state"] for copy in found["copies"])) == states:
            return found
        s.check(time.monotonic() < end, f"the copies are not {states}: {found['copies']}")
        time.sleep(0.5)


def peer_of(s: Scenario, found: dict[str, Any], host: Host) -> Host:
    """The host of the disk's other replica."""
    peer: Host = s.lab.host(next(copy["host"] for copy in found["copies"] if copy["host"] != host.name))
    return peer


@contextlib.contextmanager
def flushes_held(host: Host) -> Iterator[None]:
    """The host's own disk completes no flush, and serves all other requests (forgetful-disk.c)."""
    path = f"{host.data_disk}.hold"
    with open(path, "wb"):
        pass
    try:
        yield
    finally:
        os.unlink(path)


def wait_pair(s: Scenario, guest: Guest, hosts: set[str], timeout: float = 120) -> None:
    """Until exactly these hosts have a replica, and both are in sync."""
    wait(s, disk(s, guest)["name"], f"the replicas are not in sync on {sorted(hosts)}",
         lambda found: {(copy["host"], copy["state"]) for copy in found["copies"]} == {(host, "current") for host in hosts}, timeout)


def queue_limit(host: Host, uid: str, name: str) -> int:
    """A limit of the request queue of this disk's DRBD device."""
    minor = f"$(drbdsetup events2 --now drover-{uid} | grep -om1 'minor:[0-9]*' | cut -d: -f2)"
    return int(host.run(f"cat /sys/block/drbd{minor}/queue/{name}").out)


def read_copy(host: Host, uid: str, path: str) -> None:
    """What the records' check looks at, from below: also where the copy is not in use."""
    read_areas(host, f"dd if=/dev/mapper/drover-{uid}-data iflag=direct", path)


def read_areas(host: Host, dd: str, path: str) -> None:
    """`dd`: a command in the host that takes dd's options, and prints the records server's disk."""
    with open(path, "wb") as whole:
        for first in records.AREAS.values():
            data = b"R"
            while data[-records.SLOT:].strip(b"\0"):  # the last one is in use
                host.run(f"{dd} bs={SLOTS_READ * records.SLOT} skip={first // SLOTS_READ} count=1 status=none > /run/area")
                host.get("/run/area", path + ".area")
                with open(path + ".area", "rb") as part:
                    data = part.read()
                whole.seek(first * records.SLOT)
                whole.write(data)
                first += SLOTS_READ
    os.unlink(path + ".area")


def check_out_of_date(s: Scenario, guest: Guest, lost: Host) -> None:
    """After a failover, and before the lost host returns."""
    states = {copy["host"]: copy["state"] for copy in disk(s, guest)["copies"]}
    s.check_safety(states[lost.name] == "behind", f"the replica of the lost host is not recorded as out of date: {states}")


def stop_and_compare(s: Scenario, guest: Guest) -> None:
    """Stops the VM: both copies have all records, and are alike."""
    guest.writer.stop()
    found = wait_copies(s, guest, 120)
    s.cluster.ask("vm", "stop", guest.name)
    s.cluster.wait_vm(guest.name, lambda vm: True, 90, state="stopped")
    seen = []
    for copy in found["copies"]:
        read_copy(s.lab.host(copy["host"]), found["uid"], guest.disk)
        problems = records.check_disk(guest.disk, guest.writer.acknowledged)
        s.check_safety(not problems, f"on {copy['host']}: {'; '.join(problems)}")
        with open(guest.disk, "rb") as f:
            seen.append(f.read())
    s.check_safety(seen[0] == seen[-1], "the copies differ")
    s.figure("records_acknowledged", len(guest.writer.acknowledged))


def check_copies(s: Scenario, guest: Guest) -> None:
    """As stop_and_compare(), and deletes the VM."""
    stop_and_compare(s, guest)
    s.guests.remove(guest)
    s.cluster.ask("vm", "delete", guest.name, "--disks")
