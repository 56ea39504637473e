# SPDX-License-Identifier: Apache-2.0
"""A named replicated pool is encrypted with the host's key, is unlocked after a boot, and passes the conformance suite.
A VM pauses while its pool is full, and its disk leaves encrypted storage only with --decrypt."""
from __future__ import annotations

import time
from typing import TYPE_CHECKING, Any

from lab import cryptsetup, dying_disk, own_disks, settings
from lab.caching.shell_guest import ShellGuest
from lab.pools import conformance, nfs

if TYPE_CHECKING:
    from lab.scenario import Scenario

COVERS = ("storage", "node-agent/storage", "backup")
LONG, FRESH, SPOILS, PATIENT, HOSTS = True, True, True, True, 1


def before() -> None:
    nfs.before()


def wait_part(s: Scenario, **wanted: object) -> None:
    end = time.monotonic() + 90 * settings.slack()
    while not wanted.items() <= (found := s.cluster.read("/nodes/h1/storage")["pools"][0]).items():
        s.check(time.monotonic() < end, f"the pool is not {wanted}: {found}")
        time.sleep(0.5)


class Filler(ShellGuest):
    def create_disk(self, name: str, size_mib: int) -> None:
        self.size_mib = size_mib
        self.s.cluster.ask("disk", "create", name, f"{size_mib}M", "--pool", "tiny", "--copies", "1")

    def wait_in_sync(self, name: str | None = None) -> dict[str, Any]:
        return own_disks.wait(self.s, name or self.name, "the disk is not ready", lambda disk: disk["state"] == "ready", 180)

    def check_data(self) -> None:
        seen = self.run("dd if=/dev/vda bs=1M iflag=direct 2> /dev/null | md5sum").split()[0]
        self.s.check_safety(seen == conformance.digest(b"y\n" * (self.size_mib << 19)), "the guest reads wrong data")


def add_tiny_device(s: Scenario, name: str) -> int:
    """Returns the pool's size in MiB."""
    device = s.lab.hosts[0].run(f"modprobe loop && truncate -s 96M /var/lib/drover/{name} && losetup --find --show /var/lib/drover/{name}").out.strip()
    return int(s.cluster.ask("storage", "add", "h1", device, "--pool", "tiny", timeout=180)["size_bytes"]) >> 20


def check_pause(s: Scenario) -> Filler:
    s.say("a guest fills the pool tiny")
    s.cluster.ask("pool", "add", "tiny")
    size_mib = add_tiny_device(s, "first") + 4
    guest = Filler(s, "filler", size_mib)
    with guest.spawn(f"yes | head -c {1 << 20} > /block; for at in $(seq 0 {size_mib - 1}); do "
                     "dd if=/block of=/dev/vda bs=1M seek=$at conv=fsync 2> /dev/null; sleep 0.2; done", 300) as link, link.makefile() as stream:
        s.say(s.cluster.wait_vm(guest.name, lambda vm: "in pool 'tiny' is full" in (vm["reason"] or ""), 120, state="paused")["reason"])
        add_tiny_device(s, "second")
        said = stream.read()
    s.check_safety(said.endswith("exit 0\n"), f"a write has failed: {said}")
    guest.check_data()
    return guest


def remove_nas(s: Scenario, name: str) -> None:
    """Each pool has an item of that name in the recycle bin."""
    dying_disk.refused(s, "--pool", "recycle-bin", "empty", name)
    s.cluster.ask("recycle-bin", "empty", name, "--pool", "nas")
    left = [item["pools"] for item in s.cluster.read("/bin")["bin"]]
    s.check_safety(left == [["tiny"], ["hdd"]], f"the recycle bin has items in {left}")
    s.cluster.ask("recycle-bin", "empty")
    end = time.monotonic() + 90 * settings.slack()
    while disks := s.cluster.read("/disks")["disks"]:
        s.check(time.monotonic() < end, f"the disks are not removed: {disks}")
        time.sleep(0.5)
    s.cluster.ask("pool", "remove", "nas")


def check_decrypt(s: Scenario, guest: Filler) -> None:
    words = ("disk", "move", guest.name, "--pool")
    s.say("the disk moves to another encrypted pool")
    s.cluster.ask(*words, "hdd", timeout=conformance.COMMAND_S)
    with nfs.Ganesha(s.lab.run.disks) as nas:
        nfs.add_pool(s, nas.source)
        dying_disk.refused(s, "--decrypt", *words, "nas")
        s.cluster.ask(*words, "nas", "--decrypt", timeout=conformance.COMMAND_S)
        s.check(guest.wait_in_sync()["pool"] == "nas", "the disk has not moved")
        guest.check_data()
        s.cluster.ask("vm", "kill", guest.name)
        s.cluster.wait_vm(guest.name, lambda _: True, 90, state="stopped")
        s.cluster.ask("vm", "delete", guest.name, "--disks")
        remove_nas(s, guest.name)


def run(s: Scenario) -> None:
    host = s.lab.hosts[0]
    try:
        cryptsetup.bring(host)
        s.cluster.ask("pool", "add", "hdd")
        devices = s.cluster.ask("storage", "add", host.name, dying_disk.NEW[0], "--pool", "hdd")["devices"]
        key = s.cluster.ask("storage", "encrypt")["key"]
        wait_part(s, encrypted=True, devices=devices)
        dying_disk.restart(host)
        cryptsetup.bring(host)
        s.cluster.wait_nodes_up()
        wait_part(s, locked=True, devices=devices)
        host.run("drover storage unlock --key -", stdin=f"{key}\n".encode(), timeout=150)
        wait_part(s, locked=False, encrypted=True, problem="")
        check_decrypt(s, check_pause(s))
        conformance.check(s, "hdd")
        s.check(not s.cluster.read("/nodes/h1/storage")["devices"], "a disk was created in the built-in pool")
    finally:
        dying_disk.wipe(s.lab)
