# SPDX-License-Identifier: Apache-2.0
"""The audit log with its export, a permission on one VM, and pending updates."""
from __future__ import annotations

import os
import tempfile
from typing import TYPE_CHECKING

from cases_everyday import go
from cases_update import PENDING, World
from cases_users import ask
from page import By, Page, need, until
from selenium.webdriver.support.select import Select

if TYPE_CHECKING:
    from loopback import Cluster

ROWS = "return [...document.querySelectorAll('main tbody tr')].map((row) => [...row.cells].slice(1, 6).map((cell) => cell.textContent).join(' '))"
FIELDS = "const [texts, done] = arguments; import('./monitor/csv.js').then(({ csvField }) => done(texts.map(csvField)), (error) => done([String(error)]));"
# As in tests/unit/cli/test_csv.c.
FORMULAS = {"web-1": '"web-1"', "=1+1": '"\'=1+1"', "+1": '"\'+1"', "-1": '"\'-1"', "@A": '"\'@A"', "  =1": '"\'  =1"', "\t=1": '"\' =1"', "\r=1": '"\' =1"',
            "\u00a0=1": '"\'\u00a0=1"', 'a;=1; "@b': '"a;\'=1;\' ""@b"', "a\r\nb\x1b\x7f\x9b": '"a  b   "'}


def case_audit_log_is_filtered_and_exported(c: Cluster) -> None:
    """Changes and failed sign-ins at another host are listed. The export is the same as the command's."""
    one, two, _ = c.hosts
    admin = one.ok("user", "add", "otto", "--role", "admin")
    one.ok("user", "groups", "otto", "a;@sum(1+1)")
    one.ok("vm", "create", "shop", "--memory", "32M", "--kernel", "/k", "--no-start")
    with tempfile.TemporaryDirectory() as downloads, Page(one, downloads) as page:
        page.first_login(admin)
        for _ in range(3):
            need(ask(two, "POST", "/api/v1/session", {"name": "my-secret", "password": "wrong"})[0] == 401, "a stranger is let in")
        page.press_link("Audit log")
        page.shows("Unknown user name (3 times")
        need("my-secret" not in page.text() and "otto 127.0.0.1 session.login host/n1 Success" in page.driver.execute_script(ROWS), page.text())
        page.picture("audit")
        page.press("Export CSV")
        path = os.path.join(downloads, "drover-audit.csv")
        until("the file is saved", lambda: os.path.exists(path))
        with open(path, encoding="utf-8") as file:
            exported = file.read()
        need(exported == "\ufeff" + one.drover("audit", "list", "--csv").stdout and "a;'@sum(1+1)" in exported, exported)
        fields = page.driver.execute_async_script(FIELDS, list(FORMULAS))
        need(fields == list(FORMULAS.values()), f"{fields}")
        page.fill("audit-object", "shop")
        page.fill("audit-action", "vm")
        page.shows("drover audit list --object shop --action vm")
        page.until("one row is left", lambda: [row.split()[1:] for row in page.driver.execute_script(ROWS)] == [["n1", "vm.create", "vm/shop", "Success"]])
        need(not page.complaints(), "the browser reports errors")


def case_permission_is_granted_on_one_vm(c: Cluster) -> None:
    """On the VM's tab and on the users' page. Its holder sees that VM, and may operate no other."""
    one = c.hosts[0]
    for name in ("books", "archive", "hush"):
        one.ok("vm", "create", name, "--memory", "32M", "--kernel", "/k", "--no-start")
    admin, anna = one.ok("user", "add", "otto", "--role", "admin"), one.ok("user", "add", "anna", "--role", "none")
    with Page(one) as page:
        page.first_login(admin)
        for place, vm, role in (("vms/books/permissions", "books", "operator"), ("people", "archive", "viewer"), ("people", "hush", "viewer")):
            go(page, place)
            page.press("Add permission")
            page.until("somebody is chosen", lambda: Select(page.driver.find_element(By.ID, "who")).select_by_visible_text("anna") or True)
            page.driver.find_element(By.CSS_SELECTOR, f"dialog input[value={role}]").click()
            if place == "people":
                page.fill("vm", vm)
            page.shows(f"drover permission add --vm {vm} --role {role} --user anna")
            page.picture(f"permission-{vm}")
            page.press("Grant permission")
            page.until("the dialog is gone", lambda: not page.driver.find_elements(By.ID, "who"))
            page.shows(f"anna {role} VM {vm}")
        one.ok("vm", "delete", "hush")
        page.shows("VM hush (in the recycle bin)")
        page.picture("permissions")
        page.press("Revoke…")
        page.press("Revoke permission")
        page.until("it is revoked", lambda: "hush" not in page.text())
        page.driver.delete_all_cookies()
        page.driver.refresh()
        page.first_login(anna, then="Virtual machines")
        go(page, "vms/books")
        page.until("she may start her VM", lambda: page.button("Start"))
        need("Permissions" not in page.text() and "Audit log" not in page.text(), page.text())
        go(page, "vms/archive")
        page.until("the other VM is shown", lambda: page.driver.find_element(By.TAG_NAME, "h1").text.startswith("archive"))
        need(not page.driver.find_elements(By.CSS_SELECTOR, "[data-cmd^='drover vm start']"), "a permission on one VM opens all VMs without tags")


def case_pending_updates_are_on_the_hosts_page(c: Cluster) -> None:
    with tempfile.TemporaryDirectory() as folder, Page(c.hosts[0]) as page:
        world = World(c, folder)
        world.write("pending-n1", PENDING)
        world.write("pending-n2", "checked 1790000000\ncount 0\n")
        world.write("pending-n3", "problem apt cannot read the package lists\n")
        page.first_login(c.hosts[0].ok("user", "add", "otto", "--role", "admin"))
        go(page, "hosts")
        page.shows("n1\nNot checked yet")
        page.press("Check for updates")
        for words in ("25 updates, 3 security", "Reboot required: kernel 7 is installed", "Up to date", "Sep", "Check failed"):
            page.shows(words)
        page.picture("pending-updates")
        go(page, "hosts/n1/updates")
        page.shows("libssl3 3.0-1")
        page.shows("23 more packages not listed")
        page.picture("host-updates")
        go(page, "")
        page.shows("Updates\n25 available\nChecked ")
        world.write("pending-n3", "problem apt cannot read the package lists\ncount 3\n")
        go(page, "hosts")
        page.press("Check for updates")
        page.shows("3 updates, check failed")
        need(not page.complaints(), "the browser reports errors")


CASES = [case_audit_log_is_filtered_and_exported, case_permission_is_granted_on_one_vm, case_pending_updates_are_on_the_hosts_page]
