# SPDX-License-Identifier: Apache-2.0
"""A VM on a disk with two copies migrates between their hosts while it writes, and back: only its memory is sent."""
import time

from lab import own_disks, scenario

COVERS = ("node-agent/storage", "node-agent/decide", "vmm/storage")
MOVES = 2


def run(s: scenario.Scenario) -> None:
    guest = own_disks.create_vm(s)
    copies = [copy["host"] for copy in own_disks.wait_copies(s, guest, 60)["copies"]]
    took, pauses = [], []
    for _ in range(MOVES):
        target = next(name for name in copies if name != guest.host.name)
        began = time.monotonic()
        s.cluster.ask("vm", "migrate", guest.name, "--to", target)
        took.append(time.monotonic() - began)
        vm = s.cluster.wait_vm(guest.name, lambda vm, at=target: vm["host"] == at, 30)
        pauses.append(vm["last_migration"]["downtime_ms"])
        s.check(guest.writer.wait_count(10, 30), "it takes no records after it has migrated")
    s.figure("migration_s", sorted(took)[len(took) // 2])
    s.figure("downtime_ms", max(pauses))
    own_disks.check_copies(s, guest)
    s.check_no_resets()
