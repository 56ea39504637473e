# SPDX-License-Identifier: Apache-2.0
"""What people write about a VM, and find it by."""
from page import By, Cluster, Page, create, fakes, need
from cases_release import FAKE, Updated

WORDS = "Shop of Müller & Co\nAsk <b>Anna</b>"


def rows(page: Page) -> list[str]:
    return [cell.text for cell in page.driver.find_elements(By.CSS_SELECTOR, "td.name a")]


def case_what_a_vm_is_for(c: Cluster) -> None:
    """Somebody writes it down; others find the VM by a word of it, or by a tag, and see it as it was written."""
    fakes(c)
    one = c.hosts[0]
    create(one, "web")
    create(one, "db")
    one.ok("vm", "set", "db", "--tags", "shop-2")
    olga, vera = (one.ok("user", "add", name, "--role", role) for name, role in (("olga", "operator"), ("vera", "viewer")))
    with Page(one) as page:
        page.first_login(olga)
        page.open("vms/web")
        page.press_link("Edit notes")
        page.fill("description", WORDS)
        page.fill("tags", "Shop, Customer A,")
        page.shows("--tags shop,customer-a")
        page.picture("words-settings")
        page.press("Save 2 changes")
        page.shows(WORDS)
        page.picture("words-vm")
        need((one.vm("web")["spec"]["description"], one.vm("web")["spec"]["tags"]) == (WORDS, "shop,customer-a"), f"{one.vm('web')['spec']}")
        need(one.vm("web")["state"] == "running", "it was restarted for it")
        page.press_link("customer-a")
        page.until("only VMs with that tag are shown", lambda: rows(page) == ["web"])
        page.picture("words-vms")
        page.driver.delete_all_cookies()
        page.driver.get("about:blank")
        page.first_login(vera)
        page.open("vms")
        page.until("the list is drawn", lambda: sorted(rows(page)) == ["db", "web"])
        for typed, found in (("müller", ["web"]), ("#shop", ["db", "web"]), ("#customer", ["web"]), ("nothing", [])):
            field = page.driver.find_element(By.CSS_SELECTOR, ".find input")
            page.driver.execute_script("arguments[0].select()", field)
            field.send_keys(typed)
            page.until(f"{typed} finds {found}", lambda found=found: sorted(rows(page)) == found)
        complaints = page.complaints()
        need(not complaints, f"the browser complains: {complaints}")


def case_a_vm_gets_another_name(c):
    """Once it is stopped. A page that somebody else has open follows."""
    fakes(c)
    one = c.hosts[0]
    create(one, "web")
    create(one, "db")
    with Page(one) as page:
        page.first_login(one.ok("user", "add", "olga", "--role", "operator"))
        page.shows("HA is inactive: no fencing on n1, n2 and n3")
        need(page.text().count("Enable a watchdog on n1, n2 and n3") == 1 and "Failure impact" in page.text(), f"the overview: {page.text()}")
        page.open("vms/web")
        page.press("More")
        page.press("Rename…")
        page.shows("The VM keeps running")
        page.press("Cancel")
        page.press("Power")
        page.picture("power")
        page.press("Shut down")
        page.press("Shut down web")
        page.shows("Not assigned to a host")
        page.press("More")
        page.press("Rename…")
        page.fill("name", "db")
        page.press("Rename VM")
        page.shows("already exists: choose another name")
        page.fill("name", "Web Shop")
        page.shows("drover vm rename web web-shop")
        page.picture("rename")
        page.press("Rename VM")
        page.until("its page is shown", lambda: page.driver.find_element(By.TAG_NAME, "h1").text == "web-shop")
        page.shows("web was created")
        one.ok("vm", "rename", "web-shop", "shop")
        page.shows("web-shop was renamed to shop")
        page.press_link("All VMs")
        page.until("it is listed once", lambda: sorted(rows(page)) == ["db", "shop"])
        need(not page.complaints(), f"the browser complains: {page.complaints()}")


def case_the_hour_of_backups_is_saved(c):
    """With how long they are kept, and without undoing what a colleague has set meanwhile."""
    fakes(c)
    one = c.hosts[0]
    one.ok("backup", "to", c.work)
    with Page(one) as page:
        page.first_login(one.ok("user", "add", "anna", "--role", "admin"))
        page.open("backups")
        page.press("Schedule and retention")
        page.driver.execute_script("document.getElementById('time').value = '22:30'")
        page.fill("backup_days", "14")
        one.ok("cluster", "set", "backup-weeks", "9")
        page.press("Save")
        page.shows("Daily from 22:30")
        said = one.drover("backup", "status").stdout
        need("22:30 host time. Retention: 14 daily, 9 weekly, 12" in said, said)


def case_a_running_vm_is_renamed(c: Cluster) -> None:
    """It keeps running. A name that is taken stops nothing."""
    fakes(c)
    one = c.hosts[0]
    create(one, "web")
    create(one, "db")
    epoch = one.vm("web")["epoch"]
    with Page(one) as page:
        page.first_login(one.ok("user", "add", "olga", "--role", "operator"))
        page.open("vms/web")
        page.press("More")
        page.press("Rename…")
        page.fill("name", "db")
        page.press("Rename VM")
        page.shows("VM db already exists")
        need((one.vm("web")["state"], one.vm("web")["epoch"]) == ("running", epoch), "it was stopped for nothing")
        page.fill("name", "shop")
        page.shows("drover vm rename web shop")
        page.press("Rename VM")
        page.until("its page is shown", lambda: page.driver.current_url.endswith("#/vms/shop"))
        need((one.vm("shop")["state"], one.vm("shop")["epoch"]) == ("running", epoch), "it was restarted")


def case_a_running_vm_is_renamed_during_an_upgrade(c: Cluster) -> None:
    """The leader runs the last release, and then this one at the old cluster level."""
    with Updated(c.work, "--vmm-path", FAKE, release="2114098e") as mixed, Page(mixed.hosts[1]) as page:
        new = mixed.hosts[1]
        new.ok("vm", "create", "web", "--memory", "32M", "--kernel", "/fake", "--hosts", new.name)
        page.first_login(new.ok("user", "add", "olga", "--role", "operator"))

        def rename(old: str, name: str) -> None:
            page.open(f"vms/{old}")
            page.press("More")
            page.press("Rename…")
            page.fill("name", name)
            page.press("Rename VM")
            page.press("Rename and restart")
            page.until("its page is shown", lambda: page.driver.current_url.endswith(f"#/vms/{name}"))
            page.until("it runs", lambda: new.vm(name)["state"] == "running")
        rename("web", "shop")
        mixed.old.stop()
        page.until("another host leads", lambda: new.status()["leader"] not in (None, mixed.old.name))
        rename("shop", "store")


CASES = [case_a_running_vm_is_renamed, case_a_vm_gets_another_name, case_the_hour_of_backups_is_saved, case_what_a_vm_is_for,
         case_a_running_vm_is_renamed_during_an_upgrade]
