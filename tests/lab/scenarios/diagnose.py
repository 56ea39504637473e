# SPDX-License-Identifier: Apache-2.0
"""A Linux guest is healthy, and then meets six bottlenecks in turn. The diagnosis must name each one first."""
from __future__ import annotations

import contextlib
import time
from typing import TYPE_CHECKING, Any

from lab import drover, own_disks, settings
from lab.caching.shell_guest import ShellGuest

if TYPE_CHECKING:
    from collections.abc import Iterator

    from lab.host import Host
    from lab.scenario import Scenario

COVERS = ("node-agent/metrics", "vmm/virtio/block")
FRESH = SPOILS = LONG = True
NAME, LIMIT_S, DELAY_MS, POOL_MIB = "web", 90, 250, 17 + 2048
# The offset hides the loop device from LVM. The delay of writes follows.
TABLE = f"0 {POOL_MIB * 2048} delay $(cat /run/drive) 2048 0 $(cat /run/drive) 2048"
HOG = 'console=ttyS0 quiet panic=-1 cryptomgr.notests rdinit=/bin/busybox -- sh -c ": >/dev/null; {}"'
WRITE = "dd if=/dev/zero of=/dev/vda bs=4k count=20 oflag=direct status=none"
# Linux keeps a reserve beyond what it calls available, so this kills no process.
FILL_MEMORY = ("mkdir /full; mount -t tmpfs -o size=1g full /full; for n in 1 2 3 4 5 6 7 8; do set -- $(grep MemAvailable /proc/meminfo); "
               "dd if=/dev/zero of=/full/$n bs=64k count=$(($2 / 128 + 1)) status=none; done; grep Mem /proc/meminfo")


def add_pool(s: Scenario, host: Host) -> None:
    host.run(f"set -e; modprobe -a loop dm-delay; truncate -s {POOL_MIB + 1}M /var/lib/drover/drive; "
             "losetup --find --show --direct-io=on /var/lib/drover/drive > /run/drive; "
             f'DM_DISABLE_UDEV=1 dmsetup create drive --table "{TABLE} 0"')
    s.cluster.ask("storage", "add", host.name, "/dev/mapper/drive")


def delay_writes(host: Host, delay_ms: int) -> None:
    host.run(f'export DM_DISABLE_UDEV=1; dmsetup reload drive --table "{TABLE} {delay_ms}" && dmsetup resume --nolockfs drive')


@contextlib.contextmanager
def repeating(guest: ShellGuest, command: str) -> Iterator[None]:
    guest.run("touch /tmp/go")
    with guest.spawn(f"while [ -e /tmp/go ]; do {command}; done") as link:
        yield
        guest.run("rm /tmp/go")
        guest.s.check(link.recv(100).startswith(b"exit 0"), f"'{command}' has failed in the guest")


class Expectations:
    """Collects wrong diagnoses, so that one run shows all of them."""

    def __init__(self, s: Scenario) -> None:
        self.s, self.wrong = s, list[str]()

    def expect(self, cause: str, **fields: Any) -> None:
        """Waits until the first finding has this cause and these fields. Without a finding, the verdict stands for the cause."""
        began, wanted = time.monotonic(), {"cause": cause, **fields}
        while time.monotonic() - began < LIMIT_S * settings.slack():
            time.sleep(3)
            answer = self.s.cluster.read(f"/vms/{NAME}/diagnosis")
            first = (answer["findings"] or [{"cause": answer["verdict"]}])[0]
            if all(first.get(key) == value for key, value in wanted.items()):
                self.s.figure(f"{cause}_s", time.monotonic() - began)
                break
        else:
            self.wrong.append(f"expected {wanted}, found {answer}")
        self.s.say(f"{cause}:\n" + self.s.lab.hosts[-1].run(f"drover vm diagnose {NAME} --no-wait").out)


def check_cpu(s: Scenario, guest: ShellGuest, diagnosis: Expectations) -> None:
    host = guest.host
    with repeating(guest, ":"):
        s.cluster.ask("vm", "set", NAME, "--cpu-quota", "20")
        diagnosis.expect("cpu_limit")
        s.cluster.ask("vm", "set", NAME, "--cpu-quota", "0")
        s.cluster.ask("vm", "create", "hog", "--memory", drover.GUEST_MEMORY, "--cpus", str(host.cpus), "--kernel", drover.KERNEL, "--initrd", drover.INITRD,
                      "--cmdline", HOG.format(" & ".join(["while :; do :; done"] * host.cpus)), "--hosts", host.name)
        diagnosis.expect("cpu_contention", host=host.name, vms=["hog"])
        s.cluster.ask("vm", "kill", "hog")


def check_disk(s: Scenario, guest: ShellGuest, diagnosis: Expectations) -> None:
    host, peer = guest.host, guest.peer
    with repeating(guest, WRITE):
        s.cluster.ask("vm", "set", NAME, "--disk", f"{NAME},iops=10")
        diagnosis.expect("disk_limit")
        s.cluster.ask("vm", "set", NAME, "--disk", f"{NAME},iops=0")
        for slow in (host, peer):
            delay_writes(slow, DELAY_MS)
            diagnosis.expect("slow_drive", host=slow.name)
            delay_writes(slow, 0)

        s.say("the other replica misses writes, and is resynced onto a slow drive")
        s.cluster.ask("cluster", "set", "fill-limit", "1M")
        peer.run(f"systemctl stop droverd && drbdsetup down {guest.device.removeprefix('/dev/mapper/')}")
        own_disks.wait(s, NAME, "no replica is out of date", lambda disk: any(copy["state"] == "behind" for copy in disk["copies"]), 120)
        host.run(f"dd if=/dev/urandom of={guest.device} bs=1M seek=8 count=64 oflag=direct status=none", timeout=180)
        peer.run("systemctl start droverd")
        own_disks.wait(s, NAME, "no resync begins", lambda disk: any(copy["state"] == "filling" for copy in disk["copies"]), 120)
        delay_writes(peer, DELAY_MS // 5)
        diagnosis.expect("resync")
        delay_writes(peer, 0)


def run(s: Scenario) -> None:
    s.cluster.poll_s = 1
    for host in s.lab.hosts[:2]:
        add_pool(s, host)
    guest, diagnosis = ShellGuest(s, NAME, 128), Expectations(s)
    s.cluster.prefer(s.lab.hosts[-1])
    diagnosis.expect("none")
    check_cpu(s, guest, diagnosis)
    check_disk(s, guest, diagnosis)
    s.say(guest.run(FILL_MEMORY))
    diagnosis.expect("guest_memory")
    s.check(not diagnosis.wrong, "; ".join(diagnosis.wrong))
    past = s.cluster.read(f"/nodes/{guest.host.name}/stats")
    empty = [name for name in ("disk_iops", "drive_latency_us", "sent_bytes_per_second", "cpu_wait_percent") if not any(past[name])]
    s.check(not empty, f"the host has no graphs of {empty}")
    s.check_no_resets()
