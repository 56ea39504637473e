# SPDX-License-Identifier: Apache-2.0
"""The engine of replicated disks on two hosts, without a cluster: copies are equal after power cuts of either host, after a disk
that gives errors, and after growth; writes stand for a short time only."""
from __future__ import annotations

import contextlib
import json
import os
import threading
import time
from typing import TYPE_CHECKING, Any

from lab import paths, settings

if TYPE_CHECKING:
    from lab.host import Host
    from lab.scenario import Scenario

COVERS = ("storage", "node-agent/storage")
CLUSTER = False
FRESH = SPOILS = True  # it creates both pools itself, one of them on a shared disk
UID, SIZE = "00000000000000aa", 128 << 20
TOOL, FOLDER = "/run/disk_tool", "/var/lib/drover/disks"
DEVICE = f"/dev/mapper/drover-{UID}"
BELOW = "/dev/disk/by-id/virtio-shared0"  # of the first host, with a layer that can be broken
STANDS_S = 2.0 if paths.accelerated() else 6.0  # writes, at most, when the other host loses its power

Seen = dict[str, Any]


class Copy:
    """One host's copy."""

    def __init__(self, s: Scenario, host: Host, peer: Host) -> None:
        self.s, self.host, self.peer = s, host, peer

    def bring_tool(self) -> None:
        self.host.put(os.path.join(paths.build_dir(), "tests", "lab", "disk_tool"), TOOL)

    def tool(self, *words: str, fails: bool = False) -> Seen:
        done = self.host.run([TOOL, FOLDER, *words], timeout=120, check=False)
        said: Seen = json.loads(done.out.splitlines()[-1]) if done.out else {"text": done.err}
        self.s.check((done.status != 0) == fails, f"{self.host.name}: {' '.join(words)}: {said}")
        return said

    def order(self, order: str, *options: str, fails: bool = False) -> Seen:
        return self.tool(order, UID, "slot=3", *options, fails=fails)

    def come_back(self) -> Seen:
        """After its power was cut."""
        self.host.power_on()
        self.host.wait_ready()
        self.bring_tool()
        return self.order("attach")

    def connect(self, *options: str) -> None:
        self.order("connect", f"own={self.host.address}", f"peer={self.peer.address}", "secret=5ec4e7", *options)

    def wait(self, what: str, **wanted: Any) -> Seen:
        end = time.monotonic() + 60 * settings.slack()
        while True:
            seen = self.tool("seen", UID)
            if all(seen[name] == value for name, value in wanted.items()):
                return seen
            self.s.check(time.monotonic() < end, f"{self.host.name}: {what}: {seen}")

    def digest(self) -> str:
        command = f"dd if={DEVICE}-data bs=1M count={SIZE >> 20} iflag=direct 2>/dev/null | md5sum"
        return str(self.host.run(command, timeout=120).out)

    def digest_parts(self) -> list[str]:
        """Of each MiB: tells where copies differ."""
        command = f"dd if={DEVICE}-data bs=1M count=1 iflag=direct skip=$n 2>/dev/null | md5sum"
        return str(self.host.run(f"for n in $(seq 0 {(SIZE >> 20) - 1}); do {command}; done", timeout=300).out).split("\n")


def write_during(writer: Copy, seconds: int, fault: Any) -> float:
    """For how long a write stood at most while this happened to the other host."""
    keeper = writer.host.spawn([TOOL, FOLDER, "keep", UID, "slot=3"])
    job = writer.host.spawn([TOOL, FOLDER, "write", DEVICE, str(seconds)])
    timer = threading.Timer(1.5, fault)
    timer.start()
    said = b"".join(data for _, data in job.chunks(seconds * 4 + 60))
    timer.join()
    keeper.kill()
    writer.s.check(job.status == 0, f"{writer.host.name}: a write fails: {said!r}")
    return float(json.loads(said)["longest_ms"]) / 1000


def check_equal(s: Scenario, one: Copy, other: Copy, when: str) -> None:
    one.wait(f"not connected {when}", link="connected", own="whole", other="whole", behind=0)
    if one.digest() != other.digest():
        parts = [n for n, (a, b) in enumerate(zip(one.digest_parts(), other.digest_parts())) if a != b]
        s.check_safety(False, f"the copies differ {when}, in these of their MiB: {parts}")


def make_pools(s: Scenario, first: Copy, second: Copy) -> None:
    """One on a device; the other makes its own, in a file."""
    host = first.host
    host.run(f"modprobe dm_mod; mkfs.ext4 -q -L data {BELOW} 20000")
    refused = first.tool("pool-add", BELOW, fails=True)
    s.check("ext4" in refused["text"], f"data are no reason: {refused}")
    host.run(f"wipefs -qa {BELOW}")
    lay_below(host, "create", False)
    first.tool("pool-add", "/dev/mapper/below")
    began = time.monotonic()
    for copy in (first, second):
        copy.order("make", f"size={SIZE}")
    s.figure("make_both_s", time.monotonic() - began)


def lay_below(host: Host, action: str, broken: bool) -> None:
    """A layer whose first half may give errors, where the volumes' data are; LVM's own at its very beginning stays. It begins
    late on the device, so that LVM sees its label once."""
    late = 2048
    size = int(host.run(f"blockdev --getsz {BELOW}").out) - late
    start, end = 34816, size // 2
    bad = "error" if broken else f"linear {BELOW} {late + start}"
    table = f"0 {start} linear {BELOW} {late}\n{start} {end - start} {bad}\n{end} {size - end} linear {BELOW} {late + end}\n"
    host.run(f"DM_DISABLE_UDEV=1 dmsetup {action} below", stdin=table.encode())


