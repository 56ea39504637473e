# SPDX-License-Identifier: Apache-2.0
"""Two servers with a VM on each, and one is shut down. Power is lost at each step of that: while its VM migrates away, after its vote was
given up, while it is off, and while its disks are filled again. No VM runs twice, no record is lost, and all is back once both are."""
from __future__ import annotations

import time
from typing import TYPE_CHECKING

from lab import own_disks, servers, settings

if TYPE_CHECKING:
    from lab.host import Host
    from lab.scenario import Guest, Scenario

COVERS = ("node-agent/decide", "consensus/raft", "node-agent/storage")
STOCK, HOSTS, LONG = True, 2, True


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
    servers.wait_back(s, [])
    moving(s, two, guests)
    without_vote(s, two, one, guests)
    only_the_one_that_left(s, one, two, guests)
    for guest in guests:
        own_disks.check_copies(s, guest)
