# SPDX-License-Identifier: Apache-2.0
"""The steps of an upgrade from an earlier release's packages: two stock hosts with the records server, and a DR site of one host."""
from __future__ import annotations

import dataclasses
import itertools
import time
from typing import TYPE_CHECKING, Any

from .. import drover, image, net, own_disks, records, repository, servers, settings, sites
from . import newer

if TYPE_CHECKING:
    from collections.abc import Callable

    from ..host import Host
    from ..scenario import Guest, Scenario

OLD_CLI = "/usr/local/bin/drover-old"
SNAPSHOT = "before-upgrade"
RANDOM_MIB = 32  # written once, before the upgrade: an incremental transfer is smaller
DISK_MIB = int(sites.SIZE[:-1])
UPDATE_S = 900
HARMFUL = {"host.dead", "vm.frozen", "vm.stopped"}
# Stock hosts have no NFS client. The DR host serves the shared directory by SFTP without SSH, whose cipher an emulator runs slowly.
SHARE, SHARE_PORT = "/srv/backup", 7022
SERVE = f"mkdir {SHARE} && systemd-run --quiet socat TCP-LISTEN:{SHARE_PORT},fork,nodelay EXEC:/usr/lib/openssh/sftp-server,nofork"
MOUNT = f"mkdir {SHARE} && sshfs -o directport={SHARE_PORT},dir_cache=no,allow_other {{address}}:{SHARE} {SHARE} > /dev/null"


@dataclasses.dataclass
class Moment:
    """A snapshot, backup or recovery point: the records that it must have, and the most that it can have."""
    acknowledged: dict[str, int]
    most: int = 0
    unix_ms: int = 0

    def end(self, guest: Guest, unix_ms: int = 0) -> Moment:
        self.most = max(dict(guest.writer.acknowledged).values()) + 2  # numbers begin at 0, and one record may be in flight
        self.unix_ms = unix_ms
        return self

    def at(self) -> list[str]:
        """The option that selects it. Hosts are on UTC."""
        return ["--at", time.strftime("%Y-%m-%d %H:%M:%S", time.gmtime(self.unix_ms / 1000 + 1))]


def history(host: Host) -> list[tuple[Any, ...]]:
    """Without the texts: a release shows old events in its own wording."""
    return [tuple(event[key] for key in ("index", "unix_ms", "kind", "node", "vm", "by")) for event in host.api("/events?limit=1000&after=0")["events"]]


