# SPDX-License-Identifier: Apache-2.0
"""What people do every day: order of boot, drives, snapshots with names, copies, files out of backups, devices that died, all off before a
power cut. Hosts on the loopback keep no disks: where a case needs them, their answers are written here, and what the page sends is held
against what the API takes."""
import base64
import io
import os
import tarfile
import zipfile

from page import By, Page, create, fakes, need, until

# {"GET path": answer}: answers in place of the host's. What was asked is kept in `sent`.
STAND_IN = """const answers = arguments[0], real = window.fetch; window.sent = [];
window.fetch = async (path, given = {}) => {
    const key = `${given.method ?? 'GET'} ${String(path).replace(/^.*api\\/v1\\//, '')}`;
    const found = Object.keys(answers).find((one) => key === one || (one.endsWith('*') && key.startsWith(one.slice(0, -1))));
    if (!found) return real(path, given);
    window.sent.push([key, given.body ? JSON.parse(given.body) : null]);
    const answer = answers[found];
    return typeof answer === 'string' ? new Response(Uint8Array.from(atob(key.includes('offset=0') ? answer : ''), (c) => c.charCodeAt(0))) : new Response(JSON.stringify(answer));
};"""
# A VM that has a disk of the cluster's.
WITH_DISK = """const real = window.fetch; window.fetch = async (path, given = {}) => {
    const answer = await real(path, given);
    if (given.method !== 'GET' || !/\\/vms\\?/.test(path)) return answer;
    const said = await answer.json();
    for (const vm of said.vms) vm.spec.disks = [{ disk: vm.name, path: `/dev/${vm.name}`, size: '20G', cdrom: false, boot: 0 }];
    return new Response(JSON.stringify(said));
};"""
TAKEN = {"name": "before-update", "id": 7, "state": "taken", "reason": "", "taken_unix_ms": 1766480000000, "present": False, "disks": ["web"]}


def sent(page, key):
    """What the page has asked for, once it has."""
    return page.until(f"{key} is asked for", lambda: [body or True for asked, body in page.driver.execute_script("return sent") if asked == key])[0]


def go(page, place):
    """In the same document: what stands in stays."""
    page.driver.execute_script(f"location.hash = '#/{place}'")


def choose(page, field, text):
    page.until(f"{text} can be chosen", lambda: page.driver.find_element(By.XPATH, f"//select[@id='{field}']/option[contains(., '{text}')]").click() or True)


def case_boot_order_and_drives(c):
    """The order waits for the next start of a VM that runs. A drive needs a restart, which is asked for."""
    fakes(c)
    one = c.hosts[0]
    one.ok("vm", "create", "web", "--memory", "32M", "--firmware", "bios", "--screen", "off", "--net", "none", "--disk", "/srv/a.img", "--disk", "/srv/b.img")
    user = one.ok("user", "add", "anna", "--role", "admin")
    with Page(one) as page:
        page.first_login(user)
        page.open("vms/web/hardware")
        page.press("Boot order")
        choose(page, "boot-0", "b.img")  # the other one takes its place
        page.shows("drover vm set web --disk /srv/b.img,next-boot=1 --disk /srv/a.img,next-boot=2")
        page.picture("boot-order")
        page.press("Save boot order")
        page.shows("From its next start it boots from /srv/b.img, then /srv/a.img.")
        page.picture("boot-order-waits")
        need(one.vm("web")["epoch"] == 1, "it was restarted")
        page.press("Boot order")
        choose(page, "boot-0", "a.img")  # as it is: nothing waits then
        page.press("Save boot order")
        page.until("nothing waits", lambda: "From its next start" not in page.text() and "Save boot order" not in page.text())
        page.press("Boot order")
        choose(page, "boot-0", "b.img")
        page.until("it can be restarted", lambda: page.driver.find_element(By.ID, "restart").click() or True)
        page.shows("drover vm set web --disk /srv/b.img,boot=1 --disk /srv/a.img,boot=2 --restart")
        page.press("Save boot order")
        until("it boots from the second disk", lambda: [disk["boot"] for disk in one.vm("web")["spec"]["disks"]] == [2, 1] and one.vm("web")["state"] == "running")
        page.shows("up for")
        page.press("Add CD-ROM drive")
        page.press("Attach drive")
        page.shows("Reboot web to apply the change?")
        page.press("Cancel")
        need(len(one.vm("web")["spec"]["disks"]) == 2, "it was changed all the same")
        page.press("Add CD-ROM drive")
        page.press("Attach drive")
        page.press("Reboot web")
        until("it has a drive", lambda: any(disk["cdrom"] for disk in one.vm("web")["spec"]["disks"]))
        complaints = page.complaints()
        need(not complaints, f"the browser complains: {complaints}")


