# SPDX-License-Identifier: Apache-2.0
"""The faults of disk-chaos. Each one is over when its function returns."""
from __future__ import annotations

import time
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from random import Random

    from ..scenario import Scenario

DRBD_PORTS = "17000-18100"


def pause(dice: Random, most_s: float) -> None:
    time.sleep(dice.choice([0, dice.uniform(0, most_s / 4), dice.uniform(0, most_s)]))


def power(s: Scenario, dice: Random) -> None:
    hosts = dice.sample(s.lab.hosts, dice.choice([1, 1, 1, 2, 3]))
    for host in hosts:
        s.say(f"power cut: {host.name}")
        host.power_cut()
        pause(dice, 2 * s.lease_s / len(hosts))
    for host in dice.sample(hosts, len(hosts)):
        host.power_on()
        pause(dice, 8)


def power_twice(s: Scenario, dice: Random) -> None:
    """The second time while the host catches up."""
    host = dice.choice(s.lab.hosts)
    for off_s in (dice.uniform(0, 2 * s.lease_s), 0):
        s.say(f"power cut: {host.name}")
        host.power_cut()
        time.sleep(off_s)
        host.power_on()
        host.wait_ready()
        time.sleep(dice.uniform(0, s.lease_s))


def cable(s: Scenario, dice: Random) -> None:
    host, direction = dice.choice(s.lab.hosts), dice.choice(["both", "in", "out"])
    s.say(f"cable cut: {host.name} ({direction})")
    host.link_cut(direction)
    time.sleep(dice.uniform(1, dice.choice([6, 3 * s.lease_s])))
    host.link_restore()


def replication_link(s: Scenario, dice: Random) -> None:
    host = dice.choice(s.lab.hosts)
    rules = "; ".join(f"ip rule VERB ipproto tcp {end} {DRBD_PORTS} unreachable" for end in ("sport", "dport"))
    s.say(f"DRBD is cut off: {host.name}")
    host.run(rules.replace("VERB", "add"))
    time.sleep(dice.uniform(1, dice.choice([6, 2 * s.lease_s])))
    host.wait_ready()
    host.run(rules.replace("VERB", "del"), check=False)  # a reset has removed them


def agent(s: Scenario, dice: Random) -> None:
    host = dice.choice(s.lab.hosts)
    s.say(f"droverd is killed: {host.name}")
    host.run("systemctl kill -s KILL --kill-whom=main droverd")


FAULTS = (power, power, power, power_twice, cable, cable, replication_link, replication_link, agent, agent)
