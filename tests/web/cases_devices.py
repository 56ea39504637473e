# SPDX-License-Identifier: Apache-2.0
"""What a VM is made of changes on its page while it runs."""
import os

from selenium.webdriver.support.select import Select

from cases_everyday import STAND_IN, WITH_DISK, go
from page import By, Cluster, Page, create, fakes, need, until


def case_devices_of_a_vm_that_runs(c):
    """Its disc is taken out, a disk and a network card go. What the hosts can't give is refused in words, and nothing else changes."""
    fakes(c)
    one = c.hosts[0]
    disc, disk = os.path.join(c.work, "one.iso"), os.path.join(c.work, "a.img")
    for path, size in ((disc, 1 << 20), (disk, 1 << 20)):
        with open(path, "wb") as file:
            file.truncate(size)
            file.seek(32769)
            file.write(b"CD001" if path == disc else b"")
    one.ok("image", "add", disc)
    vm = one.ok("vm", "create", "web", "--memory", "32M", "--kernel", "/fake", "--cmdline", "moves=300 stops=100", "--cdrom", "one.iso", "--disk", disk)
    user = one.ok("user", "add", "anna", "--role", "admin")
    with Page(c.hosts[1]) as page:
        page.first_login(user)
        page.open("vms/web/hardware")
        page.press("Change…")
        page.shows("drover vm set web --eject one.iso --cdrom one.iso")
        Select(page.driver.find_element(By.ID, "disc")).select_by_value("")
        page.picture("change-disc")
        page.press("Change media")
        until("the drive is empty", lambda: all(disk["path"] != "one.iso" for disk in one.vm("web")["spec"]["disks"]))
        page.press("Detach…")
        page.shows("Unmount it in web first")
        page.press("Detach disk")
        until("the disk is gone", lambda: [disk["cdrom"] for disk in one.vm("web")["spec"]["disks"]] == [True])
        page.press("Add disk…")
        page.fill("size", "5 apples")
        page.press("Attach disk")
        page.shows("“5 apples” is not a valid size")
        page.fill("size", "64 MB")
        page.shows("drover vm set web --disk 64M")
        page.picture("add-disk")
        page.press("Attach disk")
        page.shows("No host can store disk")
        page.press("Cancel")
        page.press("Add NIC…")
        page.fill("vlan", "10")
        page.shows("drover vm set web --net vlan=10")
        page.press("Attach NIC")
        page.shows("has no default bridge")
        page.press("Cancel")
        need(one.vm("web")["epoch"] == vm["epoch"], "it was restarted")
        page.picture("devices")
        one.ok("vm", "stop", "web")
        page.shows("Stopped")
        page.press("Add NIC…")
        page.fill("vlan", "10")
        page.press("Attach NIC")
        until("it has a card", lambda: [nic["vlan"] for nic in one.vm("web")["spec"]["nics"]] == [10])
        mac = one.vm("web")["spec"]["nics"][0]["mac"]
        page.press("Network…")
        page.fill("vlan", "20")
        page.shows(f"drover vm set web --net mac={mac},vlan=20")
        page.press("Connect NIC")
        until("its card is on another VLAN", lambda: [(nic["mac"], nic["vlan"]) for nic in one.vm("web")["spec"]["nics"]] == [(mac, 20)])
        page.open("new")
        page.shows("n2 has no bridge yet")
        complaints = page.complaints()
        need(not complaints, f"the browser complains: {complaints}")


