# SPDX-License-Identifier: Apache-2.0
"""A static IP address in the forms for a new VM and for a clone. Hosts on the loopback keep no disks, so the answers about disks are written here."""
from cases_everyday import STAND_IN, TAKEN, WITH_DISK, go, sent
from loopback import Cluster

from page import By, Page, need


def case_static_ip_in_forms(c: Cluster) -> None:
    one = c.hosts[0]
    one.ok("vm", "create", "web", "--memory", "32M", "--kernel", "/fake", "--ip", "10.0.0.20/24", "--no-start")
    user = one.ok("user", "add", "anna", "--role", "admin")
    with Page(one) as page:
        page.before_each_document(WITH_DISK)
        page.first_login(user)
        page.driver.execute_script(STAND_IN, {"GET disks": {"disks": [{"name": "spare", "size": "20G"}]}, "POST vms": {},
                                              "GET vms/web/snapshots": {"snapshots": [{**TAKEN, "present": True}]}, "POST vms/web/clone": {}})
        go(page, "vms/web/hardware")
        page.shows("10.0.0.20/24")
        for name, source in (("db", "Existing disk"), ("shop", "Template VM")):
            go(page, "new")
            page.fill("name", name)
            page.driver.find_element(By.XPATH, f"//label[contains(., '{source}')]").click()
            for field, text in (("ip", "10.0.0.21/24"), ("gateway", "10.0.0.1"), ("ip6", "2001:db8::21/64"), ("dns", "10.0.0.1, 10.0.0.2")):
                page.fill(field, text)
            page.shows("--ip 10.0.0.21/24 --gateway 10.0.0.1 --ip 2001:db8::21/64 --dns 10.0.0.1,10.0.0.2")
            page.picture(f"static-ip-{name}")
            page.press(f"Create {name}")
            page.until("the form is left", lambda: not page.driver.current_url.endswith("#/new"))
        nic = {"ip": "10.0.0.21/24", "gateway": "10.0.0.1", "ip6": "2001:db8::21/64"}
        spec, clone = sent(page, "POST vms"), sent(page, "POST vms/web/clone")
        need(spec["nics"] == [nic] and spec["dns"] == "10.0.0.1,10.0.0.2", f"{spec}")
        need(clone == {"name": "shop", "start": True, "snapshot": TAKEN["name"], "dns": "10.0.0.1,10.0.0.2", **nic}, f"{clone}")


def case_a_vm_without_media(c: Cluster) -> None:
    """The form needs no image, and offers no static IP address."""
    one = c.hosts[0]
    with Page(one) as page:
        page.first_login(one.ok("user", "add", "anna", "--role", "admin"))
        page.driver.execute_script(STAND_IN, {"POST vms": {}})
        go(page, "new")
        page.fill("name", "blank")
        page.driver.find_element(By.XPATH, "//label[contains(., 'No media')]").click()
        page.shows("an empty disk")
        need(not page.driver.find_elements(By.ID, "ip"), "nothing would apply a static IP address")
        page.press("Create blank")
        page.until("the form is left", lambda: not page.driver.current_url.endswith("#/new"))
        spec = sent(page, "POST vms")
        need(spec["disks"] == [{"size": "20G"}], f"{spec}")


CASES = [case_static_ip_in_forms, case_a_vm_without_media]
