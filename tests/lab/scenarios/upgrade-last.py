# SPDX-License-Identifier: Apache-2.0
"""Stock Debian hosts with the packages of the last release run two VMs and a container, with snapshots, backups and a DR site.
That release's `drover cluster update` installs this tree's packages, first at the DR site, as the manual advises. The VMs keep running
and lose no record, all stored data opens, and the old CLI and Ansible collection still work."""
from __future__ import annotations

import shutil
from typing import TYPE_CHECKING

from lab import containers, cryptsetup, image, old_release, own_disks, scenario, servers
from lab.installation import newer, old_ansible, upgrade
from lab.installation.upgrade import SNAPSHOT, Moment, Upgrade

if TYPE_CHECKING:
    from lab.host import Host

COVERS = ("update", "deploy/debian", "deploy/ansible", "consensus", "storage", "backup", "standby", "container", "cli")
INSTALLED_RELEASE = "2114098e"
STOCK = LONG = FRESH = SPOILS = True
PATIENT = True  # two hosts have no quorum while an agent restarts
CLUSTER = False
HOSTS = 3
MEMORY_MIB = 1536  # one host runs all guests, and reserves 512 MiB
# The stock image has this tree's dependencies, but a host of the old release does not.
NEW_DEPENDENCY = {"bookworm": "libipsec-mb1", "trixie": "libipsec-mb2"}[image.stock_release()]
SECOND_VM, CONTAINER = "second", "dns"
NOTES = ["snapshot", "old-backup", "old-point", "unflushed", "upgraded"]  # the lines of the container's /notes


def before() -> None:
    if not shutil.which("ansible-playbook"):
        raise scenario.Skipped("Ansible is missing: run deploy/install-packages integrations-all")
    newer.download(NEW_DEPENDENCY)
    old_release.packages(INSTALLED_RELEASE)


def add_note(u: Upgrade, note: str) -> None:
    containers.shell(u.s, CONTAINER, f"echo {note} >> /notes" + " && sync" * (note != "unflushed"))


def check_notes(u: Upgrade, host: Host, container: str, last: str) -> None:
    found = host.run(["drover", "vm", "exec", container, "--", "cat", "/notes"], timeout=300).out.split()
    u.s.check_safety(found == NOTES[:NOTES.index(last) + 1], f"{container} has the notes {found}, instead of all up to {last}")


def back_up_container(u: Upgrade, note: str) -> None:
    add_note(u, note)
    u.command(u.host, "backup", "run", CONTAINER)
    backup = u.two.office.read("/backups")["backups"][-1]
    u.s.check((backup["vm"], backup["state"]) == (CONTAINER, "done"), f"the container's backup has failed: {backup}")
    u.moments[note] = Moment({}, unix_ms=backup["unix_ms"])


def check_container_point(u: Upgrade, note: str) -> None:
    name = f"{CONTAINER}-{note}"
    u.command(u.two.second, "standby", "inspect", CONTAINER, "--as", name)
    check_notes(u, u.two.second, name, note)
    u.command(u.two.second, "vm", "kill", name)


def add_guests(u: Upgrade) -> None:
    work = u.s.lab.run.disks
    source = containers.upload(u.host, containers.archive(containers.busybox_root(f"{work}/root", {}), f"{work}/root.tar.gz"))
    containers.create(u.s, u.host, CONTAINER, source, "--disk", "64M", "--memory", "32M", address="10.77.0.127")
    u.replicas(u.two.office, CONTAINER)
    add_note(u, "snapshot")
    u.command(u.host, "snapshot", "create", CONTAINER, SNAPSHOT)
    u.watch(own_disks.create_vm(u.s, SECOND_VM, 8, options=("--no-standby",)))


def create_with_ansible(u: Upgrade) -> None:
    old_ansible.install(u.s, u.host)
    old_ansible.play(u.s, u.host, old_ansible.OBJECTS + 1, guest=SECOND_VM, label="before")


def store_container(u: Upgrade) -> None:
    u.two.first_copy(CONTAINER)
    back_up_container(u, "old-backup")
    add_note(u, "old-point")
    u.command(u.two.second, "standby", "sync", CONTAINER)


