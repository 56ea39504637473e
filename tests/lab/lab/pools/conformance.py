# SPDX-License-Identifier: Apache-2.0
"""What every kind of pool must do. Only commands and the guest are used, and each result is compared with a model of the disk."""
from __future__ import annotations

import hashlib
import time
from typing import TYPE_CHECKING, Any

from lab import alone, nas, own_disks, settings, uefi_disk
from lab.caching.shell_guest import ShellGuest

if TYPE_CHECKING:
    from collections.abc import Callable

    from lab.drover import Cluster
    from lab.scenario import Scenario
    from lab.sites import Sites

NAME, NUMBER = "model", 21
MIB = 1 << 20
SIZE_MIB, GROWN_MIB, BACKUP_CHUNK_MIB = 16, 24, 4
IMAGE = "/var/lib/drover/model"
COMMAND_S = 400


def digest(data: bytes | bytearray) -> str:
    return hashlib.md5(data, usedforsecurity=False).hexdigest()


class Subject(ShellGuest):
    """A guest on an imported disk in the pool. `content` is what that disk must hold."""

    def __init__(self, s: Scenario, pool: str) -> None:
        self.pool, self.content, self.saved, self.writes = pool, bytearray(), b"", 0
        super().__init__(s, NAME, SIZE_MIB, NUMBER)
        self.check_guest()

    def ask(self, *words: str) -> Any:
        self.s.say("drover " + " ".join(words))
        return self.s.cluster.ask(*words, timeout=COMMAND_S)

    def until(self, what: str, holds: Callable[[], object]) -> None:
        end = time.monotonic() + 120 * settings.slack()
        while not holds():
            self.s.check(time.monotonic() < end, f"pool {self.pool}: not seen: {what}")
            time.sleep(0.5)

    def next_write(self, path: str, at_mib: int) -> str:
        """Changes the model, and returns the command that makes the same change."""
        self.writes += 1
        line = f"{self.writes:08}" * 8
        data = (line + "\n").encode() * 1024
        self.content[at_mib * MIB:at_mib * MIB + len(data)] = data
        return f"yes {line} | head -n 1024 | dd of={path} bs=1M seek={at_mib} conv=notrunc,fsync"

    def write(self, at_mib: int) -> None:
        self.run(self.next_write("/dev/vda", at_mib))

    def new_image(self) -> str:
        """Resets the model, and returns the command that writes it to IMAGE."""
        self.content = bytearray(SIZE_MIB * MIB)
        return f"rm -f {IMAGE} && truncate -s {SIZE_MIB}M {IMAGE} && {self.next_write(IMAGE, 1)} && {self.next_write(IMAGE, 9)}"

    def create_disk(self, name: str, size_mib: int) -> None:
        self.s.say(f"drover disk import {name} … --pool {self.pool}")
        self.first_host().run(f"{self.new_image()} && drover disk import {name} {IMAGE} --pool {self.pool}", timeout=COMMAND_S)

    def disks(self) -> list[dict[str, Any]]:
        return [disk for disk in self.s.cluster.read("/disks")["disks"] if disk["name"].startswith(NAME)]

    def first_host(self) -> Any:
        return next(host for host in self.s.lab.hosts if host.is_on)

    def wait_in_sync(self, name: str | None = None) -> dict[str, Any]:
        return own_disks.wait(self.s, name or self.name, "the disk is not ready",
                              lambda disk: disk["state"] in ("ready", "degraded") and not disk.get("task"), 180)

    def disk_of(self, vm: str) -> dict[str, Any]:
        return self.wait_in_sync(self.s.cluster.vm(vm)["spec"]["disks"][0]["disk"])

    def exported(self, disk: dict[str, Any]) -> str:
        self.s.check(disk["pool"] == self.pool, f"the disk is not in pool {self.pool}: {disk}")
        said = self.first_host().run(f"drover disk export {disk['name']} {IMAGE}.raw >&2 && md5sum {IMAGE}.raw && rm {IMAGE}.raw", timeout=COMMAND_S)
        self.wait_in_sync(disk["name"])
        return str(said.out.split()[0])

    def check_stopped(self, vm: str, content: bytes | bytearray) -> None:
        self.s.check_safety(self.exported(self.disk_of(vm)) == digest(content), f"pool {self.pool}: the disk of {vm} has wrong data")

    def check_guest(self) -> None:
        seen = self.run("dd if=/dev/vda bs=1M iflag=direct 2> /dev/null | md5sum").split()[0]
        self.s.check_safety(seen == digest(self.content), f"pool {self.pool}: the guest reads wrong data")

    def kill(self, vm: str = NAME) -> None:
        self.ask("vm", "kill", vm)
        self.s.cluster.wait_vm(vm, lambda _: True, 90, state="stopped")


