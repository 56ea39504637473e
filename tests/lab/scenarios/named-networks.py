# SPDX-License-Identifier: Apache-2.0
"""The switch port of one host lacks the VLAN of a named network. The check names that host, and a migration there is refused. Once the port
is repaired, the VM migrates there, and its guest still reaches the VLAN. The logs of the VM and of a host are read from another host."""
from __future__ import annotations

import time
from typing import TYPE_CHECKING

from lab import alone, drover, settings

if TYPE_CHECKING:
    from lab.host import Host
    from lab.scenario import Scenario

COVERS = ("node-agent/network", "node-agent/agent/network", "consensus/state/network")
LONG = True
BOOT_S = 150
PEER = "10.78.0.9"


def wait_states(s: Scenario, wanted: dict[str, str]) -> float:
    began = time.monotonic()
    while (found := {host["node"]: host["state"] for host in s.cluster.read("/networks/office")["hosts"]}) != wanted:
        s.check(time.monotonic() - began < 90 * settings.slack(), f"the states are {found} instead of {wanted}")
        time.sleep(1)
    return time.monotonic() - began


def check_ping(s: Scenario, host: Host, boots: bool) -> None:
    console = alone.Console(host, "web", ["drover", "vm", "console", "web"])
    try:
        s.check(not boots or console.wait(r"[/~] # ", BOOT_S), f"the guest does not boot: {console.text[-300:]!r}")
        after = len(console.text)
        console.type(f"ping -c 2 -W 4 {PEER}; echo {host.name} status $?\n")
        s.check(console.wait(rf"{host.name} status 0", 60, after), f"on {host.name}, the guest does not reach VLAN 20: {console.text[after:]!r}")
    finally:
        console.close()


def check_logs(s: Scenario, asked: Host, source: Host, target: Host) -> None:
    log = drover.command(asked, "vm", "log", "web")
    started = {line["node"] for line in log["lines"] if line["unix_ms"] and line["text"].startswith("started cpus=")}
    s.check(started == {source.name, target.name}, f"the VM's log is {log}")
    lines = drover.command(asked, "node", "log", target.name, "--limit", "3")["lines"]
    s.check(len(lines) == 3 and all(line["unix_ms"] for line in lines), f"the host's log is {lines}")
    earlier = s.cluster.read(f"/nodes/{target.name}/log?until_unix_ms={lines[0]['unix_ms']}")["lines"]
    s.check(lines[0] in earlier, f"the log up to {lines[0]} ends with {earlier[-3:]}")


def migrate(s: Scenario, first: Host, second: Host, third: Host) -> None:
    whole = {host.name: "connected" for host in s.lab.hosts}
    s.cluster.wait_vm("web", lambda vm: True, 60)
    s.cluster.ask("vm", "set", "web", "--hosts", "")
    check_ping(s, first, boots=True)
    wait_states(s, whole)

    third.port.drop_vlan(20)
    s.figure("fault_found_s", wait_states(s, {**whole, third.name: "isolated"}))
    done = first.run("drover network check", timeout=150, check=False)
    s.check(done.status == 1 and done.out.count("problem:") == 1 and f"'{third.name}'" in done.out and "VLAN 20" in done.out, f"the check says {done.out}")
    done = first.run(f"drover vm migrate web --to {third.name}", timeout=200, check=False)
    s.check(done.status == 1 and "could lose network 'office'" in done.err, f"the migration was not refused: {done.out} {done.err}")

    third.port.drop_vlan(None)
    s.figure("repair_found_s", wait_states(s, whole))
    s.cluster.ask("vm", "migrate", "web", "--to", third.name, timeout=200)
    s.cluster.wait_vm("web", lambda vm: vm["host"] == third.name, 60)
    check_ping(s, third, boots=False)
    check_logs(s, second, first, third)


def run(s: Scenario) -> None:
    first, second, third = s.lab.hosts[:3]
    s.cluster.ask("network", "add", "office", "--vlan", "20")
    s.cluster.ask("network", "add", "voice", "--vlan", "30")
    # The second host stands in for the VLAN's router. An earlier scenario may have left it a bridge for the VLAN.
    second.run("ip link show drover0v20 || ip link add link drover0 name drover0v20 type vlan id 20")
    second.run(f"ip address add {PEER}/24 dev drover0v20 && ip link set drover0v20 up")
    s.cluster.ask("vm", "create", "web", "--memory", drover.GUEST_MEMORY, "--kernel", drover.KERNEL, "--initrd", drover.INITRD, "--cmdline",
                  f"console=ttyS0 quiet lab.guest=shell lab.address=10.78.0.1/24{drover.QUICKER}", "--net", "office", "--hosts", first.name)
    try:
        migrate(s, first, second, third)
    finally:
        third.port.drop_vlan(None)
        second.run("ip link del drover0v20")
        s.cluster.ask("vm", "kill", "web")
        s.cluster.wait_vm("web", lambda vm: True, 60, state="stopped")
        s.cluster.ask("vm", "delete", "web")
        for name in ("office", "voice"):
            s.cluster.ask("network", "remove", name)