def upgrade_dr_site(u: Upgrade) -> None:
    u.update("dr", u.two.cellar)
    u.two.second.run("dmsetup ls --target crypt | grep -q ^drover_crypt_")  # the default of a DR site
    check_container_point(u, "old-point")
    u.s.figure("standby_boot_ms", u.command(u.two.second, "standby", "test", u.guest.name)["test"]["took_ms"])
    u.replicate("old_to_level_3")
    u.raise_level(u.two.cellar)
    u.check_recovery_point("old-point", u.moments["old point"])
    u.check_recovery_point("mixed-point", u.replicate("old_to_level_4"))


def upgrade_primary_site(u: Upgrade) -> None:
    add_note(u, "unflushed")
    upgrade.upgrade_primary_site(u)
    u.two.office.wait_vm(CONTAINER, lambda vm: True, 120)
    check_notes(u, u.host, CONTAINER, "unflushed")
    u.raise_level(u.two.office)


def use_old_ansible(u: Upgrade) -> None:
    """The upgrade has changed nothing that the playbook describes."""
    old_ansible.play(u.s, u.host, 0, guest=SECOND_VM, label="before")
    old_ansible.play(u.s, u.host, old_ansible.OBJECTS, guest=SECOND_VM, label="before", presence="absent")
    old_ansible.play(u.s, u.host, old_ansible.OBJECTS + 1, guest=SECOND_VM, label="after")


def check_second_vm(u: Upgrade) -> None:
    guest = next(guest for guest in u.s.guests if guest.name == SECOND_VM)
    u.check_undisturbed(guest)
    own_disks.stop_and_compare(u.s, guest)
    u.s.figure("second_records_acknowledged", len(guest.writer.acknowledged))


def store_with_new_release(u: Upgrade) -> None:
    upgrade.back_up_incrementally(u)
    u.check_recovery_point("new-point", u.replicate("both_upgraded"))
    back_up_container(u, "upgraded")
    u.command(u.two.second, "standby", "sync", CONTAINER)
    check_container_point(u, "upgraded")


def check_container(u: Upgrade) -> None:
    """The restored containers have its IP address, so only one runs at a time."""
    u.old_cli(f"vm exec {CONTAINER} -- cat /notes", *NOTES)
    u.old_cli(f"vm shutdown {CONTAINER}")
    for note in ("old-backup", "upgraded"):
        name = f"restored-{note}"
        u.command(u.host, "vm", "restore", CONTAINER, *u.moments[note].at(), "--as", name, "--start")
        check_notes(u, u.host, name, note)
        u.command(u.host, "vm", "kill", name)
    u.command(u.host, "snapshot", "rollback", CONTAINER, SNAPSHOT)
    u.old_cli(f"vm start {CONTAINER}")
    check_notes(u, u.host, CONTAINER, "snapshot")


def lacks_read_gate(host: Host) -> bool:
    return "no read gate" in host.run("drover node check", timeout=300, check=False).out


def reboot_host(u: Upgrade) -> None:
    """The last step of the upgrade gives the old replicas their read gates."""
    s, host = u.s, u.two.first[1]
    uid, _ = u.replicas(u.two.office, u.guest.name)
    checksum, resets = u.checksum(host, uid, 0), host.resets
    s.check(lacks_read_gate(host), "node check does not ask for the reboot")
    s.check_no_resets()
    u.rebooted.append(host)
    u.command(u.host, "node", "reboot", host.name)
    servers.wait_off(s, host, resets)
    host.wait_ready()
    u.two.office.wait_nodes_up(60 + 4 * s.lease_s)
    host.run(f"until [ -e /dev/mapper/drover-{uid}-data ]; do sleep 1; done", timeout=180)
    u.replicas(u.two.office, u.guest.name)
    s.check(not lacks_read_gate(host), "a replica has no read gate after the reboot")
    s.check_safety(u.checksum(host, uid, 0) == checksum, "the replica has changed")


def run(s: scenario.Scenario) -> None:
    servers.at_once(lambda host: host.run(f"dpkg --purge {NEW_DEPENDENCY}", timeout=180), s.lab.hosts)
    cryptsetup.bring(s.lab.hosts[-1])  # stock hosts lack the recommended packages
    Upgrade(s, (newer.download(NEW_DEPENDENCY),)).run(
        add_guests, create_with_ansible, upgrade.store_with_old_release, store_container, upgrade.read_with_old_cli,
        upgrade_dr_site, upgrade_primary_site, use_old_ansible, check_second_vm, upgrade.use_old_cli, store_with_new_release,
        upgrade.check_guest, check_container, upgrade.check_backups, upgrade.check_snapshot, reboot_host)