def check_growth(subject: Subject) -> None:
    subject.ask("disk", "resize", NAME, f"{GROWN_MIB}M")
    subject.content += bytes((GROWN_MIB - SIZE_MIB) * MIB)
    subject.until("the guest's disk grows", lambda: int(subject.run("cat /sys/block/vda/size")) * 512 == len(subject.content))
    subject.write(GROWN_MIB - 1)


def check_clone(subject: Subject) -> None:
    subject.ask("snapshot", "create", NAME, "first")
    subject.saved = bytes(subject.content)
    subject.write(1)
    subject.write(5)
    subject.ask("vm", "clone", NAME, "model-clone", "--snapshot", "first", "--no-start")
    subject.check_stopped("model-clone", subject.saved)


def check_backups(subject: Subject) -> None:
    first = subject.ask("backup", "run", NAME)
    subject.s.check(0 < first["read_bytes"] < len(subject.content), f"the first backup has read unallocated space: {first}")
    subject.write(9)
    second = subject.ask("backup", "run", NAME)
    subject.s.check(0 < second["read_bytes"] <= BACKUP_CHUNK_MIB * MIB, f"the second backup is not incremental: {second}")
    subject.ask("vm", "restore", NAME, "--as", "model-restored", "--no-start")
    subject.check_stopped("model-restored", subject.content)
    subject.check_guest()


def check_rollback(subject: Subject) -> None:
    """The previous backup is no ancestor of the next one then. The restore in place proves both."""
    subject.kill()
    subject.ask("snapshot", "rollback", NAME, "first")
    subject.check_stopped(NAME, subject.saved)
    subject.ask("backup", "run", NAME)
    subject.ask("vm", "restore", NAME, "--no-start")
    subject.check_stopped(NAME, subject.saved)


def delete_origin(subject: Subject) -> None:
    """Other checks run during the removal, which on Ceph waits until the last backup's pin expires."""
    subject.ask("vm", "delete", "model-clone", "--disks")
    subject.ask("disk", "delete", NAME)
    subject.ask("recycle-bin", "empty", NAME)


def check_recycle_bin(subject: Subject) -> None:
    """The clone also outlives the disk from which it was made."""
    subject.until("the first disk is removed", lambda: all(disk["name"] != NAME for disk in subject.disks()))
    subject.ask("vm", "undelete", "model-clone")
    subject.check_stopped("model-clone", subject.saved)


def check_firmware(subject: Subject) -> None:
    """The guest seals a secret in its TPM, whose state is stored with the UEFI variables. An archive is uploaded directly to its disk."""
    s, host, vm = subject.s, subject.first_host(), "model-efi"

    def expect(secret: str) -> None:
        console = alone.Console(host, vm, ["drover", "vm", "console", vm])
        console.wait("secret: .*\n", 180 * settings.slack())
        console.close()
        s.check(f"secret: {secret}" in console.text, f"the TPM's secret is not '{secret}': {console.text[-300:]!r}")
        pools = [disk["pool"] for disk in subject.disks() if disk["vm"] == vm]
        s.check(pools == [subject.pool] * 2, f"the disk and the variable store are in the pools {pools}")
    host.put(uefi_disk.with_application(s.lab, "sealed-on"), f"{IMAGE}.img")
    host.run(f"tar -cf {IMAGE}.tar {IMAGE}.img && drover disk import {vm} {IMAGE}.tar --pool {subject.pool}", timeout=COMMAND_S)
    subject.ask("vm", "create", vm, "--memory", "256M", "--cpus", "1", "--firmware", "uefi", "--tpm", "--disk", f"{vm},boot=1")
    expect("new sesame")
    if len(s.lab.hosts) > 1:
        subject.ask("vm", "migrate", vm, *settings.pause())
    subject.ask("backup", "run", vm)
    subject.kill(vm)
    subject.ask("vm", "restore", vm)
    expect("sesame")
    subject.kill(vm)


