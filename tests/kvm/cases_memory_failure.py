# SPDX-License-Identifier: Apache-2.0
"""A VM that has lost a page of its memory ends and says why, so that the cluster restarts it. It runs on if only a migration needs the page."""
import os
import signal
import struct
import subprocess

from poison import poison, ram_start
from process import VMM, Vmm, guest, processor_is_emulated, wait_until

WRITES = "used=8 hot=1 rate=2000 khz=2500000"
WRITTEN_ADDRESS = 0x1005000
IDLE_ADDRESS = 0x3005000
INCOMING = ("--incoming", "tcp:127.0.0.1:0")


def test_sigbus_ends_the_vm(folder):
    """Process 1 of a namespace would not get the signal without a handler."""
    with Vmm(folder, guest("checker"), cmdline=WRITES) as vm:
        vm.wait_text("beat")
        os.kill(vm.pid(), signal.SIGBUS)
        status, said = vm.ended()
        assert status == 1 and "SIGBUS" in said.splitlines()[-1], f"{status} {said}"


def test_poisoned_page_ends_the_vm(folder):
    if not processor_is_emulated():
        print("skip: it poisons a page of the host until its next boot, so it runs in emulated hosts only (tests/lab/here)")
        return
    with Vmm(folder, guest("checker"), cmdline=WRITES) as vm:
        vm.wait_text("beat")
        vm.command("pause")  # the kernel cannot take a page away while a vCPU's fault holds a reference to it
        start = ram_start(vm.pid())
        with open(f"/proc/{vm.pid()}/pagemap", "rb", 0) as pages:
            pages.seek((start + WRITTEN_ADDRESS) // 4096 * 8)
            frame = struct.unpack("Q", pages.read(8))[0] & ((1 << 55) - 1)
        with open("/sys/devices/system/memory/hard_offline_page", "w", encoding="ascii") as offline:
            offline.write(hex(frame * 4096))
        subprocess.run([VMM, "control", vm.control, "resume"], capture_output=True, check=False)  # it may end before it answers
        status, said = vm.ended()
        assert status == 1 and "uncorrectable error" in said.splitlines()[-1], f"{status} {said}"


def test_poisoned_page_fails_a_migration_and_a_snapshot_but_not_the_guest(folder: str) -> None:
    def leave(source: Vmm, target: Vmm, fails: bool = False) -> object:
        return source.command("migrate", target.command("status")["incoming_uri"], "--max-downtime", "10000", fails=fails)
    with Vmm(folder, guest("checker"), cmdline=WRITES) as first, Vmm(folder, guest("checker"), *INCOMING, name="two", cmdline=WRITES) as vm, \
            Vmm(folder, guest("checker"), *INCOMING, name="three", cmdline=WRITES) as target:
        first.wait_text("beat")
        leave(first, vm)
        if not poison(vm.pid(), IDLE_ADDRESS):
            print("skip: it needs root and UFFDIO_POISON")
            return
        for said in (leave(vm, target, fails=True), vm.command("snapshot", os.path.join(folder, "snapshot"), fails=True)):
            assert "memory is unreadable, as after an uncorrectable RAM error: restart the VM" in str(said), said
        status, beats = vm.command("status"), vm.text().count("beat")
        assert status["state"] == "running" and status["memory_poisoned"], status
        wait_until(lambda: vm.text().count("beat") > beats + 1, 20, "the guest runs on")
