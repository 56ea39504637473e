# SPDX-License-Identifier: Apache-2.0
"""Guests that hang (tests/guests/hang.c), and which VMs get a watchdog."""
import json
import os

from loopback import GUESTS, Cluster, Host, need, until

HANG = ("--memory", "32M", "--kernel", os.path.join(GUESTS, "hang.elf"))


def events(host: Host, name: str) -> list[tuple[str, str]]:
    lines = host.drover("events", "--json").stdout.splitlines()
    return [(event["kind"], event["text"]) for event in map(json.loads, lines)
            if event["kind"].startswith(("vm.hang", "vm.hung")) and f"'{name}'" in event["text"]]


def case_a_hung_guest_is_reset_three_times_and_then_reported(c: Cluster) -> None:
    """With default settings. A migration repeats no event, and a restart ends the alert."""
    c.hosts_have_kvm()
    host = c.hosts[0]
    host.ok("vm", "create", "stuck", *HANG, "--cmdline", "lives=9")
    try:
        until("the limit of resets", lambda: host.vm("stuck")["guest_hung"])
        told = events(host, "stuck")
        need([kind for kind, _ in told] == ["vm.hang_reset"] * 3 + ["vm.hung"], f"{told}")
        need("for 1 s" in told[0][1] and "drover vm set stuck --watchdog off" in told[0][1], f"{told}")
        need("VM 'stuck' hangs" in host.drover("cluster", "status").stdout, "cluster status does not name it")

        target = next(other for other in c.hosts if other.name != host.vm("stuck")["host"])
        host.ok("vm", "migrate", "stuck", "--to", target.name, "--max-downtime", "10000")
        vm = host.vm("stuck")
        need(vm["guest_hung"] and vm["hang_resets"] == 3, f"{vm}")

        host.ok("vm", "shutdown", "stuck", "--timeout", "30")  # any other guest would get a minute
        need("hangs" not in host.drover("cluster", "status").stdout, "cluster status names a VM that is stopped")
        host.ok("vm", "set", "stuck", "--cmdline", "feed timeout=60")
        host.ok("vm", "start", "stuck")
        until("the watchdog is armed", lambda: "watchdog  on, armed" in host.drover("vm", "show", "stuck").stdout)
        until("the end of the alert", lambda: not host.vm("stuck")["guest_hung"])
        need(events(host, "stuck") == [*told, ("vm.hang_ended", "VM 'stuck' no longer hangs")], f"{events(host, 'stuck')}")
    finally:
        host.drover("vm", "kill", "stuck")
        host.drover("vm", "delete", "stuck")


def case_only_new_vms_that_are_not_for_windows_get_a_watchdog(c: Cluster) -> None:
    """The guest powers off if it finds none."""
    c.hosts_have_kvm()
    host = c.hosts[0]
    for options, has_device in (((), True), (("--clock", "local",), False), (("--clock", "local", "--watchdog", "on"), True),
                                (("--watchdog", "off"), False), (("--machine", "3"), False)):
        host.ok("vm", "create", "probe", *HANG, *options, "--no-start")
        need(f"watchdog  {'on' if has_device else 'off'}\n" in host.drover("vm", "show", "probe").stdout, f"{options}: vm show is wrong")
        host.drover("vm", "start", "probe")
        vm = until("a reset or the guest's end", lambda: ((seen := host.vm("probe"))["hang_resets"] or seen["wanted"] == "stopped") and seen)
        need((vm["hang_resets"] == 1) == has_device, f"{options}: {vm}")
        host.ok("vm", "kill", "probe")
        host.ok("vm", "delete", "probe")
    host.refused("vm", "create", "probe", *HANG, "--watchdog", "yes", says="on or off")
    host.refused("vm", "create", "probe", *HANG, "--heartbeat", "5", says="30 to 3600")
    host.refused("vm", "create", "probe", *HANG, "--heartbeat", "2h", says="30 to 3600")
    host.refused("vm", "create", "probe", *HANG, "--ha-priority", "high", says="1 (highest)")
    host.refused("vm", "create", "probe", *HANG, "--heartbeat", "60", "--machine", "3", says="use version 4")


CASES = [case_a_hung_guest_is_reset_three_times_and_then_reported, case_only_new_vms_that_are_not_for_windows_get_a_watchdog]
