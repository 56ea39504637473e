# SPDX-License-Identifier: Apache-2.0
"""Three hours and a day pass by the hosts' clocks: a VM that writes gets a snapshot in each hour on both hosts, without an event, and goes
back to one by its time. Clocks that jump by a day delete none: that they go in time is tried by tests/sim/sim_years.c."""
from __future__ import annotations

import time
from typing import TYPE_CHECKING, Any

from lab import net, own_disks, records, settings

if TYPE_CHECKING:
    from lab.scenario import Guest, Scenario

COVERS = ("node-agent/decide", "node-agent/agent")
FRESH = SPOILS = True  # it reads all events, and leaves the cluster's clock a day ahead
HOUR_S = 3600


def turn_clocks(s: Scenario, ahead_s: int) -> None:
    for host in s.lab.hosts:
        host.run(f"date -s @{time.time() + ahead_s:.0f}")


def taken(s: Scenario, guest: Guest) -> list[dict[str, Any]]:
    found = s.cluster.read(f"/vms/{guest.name}/snapshots")["snapshots"]
    return [one for one in found if one["automatic"] and one["state"] == "taken"]


def wait_taken(s: Scenario, guest: Guest, after_s: float) -> dict[str, Any]:
    """One that was taken at that time, or later."""
    end = time.monotonic() + 60 * settings.slack()
    while True:
        found = [one for one in taken(s, guest) if one["taken_unix_ms"] >= after_s * 1000]
        if found:
            return found[-1]
        s.check(time.monotonic() < end, f"there is no snapshot of the last hour: {s.cluster.read(f'/vms/{guest.name}/snapshots')}")
        time.sleep(0.5)


def run(s: Scenario) -> None:
    guest = own_disks.create_vm(s)
    own_disks.wait_copies(s, guest, 60)
    s.cluster.ask("cluster", "set", "snapshots", "hourly")
    hours = []
    for hour in range(1, 4):
        turn_clocks(s, hour * HOUR_S)
        hours.append(wait_taken(s, guest, time.time() + hour * HOUR_S - 1))
        s.check(len(hours[-1]["hosts"]) == 2, f"it is not on both hosts: {hours[-1]}")
        s.check(guest.writer.wait_count(5, 60), "writes don't go on")
    s.check(not any(event["kind"] in ("snapshot.taken", "snapshot.failed") for event in s.cluster.events()), "snapshots are told as events")
    moment = time.strftime("%Y-%m-%d %H:%M", time.gmtime(hours[1]["taken_unix_ms"] / 1000 + 60))
    guest.writer.stop()
    s.cluster.ask("vm", "back", guest.name, "--to", moment, "--restart")
    text = [event["text"] for event in s.cluster.events() if event["kind"] == "vm.back"]
    s.check(bool(text) and hours[1]["name"] in text[-1], f"it is not as at {hours[1]['name']}: {text}")
    net.forget(guest.address)
    s.check(records.wait_answer(guest.address, records.BOOT_S) is not None, "the guest does not answer after it went back")
    turn_clocks(s, 28 * HOUR_S)
    last = wait_taken(s, guest, time.time() + 28 * HOUR_S - 1)
    time.sleep(15)
    names = {one["name"] for one in taken(s, guest)}
    s.check_safety(names >= {one["name"] for one in (*hours, last)}, f"a jump of the clocks has deleted snapshots: {sorted(names)} are left")


def end(s: Scenario) -> None:
    turn_clocks(s, 0)
