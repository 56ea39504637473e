# SPDX-License-Identifier: Apache-2.0
"""A Linux guest that takes the VM for Hyper-V: it keeps time by that clock and those timers, and flushes TLBs and sends IPIs by
hypercalls, also after a migration and a reboot. On hosts where the flush hypercall is unsafe, it must never use that."""
from __future__ import annotations

import re
import time
from typing import TYPE_CHECKING

from lab import alone, drover

if TYPE_CHECKING:
    from lab.host import Host
    from lab.scenario import Scenario

COVERS = ("vmm/kvm", "vmm/cpu")
NUMBER = 12
ASK = ("dmesg | grep -i -E 'hypervisor detected|Hyper-V'; cat /sys/devices/system/clocksource/clocksource0/available_clocksource; "
       "grep -i 'Hyper-V stimer' /proc/interrupts; echo asked $((40 + 2))\n")
TIME = "t=$(cut -d. -f1 /proc/uptime); date +now:%s:$t; sleep 2; echo slept $(($(cut -d. -f1 /proc/uptime) - t))\n"
# Clearing the soft-dirty bits of a process that spins on the other vCPU must flush that vCPU's TLB.
WORK = ("for i in 1 2; do taskset $((3 - i)) sh -c 'while :; do :; done' & "
        'taskset $i sh -c "for j in 1 2 3; do sleep 1; echo 4 >/proc/$!/clear_refs; done"; kill $!; done; echo worked $((40 + 2))\n')
TRACING = "/sys/kernel/tracing"
HYPERCALLS = ("kvm_hv_flush_tlb", "kvm_hv_send_ipi")  # KVM's trace points
TRACE_START = (f"mountpoint -q {TRACING} || mount -t tracefs tracefs {TRACING}; cd {TRACING} && : >trace && "
               f"echo {' '.join(HYPERCALLS)} >set_event")
TRACE_END = f"cd {TRACING} && : >set_event && grep -o 'kvm_hv_.*' trace | sort | uniq -c"


def withholds_flush(host: Host) -> bool:
    """See vmm/kvm/kvm_hyperv.h. Emulated hosts are AMD's, so only DROVER_LAB_DEBIAN=bookworm offers it there."""
    kernel = tuple(int(number) for number in re.findall(r"\d+", host.run("uname -r").out)[:2])
    return kernel > (6, 1) and "AuthenticAMD" in host.run("cat /proc/cpuinfo").out


def hypercalls(console: alone.Console, host: Host, s: Scenario, when: str) -> None:
    """The host's KVM serves the advised hypercalls, and IPIs go to each vCPU: the guest knows each by its own VP index."""
    host.run(TRACE_START)
    after = len(console.text)
    console.type(WORK)
    worked = console.wait("worked 42", 120, after)
    trace = host.run(TRACE_END).out
    s.check(worked, f"the guest does not answer: {console.text[-600:]!r}")
    for name in HYPERCALLS:
        count = sum(int(number) for number in re.findall(rf"(\d+) {name}:", trace))
        s.figure(f"{name}_{when}", count)
        advised = name != "kvm_hv_flush_tlb" or not withholds_flush(host)
        s.check((count > 0) == advised, f"{count} times {name} {when}: {trace[:600]!r}")
    masks = set(re.findall(r"kvm_hv_send_ipi: .*processor_mask (0x\w+)", trace))
    s.check(masks >= {"0x1", "0x2"}, f"IPIs {when} went only to the VPs {masks}")


def timers(console: alone.Console, s: Scenario) -> int:
    """How often the synthetic timers have interrupted."""
    after = len(console.text)
    console.type(ASK)
    s.check(console.wait("asked 42", 60, after), f"the guest does not answer: {console.text[-600:]!r}")
    text = console.text[after:]
    s.say(text)
    found = re.search(r"HVS:\s+(\d+)", text)
    s.check(found is not None, f"no timer of Hyper-V's: {text!r}")
    s.check("hyperv_clocksource_tsc_page" in text or "hyperv_clocksource_msr" in text, f"no clock of Hyper-V's: {text!r}")
    return int(found[1]) if found else 0


def now(console: alone.Console, s: Scenario) -> tuple[int, int]:
    """The guest's clock, and its uptime; it sleeps as long as it wants to."""
    after = len(console.text)
    console.type(TIME)
    s.check(console.wait(r"slept \d+\n", 60, after), f"a sleeping guest does not wake up: {console.text[-600:]!r}")
    text = console.text[after:]
    slept = re.findall(r"slept (\d+)\n", text)
    found = re.findall(r"now:(\d+):(\d+)", text)
    s.check(bool(slept and found) and 2 <= int(slept[-1]) <= 20, f"it slept for {slept} s instead of 2")
    return int(found[-1][0]), int(found[-1][1])


def run(s: Scenario) -> None:
    words = ["--kernel", drover.KERNEL, "--initrd", drover.INITRD, "--hyperv", "--cmdline",
             f"console=ttyS0 lab.guest=shell lab.address=10.77.0.{100 + NUMBER}/24{drover.QUICKER}", "--no-ha"]
    s.vm = alone.ClusterVm(s, "hyperv", NUMBER, words, memory=drover.GUEST_MEMORY, cpus=2)
    source = s.vm.start()
    console = s.vm.console(source)
    s.check(console.wait("[/~] # ", 120), f"the guest does not come up: {console.text[-600:]!r}")
    s.figure("timer_interrupts", timers(console, s))
    hypercalls(console, source, s, "after_boot")
    wall, uptime = now(console, s)
    began = time.monotonic()
    target = next(host for host in s.lab.hosts if host is not source)
    s.vm.move(source, target)
    console.close()
    moved = s.vm.console(target)
    moved.type("\n")
    s.check(moved.wait("[/~] # ", 60), f"the guest does not answer after the move: {moved.text[-600:]!r}")
    first = timers(moved, s)
    wall_after, uptime_after = now(moved, s)
    passed = time.monotonic() - began
    s.check(timers(moved, s) > first, "the timers stand")
    s.check(abs(wall_after - wall - passed) < 15 and abs(uptime_after - uptime - passed) < 15,
            f"in {passed:.0f} s its clock went from {wall} to {wall_after}, its uptime from {uptime} to {uptime_after}")
    hypercalls(moved, target, s, "after_migration")
    after = len(moved.text)
    moved.type("reboot -f\n")
    s.check(moved.wait("(?s)Linux version.*[/~] # ", 180, after), f"the guest does not boot again: {moved.text[-600:]!r}")
    hypercalls(moved, target, s, "after_reboot")
    now(moved, s)
    moved.close()
    s.vm.kill()


def end(s: Scenario) -> None:
    if hasattr(s, "vm"):
        s.vm.end()
