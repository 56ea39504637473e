# SPDX-License-Identifier: Apache-2.0
"""A named replicated pool is encrypted with the host's key, is unlocked after a boot, and passes the conformance suite."""
from __future__ import annotations

import time
from typing import TYPE_CHECKING

from lab import cryptsetup, dying_disk, settings
from lab.pools import conformance

if TYPE_CHECKING:
    from lab.scenario import Scenario

COVERS = ("storage", "node-agent/storage", "backup")
LONG, FRESH, SPOILS, PATIENT, HOSTS = True, True, True, True, 1


def wait_part(s: Scenario, **wanted: object) -> None:
    end = time.monotonic() + 90 * settings.slack()
    while not wanted.items() <= (found := s.cluster.read("/nodes/h1/storage")["pools"][0]).items():
        s.check(time.monotonic() < end, f"the pool is not {wanted}: {found}")
        time.sleep(0.5)


def run(s: Scenario) -> None:
    host = s.lab.hosts[0]
    try:
        cryptsetup.bring(host)
        s.cluster.ask("pool", "add", "hdd")
        devices = s.cluster.ask("storage", "add", host.name, dying_disk.NEW[0], "--pool", "hdd")["devices"]
        key = s.cluster.ask("storage", "encrypt")["key"]
        wait_part(s, encrypted=True, devices=devices)
        dying_disk.restart(host)
        cryptsetup.bring(host)
        s.cluster.wait_nodes_up()
        wait_part(s, locked=True, devices=devices)
        host.run("drover storage unlock --key -", stdin=f"{key}\n".encode(), timeout=150)
        wait_part(s, locked=False, encrypted=True, problem="")
        conformance.check(s, "hdd")
        s.check(not s.cluster.read("/nodes/h1/storage")["devices"], "a disk was created in the built-in pool")
    finally:
        dying_disk.wipe(s.lab)
