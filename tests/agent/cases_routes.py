# SPDX-License-Identifier: Apache-2.0
"""The network that a migration takes, its fallback, and the cluster's defaults for migrations."""
import os
import re
import subprocess
from typing import Any

from cases_paths import last_beat
from loopback import GUESTS, Cluster, need, until
from servers import SECOND_SWITCH, Server, Servers, run, together

MIB = 1 << 20


def start_mover(server: Server) -> None:
    server.ok("vm", "create", "mover", "--memory", "48M", "--cpus", "1", "--kernel", os.path.join(GUESTS, "checker.elf"), "--cmdline",
              "used=16 hot=1 rate=100 khz=2000000 rest=1")


def wait_for_second_networks(servers: list[Server]) -> None:
    """A host that has just joined reports its other networks a moment after the cluster network."""
    until("all networks are recorded", lambda: all(len(servers[0].ok("node", "show", server.name)["migration_networks"]) == 2 for server in servers))


def owner(servers: list[Server]) -> Server:
    name = servers[0].vm("mover")["host"]
    return next(server for server in servers if server.name == name)


def migrate(source: Server, target: Server) -> tuple[str, str]:
    figures = source.ok("vm", "migrate", "mover", "--to", target.name)["last_migration"]
    return figures["network"], figures["network_address"]


