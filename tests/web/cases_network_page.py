# SPDX-License-Identifier: Apache-2.0
"""The Networks page, the choice of a network, the Log tabs, and downloads."""
import os
import tempfile
from pathlib import Path

from selenium.webdriver.support.select import Select

from cases_all_pages import find
from page import By, Cluster, Page, fakes, need, until


def download(page: Page, button: str, path: Path) -> list[str]:
    page.press(button)
    until(f"{path.name} is saved", lambda: path.exists() and path.stat().st_size > 0)
    return path.read_text(encoding="utf-8").splitlines()


def case_networks_and_logs(c: Cluster) -> None:
    """A network is added, chosen for a NIC and renamed. What users and VMMs write stays text."""
    fakes(c)
    one = c.hosts[0]
    one.ok("vm", "create", "web", "--memory", "32M", "--kernel", "/fake", "--cmdline", "stops=5", "--hosts", "n1")
    with open(os.path.join(one.vmms()[0], "vmm.log"), "a", encoding="ascii") as log:
        log.write("2030-01-01T00:00:00.000Z drover-vmm warn: <b>bold</b>\n")
    one.ok("vm", "stop", "web")
    user = one.ok("user", "add", "anna", "--role", "admin")
    with tempfile.TemporaryDirectory() as downloads, Page(c.hosts[1], downloads) as page:
        page.first_login(user)
        page.open("networks")
        page.press("Add network…")
        page.fill("name", "office")
        page.fill("vlan", "20")
        page.fill("description", "<i>Floor 1</i>")
        page.shows("drover network add office --vlan 20 --description '<i>Floor 1</i>'")
        page.press("Add network")
        page.shows("n3: No bridge")
        page.open("hosts/n2/network")
        page.shows("n2: No bridge")
        page.picture("host-network")
        page.open("vms/web/hardware")
        page.shows("Set limits")
        page.picture("hardware")
        page.press("Add NIC…")
        Select(until("the networks are offered", lambda: page.driver.find_elements(By.ID, "network"))[0]).select_by_value("office")
        page.shows("drover vm set web --net network=office")
        page.press("Attach NIC")
        mac = until("it has the NIC", lambda: [nic["mac"] for nic in one.vm("web")["spec"]["nics"] if nic["network"] == "office"])[0]
        page.open("networks")
        page.shows("<i>Floor 1</i>")
        page.press("Edit…")
        page.fill("name", "staff")
        page.shows("drover network set office --name staff")
        page.press("Save network")
        until("the card has the new name", lambda: page.driver.find_elements(By.XPATH, f"//section[.//h2='staff'][.//code='{mac}']"))
        page.picture("networks")
        for typed, found in (("vlan 20", "staff"), (mac.upper().replace(":", "-"), "web"), ("web logs", "Log: web")):
            find(page, typed)
            page.until(f"{typed!r} finds {found}", lambda found=found: page.driver.find_element(By.ID, "found-0").text.startswith(found))
            page.driver.find_element(By.ID, "found-0").click()
            page.until("the search is closed", lambda: not page.driver.find_elements(By.TAG_NAME, "dialog"))
        page.shows("<b>bold</b>")
        page.fill("log-filter", "BOLD warning")
        page.until("one line is left", lambda: len(page.driver.find_elements(By.CSS_SELECTOR, "td.wraps code")) == 1)
        lines = download(page, "Download", Path(downloads, "web.log"))
        need(len(lines) == 1 and lines[0].startswith("2030-01-01T00:00:00.000Z n1 warning: ") and "<b>bold</b>" in lines[0], f"{lines}")
        page.driver.execute_script("const from = document.getElementById('log-from'); from.value = '2030-01-03';"
                                   "from.dispatchEvent(new Event('change', { bubbles: true }))")
        page.shows("No log lines found")
        Select(page.driver.find_element(By.NAME, "period")).select_by_visible_text("Last hour")
        page.shows("<b>bold</b>")
        page.open("events")
        page.shows("web was created")
        lines = download(page, "Export", Path(downloads, "drover-events.csv"))
        need(any('"vm.created","web"' in line for line in lines), f"{lines}")
        page.open("hosts/n1")
        page.until("the range is chosen", lambda: page.driver.find_element(By.XPATH, "//label[normalize-space()='10 minutes']").click() or True)
        page.shows("Last 10 minutes")
        page.shows("Peak (")
        lines = download(page, "Export CSV", Path(downloads, "n1-performance.csv"))
        need(1 < len(lines) <= 31 and "cpu_percent_of_one_cpu" in lines[0] and any(lines[1].split(",")[1:]), f"{lines}")
        page.open("hosts/n1/log")
        page.shows("Notice")
        page.picture("host-log")
        one.ok("vm", "create", "db", "--memory", "32M", "--kernel", "/fake", "--hosts", "n1")
        page.open("vms/db")
        lines = download(page, "Download", Path(downloads, "db-diagnosis.txt"))
        need(lines[0].startswith("db on n1, ") and lines[1], f"{lines}")
        page.press("Edit settings")
        page.fill("vm-name", "Old DB")
        page.fill("description", "Retired")
        page.picture("settings")
        page.press("Save 2 changes")
        page.until("the page follows the new name", lambda: page.driver.current_url.endswith("#/vms/old-db"))
        need(one.vm("old-db")["spec"]["description"] == "Retired", "the notes were not saved with the name")
        complaints = page.complaints()
        need(not complaints, f"the browser complains: {complaints}")


CASES = [case_networks_and_logs]