class Upgrade:
    """Commands go to one host, not through Cluster.ask(), which would repeat a failed one on the next host.
    `dependencies`: package files that apt finds beside the new release. `dr_options`: for connecting the DR site."""

    def __init__(self, s: Scenario, dependencies: tuple[str, ...] = (), dr_options: tuple[str, ...] = ()) -> None:
        self.s, self.two, self.dependencies, self.dr_options = s, sites.Sites(s), dependencies, dr_options
        self.host = self.two.first[0]
        self.moments: dict[str, Moment] = {}
        self.rebooted: list[Host] = []
        servers.add_storage(s, s.lab.hosts)
        for site in (self.two.office, self.two.cellar):
            site.poll_s = 2.0
            # Nightly jobs would make the run depend on the time of day. The restored disks need more than the default overcommitment.
            for setting in (("backup-time", time.strftime("%H:00", time.gmtime(time.time() + 12 * 3600))), ("snapshots", "off"), ("disk-promise", "400")):
                drover.command(site.lab.hosts[0], "cluster", "set", *setting)
        drover.command(self.host, "cluster", "balance", "--mode", "off")  # apt overloads an emulated host
        self.host.run(f"cp /usr/bin/drover {OLD_CLI}")
        self.token = drover.command(self.host, "token", "add", "script", "--role", "viewer")["token"]
        self.sessions: dict[str, tuple[str, int]] = {}  # by VM: its boot ID, and its writer's connections
        self.guest = self.watch(own_disks.create_vm(s, size=sites.SIZE))
        self.random_sum = self.two.scribble(self.guest, RANDOM_MIB)

    def run(self, *steps: Callable[[Upgrade], None]) -> None:
        for step in steps:
            self.s.say(step.__name__)
            step(self)
        self.s.check_no_resets(but=self.rebooted)
        self.two.end()

    def watch(self, guest: Guest) -> Guest:
        guest.writer.pause_s = 0.25  # leaves the emulated hosts time for apt and restic
        guest.writer.patience_s = 120  # as records.Stream: a slow answer is measured, and only a broken connection is replaced
        self.sessions[guest.name] = records.status(guest.address)["boot"], guest.writer.connections
        own_disks.wait_copies(self.s, guest, 120)
        return guest

    def check_undisturbed(self, guest: Guest) -> None:
        boot, connections = self.sessions[guest.name]
        servers.check_answers(self.s, [guest])
        self.s.check(records.status(guest.address)["boot"] == boot, f"{guest.name} was restarted")
        self.s.check(guest.writer.connections == connections, f"the connection to {guest.name} broke")

    def command(self, host: Host, *words: str) -> Any:
        self.s.say(f"{host.name}: drover {' '.join(words)}")
        return drover.command(host, *words, timeout=600)

    def begin_moment(self) -> Moment:
        servers.check_answers(self.s, [self.guest])  # so that it differs from the previous one
        return Moment(dict(self.guest.writer.acknowledged))

    def back_up(self, name: str) -> int:
        """Returns the bytes that were read from the disk."""
        moment = self.begin_moment()
        self.command(self.host, "backup", "now", self.guest.name)
        backup = self.two.office.read("/backups")["backups"][-1]
        self.s.check(backup["state"] == "done", f"the {name} has failed: {backup}")
        self.moments[name] = moment.end(self.guest, backup["unix_ms"])
        self.s.figure(f"{name.replace(' ', '_')}_read_bytes", backup["read_bytes"])
        return int(backup["read_bytes"])

    def replicate(self, name: str) -> Moment:
        """Creates a recovery point, which must be incremental."""
        moment = self.begin_moment()
        point = self.command(self.two.second, "standby", "now", self.guest.name)["versions"][-1]
        self.s.figure(f"{name}_sent_bytes", point["sent_bytes"])
        self.s.check(0 < point["sent_bytes"] < RANDOM_MIB << 20, f"the recovery point is not incremental: {point}")
        return moment.end(self.guest, point["unix_ms"])

    def replicas(self, site: drover.Cluster, vm: str) -> tuple[str, list[Host]]:
        """The UID of a VM's disk and the hosts of its replicas, once all are in sync."""
        path = "/disks/" + site.vm(vm)["spec"]["disks"][0]["disk"]
        state = "ready" if len(site.lab.hosts) > 1 else "degraded"  # a disk wants two replicas, also at a site with one host

        def in_sync() -> Any:
            disk = site.read(path)
            return disk["state"] == state and [copy["state"] for copy in disk["copies"]] == ["current"] * len(site.lab.hosts) and disk

        disk = self.two.until(f"the replicas of {vm} are in sync", in_sync)
        return disk["uid"], [self.s.lab.host(copy["host"]) for copy in disk["copies"]]

    def check_disk(self, site: drover.Cluster, vm: str, moment: Moment) -> None:
        """Each replica of a stopped VM has the records of that moment, no later ones, and the random data."""
        uid, hosts = self.replicas(site, vm)
        for host in hosts:
            own_disks.read_copy(host, uid, self.guest.disk)
            problems = records.check_disk(self.guest.disk, moment.acknowledged)
            self.s.check_safety(not problems, f"{vm} on {host.name}: {'; '.join(problems)}")
            count = len(records.read_area(self.guest.disk, "R"))
            self.s.check_safety(count <= moment.most, f"{vm} on {host.name} has {count} records, not at most {moment.most}")
            self.s.check_safety(self.checksum(host, uid, sites.SPARE_MIB) == self.random_sum, f"{vm} on {host.name} has other random data")
        self.s.say(f"{vm} has its {len(moment.acknowledged)} records on {', '.join(host.name for host in hosts)}")

    @staticmethod
    def checksum(host: Host, uid: str, first_mib: int) -> str:
        read = f"dd if=/dev/mapper/drover-{uid}-data bs=1M skip={first_mib} count={DISK_MIB - first_mib} iflag=direct status=none"
        return str(host.run(["bash", "-o", "pipefail", "-c", f"{read} | md5sum"], timeout=300).out)

    def check_recovery_point(self, vm: str, moment: Moment) -> None:
        self.command(self.two.second, "standby", "try", self.guest.name, *moment.at(), "--as", vm)
        self.command(self.two.second, "vm", "kill", vm)
        self.check_disk(self.two.cellar, vm, moment)

    def update(self, name: str, site: drover.Cluster, *options: str) -> None:
        """The rolling update of one site, which the old CLI orders from the old agents."""
        s, hosts = self.s, site.lab.hosts
        old_version, histories = newer.version(hosts[0], "drover-host"), [history(host) for host in hosts]
        servers.at_once(lambda host: repository.offer(host, image.stock_release()), hosts)
        if self.dependencies:
            newer.offer(s, list(self.dependencies))
        containers = {vm["name"] for vm in site.read("/vms")["vms"] if vm["spec"].get("container")}  # their migration is a restart
        after, began = site.last_event(), time.monotonic()
        self.command(hosts[0], "cluster", "update", *options)
        self.two.until("the update ends", lambda: any(event["kind"] in ("update.done", "update.stopped") for event in site.events(after)), UPDATE_S)
        s.figure(f"{name}_update_s", time.monotonic() - began)
        answers = [began, *(at for at in self.guest.writer.answer_times if at > began), time.monotonic()]
        s.figure(f"{name}_longest_write_gap_s", max(later - earlier for earlier, later in itertools.pairwise(answers)))
        events = site.events(after)
        log = "\n".join(f"{event['kind']}: {event['text']}" for event in events)
        s.say(log)
        kinds = {event["kind"] for event in events if event["kind"] != "vm.stopped" or event["vm"] not in containers}
        s.check("update.done" in kinds and not kinds & HARMFUL, f"the update has failed or disturbed a VM:\n{log}")
        for host, earlier in zip(hosts, histories):
            version = newer.version(host, "drover-host")
            s.check(version != old_version and version == newer.version(host, "drover"), f"{host.name} has drover-host {version}")
            host.run("cmp /proc/$(systemctl show --value -p MainPID droverd)/exe /usr/sbin/droverd")
            now = history(host)
            s.check(earlier and now[:len(earlier)] == earlier, f"{host.name} has lost or changed events: {[event for event in earlier if event not in now]}")
        s.figure(f"{name}_old_events", len(histories[0]))

    def raise_level(self, site: drover.Cluster) -> None:
        """The API does not show the cluster level, but named networks need level 4."""
        host, after, add = site.lab.hosts[0], site.last_event(), ("network", "add", "level-4", "--vlan", "4", "--no-check")
        early = host.run(["drover", *add], timeout=150, check=False)
        self.s.check(early.status != 0 and "--finish" in early.err, f"the level does not wait for a day: {early.out}{early.err}")
        self.command(host, "cluster", "update", "--finish")
        self.two.until("the level is raised", lambda: any(event["kind"] == "cluster.updated" for event in site.events(after)), 120 + 2 * site.lease_s)
        self.command(host, *add)
        drover.pin_disk_cache(host)
        new = site.read("/cluster")["settings"]
        self.s.check(new["heal_minutes"] == 5, f"heal-after has the default of level 2: {new}")
        self.s.check((new["snapshots"], new["disk_promise_percent"]) == ("off", 400), f"settings are lost: {new}")

    def old_cli(self, line: str, *expected: str) -> None:
        result = self.host.run(f"DROVER_TOKEN={self.token} {OLD_CLI} {line}" if "--url" in line else f"{OLD_CLI} {line}", timeout=600, check=False)
        self.s.say(f"old CLI: drover {line}\n{result.out}{result.err}".rstrip())
        self.s.check(result.status == 0 and all(text in result.out for text in expected), f"the old `drover {line}`: {result.out}{result.err}")


