# SPDX-License-Identifier: Apache-2.0
"""One sector below a VM's disk can't be read: the VM notices nothing, its copy is mended from the other host, and an event says which device
it was, and what to do."""
from __future__ import annotations

import re
import time
from typing import TYPE_CHECKING

from lab import own_disks, settings

if TYPE_CHECKING:
    from lab.host import Host
    from lab.scenario import Guest, Scenario

COVERS = ("storage", "node-agent/storage", "node-agent/decide")
FRESH = SPOILS = True
MEMORY_MIB = 1792  # one host has its disks in memory
NAME, DEVICE_MIB, PLACE_MIB = "scratched", 640, 40  # PLACE: between the server's records and its heartbeats
HEAD_MIB = 516  # of a volume, before what the VM sees
CHUNK = 65536
SOUND_READS = 12  # more than DRBD logs
DELAY_MS = 150  # DRBD compares the replicas for longer than droverd takes to attach one
UNREPORTED_S = 1.5  # droverd is stopped for so long, which its lease outlasts
SETTINGS = "/sys/bus/pseudo/drivers/scsi_debug"
# Disks that really say that one sector is bad, unlike the device mapper's.
GIVE = f"""set -e
modprobe -a sd_mod
modprobe scsi_debug dev_size_mb={DEVICE_MIB} delay=0 lbpu=1 lbpws=1 medium_error_count=8
for try in $(seq 50); do name=$(ls {SETTINGS}/adapter0/host*/target*/*/block 2>/dev/null) && break; sleep 0.1; done
echo /dev/$name
"""
# Where the pool keeps this part of the volume.
FIND = """set -e
id=$(dmsetup table drover-drover--{uid} | cut -d' ' -f5)
dmsetup message drover-pool-tpool 0 reserve_metadata_snap
thin_dump --metadata-snap --dev-id $id /dev/mapper/drover-pool_tmeta > /run/map || true
dmsetup message drover-pool-tpool 0 release_metadata_snap
dmsetup table drover-pool_tdata
cat /run/map
"""
# Reads a bad sector, and leaves droverd stopped from before it can report the detach. Without droverd, the read must wait.
READ_UNREPORTED = f"""
agent=$(systemctl show -p MainPID --value droverd)
kill -STOP $agent
dd if=/dev/mapper/drover-{{uid}} of=/run/read bs=1M skip={{place}} count=1 iflag=direct status=none >/dev/null 2>&1 &
sleep {UNREPORTED_S}
if grep -q '^10000: .* ds:UpToDate/UpToDate' /proc/drbd; then
    : > /run/waited
    kill -CONT $agent
    until [ -e /var/lib/drover/disks/minor-10000.failed ]; do :; done  # ends while a child of droverd syncs that file
    kill -STOP $agent
fi
until grep -qE 'ds:(Failed|Diskless)' /proc/drbd; do sleep 0.05; done
"""


def find_sector(host: Host, uid: str, place_mib: int = PLACE_MIB) -> int:
    """Of the device, for the disk's byte at `place_mib`."""
    said = host.run(FIND.format(uid=uid)).out
    start = int(said.split("\n", 1)[0].split()[-1])
    block = (HEAD_MIB + place_mib) * 1048576 // CHUNK
    for line in said.splitlines():
        numbers = {name: int(value) for name, value in re.findall(r'(\w+)="(\d+)"', line)}
        first, length = numbers.get("origin_begin", numbers.get("origin_block")), numbers.get("length", 1)
        if first is not None and first <= block < first + length:
            return start + (numbers.get("data_begin", numbers.get("data_block", 0)) + block - first) * CHUNK // 512
    raise AssertionError(f"the volume has nothing there: {said[:500]}")


