# SPDX-License-Identifier: Apache-2.0
"""The operations of disk-chaos on one VM, and what its disk, snapshots and backup must hold afterwards."""
from __future__ import annotations

import collections
import time
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, NamedTuple

from .. import nas, own_disks, records, replica_moves, settings
from ..paths import LabError
from .chaos_faults import pause

if TYPE_CHECKING:
    from random import Random

    from ..host import Host
    from ..scenario import Guest, Scenario

SNAPSHOTS_KEPT = 2
RESTORED = "restored"
WAIT = ("--timeout", "240")
LVM = ("--config 'global{system_id_source=machineid} activation{udev_sync=0 udev_rules=0 monitoring=0} "
       f"devices{{use_devicesfile=0 {own_disks.LVM_FILTER}}}'")
SERVE = (f"grep -qs '[1-9]' /proc/fs/nfsd/threads || {{ mkdir -p /var/lib/drover/nas {nas.STORE}; mount --bind /var/lib/drover/nas "
         f"{nas.STORE}; {nas.SERVE.format(store=nas.STORE).replace('rw,async', 'rw,sync')}; }}")


class Moment(NamedTuple):
    """The acknowledged records when a snapshot or a backup was requested, and when it was complete."""
    before: dict[str, int]
    after: dict[str, int]


@dataclass
class Shared:
    """What the operations of all VMs have in common."""
    step: int = 0
    done: collections.Counter[str] = field(default_factory=collections.Counter)
    not_done: collections.Counter[str] = field(default_factory=collections.Counter)
    nas: Host | None = None


