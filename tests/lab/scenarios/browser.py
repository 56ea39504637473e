# SPDX-License-Identifier: Apache-2.0
"""A VM by the page alone, in a real browser: made in its form from a CD, typed to on its console, moved while that is open, off a host
that is emptied, and started on another one when its host loses its power."""
from __future__ import annotations

import os
import shutil
import subprocess
import sys
import time
from typing import TYPE_CHECKING

from lab import drover, paths, settings

sys.path.insert(0, os.path.join(os.path.dirname(paths.LAB_DIR), "web"))

if TYPE_CHECKING:
    from page import Page

    from lab.host import Host
    from lab.scenario import Scenario

COVERS = ("web", "node-agent/api", "vmm/control")
FRESH = SPOILS = True  # the form must offer no other ISO, and this one stays
NAME, ISO = "web", "small.iso"
GRUB = """serial --unit=0
terminal_output serial
set timeout=0
menuentry 'Small' {
    linux /linux console=ttyS0 quiet lab.guest=shell
    initrd /initrd
}
"""


def add_iso(s: Scenario, host: Host) -> None:
    """The lab's own guest on a CD that boots."""
    folder = os.path.join(s.lab.run.disks, "cd")
    shutil.rmtree(folder, ignore_errors=True)  # of a first try
    os.makedirs(f"{folder}/boot/grub")
    host.get(drover.KERNEL, f"{folder}/linux")
    host.get(drover.INITRD, f"{folder}/initrd")
    with open(f"{folder}/boot/grub/grub.cfg", "w", encoding="ascii") as f:
        f.write(GRUB)
    subprocess.run(["grub-mkrescue", "-o", f"{folder}.iso", folder], check=True, capture_output=True)
    host.put(f"{folder}.iso", f"/run/{ISO}")
    host.run(["drover", "image", "add", f"/run/{ISO}"], timeout=120)


class Console:
    """The window that the VM's page opens."""

    def __init__(self, page: Page) -> None:
        self.page, self.first, self.asked = page, page.driver.current_window_handle, 40
        page.press("Open console")
        page.until("a window opens", lambda: len(page.driver.window_handles) == 2)
        self.own = next(window for window in page.driver.window_handles if window != self.first)
        page.driver.switch_to.window(self.first)  # the console has hidden it, and a hidden page is not updated

    def close(self) -> None:
        driver = self.page.driver
        driver.switch_to.window(self.own)
        driver.close()
        driver.switch_to.window(self.first)

    def ask(self) -> float:
        """Seconds until the guest has answered a command; a line that is lost while the VM moves is typed again."""
        driver, began = self.page.driver, time.monotonic()
        driver.switch_to.window(self.own)
        self.asked += 1

        def answered() -> bool:
            driver.find_element("css selector", "#serial textarea").send_keys(f"echo is $(({self.asked} + 1000))\n")
            time.sleep(2)
            return f"is {self.asked + 1000}" in driver.find_element("css selector", "#serial .xterm-rows").text
        self.page.until("the guest answers on its console", answered)
        self.page.picture(f"console-{self.asked}")
        driver.switch_to.window(self.first)
        return time.monotonic() - began


def create(s: Scenario, page: Page) -> None:
    page.open("new")
    page.fill("name", NAME)
    page.shows(f"--cdrom {ISO}")
    page.fill("cpus", "1")
    page.fill("memory", "256 MB")
    page.fill("size", "64 MB")
    page.driver.find_element("css selector", "#firmware option[value=bios]").click()
    page.picture("form")
    began = time.monotonic()
    page.press(f"Create {NAME}")
    page.shows("Disks and replicas")
    s.cluster.wait_vm(NAME, lambda vm: True, 60)
    s.figure("create_to_running_s", time.monotonic() - began)


def wait_copies(s: Scenario) -> None:
    end = time.monotonic() + 120 * settings.slack()
    name = s.cluster.vm(NAME)["spec"]["disks"][0]["disk"]
    while [copy["state"] for copy in s.cluster.read(f"/disks/{name}")["copies"]] != ["current", "current"]:
        s.check(time.monotonic() < end, "its disk has no two copies")
        time.sleep(0.5)


def run(s: Scenario) -> None:
    import page as browser  # pylint: disable=import-outside-toplevel  # only this scenario needs one
    first = s.lab.hosts[0]
    browser.SHOTS = first.state_dir  # kept with the logs
    add_iso(s, first)
    user = s.cluster.ask("user", "add", "anna", "--role", "admin")
    with browser.Page(first) as page:
        page.first_login(user)
        page.picture("overview")
        create(s, page)
        console = Console(page)
        s.figure("create_to_shell_s", console.ask())
        wait_copies(s)

        source = s.cluster.vm_host(NAME)
        page.press("Migrate…")
        page.press(f"Migrate {NAME}")
        page.picture("move")
        s.cluster.wait_vm(NAME, lambda vm: vm["host"] != source.name and not vm["migration"], 120)
        s.figure("moved_to_answer_s", console.ask())
        page.shows("Usage ")
        page.picture("moved")

        source = s.cluster.vm_host(NAME)
        page.open(f"hosts/{source.name}")
        page.press("Enter maintenance mode")
        page.press(f"Put {source.name} into maintenance mode")
        s.cluster.wait_vm(NAME, lambda vm: vm["host"] != source.name and not vm["migration"], 120)
        page.shows("The host is drained")
        page.press("Exit maintenance mode")
        page.shows("Enter maintenance mode")

        wait_copies(s)
        s.cluster.wait_vm(NAME, lambda vm: not vm["migration"], 120)  # the cluster may move it back by itself
        lost = s.cluster.vm_host(NAME)
        if lost is first:  # its page goes with it: a person opens another host's
            console.close()
            page.url = f"https://{s.lab.hosts[1].address.rsplit(':', 1)[0]}:7443/"
            page.enter(user["name"], browser.PASSWORD)
            page.shows("Recent events")
            page.open(f"vms/{NAME}")
            console = Console(page)
        page.open("")
        s.say(f"power cut: {lost.name}")
        began = time.monotonic()
        lost.power_cut()
        page.either(f"Host {lost.name} is not responding", f"Host {lost.name} is offline")
        page.picture("lost")
        s.cluster.wait_vm(NAME, lambda vm: vm["host"] != lost.name, 60 + 6 * s.lease_s)
        console.ask()
        s.figure("lost_to_answer_s", time.monotonic() - began)
        page.open(f"vms/{NAME}")
        page.shows(f"On {s.cluster.vm(NAME)['host']}, up for")
        page.shows("Running")
        page.picture("restarted")
        # While the VM is away there is no console to connect to: noVNC says so, and so does the browser.
        away = ("Failed when connecting", f"/vms/{NAME}/screen' failed", f"/vms/{NAME}/console' failed")
        complaints = [line for line in page.complaints() if not any(text in line for text in away)]
        s.check(not complaints, f"the browser complains: {complaints}")
    lost.power_on()
    lost.wait_ready()
    s.cluster.wait_nodes_up(60)
    s.cluster.ask("vm", "kill", NAME)
    s.cluster.wait_vm(NAME, lambda vm: True, 60, state="stopped")
    s.cluster.ask("vm", "delete", NAME, "--disks")
    s.cluster.ask("user", "remove", user["name"])
    s.check_no_resets()