def read_bad(s: Scenario, guest: Guest, victim: Host, uid: str) -> None:
    """As the guest would: it gets what it has written. It then writes to the peer alone, and the reattach meets a slow network."""
    victim.run(f"head -c 1M /dev/urandom > /run/was; dd if=/run/was of=/dev/mapper/drover-{uid} bs=1M seek={PLACE_MIB} oflag=direct status=none")
    sector = find_sector(victim, uid)
    s.say(f"sector {sector} of {victim.name}'s device can't be read from now on")
    victim.run(f"echo {sector} > /sys/module/scsi_debug/parameters/medium_error_start; echo 2 > {SETTINGS}/opts")
    victim.run("modprobe sch_netem")
    victim.run(["flock", f"/var/lib/drover/disks/drover-{uid}.lock", "sh", "-ec", f"""
        trap 'kill -CONT $agent' EXIT
        {READ_UNREPORTED.format(uid=uid, place=PLACE_MIB)}
        echo 0 > {SETTINGS}/opts  # a real disk puts another sector in its place once it is written
        dd if=/run/was of=/dev/mapper/drover-{uid} bs=1M seek={PLACE_MIB + 1} oflag=direct status=none && : > /run/acknowledged &
        sleep {UNREPORTED_S}
        [ ! -e /run/acknowledged ] || : > /run/early
        kill -CONT $agent
        wait
        grep -qE 'ds:(Failed|Diskless)/UpToDate' /proc/drbd
        tc qdisc replace dev drover0 root netem delay {DELAY_MS}ms"""])
    victim.run("until grep -qE 'ds:(Inconsistent|UpToDate)/' /proc/drbd; do sleep 0.2; done; tc qdisc del dev drover0 root", timeout=60)
    s.check_safety(victim.run("test -e /run/waited", check=False).status == 0, "the replica was detached before its evidence was stored")
    s.check_safety(victim.run("test -e /run/early", check=False).status != 0, "a write was acknowledged before droverd reported the error")
    s.check_safety(victim.run("cmp /run/read /run/was", check=False).status == 0, "the guest reads something else")
    kept = f"dd if=/dev/mapper/drover-{uid} bs=1M skip={PLACE_MIB + 1} count=1 iflag=direct status=none | cmp - /run/was"
    s.check_safety(victim.run(kept, check=False, timeout=60).status == 0, "a write is lost that was made while the replica was detached")


def read_bad_without_agent(s: Scenario, victim: Host, uid: str) -> None:
    """Sound reads queue behind the bad one, and a command of DRBD holds its lock until they end. Then droverd starts."""
    place, read = PLACE_MIB + 1, f"dd if=/dev/mapper/drover-{uid} bs=4k count=1 iflag=direct status=none"
    sector = find_sector(victim, uid, place)
    victim.run(f"""set -e; dmesg --clear; systemctl stop droverd
        echo {sector} > /sys/module/scsi_debug/parameters/medium_error_start; echo 2 > {SETTINGS}/opts
        {read} skip={place * 256} of=/run/read.0 &
        until dmesg | grep -q 'Failing path'; do sleep 0.05; done
        echo 0 > {SETTINGS}/opts
        for n in $(seq {SOUND_READS}); do {read} skip=$(({PLACE_MIB * 256} + n)) of=/run/read.$n & done
        drbdsetup disk-options 10000 --c-max-rate=50M &
        sleep 0.5; systemctl start droverd; wait""", timeout=60)
    s.check("wait for a quorum" not in victim.run("journalctl -u droverd").out, "droverd reports a quorum loss at its start")
    found = victim.run(f"cat $(seq -f /run/read.%g 0 {SOUND_READS}) | cmp -n {4096 * (SOUND_READS + 1)} - /run/was", check=False)
    s.check_safety(found.status == 0, f"the guest reads something else: {found.out}{found.err}")
    s.check(f"suspected IO error sector {place * 2048}\n" in victim.run("dmesg").out, "the repair does not learn the bad offset")
    victim.run("until grep -q ds:UpToDate/UpToDate /proc/drbd && [ ! -e /var/lib/drover/disks/minor-10000.failed ]; do sleep 0.5; done", timeout=120)


