# SPDX-License-Identifier: Apache-2.0
"""The page with many VMs, on a cluster of three on the loopback, in Debian's Chromium: how long the first view takes from a cold cache, how
soon a change shows, what 20 open pages cost the droverd that serves them, and the most processor time that one turn of its loop took: so
much later it can renew a lease. The pages beyond the first are stand-ins that ask for what web/api.js asks for. There is no peer."""
from __future__ import annotations

import concurrent.futures
import http.client
import importlib.machinery
import importlib.util
import json
import os
import re
import shutil
import socket
import ssl
import subprocess
import sys
import threading
import time
from collections.abc import Callable
from typing import Any

import compare

HERE = os.path.dirname(os.path.abspath(__file__))
TESTS = os.path.dirname(HERE)
VMS = int(os.environ.get("DROVER_BENCH_VMS", "4000"))
PAGES = 20
MAKERS = 16  # at once: each waits for disks
WATCH_S = 30  # so long the open pages are watched
LEASE_MS = "20000"  # a busy machine changes the leader otherwise, and that is not what counts here
TURN = re.compile(r"longest event loop iteration processor_ms=([0-9.]+)")
SHOWN = """const done = arguments[1], words = arguments[0];
const look = () => document.body.innerText.includes(words) && (watch.disconnect(), done(Date.now()));
const watch = new MutationObserver(look); watch.observe(document.body, {subtree: true, childList: true, characterData: true}); look();"""
# In each new page, from its beginning: WebDriver itself looks too late.
WATCHED = """new MutationObserver((_, watch) => { if (document.body?.innerText.includes('Recent events')) { watch.disconnect(); window.seen_ms = performance.now(); } })
.observe(document, {subtree: true, childList: true, characterData: true});"""
# All VMs follow the first view: they do not belong to it.
SEEN = """return {first_view_ms: seen_ms, first_paint_ms: performance.getEntriesByName('first-contentful-paint')[0]?.startTime ?? 0,
first_view_kib: [...performance.getEntriesByType('resource'), ...performance.getEntriesByType('navigation')].filter((part) => part.responseEnd <= seen_ms)
.reduce((sum, part) => sum + part.transferSize, 0) / 1024}"""


def script(path: str, name: str) -> Any:
    """A test program whose name has no ending."""
    loader = importlib.machinery.SourceFileLoader(name, os.path.join(TESTS, path))
    spec = importlib.util.spec_from_loader(name, loader)
    assert spec is not None
    module = importlib.util.module_from_spec(spec)
    loader.exec_module(module)
    return module


class Local(http.client.HTTPConnection):
    """To a host's own socket."""

    def __init__(self, path: str) -> None:
        super().__init__("localhost", timeout=120)
        self.path = path

    def connect(self) -> None:
        self.sock = socket.socket(socket.AF_UNIX)
        self.sock.connect(self.path)


def get(socket_path: str, path: str) -> Any:
    link = Local(socket_path)
    link.request("GET", f"/api/v1/{path}")
    return json.loads(link.getresponse().read())


def fill(socket_path: str, count: int) -> None:
    """VMs that are stopped: what counts is their number."""
    with concurrent.futures.ThreadPoolExecutor(MAKERS) as pool:
        for made in [pool.submit(fill_some, socket_path, range(first, count, MAKERS)) for first in range(MAKERS)]:
            made.result()


def fill_some(socket_path: str, numbers: range) -> None:
    link = Local(socket_path)
    for number in numbers:
        body = {"name": f"vm-{number:04}", "memory": "64M", "kernel": "/fake", "start": False}
        status = 503
        while status in (503, 504):  # on a busy machine the leader changes: the key makes a repetition harmless
            link.request("POST", "/api/v1/vms", json.dumps(body), {"Content-Type": "application/json", "Idempotency-Key": f"fill-{number}"})
            answer = link.getresponse()
            status, text = answer.status, answer.read()
        if status != 201:
            raise RuntimeError(text)


class Process:
    """What a droverd has used."""

    def __init__(self, pid: int) -> None:
        self.pid = pid

    def cpu_s(self) -> float:
        with open(f"/proc/{self.pid}/stat", encoding="ascii") as file:
            fields = file.read().rsplit(")", 1)[1].split()
        return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")

    def memory_mib(self) -> float:
        with open(f"/proc/{self.pid}/status", encoding="ascii") as file:
            return next(int(line.split()[1]) / 1024 for line in file if line.startswith("VmRSS:"))


def open_page(address: str, token: str, over: threading.Event) -> None:
    """Until its host ends, or that is enough."""
    try:
        use_page(address, token, over)
    except (OSError, KeyError, http.client.HTTPException):  # KeyError: a host that stops answers with an error
        if not over.is_set():
            raise