def case_all_vms_off_and_on_again(c):
    """Before a power cut: they are off, and still wanted."""
    fakes(c)
    one = c.hosts[0]
    for name in ("web", "db"):
        create(one, name)
    user = one.ok("user", "add", "anna", "--role", "admin")
    with Page(one) as page:
        page.first_login(user)
        page.open("hosts")
        page.press("Shut down all VMs")
        page.shows("2 VMs are running.")
        page.press("Start cluster shutdown")
        page.shows("All VMs have stopped: you can power off the hosts")
        need(all(vm["wanted"] == "running" for vm in one.ok("vm", "list")["vms"]), "they would stay off")
        page.picture("all-off")
        page.open("vms")  # says the same
        page.shows("2 unavailable")
        page.press("Cancel cluster shutdown")
        until("they run again", lambda: all(vm["state"] == "running" for vm in one.ok("vm", "list")["vms"]))
        page.open("hosts/n2")
        page.press("Reboot")
        page.press("Reboot n2")
        page.shows("run 'systemctl reboot' there")
        page.picture("reboot")


def case_snapshots_and_copies(c):
    """A snapshot has the name that somebody gives it; a copy is made of one, from the VM's page or as a new VM."""
    fakes(c)
    one = c.hosts[0]
    create(one, "web")
    user = one.ok("user", "add", "olga", "--role", "operator")
    with Page(one) as page:
        page.first_login(user)
        page.driver.execute_script(WITH_DISK)
        page.driver.execute_script(STAND_IN, {"GET vms/web/snapshots": {"snapshots": [TAKEN]}, "POST vms/web/snapshots": TAKEN, "POST vms/web/back": {},
                                              "POST vms/web/clone": {}, "DELETE vms/web/snapshots/*": {}})
        one.ok("vm", "set", "web", "--start-order", "1")  # it is read anew
        go(page, "vms/web/snapshots")
        page.press("Take snapshot")
        page.fill("name", "Before (Update).")
        page.shows("drover snapshot create web before-update")
        page.press("Create snapshot")
        need(sent(page, "POST vms/web/snapshots") == {"name": "before-update"}, "it has another name")
        page.press("Revert")
        page.shows("drover snapshot rollback web before-update --restart")
        page.picture("snapshot-back")
        page.press("Revert web")
        need(sent(page, "POST vms/web/back") == {"to": "before-update", "restart": True}, "the cluster does not see to it")
        page.press("More")
        page.press("Clone")
        page.fill("name", "web-test")
        page.shows("drover vm clone web web-test --no-start")
        page.picture("copy")
        page.press("Create clone")
        need(sent(page, "POST vms/web/clone") == {"name": "web-test", "start": False, "snapshot": "before-update"}, "it is another copy")
        page.shows("VM “web-test” not found")  # that was a stand-in
        go(page, "new")
        page.until("a VM can be the template", lambda: page.driver.find_element(By.XPATH, "//label[contains(., 'Template VM')]").click() or True)
        page.fill("name", "shop")
        page.shows("drover vm create shop --template web --no-start")
        page.until("it shall start all the same", lambda: page.driver.find_element(By.ID, "start").click() or True)
        page.shows("drover vm create shop --template web --start")
        page.picture("template")
        page.press("Create shop")
        page.until("it is made", lambda: ["POST vms/web/clone", {"name": "shop", "start": True, "snapshot": "before-update"}] in page.driver.execute_script("return sent"))
        one.ok("vm", "kill", "web")
        page.driver.execute_script(STAND_IN, {"POST vms/web/back": {"name": "web", "task": "recovery-1"},
                                              "GET tasks/recovery-1": {"state": "completed", "ended_unix_ms": 1}})
        go(page, "vms/web/snapshots")
        page.shows("Stopped")
        page.press("Revert")
        page.press("Revert web")
        need(sent(page, "POST vms/web/back") == {"to": "before-update", "save": True}, "the cluster does not save the stopped VM")
        page.shows("web was reverted to before-update")


def answer_of(head, data=b""):
    return base64.b64encode(head + b"\n" + data).decode()