def break_disk(host: Host, broken: bool) -> None:
    lay_below(host, "load", broken)
    host.run("export DM_DISABLE_UDEV=1; dmsetup suspend --noflush below; dmsetup resume below")


def part_under_flushes(s: Scenario, writer: Copy, other: Copy) -> None:
    """As when a copy is recorded as behind: both hosts end the link, and the other one hears of it first."""
    writer.order("promote", f"size={2 * SIZE}")
    for _ in range(3):
        flushes = writer.host.spawn(f"echo begun; exec {TOOL} {FOLDER} flushes {DEVICE} 6")
        next(flushes.chunks(60))
        leaves = other.host.spawn([TOOL, FOLDER, "disconnect", UID, "slot=3", "expendable"])
        time.sleep(1.5)
        writer.order("disconnect")
        writer.order("resume")
        leaves.wait(60)
        with contextlib.suppress(paths.LabError):
            flushes.wait(40)
        s.check(flushes.status == 0, "a flush hangs, or fails")
        for copy in (writer, other):
            copy.connect()
        writer.wait("they don't meet again", link="connected", own="whole", other="whole")


def lose_new_volume(s: Scenario, copy: Copy) -> None:
    """As after a power cut in the middle of lvcreate: LVM has it, and the pool does not."""
    copy.order("make", f"size={SIZE}")
    copy.order("detach")
    copy.host.run(f"export DM_DISABLE_UDEV=1; id=$(dmsetup table drover-drover--{UID} | cut -d' ' -f5) && dmsetup remove drover-drover--{UID} && "
                  f'dmsetup message drover-pool-tpool 0 "delete $id" && : > {FOLDER}/drover-{UID}.half-made')
    s.check(not copy.tool("seen", UID)["found"], "a volume without data is still there")
    copy.order("make", f"size={SIZE}")
    copy.order("attach")
    copy.order("remove")


def run(s: Scenario) -> None:
    first, second = (Copy(s, *pair) for pair in (s.lab.hosts[:2], s.lab.hosts[1::-1]))
    for copy in (first, second):
        copy.bring_tool()
    make_pools(s, first, second)
    for copy in (first, second):
        copy.order("attach")
        copy.connect()
    first.wait("the two don't meet", link="connected")
    s.figure("first_ms", first.order("first")["ms"])
    second.wait("new copies are not equal", own="whole", other="whole")
    s.figure("promote_ms", first.order("promote", f"size={SIZE}")["ms"])
    s.figure("flush_ms", first.order("flush")["ms"])

    s.say("the other host loses its power")
    stood = write_during(first, 6, second.host.power_cut)
    s.figure("power_cut_stands_s", stood)
    s.check(stood < STANDS_S * settings.slack(), f"writes stood {stood} s")
    seen = second.come_back()
    s.check(seen["own"] == "whole" and not seen["primary"], f"after a power cut: {seen}")
    second.connect()
    check_equal(s, first, second, "after the power cut of the other host")

    s.say("both write, as while a VM migrates")
    for copy in (first, second):
        copy.connect("two")
    second.order("promote", f"size={SIZE}")
    holder = first.host.spawn(f"exec 3<>{DEVICE}; echo open; exec sleep 1000")
    next(holder.chunks(60))
    seen = first.order("demote", fails=True)
    s.check(seen["held"] and "open" in seen["text"], f"a disk in use is taken away: {seen}")
    holder.kill()
    holder.wait(60)
    first.order("demote")
    for copy in (first, second):
        copy.connect()

    s.say("it grows")
    first.order("grow", f"size={2 * SIZE}")
    seen = second.order("grow", f"size={2 * SIZE}")
    s.check(seen["size"] == 2 * SIZE, f"it did not grow: {seen}")
    s.figure("grow_ms", seen["ms"])

    s.say("a disk of the first host gives errors")
    stood = write_during(second, 8, lambda: break_disk(first.host, True))
    s.figure("broken_disk_stands_s", stood)
    s.check(not second.tool("seen", UID)["suspended"], "writes don't go on")
    break_disk(first.host, False)
    keeper = first.host.spawn([TOOL, FOLDER, "keep", UID, "slot=3"])  # an engine that tries the disk again
    check_equal(s, second, first, "after one disk gave errors")
    keeper.kill()

    s.say("the host that writes loses its power")
    second.host.spawn([TOOL, FOLDER, "write", DEVICE, "60"])
    time.sleep(1)
    second.host.power_cut()
    began = time.monotonic()
    first.order("disconnect")
    first.order("promote", "alone", f"size={2 * SIZE}")
    first.host.run([TOOL, FOLDER, "write", DEVICE, "1"])
    s.figure("takeover_s", time.monotonic() - began - 1)
    second.come_back()
    for copy in (first, second):
        copy.connect()
    check_equal(s, first, second, "after the power cut of the host that wrote")

    s.say("both lose their power while both may write")
    for copy in (first, second):
        copy.connect("two")
    second.order("promote")
    first.host.run([TOOL, FOLDER, "write", DEVICE, "1"])
    for copy in (first, second):
        copy.host.power_cut()
    for copy in (first, second):
        copy.host.power_on()
    first.host.wait_ready()
    lay_below(first.host, "create", False)
    for copy in (first, second):
        copy.come_back()
    wanted = first.digest()
    first.connect("leads")
    second.connect("discard")
    check_equal(s, first, second, "after the power cut of both")
    s.check_safety(first.digest() == wanted, "the wrong copy was filled")

    s.say("the link is ended while flushes are under way")
    part_under_flushes(s, first, second)

    for copy in (first, second):
        copy.order("remove")
        s.check(not copy.tool("seen", UID)["found"], "a removed disk is still there")

    s.say("a new volume is lost in a power cut")
    lose_new_volume(s, second)
    s.check_no_resets()
