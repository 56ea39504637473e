# SPDX-License-Identifier: Apache-2.0
"""Emulated hosts do not boot: they go on from the saved state of one that did.

It is saved while it waits to be told who it is (hostfs/usr/lib/drover-lab/setup), before it mounts the programs under test; its
boot goes on from there in each host, each time that its power comes on. Random numbers, the clock, name, addresses, machine id
and boot id are given to each host then (host.py).

The state is made on first use and kept in the cache, by the hash of what it depends on. Hosts with real virtualization boot: that
takes them a few seconds."""
from __future__ import annotations

import glob
import os
import shutil
import subprocess
from collections.abc import Callable
from typing import TYPE_CHECKING

from . import image, paths

if TYPE_CHECKING:
    from .cluster import Lab
    from .host import Host

KIND = "booted"
MEMORY, DEVICES = "memory", "devices"
KEPT = 6  # states; those that were not used for the longest time are removed
BOOT_S, SAVE_S = 900, 300  # on a machine that is busy with other things


def memory_arguments(mib: int, path: str, shared: bool) -> list[str]:
    """The host's memory is a file: the one that is saved writes to it, others have what they change for themselves. So memory is
    not read when they start, and what all have in common is there once."""
    return ["-object", f"memory-backend-file,id=ram,size={mib}M,mem-path={path},share={'on' if shared else 'off'}",
            "-machine", "memory-backend=ram"]


def start_arguments(host: Host) -> list[str]:
    """How QEMU starts this host: from the state that its lab has, or by itself. It may go on from one to be saved in another."""
    incoming = ["-incoming", "defer"] if host.saved else []
    folder = host.saves_to or host.saved
    return memory_arguments(host.memory_mib, os.path.join(folder, MEMORY), bool(host.saves_to)) + incoming if folder else []


def first_orders(host: Host) -> list[tuple[str, dict[str, object]]]:
    """What QEMU's monitor is told at once."""
    if not host.saves_to and not host.saved:
        return []
    capabilities = [{"capability": name, "state": True} for name in ("x-ignore-shared", "events")]
    orders: list[tuple[str, dict[str, object]]] = [("migrate-set-capabilities", {"capabilities": capabilities})]
    if host.saved:
        orders.append(("migrate-incoming", {"uri": f"exec:cat {os.path.join(host.saved, DEVICES)}"}))
    return orders


def _processor() -> str:
    """Its bogomips tell how fast its time stamp counter runs, which the hosts' clocks follow."""
    with open("/proc/cpuinfo", encoding="ascii", errors="replace") as f:
        lines = f.read().split("\n\n", maxsplit=1)[0].splitlines()
    values = {name.strip(): value.strip() for name, _, value in (line.partition(":") for line in lines)}
    return " ".join([values.get("model name", ""), values.get("flags", ""), str(round(float(values.get("bogomips", 0))))])


def key_of(host: Host, command_line: list[str], *files: str) -> str:
    """`files`: what else the state depends on."""
    arguments = [word.replace(host.state_dir, "STATE").replace(host.lab.run.disks, "DISKS").replace(paths.cache_dir(), "CACHE")
                 for word in command_line]
    version = subprocess.run([arguments[0], "--version"], check=True, capture_output=True, text=True).stdout
    return image.key_of([version, _processor(), *arguments], files)


def wait_for_lab(host: Host) -> None:
    host.run("until [ -e /run/lab-waits ]; do sleep 0.1; done; sync", timeout=BOOT_S)


def save(host: Host, folder: str, prepare: Callable[[Host], None]) -> None:
    """Starts the host, which is off, and saves it as prepare() leaves it."""
    host.saves_to = folder
    host.power_on()
    try:
        host.wait_agent(BOOT_S)
        prepare(host)
        host.save(os.path.join(folder, DEVICES), SAVE_S)
    finally:
        host.power_cut()
        host.saves_to = None


def ensure(lab: Lab, command_line: list[str], refresh: bool = False) -> str:
    """The folder of the state of this lab's hosts, all of which are off: links that belong to the run, as it may be removed from the
    cache meanwhile. The first host, which has that command line, boots for it where there is none."""
    host = lab.hosts[0]
    return take(lab, KIND, "the saved state of a host", key_of(host, command_line, lab.initrd),
                lambda work: save(host, work, wait_for_lab), refresh)


def take(lab: Lab, kind: str, what: str, key: str, make: Callable[[str], None], refresh: bool = False) -> str:
    """The run's own links to a folder of the cache, which make(folder) fills first if it isn't there."""
    target = os.path.join(lab.run.disks, kind)
    shutil.rmtree(target, ignore_errors=True)
    while True:
        folder = image.cached(kind, what, key, lambda work, _log: make(work), refresh)
        try:
            shutil.copytree(folder, target, copy_function=os.link)
            break
        except (shutil.Error, FileNotFoundError):  # another run has just removed it
            shutil.rmtree(target, ignore_errors=True)
    _remove_old(kind)
    return target


def _remove_old(kind: str) -> None:
    folders = glob.glob(os.path.join(paths.cache_dir(), kind + "-*"))
    try:
        for folder in sorted(folders, key=os.path.getmtime)[:-KEPT]:
            shutil.rmtree(folder, ignore_errors=True)
    except FileNotFoundError:
        pass  # another run does the same
