# SPDX-License-Identifier: Apache-2.0
"""One copy of a disk is changed behind DRBD's back: a comparison finds and tells it while the VM runs, and `disk mend` makes it as the one
that the VM reads. A restart of droverd in the middle does not end the comparison."""
from __future__ import annotations

import time
from typing import TYPE_CHECKING, Any

from lab import alone, drover, own_disks

if TYPE_CHECKING:
    from lab.scenario import Scenario

COVERS = ("node-agent/storage", "node-agent/decide", "consensus")
NAME, NUMBER, BOOT_S, SIZE_MIB = "alike", 9, 120, 128


def both_current(disk: dict[str, Any]) -> bool:
    return [copy["state"] for copy in disk["copies"]] == ["current", "current"]


def verify(s: Scenario) -> int:
    """Bytes that differ."""
    began = time.monotonic()
    s.cluster.ask("disk", "verify", NAME)
    disk = own_disks.wait(s, NAME, "the comparison does not end", lambda disk: not disk["compared"]["under_way"])
    s.figure("verify_s", time.monotonic() - began)
    return int(disk["compared"]["differs_bytes"])


def run(s: Scenario) -> None:
    vm = s.vm = alone.ClusterVm(s, NAME, NUMBER, [
        "--kernel", drover.KERNEL, "--initrd", drover.INITRD, "--cmdline",
        f"console=ttyS0 quiet lab.guest=shell lab.address=10.77.0.109/24{drover.QUICKER}", "--disk", f"{SIZE_MIB}M"],
        memory=drover.GUEST_MEMORY, cpus=1)
    runs = vm.start()
    console = vm.console(runs)
    s.check(console.wait("/ # ", BOOT_S), f"the guest does not come up: {console.text[-300:]!r}")
    console.type("dd if=/dev/urandom of=/dev/vda bs=1M count=16 conv=fsync; echo written $((1 + 1))\n")
    s.check(console.wait("written 2", 60), "the disk can't be written")
    disk = own_disks.wait(s, NAME, "a copy is not there", both_current)
    s.check_safety(verify(s) == 0, "copies differ that nobody has changed")

    other = s.lab.host(next(copy["host"] for copy in disk["copies"] if copy["host"] != runs.name))
    device = f"/dev/mapper/drover-{disk['uid']}-data"
    other.run(f"dd if=/dev/urandom of={device} bs=64k seek=32 count=2 oflag=direct status=none")
    s.cluster.ask("disk", "verify", NAME)
    runs.run("systemctl restart droverd")
    runs.wait_ready()
    disk = own_disks.wait(s, NAME, "the comparison does not end", lambda disk: not disk["compared"]["under_way"])
    s.check(disk["compared"]["differs_bytes"] == 128 << 10, f"128 KiB differ: {disk['compared']}")
    s.check(any("differ" in line for line in s.cluster.read("/cluster")["warnings"]), "the cluster's status does not warn")
    s.check("disk.differs" in [event["kind"] for event in s.cluster.events()], "no event tells it")

    s.cluster.ask("disk", "mend", NAME)
    own_disks.wait(s, NAME, "the copy is not filled", lambda disk: both_current(disk) and disk["compared"]["differs_bytes"] == 0)
    s.check_safety(verify(s) == 0, "the copies still differ")
    sums = [host.run(f"dd if={device} bs=1M count={SIZE_MIB} iflag=direct status=none | md5sum").out for host in (runs, other)]
    s.check_safety(sums[0] == sums[1], "the copies differ")
    console.close()
    console = vm.console(runs)  # droverd was restarted
    console.type("md5sum /dev/vda; echo read $((1 + 1))\n")
    s.check(console.wait("read 2", 60), "the disk can't be read")
    s.check_safety(sums[0].split()[0] in console.text, "the guest reads something else")
    console.close()


def end(s: Scenario) -> None:
    if hasattr(s, "vm"):
        s.vm.kill()
        s.cluster.ask("disk", "delete", NAME)
