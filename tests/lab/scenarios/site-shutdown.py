# SPDX-License-Identifier: Apache-2.0
"""A UPS switches all hosts off at once: the guests shut down by their power buttons, none of them freezes while it does, and they
start by themselves when the hosts are on again. The host of a VM with a replicated disk stays off at first, so that VM starts on its
other replica. After the host has returned, both replicas have every record."""
import concurrent.futures
import time

from lab import own_disks, records, scenario

COVERS = ("deploy/systemd", "cli", "consensus", "node-agent/decide/storage")


def run(s: scenario.Scenario) -> None:
    shared, replicated = s.create_vm(cpus=1), own_disks.create_vm(s)
    guests, missing = [shared, replicated], replicated.host
    survivor = own_disks.peer_of(s, own_disks.wait_copies(s, replicated, 60), missing)
    after = s.cluster.last_event()
    s.say("all hosts: drover cluster shutdown; systemctl poweroff")
    began = time.monotonic()
    with concurrent.futures.ThreadPoolExecutor(len(s.lab.hosts)) as pool:
        list(pool.map(lambda host: host.run("drover cluster shutdown; systemctl poweroff", check=False, timeout=150), s.lab.hosts))
    while any(host.is_on for host in s.lab.hosts) and time.monotonic() - began < 150:
        time.sleep(0.2)
    s.check(not any(host.is_on for host in s.lab.hosts), "not all hosts have switched themselves off")
    s.figure("shutdown_s", time.monotonic() - began)
    s.say(f"power on: all hosts but {missing.name}")
    others = [host for host in reversed(s.lab.hosts) if host is not missing]
    for host in others:
        host.power_on()
    for host in others:
        host.wait_ready()
    for guest in guests:
        s.cluster.wait_vm(guest.name, lambda vm: True, 60 + 4 * s.lease_s)
        s.check(guest.writer.wait_count(20, records.BOOT_S), f"{guest.name} takes no records")
    s.check(replicated.host is survivor, f"{replicated.name} does not run on its other replica")
    own_disks.check_out_of_date(s, replicated, missing)
    s.say(f"power on: {missing.name}")
    missing.power_on()
    missing.wait_ready()
    s.cluster.wait_nodes_up(60 + 4 * s.lease_s)
    events = s.cluster.events(after)
    kinds = [event["kind"] for event in events]
    s.check("vm.frozen" not in kinds, f"a guest froze while it shut down: {kinds}")
    s.check("host.dead" not in kinds, f"a host was called dead: {kinds}")
    stopped = [event["vm"] for event in events if event["kind"] == "vm.stopped"]
    s.check(sorted(stopped) == sorted(guest.name for guest in guests), f"these shut down: {stopped}")
    s.check_records(shared)
    own_disks.check_copies(s, replicated)
