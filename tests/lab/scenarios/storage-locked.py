# SPDX-License-Identifier: Apache-2.0
"""A host's storage is encrypted: neither what is written to a disk nor the key is found below it. After a power cut it is locked and says so,
nothing takes it for missing, and with the key its VM starts by itself and has all its data. First on a device, then in a file."""
from __future__ import annotations

import inspect
import os
import time
from typing import TYPE_CHECKING, Any

from lab import cryptsetup, dying_disk, own_disks, records, settings
from lab.paths import LabError

if TYPE_CHECKING:
    from lab.cluster import Lab
    from lab.host import Host
    from lab.scenario import Scenario

COVERS = ("storage", "node-agent/storage", "node-agent/agent")
HOSTS = 1
FRESH = SPOILS = True
FIRST, SECOND = 5, 6  # shared disks
DEVICE = "/dev/disk/by-id/virtio-shared{}"
FILE = "/var/lib/drover/disks/pool"
PATTERN = "the wages of December"
MIB = 1 << 20
# With the mark of a boot sector.
IMPORT = f"""set -e
(head -c 510 /dev/zero; printf '\\125\\252'; yes '{PATTERN}' | head -c {4 * MIB - 512}) > /run/known.raw
drover disk import known /run/known.raw > /dev/null
md5sum < /run/known.raw"""


def change_hosts(lab: Lab) -> None:
    cryptsetup.bring(lab.hosts[0])


def holds(path: str, *texts: str) -> bool:
    """Whether one of them is anywhere in a sparse file."""
    with open(path, "rb", buffering=0) as file:
        at = 0
        while True:
            try:
                at = file.seek(at, os.SEEK_DATA)
            except OSError:
                return False
            data = file.read(MIB + 256)
            if any(text.encode() in data for text in texts):
                return True
            at += MIB


def wait_storage(s: Scenario, **wanted: object) -> dict[str, Any]:
    end = time.monotonic() + 90 * settings.slack()
    while True:
        try:
            found: dict[str, Any] = s.cluster.read("/nodes/h1/storage")
        except LabError as error:
            found = {"error": str(error)}
        if wanted.items() <= found.items():
            return found
        s.check(time.monotonic() < end, f"the storage is not {wanted}: {found}")
        time.sleep(0.5)


def boot_locked(s: Scenario, host: Host) -> None:
    host.power_on()
    host.wait_ready()
    cryptsetup.bring(host)
    wait_storage(s, locked=True, encrypted=True)


def unlock(s: Scenario, host: Host, typed: bytes) -> None:
    result = host.run("drover storage unlock --key -", stdin=typed, timeout=150, check=False)
    s.check(result.status == 0, f"it is not unlocked: {result.err}")


def check_known(s: Scenario, host: Host, written: str) -> None:
    uid = own_disks.wait(s, "known", "it is not ready", lambda disk: disk["copies"][0]["state"] == "current")["uid"]
    found = host.run(f"dd if=/dev/mapper/drover-drover--{uid} bs=1M skip=516 count=4 iflag=direct status=none | md5sum").out
    s.check_safety(found == written, "the disk has not what was written to it")


def check_locked(s: Scenario, host: Host) -> None:
    for command in ("storage list", "cluster status"):
        said = host.run(f"drover {command}", check=False).out
        s.check("locked" in said and "drover storage unlock h1" in said and "missing" not in said, f"{command}: {said}")
    s.check("VM own is unavailable" in said, f"the status does not name the VM that waits for the key: {said}")
    dying_disk.refused(s, "unlock", "storage", "remove", "h1", "missing")
    dying_disk.refused(s, "unlock", "storage", "add", "h1", DEVICE.format(SECOND))
    wrong = host.run("drover storage unlock --key -", stdin=b"another key than that\n", check=False)
    s.check(wrong.status == 1 and wrong.err.count("\n") == 1 and "incorrect key" in wrong.err, f"a wrong key: {wrong.err}")
    s.check(host.run(f"ls {FILE}", check=False).status != 0, "another pool was made")


