# SPDX-License-Identifier: Apache-2.0
"""Several VMs at once: one question says which can't, before anything begins."""
import os
import re

from cases_everyday import STAND_IN, WITH_DISK, go, sent
from page import TOP, By, Keys, Page, create, fakes, need, until


def choose(page, *names):
    for name in names:
        page.until(f"{name} is chosen", lambda: page.driver.find_element(By.CSS_SELECTOR, f"[aria-label='Select {name}']").click() or True)


def case_several_vms_at_once(c):
    """They move, restart one after the other, and get a tag."""
    fakes(c)
    one = c.hosts[0]
    for name in ("app-1", "app-2"):
        create(one, name)
    one.ok("vm", "create", "old", "--memory", "32M", "--kernel", "/fake", "--no-start")
    until("they run", lambda: all(one.vm(name)["state"] == "running" for name in ("app-1", "app-2")))
    barred = next(host.name for host in c.hosts if host.name not in (one.vm("app-1")["host"], one.vm("app-2")["host"]))
    one.ok("vm", "set", "app-1", "--not-hosts", barred)
    user = one.ok("user", "add", "olga", "--role", "operator")
    with Page(one) as page:
        page.first_login(user)
        page.open("vms")
        choose(page, "app-1", "app-2", "old")
        page.press("Migrate")
        page.shows("old is skipped: stopped")
        page.until("a host is chosen", lambda: page.driver.find_element(By.CSS_SELECTOR, f"#target [value={barred}]").click() or True)
        page.shows(f"app-1 is skipped: {barred} is excluded by a placement rule")
        page.shows(f"drover vm migrate app-2 --to {barred}")
        need(f"migrate app-1 --to {barred}" not in page.text(), "who stays is in the command")
        page.picture("many-move")
        page.press("Migrate 2 VMs")
        until("one has moved", lambda: one.vm("app-2")["host"] == barred and one.vm("app-2")["migration"] is None)
        page.until("the page knows it", lambda: page.driver.find_element(By.CSS_SELECTOR, "tr:has([data-vm=app-2]):has(.st.ok) .host").text == barred)
        before = {name: one.vm(name)["epoch"] for name in ("app-1", "app-2")}
        page.press("Reboot")
        page.shows("drover vm reboot app-1\ndrover vm reboot app-2")
        page.press("Reboot 2 VMs")
        until("the second one restarts only after the first",
              lambda: one.vm("app-2")["epoch"] > before["app-2"] and need(one.vm("app-1")["state"] == "running", "both are off") is None)
        page.shows("All 2 done")
        page.press("Tag")
        page.fill("add", "Shop One")
        page.shows("drover vm set old --add-tag shop-one")
        page.press("Save tags")
        until("each has it", lambda: all(vm["spec"]["tags"] == "shop-one" for vm in one.ok("vm", "list")["vms"]))
        page.until("the question is gone", lambda: not page.driver.find_elements(By.CSS_SELECTOR, "dialog"))
        go(page, "hosts")
        page.shows("Cluster links")
        go(page, "vms")
        page.until("the choice is forgotten", lambda: "Needs attention" in page.text() and "selected" not in page.text())
        complaints = page.complaints()
        need(not complaints, f"the browser complains: {complaints}")


def case_more_memory_from_the_next_start(c):
    """It is saved while the VM runs, and shown until it counts."""
    fakes(c)
    one = c.hosts[0]
    one.ok("vm", "create", "slow", "--memory", "32M", "--kernel", "/fake", "--cmdline", "stops=never")
    create(one, "web")
    user = one.ok("user", "add", "olga", "--role", "operator")
    with Page(one) as page:
        page.first_login(user)
        page.open("vms/web/settings")
        page.fill("memory", "64 MB")
        page.fill("description", "Shop")
        page.shows("drover vm set web --description Shop --next-memory 64M")
        page.shows("drover vm set web --description Shop --memory 64M --restart")
        page.picture("next-start-form")
        page.press("Save 2 changes for its next start")
        page.until("it waits", lambda: "64 MiB from its next start" in page.driver.find_element(By.CSS_SELECTOR, ".facts").text)
        page.shows("memory 64 MiB from its next start")  # its event
        page.picture("next-start")
        vm = one.vm("web")
        need((vm["spec"]["memory"], vm["spec"]["next_memory"], vm["spec"]["description"], vm["epoch"]) == ("32M", "64M", "Shop", 1), f"{vm['spec']}")
        one.ok("vm", "restart", "web")
        until("it has it", lambda: one.vm("web")["spec"]["memory"] == "64M")
        page.until("nothing waits any more", lambda: "from its next start" not in page.driver.find_element(By.CSS_SELECTOR, ".facts").text)
        page.open("vms/slow/settings")
        page.fill("memory", "96 MB")
        page.press("Save and reboot slow")
        page.shows("slow is rebooting")
        one.ok("vm", "kill", "slow")
        page.shows("The restart of slow was cancelled")


