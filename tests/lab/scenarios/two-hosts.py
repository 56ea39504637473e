# SPDX-License-Identifier: Apache-2.0
"""Two servers with a VM on each. They are rebooted in turn, and both VMs answer all the time.
Then one is shut down, and power is lost at each step of that: while its VM migrates away, after it has given up its vote, while it is off,
and while its replicas are resynced. No VM runs in two places, no record is lost, and all is back once both hosts are."""
from __future__ import annotations

import itertools
import time
from typing import TYPE_CHECKING

from lab import own_disks, replica_moves, servers, settings

if TYPE_CHECKING:
    from lab.host import Host
    from lab.scenario import Guest, Scenario

COVERS = ("node-agent/decide", "consensus/raft", "deploy/systemd", "storage", "node-agent/storage")
STOCK, LONG, HOSTS = True, True, 2


def longest_silence_s(guest: Guest) -> float:
    times = list(guest.writer.answer_times)
    return max(late - soon for soon, late in itertools.pairwise(times))


def reboot_in_turn(s: Scenario, guests: list[Guest]) -> None:
    connections = [guest.writer.connections for guest in guests]
    after = s.cluster.last_event()
    for host in reversed(s.lab.hosts):
        began = time.monotonic()
        servers.reboot(s, host)
        s.check(all(guest.host is not host for guest in guests), f"a VM is still on {host.name}")
        servers.check_answers(s, guests)
        servers.wait_back(s, [host])
        s.figure(f"reboot_{host.name}_s", time.monotonic() - began)
    s.check([guest.writer.connections for guest in guests] == connections, "a VM was started anew")
    s.figure("longest_silence_s", max(map(longest_silence_s, guests)))
    kinds = {event["kind"] for event in s.cluster.events(after)}
    s.check(not kinds & {"host.dead", "vm.frozen"}, f"{sorted(kinds)}")


def wait_event(s: Scenario, after: int, kind: str, seconds: float = 60) -> None:
    end = time.monotonic() + seconds * settings.slack()
    while not any(event["kind"] == kind for event in s.cluster.events(after)):
        s.check(time.monotonic() < end, f"no event {kind}")
        time.sleep(0.1)


def cut(s: Scenario, host: Host, when: str) -> None:
    s.say(f"power cut: {host.name}, {when}")
    host.power_cut()


def all_back(s: Scenario, guests: list[Guest]) -> None:
    for host in s.lab.hosts:
        host.power_on()
    servers.wait_back(s, s.lab.hosts)
    servers.check_answers(s, guests, 120)


def moving(s: Scenario, leaves: Host, guests: list[Guest]) -> None:
    after = s.cluster.last_event()
    leaves.run("systemctl reboot", check=False)
    wait_event(s, after, "migration.begun")
    cut(s, leaves, "while its VM migrates away")
    all_back(s, guests)


def without_vote(s: Scenario, leaves: Host, stays: Host, guests: list[Guest]) -> None:
    """The other one works on, starts alone, and loses power again while the first one's disks are filled."""
    leaves.run("drover node shutdown", timeout=150)
    cut(s, leaves, "after its vote was given up")
    servers.check_answers(s, guests)
    cut(s, stays, "while the other one is off")
    stays.power_on()
    stays.wait_ready()
    servers.check_answers(s, guests, 120)
    after = s.cluster.last_event()
    leaves.power_on()
    wait_event(s, after, "host.up", 300)  # it boots
    cut(s, stays, "while the other one's disks are filled")
    all_back(s, guests)


def only_the_one_that_left(s: Scenario, leaves: Host, stays: Host, guests: list[Guest]) -> None:
    """It does not know what was decided without it."""
    servers.reboot(s, leaves)
    servers.check_answers(s, guests)
    cut(s, stays, "while the other one boots")
    leaves.wait_ready()
    time.sleep(2 * s.lease_s)
    s.check_safety(leaves.run("pgrep -c drover-vmm", check=False).out.strip() == "0", f"{leaves.name} runs VMs by what it knew before it left")
    all_back(s, guests)


def run(s: Scenario) -> None:
    one, two = s.lab.hosts
    servers.add_storage(s, s.lab.hosts)
    guests = servers.create_vms(s, 2)
    s.check(guests[0].host is not guests[1].host, "both VMs run on one host")
    servers.wait_back(s, [])
    homes = {guest.name: guest.host.name for guest in guests}
    reboot_in_turn(s, guests)
    for guest in guests:  # the cuts begin with a VM on each host, and no migration
        s.cluster.wait_vm(guest.name, lambda vm: vm["host"] == homes[vm["name"]] and not vm["migration"], 120 + 4 * s.lease_s)
    servers.wait_back(s, [])
    for guest in guests:
        replica_moves.check_records(s, guest)  # now, because the resync after a power cut could hide a difference
    servers.check_answers(s, guests)
    moving(s, two, guests)
    without_vote(s, two, one, guests)
    only_the_one_that_left(s, one, two, guests)
    for guest in guests:
        own_disks.check_copies(s, guest)