def check_vm_import(subject: Subject) -> None:
    vm, directory = "model-old", f"{IMAGE}.d"

    def wait(state: str) -> None:
        subject.until(f"the import is '{state}'", lambda: subject.s.cluster.read("/imports")["imports"][0]["state"] == state)
    subject.first_host().run(f"mkdir {directory} && {subject.new_image()} && qemu-img convert -O vmdk {IMAGE} {directory}/{vm}.vmdk && "
                             f"drover import start {directory} {vm} --pool {subject.pool}", timeout=COMMAND_S)
    subject.ask("vm", "set", vm, "--memory", "64M", "--cpus", "1")
    wait("copied")
    subject.first_host().run(f"drover import cutover {vm}", timeout=COMMAND_S)
    wait("here")
    subject.s.cluster.wait_vm(vm, lambda _: True, 90)
    subject.first_host().run(f"drover import commit {vm}", timeout=COMMAND_S)
    subject.kill(vm)
    subject.check_stopped(vm, subject.content)


def ensure_backup_target(s: Scenario) -> None:
    """Without a backup target, the last host becomes one. The scenario must have SPOILS."""
    if not s.cluster.read("/backups")["to"]:
        nas.serve(s.lab.hosts[-1])
        s.cluster.ask("backup", "target", f"nfs://{s.lab.hosts[-1].address}/")


def check(s: Scenario, pool: str) -> None:
    ensure_backup_target(s)
    subject = Subject(s, pool)
    for step in (check_growth, check_clone, check_backups, check_rollback, delete_origin, check_firmware, check_vm_import, check_recycle_bin):
        step(subject)
    for disk in subject.disks():
        if not disk["vm"] and disk["state"] != "removing":  # replaced by a restore
            subject.ask("disk", "delete", disk["name"])
    for vm in (NAME, "model-clone", "model-restored", "model-efi", "model-old"):
        subject.ask("vm", "delete", vm, "--disks")
    subject.ask("recycle-bin", "empty")
    subject.until("the deleted disks are removed", lambda: not subject.disks())


def check_without_snapshots(s: Scenario, pool: str) -> None:
    """For a pool that cannot fence: a backup reads the running VM's own disk."""
    ensure_backup_target(s)
    subject = Subject(s, pool)
    check_growth(subject)
    subject.ask("backup", "run", NAME)
    subject.kill()
    subject.ask("vm", "restore", NAME, "--no-start")
    subject.check_stopped(NAME, subject.content)


def switch_over(subject: Subject, target: Cluster, name: str) -> None:
    """The VM is stopped, and runs afterwards."""
    subject.ask("standby", "switchover", NAME, "--to", name)
    subject.s.cluster = target
    subject.disk_of(NAME)
    subject.ask("vm", "start", NAME)
    subject.wait_boot()
    subject.check_guest()


def check_disaster_recovery(two: Sites, pool: str) -> None:
    """The sites are already paired. The VM writes and grows at the DR site, and returns into its pool."""
    subject = Subject(two.s, pool)

    def fetch(writes: int) -> None:
        version = two.fetch(NAME)
        two.s.check(0 < version["changed_bytes"] <= writes * (68 << 10), f"the recovery point is not incremental: {version}")
        two.s.check_safety(two.sum_of(version, 0, len(subject.content) // MIB).split()[0] == digest(subject.content), f"the recovery point has wrong data: {version}")
    two.first_copy(NAME)
    subject.ask("snapshot", "create", NAME, "first")
    saved = bytearray(subject.content)
    subject.write(1)
    subject.write(5)
    fetch(2)
    subject.kill()
    subject.ask("snapshot", "rollback", NAME, "first")
    subject.content = saved
    subject.wait_in_sync()
    fetch(1)  # zeros do not count
    switch_over(subject, two.cellar, "cellar")
    subject.write(9)
    version = two.office.ask("standby", "now", NAME, timeout=COMMAND_S)["versions"][-1]
    two.s.check(0 < version["changed_bytes"] <= 68 << 10, f"the failback is not incremental: {version}")
    subject.run("dd if=/dev/zero of=/dev/vda bs=1M seek=1 count=1 conv=fsync")
    subject.content[MIB:2 * MIB] = bytes(MIB)
    check_growth(subject)
    subject.kill()
    switch_over(subject, two.office, "office")
    disk = subject.disk_of(NAME)
    two.s.check((disk["name"], disk["pool"]) == (NAME, pool), f"the VM has not returned to its disk: {disk}")
    subject.write(5)
    fetch(1)
