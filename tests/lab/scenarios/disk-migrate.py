# SPDX-License-Identifier: Apache-2.0
"""A VM on a disk with two copies migrates between their hosts while it writes, and back: only its memory is sent.
Then its host is shut down, and reports that it has left only when the disk is closed there. Otherwise the disk would wait for the other
host forever, and LVM, which reads it while a stock Debian shuts down, would hang."""
import time

from lab import own_disks, replica_moves, scenario

COVERS = ("storage", "node-agent/storage", "node-agent/decide", "vmm/storage")
MOVES = 2


def migrate(s: scenario.Scenario, guest: scenario.Guest) -> None:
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


def reboot(s: scenario.Scenario, guest: scenario.Guest) -> None:
    host = guest.host
    s.say(f"{host.name}: drover node shutdown")
    began = time.monotonic()
    host.run("drover node shutdown", timeout=150)
    s.figure("shutdown_s", time.monotonic() - began)
    seen = host.run("cat /proc/drbd").out
    s.check("ro:Primary" not in seen and " s-" not in seen, f"a disk is open on the host that has left: {seen}")
    s.check(guest.host is not host, f"{guest.name} is still there")
    resets = host.resets
    host.run("systemctl reboot", check=False)
    while host.resets == resets and time.monotonic() - began < 150:
        time.sleep(0.2)
    s.check(host.resets > resets, f"{host.name} does not reboot")
    host.wait_ready()
    s.cluster.wait_nodes_up(60 + 4 * s.lease_s)
    own_disks.wait_copies(s, guest, 120)


def run(s: scenario.Scenario) -> None:
    guest = own_disks.create_vm(s)
    migrate(s, guest)
    own_disks.wait_copies(s, guest, 120)
    replica_moves.check_records(s, guest)  # now, because the resync after the reboot could hide a difference
    s.check(guest.writer.wait_count(10, 60), "the VM takes no records after its replicas were compared")
    s.check_no_resets()
    rebooted = guest.host
    reboot(s, guest)
    own_disks.check_copies(s, guest)
    s.check_no_resets(but=(rebooted,))
