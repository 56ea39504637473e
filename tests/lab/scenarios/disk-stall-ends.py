# SPDX-License-Identifier: Apache-2.0
"""The device below a host's storage pool hangs for as long as the kernel takes to reset a RAID controller. With default settings, the VM
waits and then continues without a restart."""
import time

from lab import dying_disk, own_disks, scenario

COVERS = ("storage", "node-agent/storage", "node-agent/agent")
FRESH = SPOILS = LONG = True
STALL_S = 100


def run(s: scenario.Scenario) -> None:
    try:
        dying_disk.give(s)
        guest = own_disks.create_vm(s)
        own_disks.wait_copies(s, guest, 60)
        victim, after = guest.host, s.cluster.last_event()
        s.cluster.prefer(s.lab.hosts[2])
        s.say(f"the disk of {victim.name} hangs for {STALL_S} s")
        end = time.monotonic() + STALL_S
        dying_disk.stall(victim)
        dying_disk.wait_warning(s, "not responding")
        time.sleep(max(0.0, end - time.monotonic()))
        victim.run("DM_DISABLE_UDEV=1 dmsetup resume below")
        s.check(guest.writer.wait_count(5, 90), "the VM takes no records after the stall")
        s.figure("writes_again_s", time.monotonic() - end)
        kinds = [event["kind"] for event in s.cluster.events(after)]
        s.say(f"events: {kinds}")
        s.check(not {"host.dead", "vm.started"} & set(kinds), f"the VM was restarted: {kinds}")
        s.check_no_resets()
        own_disks.check_copies(s, guest)
    finally:
        dying_disk.wipe(s.lab)
