# SPDX-License-Identifier: Apache-2.0
"""A disk moves to other storage under the guest that verifies its blocks: the real copy and VMM, with these tests as droverd."""
import os
import subprocess
import time
from pathlib import Path

from cases_disk import BLOCK, BLOCKS, acked, assert_disk_holds, assert_no_wrong, disk_make
from process import BUILD, Vmm, guest, wait_until


def copy(source: str, target: str, form: str = "raw", vm: Vmm | None = None, move_id: int = 1, use: str = "disk",
         size: int = 4 << 20) -> str:
    """Up to the seal. Returns what the program has printed."""
    with open(target, "wb") as file:
        file.truncate(size)
    words = [os.path.join(BUILD, "drover-standby"), "pool-copy", source, form, target, "", "", use, vm.control if vm else "", str(move_id)]
    reader, writer = os.pipe()
    with open(reader, "rb") as channel, open(writer, "wb", buffering=0) as agent:
        agent.write(b"\0")
        done = subprocess.run(["sh", "-c", 'exec "$@" 3<&0', "sh", *words], stdin=channel, capture_output=True, text=True,
                              timeout=180, check=False)
    assert done.returncode == 0, done.stderr
    return done.stdout


def count_changed(old: bytes, new: bytes) -> int:
    return sum(old[at:at + BLOCK] != new[at:at + BLOCK] for at in range(0, len(old), BLOCK))


def assert_guest_continues(vm: Vmm) -> None:
    rounds = vm.text().count("verified ")
    wait_until(lambda: vm.text().count("verified ") > rounds + 1, 60, "two more verified rounds", 0.1)
    assert_no_wrong(vm.text())


def test_a_sealed_disk_waits_until_it_is_released_or_switched(folder: str) -> None:
    source, target = disk_make(folder), os.path.join(folder, "target")
    with Vmm(folder, guest("block"), "--disk", source) as vm:
        vm.wait_text("ack ")
        copy(source, target, vm=vm)
        vm.command("end-move", "1", "none")
        assert_guest_continues(vm)
        copy(source, target, vm=vm, move_id=2)
        vm.command("end-move", "1", "none")  # late, and void
        time.sleep(0.5)
        sealed = Path(source).read_bytes()
        assert sealed == Path(target).read_bytes()
        for _ in range(2):
            vm.command("end-move", "2", target)
        assert_guest_continues(vm)
        vm.command("pause")
        assert_disk_holds(target, acked(vm.text()))
        assert sealed == Path(source).read_bytes()


def test_an_image_moves_out_of_its_storage_daemon_and_on(folder: str) -> None:
    source, form = os.path.join(folder, "image"), "qcow2"
    subprocess.run(["qemu-img", "create", "-q", "-f", form, source, str(BLOCKS * 4096 + 512)], check=True)
    with Vmm(folder, guest("block"), "--disk", f"{source},format={form}") as vm:
        vm.wait_text("ack ")
        for move_id in (1, 2):
            target = os.path.join(folder, f"target{move_id}")
            copy(source, target, form, vm, move_id)
            assert_disk_holds(target, acked(vm.text()))
            vm.command("end-move", str(move_id), target)
            assert_guest_continues(vm)
            source, form = target, "raw"
        subprocess.run(["qemu-img", "check", "-q", os.path.join(folder, "image")], check=True)  # which needs its lock


def test_the_variables_and_the_tpm_move(folder: str) -> None:
    source, target = disk_make(folder), os.path.join(folder, "target")
    with Vmm(folder, None, "--firmware", "uefi", "--vars", source, "--tpm", "--paused", memory="128M") as vm:
        copy(source, target, vm=vm, use="variables")
        vm.command("resume")
        time.sleep(0.5)
        sealed = Path(source).read_bytes()
        assert sealed == Path(target).read_bytes()
        vm.command("end-move", "1", target)
        for part in (slice(0, 2 << 20), slice(2 << 20, None)):
            wait_until(lambda part=part: Path(target).read_bytes()[part] != sealed[part], 120, "a write to the new store", 0.5)
        assert sealed == Path(source).read_bytes()


def test_a_move_reads_only_the_data_of_an_unused_disk(folder: str) -> None:
    source, target, size = os.path.join(folder, "source"), os.path.join(folder, "target"), 64 << 30
    for form in ("raw", "qcow2") if os.geteuid() == 0 else ("raw",):
        subprocess.run(["qemu-img", "create", "-q", "-f", form, source, str(size - 512)], check=True)
        subprocess.run(["qemu-io", "-f", form, "-c", "write -q -P 7 5G 3M", "-c", f"write -q -P 8 {size - 1024} 512", source], check=True)
        assert int(copy(source, target, form, size=size).split()[2]) < 8 << 20
        subprocess.run(["qemu-img", "compare", "-q", "-f", form, "-F", "raw", source, target], check=True)


def test_disks_on_each_bus_and_with_a_limit_move_under_constant_writes(folder: str) -> None:
    size = 8 << 20
    for option in ("bus=scsi", "bus=sata", "iops=50"):
        source, target = Path(disk_make(folder, size)), Path(folder, "target")
        with Vmm(folder, guest("disks"), "--disk", f"{source},format=raw,{option}",
                 cmdline="count=1000000000 warm=64 write=1 random=1 depth=8 span=8") as vm:
            vm.wait_text("begin")
            copy(str(source), str(target), vm=vm, size=size)
            sealed = source.read_bytes()
            assert sealed == target.read_bytes(), option
            vm.command("end-move", "1", str(target))
            wait_until(lambda old=sealed, new=target: count_changed(old, new.read_bytes()) > 64, 60, f"writes after the move with {option}", 0.3)
            assert sealed == source.read_bytes() and "FAILED" not in vm.text(), option