def case_bus_and_smbios_strings(c: Cluster) -> None:
    """A Windows VM's dialog says what to do first, and a new disk follows the VM's SCSI disks."""
    fakes(c)
    one = c.hosts[0]
    one.ok("vm", "create", "erp", "--memory", "64M", "--firmware", "bios", "--hyperv", "--disk", "/srv/erp.img", "--smbios", "sku=7", "--no-start")
    user = one.ok("user", "add", "anna", "--role", "admin")
    with Page(one) as page:
        page.first_login(user)
        page.open("vms/erp/hardware")
        page.shows("sku=7")
        page.press("Bus…")
        page.shows("OnlineAll")
        Select(page.driver.find_element(By.ID, "bus")).select_by_value("scsi")
        page.press("Change bus")
        page.shows("File or device, VirtIO SCSI")
        page.picture("bus")
        page.press("Add disk…")
        page.shows("--disk 20G,bus=scsi")
        page.press("Cancel")
        page.open("vms/erp/settings")
        page.fill("smbios", "serial=42")
        page.press("Save 1 change")
        until("the strings are replaced", lambda: one.vm("erp")["spec"]["smbios"] == "serial=42")


ERROR_IN_SIGHT = """const line = document.querySelector('[aria-invalid] ~ .wrong'), box = line?.getBoundingClientRect();
return line && document.elementFromPoint(box.x + 5, box.y + 5) === line && document.activeElement.id"""


def edit(page: Page, title: str) -> None:
    page.until(f"{title} can be edited", lambda: page.driver.execute_script(
        "arguments[0].click(); return true", page.driver.find_element(By.CSS_SELECTOR, f"[aria-label='Edit… {title}']")))
    page.until("its form is open", lambda: page.driver.find_element(By.CSS_SELECTOR, "dialog[open]"))


def save(page: Page, button: str = "Save") -> None:
    page.press(button)
    page.until("the form is closed", lambda: not page.driver.find_elements(By.TAG_NAME, "dialog"))


def case_the_hardware_tab_edits_every_option(c: Cluster) -> None:
    """Limits change at once, and a kernel argument after a question. The fake VMM cannot change its limits."""
    fakes(c)
    one = c.hosts[0]
    one.ok("vm", "create", "web", "--memory", "32M", "--kernel", "/fake", "--disk", "/srv/web.img")
    mac = one.ok("vm", "create", "db", "--memory", "32M", "--kernel", "/fake", "--net", "default", "--no-start")["spec"]["nics"][0]["mac"]
    with Page(one) as page:
        page.first_login(one.ok("user", "add", "anna", "--role", "admin"))
        page.open("vms/web/hardware")
        page.shows("Cluster default")
        shown = set(page.driver.execute_script("return [...document.querySelectorAll('[data-option]')].map((one) => one.dataset.option)"))
        elsewhere = {"name", "revision", "memory", "cpus", "next_memory", "next_cpus", "disks", "nics", "usb"}
        of_containers = {"container", "init", "env", "host_paths", "devices", "no_restart"}
        need(shown == set(one.vm("web")["spec"]) - elsewhere - of_containers, f"{shown}")
        edit(page, "Performance")
        page.fill("option-cpu_quota", "half")
        page.press("Save")
        page.shows("“half” is unclear")
        for typed, value in (("0.2", "20"), ("2", "N"), ("1,5 cores", "150"), ("12.5", "N"), ("2%", "2"), ("Unlimited", "0")):
            page.fill("option-cpu_quota", typed)
            page.shows(f"--cpu-quota {value}\n")
        page.fill("option-cpu_quota", "10%")
        page.shows("drover vm set web --cpu-quota 10")
        page.picture("cpu-options")
        save(page)
        page.shows("10% of one CPU")
        edit(page, "Availability")
        for typed in ("500 ms", "2 days"):  # the form refuses one, and the cluster the other
            page.fill("option-stop_timeout", typed)
            page.press("Save")
            page.until("the error is in sight, at its field", lambda: page.driver.execute_script(ERROR_IN_SIGHT) == "option-stop_timeout")
        page.picture("error-at-field")
        page.fill("option-stop_timeout", "1h 5 min")
        save(page)
        page.shows("3900 s")
        edit(page, "/srv/web.img")
        for typed, value in (("1,000", "1000"), ("2.5k IOPS", "2500")):
            page.fill("option-iops", typed)
            page.shows(f"iops={value}\n")
        page.fill("option-iops", "")
        page.fill("option-bandwidth", "fast")
        page.press("Save")
        page.shows("“fast” is not a valid rate")
        page.fill("option-bandwidth", "20 MB/s")
        page.shows("drover vm set web --disk /srv/web.img,bandwidth=20M")
        save(page)
        page.shows("Bandwidth limit: 20 MiB/s")
        page.shows("Pending restart: the new CPU and disk limits")
        page.picture("hardware")
        need(one.vm("web")["epoch"] == 1, "it was restarted")
        edit(page, "Boot")
        page.fill("option-cmdline", "<b>quiet</b>")
        page.press("Save")
        save(page, "Reboot web")
        page.shows("<b>quiet</b>")
        page.until("nothing is pending", lambda: "Pending restart" not in page.text())
        page.open("vms/db/hardware")
        edit(page, f"NIC {mac}")
        Select(page.driver.find_element(By.ID, "option-model")).select_by_visible_text("e1000e")
        page.fill("option-mac", "52:54:00:12:34:56")
        save(page)
        need([(nic["mac"], nic["model"]) for nic in one.vm("db")["spec"]["nics"]] == [("52:54:00:12:34:56", "e1000e")], f"{one.vm('db')}")
        page.open("vms/db")
        page.press("Set limits…")
        page.shows("Limits of db")
        page.fill("limit-0", "50%")
        page.fill("limit-1", "100 Mbit/s")
        page.picture("limits")
        save(page)
        page.shows("Network: 100 Mbit/s")
        need(one.vm("db")["spec"]["cpu_quota"] == 50, f"{one.vm('db')}")
        for name in ("db", "web"):
            one.ok("vm", "set", name, "--protected")
        page.shows("Deletion protection\nOn")
        page.press("More")
        page.press("Delete…")
        page.shows("db is protected from deletion")
        save(page, "Close")
        page.open("vms/web")
        page.shows("10% of one CPU")
        page.press("More")
        page.shows("Deletion protection is on")
        complaints = page.complaints()
        need(not complaints, f"the browser complains: {complaints}")


