# SPDX-License-Identifier: Apache-2.0
"""Disks: a raw file around the page cache (io_uring in Drover; QEMU with io_uring and with native AIO, the better counts),
and a qcow2 (behind a storage daemon in Drover, inside of QEMU). Host time per request, by the lines that the guest prints before
and after a counted loop; so lower is better throughout. The raw file is measured on virtio-blk, virtio-scsi and SATA."""
import os
import subprocess
import sys
import tempfile

import compare

MEMORY = "64M"
SPAN_MIB = 128
# figure -> what the guest does
KINDS = {
    "read_latency_us": {"count": 4000, "bytes": 4096, "random": 1, "depth": 1},
    "read_4k_us": {"count": 20000, "bytes": 4096, "random": 1, "depth": 32},
    "write_latency_us": {"count": 4000, "bytes": 4096, "random": 1, "depth": 1, "write": 1},
    "write_4k_us": {"count": 20000, "bytes": 4096, "random": 1, "depth": 32, "write": 1},
    "read_sequential_us": {"count": 2000, "bytes": 262144, "depth": 8},
    "write_sequential_us": {"count": 1000, "bytes": 262144, "depth": 8, "write": 1},
}
QCOW2_KINDS = ("read_4k_us", "write_4k_us")
# prefix of the figures -> bus, format, kinds, goal
SETUPS = {
    "": ("virtio", "raw", KINDS, 1.0),
    "qcow2_": ("virtio", "qcow2", QCOW2_KINDS, None),
    "scsi_": ("scsi", "raw", KINDS, 1.1),
    "sata_": ("sata", "raw", KINDS, 1.1),
}
QEMU_DEVICES = {
    "virtio": ["-device", "virtio-blk-pci,drive=d,disable-legacy=on,iothread=io"],
    "scsi": ["-device", "virtio-scsi-pci,iothread=io", "-device", "scsi-hd,drive=d"],
    "sata": ["-device", "ide-hd,drive=d,bus=ide.0"],
}


class Disks:
    """A raw file and a qcow2 of the same size, all there, on a real file system."""

    def __enter__(self):
        self.folder = tempfile.TemporaryDirectory(prefix="drover-bench-", dir=os.environ.get("TMPDIR", "/var/tmp"))
        self.raw = os.path.join(self.folder.name, "disk.raw")
        self.qcow2 = os.path.join(self.folder.name, "disk.qcow2")
        with open(self.raw, "wb") as disk:
            for _ in range(SPAN_MIB):
                disk.write(os.urandom(1 << 20))
            os.fsync(disk.fileno())
        subprocess.run(["qemu-img", "convert", "-f", "raw", "-O", "qcow2", self.raw, self.qcow2], check=True)
        return self

    def __exit__(self, *_):
        self.folder.cleanup()


def plans():
    """Bus, format and figures of each VM that runs."""
    percent = os.environ.get("DROVER_BENCH_PERCENT", "100")
    if not percent.isdecimal() or int(percent) == 0:
        sys.exit("DROVER_BENCH_PERCENT: use a whole number above 0")
    selected = compare.selected_cases([prefix + name for prefix, (_, _, names, _) in SETUPS.items() for name in names])
    for prefix, (bus, form, names, _) in SETUPS.items():
        if kinds := {prefix + name: KINDS[name] | {"count": KINDS[name]["count"] * int(percent) // 100}
                     for name in names if prefix + name in selected}:
            yield bus, form, kinds


def measure(words, kinds):
    figures = {}
    with compare.Process(words) as vm:
        for name, kind in kinds.items():
            begin = vm.wait(b"begin\n", 60)
            figures[name] = (vm.wait(b"end\n", 120) - begin) * 1e6 / kind["count"]
            vm.data = vm.data.partition(b"end\n")[2]
    return figures


def arguments(kinds, span_mib=SPAN_MIB):
    return " ".join(f"{key}{number or ''}={value}" for number, kind in enumerate(kinds.values())
                    for key, value in (kind | {"span": span_mib}).items())


def drover(disks):
    figures = {}
    for bus, form, kinds in plans():
        with tempfile.TemporaryDirectory(prefix="drover-bench-") as folder:
            figures |= measure(compare.drover_words(
                folder, MEMORY, compare.guest("disks.elf"), "--serial", "stdio", "--cmdline", arguments(kinds),
                "--disk", f"{getattr(disks, form)},direct,format={form},bus={bus}"), kinds)
    return figures


def peer(disks, program, machine, aio):
    figures = {}
    for bus, form, kinds in plans():
        figures |= measure(compare.qemu_words(
            program, machine, MEMORY, "-serial", "stdio", "-kernel", compare.guest("disks.elf"), "-append", arguments(kinds),
            "-object", "iothread,id=io",
            "-drive", f"file={getattr(disks, form)},format={form},if=none,id=d,cache=none,aio={aio}", *QEMU_DEVICES[bus]), kinds)
    return figures


def run(runs, say):
    figures = [name for _, _, kinds in plans() for name in kinds]
    reason = compare.reason_to_skip("disks.elf")
    if reason:
        say(f"skipped: {reason}")
        return {"skipped": reason}
    with Disks() as disks:
        contenders = {compare.DROVER: lambda: drover(disks)}
        for name, (program, machine) in compare.peers(("q35",)).items():
            for aio in ("io_uring", "native"):
                contenders[f"{name} {aio}"] = \
                    lambda program=program, machine=machine, aio=aio: peer(disks, program, machine, aio)
        result = {"runs": runs, **compare.ratios(compare.interleave(contenders, runs, say))}
    goals = {prefix + name: goal for prefix, (_, _, names, goal) in SETUPS.items() for name in names if goal and prefix + name in figures}
    return compare.judge(result, "read_4k_us" if "read_4k_us" in figures else figures[0], goals, say)
