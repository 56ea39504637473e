# SPDX-License-Identifier: Apache-2.0
"""A page that the source loses after a post-copy handover ends the guest only when the guest uses it. For test_migrate."""
import concurrent.futures
import contextlib
import os

import poison
import process
import vmm
from cases_postcopy import DIRTIER, HOT, MEMORY, SlowLink, both_interrupted, check, in_postcopy, migration, passes, passes_on

INCOMING = ("--incoming", "tcp:127.0.0.1:0")
HOT_PAGES = range(16 << 20, 80 << 20, poison.PAGE)
HOLD = HOT_PAGES.start - poison.PAGE  # tests/guests/dirtier.c


def missing_page(ram: int) -> int:
    """The guest writes its pages in order, so it does not yet wait for a page whose predecessor is missing too."""
    holes = {address for address in HOT_PAGES if os.lseek(ram, address, os.SEEK_DATA) != address}
    return max(address for address in holes if address - poison.PAGE in holes)


def test_postcopy_a_poisoned_page_ends_the_guest_only_when_it_is_used() -> None:
    with concurrent.futures.ThreadPoolExecutor() as pool, vmm.Machines() as machines, contextlib.ExitStack() as stack:
        first = machines.start("first", cmdline=HOT + " hold=1", memory=MEMORY, kernel=DIRTIER)
        source, target, last = (machines.start(name, *INCOMING, memory=MEMORY) for name in ("source", "target", "last"))
        passes_on(first, 1)
        first.control("migrate", source.status()["incoming_uri"], "--max-downtime", "10000")
        link = SlowLink(target.status()["incoming_uri"], 10 << 20)
        mover = pool.submit(source.control, "migrate", link.uri, "--streams", "1", "--compress", "never", "--post-copy", "now")
        in_postcopy(source, target)
        link.cut()
        both_interrupted(source, target)
        ram = poison.borrow(stack, target.status()["pid"], "guest-ram")
        if ram < 0 or not poison.poison(source.status()["pid"], missing_page(ram)):
            print("skip: it needs root and UFFDIO_POISON")
            return
        os.pwrite(ram, b"\1", HOLD)
        link.mend()
        mover.result()
        target.wait_for(lambda: migration(target).get("status") == "completed", 30, "the end of post-copy")

        for command in (("migrate", last.status()["incoming_uri"]), ("snapshot", os.path.join(machines.folder.name, "snapshot"))):
            answer = str(target.control(*command, check=False))
            check("memory is unreadable" in answer, f"{command[0]} says {answer}")
        status = target.status()
        check(status["state"] == "running" and status["memory_poisoned"], f"the target says {status}")

        os.pwrite(ram, b"\0", HOLD)
        check(target.process.wait(timeout=30 * process.SLOWER) == 1, "the VMM reports no failure")
        check("memory is unreadable" in target.log().splitlines()[-1], f"it does not say why: {target.log()}")
        passes(target)  # fails if the guest has read wrong data
