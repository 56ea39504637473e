# SPDX-License-Identifier: Apache-2.0
"""The Debian installer comes up from its CD-ROM by UEFI, on the serial console; moved to another host, with its UEFI variables, it
goes on to its next screen. CD-ROM images that are none, or that can't boot, are refused, and so is firmware that is missing or none."""
import subprocess
import tempfile
import time

from lab import alone

COVERS = ("vmm/firmware", "vmm/devices", "vmm/bus")
CLUSTER, MEDIA = False, True
ISO = "/media/installer.iso"
VARS, TEMPLATE = "/run/uefi.nvram", "/usr/share/OVMF/OVMF_VARS_4M.fd"
# With less memory than it likes, it says so first.
SCREENS = "Low memory mode", "Select a language|Choose language|Select your location|country|Loading additional components"


def refuse_firmware(s, host):
    options = ["--name", "bad", "--memory", "256M", "--cpus", "1", "--control", "/run/bad.control"]
    for firmware, pattern in (("/nowhere/OVMF_CODE.fd", "No such file|does not exist"),
                              (TEMPLATE, "variable store"),
                              ("/opt/drover/guest/vmlinuz", "specify it with --kernel")):
        alone.check_refused(s, host, ["drover-vmm", *options, "--firmware", firmware], pattern)
    host.run("cp /opt/drover/guest/vmlinuz /run/no.vars")
    alone.check_refused(s, host, ["drover-vmm", *options, "--firmware", "uefi", "--vars",
                                  "/run/no.vars"], "--vars /run/no.vars .*invalid for a UEFI variable store")
    alone.check_refused(s, host, ["drover-vmm", *options, "--firmware", "bios", "--vars", VARS],
                        "--vars")
    host.run("rm /run/no.vars")


def refuse(s, host):
    with tempfile.TemporaryDirectory() as work:
        with open(f"{work}/readme", "w", encoding="ascii") as f:
            f.write("no boot record\n")
        subprocess.run(["xorriso", "-as", "mkisofs", "-quiet", "-o", f"{work}/data.iso",
                        f"{work}/readme"], check=True, stderr=subprocess.DEVNULL)
        host.put(f"{work}/data.iso", "/run/data.iso")
    host.run(f"head -c 1000000 {ISO} > /run/short.iso; head -c 4194304 /dev/urandom > /run/noise.iso")
    words = ["drover-vmm", "--name", "bad", "--memory", "256M", "--cpus", "1",
             "--control", "/run/bad.control", "--firmware", "bios", "--cdrom"]
    for file, pattern in (("/run/data.iso,boot=1", "boot record"), ("/run/short.iso", "short.iso"),
                          ("/run/noise.iso", "not an ISO"), ("/run/nothing.iso", "does not exist"),
                          ("/run", "directory")):
        alone.check_refused(s, host, [*words, file], pattern)
    host.run("rm -f /run/*.iso")


def check_variables(s, source, target):
    """OVMF has written some before the move; each host has a file of its own."""
    s.check(source.run(f"cmp -s {VARS} {TEMPLATE}", check=False).status != 0, "OVMF has written no variable")
    sums = [host.run(f"sha256sum < {VARS}").out for host in (source, target)]
    s.check_safety(sums[0] == sums[1], "the variables did not come along")


def run(s):
    source, target = s.lab.hosts[:2]
    refuse_firmware(s, source)
    refuse(s, source)
    s.lab.wipe_shared_disk(3)
    s.vmm = alone.Vmm(s, "inst", 7, ["--firmware", "uefi", "--vars", VARS, "--cdrom", f"{ISO},boot=1",
                                     "--disk", "/dev/disk/by-id/virtio-shared3"],
                      memory="512M", cpus=1)
    began = time.monotonic()
    s.vmm.start()
    console = s.vmm.console(source)
    s.check(console.wait("GRUB for [^ ]* loads", 240), f"no GRUB: {console.text[-300:]!r}")
    s.figure("start_to_grub_s", time.monotonic() - began)
    s.check(console.wait(SCREENS[0], 420), f"no first screen: {console.text[-300:]!r}")
    s.figure("start_to_screen_s", time.monotonic() - began)
    s.vmm.move(source, target)
    moved = s.vmm.console(target)
    moved.type("\r")
    s.check(moved.wait(SCREENS[1], 180), f"no next screen after the move: {moved.text[-300:]!r}")
    s.vmm.control(target, "quit")
    s.vmm.wait_end(target)
    check_variables(s, source, target)
    s.check_no_resets()


def end(s):
    if hasattr(s, "vmm"):
        s.vmm.end()
    for host in s.lab.hosts[:2]:
        host.run(f"rm -f {VARS}")
