# SPDX-License-Identifier: Apache-2.0
"""A switch that takes only smaller packets since it was restarted: the hosts say so."""
import os

from loopback import Cluster, need, until
from servers import Server, Servers, run, together


def knows(server: Server, other: Server) -> bool:
    path = os.path.join(server.state, "packets")
    if not os.path.exists(path):
        return False
    with open(path, encoding="ascii") as file:
        return f"1500 {other.ip}\n" in file.read()


def restart(server: Server) -> None:
    server.stop()
    server.start("--address", server.ip)


def case_large_packets_are_missed_after_a_restart(c: Cluster) -> None:
    """Also where the hosts still hear each other: TCP has small packets here."""
    with Servers(c, 2) as servers:
        one, two = servers
        for server in servers:
            server.start("--address", server.ip)
            server.sh("ip route replace 10.1.0.0/16 dev eth0 advmss 400")
        together(servers)
        until("they know which packets pass", lambda: knows(one, two) and knows(two, one), 60)
        need(not one.status()["warnings"], f"{one.status()['warnings']}")
        run("ip", "link", "set", "card2", "mtu", "1000")
        restart(one)
        words = "packets of 1500 bytes from host 's1' no longer reach 's2'"
        until("the other host says so", lambda: any(words in line for line in two.status()["warnings"]), 60)
        need(words in two.drover("cluster", "status").stdout, "people are not told")
        run("ip", "link", "set", "card2", "mtu", "1500")
        restart(one)
        until("it is over", lambda: not two.status()["warnings"], 60)


def case_a_host_that_is_cut_off_says_why(c: Cluster) -> None:
    with Servers(c, 2) as servers:
        one, two = servers
        for server in servers:
            server.start("--address", server.ip)
            server.sh("ip link set eth0 gso_max_segs 1")  # a veth passes unsegmented TCP packets of any size
        together(servers)
        until("it knows which packets pass", lambda: knows(one, two), 60)
        run("ip", "link", "set", "card2", "mtu", "1000")
        restart(one)
        until("it says so itself", lambda: "no longer reach 's2'" in one.status()["notice"], 60)
        need(not one.status()["leader"], "it is not cut off")


CASES = [case_large_packets_are_missed_after_a_restart, case_a_host_that_is_cut_off_says_why]