def find(page, words):
    page.until("the field has the focus", lambda: page.driver.switch_to.active_element.send_keys(Keys.CONTROL, "k") or
               page.driver.switch_to.active_element.get_attribute("role") == "combobox")
    page.driver.switch_to.active_element.send_keys(words)


def case_find_or_do(c):
    """By keyboard, from any page: what can be done with a VM, and a chapter of the manual that this host serves."""
    fakes(c)
    one = c.hosts[0]
    create(one, "db")
    user = one.ok("user", "add", "olga", "--role", "operator")
    with Page(one) as page:
        page.first_login(user)
        page.open("events")
        find(page, "db pau")
        page.shows("drover vm pause db")
        page.picture("find")
        page.driver.switch_to.active_element.send_keys(Keys.ENTER)
        page.shows("Pause db?")
        page.press("Cancel")
        find(page, "users")
        page.until("an operator is not offered what is refused", lambda: "Users and access" not in page.text() and "manual: " in page.text())
        page.driver.switch_to.active_element.send_keys(Keys.CONTROL, "a")
        page.driver.switch_to.active_element.send_keys("set the backup schedule")
        page.shows("manual: Back up and restore VMs")
        page.driver.switch_to.active_element.send_keys(Keys.ENTER)
        page.until("it opens in a tab of its own", lambda: len(page.driver.window_handles) == 2)
        page.driver.switch_to.window(page.driver.window_handles[1])
        page.shows("keeps all backups of the last two days")
        page.picture("manual")


def case_paused_vms_move_by_a_phone(c):
    """They can be chosen there, their state is visible beside their name, and they stay paused."""
    fakes(c)
    one = c.hosts[0]
    for name in ("web", "db"):
        create(one, name)
    one.ok("vm", "pause", "db")
    host = one.vm("db")["host"]
    user = one.ok("user", "add", "olga", "--role", "operator")
    with Page(one) as page:
        page.first_login(user)
        page.driver.set_window_size(390, 900)
        page.open("vms")
        page.shows("Paused")
        name, state = (page.driver.find_element(By.CSS_SELECTOR, part).rect for part in ("[data-vm=db]", "td.state .st.off"))
        need(name["x"] < state["x"] and state["x"] + state["width"] <= 390, f"the name is at {name}, the state at {state}")
        choose(page, "db")
        page.picture("vms-phone")
        page.press("Migrate")
        page.press("Migrate db")
        page.shows("db done")
        vm = one.vm("db")
        need(vm["host"] != host and vm["wanted"] == "paused", f"{vm}")


def case_several_are_kept_and_backed_up(c):
    """Each is asked for, under one name; Ctrl K offers the same for one. Hosts on the loopback keep no disks: the answers are stood in for."""
    fakes(c)
    one = c.hosts[0]
    user = one.ok("user", "add", "olga", "--role", "operator")
    with Page(one) as page:
        page.first_login(user)
        page.driver.execute_script(WITH_DISK)
        answers = {f"POST vms/{name}/{verb}": {} for name in ("web", "db") for verb in ("snapshots", "backup")}
        page.driver.execute_script(STAND_IN, {**answers, "GET backups*": {"to": "/srv/backup", "backups": []}})
        for name in ("web", "db"):
            create(one, name)
        go(page, "vms")
        choose(page, "web", "db")
        page.press("Snapshot")
        page.fill("name", "Before Update.")
        page.shows("drover snapshot create web before-update")
        page.press("Create snapshots")
        need([sent(page, f"POST vms/{name}/snapshots") for name in ("web", "db")] == [{"name": "before-update"}] * 2, "they have other names")
        page.until("the question is gone", lambda: not page.driver.find_elements(By.CSS_SELECTOR, "dialog"))
        page.press("Back up")
        page.press("Back up 2 VMs")
        for name in ("web", "db"):
            sent(page, f"POST vms/{name}/backup")
        page.until("the question is gone", lambda: not page.driver.find_elements(By.CSS_SELECTOR, "dialog"))
        find(page, "snapshot db")
        page.shows("Snapshot: db")
        page.driver.switch_to.active_element.send_keys(Keys.ENTER)
        page.shows("Take a snapshot: db?")


