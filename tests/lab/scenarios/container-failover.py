# SPDX-License-Identifier: Apache-2.0
"""The records server in a container. It is migrated, and its host loses its power. Then its host loses its network, also with
drover-container stopped, and with a write in flight. No acknowledged record is lost, and the container never runs in two places."""
from __future__ import annotations

import time
from typing import TYPE_CHECKING

from lab import containers, own_disks, records
from lab.scenario import Guest

if TYPE_CHECKING:
    from lab.host import Host
    from lab.scenario import Scenario

COVERS = ("container", "fencing")
LONG = True
SPOILS = True
NAME, ADDRESS, TRACE = "own", "10.77.0.123", "/run/trace"
# The trace shows on each host when the container ran there, also without its disk and its network.
START = "truncate -s 640M /records; recordd /records & while sleep 0.5; do echo $(date +%s) >> /trace/times; done\n"
STOP_HELPER = "pkill -STOP -f '^[^ ]*drover-container run'"


def trace_prepare(host: Host) -> None:
    host.run(f"mkdir -p -m 777 {TRACE}; : > {TRACE}/times; chmod 666 {TRACE}/times")


def trace_of(host: Host) -> list[float]:
    """In this machine's time, to within a second or two."""
    now, *times = host.run(f"date +%s; cat {TRACE}/times").out.split()
    return [time.time() - int(now) + int(one) for one in times]


def heal(s: Scenario, guest: Guest, host: Host) -> None:
    host.heal()
    host.wait_ready()
    trace_prepare(host)
    s.cluster.wait_nodes_up(60 + 4 * s.lease_s)
    own_disks.wait_copies(s, guest, 300)
    s.cluster.wait_vm(NAME, lambda vm: vm["ha"]["state"] == "active", 120)


def migrate(s: Scenario, guest: Guest) -> None:
    began = time.monotonic()
    s.cluster.ask("vm", "migrate", NAME, timeout=300)
    s.check(guest.writer.wait_count(5, 60), "the migrated container takes no records")
    times = [one for one in guest.writer.answer_times if one > began - 5]
    s.figure("migration_downtime_s", max(later - earlier for earlier, later in zip(times, times[1:])))


def power_cut(s: Scenario, guest: Guest) -> None:
    lost, after, fault = guest.host, s.cluster.last_event(), time.monotonic()
    s.say(f"power cut: {lost.name}")
    lost.power_cut()
    s.wait_moved(guest, fault, lost)
    s.check_proof(after, lost)
    heal(s, guest, lost)


def partition(s: Scenario, guest: Guest, stops_helper: bool) -> None:
    lost = guest.host
    for host in s.lab.hosts:
        trace_prepare(host)
    s.check(guest.writer.wait_count(50, 120) and trace_of(lost), "the container leaves no trace")
    s.say(f"network cut: {lost.name}" + (", with drover-container stopped" if stops_helper else ""))
    if stops_helper:
        lost.run(f"{STOP_HELPER}; sleep 1; until grep -q ' ap:0 ' /proc/drbd; do sleep 0.2; done")  # no write is in flight
    fault = time.monotonic()
    lost.link_cut("both")
    s.wait_moved(guest, fault, lost)
    s.check(guest.writer.wait_count(50, 120), "the restarted container takes no records")
    margin_s = trace_of(guest.host)[0] - trace_of(lost)[-1]
    s.figure("stopped_helper_margin_s" if stops_helper else "partition_margin_s", margin_s)
    s.check_safety(margin_s > 0, f"the container ran on {lost.name} {-margin_s:.0f} s after it had started elsewhere")
    heal(s, guest, lost)
    left = lost.run("pgrep -a 'recordd|drover-contain'; losetup --list --output BACK-FILE | grep -x /", check=False).out
    s.check(not left, f"{lost.name} still has: {left}")


def partition_with_hung_write(s: Scenario, guest: Guest) -> None:
    """The killed drover-container cannot exit before its write ends, so only the watchdog stops the container."""
    lost, fault = guest.host, time.monotonic()
    resets = lost.resets
    s.say(f"network cut: {lost.name}, with drover-container stopped during a write")
    lost.link_cut("both")
    lost.run(f"until grep -q ' ap:[1-9]' /proc/drbd; do sleep 0.2; done; {STOP_HELPER}", timeout=s.lease_s / 2)
    s.wait_moved(guest, fault, lost)
    s.check_safety(lost.resets == resets + 1, f"the container runs elsewhere, but {lost.name} has not reset itself")
    s.check(guest.writer.wait_count(50, 120), "the restarted container takes no records")
    heal(s, guest, lost)


def run(s: Scenario) -> None:
    first, work = s.lab.hosts[0], s.lab.run.disks
    for host in s.lab.hosts:
        trace_prepare(host)
    root = containers.busybox_root(f"{work}/root", {"etc/inittab": "::once:/bin/sh /etc/start\n", "etc/start": START})
    containers.create(s, first, NAME, containers.upload(first, containers.archive(root, f"{work}/records.tar.gz")), "--disk", "256M", "--memory", "64M",
                      "--host-path", f"{TRACE}:/trace", address=ADDRESS)
    guest = Guest(s, NAME, ADDRESS, f"{work}/{NAME}.read")
    s.guests.append(guest)
    s.check(guest.writer.wait_count(20, 60), "20 records are not written")
    own_disks.wait_copies(s, guest, 60)
    migrate(s, guest)
    power_cut(s, guest)
    partition(s, guest, stops_helper=False)
    partition(s, guest, stops_helper=True)
    s.check_no_resets()
    partition_with_hung_write(s, guest)
    guest.writer.stop()
    own_disks.read_areas(guest.host, f"drover vm exec {NAME} -- dd if=/records", guest.disk)
    s.check_records(guest)
    s.check(len(records.boots(guest.disk)) == 6, f"the container has not booted six times: {records.boots(guest.disk)}")
    s.cluster.ask("disk", "verify", NAME, timeout=600)
