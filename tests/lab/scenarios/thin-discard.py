# SPDX-License-Identifier: Apache-2.0
"""A resync sends zeros as discards, and dm-thin silently skips a discard whose blocks are locked. Removing a snapshot during a resync is
safe only because those locks belong to one volume. This checks that assumption on the lab's kernel."""
from lab import scenario

COVERS = ("storage", "node-agent/storage")
CLUSTER = False
HOSTS = 1
SPOILS = LONG = True
# Volume 2 is a snapshot of volume 1.
SETUP = """set -e
export DM_DISABLE_UDEV=1
modprobe -a loop dm-thin-pool
cd $(mktemp -d)
truncate -s 8M meta data
dmsetup create data --table "0 16384 linear $(losetup -f --show data) 0"
dmsetup create test --table "0 16384 thin-pool $(losetup -f --show meta) /dev/mapper/data 128 0"
for v in 1 3; do
    dmsetup message test 0 "create_thin $v"
    dmsetup create v$v --table "0 128 thin /dev/mapper/test $v"
    dd if=/dev/urandom of=/dev/mapper/v$v bs=64k count=1 oflag=direct status=none
done
dmsetup suspend v1
dmsetup message test 0 "create_snap 2 1"
dmsetup resume v1
dmsetup create v2 --table "0 128 thin /dev/mapper/test 2"
dmsetup status test | grep -q ' discard_passdown'
"""
# Discards take their locks, and then wait for the read of volume 3, which the suspended device holds. A skipped one would not wait.
# dm-thin does not count a waiting discard as in flight, so the process's state shows it.
RACE = """set -e
export DM_DISABLE_UDEV=1
pending() { while grep -qs "^State:.[RS]" /proc/$!/status; do sleep 0.1; done; sleep 2; }
dmsetup suspend --noflush --nolockfs data
dd if=/dev/mapper/v3 of=/dev/null bs=4k count=1 iflag=direct status=none &
pending
busybox blkdiscard /dev/mapper/v2 &
pending
grep -q "^State:.D" /proc/$!/status
busybox blkdiscard /dev/mapper/v1 &
pending
dmsetup resume data
wait
dmsetup status v1
"""


def run(s: scenario.Scenario) -> None:
    host = s.lab.hosts[0]
    host.run(SETUP, timeout=120)
    mapped = int(host.run(RACE, timeout=60).out.split()[3])
    s.figure("sectors_left", mapped)
    s.check_safety(mapped == 0, "the kernel skipped a discard because of another volume's")
