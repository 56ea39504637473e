# SPDX-License-Identifier: Apache-2.0
"""Guest I/O and moves on each kind of pool, against QEMU and qemu-img on the same storage, in one emulated host.

A paused VM keeps the disks open, and droverd is stopped. On NFS, the peers use a qcow2 file on the same mount; elsewhere, the same
devices. A move is timed as its copy from or to the pool `main`, without the creation of its target."""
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

DATA_MIB = 64
POOLS = ("nas", "ceph", "main")
SPARSE_GIB = 16  # of a second disk with the same data
KINDS = {
    "read_4k_us": {"count": 500, "random": 1, "depth": 8},
    "write_4k_us": {"count": 400, "random": 1, "depth": 8, "write": 1, "sync": 1},
    "commit_4k_us": {"count": 200, "random": 1, "write": 1, "flush": 1},
    "read_256k_us": {"count": 40, "bytes": 262144, "depth": 4},
    "write_256k_us": {"count": 40, "bytes": 262144, "depth": 4, "write": 1, "sync": 1},
}
STANDBY = "/opt/drover/bin/drover-standby"
IO_GOAL, MOVE_GOAL = 1.1, 1 / 0.8
MEMORY_MIB = 64  # the copy runs within this limit
QEMU = ("/opt/qemu/ld.so --library-path /opt/qemu /opt/qemu/qemu -L /opt/qemu -nodefaults -no-user-config -display none -M q35 -accel kvm "
        "-cpu host -m 64M -serial stdio -object iothread,id=io " + " ".join(block.QEMU_DEVICES["virtio"]))
PREPARE = f"""set -e; mkdir /opt/qemu /dev/bench; tar -C /opt/qemu -xf /tmp/qemu.tar; rm /tmp/qemu.tar
mkdir /sys/fs/cgroup/bench; echo +memory > /sys/fs/cgroup/cgroup.subtree_control; echo {MEMORY_MIB}M > /sys/fs/cgroup/bench/memory.max
mkfifo /run/agent"""
POOL_WORDS = {"ceph": "basename /run/drover-ceph-*.key .key | sed s/drover-//", "nas": "echo nfs-$(basename /run/drover-nfs/*/)"}
Figures = dict[str, float]


