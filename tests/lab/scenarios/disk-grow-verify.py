# SPDX-License-Identifier: Apache-2.0
"""One replica of a disk is changed behind DRBD's back: a verification finds and reports it while the VM runs, and a repair makes it equal
to the one that the VM reads. A restart of droverd in the middle does not end the verification.
Then the disk grows: the guest sees the new size at once, writes to the new part, and both replicas have it. Space that the guest trims
is free again in the pools."""
from __future__ import annotations

import time
from typing import TYPE_CHECKING, Any

from lab import alone, drover, own_disks, settings

if TYPE_CHECKING:
    from lab.host import Host
    from lab.scenario import Scenario

COVERS = ("storage", "node-agent/storage", "vmm/virtio", "node-agent/decide", "consensus")
FRESH = True  # the pools must hold no other disk
NAME, NUMBER = "grows", 6
BOOT_S = 120
SIZE_MIB = 128
END_MIB = 300  # beyond the first size


def used_mib(s: Scenario) -> dict[str, int]:
    """Of each host's pool."""
    return {storage["node"]: storage["used_bytes"] >> 20 for storage in s.cluster.read("/storage")["storage"] if storage["seen"]}


def both_current(disk: dict[str, Any]) -> bool:
    return [copy["state"] for copy in disk["copies"]] == ["current", "current"]


def verify(s: Scenario) -> int:
    """Bytes that differ."""
    began = time.monotonic()
    s.cluster.ask("disk", "verify", NAME)
    disk = own_disks.wait(s, NAME, "the comparison does not end", lambda disk: not disk["compared"]["under_way"])
    s.figure("verify_s", time.monotonic() - began)
    return int(disk["compared"]["differs_bytes"])


def verify_and_repair(s: Scenario, runs: Host, console: alone.Console) -> alone.Console:
    """Returns a new console."""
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
    again: alone.Console = s.vm.console(runs)  # droverd was restarted
    again.type("md5sum /dev/vda; echo read $((1 + 1))\n")
    s.check(again.wait("read 2", 60), "the disk can't be read")
    s.check_safety(sums[0].split()[0] in again.text, "the guest reads something else")
    return again


def grow_and_trim(s: Scenario, console: alone.Console) -> None:
    began = time.monotonic()
    s.cluster.ask("disk", "grow", NAME, "512M")
    console.type("until [ $(cat /sys/block/vda/size) = 1048576 ]; do sleep 0.2; done; echo grown $((1 + 1))\n")
    s.check(console.wait("grown 2", 60), "the guest does not see the new size")
    s.figure("grow_to_guest_s", time.monotonic() - began)
    console.type(f"dd if=/dev/urandom of=/dev/vda bs=1M count=64 seek={END_MIB} conv=fsync; echo extended $((1 + 1))\n")
    s.check(console.wait("extended 2", 60), f"what is new can't be written: {console.text[-300:]!r}")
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


def run(s: Scenario) -> None:
    vm = s.vm = alone.ClusterVm(s, NAME, NUMBER, [
        "--kernel", drover.KERNEL, "--initrd", drover.INITRD, "--cmdline",
        f"console=ttyS0 quiet lab.guest=shell lab.address=10.77.0.106/24{drover.QUICKER}", "--disk", f"{SIZE_MIB}M"],
        memory=drover.GUEST_MEMORY, cpus=1)
    host = vm.start()
    console = vm.console(host)
    s.check(console.wait("[/~] # ", BOOT_S), f"the guest does not come up: {console.text[-300:]!r}")
    console = verify_and_repair(s, host, console)
    grow_and_trim(s, console)
    console.close()


def end(s: Scenario) -> None:
    if hasattr(s, "vm"):
        s.vm.kill()
        s.cluster.ask("disk", "delete", NAME)
