# SPDX-License-Identifier: Apache-2.0
"""A host's system disk is nearly full, its storage for disks is not: a raw disk goes there as it is read, and a qcow2 image is refused before it
is sent."""
from __future__ import annotations

from typing import TYPE_CHECKING

from lab import own_disks

if TYPE_CHECKING:
    from lab.scenario import Scenario

COVERS = ("cli", "node-agent/images")
FRESH = SPOILS = True
SIZE_MIB, DATA_MIB, FREE_MIB = 1100, 64, 40  # /run has some 190
MAKE = f"""set -e
cd /run
(head -c 510 /dev/zero; printf '\\125\\252'; head -c {(DATA_MIB << 20) - 512} /dev/urandom) > old.raw
truncate -s {SIZE_MIB}M old.raw
qemu-img convert -O qcow2 old.raw old.qcow2
left=$(df --output=avail -m /var/lib/drover | tail -n 1)
fallocate -l $((left - {FREE_MIB}))M /var/lib/drover/ballast
"""


def run(s: Scenario) -> None:
    host = s.lab.hosts[0]
    s.cluster.ask("storage", "add", host.name, "/dev/disk/by-id/virtio-shared5")
    host.run(MAKE, timeout=120)
    refused = host.run("cd /run && drover disk import small old.qcow2 --copies 1 --on h1", timeout=120, check=False)
    s.say(refused.err.strip())
    s.check(refused.status != 0 and "qemu-img convert -O raw old.qcow2" in refused.err, f"an image that finds no room: {refused.out} {refused.err}")
    host.run("cd /run && drover disk import old old.raw --copies 1 --on h1", timeout=300)
    disk = own_disks.wait(s, "old", "it is not ready", lambda disk: disk["state"] == "ready")
    compared = host.run(f"dd if=/dev/mapper/drover-{disk['uid']}-data bs=1M count={DATA_MIB} iflag=direct status=none | cmp -n {DATA_MIB << 20} - /run/old.raw", timeout=120, check=False)
    s.check_safety(compared.status == 0, f"the imported disk differs from its source: {compared.out}{compared.err}")
    s.check(disk["size"] == f"{SIZE_MIB}M", f"it has another size: {disk}")