def use_page(address: str, token: str, over: threading.Event) -> None:
    """As web/api.js: all once, in parts, then the events; and each 5 s the cluster, its hosts, and some VMs in turn."""
    context = ssl.create_default_context()
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE

    def ask(link: http.client.HTTPSConnection, path: str) -> Any:
        link.request("GET", f"/api/v1/{path}", headers={"Authorization": f"Bearer {token}"})
        return json.loads(link.getresponse().read())

    def figures() -> None:
        link = http.client.HTTPSConnection(address, timeout=120, context=context)
        while not over.wait(5):
            ask(link, "cluster")
            ask(link, "nodes")

    threading.Thread(target=figures, daemon=True).start()
    link = http.client.HTTPSConnection(address, timeout=120, context=context)
    last, after, more = ask(link, "events?limit=200")["last_index"], "", True
    while more:
        part = ask(link, f"vms?limit=200&after={after}")
        more, after = part["more"], part["vms"][-1]["name"] if part["vms"] else ""
    looked = time.monotonic()
    while not over.is_set():
        if time.monotonic() - looked > 4.9:
            part = ask(link, f"vms?limit=200&after={after}")
            looked, after = time.monotonic(), part["vms"][-1]["name"] if part["more"] else ""
        news = ask(link, f"events?after={last}&limit=500&wait_ms=5000")
        last = news["last_index"]
        names = sorted({event["vm"] for event in news["events"] if event["vm"]})
        for at in range(0, len(names), 12):
            ask(link, f"vms?names={','.join(names[at:at + 12])}")


def longest_turn_ms(host: Any) -> float:
    """Of the agent's loop, by its own log: in processor time, which a busy machine does not change."""
    return max(map(float, TURN.findall(host.log())))


def watch(host: Any, token: str) -> dict[str, float]:
    """The droverd that serves the open pages, from the moment that they are opened."""
    over = threading.Event()
    process = Process(host.process.pid)
    address = f"{host.address.rsplit(':', 1)[0]}:7443"
    before = process.cpu_s()
    for _ in range(PAGES):
        threading.Thread(target=open_page, args=(address, token, over), daemon=True).start()
    time.sleep(WATCH_S)
    opened = process.cpu_s()
    time.sleep(WATCH_S)
    used = process.cpu_s()
    over.set()
    return {"open_cpu_s": opened - before, "watch_cpu_percent": 100 * (used - opened) / WATCH_S, "memory_mib": process.memory_mib(),
            "longest_turn_ms": longest_turn_ms(host)}


def measure(runs: int) -> dict[str, Any]:
    sys.path.insert(0, os.path.join(TESTS, "agent"))
    tests, web = script("agent/cluster", "cluster"), script("web/run", "web")
    tests.own_namespaces()
    work, lock = tests.workplace()
    cluster = tests.Cluster(work)
    result: dict[str, list[float]] = {}
    try:
        tests.case_init_and_join(cluster)
        leader, _ = cluster.leader()
        user = leader.ok("user", "add", "anna", "--role", "admin")
        token = leader.ok("token", "add", "bench", "--role", "viewer")["token"]
        print(f"  {VMS} VMs are being made", file=sys.stderr, flush=True)
        fill(leader.socket, VMS)
        for turn in compare.rounds(runs, lambda line: print(line, file=sys.stderr, flush=True)):
            with web.Page(leader) as page:
                if turn == 0:
                    page.first_login(user)
                else:
                    page.enter("anna", web.PASSWORD)
                    page.shows("Recent events")
                page.driver.execute_cdp_cmd("Network.clearBrowserCache", {})
                page.driver.set_script_timeout(120)
                page.driver.get("about:blank")
                page.driver.execute_cdp_cmd("Page.addScriptToEvaluateOnNewDocument", {"source": WATCHED})
                page.open()
                page.shows("Recent events")
                for name, value in page.driver.execute_script(SEEN).items():
                    result.setdefault(name, []).append(value)
                page.open("events")
                page.shows("Events")
                name = f"new-{turn}"
                answer = threading.Thread(target=make_soon, args=(leader, name))
                answer.start()
                shown = page.driver.execute_async_script(SHOWN, f"{name} was created")
                answer.join()
                change = shown - get(leader.socket, f"events?vm={name}")["events"][0]["unix_ms"]
                result.setdefault("change_ms", []).append(change)
        cost = watch(leader, token)
    finally:
        tests.end_all(cluster)
        shutil.rmtree(work, ignore_errors=True)
        lock.close()
    return {**result, **{name: [value] for name, value in cost.items()}}


def make_soon(host: Any, name: str) -> None:
    time.sleep(1)  # so that the page is watched by then
    host.ok("vm", "create", name, "--memory", "64M", "--kernel", "/fake", "--no-start", "--no-wait")


def run(runs: int, say: Callable[[str], None]) -> dict[str, Any]:
    """In a process of its own, since the hosts' network is."""
    done = subprocess.run([sys.executable, os.path.abspath(__file__), str(runs)], stdout=subprocess.PIPE, text=True, check=False,
                          env={"DROVER_TEST_LEASE_MS": LEASE_MS, **os.environ})
    if done.returncode == 77:
        return {"whole": False, "skipped": True}
    if done.returncode != 0:
        return {"whole": False}
    result: dict[str, Any] = {"vms": VMS, "pages": PAGES, "whole": True}
    for name, values in json.loads(done.stdout.splitlines()[-1]).items():
        result[name] = compare.Median(values)
        say(f"{name}: {min(values):.0f} to {max(values):.0f}, median {result[name]:.0f}")
    return {**result, **compare.spreads(**result)}


if __name__ == "__main__":
    print(json.dumps(measure(int(sys.argv[1]))))
