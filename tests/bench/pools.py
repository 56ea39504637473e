# SPDX-License-Identifier: Apache-2.0
"""Guest I/O and moves on each kind of pool, against QEMU and qemu-img on the same storage, in one emulated host.

A paused VM keeps the disks open. On NFS, the peers use qcow2 files on the same mount; elsewhere, the same devices. Each write of a
guest is followed by a flush. A move is timed as its copy from the pool `main`, without the creation of its target."""
from __future__ import annotations

import contextlib
import functools
import json
import os
import tempfile
import time
from collections.abc import Callable
from typing import Any

import block
import compare
import net
from disk_pair import GUEST
from lab import cluster, drover, paths
from lab.pools import ceph, nfs
from lab.scenario import Scenario, Skipped

POOLS = ("main", "ceph", "nas")
DATA_MIB, SMALL, LARGE = block.SPAN_MIB, "256M", "4G"
KINDS = {
    "read_4k_us": {"count": 600, "random": 1, "depth": 8},
    "commit_4k_us": {"count": 200, "random": 1, "write": 1, "flush": 1},
    "read_256k_us": {"count": 100, "bytes": 262144, "depth": 4},
}
IO_GOAL, MOVE_GOAL, SPARSE_GOAL = 1.1, 1 / 0.8, 1.25
MEMORY_MIB = 64  # the copy runs within this limit
QEMU = ("/opt/qemu/ld.so --library-path /opt/qemu /opt/qemu/qemu -L /opt/qemu -nodefaults -no-user-config -display none -M q35 -accel kvm "
        "-cpu host -m 64M -serial stdio -object iothread,id=io " + " ".join(block.QEMU_DEVICES["virtio"]))
PREPARE = f"""set -e; mkdir /opt/qemu /dev/bench; tar -C /opt/qemu -xf /tmp/qemu.tar; rm /tmp/qemu.tar
mkdir /sys/fs/cgroup/bench; echo +memory > /sys/fs/cgroup/cgroup.subtree_control; echo {MEMORY_MIB}M > /sys/fs/cgroup/bench/memory.max
mkfifo /run/agent"""


class Bench:
    def __init__(self, s: Scenario, pools: list[str]) -> None:
        self.host = s.lab.hosts[0]
        archive = os.path.join(s.lab.run.disks, "qemu.tar")
        net.qemu_archive(archive)
        self.host.put(archive, "/tmp/qemu.tar")
        self.host.run(PREPARE)
        sizes = {"small": SMALL, "large": LARGE} | {pool: f"{LARGE},pool={pool}" for pool in pools}
        s.cluster.ask("vm", "create", "holder", "--memory", "64M", "--cpus", "1", "--kernel", GUEST, "--cmdline", "count=1",
                      *(word for size in sizes.values() for word in ("--disk", f"{size},ro")), timeout=300)
        s.cluster.ask("vm", "pause", "holder")
        self.uids = {name: s.cluster.read(f"/disks/{disk['disk']}")["uid"] for name, disk in zip(sizes, s.cluster.vm("holder")["spec"]["disks"])}
        # The holder's locks are on the original nodes.
        self.host.run("cp -RL " + " ".join(f"/dev/mapper/drover-{uid}" for uid in self.uids.values()) + " /dev/bench/")
        for name in ("small", "large"):
            self.host.run(f"yes | dd of={self.device(name)} bs=1M count={DATA_MIB} iflag=fullblock oflag=direct", timeout=300)
        self.image = self.host.run("echo /run/drover-nfs/*/drover-*/").out.strip() + "../peer.qcow2"

    def device(self, name: str) -> str:
        return f"/dev/bench/drover-{self.uids[name]}"

    def timed(self, clear: str, command: str) -> float:
        self.host.run(clear, timeout=300)
        began = time.monotonic()
        self.host.run(command, timeout=300)
        return time.monotonic() - began

    def discard(self, pool: str) -> str:
        return f"blkdiscard -f -l {DATA_MIB}M {self.device(pool)}"

    def move(self, source: str, pool: str) -> float:
        return self.timed(self.discard(pool), "echo $$ > /sys/fs/cgroup/bench/cgroup.procs; exec 3<>/run/agent; printf x >&3; "
                          f"exec drover-standby pool-copy {self.device(source)} raw {self.device(pool)} '' {self.uids[source]} disk '' 1")

    def guest(self, pool: str, command: str) -> dict[str, float]:
        vm, said, times = self.host.spawn(f"echo $$ > /run/guest.pid; exec {command}"), b"", list[float]()
        for _, data in vm.chunks(600):
            said += data.replace(b"\r", b"")
            times += [time.monotonic()] * (said.count(b"begin\n") + said.count(b"end\n") - len(times))
            if len(times) == 2 * len(KINDS):
                break
        else:
            raise paths.LabError(f"the guest did not finish: {command}: {said!r}")
        self.host.run("kill $(cat /run/guest.pid)")
        vm.wait(60)
        return {f"{pool}_{name}": 1e6 * (end - begin) / kind["count"] for (name, kind), begin, end in zip(KINDS.items(), times[::2], times[1::2])}

    def ours(self, pool: str) -> dict[str, float]:
        return {f"{pool}_move_s": self.move("small", pool)} | self.guest(
            pool, f"drover-vmm --name bench --memory 64M --cpus 1 --kernel {GUEST} --cmdline '{block.arguments(KINDS)}' "
                  f"--control /run/bench.control --disk {self.device(pool)},format=raw")

    def theirs(self, pool: str) -> dict[str, float]:
        target, form = (self.image, "qcow2") if pool == "nas" else (self.device(pool), "raw")
        source = f"driver=raw,size={DATA_MIB << 20},file.driver=host_device,file.filename={self.device('small')}"
        seconds = self.timed(f"qemu-img create -q -f qcow2 {target} {LARGE}" if pool == "nas" else self.discard(pool),
                             f"qemu-img convert -n -W --target-is-zero -t none -T none --image-opts {source} -O {form} {target}")
        return {f"{pool}_move_s": seconds} | self.guest(
            pool, f"{QEMU} -kernel {GUEST} -append '{block.arguments(KINDS)}' -drive file={target},format={form},if=none,id=d,cache=none,aio=io_uring")


