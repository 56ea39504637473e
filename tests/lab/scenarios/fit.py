# SPDX-License-Identifier: Apache-2.0
"""`drover-import fit` with the real libguestfs and virt-v2v: a Debian that has no virtio driver in its initramfs, and gives its address to
a card called ens192, boots from a virtio disk afterwards and answers at that address. No host of the lab takes part."""
from __future__ import annotations

import json
import os
import subprocess
import tempfile
import time
from typing import TYPE_CHECKING

from lab import foreign_disk, guest_disk, net, paths, records, scenario

if TYPE_CHECKING:
    from lab.scenario import Scenario

COVERS = ("importer",)
CLUSTER, HOSTS, LONG = False, 0, True
TOOLS = ("/usr/bin/virt-v2v-in-place", "/usr/bin/bwrap", "/usr/lib/python3/dist-packages/guestfs.py")
FIT_S, BOOT_S = 1800, 600
# A machine that emulates may have a /dev/kvm all the same, in which guests stand still.
EMULATED = {"LIBGUESTFS_BACKEND_SETTINGS": "force_tcg", "LIBGUESTFS_HV": os.path.join(paths.LAB_DIR, "emulator-plain"), "LIBGUESTFS_APPEND": "nokaslr mitigations=off"}


def before() -> None:
    """Only `deploy/check --all` installs these packages: they bring mdadm and its services."""
    if not all(map(os.path.exists, TOOLS)):
        raise scenario.Skipped("libguestfs is missing: sudo deploy/install-packages convert")
    guest_disk.ensure()


def fit(s: Scenario, disk: str, work: str) -> dict[str, object]:
    """With the kernel of the guest, as this machine may have none of its own."""
    settings = {**foreign_disk.take_kernel(disk, work), **({} if paths.accelerated() else EMULATED)}
    os.makedirs("/lib/modules", exist_ok=True)
    os.makedirs(f"{work}/state")
    with open(f"{work}/spec", "w", encoding="utf-8") as file:
        json.dump({"name": "old", "firmware": "bios", "nics": [{"mac": foreign_disk.MAC}]}, file)
    began = time.monotonic()
    done = subprocess.run(["/usr/bin/python3", "-m", "importer", "fit", "--state", f"{work}/state", "--spec", f"{work}/spec", f"1,{disk},{os.path.getsize(disk)}"],
                          env={**os.environ, **settings, "PYTHONPATH": paths.TOP_DIR, "DROVER_GUESTFS": f"{work}/guestfs"},
                          capture_output=True, text=True, timeout=FIT_S, check=False)
    s.figure("fit_s", time.monotonic() - began)
    s.check(done.returncode == 0, f"fit: {done.stderr}")
    s.say(done.stdout.strip())
    found: dict[str, object] = json.loads(done.stdout.splitlines()[-1])
    return found


def boot(disk: str, console: str) -> subprocess.Popen[bytes]:
    """On a virtio disk and a virtio card, at other places than before."""
    port = net.Port(1)
    fast = ["-accel", "kvm", "-cpu", "host"] if paths.accelerated() else ["-accel", "tcg", "-cpu", "max,family=26,model=2,stepping=1"]
    return subprocess.Popen(["qemu-system-x86_64", "-machine", "q35", *fast, "-m", "512", "-nodefaults", "-no-user-config", "-display", "none",
                             "-drive", f"file={disk},format=raw,if=none,id=disk,cache=unsafe", "-device", "virtio-blk-pci,drive=disk",
                             "-netdev", f"tap,id=net,ifname={port.tap},script=no,downscript=no",
                             "-device", f"virtio-net-pci,netdev=net,mac={foreign_disk.MAC}", "-serial", f"file:{console}"])


def run(s: Scenario) -> None:
    work = tempfile.mkdtemp(dir=s.lab.run.disks)
    disk, console = f"{work}/disk.raw", f"{work}/console"
    foreign_disk.make(disk, work)
    answer = fit(s, disk, work)
    s.check((answer["bus"], answer["card"]) == ("virtio", "virtio"), f"it has no virtio drivers: {answer}")
    s.check(answer["addresses"] == [f"{foreign_disk.ADDRESS}/24"], f"other addresses: {answer}")
    began, machine = time.monotonic(), boot(disk, console)
    try:
        reached = records.wait_answer(foreign_disk.ADDRESS, BOOT_S)
    finally:
        machine.kill()
        machine.wait()
    with open(console, encoding="utf-8", errors="replace") as file:
        s.check(reached is not None, f"it does not answer at its address: {file.read()[-1500:]!r}")
    s.figure("boot_s", time.monotonic() - began)
