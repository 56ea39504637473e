# SPDX-License-Identifier: Apache-2.0
"""API requests that one host forwards to another."""
import os
import subprocess
import threading
from typing import Any

import promises
from loopback import Host, need, until

# Freed memory is overwritten, so that its use crashes a build without sanitizers too.
POISONED_HEAP = ("env", "MALLOC_PERTURB_=165", "GLIBC_TUNABLES=glibc.malloc.tcache_count=0")


def collects_report(host: Host) -> bool:
    files = subprocess.run(["ls", "-l", os.path.join("/proc", str(host.process.pid), "fd")], capture_output=True, text=True, check=False)
    return "memfd:drover-output" in files.stdout


def case_host_stops_while_it_serves_forwarded_requests(c: Any) -> None:
    """The host stops cleanly, and each request gets an answer."""
    leader, (target, _) = c.leader()
    target.stop()
    target.start(inside=POISONED_HEAP)
    c.whole()
    statuses: list[int] = []
    stopping = threading.Event()

    def ask() -> None:
        link = promises.Api(leader.socket)
        while (status := link.ask("GET", f"/nodes/{target.name}/report")[0]) == 200 and not stopping.is_set():
            pass
        statuses.append(status)
        link.close()
    askers = [threading.Thread(target=ask) for _ in range(4)]
    for asker in askers:
        asker.start()
    try:
        until("the target serves a request", lambda: collects_report(target))
        target.stop()
    finally:
        stopping.set()
    for asker in askers:
        asker.join()
    need(len(statuses) == len(askers) and set(statuses) <= {200, 503, 504}, f"{statuses}")
    target.start()
    c.whole()


CASES = [case_host_stops_while_it_serves_forwarded_requests]
