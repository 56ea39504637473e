# SPDX-License-Identifier: Apache-2.0
"""Addresses and names change, and hosts find each other again."""
import os
import shutil
import socket
import time

from loopback import Cluster, need, until
from servers import SWITCH, Server, Servers, run, together

SILENT = "10.1.0.200"  # of a name server that does not answer


def case_a_name_may_be_a_loopback_address(c: Cluster) -> None:
    """Debian's installer writes "127.0.1.1 NAME" into /etc/hosts: the others are told an address where copies of disks can go."""
    with Servers(c, 2) as servers:
        for server, other in zip(servers, reversed(servers)):
            server.names("127.0.0.1 localhost", f"127.0.1.1 {server.name}", f"{other.ip} {other.name}")
            server.hide_storage()
            server.start("--disks", "--address", server.name)
        one, two = servers
        one.ok("cluster", "init")
        token = one.ok("cluster", "token")["token"]
        two.ok("cluster", "join", token)

        def told(server: Server) -> str:
            return next(node["address"] for node in one.ok("storage", "list")["storage"] if node["node"] == server.name)
        for server in servers:
            until(f"{server.name} tells where its disks are", lambda server=server: told(server))
            need(told(server) == server.ip, f"others copy to {told(server)}, and {server.name} is at {server.ip}")
        for server in servers:
            server.stop()
            server.moves_to(f"10.2.0.{server.number}")
        for server in servers:
            server.start("--disks", "--address", server.name)
        for server in servers:
            until(f"{server.name} tells where its disks are now", lambda server=server: told(server) == server.ip, 120)


def case_the_name_server_is_a_vm(c: Cluster) -> str:
    """Hosts are known by names. After a power cut nobody answers names, as their server is one of the VMs: the cluster starts."""
    with Servers(c, 3) as servers:
        names = ["127.0.0.1 localhost", *(f"{server.ip} {server.name}.test" for server in servers)]
        for server in servers:
            server.names(*names)
            server.start("--address", f"{server.name}.test")
        together(servers)
        for server in servers:
            until("it is kept where the others are", lambda server=server: server.knows_places(2))
        for server in servers:
            server.kill()
            server.names("127.0.0.1 localhost")
            server.asks(SILENT)
        with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as silent:  # each query takes minutes
            run("ip", "address", "add", f"{SILENT}/16", "dev", SWITCH)
            silent.bind((SILENT, 53))
            began = time.monotonic()
            for server in servers:
                server.start("--address", f"{server.name}.test")
            until("they have a leader without names", lambda: servers[0].status()["leader"])
            until("all vote", lambda: servers[0].status()["voters_up"] == 3)
            took = time.monotonic() - began
            for server in servers[1:]:
                server.kill()
            time.sleep(2)  # it looks for them by their names
            began = time.monotonic()
            servers[0].stop()
            stopped = time.monotonic() - began
            need(stopped < 8, f"droverd waits for names while it stops: {stopped:.1f} s")
            return f"after {took:.1f} s; droverd stops in {stopped:.1f} s"


def case_restore_finds_a_live_host_without_dns(c: Cluster) -> None:
    """A restore is refused while a host responds, whether the cluster knows it by its IP address or by a name whose lookup hangs."""
    with Servers(c, 4) as servers:
        restored, *named, live = servers
        for server in servers:
            server.names("127.0.0.1 localhost", *(f"{other.ip} {other.name}.test" for other in named))
            server.start("--address", f"{server.name}.test" if server in named else server.ip)
        together(servers[:3])
        live.ok("cluster", "join", restored.ok("cluster", "token")["token"])
        backup = os.path.join(c.work, "backup-without-dns")
        restored.ok("cluster", "backup", backup)
        for server in servers[:3]:
            server.kill()
        shutil.rmtree(restored.state)
        restored.names("127.0.0.1 localhost")
        restored.asks(SILENT, "timeout:8 attempts:1")  # longer than the restore waits for a host
        with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as silent:
            run("ip", "address", "add", f"{SILENT}/16", "dev", SWITCH)
            silent.bind((SILENT, 53))
            restored.start("--address", restored.ip)
            confirmed = [word for server in servers[1:] for word in ("--confirm-off", server.name)]
            restored.refused("cluster", "restore", backup, *confirmed, says=f"'{live.name}' is responding")
            live.kill()
            named[0].start("--address", f"{named[0].name}.test")
            restored.refused("cluster", "restore", backup, *confirmed, says=f"'{named[0].name}' is responding")


def case_one_comes_back_elsewhere(c: Cluster) -> None:
    """All hosts were off, and one of them has a new address: it is a member again."""
    with Servers(c, 3) as servers:
        for server in servers:
            server.start("--address", server.ip)
        together(servers)
        for server in servers:
            server.stop()
        servers[2].moves_to("10.1.7.3")
        for server in reversed(servers):  # it tells the others before they have read their log
            server.start("--address", server.ip)
        until("it is up at its new address", lambda: servers[0].node("s3")["address"] == "10.1.7.3:7400" and servers[0].node("s3")["state"] == "up")
        until("all vote", lambda: servers[0].status()["voters_up"] == 3)


