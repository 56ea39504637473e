# SPDX-License-Identifier: Apache-2.0
"""A VM that has lost a page of its memory ends and says why, so that the cluster restarts it."""
import os
import re
import signal
import struct

from process import Vmm, guest, processor_is_emulated

WRITES = "used=8 hot=1 rate=2000 khz=2500000"
WRITTEN_ADDRESS = 0x1005000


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
        with open(f"/proc/{vm.pid()}/maps", encoding="ascii") as maps:
            ranges = [(int(start, 16), int(end, 16)) for start, end in re.findall(r"^(\w+)-(\w+) .*memfd", maps.read(), re.MULTILINE)]
        start = max(ranges, key=lambda found: found[1] - found[0])[0]
        with open(f"/proc/{vm.pid()}/pagemap", "rb", 0) as pages:
            pages.seek((start + WRITTEN_ADDRESS) // 4096 * 8)
            frame = struct.unpack("Q", pages.read(8))[0] & ((1 << 55) - 1)
        with open("/sys/devices/system/memory/hard_offline_page", "w", encoding="ascii") as offline:
            offline.write(hex(frame * 4096))
        status, said = vm.ended()
        assert status == 1 and "uncorrectable error" in said.splitlines()[-1], f"{status} {said}"
