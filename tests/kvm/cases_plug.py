# SPDX-License-Identifier: Apache-2.0
"""Disks that come and go while a guest runs, or with its migration: it hears of them, and the other devices stay what they are."""
import os
import re
import subprocess

from process import Vmm, guest, wait_until


def move(source, target):
    """However slow these hosts are."""
    uri = target.command("status")["incoming_uri"]
    assert source.command("migrate", uri, "--max-downtime", "10000")["status"] == "completed"


def slots(vm):
    """The PCI slots that the guest has found last."""
    found = wait_until(lambda: re.findall(r"slots([ 0-9]*)\n", vm.text()), 20, "the guest's look at its PCI bus")
    return [int(slot) for slot in found[-1].split()]


def disk(folder, name):
    path = os.path.join(folder, name)
    with open(path, "wb") as file:
        file.truncate(1 << 20)
    return path


def target(folder, name, *words):
    return Vmm(folder, guest("generation"), "--incoming", "tcp:127.0.0.1:0", *words, name=name)


def open_paths(vm):
    """What the VMM has open."""
    folder = f"/proc/{vm.command('status')['pid']}/fd"
    paths = []
    for entry in os.listdir(folder):
        try:
            paths.append(os.readlink(os.path.join(folder, entry)))
        except FileNotFoundError:
            pass  # closed meanwhile
    return paths


def test_a_disk_comes_and_goes_at_once_and_moves_along(folder):
    one, two = disk(folder, "one"), disk(folder, "two")
    with open(two, "r+b") as file:
        file.truncate(2 << 30)  # more than the VMM's jail lets it write at first
    places = "00:01.0,00:02.0,00:03.0,00:04.0"
    with Vmm(folder, guest("generation"), "--disk", one, "--places", places) as source:
        first = slots(source)
        assert "does not exist" in source.command("add-disk", os.path.join(folder, "three"), fails=True)
        assert "in use" in source.command("add-disk", one, fails=True)
        assert "00:02.0" in source.command("add-disk", two, "00:02.0", fails=True)
        source.command("add-disk", two, "00:09.0")
        wait_until(lambda: slots(source) == sorted([*first, 9]), 20, "the new disk")
        assert two in open_paths(source)
        source.command("remove", "00:09.0")
        wait_until(lambda: slots(source) == first, 20, "that the new disk is gone")
        wait_until(lambda: two not in open_paths(source), 20, "that it is closed")
        assert "no disk" in source.command("remove", "00:09.0", fails=True)
        source.command("add-disk", two, "00:09.0")
        wait_until(lambda: slots(source) == sorted([*first, 9]), 20, "the disk once more")
        snapshot = os.path.join(folder, "snapshot")
        source.command("snapshot", snapshot)
        more = ["--disk", one, "--disk", two, "--places", "00:01.0,00:09.0,00:02.0,00:03.0,00:04.0"]
        with target(folder, "more", *more) as second:
            move(source, second)
            wait_until(lambda: second.command("status")["state"] == "running", 20, "the guest")


def test_a_network_card_comes_at_once_and_moves_along(folder):
    subprocess.run(["ip", "tuntap", "add", "plug0", "mode", "tap"], check=True)
    subprocess.run(["ip", "tuntap", "add", "plug1", "mode", "tap"], check=True)
    try:
        with Vmm(folder, guest("generation"), "--places", "00:02.0,00:03.0,00:04.0") as source:
            first = slots(source)
            assert "plug7 does not exist" in source.command("add-net", "tap=plug7", fails=True)
            source.command("add-net", "tap=plug0,mac=52:54:00:00:00:07", "00:09.0")
            wait_until(lambda: slots(source) == sorted([*first, 9]), 20, "the new card")
            assert source.command("status")["places"] == ["00:09.0"]
            words = ["--net", "tap=plug1,mac=52:54:00:00:00:07", "--places", "00:09.0,00:02.0,00:03.0,00:04.0"]
            with target(folder, "more", *words) as second:
                move(source, second)
                wait_until(lambda: second.command("status")["state"] == "running", 20, "the guest")
    finally:
        for tap in ("plug0", "plug1"):
            subprocess.run(["ip", "link", "del", tap], check=False)


