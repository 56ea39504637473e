# SPDX-License-Identifier: Apache-2.0
"""A host gets a device for disks. One copy of a running VM's disk moves there; then the VM's own host is drained, and the VM runs on the
copy that was moved, with every acknowledged record."""
import time

from lab import own_disks, scenario
from lab.paths import LabError

COVERS = ("node-agent/storage", "node-agent/decide", "consensus")
SPOILS = True  # end() wipes the device of a pool
DEVICE, MOUNTED = "/dev/disk/by-id/virtio-shared5", "/dev/disk/by-id/virtio-data"


def run(s: scenario.Scenario) -> None:
    guest = own_disks.create_vm(s)
    copies = [copy["host"] for copy in own_disks.wait_copies(s, guest, 60)["copies"]]
    new = next(host.name for host in s.lab.hosts if host.name not in copies)
    old = next(name for name in copies if name != guest.host.name)
    try:
        s.cluster.ask("storage", "add", new, MOUNTED)
        s.check(False, "a device with a file system was taken")
    except LabError as error:
        s.say(f"refused as it should be: {error}")
    s.cluster.ask("storage", "add", new, DEVICE)
    began = time.monotonic()
    s.cluster.ask("disk", "move", guest.name, "--from", old, "--to", new)
    while {copy["host"] for copy in own_disks.wait_copies(s, guest, 240)["copies"]} != {guest.host.name, new}:
        s.check(time.monotonic() - began < 600, "the copy does not move")
        time.sleep(1)
    s.figure("move_copy_s", time.monotonic() - began)
    s.check(guest.writer.wait_count(10, 30), "the VM takes no records")
    was = guest.host
    s.cluster.ask("node", "drain", was.name)
    s.cluster.wait_vm(guest.name, lambda vm: vm["host"] == new, 120)
    s.cluster.ask("node", "undrain", was.name)
    own_disks.check_copies(s, guest)
    s.check_no_resets()


def end(s: scenario.Scenario) -> None:
    s.lab.wipe_shared_disk(5)
