# SPDX-License-Identifier: Apache-2.0
"""A recovery point comes over a slow WAN link that is cut 20 times, and whose receiving host loses its power once. It equals its source,
and little was sent twice. Then the disk grows, and the recovery point that both sites have in common is lost.
Then the primary site loses its power, and an administrator starts its VM at the DR site: exactly the records since the last recovery point
are lost. The primary site comes back, starts nothing, keeps what it had, gets only the differences, and then the VM."""
from __future__ import annotations

import time
from typing import TYPE_CHECKING

from lab import own_disks, records, sites

if TYPE_CHECKING:
    from lab.scenario import Guest, Scenario

COVERS = ("standby", "storage", "consensus")
CLUSTER = False
FRESH = SPOILS = True
HOSTS = 2
LONG = True
CUTS, MIB = 20, 96


def interrupt_transfer(s: Scenario, two: sites.Sites, guest: Guest) -> None:
    guest.writer.stop()
    two.cellar.ask("standby", "set", "--limit", "1M", "--limit-night", "1M", "--every", "24h")
    wanted = two.scribble(guest, MIB)

    def received() -> int:
        return int(two.first[0].run("cat /sys/class/net/drover0/statistics/tx_bytes").out)

    first, began = received(), time.monotonic()
    two.cellar.ask("standby", "now", guest.name, "--no-wait")
    for cut in range(CUTS):
        goal = received() + (3 << 20)
        two.until(f"it goes on after cut {cut}", lambda goal=goal: received() > goal, 180)  # type: ignore[misc]
        two.second.run("ss -K -t dport = 7402 > /dev/null")
    s.check(len(two.cellar.read(f"/standby/vms/{guest.name}")["versions"]) == 1, "it was there before the last cut")
    s.say("power cut: the cellar")
    two.second.power_cut()
    two.second.power_on()
    two.second.wait_ready()
    version = two.wait(two.cellar, guest.name, "the second version", lambda one: len(one["versions"]) == 2, 400)["versions"][-1]
    s.figure("took_s", time.monotonic() - began)
    s.figure("line_beside_changed", (received() - first) / (MIB << 20))
    s.check(s.figures["took_s"] > MIB * 0.9, "the limit is not kept")
    s.check(s.figures["line_beside_changed"] < 2, "it began anew")
    s.check_safety(two.sum_of(version) == wanted, "the version is not what the disk was")

    two.cellar.ask("standby", "set", "--limit", "none", "--limit-night", "none")
    two.wait(two.office, guest.name, "the office keeps one version", lambda one: len(one["versions"]) == 1)
    for snapshot in two.office.read(f"/vms/{guest.name}/snapshots")["snapshots"]:
        if snapshot["state"] == "taken":
            two.office.ask("vm", "snapshot", guest.name, "--delete", snapshot["name"])
    wanted = two.scribble(guest, 2, 50)
    two.office.ask("disk", "grow", guest.name, "1G")
    version = two.fetch(guest.name)
    s.figure("by_sums_sent_bytes", version["sent_bytes"])
    s.check(2 << 20 <= version["sent_bytes"] < 8 << 20, f"without a common version more than the differences came: {version}")
    s.check_safety(two.sum_of(version) == wanted, "the version by sums is not what the disk was")


def fail_over_and_back(s: Scenario, two: sites.Sites, guest: Guest) -> None:
    host = two.first[0]
    before = dict(guest.writer.acknowledged)
    two.fetch(guest.name)
    by_then = set(guest.writer.acknowledged)
    guest.writer.wait_count(30, 60)
    guest.writer.stop()
    later = set(guest.writer.acknowledged) - by_then
    events = two.office.last_event()
    s.say("power cut: the office")
    host.power_cut()
    two.until("the office is silent", lambda: two.cellar.read("/standby")["sites"][0]["state"] == "silent", 180)
    unasked = two.second.run(["drover", "standby", "start", "--all"], check=False)
    s.check(unasked.status == 2 and "Later changes are lost" in unasked.out and "3 minutes" in unasked.out, f"nobody was told: {unasked.out} {unasked.err}")
    began = time.monotonic()
    two.cellar.ask("standby", "start", "--all", "--yes", timeout=600)
    guest.writer = records.Writer(guest.address, "cellar")
    two.answers(guest)
    s.figure("start_to_answer_s", time.monotonic() - began)

    s.say("the office comes back")
    host.power_on()
    host.wait_ready()
    follows = two.wait(two.office, guest.name, "the office follows", lambda one: not one["here"] and any(v["received"] for v in one["versions"]), 400)
    s.figure("back_sent_bytes", follows["versions"][-1]["sent_bytes"])
    s.check(s.figures["back_sent_bytes"] < 4 << 20, f"more than the differences came: {follows}")
    kinds = [event["kind"] for event in two.office.events(events)]
    s.check("standby.waits" in kinds and "standby.follows" in kinds and "vm.started" not in kinds, f"the office did not wait: {kinds}")
    two.cellar.ask("standby", "move", guest.name, timeout=900)
    two.office.wait_vm(guest.name, lambda vm: True, 180)
    two.answers(guest)
    kept = [snapshot["name"] for snapshot in two.office.read(f"/vms/{guest.name}/snapshots")["snapshots"]]
    s.check_safety(any(name.startswith("before-cellar") for name in kept), f"what the office had is gone: {kept}")

    guest.writer.stop()
    texts = two.read_records(two.office, guest)
    problems = records.check_disk(guest.disk, {**before, **guest.writer.acknowledged})
    s.check_safety(not problems, "; ".join(problems))
    s.check_safety(not later & set(texts), "records of after the version are there")
    s.figure("records_lost", len((by_then | later) - set(texts)))


def run(s: Scenario) -> None:
    two = sites.Sites(s)
    guest = own_disks.create_vm(s, size=sites.SIZE)
    two.follow(two.token(), "--unencrypted")
    two.first_copy(guest.name)
    interrupt_transfer(s, two, guest)

    two.cellar.ask("standby", "set", "--every", "15m")  # the default
    earlier = guest.writer.acknowledged
    guest.writer = records.Writer(guest.address, "office")
    guest.writer.acknowledged.update(earlier)
    two.answers(guest)
    fail_over_and_back(s, two, guest)
    two.end()
