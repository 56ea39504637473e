# SPDX-License-Identifier: Apache-2.0
"""A disk with two copies grows while its VM runs: the guest sees the new size at once, writes to what is new, and both copies have it.
What the guest trims is free again in the pools."""
from __future__ import annotations

import time
from typing import TYPE_CHECKING

from lab import alone, drover, settings

if TYPE_CHECKING:
    from lab.scenario import Scenario

COVERS = ("node-agent/storage", "vmm/virtio")
NAME, NUMBER = "grows", 6
BOOT_S = 120
END_MIB = 300  # beyond the first size


def used_mib(s: Scenario) -> dict[str, int]:
    """Of each host's pool."""
    return {storage["node"]: storage["used_bytes"] >> 20 for storage in s.cluster.read("/storage")["storage"] if storage["seen"]}


def run(s: Scenario) -> None:
    vm = s.vm = alone.ClusterVm(s, NAME, NUMBER, [
        "--kernel", drover.KERNEL, "--initrd", drover.INITRD, "--cmdline",
        f"console=ttyS0 quiet lab.guest=shell lab.address=10.77.0.106/24{drover.QUICKER}", "--disk", "256M"],
        memory=drover.GUEST_MEMORY, cpus=1)
    console = vm.console(vm.start())
    s.check(console.wait("/ # ", BOOT_S), f"the guest does not come up: {console.text[-300:]!r}")
    began = time.monotonic()
    s.cluster.ask("disk", "grow", NAME, "512M")
    console.type("until [ $(cat /sys/block/vda/size) = 1048576 ]; do sleep 0.2; done; echo grown $((1 + 1))\n")
    s.check(console.wait("grown 2", 60), "the guest does not see the new size")
    s.figure("grow_to_guest_s", time.monotonic() - began)
    console.type(f"dd if=/dev/urandom of=/dev/vda bs=1M count=64 seek={END_MIB} conv=fsync; echo written $((1 + 1))\n")
    s.check(console.wait("written 2", 60), f"what is new can't be written: {console.text[-300:]!r}")
    s.check("error" not in console.text.lower(), f"the guest has seen an error: {console.text[-600:]!r}")
    disk = s.cluster.read(f"/disks/{NAME}")
    hosts = [copy["host"] for copy in disk["copies"]]
    sums = [s.lab.host(name).run(f"dd if=/dev/mapper/drover-{disk['uid']}-data bs=1M skip={END_MIB} count=64 iflag=direct status=none"
                                 " | md5sum").out for name in hosts]
    s.check_safety(len(set(sums)) == 1, "the copies differ")
    console.type("blkdiscard /dev/vda; echo trimmed $((1 + 1))\n")
    s.check(console.wait("trimmed 2", 60), "the disk can't be trimmed")
    end = time.monotonic() + 60 * settings.slack()
    while any(used_mib(s).get(name, 99) > 32 for name in hosts):
        s.check(time.monotonic() < end, f"the pools still hold {used_mib(s)} MiB")
        time.sleep(1)
    console.close()


def end(s: Scenario) -> None:
    if hasattr(s, "vm"):
        s.vm.kill()
        s.cluster.ask("disk", "delete", NAME)