def case_the_router_gives_another_address(c: Cluster) -> None:
    """One server whose address nobody configured goes on with its new one, also while it runs; a configured one is told how to mend it."""
    with Servers(c, 1) as (one,):
        one.start()
        one.ok("cluster", "init")
        one.stop()
        one.moves_to("10.1.0.99")
        one.start("--web-address", ":7443")
        until("it leads", lambda: one.status()["leader"] == "s1")
        until("it has its new address", lambda: one.node("s1")["address"] == "10.1.0.99:7400")
        one.sh("ip link add docker0 type bridge && ip link set docker0 up && ip address add 172.17.0.1/16 dev docker0")
        one.moves_to("192.168.7.5")
        until("it has followed to another network", lambda: one.node("s1")["address"] == "192.168.7.5:7400", 60)
        until("the page and the other hosts' port are there, too", lambda: one.listens("192.168.7.5:7401") and one.listens("192.168.7.5:7443"), 60)
        one.sh("ip address add 10.1.0.99/16 dev eth0")
        until("it is back where it was, as when a cable was out", lambda: one.node("s1")["address"] == "10.1.0.99:7400", 60)
        one.sh("ip address del 10.1.0.99/16 dev eth0")
        one.stop()
        one.start("--address", "10.1.0.99")
        until("it says what to type", lambda: "Set address = 192.168.7.5 in" in one.drover("cluster", "status").stderr)
        one.stop()
        one.start("--address", "192.168.7.5")
        until("it leads again", lambda: one.status()["leader"] == "s1")
        one.moves_to("192.168.7.6")
        until("it says so while it runs, too", lambda: "set address = 192.168.7.6 in" in one.drover("cluster", "status").stdout, 60)


def case_the_office_moves(c: Cluster) -> None:
    """All hosts were off and have addresses of another network: they find each other on their switch."""
    with Servers(c, 3) as servers:
        for server in servers:
            server.start()
        one, two, _ = servers
        one.ok("cluster", "init")
        two.refused("cluster", "join", one.ok("cluster", "token")["token"], "--address", "127.0.0.1", says="specify where 10.1.0.1 can reach this host")
        together(servers, formed=True)
        for server in servers:
            server.stop()
        for server in servers:
            server.moves_to(f"192.168.{server.number}.{60 + server.number}")
        for server in servers:
            server.start("--address", server.ip)
        until("they have a leader", lambda: one.status()["leader"], 60)
        until("all vote", lambda: one.status()["voters_up"] == 3)
        for server in servers:
            until("its new address is known", lambda server=server: one.node(server.name)["address"] == f"{server.ip}:7400")


def case_the_office_moves_and_names_stay_behind(c: Cluster) -> None:
    """The same with hosts that know each other by name: /etc/hosts has the old addresses, and its own name is a loopback address."""
    with Servers(c, 3) as servers:
        for server in servers:
            others = (f"{other.ip} {other.name}" for other in servers if other is not server)
            server.names("127.0.0.1 localhost", f"127.0.1.1 {server.name}", *others)
            server.start("--address", server.name)
        together(servers)
        one = servers[0]
        for server in servers:
            server.stop()
        for server in servers:
            server.moves_to(f"192.168.7.{60 + server.number}")
        for server in servers:
            server.start("--address", server.name)
        until("they have a leader", lambda: one.status()["leader"], 60)
        until("all vote", lambda: one.status()["voters_up"] == 3)
        until("nobody is silent", lambda: not any(server.status()["silent"] for server in servers))


def case_an_operator_says_where_hosts_are(c: Cluster) -> None:
    """The same with routers between the hosts: `cluster status` tells who is silent, and `node address` helps without a majority."""
    with Servers(c, 3) as servers:
        for server in servers:
            server.sh("ip link set eth0 addrgenmode none && ip -6 address flush dev eth0")
            server.start()
        together(servers)
        for server in servers:
            server.stop()
            server.moves_to(f"10.1.9.{server.number}")
        for server in servers:
            server.start()
        one = servers[0]
        silent = until("it tells who is silent", lambda: len(one.status()["silent"]) == 2 and one.status()["silent"])
        need([host["node"] for host in silent] == ["s2", "s3"] and silent[0]["address"] == "10.1.0.2:7400" and silent[0]["error"], f"{silent}")
        need("no reply  from s2 at 10.1.0.2:7400 for" in one.drover("cluster", "status").stdout, "not told to people")
        need(not one.status()["leader"], "they were found without help")
        one.refused("node", "address", "s1", "10.1.9.1", says="the host that handles this request")
        one.refused("node", "address", "s2", "10.1.9.2:x", says="port")
        one.refused("node", "address", "s2", "10.1.9.333", says="not an IP address")
        one.ok("node", "address", "s2", "10.1.9.2")
        until("two of them have a leader", lambda: one.status()["leader"])
        one.ok("node", "address", "s3", "10.1.9.3")
        until("all vote, and nobody is silent", lambda: one.status()["voters_up"] == 3 and one.status()["silent"] == [])


def case_a_firewall_is_told(c: Cluster) -> None:
    """A host joins, and lets nobody in: the command says so. It becomes a member once its port is open."""
    with Servers(c, 2) as (one, two):
        one.start()
        one.ok("cluster", "init")
        two.start("--address", two.ip, "--listen", f"{two.ip}:7499")
        two.refused("cluster", "join", one.ok("cluster", "token")["token"], says="s1 cannot reach s2 at 10.1.0.2:7400: connection refused: check that the port is open there")
        silent = one.status()["silent"]
        need([(host["node"], host["address"]) for host in silent] == [("s2", "10.1.0.2:7400")], f"{silent}")
        two.stop()
        two.start()
        until("both vote", lambda: one.status()["voters_up"] == 2)


CASES = [case_a_name_may_be_a_loopback_address, case_the_name_server_is_a_vm, case_restore_finds_a_live_host_without_dns,
         case_one_comes_back_elsewhere, case_the_router_gives_another_address,
         case_the_office_moves, case_the_office_moves_and_names_stay_behind, case_an_operator_says_where_hosts_are, case_a_firewall_is_told]