def case_migration_takes_the_fastest_network(c: Cluster) -> None:
    """The storage network is faster, but s3 is not plugged into it. Later that network fails during a migration."""
    c.hosts_have_kvm()
    with Servers(c, 3) as servers:
        for server in servers:
            server.second_card(f"10.9.0.{server.number}")
            server.nic_speeds(eth0=1000, eth1=10000)
            server.start("--address", server.ip, "--disk-address", f"10.9.0.{server.number}")
        one, two, three = servers
        run("ip", "link", "set", "second3", "nomaster")
        together(servers)
        wait_for_second_networks(servers)
        one.ok("cluster", "set", "migration-downtime", "10000")  # however slow these hosts are
        start_mover(one)
        if owner(servers) is not one:
            migrate(owner(servers), one)
        until("the guest counts", lambda: last_beat(one)[0])
        before = one.sent_bytes("eth1")
        used = migrate(one, two)
        need(used == ("storage", "10.9.0.2"), f"it took {used}")
        need(one.sent_bytes("eth1") - before >= one.vm("mover")["last_migration"]["bytes_sent"], "the data took another NIC")
        need("network: storage (10.9.0.2)" in one.drover("vm", "show", "mover").stdout, "vm show does not name the network")
        used = migrate(two, three)
        need(used == ("cluster", "10.1.0.3"), f"to a host without that network it took {used}")
        migrate(three, two)

        count, _ = until("the guest counts", lambda: last_beat(two))
        two.shape("eth1", 1)
        before = two.sent_bytes("eth1")
        move = two.popen("vm", "migrate", "mover", "--to", one.name)
        until("memory is sent", lambda: two.sent_bytes("eth1") - before > MIB // 16)
        run("ip", "link", "set", SECOND_SWITCH, "down")
        status = move.wait(120)
        events = one.drover("events", "--vm", "mover").stdout
        need(status == 0 and "stopped responding at 10.9.0.1" in events, f"exit {status}: {events}")
        need(one.vm("mover")["last_migration"]["network"] == "cluster" and owner(servers) is one, f"{one.vm('mover')}")
        later, errors = last_beat(one)
        need(later > count and errors == 0, f"it counted to {count}, then to {later} with {errors} errors")
        one.ok("vm", "kill", "mover")


def case_commands_show_the_migration_network(c: Cluster) -> None:
    """`node show`, `cluster links` and `node check` cover the network of migration-address, also once it has failed."""
    with Servers(c, 2) as servers:
        for server in servers:
            server.second_card(f"10.9.0.{server.number}")
            server.nic_speeds(eth0=1000, eth1=10000)
            server.start("--address", server.ip, "--migration-address", f"10.9.0.{server.number}")
        together(servers)
        one, two = servers

        def links() -> list[tuple[str, int]]:
            return [(link["state"], link["mbits"]) for link in one.ok("cluster", "links")["links"] if link["network"] == 3]

        def checked() -> str:
            done = subprocess.run([*one.inside, os.path.join(one.build, "drover"), "--socket", one.socket, "node", "check"],
                                  capture_output=True, text=True, check=False, timeout=120)
            return "".join(line for line in done.stdout.splitlines() if "10.9.0.2" in line)

        until("the link is up", lambda: links() == [("up", 10000)], 60)
        need("migration" in one.drover("cluster", "links").stdout, "the table does not name the network")
        need("10.9.0.2 (migration, 10000 Mbit/s)" in one.drover("node", "show", two.name).stdout, "node show omits the network")
        need("round trip" in (said := checked()), f"node check says '{said}'")
        run("ip", "link", "set", SECOND_SWITCH, "down")
        need("unreachable" in (said := checked()), f"node check says '{said}'")
        until("the link is cut", lambda: links() == [("cut", 10000)], 60)
        need(one.ok("cluster", "status")["cut"] is None, "the cluster network counts as cut")


def case_a_drain_follows_the_migration_settings(c: Cluster) -> None:
    """migration-address names the slower network. The drain takes it, with the cluster's downtime limit, and without RDMA."""
    c.hosts_have_kvm()
    with Servers(c, 2) as servers:
        for server in servers:
            server.second_card(f"10.9.0.{server.number}")
            server.nic_speeds(eth0=10000, eth1=1000)
            server.start("--address", server.ip, "--migration-address", f"10.9.0.{server.number}")
        together(servers)
        wait_for_second_networks(servers)
        one = servers[0]
        one.refused("cluster", "set", "migration-transport", "rdma", says="tcp, or auto")
        one.refused("cluster", "set", "migration-post-copy", "now", says="never or auto")
        for name, value in (("migration-transport", "auto"), ("migration-downtime", "9000"), ("migration-post-copy", "auto")):
            one.ok("cluster", "set", name, value)
            need([name, value] in [line.split() for line in one.drover("cluster", "set").stdout.splitlines()], f"{name} is not listed")
        start_mover(one)
        source = owner(servers)
        source.shape("eth1", 1)
        drain = source.popen("node", "drain", source.name)
        migration: dict[str, Any] = until("the VM leaves", lambda: one.vm("mover")["migration"])
        need((migration["max_downtime_ms"], migration["transport"]) == (9000, "tcp"), f"{migration}")
        source.shape("eth1", 1000)
        need(drain.wait(120) == 0, f"the drain failed: {one.drover('events').stdout}")
        figures = one.vm("mover")["last_migration"]
        need(figures["network"] == "migration", f"{figures}: {one.drover('events', '--vm', 'mover').stdout}")
        one.ok("vm", "kill", "mover")


def case_a_drain_raises_the_downtime_limit(c: Cluster) -> None:
    """Limits that cannot be met are no fault of the target. Only the fastest hosts meet the cluster's limit of 1 ms."""
    c.hosts_have_kvm()
    with Servers(c, 2) as servers:
        for server in servers:
            server.start("--address", server.ip)
        together(servers)
        one = servers[0]
        one.ok("cluster", "set", "migration-downtime", "1")
        start_mover(one)
        source = owner(servers)
        until("the guest counts", lambda: last_beat(source)[0])
        source.shape("eth0", 20)
        source.refused("vm", "migrate", "mover", "--deadline", "1", says="raise it")
        need(one.vm("mover")["failures"] == [], f"the target is blamed: {one.vm('mover')['failures']}")
        need(source.popen("node", "drain", source.name).wait(300) == 0, f"the drain failed: {one.drover('events').stdout}")
        need(owner(servers) is not source, "the VM has not moved")
        one.ok("vm", "kill", "mover")


def case_a_fast_link_gets_eight_streams(c: Cluster) -> None:
    """Both ends of the connections for leases and Raft mark their packets, so that switches can prefer them to the streams."""
    c.hosts_have_kvm()
    with Servers(c, 2) as servers:
        for server in servers:
            server.nic_speeds(eth0=100000)
            server.cpus(32)
            server.start("--address", server.ip)
        together(servers)
        servers[0].ok("cluster", "set", "migration-downtime", "10000")  # however slow these hosts are
        start_mover(servers[0])
        source = owner(servers)
        target = next(server for server in servers if server is not source)
        until("the guest counts", lambda: last_beat(source)[0])
        count, _ = last_beat(source)
        migrate(source, target)
        with open(target.log_path, encoding="utf-8") as log:
            streams = re.findall(r"incoming migration connection established .* stream=(\d+)", log.read())
        need(sorted(streams) == list("01234567"), f"the streams were {streams}")
        until("the guest counts on", lambda: last_beat(target)[0] > count)
        need(last_beat(target)[1] == 0, "the guest has lost writes")
        for server in servers:
            for end in ("sport", "dport"):
                server.sh(f"ss -Htn --tos '{end} = 7400' | grep -q tos:0xc0")
        source.ok("vm", "kill", "mover")


CASES = [case_migration_takes_the_fastest_network, case_commands_show_the_migration_network,
         case_a_drain_follows_the_migration_settings, case_a_drain_raises_the_downtime_limit,
         case_a_fast_link_gets_eight_streams]
