# SPDX-License-Identifier: Apache-2.0
"""Somebody who knows nothing but the page reads a notice, and mends what it is about: each step is on the page of the step before."""
import os

from cases_everyday import STAND_IN, go
from page import BUILD, By, Cluster, Page, create, fakes, need, until

# Hosts on the loopback have no replicas, and no SFTP server.
ANSWERS = """const real = window.fetch; window.fetch = async (path, given) => {
    const said = path.endsWith('/drain-preview') ? { ha_lost: [{ vm: 'shop', why: 'its second replica is on n3', replica_move_helps: true }], ha_lost_count: 1,
            blocked: ['erp'], power_off_ends_ha: true, replicas_movable: true }
        : path.endsWith('/backups') && given.method === 'PUT' ? { key: 'the-backup-key', host_key: 'ssh-ed25519 SHA256:abc' } : null;
    return said ? new Response(JSON.stringify(said)) : real(path, given);
};"""


def follow(page, name):
    """The notice's own button, on the overview."""
    page.open()
    page.until(f"a notice leads to {name}", lambda: page.driver.find_element(By.CSS_SELECTOR, f".need [aria-label='Open {name}']").click() or True)


def case_notice_of_a_silent_host(c):
    """It is looked after, and said to be off: its VMs run elsewhere. It comes back by itself."""
    fakes(c)
    one = c.hosts[0]
    user = one.ok("user", "add", "anna", "--role", "admin")
    create(one, "web")
    until("web runs", lambda: one.vm("web")["state"] == "running")
    gone = next(host for host in c.hosts if host.name == one.vm("web")["host"])
    here = next(host for host in c.hosts if host is not gone)
    with Page(here) as page:
        page.first_login(user)
        gone.kill()
        page.shows(f"Host {gone.name} is not responding: 1 VM unavailable")
        page.shows(f"Cannot fence {gone.name}: it has no watchdog and no tested fence agent")
        page.shows(f"No response from {gone.address} for ")
        page.shows(f"Check droverd on {gone.name}")
        page.shows("its VMs may be stopped, frozen or still running")
        page.open("hosts")
        page.shows(f"{gone.name}: No response from {gone.address} for ")
        page.picture("hosts-silent")
        page.open()
        page.shows(f"Host {gone.name} is not responding")
        page.picture("notice-silent")
        follow(page, gone.name)
        page.shows("The host is probably on: check droverd there")
        page.press("Confirm powered off…")
        page.shows(f"{gone.name} refuses connections, so it is probably still on")
        need(not page.button(f"Fence {gone.name}").is_enabled(), "one click says that it is off")
        page.fill("typed", gone.name)
        page.picture("host-is-off")
        page.press(f"Fence {gone.name}")
        while page.either("The host is fenced", "check before you repeat it", "try again") != "The host is fenced":  # the leader has changed
            page.press(f"Fence {gone.name}")
        until("web runs elsewhere", lambda: here.vm("web")["state"] == "running" and here.vm("web")["host"] != gone.name)
        gone.start("--vmm-path", os.path.join(BUILD, "tests/agent/fake_vm"))
        page.until("it is back", lambda: "The host is fenced" not in page.text())
        complaints = page.complaints()
        need(not complaints, f"the browser complains: {complaints}")


def case_a_host_that_stays_off_can_be_fenced(c: Cluster) -> None:
    """After an orderly shutdown, its VM without HA waits for the confirmation."""
    fakes(c)
    here, (gone, _) = c.leader()
    user = here.ok("user", "add", "anna", "--role", "admin")
    here.ok("vm", "create", "web", "--memory", "32M", "--kernel", "/fake", "--cmdline", "stops=100", "--no-ha", "--hosts", gone.name)
    gone.ok("node", "shutdown")
    gone.stop()
    with Page(here) as page:
        page.first_login(user)
        page.shows("If it does not boot, confirm that it is powered off")
        page.open(f"hosts/{gone.name}")
        page.shows(f"{gone.name} is shut down")
        page.press("Confirm powered off…")
        page.shows(f"Confirm that {gone.name} is powered off")


