# SPDX-License-Identifier: Apache-2.0
"""A replica move and a verification meet bad sectors, and take them from the in-sync replica. A resync meets one whose data no
other replica has: the out-of-date replica is kept until the administrator releases it, and a write ends the loss."""
from __future__ import annotations

from lab import bad_drive, own_disks, scenario

COVERS = ("storage", "node-agent/storage", "node-agent/agent/storage", "node-agent/decide", "standby")
FRESH = SPOILS = True
MEMORY_MIB = bad_drive.MEMORY_MIB
MOVED, VERIFIED, RESYNCED = 40, 44, 48  # places, by what finds them


def repair_from_peer(s: scenario.Scenario, bad: bad_drive.BadDrive) -> None:
    bad.write(MOVED)
    s.cluster.ask("snapshot", "create", bad.guest.name, "before")
    bad.write(VERIFIED)
    bad.spoil(MOVED)
    s.cluster.ask("disk", "move", bad_drive.NAME, "--from", bad.peer.name, "--to", bad.third.name, "--yes")
    bad.wait_states({bad.host: "current", bad.third: "current"})
    bad.check_replica_has(bad.third, MOVED)
    bad.check_replica_has(bad.host, MOVED)
    s.check(len(bad.events("disk.unreadable")) == 1, f"the repair is not reported once: {bad.events('disk.unreadable')}")
    s.check_safety(not bad.events("disk.blocks_lost"), "a block was lost that the peer had")


def lose_in_resync(s: scenario.Scenario, bad: bad_drive.BadDrive) -> None:
    stale = bad.third
    bad.write(RESYNCED, "older")
    s.cluster.ask("node", "drain", bad.peer.name)  # as in a cluster of two hosts, none can take a new replica
    stale.power_cut()
    bad.wait_states({bad.host: "current", stale: "behind"})
    bad.write(RESYNCED)
    bad.spoil(RESYNCED)
    bad.power_on(stale)
    bad.wait_lost(RESYNCED)
    bad.check_guest_reads(RESYNCED, "unreadable")
    bad.wait("the stale replica is kept", lambda disk: [copy["host"] for copy in disk["copies"] if copy["kept"]] == [stale.name])
    s.cluster.ask("disk", "release-replica", bad_drive.NAME, stale.name, "--yes")
    bad.wait_states({bad.host: "current", stale: "current"})
    s.cluster.ask("vm", "migrate", bad.guest.name, "--to", stale.name)
    bad.check_guest_reads(RESYNCED, "unreadable")
    bad.write(RESYNCED, "newer", blocks=1)
    bad.check_guest_reads(RESYNCED, "newer")
    bad.check_guest_reads(RESYNCED, sector=8)
    bad.wait_lost()


def repair_in_verification(s: scenario.Scenario, bad: bad_drive.BadDrive) -> None:
    """The bad drive is the peer's now. The whole disk would take an emulated host minutes, so the end is not awaited."""
    bad.spoil(VERIFIED)
    count = len(bad.events("disk.verified"))
    bad.host.run("dmesg -c")
    s.cluster.ask("disk", "verify", bad_drive.NAME)
    bad.wait_readable(bad.host, VERIFIED)
    bad.check_replica_has(bad.host, VERIFIED)
    bad.host.run("until [ $(dmesg | grep -c 'Verify start sector: 0') -ge 2 ]; do sleep 2; done", timeout=120)
    s.check_safety(len(bad.events("disk.verified")) == count, "the verification counts although a bad sector has ended it")
    s.check_safety(len(bad.events("disk.blocks_lost")) == 1, "a block was lost that the peer had")


def run(s: scenario.Scenario) -> None:
    bad = bad_drive.BadDrive(s)
    repair_from_peer(s, bad)
    lose_in_resync(s, bad)
    repair_in_verification(s, bad)
    own_disks.check_copies(s, bad.guest)
    s.check_no_resets(but=(bad.third,))