def on_a_device(s: Scenario, host: Host) -> str:
    """The key."""
    devices = s.cluster.ask("storage", "add", "h1", DEVICE.format(FIRST))["devices"]
    began = time.monotonic()
    key = str(s.cluster.ask("storage", "encrypt")["key"])
    s.figure("encrypt_s", time.monotonic() - began)
    wait_storage(s, encrypted=True, locked=False, devices=devices)
    s.check(s.cluster.ask("storage", "encrypt") == {"key": None}, "a second key was made")
    written = host.run(IMPORT, timeout=180).out
    guest = own_disks.create_vm(s)
    table = host.run("dmsetup table --target crypt").out
    s.check("allow_discards" in table and "sector_size" not in table, f"discards don't pass, or sectors have changed: {table}")

    host.run("systemctl restart droverd")
    host.wait_ready()
    wait_storage(s, seen=True)
    s.check(s.cluster.ask("storage", "add", "h1", DEVICE.format(SECOND))["encrypted"], "a plain device was added")
    journal = host.run("journalctl --no-pager; sync").out
    guest.writer.stop()
    after = s.cluster.last_event()
    host.power_cut()
    keys = (key, key.replace("-", ""))
    s.check(not any(one in journal for one in keys) and not holds(host.data_disk, *keys), "the key was written down")
    for number in (FIRST, SECOND):
        below = s.lab.shared_disk(number)
        s.check(holds(below, "LUKS") and not holds(below, PATTERN, "drover-pool", *keys), f"disk {number} can be read")

    boot_locked(s, host)
    check_locked(s, host)
    began = time.monotonic()
    unlock(s, host, (key.lower().replace("-", " ") + "\r\n").encode("utf-16"))
    s.figure("unlock_s", time.monotonic() - began)
    s.check(records.wait_answer(guest.address, records.BOOT_S) is not None, "the VM does not start by itself")
    check_known(s, host, written)
    kinds = [event["kind"] for event in s.cluster.events(after)]
    s.check("host.storage_locked" in kinds and not {"disk.lost", "disk.behind", "host.storage_failed"} & set(kinds), f"the events are {kinds}")
    s.cluster.ask("storage", "remove", "h1", DEVICE.format(SECOND))
    wait_storage(s, devices=devices, encrypted=True)
    s.check(not host.run(f"wipefs {DEVICE.format(SECOND)}").out, "a device that was taken out is not empty")

    s.cluster.ask("vm", "stop", guest.name)
    s.cluster.wait_vm(guest.name, lambda vm: True, 90, state="stopped")
    own_disks.read_copy(host, own_disks.disk(s, guest)["uid"], guest.disk)
    problems = records.check_disk(guest.disk, guest.writer.acknowledged)
    s.check_safety(not problems, "; ".join(problems))
    s.guests.remove(guest)
    s.cluster.ask("vm", "delete", guest.name, "--disks")
    return key


def in_a_file(s: Scenario, host: Host, key: str) -> None:
    """Its device is gone, so its next disk makes a pool in a file."""
    s.cluster.ask("disk", "delete", "known")
    s.cluster.ask("bin", "empty")
    wait_storage(s, given_bytes=0, bin_bytes=0)
    host.power_cut()
    s.lab.wipe_shared_disk(FIRST)
    boot_locked(s, host)
    unlock(s, host, key.encode())
    written = host.run(IMPORT, timeout=180).out
    wait_storage(s, encrypted=True, devices=[FILE])
    # In the file alone: the image of an import lies beside it for a while.
    search = f"import os\nMIB = {MIB}\n{inspect.getsource(holds)}\nprint(holds({FILE!r}, 'LUKS'), holds({FILE!r}, {PATTERN!r}))"
    s.check(host.run("sync; python3 -", stdin=search.encode(), timeout=120).out.split() == ["True", "False"], "the file can be read")
    host.power_cut()
    boot_locked(s, host)
    unlock(s, host, key.encode())
    check_known(s, host, written)


def run(s: Scenario) -> None:
    host = s.lab.hosts[0]
    in_a_file(s, host, on_a_device(s, host))
