# SPDX-License-Identifier: Apache-2.0
"""Three hosts that share nothing: a VM on a disk with two copies. Its host loses its power, and the VM runs on the other copy with
every acknowledged record; the host that comes back is brought up to date by itself."""
import time

from lab import own_disks, scenario

COVERS = ("node-agent/storage", "node-agent/decide", "consensus")


def run(s: scenario.Scenario) -> None:
    guest = own_disks.create_vm(s)
    own_disks.wait_copies(s, guest, 60)
    lost, after = guest.host, s.cluster.last_event()
    s.say(f"power cut: {lost.name}")
    fault = time.monotonic()
    lost.power_cut()
    s.wait_moved(guest, fault, lost)
    s.check_proof(after, lost)
    s.check_safety({copy["host"]: copy["state"] for copy in own_disks.disk(s, guest)["copies"]}[lost.name] == "behind",
                   "the copy of the lost host is not recorded as behind")
    s.say(f"power on: {lost.name}")
    back = time.monotonic()
    lost.power_on()
    lost.wait_ready()
    s.cluster.wait_nodes_up(60)
    own_disks.wait_copies(s, guest, 120)
    s.figure("power_on_to_both_copies_s", time.monotonic() - back)
    own_disks.check_copies(s, guest)
    s.check_no_resets()