def folder():
    """A tar archive as the cluster gives it."""
    content = io.BytesIO()
    with tarfile.open(fileobj=content, mode="w", format=tarfile.GNU_FORMAT) as archive:
        for name, text in (("ssh/config", b"Port 22\n"), ("ssh/" + "long" * 40, b"1"), ("ssh/schl\u00fcssel", b"")):
            entry = tarfile.TarInfo(name)
            entry.size, entry.mtime = len(text), 1766480000
            archive.addfile(entry, io.BytesIO(text))
    return content.getvalue()


def case_files_out_of_a_backup(c):
    """Somebody looks through a backup, and takes a file, and a folder as a zip."""
    fakes(c)
    one = c.hosts[0]
    create(one, "web")
    user = one.ok("user", "add", "anna", "--role", "admin")
    got = os.path.join(c.work, "got")
    os.mkdir(got)
    backup = {"id": 4, "vm": "web", "state": "done", "unix_ms": 1766480000000, "bytes": 1 << 30, "host": "n1", "folder": "/srv/backup", "vm_deleted": False}
    volumes = b'{"kind": "volumes", "volumes": [{"name": "disk1-part1", "bytes": 1000000, "type": "ext4", "holds": "system"}, {"name": "disk1-part2", "bytes": 9, "type": "xfs", "holds": "-"}]}'
    entries = b'{"kind": "list", "entries": [{"name": "fstab", "kind": "file", "bytes": 10, "modified": 1766480000}, {"name": "ssh", "kind": "folder", "bytes": 0, "modified": 0}]}'
    with Page(one, downloads=got) as page:
        page.first_login(user)
        for place, text, data in (("", volumes, b""), ("disk1-part1:/", entries, b""), ("disk1-part1:/fstab", b'{"kind": "file", "bytes": 10}', b"# nothing\n"),
                                  ("disk1-part1:/ssh", entries.replace(b"fstab", b"config"), b""), ("whole", b'{"kind": "tar", "bytes": 9}', folder())):
            page.driver.execute_script(STAND_IN, {"GET backups?vm=web*": {"to": "/srv/backup", "backups": [backup]}, "POST backups/4/files": {"id": 1, "node": "n1"},
                                                  "GET nodes/n1/files?id=1": {"state": "done", "bytes": 0, "error": ""}, "GET nodes/n1/files/data*": answer_of(text, data), "DELETE nodes/n1/files*": {}})
            if place == "":
                go(page, "vms/web/backups")
                page.press("Browse files")
                page.shows("Root file system (/)")
                page.picture("files-volumes")
            elif place == "whole":
                page.press("Download directory")
            else:
                page.press({"disk1-part1:/": "disk1-part1", "disk1-part1:/fstab": "fstab", "disk1-part1:/ssh": "ssh/"}[place])
            need(sent(page, "POST backups/4/files") == {"path": "disk1-part1:/ssh" if place == "whole" else place, "whole": place == "whole"}, "it asks for another path")
            if place in ("disk1-part1:/", "disk1-part1:/ssh"):
                page.shows("fstab" if place.endswith("/") else "config")
                page.picture("files")
        until("both have come", lambda: sorted(os.listdir(got)) == ["fstab", "ssh.zip"])
        with open(os.path.join(got, "fstab"), "rb") as file:
            need(file.read() == b"# nothing\n", "the file is another one")
        with zipfile.ZipFile(os.path.join(got, "ssh.zip")) as archive:
            need(archive.testzip() is None and sorted(archive.namelist()) == sorted(["ssh/config", "ssh/" + "long" * 40, "ssh/schl\u00fcssel"]), f"{archive.namelist()}")
            need(archive.read("ssh/config") == b"Port 22\n", "a file in it is another one")
        complaints = page.complaints()
        need(not complaints, f"the browser complains: {complaints}")


