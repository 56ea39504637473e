# SPDX-License-Identifier: Apache-2.0
"""The tabs of a VM and of a host, and what these pages show while something happens."""
from cases_everyday import STAND_IN, WITH_DISK, go
from page import By, Cluster, Keys, Page, create, fakes, need, until, web_runs

# A fake VM copies no memory.
PROGRESS = """const real = window.fetch; window.fetch = async (path, given) => {
    const answer = await real(path, given);
    if (!String(path).includes('/vms?')) return answer;
    const said = await answer.json();
    for (const { migration } of said.vms) Object.assign(migration ?? {}, { progress_percent: 64, bytes_total: 25 * 2 ** 30, bytes_remaining: 9 * 2 ** 30, remaining_ms: 11000 });
    return new Response(JSON.stringify(said));
};"""


def current_tab(page: Page) -> str:
    return str(page.driver.find_element(By.CSS_SELECTOR, ".tabs [aria-current=page]").text)


def shows_in(page: Page, selector: str, words: str) -> None:
    page.until(f"{selector} shows {words!r}", lambda: words in " ".join(page.driver.find_element(By.CSS_SELECTOR, selector).text.split()))


def case_tabs_have_addresses(c: Cluster) -> None:
    """A tab survives a reload, follows the arrow keys and Back, and an unknown one is the summary. The list and the summary show a degraded disk."""
    user, one = web_runs(c), c.hosts[0]
    copies = [{"host": "n1", "state": "current", "behind_bytes": 0}, {"host": "n2", "state": "filling", "behind_bytes": 5 << 30, "bytes_per_second": 50 << 20}]
    disk = {"name": "web", "state": "degraded", "reason": "", "size": "20G", "vm": "web", "copies": copies, "copies_wanted": 2, "task": None}
    with Page(one) as page:
        page.first_login(user)
        page.open("vms/web/hardware")
        page.driver.refresh()
        page.shows("No NICs")
        page.driver.find_element(By.LINK_TEXT, "Hardware").send_keys(Keys.RIGHT)
        page.until("the arrow key leads on", lambda: current_tab(page) == "Snapshots" == page.driver.switch_to.active_element.text)
        need(page.driver.current_url.endswith("#/vms/web/snapshots"), page.driver.current_url)
        page.driver.back()
        page.until("Back leads to the tab before", lambda: current_tab(page) == "Hardware")
        go(page, "hosts/n1/fencing")
        page.shows("Not configured")
        go(page, "hosts/n1/nothing")
        page.until("an unknown tab is the summary", lambda: current_tab(page) == "Summary")
        go(page, "vms")
        page.shows("Needs attention 1")  # HA is inactive without fencing
        one.ok("vm", "set", "web", "--no-ha")
        page.until("a VM without HA is in order", lambda: "Needs attention 1" not in page.text())
        go(page, "hosts")
        page.driver.execute_script(WITH_DISK)
        page.driver.execute_script(STAND_IN, {"GET disks*": {"disks": [disk]}})
        one.ok("vm", "set", "web", "--start-order", "1")  # the page reads the VM again
        go(page, "vms")
        shows_in(page, "td.replicas", "Resyncing 75%")
        page.shows("Needs attention 1")
        go(page, "vms/web")
        shows_in(page, "table.folds", "Degraded 75% Resync on n2, 2 min left n1: in sync n2: resyncing")
        page.picture("vm-degraded")
        need(not (complaints := page.complaints()), f"the browser complains: {complaints}")


def case_progress_on_the_vm_page(c: Cluster) -> None:
    """A migration has the percentage of the API and can be cancelled. A guest that ignores a shutdown has a countdown."""
    fakes(c)
    one = c.hosts[0]
    one.ok("vm", "create", "web", "--memory", "32M", "--kernel", "/fake", "--cmdline", "moves=600000 stops=600000", "--stop-timeout", "900")
    source = one.vm("web")["host"]
    with Page(one) as page:
        page.first_login(one.ok("user", "add", "olga", "--role", "operator"))
        page.open("vms/web")
        page.press("Migrate")
        page.press("Migrate web")
        page.shows(f"Live migration from {source} to")
        page.driver.execute_script(PROGRESS)
        shows_in(page, "main .card.busy", "64% Remaining 9 GiB of 25 GiB")
        shows_in(page, "main .card.busy", "Time left 11 s")
        filled = page.driver.execute_script("const bar = document.querySelector('main .progress .bar'); return bar.firstChild.getBoundingClientRect().width / bar.clientWidth")
        need(round(filled, 2) == 0.64, f"the bar is filled to {filled}")
        page.picture("vm-migrating")
        shut_down = page.driver.find_element(By.XPATH, "//details//button[starts-with(., 'Shut down')]")
        page.until("it is cancelled", lambda: page.driver.find_element(By.CSS_SELECTOR, "main .card.busy button").click() or True)
        until("it stays", lambda: (vm := one.vm("web"))["migration"] is None and vm["host"] == source)
        page.until("the menu has its other items again", lambda: page.driver.find_element(By.XPATH, "//details//button[starts-with(., 'Pause')]"))
        need(str(shut_down.get_attribute("textContent")).startswith("Shut down"), "a menu item has turned into another action")
        page.press("Power")
        page.press("Shut down…")
        page.press("Shut down web")
        page.shows("The VM is powered off in 15 min at the latest")
        page.picture("vm-shutting-down")