def store_with_old_release(u: Upgrade) -> None:
    two, guest = u.two, u.guest
    two.second.run(SERVE)
    moment = u.begin_moment()
    u.command(u.host, "vm", "snapshot", guest.name, "--name", SNAPSHOT)
    u.moments["snapshot"] = moment.end(guest)
    two.until("the share listens", lambda: f":{SHARE_PORT:04X} " in two.second.run("cat /proc/net/tcp").out)
    servers.at_once(lambda host: host.run(MOUNT.format(address=two.second.address)), two.first)
    u.command(u.host, "backup", "to", SHARE)
    u.s.check(u.back_up("old backup") >= RANDOM_MIB << 20, "the first backup has not read the random data")
    moment = u.begin_moment()
    two.follow(two.token("--address", ",".join(host.address for host in two.first)), *u.dr_options)
    u.moments["old point"] = moment.end(guest, two.first_copy(guest.name)["versions"][0]["unix_ms"])


def upgrade_primary_site(u: Upgrade) -> None:
    u.update("primary", u.two.office, "--two-hosts")
    for guest in u.s.guests:
        u.s.check(u.two.office.vm(guest.name)["vmm_outdated"] is False, f"{guest.name} still runs the old drover-vmm")
        u.check_undisturbed(guest)


def read_with_old_cli(u: Upgrade) -> None:
    name, hosts = u.guest.name, [host.name for host in u.two.first]
    for line, *expected in (
            ("cluster status", "leader"), ("cluster update --status",), ("node list", *hosts), (f"node show {hosts[1]}", hosts[1]),
            ("vm list", name, "running"), (f"vm show {name}", "running"), ("disk list", name), (f"disk show {name}", *hosts), ("storage list", *hosts),
            (f"vm snapshots {name}", SNAPSHOT), ("backup status", name), (f"backup list {name}", "done"), ("standby list", name),
            (f"--url https://{hosts[1]}:7443 --ca /var/lib/drover/ca.pem vm list", name)):
        u.old_cli(line, *expected)