def case_a_device_has_died(c):
    """Its host stands out, and goes on without it; copies that are filled anew tell how far they are."""
    one = c.hosts[0]
    user = one.ok("user", "add", "anna", "--role", "admin")
    room = {"address": "10.0.0.1", "devices": ["/dev/sdb", "/dev/sdc"], "size_bytes": 4 << 40, "used_bytes": 3 << 40, "problem": "", "emptying": "", "emptied_percent": 0, "not_emptied": ""}
    copies = [{"host": "n1", "state": "current", "behind_bytes": 0}, {"host": "n2", "state": "filling", "behind_bytes": 5 << 30, "bytes_per_second": 50 << 20}]
    disk = {"name": "web", "state": "degraded", "reason": "", "size": "20G", "vm": None, "copies": copies, "copies_wanted": 2, "compared": {"differs_bytes": 0, "under_way": False}, "task": None}
    with Page(one) as page:
        page.first_login(user)
        page.driver.execute_script(STAND_IN, {"GET storage": {"storage": [{"node": "n1", **room}, {"node": "n2", **room, "problem": "a device is missing", "problem_kind": "device_missing"}]}, "GET disks": {"disks": [disk]},
                                              "POST nodes/n2/storage/remove": {}, "POST disks/web/verify": {}})
        go(page, "storage")
        page.shows("A device is missing")
        page.until("the resync is shown", lambda: "75% Resync on n2, 2 min left" in " ".join(page.text().split()))
        page.picture("storage")
        page.press("Remove missing device")
        page.shows("drover storage remove n2 missing")
        page.press("Remove permanently")
        need(sent(page, "POST nodes/n2/storage/remove") == {"devices": "missing"}, "another device goes")
        page.shows("for its replacement")
        page.press("Add device…")
        page.shows("drover storage add n2")
        page.press("Cancel")
        page.until("its copies can be compared", lambda: page.driver.find_element(By.CSS_SELECTOR, "[aria-label='More for web']").click() or page.button("Verify replicas").click() or True)
        sent(page, "POST disks/web/verify")


def case_lost_blocks_are_replaced(c):
    """The disk stands out with its remedy, and both decisions reach the API."""
    user = c.hosts[0].ok("user", "add", "anna", "--role", "admin")
    lost = {"offset": 8192, "bytes": 512, "snapshot": None, "state": "lost", "advice": "no replica is known to have this data"}
    disk = {"name": "web", "state": "degraded", "size": "20G", "copies_wanted": 2, "lost_blocks": [lost], "lost_range_count": 1,
            "copies": [{"host": "n1", "state": "current"}, {"host": "n2", "state": "behind", "kept": True}]}
    with Page(c.hosts[0]) as page:
        page.first_login(user)
        page.driver.execute_script(STAND_IN, {"GET disks": {"disks": [disk]}, "POST disks/web/recover-blocks": {}, "POST disks/web/release-replica": {}})
        go(page, "storage")
        for text in ("Lost blocks", "512 bytes at offset 8192. No replica is known", "n2: kept"):
            page.shows(text)
        for item, button, verb, result in (("Recover lost blocks…", "Replace blocks", "recover-blocks", "are being replaced"),
                                           ("Release kept replica…", "Release replica", "release-replica", "was released")):
            page.until("the menu opens", lambda: page.driver.find_element(By.CSS_SELECTOR, "[aria-label='More for web']").click() or True)
            page.press(item)
            page.press(button)
            need(sent(page, f"POST disks/web/{verb}") == {"host": "n2"}, f"{verb} names another source")
            page.shows(result)


def case_storage_is_unlocked(c):
    """A host has booted, and waits for its key."""
    one = c.hosts[0]
    user = one.ok("user", "add", "anna", "--role", "admin")
    room = {"devices": ["/dev/sdb"], "size_bytes": 4 << 40, "used_bytes": 1 << 40, "problem": "", "encrypted": True, "locked": False}
    locked = {**room, "size_bytes": 0, "locked": True, "problem": "it is locked after a reboot and needs its key: drover storage unlock n2"}
    with Page(one) as page:
        page.first_login(user)
        page.driver.execute_script(STAND_IN, {"GET storage": {"storage": [{"node": "n1", **room}, {"node": "n2", **locked}]}, "POST nodes/n2/storage/unlock": {}})
        go(page, "storage")
        page.shows("(encrypted)")
        page.shows("drover storage unlock n2")
        page.picture("storage-locked")
        page.press("Unlock…")
        page.until("the key is asked for", lambda: page.driver.find_element(By.ID, "key")).send_keys("abcde fghjk")
        page.picture("storage-unlock")
        page.press("Unlock storage")
        need(sent(page, "POST nodes/n2/storage/unlock") == {"key": "abcde fghjk"}, "another key is sent")


CASES = [case_boot_order_and_drives, case_all_vms_off_and_on_again, case_snapshots_and_copies, case_files_out_of_a_backup, case_a_device_has_died,
         case_lost_blocks_are_replaced, case_storage_is_unlocked]
