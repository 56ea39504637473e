# SPDX-License-Identifier: Apache-2.0
"""The only in-sync replica has bad sectors, and its peer is off. The guest gets errors there and does not hang, the rebuild copies the
rest, and the absent replica is kept. When it returns, it repairs the blocks that a snapshot proves unchanged; the administrator decides
about the other one."""
from __future__ import annotations

import time

from lab import bad_drive, own_disks, scenario

COVERS = ("storage", "node-agent/storage", "node-agent/agent/storage", "node-agent/decide", "standby")
FRESH = SPOILS = True
MEMORY_MIB = bad_drive.MEMORY_MIB
READ, WRITTEN, COPIED = 40, 44, 48  # places, by what finds them


def lose_under_guest(s: scenario.Scenario, bad: bad_drive.BadDrive) -> None:
    bad.spoil(READ)
    began = time.monotonic()
    bad.check_guest_reads(READ, "unreadable")
    s.figure("read_error_s", time.monotonic() - began)
    bad.check_guest_reads(READ, sector=8)
    bad.spoil(WRITTEN)
    began = time.monotonic()
    bad.write(WRITTEN, "beside", first_block=1, blocks=1)  # the pool must copy the chunk, which the snapshot shares
    s.figure("write_beside_s", time.monotonic() - began)
    bad.wait("the snapshot has its marker too",
             lambda disk: any(block["snapshot"] and block["state"] != "marking" for block in disk["lost_blocks"]))
    bad.wait_lost(READ, WRITTEN)


def run(s: scenario.Scenario) -> None:
    bad = bad_drive.BadDrive(s)
    guest, absent = bad.guest, bad.peer
    bad.write(WRITTEN)
    bad.write(COPIED)
    s.cluster.ask("snapshot", "create", guest.name, "before")
    bad.write(READ)
    s.cluster.ask("cluster", "set", "heal-after", "60")
    absent.power_cut()
    bad.wait_states({bad.host: "current", absent: "behind"})
    bad.wait("the peer is fenced", lambda _: bool(bad.events("host.dead")))
    lose_under_guest(s, bad)

    bad.spoil(COPIED)
    s.cluster.ask("cluster", "set", "heal-after", "1")
    rebuilt = {bad.host: "current", bad.third: "current", absent: "kept"}
    bad.wait_states(rebuilt)
    bad.wait_lost(READ, WRITTEN, COPIED)
    s.say(bad.host.run(["drover", "disk", "show", bad_drive.NAME]).out)
    s.cluster.ask("vm", "migrate", guest.name, "--to", bad.third.name)
    for place in (READ, WRITTEN, COPIED):
        bad.check_guest_reads(place, "unreadable")
    alerts = bad.events("disk.blocks_lost")
    s.check(len(alerts) == 3 and f"offset {COPIED << 20}" in alerts[-1], f"each loss is not reported once: {alerts}")
    s.check(not bad.events("disk.unreadable"), "an event calls a lost sector repaired")

    bad.power_on(absent)
    bad.wait_lost(READ)
    bad.check_guest_reads(COPIED)
    bad.check_guest_reads(WRITTEN)
    bad.check_guest_reads(WRITTEN, "beside", sector=8)
    bad.check_guest_reads(READ, "unreadable")
    bad.wait_states(rebuilt)
    s.check_safety("cs:Connected" not in absent.run("cat /proc/drbd", check=False).out, "the kept replica has reconnected")

    s.cluster.ask("disk", "recover-blocks", bad_drive.NAME, "--from", absent.name, "--yes")
    bad.wait_lost()
    bad.check_guest_reads(READ)
    bad.wait_states({bad.host: "current", bad.third: "current"})
    for place in (READ, WRITTEN, COPIED):
        bad.check_replica_has(bad.host, place)
    s.check(not bad.events("disk.differs"), "the replicas have differed")
    own_disks.check_copies(s, guest)
    s.check_no_resets(but=(absent,))