def test_hot_plugged_devices_have_the_default_queues_of_a_migration_target(folder: str) -> None:
    """A target refuses a guest whose devices have other queue counts than its own."""
    one = disk(folder, "one")
    for tap in ("plug2", "plug3"):
        subprocess.run(["ip", "tuntap", "add", tap, "mode", "tap", "multi_queue"], check=True)
    try:
        for machine, disk_queues, nic_queues in (("4", 5, 4), ("3", 1, 1)):
            def vm(name: str, *words: str, machine: str = machine) -> Vmm:
                return Vmm(folder, guest("generation"), "--machine", machine, *words, name=name + machine, cpus=5)
            arrives = ["--incoming", "tcp:127.0.0.1:0", "--places", "00:08.0,00:09.0,00:02.0,00:03.0,00:04.0"]
            with vm("source", "--places", "00:02.0,00:03.0,00:04.0") as source:
                source.command("add-disk", one, "00:08.0")
                source.command("add-net", "tap=plug2", "00:09.0")
                with vm("default", *arrives, "--disk", one, "--net", "tap=plug3") as second:
                    move(source, second)
                    source.ended()
                    named = ["--disk", f"{one},queues={disk_queues}", "--net", f"tap=plug2,queues={nic_queues}"]
                    with vm("named", *arrives, *named) as third:
                        move(second, third)
    finally:
        for tap in ("plug2", "plug3"):
            subprocess.run(["ip", "link", "del", tap], check=False)


def test_disks_come_and_go_with_a_migration(folder):
    one, two = disk(folder, "one"), disk(folder, "two")
    places = "00:01.0,00:02.0,00:03.0,00:04.0"
    with Vmm(folder, guest("generation"), "--disk", one, "--places", places) as source:
        first = slots(source)
        assert 1 in first and 9 not in first, first
        more = ["--disk", one, "--disk", two, "--places", "00:01.0,00:09.0,00:02.0,00:03.0,00:04.0"]
        with target(folder, "more", *more, "--new-places", "00:09.0") as second:
            move(source, second)
            assert slots(second) == sorted([*first, 9])
            with target(folder, "less", *more, "--leaving-places", "00:01.0") as third:
                move(second, third)
                assert slots(third) == sorted({*first, 9} - {1})
                wait_until(lambda: one not in open_paths(third), 20, "that the disk is closed")
                assert two in open_paths(third)
                rest = ["--disk", two, "--places", "00:09.0,00:02.0,00:03.0,00:04.0"]
                with target(folder, "last", *rest) as last:
                    move(third, last)
                    wait_until(lambda: last.command("status")["state"] == "running", 20, "the guest")


def test_a_disk_may_come_or_go_between_the_order_to_move_and_the_move(folder):
    one, two = disk(folder, "one"), disk(folder, "two")
    places = "00:01.0,00:02.0,00:03.0,00:04.0"
    more = ["--disk", one, "--disk", two, "--places", "00:01.0,00:09.0,00:02.0,00:03.0,00:04.0"]
    with Vmm(folder, guest("generation"), "--disk", one, "--places", places) as source:
        first = slots(source)
        with target(folder, "more", *more, "--new-places", "00:09.0") as second:
            source.command("add-disk", two, "00:09.0")
            wait_until(lambda: slots(source) == sorted([*first, 9]), 20, "the new disk")
            move(source, second)
            wait_until(lambda: second.command("status")["state"] == "running", 20, "the guest")
            with target(folder, "less", *more, "--leaving-places", "00:01.0") as third:
                second.command("remove", "00:01.0")
                wait_until(lambda: one not in open_paths(second), 20, "that the first disk is gone")
                move(second, third)
                wait_until(lambda: third.command("status")["state"] == "running", 20, "the guest")
                wait_until(lambda: one not in open_paths(third), 20, "that it is closed")
