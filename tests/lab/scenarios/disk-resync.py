# SPDX-License-Identifier: Apache-2.0
"""A disk that stalls for some seconds keeps its replica.

The host with a VM's other copy is away while the VM writes much. When it is back only the difference is copied, and the guest's writes go
on beside that. The host fails once more in the middle; in the end both copies have every acknowledged record."""
from __future__ import annotations

import time
from typing import TYPE_CHECKING, Any

from lab import own_disks, scenario, settings

if TYPE_CHECKING:
    from lab.host import Host

COVERS = ("storage", "node-agent/storage", "node-agent/decide")
FIRST_MIB, WRITTEN_MIB = 32, 192  # between the server's records and its heartbeats
LIMIT_MIB = 8  # a second
STALL_S = 5
BEARABLE_S = 3.0  # between two records, at most


def wait_copy(s: scenario.Scenario, guest: scenario.Guest, host: str, what: str, holds: Any) -> dict[str, Any]:
    end = time.monotonic() + 120 * settings.slack()
    while True:
        copy: dict[str, Any] = next(copy for copy in own_disks.disk(s, guest)["copies"] if copy["host"] == host)
        if holds(copy):
            return copy
        s.check(time.monotonic() < end, f"{what}: {copy}")
        time.sleep(0.2)


def longest_pause(guest: scenario.Guest, since: float) -> float:
    times = list(guest.writer.answer_times)
    return max((later - earlier for earlier, later in zip(times, times[1:]) if later > since), default=0.0)


def fill_rate(host: Host) -> float:
    """In MiB a second, as the kernel tells it."""
    look = r"cut -d' ' -f1 /proc/uptime; sed -n 's/.* oos:\([0-9]*\)$/\1/p' /proc/drbd"
    began, left, ended, less = (float(word) for word in host.run(f"{look}; sleep 5; {look}").out.split())
    return (left - less) / 1024 / (ended - began)


def check_reported(s: scenario.Scenario, host: str) -> None:
    """The resync is a task with progress, and the missing replica an incident."""
    tasks = s.cluster.ask("task", "list", "--active", "--kind", "resync")["tasks"]
    s.check([(task["state"], task["host"], task["cancellable"]) for task in tasks] == [("running", host, False)], f"the resync tasks: {tasks}")
    s.check(0 <= tasks[0]["percent"] < 100, f"the resync has no progress: {tasks}")
    incidents = s.cluster.read("/cluster")["incidents"]
    s.check("replicas_degraded" in [incident["kind"] for incident in incidents], f"the degraded disk is no incident: {incidents}")


def check_stall_keeps_replica(s: scenario.Scenario, guest: scenario.Guest, peer: Host) -> None:
    began = time.monotonic()
    guest.host.run("dmesg --clear")
    peer.run(f"export DM_DISABLE_UDEV=1; dmsetup suspend --noflush --nolockfs drover-pool_tdata; sleep {STALL_S}; "
             "dmsetup resume drover-pool_tdata")
    s.check(guest.writer.wait_count(5, 60), "the VM takes no records after the stall")
    s.figure("pause_in_stall_s", longest_pause(guest, began))
    s.check(longest_pause(guest, began) > STALL_S - 1, "the guest's writes did not wait for the stalled replica")
    s.check("Connection closed" not in guest.host.run("dmesg").out, f"a stall of {STALL_S} s has cost the replica")


def run(s: scenario.Scenario) -> None:
    guest = own_disks.create_vm(s)
    found = own_disks.wait_copies(s, guest, 60)
    lost = s.lab.host(next(copy["host"] for copy in found["copies"] if copy["host"] != guest.host.name))
    check_stall_keeps_replica(s, guest, lost)
    s.say(f"power cut: {lost.name}")
    fault = time.monotonic()
    lost.power_cut()
    wait_copy(s, guest, lost.name, "the copy is not recorded as behind", lambda copy: copy["state"] == "behind")
    s.check(guest.writer.wait_count(5, 60), "the VM takes no records without the other copy")
    s.figure("writes_stood_s", longest_pause(guest, fault))
    s.figure("writes_stood_leases", longest_pause(guest, fault) / s.cluster.lease_s)
    guest.host.run(f"dd if=/dev/urandom of=/dev/mapper/drover-{found['uid']} bs=1M seek={FIRST_MIB} count={WRITTEN_MIB}"
                   " oflag=direct status=none", timeout=120)
    s.check(guest.writer.wait_count(20, 30), "the VM takes no records")
    s.cluster.ask("cluster", "set", "fill-limit", f"{LIMIT_MIB}M")

    lost.power_on()
    lost.wait_ready()
    own = guest.host.name
    began = time.monotonic()
    # The host that is filled from tells how much is missing.
    wait_copy(s, guest, lost.name, "it is not filled", lambda copy: copy["state"] == "filling")
    behind = wait_copy(s, guest, own, "it does not say how much is missing", lambda copy: copy["behind_bytes"] > 0)
    s.figure("difference_mib", behind["behind_bytes"] >> 20)
    s.check(behind["behind_bytes"] >> 20 < WRITTEN_MIB + 64, f"more than the difference is copied: {behind}")
    check_reported(s, lost.name)
    s.check(guest.writer.wait_count(10, 60), "no records are taken beside it")
    rate = fill_rate(guest.host)
    s.figure("filled_mib_per_second", rate)
    s.check(0 < rate < 1.5 * LIMIT_MIB, f"it is filled with {rate:.1f} MiB a second: the limit is {LIMIT_MIB}")

    s.say(f"power cut in the middle: {lost.name}")
    s.figure("pause_while_filled_s", longest_pause(guest, began))
    s.check(longest_pause(guest, began) < BEARABLE_S * settings.slack(), "the guest's writes stand while the copy is filled")
    lost.power_cut()
    s.check(guest.writer.wait_count(20, 60), "the VM takes no records after the second power cut")
    s.cluster.ask("cluster", "set", "fill-limit", "none")
    lost.power_on()
    lost.wait_ready()
    s.cluster.wait_nodes_up(60)
    own_disks.wait_copies(s, guest, 180)
    s.cluster.ask("task", "wait", s.cluster.read("/tasks?kind=resync")["tasks"][0]["id"], "--timeout", "60")
    own_disks.check_copies(s, guest)
    s.check_no_resets()
