# SPDX-License-Identifier: Apache-2.0
"""No ping is lost while a VM migrates. Each of its NICs gets 50 a second: the default one, vhost with several queues, an e1000e,
and a VLAN trunk without vhost. Every fourth migration uses post-copy. The guest is tiny, because emulated hosts copy slowly."""
from __future__ import annotations

import contextlib
import os
import time
from typing import TYPE_CHECKING

from lab import drover, net, paths, pings

if TYPE_CHECKING:
    from lab.scenario import Scenario

COVERS = ("vmm/virtio/net", "migration")
MOVES = int(os.environ.get("DROVER_LAB_MOVES", "20"))
NAME, KERNEL, PER_SECOND = "responder", "/run/responder.elf", 50
NICS = {pings.Path("default", "52:54:00:77:02:01"): "",
        pings.Path("multiqueue", "52:54:00:77:02:02"): ",vhost=on,queues=3",
        pings.Path("e1000e", "52:54:00:77:02:03"): ",model=e1000e",
        pings.Path("trunk", "52:54:00:77:02:04", vlan=30): ",vhost=off,queues=1"}


def migrate(s: Scenario, pinger: pings.Pinger, number: int) -> tuple[int, int]:
    """Returns how many pings were lost, and how many frames forwarded."""
    source = s.cluster.vm_host(NAME)
    target = next(host for host in s.lab.hosts if host is not source)
    postcopy = "now" if number % 4 == 0 else "never"
    pinger.announced.clear()
    result = drover.command(source, "vm", "migrate", NAME, "--to", target.name, "--max-downtime", "5000", "--post-copy", postcopy)["last_migration"]
    time.sleep(1)  # vhost takes over, and the source's taps are deleted
    lost, frames = pinger.lost(10), result["frames"]
    s.say(f"migration {number} of {MOVES}, post-copy {postcopy}: downtime {result['downtime_ms']:.0f} ms, frames {frames}, lost pings {lost or 0}")
    s.check(frames is not None and not frames["ongoing"] and frames["dropped"] == 0, f"the migration ended with the frame counts {frames}")
    s.check(not pinger.unannounced(), f"not announced: {pinger.unannounced()}")
    return sum(lost.values()), frames["forwarded"]


def check_unused_queue(s: Scenario) -> None:
    """Detaching a tap's queue drops its packets, so the target must do that before its guest runs."""
    s.cluster.ask("vm", "pause", NAME)
    source = s.cluster.vm_host(NAME)
    target = next(host for host in s.lab.hosts if host is not source)
    drover.command(source, "vm", "migrate", NAME, "--to", target.name, "--max-downtime", "5000")
    taps = target.run("ip -details link show type tun").out
    s.check("numqueues 2 numdisabled 1" in taps, f"the guest's unused queue is still attached: {taps}")


def run(s: Scenario) -> None:
    for host in s.lab.hosts:
        host.run("modprobe vhost_net")
        host.put(os.path.join(paths.build_dir(), "tests", "guests", "responder.elf"), KERNEL)
    nics = [word for path, options in NICS.items() for word in ("--net", f"bridge=drover0,mac={path.mac}{options}")]
    s.cluster.ask("vm", "create", NAME, "--memory", "64M", "--cpus", "3", "--kernel", KERNEL, *nics)
    with contextlib.closing(pings.Pinger(net.BRIDGE, list(NICS))) as pinger:
        silent = pinger.reach(60)
        s.check(not silent, f"the guest does not answer on {silent}")
        pinger.start(PER_SECOND)
        lost, forwarded = map(sum, zip(*[migrate(s, pinger, number) for number in range(1, MOVES + 1)], strict=True))
    for name, value in {"pings": pinger.rounds * len(NICS), "lost": lost, "forwarded": forwarded, "duplicates": pinger.duplicates()}.items():
        s.figure(name, value)
    workers = s.cluster.vm_host(NAME).run("cat /proc/*/task/*/comm", check=False).out.count("vhost-")
    check_unused_queue(s)
    s.cluster.ask("vm", "kill", NAME)  # it ignores the power button
    s.cluster.wait_vm(NAME, lambda vm: True, 60, state="stopped")
    s.cluster.ask("vm", "delete", NAME)
    s.check(workers >= 3, f"vhost has not taken over after the forwarding: {workers} workers")
    s.check(lost == 0, f"{lost} pings were lost in {MOVES} migrations")
    s.check_no_resets()