def case_a_new_option_appears_on_the_hardware_tab(c: Cluster) -> None:
    """No form sends the size of an existing disk, which may have been resized meanwhile."""
    fakes(c)
    one = c.hosts[0]
    create(one, "web")
    option = {"name": "warp_factor", "type": "number", "help": "how fast it goes", "cli": "warp", "role": "operator", "vm": True}
    with Page(one) as page:
        page.first_login(one.ok("user", "add", "olga", "--role", "operator"))
        page.driver.execute_script(WITH_DISK)
        page.driver.execute_script(STAND_IN, {"GET vm-options": {"vm": [option], "disk": [], "nic": []}, "PUT vms/web": {}, "POST disks/*": {},
                                              "POST vms/web/compare": {"runs": True, "restart": False}})
        one.ok("vm", "set", "web", "--tags", "office")  # it is read anew
        go(page, "vms/web/hardware")
        page.shows("Warp factor")
        page.press("Resize…")
        page.fill("size", "+10")
        page.shows("drover disk resize web 30G")
        page.fill("size", "50 GB")
        save(page, "Resize disk")
        edit(page, "Other")
        page.fill("option-warp_factor", "9")
        page.shows("drover vm set web --warp 9")
        save(page)
        page.press("Edit settings")
        page.fill("memory", "64M")
        page.press("Save 1 change")
        page.until("it is saved", lambda: page.driver.current_url.endswith("#/vms/web"))
        grow, first, second = (body for key, body in page.driver.execute_script("return window.sent") if key.startswith(("PUT", "POST disks")))
        need(grow == {"size": "50G"} and first["warp_factor"] == 9, f"{grow} {first}")
        need(all(body["disks"][0]["disk"] and "size" not in body["disks"][0] for body in (first, second)), f"{first} {second}")


CASES = [case_devices_of_a_vm_that_runs, case_bus_and_smbios_strings, case_the_hardware_tab_edits_every_option,
         case_a_new_option_appears_on_the_hardware_tab]