def measure(pools: list[str], runs: int, say: Callable[[str], None]) -> dict[str, Any]:
    with cluster.Lab(hosts=1) as lab, contextlib.ExitStack() as servers:
        lab.start()
        s = Scenario("pools", lab, drover.Cluster(lab), say)
        s.cluster.form()
        s.cluster.wait_nodes_up()
        s.cluster.ask("cluster", "set", "disk-promise", "1000")
        if "ceph" in pools:
            ceph.install_libraries(s)
            ceph.add_pool(s, servers.enter_context(ceph.Server(lab.run.disks)))
        if "nas" in pools:
            nfs.add_pool(s, servers.enter_context(nfs.Ganesha(lab.run.disks)).source)
        bench = Bench(s, pools)
        # The same data in a disk of 16 times the size.
        races = [(lambda: {"sparse_move_s": bench.move("large", pools[0])}, lambda: {"sparse_move_s": bench.move("small", pools[0])}),
                 *((functools.partial(bench.ours, pool), functools.partial(bench.theirs, pool)) for pool in pools)]
        result: dict[str, Any] = {}
        for ours, theirs in races:
            result |= compare.ratios(compare.interleave({compare.DROVER: ours, "peer": theirs}, runs, say, warm_up=runs > 1))
    return result


def run(runs: int, say: Callable[[str], None]) -> dict[str, Any]:
    pools = [pool for pool in POOLS if pool in compare.selected_cases(list(POOLS))]
    try:
        for module in (module for pool, module in (("ceph", ceph), ("nas", nfs)) if pool in pools):
            module.before()
    except Skipped as reason:
        say(f"skipped: {reason}")
        return {"skipped": str(reason)}

    def body(_detach: object) -> int:
        with open(target.name, "w", encoding="ascii") as file:
            json.dump(measure(pools, runs, say), file)
        return 0

    with tempfile.NamedTemporaryFile() as target:
        if cluster.run(body) != 0:
            return {"whole": False}
        figures = json.load(target)
    goals = {name: MOVE_GOAL if name.endswith("_move_s") else IO_GOAL for name in figures} | {"sparse_move_s": SPARSE_GOAL}
    result: dict[str, Any] = compare.judge({"runs": runs, **figures}, f"{pools[0]}_move_s", goals, say)
    return result
