# SPDX-License-Identifier: Apache-2.0
"""BusyBox containers, from the start of the first process until init prints to its console: drover-container beside crun by hand.

Both get the same disk image, namespaces, mounts and a seccomp filter. By hand, the image is mounted through a loop device first.
"crun, mounted" leaves that step out. Memory is the Pss of all processes, the container's included. The times through the cluster come
from the scenario container-images. DROVER_BENCH_CLUSTER=0 leaves them out."""
from __future__ import annotations

import contextlib
import json
import os
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from typing import Any

import compare

TESTS = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
sys.path.insert(0, f"{TESTS}/container")
import harness  # noqa: E402

GOAL = 1.2
COUNTS = (1, 100)
READY = b"ready"
FIRST_ID = 3000000
MOUNTS = (("/proc", "proc"), ("/sys", "sysfs"), ("/sys/fs/cgroup", "cgroup2"), ("/dev", "tmpfs"), ("/dev/pts", "devpts"), ("/dev/shm", "tmpfs"),
          ("/dev/mqueue", "mqueue"))
# A context that yields the first process and the seconds until its container was ready.
Starter = Callable[[str], contextlib.AbstractContextManager[tuple[int, float]]]


def read_until_ready(read: Callable[[int], bytes]) -> None:
    said = b""
    while READY not in said:
        data = read(4096)
        assert data, f"the container has ended: {said!r}"
        said += data


@contextlib.contextmanager
def drover(disk: str) -> Iterator[tuple[int, float]]:
    began = time.monotonic()
    with harness.Container(f"{disk}.run", [disk]) as container:
        harness.wait_until(container.listens, "its sockets", 0.0005)
        with harness.connect(f"{container.directory}/serial.sock") as console:
            read_until_ready(console.recv)
        yield container.process.pid, time.monotonic() - began
    shutil.rmtree(container.directory)


def runtime_config(root: str) -> dict[str, Any]:
    ids = [{"containerID": 0, "hostID": FIRST_ID, "size": 65536}]
    return {"ociVersion": "1.0.2", "root": {"path": root}, "hostname": "bench",
            "process": {"user": {"uid": 0, "gid": 0}, "args": ["/bin/sh", "/etc/start"], "cwd": "/"},
            "mounts": [{"destination": path, "type": kind, "source": kind, "options": ["nosuid"]} for path, kind in MOUNTS],
            "linux": {"namespaces": [{"type": kind} for kind in ("user", "network", "pid", "ipc", "uts", "mount", "cgroup")],
                      "uidMappings": ids, "gidMappings": ids,
                      "seccomp": {"defaultAction": "SCMP_ACT_ALLOW", "architectures": ["SCMP_ARCH_X86_64", "SCMP_ARCH_X86"],
                                  "syscalls": [{"names": ["bpf", "keyctl", "init_module", "kexec_load"], "action": "SCMP_ACT_ERRNO"}]}}}


@contextlib.contextmanager
def by_hand(disk: str, mounted: bool = False) -> Iterator[tuple[int, float]]:
    root, name = f"{disk}.root", os.path.basename(disk)
    crun, mount = f"crun --root {disk}.state --cgroup-manager disabled", f"mount -o loop {disk} {root}"
    os.mkdir(root)
    with open(f"{disk}.json", "w", encoding="ascii") as file:
        json.dump(runtime_config(root), file)
    if mounted:
        subprocess.run(mount.split(), check=True)
    began = time.monotonic()
    with subprocess.Popen(["sh", "-c", f"{':' if mounted else mount} && exec {crun} run --config {disk}.json {name}"],
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:  # crun would change the owner of /dev/null
        try:
            assert process.stdout is not None
            output = process.stdout.fileno()
            read_until_ready(lambda size: os.read(output, size))
            yield process.pid, time.monotonic() - began
        finally:
            subprocess.run([*crun.split(), "kill", name, "KILL"], check=False)
            process.wait()
            subprocess.run(["umount", root], check=True)
            os.rmdir(root)


def pss_kib(pid: int) -> int:
    with open(f"/proc/{pid}/smaps_rollup", encoding="ascii") as rollup:
        return sum(int(line.split()[1]) for line in rollup if line.startswith("Pss:"))


def measure(start: Starter, disks: list[str]) -> dict[str, float]:
    """Starts one after the other, and keeps all running."""
    with contextlib.ExitStack() as running:
        started = [running.enter_context(start(disk)) for disk in disks]
        time.sleep(0.2)  # for helper processes to exit
        kib = sum(pss_kib(member) for pid, _ in started for member in compare.family(pid))
    return {"start_ms": statistics.median(seconds for _, seconds in started) * 1000, "memory_mib": kib / 1024 / len(disks)}


def disks_prepare(directory: str) -> list[str]:
    files = {"etc/start": f"echo {READY.decode()}; exec sleep 100000\n", "etc/inittab": "::once:/bin/sh /etc/start\n", "proc/.keep": "", "sys/.keep": "",
             "dev/.keep": ""}
    first = harness.make_disk(f"{directory}/disk0", harness.busybox_archive(f"{directory}/root.tar", files))
    with drover(first):  # the first boot writes the host name and other settings
        pass
    for number in range(1, max(COUNTS)):
        subprocess.run(["cp", "--sparse=always", first, f"{directory}/disk{number}"], check=True)
    os.sync()
    return [f"{directory}/disk{number}" for number in range(max(COUNTS))]


def through_cluster() -> dict[str, float]:
    done = subprocess.run([f"{TESTS}/lab/run", "container-images"], stdout=subprocess.PIPE, text=True, check=False)
    figures = json.loads(done.stdout.splitlines()[-1])
    assert figures["passed"], figures
    return {name: figures[name] for name in ("saved_create_s", "start_s", "stop_s", "migrate_s")}


def run(runs: int, say: Callable[[str], None]) -> dict[str, Any]:
    if reason := harness.missing():
        say(f"skipped: {reason}")
        return {"skipped": reason}
    harness.isolate()
    result: dict[str, Any] = {}
    starters: dict[str, Starter] = {compare.DROVER: drover, "crun": by_hand, "crun, mounted": lambda disk: by_hand(disk, mounted=True)}
    with tempfile.TemporaryDirectory(prefix="drover-bench-", dir="/var/tmp") as directory:
        os.chmod(directory, 0o711)  # crun enters it as the container's root user
        disks = disks_prepare(directory)
        for count in COUNTS:
            say(f"{count} at once:")
            contenders = {name: lambda start=start, count=count: measure(start, disks[:count]) for name, start in starters.items()}
            table = compare.interleave(contenders, runs, say)
            for figure, value in table[compare.DROVER].items():
                result[f"{figure}_{count}"] = compare.triple(value, table["crun"][figure])
            result[f"start_ms_{count}_mounted"] = compare.triple(table[compare.DROVER]["start_ms"], table["crun, mounted"]["start_ms"])
    if os.environ.get("DROVER_BENCH_CLUSTER") != "0":
        result["cluster"] = through_cluster()
        say(f"through the cluster: {result['cluster']}")
    return dict(compare.judge(result, "start_ms_1", {f"start_ms_{count}": GOAL for count in COUNTS}, say))
