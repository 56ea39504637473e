# SPDX-License-Identifier: Apache-2.0
"""The process in front of ports 7443 and 7401: what strangers do there, and what happens when it fails."""
from __future__ import annotations

import contextlib
import glob
import os
import re
import signal
import socket
import ssl
import subprocess
import time
from typing import Any

from cases_users import ask
from loopback import BUILD, need, until

FAKE = os.path.join(BUILD, "tests/agent/fake_vm")  # leaves its serial port to this test
SLOW = "POST /api/v1/session HTTP/1.1\r\nHost: x\r\nContent-Length: 1000\r\n\r\n"
STRANGERS = 280
SLOW_ONES = 60  # each costs this test a whole handshake
HALF_A_KEY = "Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\nSec-WebSocket-Protocol: drover-console\r\n\r\n"


def served(host: Any) -> bool:
    try:
        return ask(host, "GET", "/")[0] == 200
    except OSError:
        return False


def workers(host: Any) -> list[int]:
    """HAProxy's processes of this host, the first one first."""
    found = subprocess.run(["pgrep", "-P", str(host.process.pid), "haproxy"], capture_output=True, text=True, check=False).stdout.split()
    under = [subprocess.run(["pgrep", "-P", pid], capture_output=True, text=True, check=False).stdout.split() for pid in found]
    return [int(pid) for pid in found + [pid for pids in under for pid in pids]]


def has_ended(pid: int) -> bool:
    """Nothing reaps orphans in the suite's PID namespace."""
    return subprocess.run(["ps", "-o", "state=", str(pid)], capture_output=True, text=True, check=False).stdout.strip() in ("", "Z")


def link_to(host: Any, source: str = "127.0.0.9") -> ssl.SSLSocket:
    context = ssl.create_default_context()
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    return context.wrap_socket(socket.create_connection((host.address.rsplit(":", 1)[0], 7443), 20, (source, 0)))


def is_free(host: Any, port: int) -> bool:
    """An OSError else, which until() takes for a no."""
    with socket.create_server((host.address.rsplit(":", 1)[0], port)):
        return True


def case_the_door_fails(c: Any) -> None:
    """HAProxy dies, each of its processes once, and droverd: the page answers again, and no host loses its lease."""
    one = c.hosts[0]
    one.ok("token", "add", "watcher", "--role", "viewer")
    until("the page is served", lambda: served(one))
    term = one.status()["term"]
    for which in (1, 0):
        until("HAProxy has its two processes alone", lambda: len(workers(one)) == 2, 20)
        os.kill(workers(one)[which], signal.SIGKILL)
        until("the page answers again", lambda: served(one), 10)
    need(one.status()["term"] == term, "the leader has changed")
    until("HAProxy has its two processes again", lambda: len(workers(one)) == 2, 20)
    left = workers(one)
    one.kill()
    until("HAProxy ends with droverd", lambda: all(map(has_ended, left)), 10)
    one.start()
    c.whole()
    until("the page answers again", lambda: served(one), 20)


def case_strangers_at_the_door(c: Any) -> None:
    """Slow requests and handshakes of one address leave room for others, and hold up no leader."""
    one, _ = c.leader()
    until("the page is served", lambda: served(one))
    term, slow = one.status()["term"], []
    with contextlib.ExitStack() as open_links:
        for number in range(SLOW_ONES):
            link = open_links.enter_context(link_to(one))
            link.sendall(SLOW.encode())
            slow.append(link)
            for other in slow if number % 20 == 0 else []:
                with contextlib.suppress(OSError):
                    other.sendall(b" ")  # a byte now and then keeps it
        need(served(one), "another address gets no answer")
        began = time.monotonic()
        one.ok("cluster", "status")
        need(time.monotonic() - began < 5, "the local socket is held up")
    context = ssl.create_default_context()
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    with contextlib.ExitStack() as open_links:
        hellos = []
        for _ in range(STRANGERS):
            hello = ssl.MemoryBIO()
            with contextlib.suppress(ssl.SSLWantReadError):
                context.wrap_bio(ssl.MemoryBIO(), hello).do_handshake()
            hellos.append((open_links.enter_context(socket.create_connection((one.address.rsplit(":", 1)[0], 7443), 20)), hello.read()))
        for plain, hello_bytes in hellos:
            plain.sendall(hello_bytes)
        one.ok("cluster", "status")
    need(one.status()["term"] == term, "the leader has changed")


