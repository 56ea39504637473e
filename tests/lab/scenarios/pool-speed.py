# SPDX-License-Identifier: Apache-2.0
"""Each host reports the write time of its slowest device as soon as its devices change. DRBD's barrier flushes are off only while
the replicas are in sync."""
from __future__ import annotations

import json
from typing import TYPE_CHECKING

from lab import cryptsetup, own_disks

if TYPE_CHECKING:
    from lab.host import Host
    from lab.scenario import Scenario

COVERS = ("storage", "node-agent/storage")
FRESH = SPOILS = True
SLOW_MS = 200
RESULTS = "/var/lib/drover/disks/write-times"
# NAME MIB DELAY_MS. It has 4096-byte sectors, and the offset hides the loop device from LVM.
DEVICE = """set -e
modprobe -a loop dm-delay
truncate -s $(($2 + 1))M /var/lib/drover/$1
loop=$(losetup --find --show --direct-io=on --sector-size 4096 /var/lib/drover/$1)
DM_DISABLE_UDEV=1 dmsetup create $1 --table "0 $(($2 * 2048)) delay $loop 2048 0 $loop 2048 $3"
"""


def write_ms(s: Scenario, host: Host) -> float:
    return float(s.cluster.read(f"/nodes/{host.name}/storage")["sync_write_us"]) / 1000


def add_device(s: Scenario, host: Host, name: str, delay_ms: int) -> None:
    """LVM's header takes 17 MiB, so the device ends with its last extent."""
    host.run(["sh", "-c", DEVICE, "sh", name, str(17 + 2048), str(delay_ms)])
    s.cluster.ask("storage", "add", host.name, f"/dev/mapper/{name}")
    s.figure(f"{name}_ms", write_ms(s, host))


def wait_for(host: Host, condition: str) -> None:
    host.run(f"until {condition}; do sleep 0.3; done", timeout=90)


def check_devices(s: Scenario, host: Host) -> None:
    add_device(s, host, "fast", 0)
    s.check(int(host.run(f"grep -v directory {RESULTS}").out.split()[1]) > 0, "the first device was not measured")
    add_device(s, host, "slow", SLOW_MS)
    s.check(write_ms(s, host) >= 0.9 * SLOW_MS, "the slow device does not count")
    listing = host.run(f"drover storage list; drover storage show {host.name}").out
    s.say(listing)
    s.check("(slow) for a durable write" in listing, "the pool is not shown as slow")
    s.cluster.ask("storage", "remove", host.name, "/dev/mapper/slow")
    s.check(0 < write_ms(s, host) < 0.9 * SLOW_MS, "a removed device still counts")
    host.run(["sh", "-c", DEVICE, "sh", "empty", "8", "2"])
    checks = json.loads(host.run("drover --json node check --device /dev/mapper/empty", check=False).out)["checks"]
    s.check([one["state"] for one in checks if one["what"] == "device"] == ["weak"], f"node check on a slow device: {checks}")


def check_barriers(s: Scenario, one: Host, other: Host) -> None:
    s.cluster.ask("disk", "create", "data", "64M", "--on", one.name, "--on", other.name)
    for host in (one, other):
        wait_for(host, "grep -q wo:d /proc/drbd")
    wait_for(other, f"grep -v directory {RESULTS} | grep -q ' [1-9]'")

    s.say("the link ends while one droverd is down; its pool is measured again, as after an update")
    uid = s.cluster.read("/disks/data")["uid"]
    other.run(f"systemctl stop droverd && rm {RESULTS} && drbdsetup down drover-{uid}")
    wait_for(one, "grep -q wo:f /proc/drbd")
    other.run("systemctl start droverd")
    own_disks.wait(s, "data", "the replicas are not in sync", lambda disk: all(copy["state"] == "current" for copy in disk["copies"]))
    for host in (one, other):
        wait_for(host, "grep -q wo:d /proc/drbd")
    wait_for(other, f"grep -q ' [1-9]' {RESULTS}")


def run(s: Scenario) -> None:
    one, other = s.lab.hosts[:2]
    check_devices(s, one)
    s.figure("no_pool_ms", write_ms(s, other))
    s.check(write_ms(s, other) > 0, "a host without a pool reports no write time")
    cryptsetup.bring(other)
    s.cluster.ask("storage", "encrypt", other.name)  # the disk creates this pool in a file
    check_barriers(s, one, other)
    s.check_no_resets()
