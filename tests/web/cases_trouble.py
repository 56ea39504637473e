# SPDX-License-Identifier: Apache-2.0
"""What goes wrong while somebody works with the page: it says what, and loses nothing that was typed."""
import glob
import http.client
import os
import re
import signal
import ssl

from loopback import Skipped
from page import BUILD, PASSWORD, By, Page, create, fakes, need, web_runs

HOUR_MS = 3600000


def value(page, name):
    return page.driver.find_element(By.ID, name).get_attribute("value")


def sign_out_elsewhere(page):
    """Ends the page's session, as the same person does in another window."""
    host = page.url.split("/")[2]
    context = ssl.create_default_context()
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    link = http.client.HTTPSConnection(host, timeout=60, context=context)
    cookie = page.driver.get_cookie("__Host-drover")["value"]
    link.request("DELETE", "/api/v1/session", headers={"Cookie": f"__Host-drover={cookie}", "Origin": f"https://{host}"})
    need(link.getresponse().status == 200, "the session did not end")
    link.close()


def case_form_outlives_session_and_role(c):
    """A session that ends, and a role that changes: the page says which, and the form goes on as it was."""
    one = c.hosts[0]
    user = one.ok("user", "add", "olga", "--role", "operator")
    with Page(one) as page:
        page.first_login(user)
        page.open("new")
        page.fill("name", "wiki")
        page.fill("memory", "1,5 GB")
        sign_out_elsewhere(page)
        page.shows("Your session has ended")
        page.picture("session-ended")
        page.fill("login-password", PASSWORD)
        page.press("Sign in")
        page.until("the question is gone", lambda: "Your session has ended" not in page.text())
        need((value(page, "name"), value(page, "memory")) == ("wiki", "1,5 GB"), "the form has lost something")
        one.ok("user", "role", "olga", "viewer")
        page.shows("This page requires the operator role")
        page.picture("role-missing")
        one.ok("user", "role", "olga", "operator")
        page.until("the form is back", lambda: (value(page, "name"), value(page, "memory")) == ("wiki", "1,5 GB"))


def case_host_of_the_page_goes_away(c):
    """A host that says nothing at all, and one that refuses: the page tells where else it is, and goes on by itself."""
    fakes(c)
    one, two = c.hosts[:2]
    create(one, "web")
    user = one.ok("user", "add", "olga", "--role", "operator")
    with Page(two) as page:
        page.first_login(user)
        page.open("vms/web/settings")
        page.fill("memory", "64 MB")
        two.signal(signal.SIGSTOP)
        try:
            page.shows("n2 is not responding")
            page.picture("host-away")
            hosts = page.driver.find_element(By.CSS_SELECTOR, "nav.tree").text
            need("Not responding" in hosts and "Online" not in hosts, f"the inventory shows {hosts}")
            links = [link.get_attribute("href") for link in page.driver.find_elements(By.CSS_SELECTOR, ".note a")]
            need(links == [f"https://127.0.0.{number}:7443/#/vms/web/settings" for number in (1, 3)], f"it leads to {links}")
        finally:
            two.signal(signal.SIGCONT)
        page.until("it goes on", lambda: "n2 is not responding" not in page.text())
        two.stop()
        page.shows("n2 is not responding")
        two.start("--vmm-path", os.path.join(BUILD, "tests/agent/fake_vm"))
        page.until("it goes on", lambda: "n2 is not responding" not in page.text())
        need(value(page, "memory") == "64 MB", "what was typed is lost")
        page.shows("drover vm set web --memory 64M")


def case_without_a_majority(c):
    """The overview does not say that VMs are down of which nobody knows. Who presses a button hears at once that it takes a while, and then why not."""
    fakes(c)
    one, two, three = c.hosts
    create(one, "web")
    one.ok("vm", "create", "db", "--memory", "32M", "--kernel", "/fake", "--no-start")
    user = one.ok("user", "add", "olga", "--role", "operator")
    with Page(two) as page:
        page.first_login(user)
        page.open("vms/db")
        for host in (one, three):
            host.signal(signal.SIGSTOP)
        try:
            page.shows("No changes are possible until quorum is restored")
            page.press("Start")
            page.shows("Waiting for the cluster to respond")
            page.picture("no-majority-waiting")
            page.shows("The cluster has no quorum: more than half")
            page.open()
            page.shows("Quorum lost: ")
            page.shows("Check the power and network of n1 and n3")
            need("waiting for a host" not in page.text() and "0 running" not in page.text(), "VMs count as down")
            page.picture("no-majority")
        finally:
            for host in (one, three):
                host.signal(signal.SIGCONT)
        page.shows("1 running")


SHIFTED = """const Real = Date;
Date = class extends Real {
    constructor(...given) { super(...(given.length > 0 ? given : [Real.now() + %d])); }
    static now() { return Real.now() + %d; }
};"""


def case_clock_of_the_browser_is_off(c):
    """An hour ahead: the page says so, and its ages and times are true."""
    user, one = web_runs(c), c.hosts[0]
    with Page(one) as page:
        page.before_each_document(SHIFTED % (HOUR_MS, HOUR_MS))
        page.first_login(user)
        page.shows("This computer’s clock is 60 min ahead of that of n1")
        page.open("vms/web")
        page.shows("web was created")
        ages = re.findall(r"for (\d+) (s|min|h)\b", page.text())
        need(ages and all(unit == "s" or unit == "min" and int(number) < 55 for number, unit in ages), f"web runs for {ages}")
        page.picture("clock-off")


def case_clock_of_a_host_is_off(c):
    """Two hours ahead: logins of others are good on it. A refused code tells which time counts."""
    library = next(iter(glob.glob("/usr/lib/*/faketime/libfaketime.so.1")), None)
    if library is None:
        raise Skipped("Debian's faketime is missing")
    one, two = c.hosts[:2]
    user = one.ok("user", "add", "vera", "--role", "viewer")
    two.stop()
    # This path exists only for droverd, and not for its children: with libfaketime, the jemalloc of Debian 13's HAProxy hangs.
    two.start(inside=("sh", "-c", 'exec env "LD_PRELOAD=/proc/self/task/$$/root$0" FAKETIME=+2h FAKETIME_DONT_FAKE_MONOTONIC=1 "$@"', library))
    c.whole()
    with Page(one) as page:
        page.first_login(user)
        need("clock is" not in page.text(), "n1 has the right time")
        session = page.driver.get_cookie("__Host-drover")
        page.url = page.url.replace("127.0.0.1", "127.0.0.2")
        page.open()
        page.driver.add_cookie({key: session[key] for key in ("name", "value", "path", "secure")})
        page.driver.get("about:blank")
        page.open()
        page.shows("This computer’s clock is 2 h behind that of n2")
        page.driver.delete_all_cookies()
        page.driver.get("about:blank")
        page.enter("vera", PASSWORD)
        page.shows("Recent events")
        said = page.driver.execute_async_script("""const done = arguments[0];
            import('/api.js').then(({ ask }) => ask('PUT', 'users/vera/second-factor', { password: '%s', key: 'A'.repeat(32), code: '000000' }))
                .then(() => done('taken'), (error) => done(error.message));""" % PASSWORD)
        need("clock of your authenticator: this host's time is" in said, f"a wrong code is told by: {said}")  # the leader's


CASES = [case_form_outlives_session_and_role, case_host_of_the_page_goes_away, case_without_a_majority, case_clock_of_the_browser_is_off,
         case_clock_of_a_host_is_off]
