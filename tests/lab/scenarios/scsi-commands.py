# SPDX-License-Identifier: Apache-2.0
"""A guest boots from a virtio-scsi disk, by UEFI and by BIOS. It runs sg3-utils and libiscsi's SCSI tests on that disk, under drover-vmm and
under this machine's QEMU. lab/buses/scsi_differences.txt must explain each answer that differs, and each test that does worse under Drover.

After each boot it reads its SMBIOS strings. After the one by UEFI, Linux uses the controller's legacy interface."""
from __future__ import annotations

import concurrent.futures
import hashlib
import os
import pathlib
import subprocess
import tempfile
from typing import TYPE_CHECKING

from lab import buses, cloud_image, guest_disk, initrd, settings, uefi_disk
from lab.buses import scsi_answers, tools

if TYPE_CHECKING:
    from lab.scenario import Scenario

COVERS = ("vmm/virtio", "vmm/firmware")
CLUSTER = False
HOSTS = 1
LONG = True
SHARED = "/dev/disk/by-id/virtio-shared"
OURS, THEIRS = 0, 2  # shared disks; the answers go to the next one
MEMORY, SERIAL, TIMEOUT_S = "256M", "probe", 1800
# Key: the file in /sys/class/dmi/id, and the value.
SMBIOS = {"manufacturer": ("sys_vendor", "Example, Inc."), "product": ("product_name", "Server 7"), "serial": ("product_serial", "SN=4711"),
          "bios-vendor": ("bios_vendor", "Example BIOS"), "board-serial": ("board_serial", "B-12"), "chassis-asset": ("chassis_asset_tag", "Rack 3")}
OEM = ["Example System", "5[0000]"]
QUICK = "quiet norandmaps nokaslr mitigations=off init_on_alloc=0"
BIOS_START = cloud_image.GRUB_CFG.replace("quiet", QUICK)
UEFI_START = uefi_disk.START.replace("quiet", f"{QUICK} virtio_pci.force_legacy=1")
PASSES_MIN = 50  # under QEMU: fewer mean that the tests did not reach the disk


def before() -> None:
    tools.ensure()


def payload(s: Scenario, tool_set: str | None) -> initrd.Archive:
    archive = buses.archive(s.lab, tool_set, "virtio_scsi", "sd_mod")
    archive.add_file("init", os.path.join(os.path.dirname(buses.__file__), "scsi-probe"), 0o755)
    return archive


def run_drover(s: Scenario, firmware: str) -> None:
    """The disk has QEMU's identity, as after an import."""
    strings = [f"{key}={value}" for key, (_, value) in SMBIOS.items()] + [f"oem={text}" for text in OEM]
    s.lab.hosts[0].run(["drover-vmm", "--name", firmware, "--memory", MEMORY, "--cpus", "1", "--firmware", firmware,
                        "--control", f"/run/{firmware}.control", "--serial", f"file:/run/drover/{firmware}.log",
                        "--disk", f"{SHARED}{OURS},format=raw,direct,bus=scsi,serial={SERIAL},vendor=QEMU,product=QEMU HARDDISK,boot=1",
                        "--disk", f"{SHARED}{OURS + 1},format=raw,direct", *(word for text in strings for word in ("--smbios", text))], timeout=TIMEOUT_S)


def run_qemu(s: Scenario) -> None:
    subprocess.run(["qemu-system-x86_64", "-machine", "q35", "-accel", "tcg", "-cpu", "max,-erms,-fsrm", "-m", MEMORY, "-nodefaults", "-no-user-config", "-no-reboot", "-display", "none",
                    "-drive", f"file={s.lab.shared_disk(THEIRS)},format=raw,if=none,id=disk,discard=unmap,cache=unsafe",
                    "-device", "virtio-scsi-pci", "-device", f"scsi-hd,drive=disk,serial={SERIAL},bootindex=1",
                    "-drive", f"file={s.lab.shared_disk(THEIRS + 1)},format=raw,if=virtio"],
                   stdin=subprocess.DEVNULL, timeout=TIMEOUT_S * settings.slack(), check=True)


def probe(s: Scenario, side: int, firmware: str, disk: str) -> scsi_answers.Answers:
    """Boots a copy of the disk. The answers are also kept with the host's logs."""
    name = f"{'drover' if side == OURS else 'qemu'}-{firmware}"
    for number in (side, side + 1):
        s.lab.wipe_shared_disk(number)
    guest_disk.copy_into(disk, s.lab.shared_disk(side))
    if side == OURS:
        run_drover(s, firmware)
    else:
        run_qemu(s)
    with open(s.lab.shared_disk(side + 1), "rb") as output, open(disk, "rb") as original:
        text, digest = output.read(16 << 20).rstrip(b"\0").decode(errors="replace"), hashlib.md5(original.read(64 << 10)).hexdigest()
    pathlib.Path(s.lab.hosts[0].state_dir, f"vm-{name}.log").write_text(text, encoding="utf-8")
    answers = scsi_answers.parse(text)
    s.check("end" in answers, f"{name}: the guest has not finished: {text[-300:]}")
    s.check(answers.pop("boot") == [firmware, f"VERSION_1={int(firmware == 'bios')}", f"{digest} -"], f"{name}: the guest reports {text[:100]!r}")
    missing = {*OEM, *(f"{file}:{value}" for file, value in SMBIOS.values())} - set(answers.pop("smbios"))
    s.check(side == THEIRS or not missing, f"{name}: the guest lacks the SMBIOS strings {missing}")
    s.say(f"{name} has finished")
    return answers


def run(s: Scenario) -> None:
    s.lab.hosts[0].run("mkdir -p /run/drover")  # the lab collects the logs there
    with tempfile.TemporaryDirectory(dir=s.lab.run.disks) as work, concurrent.futures.ThreadPoolExecutor(1) as pool:
        os.rename(cloud_image.boot_disk(s.lab, work, payload(s, "scsi"), grub_cfg=BIOS_START), disk := f"{work}/bios")
        peer = pool.submit(probe, s, THEIRS, "bios", disk)
        probe(s, OURS, "uefi", uefi_disk.write(s.lab, work, payload(s, None), signed=False, grub_cfg=UEFI_START))
        ours, theirs = probe(s, OURS, "bios", disk), peer.result()
    for name, answers in (("drover", ours), ("qemu", theirs)):
        results = list(scsi_answers.test_results(answers).values())
        s.figure(name, {result: results.count(result) for result in scsi_answers.RESULTS})
    s.check(s.figures["qemu"]["passed"] >= PASSES_MIN, f"too few tests pass under QEMU: {s.figures['qemu']}")
    differences = scsi_answers.differences(ours, theirs)
    s.figure("differences", len(differences))
    unexplained = scsi_answers.unexplained(differences)
    s.check(not unexplained, "fix these differences from QEMU, or explain them in scsi_differences.txt:\n" + "\n".join(unexplained))