def case_graphs_outlast_their_host(c: Cluster) -> None:
    """The history of a failed host and of its VM is still drawn, also on a page that is loaded afterwards."""
    fakes(c)
    create(c.hosts[0], "web")
    gone = next(host for host in c.hosts if host.name == c.hosts[0].vm("web")["host"])
    here = next(host for host in c.hosts if host is not gone)
    lines = "return arguments[0].every((title) => document.querySelector(`.chart [aria-label^='${title} in'] .area[d^=M]`))"
    of_host, of_vm = ["CPU", "Memory"], ["CPU", "Memory", "Disk I/O", "Network"]
    with Page(here) as page:
        page.first_login(here.ok("user", "add", "anna", "--role", "admin"))
        page.open("vms/web")
        page.shows("Usage 25%")
        gone.kill()
        page.shows("Unavailable")
        for place, words, graphs in ((f"hosts/{gone.name}", f"{gone.name} is not responding: 1 VM unavailable", of_host), ("vms/web", f"Open host {gone.name}", of_vm)):
            page.open(place)
            page.driver.refresh()
            shows_in(page, "main", words)
            page.until(f"{place} has its graphs", lambda graphs=graphs: page.driver.execute_script(lines, graphs))
            page.picture(f"outage-{place.split('/')[0]}")


def case_a_slow_vm_shows_its_bottleneck(c: Cluster) -> None:
    """The panel names the cause and what was not measured, and the graphs have the latency."""
    fakes(c)
    one = c.hosts[0]
    one.ok("vm", "create", "web", "--memory", "32M", "--kernel", "/fake", "--cmdline", "stops=5 slow-disk", "--cpu-limit", "90")
    one.ok("vm", "set", "web", "--next-memory", "64M")
    with Page(one) as page:
        page.first_login(one.ok("user", "add", "vera", "--role", "viewer"))
        page.open("vms/web")
        page.until("the cause is named", lambda: page.driver.find_elements(By.CSS_SELECTOR, "#diagnosis [data-cause=slow_storage] code"))
        shows_in(page, "#diagnosis", "Not measured")
        page.driver.refresh()
        page.shows("99th percentile 53")
        shows_in(page, "#diagnosis", "median disk latency")
        page.shows("Peak (20 s average): ")
        page.shows("Limit: 90% of one CPU (the dashed line at 90%)")
        page.picture("diagnosis")
        page.open("vms/web/log")
        page.shows("needs the operator role")
        page.open("vms")
        page.shows("Pending changes")
        page.open("hosts")
        shows_in(page, "#host-comparison", "Dropped packets")
        shows_in(page, "#host-comparison tbody", "n3")
        page.picture("host-comparison")
        page.open("hosts/n1/performance")
        page.shows("Drive utilization")
        page.picture("host-performance")


def case_a_silent_host_leaves_nothing_green(c: Cluster) -> None:
    """Its replicas do not count, the printed report names it, and a link between two such hosts is unknown."""
    user, (one, two, three) = web_runs(c), c.hosts
    copies = [{"host": name, "state": "current", "behind_bytes": 0} for name in ("n1", "n3")]
    disk = {"name": "web", "state": "ready", "reason": "", "size": "20G", "vm": "web", "copies": copies, "copies_wanted": 2, "task": None}
    with Page(one) as page:
        page.first_login(user)
        page.driver.execute_script(WITH_DISK)
        page.driver.execute_script(STAND_IN, {"GET disks*": {"disks": [disk]}})
        one.ok("vm", "set", "web", "--start-order", "1")  # the page reads the VM again
        go(page, "vms")
        shows_in(page, "td.replicas", "2/2 in sync")
        three.kill()
        shows_in(page, "td.replicas", "1/2 available")
        go(page, "storage")
        page.shows("n3: in sync (host not responding)")
        go(page, "print")
        shows_in(page, ".paper .card", "Host n3 is not responding")
        two.kill()
        go(page, "hosts")
        shows_in(page, "main", "n2 – n3 Unknown")
        go(page, "vms")
        page.shows("Needs attention 1")


CASES = [case_tabs_have_addresses, case_progress_on_the_vm_page, case_graphs_outlast_their_host, case_a_slow_vm_shows_its_bottleneck,
         case_a_silent_host_leaves_nothing_green]