class Bench:
    """Its disks are `home` and `sink` in the pool main, and POOL and POOL-sparse in each pool."""

    def __init__(self, s: Scenario, pools: list[str]) -> None:
        self.host = s.lab.hosts[0]
        archive = os.path.join(s.lab.run.disks, "qemu.tar")
        net.qemu_archive(archive)
        self.host.put(archive, "/tmp/qemu.tar")
        self.host.run(PREPARE)
        sizes = {"home": f"{DATA_MIB}M", "sink": f"{SPARSE_GIB}G"}
        for pool in pools:
            sizes |= {pool: f"{DATA_MIB}M,pool={pool}", f"{pool}-sparse": f"{SPARSE_GIB}G,pool={pool}"}
        s.cluster.ask("vm", "create", "holder", "--memory", "64M", "--cpus", "1", "--kernel", GUEST, "--cmdline", "count=1",
                      *(word for size in sizes.values() for word in ("--disk", f"{size},ro")), timeout=300)
        s.cluster.ask("vm", "pause", "holder")
        self.uids = {name: s.cluster.read(f"/disks/{disk['disk']}")["uid"] for name, disk in zip(sizes, s.cluster.vm("holder")["spec"]["disks"])}
        self.words = {pool: self.host.run(command).out.strip() for pool, command in POOL_WORDS.items() if pool in pools}
        self.image = self.host.run("echo /run/drover-nfs/*/").out.strip() + "peer.qcow2"

    def fill(self, pools: list[str]) -> None:
        self.host.run("systemctl stop droverd")  # its probes would take the only CPU from whichever contender runs
        # The holder's locks are on the original nodes.
        self.host.run("cp -RL " + " ".join(f"/dev/mapper/drover-{uid}" for uid in self.uids.values()) + " /dev/bench/")
        self.host.run(f"qemu-io -n -f raw -c 'write -P 7 0 {DATA_MIB}M' {self.device('home')}", timeout=300)
        if "nas" in pools:
            self.host.run(f"qemu-img create -f qcow2 {self.image} {DATA_MIB}M")
        for pool in pools:
            self.move("home", f"{pool}-sparse")

    def device(self, name: str) -> str:
        return f"/dev/bench/drover-{self.uids[name]}"

    def peer_disk(self, name: str) -> tuple[str, str]:
        return (self.image, "qcow2") if name == "nas" else (self.device(name), "raw")

    def timed(self, target: str, command: str) -> float:
        self.host.run(f"qemu-io -n -d unmap -c 'write -z -u 0 {DATA_MIB}M' {target}" if target == self.image else
                      f"blkdiscard -f -l {DATA_MIB}M {target}", timeout=300)
        began = time.monotonic()
        self.host.run(command, timeout=300)
        return time.monotonic() - began

    def move(self, source: str, target: str) -> float:
        word = self.words.get(source.partition("-")[0], "")
        return self.timed(self.device(target), "echo $$ > /sys/fs/cgroup/bench/cgroup.procs; exec 3<>/run/agent; printf x >&3; exec "
                          f"{STANDBY} pool-copy {self.device(source)} raw {self.device(target)} '{word}' {self.uids[source]} disk '' 1")

    def convert(self, source: str, target: str) -> float:
        (old, old_format), (new, new_format) = self.peer_disk(source), self.peer_disk(target)
        return self.timed(new, f"qemu-img convert -n -W --target-is-zero -t none -T none -f {old_format} {old} -O {new_format} {new}")

    def guest(self, pool: str, command: str) -> Figures:
        if pool == "main":  # `tests/bench/run disk` measures that
            return {}
        vm, said, times = self.host.spawn(f"echo $$ > /run/guest.pid; exec {command}"), b"", list[float]()
        for _, data in vm.chunks(60):
            said += data.replace(b"\r", b"")
            times += [time.monotonic()] * (said.count(b"begin\n") + said.count(b"end\n") - len(times))
            if len(times) == 2 * len(KINDS):
                break
        else:
            raise paths.LabError(f"the guest did not finish: {command}: {said!r}")
        self.host.run("drover-vmm control /run/bench.control quit" if command.startswith("drover") else "kill $(cat /run/guest.pid)")
        vm.wait(60)
        return {f"{pool}_{name}": 1e6 * (end - begin) / kind["count"] for (name, kind), begin, end in zip(KINDS.items(), times[::2], times[1::2])}

    def ours(self, pool: str) -> Figures:
        return {f"to_{pool}_s": self.move("home", pool), f"from_{pool}_s": self.move(pool, "sink")} | self.guest(
            pool, f"drover-vmm --name bench --memory 64M --cpus 1 --kernel {GUEST} --cmdline '{block.arguments(KINDS, DATA_MIB)}' "
                  f"--control /run/bench.control --disk {self.device(pool)},format=raw")

    def theirs(self, pool: str) -> Figures:
        path, form = self.peer_disk(pool)
        return {f"to_{pool}_s": self.convert("home", pool), f"from_{pool}_s": self.convert(pool, "sink")} | self.guest(
            pool, f"{QEMU} -kernel {GUEST} -append '{block.arguments(KINDS, DATA_MIB)}' "
                  f"-drive file={path},format={form},if=none,id=d,cache=none,aio=io_uring")

    def race(self, pool: str, runs: int, say: Callable[[str], None]) -> dict[str, Any]:
        table = compare.interleave({compare.DROVER: functools.partial(self.ours, pool), "peer": functools.partial(self.theirs, pool),
                                    "sparse": lambda: {"move_s": self.move(f"{pool}-sparse", "sink")}}, runs, say, warm_up=False)
        return {**compare.ratios(table), f"sparse_{pool}_s": compare.triple(table["sparse"]["move_s"], table[compare.DROVER][f"from_{pool}_s"])}


def measure(pools: list[str], runs: int, say: Callable[[str], None]) -> dict[str, Any]:
    with cluster.Lab(hosts=1) as lab, contextlib.ExitStack() as servers:
        lab.start()
        s = Scenario("pools", lab, drover.Cluster(lab), say)
        s.cluster.form()
        s.cluster.wait_nodes_up()
        s.cluster.ask("cluster", "set", "disk-promise", "1000")
        s.cluster.ask("storage", "add", lab.hosts[0].name, *(f"/dev/disk/by-id/virtio-shared{number}" for number in range(3)))
        if "ceph" in pools:
            ceph.install_libraries(s)
            ceph.add_pool(s, servers.enter_context(ceph.Server(lab.run.disks)))
        if "nas" in pools:
            nfs.add_pool(s, servers.enter_context(nfs.Ganesha(lab.run.disks)).source)
        bench = Bench(s, pools)
        bench.fill(pools)
        result = {name: figure for pool in pools for name, figure in bench.race(pool, runs, say).items()}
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
    goals = {name: MOVE_GOAL if name.endswith("_s") else IO_GOAL for name in figures}
    result: dict[str, Any] = compare.judge({"runs": runs, **figures}, f"to_{pools[0]}_s", goals, say)
    return result
