# SPDX-License-Identifier: Apache-2.0
"""Writes that only wait in the queue of a slow, healthy link (32 of 256 KiB at 50 Mbit/s) are replicated once, and the
replica stays in sync."""
from __future__ import annotations

import os

from lab import own_disks, paths, scenario

COVERS = ("vmm/virtio/block", "vmm/storage")
GUEST = "/run/disks.elf"
COUNT, KIB = 120, 256
WRITTEN_KIB = (COUNT + COUNT // 10) * KIB  # the guest warms up first
SPARE_KIB = 64  # for the writes with which droverd flushes a disk
PORT = "$(ls /sys/class/net/drover0/brif | grep ^eth | head -1)"
# Prints what DRBD has sent, once that is all and no longer changes.
SENT = """sent() {{ sed -n 's/.* ns:\\([0-9]*\\) .*/\\1/p' /proc/drbd | tail -1; }}; last=0
while [ "$(sent)" != "$last" ] || [ "$last" -lt {least} ]; do last=$(sent); sleep 3; done; echo $last"""


def run(s: scenario.Scenario) -> None:
    own, peer = s.lab.hosts[:2]
    for host in (own, peer):
        host.put(os.path.join(paths.build_dir(), "tests/guests/disks.elf"), GUEST)
    s.cluster.ask("disk", "create", "slow", "256M", "--on", own.name, "--on", peer.name)
    own_disks.wait(s, "slow", "the replicas are not in sync", lambda disk: [copy["state"] for copy in disk["copies"]] == ["current"] * 2)
    before = int(own.run(SENT.format(least=0)).out)
    after = s.cluster.last_event()
    own.run(f"tc qdisc add dev {PORT} root tbf rate 50mbit burst 128k latency 30ms")
    try:
        s.cluster.ask("vm", "create", "slow", "--memory", "64M", "--kernel", GUEST, "--disk", "slow", "--hosts", own.name,
                      "--cmdline", f"write=1 bytes={KIB << 10} depth=32 count={COUNT} span=64")
        sent = int(own.run(SENT.format(least=before + WRITTEN_KIB), timeout=150).out) - before
    finally:
        own.run(f"tc qdisc del dev {PORT} root")
    s.figure("written_kib", WRITTEN_KIB)
    s.figure("sent_kib", sent)
    s.check(sent <= WRITTEN_KIB + SPARE_KIB, f"the guest wrote {WRITTEN_KIB} KiB, and DRBD sent {sent} KiB")
    s.check("disk.behind" not in [event["kind"] for event in s.cluster.events(after)], "the slow link cost a replica")
    s.cluster.ask("vm", "kill", "slow")
    s.cluster.wait_vm("slow", lambda vm: True, 90, state="stopped")
    s.cluster.ask("vm", "delete", "slow", "--disks")