def use_old_cli(u: Upgrade) -> None:
    name, target = u.guest.name, next(host.name for host in u.two.first if host is not u.guest.host)
    read_with_old_cli(u)
    u.old_cli("events --limit 1000", "update.done")
    for line in (f"vm set {name} --tags upgraded", f"vm snapshot {name} --name by-old-cli", f"vm snapshot {name} --delete by-old-cli",
                 f"vm migrate {name} --to {target} {' '.join(settings.pause())}"):
        u.old_cli(line)
    vm = u.two.office.vm(name)
    u.s.check((vm["host"], vm["spec"]["tags"]) == (target, "upgraded"), f"the old CLI's commands had no effect: {vm}")


def back_up_incrementally(u: Upgrade) -> None:
    u.s.check(u.back_up("new backup") < RANDOM_MIB << 20, "the first backup after the upgrade is not incremental")


def check_guest(u: Upgrade) -> None:
    s, guest = u.s, u.guest
    u.check_undisturbed(guest)
    guest.writer.stop()
    moment = Moment(guest.writer.acknowledged)
    s.figure("records_acknowledged", len(moment.acknowledged))
    u.old_cli(f"vm stop {guest.name}")
    u.check_disk(u.two.office, guest.name, moment.end(guest))
    uid, hosts = u.replicas(u.two.office, guest.name)
    s.check_safety(len({u.checksum(host, uid, 0) for host in hosts}) == 1, "the replicas differ")


def check_backups(u: Upgrade) -> None:
    for name in ("old backup", "new backup"):
        vm = name.replace(" ", "-")
        u.command(u.host, "vm", "restore", u.guest.name, *u.moments[name].at(), "--as", vm, "--no-start")
        u.check_disk(u.two.office, vm, u.moments[name])


def check_snapshot(u: Upgrade) -> None:
    """The clone is only read, because it has the same IP address. The VM itself is rolled back, and boots."""
    guest, moment = u.guest, u.moments["snapshot"]
    u.command(u.host, "vm", "clone", guest.name, "clone", "--snapshot", SNAPSHOT, "--no-start")
    u.check_disk(u.two.office, "clone", moment)
    u.command(u.host, "vm", "rollback", guest.name, SNAPSHOT)
    u.old_cli(f"vm start {guest.name}")
    net.forget(guest.address)
    u.s.check(records.wait_answer(guest.address, records.BOOT_S) is not None, "the guest does not answer after the rollback")
    guest.writer = records.Writer(guest.address, "rolled-back")
    servers.check_answers(u.s, [guest])
    guest.writer.stop()
    u.old_cli(f"vm kill {guest.name}")
    written = guest.writer.acknowledged
    u.s.check_safety(min(written.values()) <= moment.most, f"records from after the snapshot are still there: {written}")
    u.check_disk(u.two.office, guest.name, Moment({**moment.acknowledged, **written}).end(guest))