def case_a_host_that_quorum_needs_must_stay_on(c: Cluster) -> None:
    """With one of three hosts down, neither the web UI nor the CLI says that a second one can be powered off."""
    fakes(c)
    one, two, three = c.hosts
    warning = "Do not power off or reboot n3 until n2 is back: the cluster would lose quorum"
    with Page(one) as page:
        page.first_login(one.ok("user", "add", "anna", "--role", "admin"))
        need("quorum" not in one.drover("node", "drain", "n3").stderr, "it warns in a healthy cluster")
        page.open("hosts/n3")
        page.shows("It can be powered off")
        page.open("events")
        page.shows("newest first")
        page.driver.execute_script(STAND_IN, {"GET nodes/n3/drain-preview": {"stale": False, "ha_lost_count": 1, "power_off_ends_ha": True}})
        go(page, "hosts/n3")
        page.shows("1 VM has no HA during the maintenance. If you also power the host off, all VMs lose HA")
        page.driver.refresh()
        page.shows("It can be powered off")
        two.kill()
        page.shows(warning)
        need("can be powered off" not in page.text(), page.text())
        page.press("Exit maintenance mode")
        for button in ("Enter maintenance mode", "Reboot"):
            page.press(button)
            page.until("the dialog warns", lambda: warning in page.driver.find_element(By.TAG_NAME, "dialog").text)
            page.picture("quorum-warning")
            page.press("Cancel")
        for verb in ("drain", "reboot"):  # a test host refuses the reboot itself
            said = one.drover("node", verb, "n3").stderr
            need("Warning: the cluster loses quorum while n3 is off" in said, said)
        said = one.drover("cluster", "status").stdout
        need("Do not power off or reboot n3 now" in said, said)
        said = three.drover("node", "shutdown").stdout
        need(said == "n3 has no VMs left, but the cluster loses quorum when it is powered off\n", said)
    two.start()
    three.ok("node", "shutdown", "--undo")
    one.ok("node", "undrain", "n3")


def case_notices_of_a_vm_and_of_backups(c):
    """A VM that fits nowhere gets less memory, and starts. Backups that can't be written go to another place. A device that is none is refused."""
    fakes(c)
    one = c.hosts[0]
    user = one.ok("user", "add", "anna", "--role", "admin")
    one.ok("vm", "create", "large", "--memory", "9000G", "--kernel", "/fake", "--no-wait")
    one.ok("backup", "to", "/proc/nowhere")
    with Page(one) as page:
        page.first_login(user)
        page.shows("large needs 9000 GiB of memory")
        follow(page, "large")
        page.press_link("Edit VM settings")
        page.fill("memory", "64 MB")
        page.press("Save 1 change")
        until("it runs", lambda: one.vm("large")["state"] == "running")
        page.open()
        page.shows("Cannot back up the cluster state to /proc/nowhere")
        page.picture("notice-backups")
        follow(page, "Backups")
        page.shows("The cluster state could not be backed up")
        page.press("Change target…")
        page.fill("to", "/srv/backup")
        page.press("Save target")
        until("backups go there", lambda: one.ok("backup", "status")["to"] == "/srv/backup")
        page.open("storage")
        page.press("Add device…")
        page.fill("devices", "/dev/nothing")
        page.shows("drover storage add n1 /dev/nothing")
        page.picture("add-device")
        page.press("Add to pool")
        page.shows("no-disks")  # as these hosts are configured
        need(page.driver.find_element(By.ID, "devices").get_attribute("value") == "/dev/nothing", "a refusal loses what was typed")
        complaints = page.complaints()
        need(not complaints, f"the browser complains: {complaints}")


def case_dialogs_warn_beforehand(c: Cluster) -> None:
    """Maintenance names the VMs that lose HA, and an SFTP target shows its host key. A new console has the keyboard."""
    fakes(c)
    one = c.hosts[0]
    create(one, "web")
    with Page(one) as page:
        page.first_login(one.ok("user", "add", "anna", "--role", "admin"))
        page.open("hosts/n3")
        page.press("Enter maintenance mode")
        page.shows("HA is already inactive for 1 VM")  # these hosts have no watchdog
        need(not page.driver.find_elements(By.NAME, "replicas"), "a replica move is offered without replicas")
        page.press("Cancel")
        page.driver.execute_script(ANSWERS)
        page.press("Reboot")
        page.shows("1 VM would lose HA until the host is back")
        page.shows("shop")
        page.press("Cancel")
        page.press("Enter maintenance mode")
        page.shows("shop: its second replica is on n3")
        page.shows("restores HA for 1 VM")
        page.driver.find_element(By.NAME, "replicas").click()
        page.shows("drover node maintenance n3 --replicas")
        page.picture("maintenance-ha")
        page.press("Put n3 into maintenance mode")
        page.shows("Move replicas away")
        page.press("Exit maintenance mode")
        page.open("hosts")
        page.press("Add host")
        page.shows("drover node check --with 127.0.0.1")
        page.picture("add-host")
        page.open("backups")
        page.press("Set target")
        page.fill("to", "sftp://anna@127.0.0.1/backup")
        page.press("Save target")
        for secret in ("the-backup-key", "SHA256:abc"):
            page.shows(secret)
            page.press("Done")
        page.driver.get(f"{page.url}console.html#web")
        page.until("the terminal has the focus", lambda: page.driver.execute_script("return document.activeElement.matches('#serial textarea')"))
        complaints = [line for line in page.complaints() if "WebSocket" not in line]  # a fake VM has no serial port
        need(not complaints, f"the browser complains: {complaints}")


CASES = [case_dialogs_warn_beforehand, case_notice_of_a_silent_host, case_a_host_that_stays_off_can_be_fenced,
         case_a_host_that_quorum_needs_must_stay_on, case_notices_of_a_vm_and_of_backups]