def wait_event(s: Scenario, after: int) -> str:
    end = time.monotonic() + 60 * settings.slack()
    while True:
        for event in s.cluster.events(after):
            if event["kind"] == "disk.unreadable":
                return str(event["text"])
        s.check(time.monotonic() < end, f"no event tells of it: {[event['text'] for event in s.cluster.events(after)]}")
        time.sleep(1)


def check_no_stale_snapshot(s: Scenario, guest: Guest, victim: Host, uid: str) -> None:
    """A snapshot of a replica that is being resynced would lack what the guest wrote to the peer alone."""
    guest.writer.stop()
    s.cluster.ask("vm", "pause", guest.name)  # beside the guest, an emulated host takes longer for a snapshot than for the resync
    s.cluster.ask("cluster", "set", "fill-limit", "1M")
    victim.run(["flock", f"/var/lib/drover/disks/drover-{uid}.lock", "sh", "-ec",  # else droverd would reattach it at once
                f"drbdsetup detach 10000; dd if=/dev/urandom of=/dev/mapper/drover-{uid} bs=1M seek=264 count=64 oflag=direct status=none"],
               timeout=200)
    victim.run("until grep -q SyncTarget /proc/drbd; do sleep 0.5; done", timeout=120)
    said = victim.run(["drover", "snapshot", "create", guest.name, "stale"], timeout=200, check=False)
    s.check("SyncTarget" in victim.run("cat /proc/drbd").out, "the resync ended before the snapshot")
    s.check_safety(said.status != 0 and "not in sync" in said.err, f"the snapshot is not refused: {said.out} {said.err}")
    s.cluster.ask("cluster", "set", "fill-limit", "none")
    victim.run("until grep -q UpToDate/UpToDate /proc/drbd; do sleep 0.5; done", timeout=300)
    s.cluster.ask("vm", "resume", guest.name)


def run(s: Scenario) -> None:
    victim, other = s.lab.hosts[:2]
    device = victim.run(GIVE, timeout=60).out.strip()
    s.cluster.ask("storage", "add", victim.name, device)
    s.cluster.ask("disk", "create", NAME, own_disks.SIZE, "--on", victim.name, "--on", other.name)
    guest = own_disks.create_vm(s, size=NAME)
    found = own_disks.wait_copies(s, guest, 90)
    if guest.host is not victim:
        s.cluster.ask("vm", "migrate", guest.name, "--to", victim.name)
    epoch, after = s.cluster.vm(guest.name)["epoch"], s.cluster.last_event()
    began = time.monotonic()
    read_bad(s, guest, victim, found["uid"])
    text = wait_event(s, after)
    s.say(text)
    s.check(victim.name in text and device in text, "the event does not name the device")
    while "ro:Primary/Secondary ds:UpToDate/UpToDate" not in victim.run("cat /proc/drbd").out:
        s.check(time.monotonic() < began + 90 * settings.slack(), "the copy is not mended")
        time.sleep(1)
    s.figure("mended_s", time.monotonic() - began)
    victim.run("while [ -e /var/lib/drover/disks/minor-10000.failed ]; do sleep 0.5; done", timeout=30)
    s.check(guest.writer.connections == 1, "the repair has stalled the VM's writer")
    guest.writer.patience_s = 60  # the disk now waits for droverd's start, whose scan alone takes an emulated host 10 s
    s.check(guest.writer.wait_count(2, 60), "the VM takes no records")
    read_bad_without_agent(s, victim, found["uid"])
    own_disks.wait_copies(s, guest, 90)
    s.check(guest.writer.wait_count(20, 60), "the VM takes no records")
    s.check(guest.writer.connections == 1, "the VM's writer had to connect again")
    vm = s.cluster.vm(guest.name)
    s.check(vm["epoch"] == epoch and vm["host"] == victim.name, f"the VM was migrated, or started anew: {vm}")
    check_no_stale_snapshot(s, guest, victim, found["uid"])
    own_disks.check_copies(s, guest)
    s.check_no_resets()
