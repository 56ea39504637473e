# SPDX-License-Identifier: Apache-2.0
"""Events that the server searches, the graphs of a year, and the day on which a storage is full."""
from page import By, Page, create, fakes, need

# These hosts keep no disks.
FILLS = """const real = window.fetch; window.fetch = async (...given) => {
    const answer = await real(...given);
    if (!String(given[0]).endsWith('/storage')) return answer;
    const said = await answer.json();
    Object.assign(said.storage[0], { size_bytes: 2 ** 40, used_bytes: 2 ** 39, problem: '', full_unix_ms: Date.UTC(2027, 2, 14, 12) });
    return new Response(JSON.stringify(said));
};"""


def pictures(page, name):
    page.picture(name)
    page.driver.execute_script("document.documentElement.dataset.theme = 'dark'")
    page.driver.set_window_size(390, 900)
    page.until("it is no wider than a phone", lambda: page.driver.execute_script("return document.documentElement.scrollWidth <= innerWidth"))
    page.picture(name + "-dark-phone")
    page.driver.execute_script("delete document.documentElement.dataset.theme")
    page.driver.set_window_size(1400, 900)


def case_history_of_a_year(c):
    """A migration is one line with its steps behind it; a deleted VM is found; new events come by themselves."""
    fakes(c)
    one = c.hosts[0]
    create(one, "web")
    one.ok("vm", "migrate", "web")
    one.ok("vm", "create", "gone", "--memory", "32M", "--kernel", "/fake", "--no-start")
    one.ok("vm", "delete", "gone")
    user = one.ok("user", "add", "vera", "--role", "viewer")
    with Page(one) as page:
        page.first_login(user)
        page.open("vms/web")
        for words in ("downtime (limit 300 ms)", "Not throttled", "7 network frames forwarded, 0 dropped", "over 1 stream", "TLS 1.3"):
            page.shows(words)
        page.open("events")
        page.shows("web migrated from")
        need("is ready to receive" not in page.text() and "is migrating" not in page.text(), "a migration has several lines")
        page.fill("events-text", "with downtime")
        page.until("only that is left", lambda: "gone was deleted" not in page.text() and "drover events --text 'with downtime'" in page.text())
        page.press("Details")
        page.shows("is ready to receive web")
        pictures(page, "events-searched")
        one.ok("vm", "migrate", "web")
        page.until("the next one comes", lambda: len(page.driver.find_elements(By.CSS_SELECTOR, ".steps-of")) == 2)
        page.fill("events-text", " ")
        page.fill("events-vm", "never")
        page.shows("No VM has or had this name")
        page.fill("events-vm", "gone")
        page.until("its events are found", lambda: "gone was deleted" in page.text() and "migrated from" not in page.text())
        page.fill("events-by", "vera")
        page.shows("No matching events")

        page.open("vms/web")
        page.shows("Usage 25%")
        page.shows("web migrated from")
        page.until("a migration is one line here, too", lambda: "is ready to receive" not in page.text() and "is migrating" not in page.text())
        page.until("the year is chosen", lambda: page.driver.find_element(By.XPATH, "//label[normalize-space()='Year']").click() or True)
        page.until("it is drawn", lambda: "Last year" in page.text() and "Used 16" in page.text())
        pictures(page, "figures-year")
        page.driver.execute_script(FILLS)
        page.driver.execute_script("location.hash = '#/storage'")
        page.until("the day is told", lambda: "full around 14 Mar" in page.text())
        pictures(page, "storage-forecast")


CASES = [case_history_of_a_year]
