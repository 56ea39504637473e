# SPDX-License-Identifier: Apache-2.0
"""PostgreSQL serves pgbench from ext4 on a replicated disk with a write cache, through migrations and ten power cuts. No acknowledged
commit may be lost. At the end the balances must agree, pg_amcheck and e2fsck must find nothing, and the replicas must be equal.

DROVER_LAB_STEPS names other steps: `migrate`, or who loses power: `own` (the VM's host), `peer`, `pair` (both), `all`."""
from __future__ import annotations

import os
import subprocess
from typing import TYPE_CHECKING

from lab import caching, guest_disk, own_disks
from lab.caching import postgres
from lab.caching.shell_guest import ShellGuest

if TYPE_CHECKING:
    from lab.scenario import Scenario

COVERS = ("vmm/virtio/block", "migration", "storage", "node-agent/storage")
FRESH = LONG = SPOILS = True
DISK_CACHE = "writeback"
STEPS = os.environ.get("DROVER_LAB_STEPS", "migrate,own,peer,pair,own,all,peer,migrate,own,pair,peer,all").split(",")
COMMITS = 50  # at least, between two steps
SHARED = "/dev/disk/by-id/virtio-shared"
SUMS = {"accounts": "abalance", "tellers": "tbalance", "branches": "bbalance", "history": "delta"}


def before() -> None:
    postgres.ensure()


class Database:
    def __init__(self, s: Scenario) -> None:
        self.s, self.guest, self.acknowledged = s, ShellGuest(s, "database", postgres.DISK_MIB), list[str]()
        guest_disk.copy_into(os.path.join(postgres.ensure(), "disk.raw"), s.lab.shared_disk(0))
        s.say("copying the file system")
        self.guest.host.run(f"dd if={SHARED}0 of={self.guest.device} bs=4M count={postgres.DISK_MIB // 4} iflag=direct oflag=direct,dsync conv=sparse",
                            timeout=400)
        self.load = self.start()

    def start(self) -> postgres.Load:
        self.s.say("starting PostgreSQL")
        self.guest.run(postgres.START, 600)
        self.check_commits()
        return postgres.Load(self.guest.address, self.acknowledged)

    def query(self, text: str) -> list[str]:
        done = postgres.run(self.guest.address, "psql", "--no-align", "--tuples-only", "--command", text)
        self.s.check_safety("ERROR:" not in done.stdout, f"the database is damaged: {done.stdout}")
        self.s.check(done.returncode == 0, f"'{text}' has failed: {done.stdout}")
        return done.stdout.split()

    def check_commits(self) -> None:
        stored = self.query("SELECT filler FROM pgbench_history")
        lost = set(self.acknowledged) - set(stored)
        self.s.check_safety(not lost, f"{len(lost)} of {len(self.acknowledged)} acknowledged commits are lost")
        self.s.check_safety(len(set(stored)) == len(stored), "a commit is stored twice")
        self.s.figure("commits_acknowledged", len(self.acknowledged))

    def cut_power(self, step: str) -> None:
        s, guest = self.s, self.guest
        own, peer = guest.host, guest.peer
        lost = {"own": [own], "peer": [peer], "pair": [peer, own], "all": s.lab.hosts}[step]
        s.say(f"power cut after {len(self.acknowledged)} commits: {step} ({', '.join(host.name for host in lost)})")
        for host in lost:
            host.power_cut()
        if step == "own":
            s.cluster.wait_vm(guest.name, lambda vm: vm["host"] == peer.name, 60 + 6 * s.lease_s)
        elif step == "peer":
            own_disks.wait(s, guest.name, "the lost replica is not out of date", lambda disk: any(copy["state"] == "behind" for copy in disk["copies"]))
            self.load.wait_commits(10)
        for host in lost:
            host.power_on()
        for host in lost:
            host.wait_ready()
        if own in lost:
            self.load.stop()
            guest.wait_boot()
            self.load = self.start()
        s.cluster.wait_nodes_up(60 + 4 * s.lease_s)
        guest.wait_in_sync()

    def check_tables(self) -> None:
        self.check_commits()
        sums = self.query(" UNION ALL ".join(f"SELECT sum({column}) FROM pgbench_{table}" for table, column in SUMS.items()))
        self.s.check_safety(sums == sums[:1] * len(SUMS), f"the balances disagree: {sums}")
        done = postgres.run(self.guest.address, "pg_amcheck", "--heapallindexed", "--parent-check", "postgres")
        self.s.check_safety(done.returncode == 0 and not done.stdout, f"pg_amcheck: {done.stdout}")

    def check_replicas(self) -> None:
        paths = []
        for number, host in enumerate(self.guest.pair, 1):
            host.run(f"dd if={self.guest.device}-data of={SHARED}{number} bs=4M count={postgres.DISK_MIB // 4} iflag=direct oflag=direct", timeout=400)
            paths.append(self.s.lab.shared_disk(number))
        for command in (["cmp", f"--bytes={postgres.DISK_MIB}M", *paths], ["e2fsck", "-fn", paths[0]]):
            done = subprocess.run(command, capture_output=True, text=True, check=False)
            self.s.check_safety(done.returncode == 0, f"{command[0]} on the replicas: {done.stdout}{done.stderr}")


def run(s: Scenario) -> None:
    known = ("migrate", "own", "peer", "pair", "all")
    s.check(set(STEPS) <= set(known), f"DROVER_LAB_STEPS has an unknown step: use {', '.join(known)}")
    s.cluster.poll_s = 1.0
    database, downtimes = Database(s), list[float]()
    s.figure("downtimes_ms", downtimes)
    try:
        for step in STEPS:
            caching.check_enabled(s, database.guest.name)
            database.load.wait_commits(COMMITS)
            if step == "migrate":
                downtimes.append(database.guest.migrate())
            else:
                database.cut_power(step)
                s.figure("power_cuts", s.figures.get("power_cuts", 0) + 1)
        database.load.wait_commits(COMMITS)
    finally:
        database.load.stop()
    s.say("checking the database and the replicas")
    database.check_tables()
    database.guest.run(postgres.STOP, 300)
    database.guest.stop()
    database.check_replicas()
