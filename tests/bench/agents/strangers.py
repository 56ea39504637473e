# SPDX-License-Identifier: Apache-2.0
"""What 1,000 connections of strangers to port 7400, or to the page's, cost a cluster's leases, beside the same time without them. Three
real droverds on the loopback, called by strangers from an address of their own. Silent ones shake hands, say nothing more, and call again when they are
turned away. Hasty ones leave and call again as soon as the host has done its part of the handshake, which costs them next to nothing.
What a host's keeper is told shows how much of its lease is left at each renewal."""
from __future__ import annotations

import contextlib
import json
import os
import selectors
import shutil
import socket
import ssl
import subprocess
import sys
import threading
import time
from collections.abc import Callable
from typing import Any

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
from failover import agent_tests  # noqa: E402

LEASE_MS = 5000  # the default
STRANGERS = 1000
FROM = "127.0.0.77"
SECONDS = int(os.environ.get("DROVER_BENCH_SECONDS", "60"))  # of each part of a run
PARTS = {"quiet": 0, "silent": 7400, "hasty": 7400, "page-silent": 7443, "page-hasty": 7443}  # and their ports


class Keeper:
    """Reads what one host tells its keeper: the deadline of each new lease."""

    def __init__(self, tests: Any, host: Any) -> None:
        self.parse = tests.process.parse
        self.left_ms: list[float] = []
        self.deadline_ns = 0
        host.stop()
        self.armed = tests.ArmedKeeper(host.run)
        host.start("--watchdog", self.armed.DEVICE)
        self.armed.serve()
        self.thread = threading.Thread(target=self.read, daemon=True)
        self.thread.start()

    def read(self) -> None:
        stream = self.armed.line.makefile("rb")
        while len(header := stream.read(16)) == 16:
            lease = self.parse(stream.read(int.from_bytes(header[8:12], "big"))).get(1)
            now_ns = time.clock_gettime_ns(time.CLOCK_BOOTTIME)
            if lease is not None:
                if self.deadline_ns != 0:
                    self.left_ms.append((self.deadline_ns - now_ns) / 1e6)
                self.deadline_ns = self.parse(lease)[1]


class Stranger:
    """One connection after the other."""

    def __init__(self, context: ssl.SSLContext, selector: selectors.BaseSelector, address: tuple[str, int], hasty: bool) -> None:
        self.context, self.selector, self.address, self.hasty = context, selector, address, hasty
        self.begin()

    def begin(self) -> None:
        self.socket = socket.socket()
        self.socket.setblocking(False)
        self.socket.bind((FROM, 0))
        self.socket.connect_ex(self.address)
        self.incoming, self.outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
        self.shaken = False
        self.selector.register(self.socket, selectors.EVENT_WRITE, self)

    def again(self) -> None:
        self.selector.unregister(self.socket)
        self.socket.close()
        self.begin()

    def greet(self, greeting: bytes) -> None:
        if self.hasty:
            self.socket.sendall(greeting)  # the same each time: nothing to compute
        else:
            self.tls = self.context.wrap_bio(self.incoming, self.outgoing)
            self.shake()
        self.selector.modify(self.socket, selectors.EVENT_READ, self)

    def shake(self) -> None:
        with contextlib.suppress(ssl.SSLWantReadError):
            self.tls.do_handshake()
            self.shaken = True
        self.socket.sendall(self.outgoing.read())

    def go_on(self, greeting: bytes) -> int:
        """1 when the host has done its part of a handshake."""
        try:
            if self.selector.get_key(self.socket).events == selectors.EVENT_WRITE:
                self.greet(greeting)
                return 0
            data = self.socket.recv(65536)
            if not data:
                raise ConnectionResetError
            if self.hasty:
                self.again()
                return 1
            self.incoming.write(data)
            if not self.shaken:
                self.shake()
                return int(self.shaken)
        except OSError:
            self.again()
        return 0


def besiege(hasty: bool, port: int) -> None:
    """Until it is killed; tells how often it has shaken hands."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE
    greeting = ssl.MemoryBIO()
    with contextlib.suppress(ssl.SSLWantReadError):
        context.wrap_bio(ssl.MemoryBIO(), greeting).do_handshake()
    words = greeting.read()
    selector = selectors.DefaultSelector()
    for i in range(STRANGERS):
        Stranger(context, selector, (f"127.0.0.{1 + i % 3}", port), hasty)
    count, tell_at = 0, time.monotonic() + 1
    while True:
        for key, _ in selector.select(1):
            count += key.data.go_on(words)
        if time.monotonic() >= tell_at:
            print(count, flush=True)
            tell_at = time.monotonic() + 1


def watch(cluster: Any, keepers: list[Keeper], part: str) -> dict[str, float]:
    """The least that was left of a lease, how often leases were renewed and leaders elected, how many handshakes there were."""
    before = cluster.hosts[0].status()["term"]
    for keeper in keepers:
        keeper.left_ms.clear()
    command = [sys.executable, os.path.abspath(__file__), part]
    strangers = None if part == "quiet" else subprocess.Popen(command, stdout=subprocess.PIPE, text=True)
    time.sleep(SECONDS)
    left = [least for keeper in keepers for least in keeper.left_ms]
    handshakes = 0
    if strangers is not None:
        strangers.kill()
        handshakes = int(strangers.communicate()[0].split()[-1])
    after = cluster.hosts[0].status()["term"]
    return {"least_left": min(left, default=0) / LEASE_MS, "renewals": len(left), "elections": after - before, "handshakes": handshakes}


def measure(runs: int) -> list[dict[str, dict[str, float]]]:
    tests = agent_tests()
    tests.own_namespaces()
    work, lock = tests.workplace()
    cluster = tests.Cluster(work)
    found = []
    try:
        tests.case_init_and_join(cluster)
        keepers = [Keeper(tests, host) for host in cluster.hosts]
        cluster.whole()
        for turn in range(runs):
            time.sleep(5)
            found.append({part: watch(cluster, keepers, part) for part in PARTS})
            print(f"  {turn + 1}/{runs} {json.dumps(found[-1])}", file=sys.stderr, flush=True)
    finally:
        tests.end_all(cluster)
        shutil.rmtree(work, ignore_errors=True)
        lock.close()
    return found


def run(runs: int, say: Callable[[str], None]) -> dict[str, Any]:
    """In a process of its own, since the hosts' network is."""
    done = subprocess.run([sys.executable, os.path.abspath(__file__), str(runs)], stdout=subprocess.PIPE, text=True, check=False,
                          env=dict(os.environ, DROVER_TEST_LEASE_MS=str(LEASE_MS)))
    if done.returncode != 0:
        return {"whole": False}
    found = json.loads(done.stdout.splitlines()[-1])
    result: dict[str, Any] = {"runs": runs, "lease_ms": LEASE_MS, "strangers": STRANGERS, "whole": True}
    for part in PARTS:
        least = min(each[part]["least_left"] for each in found)
        elections = sum(each[part]["elections"] for each in found)
        result[part] = {"least_left": least, "elections": elections, "handshakes": sum(each[part]["handshakes"] for each in found)}
        result["whole"] = result["whole"] and least >= 0.5 and elections == 0
        say(f"{part}: at least {least:.2f} of a lease was left when it was renewed; {elections} elections; "
            f"{result[part]['handshakes']} handshakes")
    return result


if __name__ == "__main__":
    if sys.argv[1] in PARTS:
        besiege(sys.argv[1].endswith("hasty"), PARTS[sys.argv[1]])
    else:
        print(json.dumps(measure(int(sys.argv[1]))))