def case_two_people_lose_nothing(c):
    """While a question is open, a colleague changes the same VM, person or notices. Both changes count, or the later one is refused."""
    fakes(c)
    one = c.hosts[0]
    one.ok("vm", "create", "web", "--memory", "32M", "--firmware", "bios", "--screen", "off", "--net", "none", "--disk", "/srv/a.img", "--disk", "/srv/b.img")
    user = one.ok("user", "add", "anna", "--role", "admin")
    one.ok("user", "add", "otto", "--role", "viewer")
    one.ok("user", "groups", "otto", "old", "sales")
    with Page(one) as page:
        page.first_login(user)
        page.open("vms/web/hardware")
        page.press("Boot order")
        page.until("another one is first", lambda: page.driver.find_element(By.XPATH, "//select[@id='boot-0']/option[2]").click() or True)
        one.ok("vm", "set", "web", "--tags", "shop")
        page.press("Save boot order")
        page.shows("changed by another user")
        page.press("Cancel")
        page.press("Add CD-ROM drive")
        page.press("Attach drive")
        page.shows("Reboot web to apply the change?")
        one.ok("vm", "set", "web", "--description", "Ask Otto", "--tags", "shop,otto")
        page.until("the page knows the change", lambda: page.driver.find_element(By.LINK_TEXT, "otto"))
        page.press("Reboot web")
        until("it has a drive", lambda: len(one.vm("web")["spec"]["disks"]) == 3)
        need([one.vm("web")["spec"][field] for field in ("tags", "description")] == ["shop,otto", "Ask Otto"], f"{one.vm('web')['spec']}")

        page.open("people")
        page.shows("sales")
        page.press("Edit groups…")
        page.fill("groups", "old\nhelpdesk")
        one.ok("user", "groups", "otto", "sales", "audit")
        page.press("Save")
        until("both count", lambda: sorted(one.ok("user", "list")["users"][-1]["groups"]) == ["audit", "helpdesk"])

        page.open("settings")
        page.until("notices can be set", lambda: page.driver.find_element(By.CSS_SELECTOR, "[data-cmd='drover notify set']").click() or True)
        page.fill("webhook", "http://127.0.0.1:1/hook")
        one.ok("notify", "set", "--syslog", "udp://127.0.0.1:1")
        page.press("Save")
        page.shows("Saved")
        need(all(one.ok("notify", "show")[way] for way in ("webhook", "syslog")), f"{one.ok('notify', 'show')}")


def case_a_refusal_names_its_chapter(c):
    """And each chapter that the page can name is in the manual that this host serves."""
    user = c.hosts[0].ok("user", "add", "anna", "--role", "admin")
    with Page(c.hosts[0]) as page:
        page.first_login(user)
        page.open("backups")
        page.press("Set target")
        page.fill("to", "backup")
        page.press("Save target")
        page.shows("Documentation: Troubleshoot failed backups")
        page.picture("refusal")
        link = page.driver.find_element(By.CSS_SELECTOR, "dialog .see a").get_attribute("href")
        need(link.endswith("/manual/backup.html#troubleshoot-failed-backups"), link)
        with open(os.path.join(TOP, "web/help.js"), encoding="utf-8") as file:
            chapters = re.findall(r"'([a-z-]+)(?:#([a-z-]+))?', '[A-Z]", file.read())
        need(len(chapters) > 20, f"{chapters}")
        for name, anchor in chapters:
            text = page.driver.execute_async_script("fetch(arguments[0]).then((answer) => answer.text()).then(arguments[1])", f"manual/{name}.html")
            need((f'id="{anchor}"' if anchor else "<h1") in text, f"the manual has no {name}#{anchor}")


CASES = [case_a_refusal_names_its_chapter, case_several_are_kept_and_backed_up, case_two_people_lose_nothing,
         case_paused_vms_move_by_a_phone, case_several_vms_at_once, case_find_or_do, case_more_memory_from_the_next_start]
