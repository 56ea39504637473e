# SPDX-License-Identifier: Apache-2.0
"""A busy disk has an I/O thread of its own, an idle one has none, and no request is lost when that changes."""
import os
import time

from cases_plug import disk, move
from cases_storage import NEEDED, image_make
from process import LEASE, Vmm, boottime_ns, field, guest, wait_until

# The guest "disks" checks the status of each request, and stops when one is not answered.
WRITES = "count=1000000000 bytes=512 depth=32 write=1 span=1"


def own_threads(vm: Vmm) -> list[str]:
    tasks = f"/proc/{vm.pid()}/task"
    names = []
    for task in os.listdir(tasks):
        try:
            with open(f"{tasks}/{task}/comm", encoding="ascii") as file:
                names.append(file.read().strip())
        except (FileNotFoundError, ProcessLookupError):
            pass  # it has just ended
    return [name for name in names if name.startswith("io-disk")]


def written(vm: Vmm) -> int:
    return int(vm.command("status")["disk_written_bytes"])


def wait_served_by_own_thread(vm: Vmm) -> None:
    wait_until(lambda: own_threads(vm) == ["io-disk-0"], 20, "a thread for the busy disk only")
    before = written(vm)
    wait_until(lambda: written(vm) > before + 1000 * 512, 20, "further writes")
    assert "FAILED" not in vm.text(), vm.text()


def follows_the_load(folder: str, busy: str) -> None:
    with Vmm(folder, guest("disks"), "--disk", busy, "--disk", disk(folder, "idle"), cmdline=WRITES) as vm:
        wait_served_by_own_thread(vm)
        vm.command("pause")
        wait_until(lambda: not own_threads(vm), 30, "the end of the idle disk's thread")
        vm.command("resume")
        wait_served_by_own_thread(vm)
        vm.command("quit")
        status, said = vm.ended()
        assert status == 0, said


def test_only_a_busy_disk_has_a_thread(folder: str) -> None:
    follows_the_load(folder, disk(folder, "busy") + ",direct")


def test_only_a_busy_disk_of_a_storage_daemon_has_a_thread(folder: str) -> None:
    if NEEDED:
        follows_the_load(folder, image_make(folder) + ",format=qcow2")


def test_a_disk_with_a_thread_survives_hot_plug_snapshot_and_migration(folder: str) -> None:
    busy = disk(folder, "busy")
    with Vmm(folder, guest("disks"), "--disk", busy, cmdline=WRITES) as source:
        wait_served_by_own_thread(source)
        source.command("add-disk", disk(folder, "more"), "00:09.0")
        wait_served_by_own_thread(source)
        source.command("remove", "00:09.0")
        wait_until(lambda: "00:09.0" not in source.command("status")["places"], 20, "the removal")
        wait_served_by_own_thread(source)
        source.command("snapshot", os.path.join(folder, "snapshot"))
        wait_served_by_own_thread(source)
        with Vmm(folder, guest("disks"), "--disk", busy, "--incoming", "tcp:127.0.0.1:0", name="two") as target:
            move(source, target)
            wait_served_by_own_thread(target)


def test_a_disk_with_a_thread_is_not_written_without_a_lease(folder: str) -> None:
    busy = disk(folder, "busy")
    with Vmm(folder, guest("disks"), "--disk", busy, "--vm-id", "7", "--epoch", "1", "--ha", cmdline=WRITES) as vm:
        client = vm.client()
        for _ in range(2):
            assert client.order(LEASE, field(1, boottime_ns() + 100 * 10**9), vm_id=7, epoch=1)[0] == 0
            wait_served_by_own_thread(vm)
            assert client.order(LEASE, field(1, 0), vm_id=7, epoch=1)[0] == 0
            wait_until(lambda: vm.command("status")["state"] == "frozen", 5, "the freeze")
            before = os.stat(busy).st_mtime_ns, written(vm)
            time.sleep(0.1)
            assert (os.stat(busy).st_mtime_ns, written(vm)) == before, "the disk was written without a lease"