def console_request(name: str, token: str) -> bytes:
    return (f"GET /api/v1/vms/{name}/console HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer {token}\r\nConnection: Upgrade\r\n"
            f"Upgrade: websocket\r\n{HALF_A_KEY}").encode()


def case_consoles_end_with_their_login(c: Any) -> None:
    """Whose token is removed types nothing more into a guest; and no console is passed on to a server with a removed host's certificate."""
    one, two, three = c.hosts
    for host in c.hosts:
        host.stop()
        host.start("--vmm-path", FAKE)
    c.whole()
    one.ok("vm", "create", "web", "--memory", "32M", "--kernel", "/fake", "--hosts", "n2")
    until("web runs", lambda: one.vm("web")["state"] == "running")
    until("the page is served", lambda: served(one) and served(two))
    folder = glob.glob(os.path.join(two.run, "vms", "*"))[0]
    with socket.create_server(os.path.join(folder, "serial.sock"), family=socket.AF_UNIX) as guest:
        guest.settimeout(30)
        for host in (two, one):  # its own, and by way of another one
            token = one.ok("token", "add", "otto", "--role", "operator")["token"]
            until("the host knows the token", lambda: "otto" in str(host.ok("token", "list")))
            with link_to(host) as link:
                link.sendall(console_request("web", token))
                port = guest.accept()[0]
                port.settimeout(20)
                link.sendall(b"\x82\x83\0\0\0\0ls\n")
                need(port.recv(10) == b"ls\n", "the guest does not get what is typed")
                one.ok("token", "remove", "otto")
                need(port.recv(10) == b"", "the console outlives its token")
                port.close()
    need(re.search("vm.console|looks", str(one.ok("events", "--limit", "200"))) is not None, "no event says who looked")
    token = one.ok("token", "add", "anna", "--role", "operator")["token"]
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(os.path.join(three.state, "host.pem"), os.path.join(three.state, "host.key"))
    two.kill()  # another server takes its address, with a certificate of the CA, but of another host
    until("its port is free", lambda: is_free(two, 7401), 20)
    with socket.create_server((two.address.rsplit(":", 1)[0], 7401)) as server, link_to(one) as link:
        server.settimeout(20)
        link.sendall(console_request("web", token))
        said = b""
        with contextlib.suppress(OSError):
            said = context.wrap_socket(server.accept()[0], server_side=True).recv(100)
        need(said == b"", f"the host says to it: {said!r}")
    for host in c.hosts:
        if host.process.poll() is None:
            host.stop()
        host.start()
    c.whole()


def case_without_tls(c: Any) -> None:
    """Who types http:// is sent on to https://, at the same port."""
    one = c.hosts[0]
    one.ok("token", "add", "typist", "--role", "viewer")
    until("the page is served", lambda: served(one))
    with socket.create_connection((one.address.rsplit(":", 1)[0], 7443), 20) as link:
        link.sendall(b"GET /vms?x=1 HTTP/1.1\r\nHost: n1.example.org:7443\r\n\r\n")
        answer = link.recv(4096).decode()
    with link_to(one) as link:  # it outlives another certificate, and nobody finds the port closed meanwhile
        one.ok("web", "certificate", os.path.join(one.state, "host.pem"), os.path.join(one.state, "host.key"))
        resets = 0
        for _ in range(40):
            try:
                need(ask(one, "GET", "/")[0] == 200, "the page is away")
            except ConnectionResetError:  # the HAProxy that ends may drop one that it has accepted in that moment
                resets += 1
        need(resets <= 1, f"{resets} connections were reset")
        link.sendall(b"GET / HTTP/1.1\r\nHost: x\r\n\r\n")
        need(link.recv(12) == b"HTTP/1.1 200", "a connection that was there has ended")
        one.ok("web", "certificate", "--remove")
    need(answer.startswith("HTTP/1.1 302") and "location: https://n1.example.org:7443/vms?x=1\r\n" in answer, answer)


CASES = [case_without_tls, case_the_door_fails, case_strangers_at_the_door, case_consoles_end_with_their_login]