class Operations:
    """Each method of DECK is an operation. It begins when the cluster has settled, and a fault may interrupt it."""

    DECK = ("move", "move", "move", "migrate_far", "migrate_far", "migrate_far", "drain_far", "drain_replicas", "drain", "migrate",
            "snapshot", "rollback", "rollback", "grow", "drop_and_add", "verify", "backup", "restore", "fill_pool", "rebuild", "rebuild")
    MOVING = ("move", "migrate_far", "drain_far", "drain_replicas")

    def __init__(self, s: Scenario, guest: Guest, shared: Shared) -> None:
        self.s, self.guest, self.disk_name = s, guest, own_disks.disk(s, guest)["name"]
        self.shared, self.size_mib = shared, 640
        self.own, self.peer, self.third = s.lab.hosts  # as of the beginning of the step
        self.ever = set[str]()  # records that were acknowledged before a rollback
        self.snapshots = dict[str, Moment]()
        self.rolled_back: tuple[Moment, bool] | None = None  # in this step, and whether the command succeeded
        self.last_backup: tuple[int, Moment] | None = None
        self.restored: Moment | None = None
        self.ballast: Host | None = None

    def begin_step(self) -> None:
        self.shared.step, self.own = self.shared.step + 1, self.guest.host
        self.peer = own_disks.peer_of(self.s, own_disks.disk(self.s, self.guest), self.own)
        self.third = next(host for host in self.s.lab.hosts if host not in (self.own, self.peer))

    def order(self, *words: str) -> bool:
        """Runs `drover` on a host that is on. A fault may make that fail."""
        hosts = [host for host in self.s.lab.hosts if host.is_on and not host.is_cut] or self.s.lab.hosts
        try:
            said = hosts[self.shared.step % len(hosts)].run(["drover", *words], timeout=400, check=False)
            good, text = said.status == 0, said.err.strip()[-300:]
        except (LabError, OSError) as error:
            good, text = False, str(error)
        self.s.say(f"drover {' '.join(words)}: {'done' if good else text}")
        (self.shared.done if good else self.shared.not_done)[" ".join(words[:2])] += 1
        return bool(good)

    def acknowledged(self) -> dict[str, int]:
        return dict(self.guest.writer.acknowledged)

    # ---- replicas and migrations ----

    def move(self, _dice: Random) -> None:
        self.order("disk", "move", self.disk_name, "--from", self.peer.name, "--to", self.third.name, "--yes")

    def migrate(self, _dice: Random) -> None:
        self.order("vm", "migrate", self.guest.name, *WAIT, *settings.pause())

    def migrate_far(self, _dice: Random) -> None:
        self.order("vm", "migrate", self.guest.name, self.third.name, *WAIT, *settings.pause())

    def drain(self, _dice: Random) -> None:
        self.order("node", "drain", self.own.name, *WAIT)

    def drain_far(self, dice: Random) -> None:
        self.order("node", "drain", self.peer.name)
        self.drain(dice)

    def drain_replicas(self, _dice: Random) -> None:
        self.order("node", "drain", self.peer.name, "--replicas", *WAIT)

    def drop_and_add(self, dice: Random) -> None:
        self.order("disk", "replicas", self.disk_name, "1")
        pause(dice, 15)
        self.order("disk", "replicas", self.disk_name, "2")

    def rebuild(self, _dice: Random) -> None:
        """The peer is off until the third host has taken its place. That is its own fault: another one would end the quorum."""
        self.s.cluster.ask("cluster", "set", "heal-after", "1")
        self.s.say(f"power cut: {self.peer.name}")
        self.peer.power_cut()
        time.sleep(60)
        own_disks.wait(self.s, self.disk_name, "the replica is not rebuilt", lambda disk: self.third.name in replica_moves.in_sync(disk), 480)
        self.s.cluster.ask("cluster", "set", "heal-after", "5")
        self.shared.done["rebuild"] += 1

    def verify(self, _dice: Random) -> None:
        self.order("disk", "verify", self.disk_name)

    def grow(self, _dice: Random) -> None:
        self.size_mib += 16
        self.order("disk", "resize", self.disk_name, f"{self.size_mib}M")

    def fill_pool(self, dice: Random) -> None:
        """Another volume takes nearly all of a pool, until the end of the step."""
        host = self.ballast = dice.choice([self.own, self.peer])
        pool = self.s.cluster.read(f"/nodes/{host.name}/storage")
        size_mib = (pool["size_bytes"] - pool["used_bytes"] >> 20) - dice.choice([60, 90, 130])
        self.s.say(f"{size_mib} MiB of ballast go into the pool of {host.name}")
        host.run(f"lvcreate -q -y {LVM} -V 8G -n ballast --thin drover/pool && "
                 f"dd if=/dev/zero of=/dev/mapper/drover-ballast bs=1M oflag=direct status=none count={size_mib}", timeout=300)
        self.shared.done["fill pool"] += 1
        time.sleep(dice.uniform(5, 15))

    # ---- snapshots and backups ----

    def snapshot(self, dice: Random) -> None:
        name, before = f"s{self.shared.step}-{dice.randrange(1000)}", self.acknowledged()
        if self.order("snapshot", "create", self.guest.name, name):
            self.snapshots[name] = Moment(before, self.acknowledged())

    def rollback(self, dice: Random) -> None:
        if self.snapshots:
            name = dice.choice(sorted(self.snapshots))
            self.guest.writer.stop()
            self.rolled_back = self.snapshots[name], self.order("snapshot", "rollback", self.guest.name, name, "--restart")

    def last_backup_id(self) -> int:
        return max((backup["id"] for backup in self.s.cluster.read("/backups?state=done")["backups"]
                    if backup["vm"] == self.guest.name), default=0)

    def backup(self, _dice: Random) -> None:
        before = self.acknowledged()
        if self.order("backup", "run", self.guest.name):
            after = self.acknowledged()
            self.last_backup = self.last_backup_id(), Moment(before, after)

    def restore(self, _dice: Random) -> None:
        if self.last_backup and self.order("vm", "restore", self.guest.name, "--as", RESTORED, "--no-start"):
            self.restored = self.last_backup[1]

    def prepare(self, name: str, dice: Random) -> None:
        """Provides what that operation needs, before any fault."""
        if name == "rollback" and not self.snapshots:
            self.snapshot(dice)
            self.s.check(self.snapshots, "a snapshot has failed without a fault")
            self.s.check(self.guest.writer.wait_count(10, 60), "the VM takes no records after a snapshot")
        if name in ("backup", "restore") and not self.shared.nas:
            host = self.shared.nas = self.s.lab.hosts[-1]
            self.serve()
            self.s.cluster.ask("backup", "target", f"nfs://{host.address}/", timeout=200)
        if name == "restore" and not (self.last_backup and self.last_backup[0] == self.last_backup_id()):
            self.last_backup = None
            self.backup(dice)
            self.s.check(self.last_backup, "a backup has failed without a fault")

    def serve(self) -> None:
        """Again after each boot of the NAS."""
        if self.shared.nas:
            self.shared.nas.run(SERVE, timeout=120)

    # ---- after each step ----

    def undo(self) -> None:
        """Ends what would keep the VM from running with two replicas."""
        for name, node in self.s.cluster.nodes().items():
            if node["draining"]:
                self.s.cluster.ask("node", "undrain", name, "--no-return")
        end = time.monotonic() + 60 * settings.slack()
        while self.ballast:  # after a boot, the pool may not be active yet
            names = self.ballast.run(f"lvremove -q -y {LVM} drover/ballast >&2; lvs {LVM} -o lv_name drover", timeout=120, check=False).out
            self.ballast = None if "pool" in names and "ballast" not in names else self.ballast
            self.s.check(not self.ballast or time.monotonic() < end, f"the ballast stays: {names}")
        self.add_replica()

    def add_replica(self) -> None:
        """The disk wants two replicas only once the move that creates the second has switched. A fault may fail that move, and a
        host that has just booted takes no replica yet."""
        end = time.monotonic() + 300 * settings.slack()
        while (disk := self.s.cluster.read(f"/disks/{self.disk_name}"))["copies_wanted"] != 2:
            self.s.check(time.monotonic() < end, f"the disk gets no second replica: {disk}")
            if disk["replica_move"] is None:
                self.order("disk", "replicas", self.disk_name, "2")
            time.sleep(2)

    def wait_backups(self) -> None:
        """A backup outlives its interrupted command, and no other can begin until it has ended."""
        end = time.monotonic() + 400 * settings.slack()
        while unfinished := [one for one in self.s.cluster.read("/backups")["backups"] if one["state"] in ("waiting", "running")]:
            self.s.check(time.monotonic() < end, f"a backup does not end: {unfinished}")
            time.sleep(2)

    def read_records(self, host: Host, disk: dict[str, Any]) -> dict[str, int]:
        own_disks.read_copy(host, disk["uid"], self.guest.disk)
        return {entry.text: entry.number for entry in records.read_area(self.guest.disk, "R")}

    def judge(self, what: str, found: dict[str, int], moment: Moment) -> None:
        """One record may have been on its way at the end of the moment."""
        ever = self.ever | self.acknowledged().keys()
        lost = [text for text, number in moment.before.items() if found.get(text) != number]
        late = [text for text in found if text in ever and text not in moment.after]
        self.s.check_safety(not lost and len(late) <= 1, f"{what} lacks {len(lost)} records, and has {len(late)} later ones: {(lost + late)[:3]}")

    def check_rollback(self) -> None:
        """The disk is as the snapshot has it or, if the command failed, perhaps as before. Starts the writer again."""
        if not self.rolled_back:
            return
        (moment, succeeded), self.rolled_back = self.rolled_back, None
        s, guest, kept = self.s, self.guest, self.acknowledged()
        s.check(records.wait_answer(guest.address, 120 + 6 * s.lease_s), f"the VM does not answer: {s.cluster.vm(guest.name)}")
        found = self.read_records(guest.host, own_disks.disk(s, guest))
        if succeeded or not kept.items() <= found.items():
            self.judge("the disk after its rollback", found, moment)
            self.ever |= kept.keys()
            kept = {text: number for text, number in found.items() if text in self.ever}  # the others were never acknowledged
        guest.writer = records.Writer(guest.address, f"w{self.shared.step}", guest.writer.pause_s)
        guest.writer.acknowledged.update(kept)

    def check_restore(self) -> None:
        if self.restored:
            name = self.s.cluster.vm(RESTORED)["spec"]["disks"][0]["disk"]
            disk = own_disks.wait(self.s, name, "the restored disk is not ready",
                                  lambda disk: disk["state"] == "ready" and set(replica_moves.states(disk).values()) == {"current"}, 240)
            for host_name in replica_moves.states(disk):
                self.judge(f"the restored disk on {host_name}", self.read_records(self.s.lab.host(host_name), disk), self.restored)
            self.restored = None
        if any(vm["name"] == RESTORED for vm in self.s.cluster.read("/vms")["vms"]):
            self.order("vm", "delete", RESTORED, "--disks")

    def delete_snapshots(self) -> None:
        """After a block was lost: a snapshot that lacks it too would keep the old replica."""
        self.snapshots, self.last_backup = {}, None
        for one in self.s.cluster.read(f"/vms/{self.guest.name}/snapshots")["snapshots"]:
            self.order("snapshot", "delete", self.guest.name, one["name"])

    def prune_snapshots(self, dice: Random) -> None:
        """Each one lengthens a replica move. Those that a rollback or an interrupted command has left go too. A backup's
        stays, so that the next backup is incremental."""
        taken = {one["name"] for one in self.s.cluster.read(f"/vms/{self.guest.name}/snapshots")["snapshots"]
                 if one["state"] == "taken" and not one["automatic"] and not one["name"].startswith("backup-")}
        self.s.check(taken >= self.snapshots.keys(), f"of the snapshots {sorted(self.snapshots)}, only {sorted(taken)} are left")
        while len(self.snapshots) > SNAPSHOTS_KEPT:
            del self.snapshots[dice.choice(sorted(self.snapshots))]
        for name in sorted(taken - self.snapshots.keys()):
            self.order("snapshot", "delete", self.guest.name, name)
