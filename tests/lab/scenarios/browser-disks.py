# SPDX-License-Identifier: Apache-2.0
"""Disks by the page alone, in a real browser: a host gets a device for them, one grows under its VM, copies that differ are made the same,
and a disk that no VM has any more is deleted."""
from __future__ import annotations

import os
import sys
import time
from typing import TYPE_CHECKING, Any

from lab import alone, drover, own_disks, paths, settings

sys.path.insert(0, os.path.join(os.path.dirname(paths.LAB_DIR), "web"))

if TYPE_CHECKING:
    from page import Page

    from lab.scenario import Scenario

COVERS = ("web", "storage", "node-agent/storage", "node-agent/api")
FRESH = True  # the page must list no other disk
SPOILS = True  # a host keeps its disks on a device that is taken away from it
NAME, NUMBER, SPARE = "books", 8, 5


def give_device(s: Scenario, page: Page) -> None:
    host = s.lab.hosts[1]
    device = host.run(f"realpath /dev/disk/by-id/virtio-shared{SPARE}").out.strip()
    mounted = host.run("realpath /dev/disk/by-id/virtio-data").out.strip()
    page.press("Add device…")
    page.until("the dialog is open", lambda: page.driver.find_element("css selector", "dialog[open] #host"))
    page.driver.find_element("xpath", f"//select[@id='host']/option[text()='{host.name}']").click()
    choice = f"input[name=device][value='{device}']"

    def choose() -> bool:
        page.driver.find_element("css selector", choice).click()
        return True

    page.until(f"{device} is offered", choose)
    s.check(not page.driver.find_elements("css selector", choice.replace(device, mounted)), "a mounted device is offered")
    page.until("it stays chosen", lambda: page.driver.find_element("css selector", choice).is_selected() or not choose())
    page.shows(f"drover storage add {host.name} {device}")
    page.picture("device")
    page.press("Add to pool")
    page.shows(f"The device was added to {host.name}")
    end = time.monotonic() + 60 * settings.slack()
    while device not in (storage := s.cluster.read(f"/nodes/{host.name}/storage"))["devices"]:
        s.check(time.monotonic() < end, f"{device} is not used: {storage}")
        time.sleep(0.5)
    spare = s.cluster.read(f"/nodes/{host.name}/devices")["devices"]
    s.check(device not in [one["path"] for one in spare], "the pool's own device is offered to it: it has nothing on it yet")


def differ(s: Scenario, disk: dict[str, Any]) -> None:
    """One copy is changed behind DRBD's back."""
    other = s.lab.host(next(copy["host"] for copy in disk["copies"] if copy["host"] != s.cluster.vm(NAME)["host"]))
    other.run(f"dd if=/dev/urandom of=/dev/mapper/drover-{disk['uid']}-data bs=64k seek=32 count=2 oflag=direct status=none")
    s.cluster.ask("disk", "verify", NAME)
    own_disks.wait(s, NAME, "the comparison does not end", lambda disk: not disk["compared"]["under_way"] and disk["compared"]["differs_bytes"] > 0)


def live(s: Scenario) -> None:
    import page as browser  # pylint: disable=import-outside-toplevel  # only this scenario needs one
    first = s.lab.hosts[0]
    browser.SHOTS = first.state_dir  # kept with the logs
    vm = s.vm = alone.ClusterVm(s, NAME, NUMBER, [
        "--kernel", drover.KERNEL, "--initrd", drover.INITRD, "--cmdline", "console=ttyS0 quiet lab.guest=shell", "--disk", "64M"],
        memory=drover.GUEST_MEMORY, cpus=1)
    vm.start()
    user = s.cluster.ask("user", "add", "anna", "--role", "admin")
    with browser.Page(first) as page:
        page.first_login(user)
        page.open("storage")
        page.shows(NAME)
        give_device(s, page)

        page.press("Resize…")
        page.fill("size", "128 MB")
        page.shows(f"drover disk resize {NAME} 128M")
        page.press("Resize disk")
        page.shows(f"{NAME} was resized to 128 MiB")
        disk = own_disks.wait(s, NAME, "it does not grow", lambda disk: disk["size"] == "128M" and
                         [copy["state"] for copy in disk["copies"]] == ["current", "current"])

        differ(s, disk)
        page.shows("Replicas differ")
        page.picture("copies-differ")
        page.press("Repair…")
        page.press("Resync replica")
        own_disks.wait(s, NAME, "the copy is not filled", lambda disk: disk["compared"]["differs_bytes"] == 0)
        page.until("the page says so", lambda: "Replicas differ" not in page.text())

        vm.kill()
        page.press("Delete…")
        enabled = page.until("it asks first", lambda: [page.button(f"Delete {NAME}").is_enabled()])
        s.check(enabled == [False], "one click deletes a disk")
        page.fill("typed", NAME)
        page.picture("delete-disk")
        page.press(f"Delete {NAME}")
        page.shows(f"{NAME} was deleted")
        end = time.monotonic() + 60 * settings.slack()
        while NAME in [disk["name"] for disk in s.cluster.read("/disks")["disks"]]:
            s.check(time.monotonic() < end, "the disk is still there")
            time.sleep(0.5)
        complaints = page.complaints()
        s.check(not complaints, f"the browser complains: {complaints}")
    s.check_no_resets()


def run(s: Scenario) -> None:
    try:
        live(s)
    finally:
        s.lab.wipe_shared_disk(SPARE)
