# SPDX-License-Identifier: Apache-2.0
"""The cluster's own state in the place of backups, and the search for another cluster's."""
import contextlib
import json
import os
import shutil
import socket
import subprocess

from cases_waiting import Api
from loopback import BUILD, Host, Skipped, need, until


def backups(host):
    return json.loads(host.drover("--json", "backup", "status").stdout)


def case_the_state_is_kept_with_the_backups(c):
    """It is saved as soon as a place is known. Whoever has no key, or names another place, is told so, and nothing changes."""
    if shutil.which("restic") is None:
        raise Skipped("restic is missing")
    one, two, _ = c.hosts
    place, other = os.path.join(c.work, "nas"), os.path.join(c.work, "other")
    os.mkdir(place)
    os.mkdir(other)
    key = one.ok("backup", "to", place)["key"]
    until("the state is saved", lambda: backups(two)["state_unix_ms"] > 0, seconds=120)

    def restic(*words, says=""):
        return subprocess.run(["restic", "--repo", place + "/_cluster", "--no-cache", *words], capture_output=True, text=True, timeout=120,
                              check=True, input=says, env={**os.environ, "RESTIC_PASSWORD": key}).stdout
    state = json.loads(restic("dump", "latest", "/cluster.json"))
    need(state["state"] and state["host"], f"it is no backup of a cluster: {list(state)}")
    restic("backup", "--stdin", "--stdin-filename", "cluster.json", "--time", "2099-01-01 00:00:00", says="of a clock that was wrong")
    two.refused("backup", "to", place, "--key", "wrong", says="another key")
    two.refused("backup", "copy", "to", r"usb:My\x20Passport", says="'usb:My Disk'")
    two.refused("cluster", "set", "backup-months", "0", says="must be at least 1")
    said = two.drover("cluster", "set", "backup-time", "22:00").stdout
    need("22:00 host time" in said, said)
    with open(os.path.join(c.work, "notepad"), "w", encoding="utf-16", newline="") as file:
        file.write("key: wrong \r\n")
    two.refused("backup", "to", place, "--key", os.path.join(c.work, "notepad"), says="another key")
    two.refused("backup", "to", other, "--key", "wrong", says="no cluster backups")
    two.refused("backup", "to", place, "--key", other + "/none", says="No such file")
    new = os.path.join(c.work, "key")
    with open(new, "w", encoding="ascii") as file:
        file.write("new-key\n")
    restic("key", "passwd", "--new-password-file", new)
    two.refused("backup", "to", place, "--key", new, says="no VM backups")
    need(backups(one)["to"] == place, "the place has changed")
    one.ok("backup", "to", other)
    until("the state is there, too", lambda: os.path.exists(other + "/_cluster/config") and backups(one)["state_unix_ms"] > 0, seconds=120)
    os.rename(other, other + "-dead")
    os.mkdir(other)
    one.ok("backup", "to", other)  # a new NAS in place of the dead one
    until("the state is in the new one", lambda: os.path.exists(other + "/_cluster/config") and not backups(one)["state_behind"], seconds=120)
    return "with restic"


def saved(key, place, name):
    """The last backup of a VM's first disk, as a person gets it without Drover."""
    return subprocess.run(f"restic --repo {place}/{name} --no-cache dump --archive tar latest /1 | tar -xO", shell=True, check=True,
                          capture_output=True, timeout=120, env={**os.environ, "RESTIC_PASSWORD": key}).stdout


def with_backups(c):
    """Hosts whose fake VMs can be saved. The place for that, and the path of a disk."""
    if shutil.which("restic") is None or not os.access("/dev/fuse", os.W_OK) or \
            subprocess.run(["unshare", "-m", "mount", "-t", "tmpfs", "tmpfs", "/mnt"], check=False, capture_output=True).returncode != 0:
        raise Skipped("restic is missing, or nothing can be mounted here")
    programs, place, path = (os.path.join(c.work, name) for name in ("programs", "nas", "web.img"))
    os.mkdir(programs)
    os.mkdir(place)
    os.symlink(os.path.join(BUILD, "tests/agent/fake_vm"), programs + "/drover-vmm")
    os.symlink(os.path.join(BUILD, "drover-backup"), programs + "/drover-backup")
    for host in c.hosts:
        host.stop()
        host.start("--vmm-path", programs + "/drover-vmm")
    c.whole()
    return place, path


def case_a_vm_that_is_renamed_keeps_its_backups(c):
    """They stay in their repository, where the next ones go, too. A later namesake has none of them, and a repository of its own."""
    place, path = with_backups(c)
    one = c.hosts[0]
    key = one.ok("backup", "to", place)["key"]

    def make(name, disk, content, *more):
        with open(disk, "wb") as file:
            file.write(content.ljust(1 << 20, b"\0"))
        return one.ok("vm", "create", name, "--memory", "32M", "--kernel", "/fake", "--cmdline", "stops=5", "--disk", disk + ",format=raw", *more)["id"]
    first = make("web", path, b"the shop")
    make("db", path + ".db", b"", "--apart-from", "web,mail", "--no-start")
    one.ok("vm", "stop", "web")
    one.ok("backup", "now", "web", timeout=300)
    one.refused("vm", "rename", "web", "db", says="VM 'db' already exists")
    need(c.hosts[1].ok("vm", "rename", "web", "shop")["id"] == first, "it is another VM")
    need(one.vm("db")["spec"]["apart_from"] == "mail,shop", f"{one.vm('db')['spec']}")
    need("'web' was created" in one.drover("events", "--vm", "shop").stdout, "its events are lost")
    second = make("web", path + ".2", b"a namesake", "--no-start")
    one.refused("vm", "restore", "web", "--as", "other", says="no backup")
    for name in ("web", "shop"):
        one.ok("backup", "now", name, timeout=300)
    need([backup["vm"] for backup in backups(one)["backups"]] == ["shop", "web", "shop"], f"{backups(one)}")
    need(saved(key, place, "web").startswith(b"the shop") and not os.path.exists(place + "/shop"), "it has left its repository")
    need(saved(key, place, f"web-vm{second}").startswith(b"a namesake"), "the namesake has no repository of its own")
    one.ok("vm", "start", "shop")


def case_disks_that_are_given_as_paths(c):
    """They are read beside their VM, or as they are where it is stopped. An encrypted image is refused, and says what to do."""
    place, path = with_backups(c)
    one = c.hosts[0]
    content = os.urandom(5 << 20) + b"end"  # no whole step of the cluster's disks
    with open(path, "wb") as file:
        file.write(content)
    key = one.ok("backup", "to", place)["key"]
    one.ok("vm", "create", "web", "--memory", "32M", "--kernel", "/fake", "--cmdline", "stops=5", "--disk", path + ",format=raw")
    one.ok("backup", "now", "web", timeout=300)
    found = saved(key, place, "web")
    need(found[:len(content)] == content and len(found) == 6 << 20, f"{len(found)} bytes, or others")
    for host in c.hosts:
        host.refused("vm", "files", "web", says="")
    told = one.drover("--json", "events", "--vm", "web").stdout
    need(told.count('"kind":"backup.files"') == 1 and "files of VM 'web' were read" in told, f"who looked: {told}")
    one.ok("vm", "stop", "web")
    with open(path, "r+b") as file:
        file.write(b"changed")
    one.ok("backup", "now", "web", timeout=300)
    need(saved(key, place, "web")[:len(content)] == b"changed" + content[7:], "the stopped VM's disk is another one")
    last = backups(one)["backups"][-1]
    need(last["state"] == "done" and last["bytes"] == 6 << 20, f"{last}")
    one.ok("vm", "create", "db", "--memory", "32M", "--kernel", "/fake", "--disk", path + ".qcow2,format=qcow2,key=/key", "--no-start")
    one.refused("backup", "now", "db", says="drover disk import")
    left = [name for name in os.listdir(one.state) if name.startswith("kept-")]
    need(left == [], f"left behind: {left}")
    all_back(one)
    delete_and_keep(one, key, backups(one)["backups"])
    # A new, empty NAS takes the place of the dead one; now and then while the cluster's state is being saved there.
    os.rename(place, place + "-dead")
    os.mkdir(place)
    one.refused("backup", "now", "web", says="set it again (drover backup target) to start with full backups")
    one.ok("backup", "to", place)
    until("the place is known", lambda: os.path.exists(place + "/drover-backups"), seconds=60)
    one.ok("backup", "now", "web", timeout=300)
    need(saved(key, place, "web")[:len(content)] == b"changed" + content[7:], "the new place has another disk")


def all_back(host):
    """What `vm restore --all` says before it does anything: here no host keeps disks, so that nothing can come back."""
    need("is unknown" in host.drover("backup", "status").stdout, "a time is told that nobody has measured")
    need("No VM is left to restore" in host.drover("vm", "restore", "--all").stdout, "a VM that is there comes back though no time was named")
    plan = host.drover("vm", "restore", "--all", "--at", "today")
    need(plan.returncode != 0 and "without a terminal; add --yes" in plan.stderr, f"nobody was asked: {plan.stderr}")
    need("1 VM will be restored" in plan.stdout and "NO SPACE" in plan.stdout, plan.stdout)
    need("and unchanged: db" in plan.stdout, f"what has no backup is not named: {plan.stdout}")
    host.refused("vm", "restore", "--all", "--at", "today", "--yes", says="not enough free space for web")
    need(host.vm("web")["state"] == "stopped", "the VM has changed")


def case_backups_are_copied_to_a_second_place(c):
    """It has all of them, and the cluster's state. When the first place is gone, that one takes over."""
    if shutil.which("restic") is None:
        raise Skipped("restic is missing")
    one = c.hosts[0]
    place, second = (os.path.join(c.work, name) for name in ("nas", "second"))
    os.mkdir(place)
    one.refused("backup", "copy", "to", place, says="no backup target is configured")
    key = one.ok("backup", "to", place)["key"]
    one.refused("backup", "copy", "now", says="no offsite target is configured")
    one.refused("backup", "copy", "to", second, says="does not exist on host")
    one.refused("backup", "copy", "to", place, says="is the primary backup target")
    one.refused("backup", "copy", "to", "sftp://root@127.0.0.1/x", says="requires the password of 'root'")
    one.refused("backup", "copy", "to", "sftp://root@127.0.0.1/x", "--ssh-key", __file__, says="is not a private SSH key")
    os.mkdir(second)
    one.ok("backup", "copy", "to", second, "--limit", "100M")
    until("the state is saved", lambda: backups(one)["state_unix_ms"] > 0, seconds=120)
    one.drover("backup", "copy", "now", timeout=300)
    copy = backups(one)["copies"][0]
    need(copy["whole_unix_ms"] > 0 and copy["reason"] == "" and copy["limit_kib"] == 102400 and not copy["held"], f"{copy}")
    state = subprocess.run(["restic", "--repo", second + "/_cluster", "--no-cache", "dump", "latest", "/cluster.json"], capture_output=True, check=True,
                           timeout=120, env={**os.environ, "RESTIC_PASSWORD": key}).stdout
    need(json.loads(state)["state"], "the cluster's state is not there")
    need("No offsite copy is protected from deletion" in one.drover("backup", "status").stdout, "it can't be deleted, as is said")
    one.ok("backup", "copy", "end", second)
    need(backups(one)["copies"] == [] and os.path.exists(second + "/_cluster/config"), "it is gone")


# It sees a home of its own.
SFTP = """mount -t tmpfs -o mode=700 tmpfs /root && mkdir -m 700 /root/.ssh /root/at-home && install -m 600 "$1/user.pub" /root/.ssh/authorized_keys &&
exec dropbear -F -E -m -j -k -s -r "$1/host-key" -p 127.0.0.1:2222 -P "$1/pid" """


@contextlib.contextmanager
def sftp_server(work):
    """On the loopback; yields the address of its folder `rented`. The key of its user is WORK/user."""
    os.mkdir(work + "/rented")
    subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", f"{work}/user"], check=True)
    subprocess.run(["dropbearkey", "-t", "ed25519", "-f", f"{work}/host-key"], check=True, capture_output=True)
    with subprocess.Popen(["unshare", "-m", "sh", "-c", SFTP, "sh", work], stderr=subprocess.DEVNULL) as server:
        try:
            until("the SFTP server answers", lambda: socket.create_connection(("127.0.0.1", 2222), 1).close() is None)
            yield f"sftp://root@127.0.0.1:2222{work}/rented"
        finally:
            server.terminate()


def case_the_copy_is_all_that_is_left(c):
    """The first place is gone: backups are read from an SFTP server, and a new cluster that knows only that one and the key goes on there."""
    if any(shutil.which(program) is None for program in ("restic", "sshfs", "dropbear")) or not os.access("/dev/fuse", os.W_OK) or \
            subprocess.run(["unshare", "-m", "mount", "-t", "tmpfs", "tmpfs", "/mnt"], check=False, capture_output=True).returncode != 0:
        raise Skipped("restic, sshfs or dropbear is missing, or nothing can be mounted here")
    programs, place, path = (os.path.join(c.work, name) for name in ("programs", "nas", "web.img"))
    os.mkdir(programs)
    os.mkdir(place)
    os.symlink(os.path.join(BUILD, "tests/agent/fake_vm"), programs + "/drover-vmm")
    os.symlink(os.path.join(BUILD, "drover-backup"), programs + "/drover-backup")
    for host in c.hosts:
        host.stop()
        host.start("--vmm-path", programs + "/drover-vmm")
    c.whole()
    one = c.hosts[0]
    with open(path, "wb") as file:
        file.write(os.urandom(5 << 20))
    key = one.ok("backup", "to", place)["key"]
    one.ok("vm", "create", "web", "--memory", "32M", "--kernel", "/fake", "--disk", path + ",format=raw", "--no-start")
    with sftp_server(c.work) as second:
        with open(c.work + "/user", "rb") as file:
            saved_by_windows = b"\xef\xbb\xbf" + file.read().replace(b"\n", b"\r\n")
        with open(c.work + "/user", "wb") as file:
            file.write(saved_by_windows)
        need("ssh-ed25519 SHA256:" in one.drover("backup", "copy", "to", second, "--ssh-key", c.work + "/user").stdout, "no host key is shown")
        one.ok("vm", "create", "db", "--memory", "32M", "--kernel", "/fake", "--disk", shutil.copy(path, c.work + "/db.img") + ",format=raw", "--no-start")
        one.ok("backup", "now", "db", timeout=300)
        one.ok("backup", "now", "web", timeout=300)
        one.drover("backup", "copy", "now", timeout=300)
        shutil.rmtree(place)
        need("2 VMs will be restored" in one.drover("vm", "restore", "--all", "--at", "today").stdout, "the copy is not counted on")
        one.refused("backup", "now", "web", says=f"the directory {place} does not exist")
        one.ok("backup", "to", second)
        need(backups(one)["copies"] == [] and backups(one)["to"] == second, f"the copy is not the first place: {backups(one)}")
        one.ok("backup", "now", "web", timeout=300)
        until("the state names the last backup", lambda: not backups(one)["state_behind"], seconds=120)
        shutil.rmtree(c.work + "/rented/db")  # the state names a backup that is not there
        other = Host(c.work, 9)
        other.start()
        other.ok("cluster", "init")
        said = other.drover("backup", "to", second, "--ssh-key", c.work + "/user", "--key", key, timeout=300)
        need("2 backups are in this target" in said.stdout, f"{said}")
        need("1 VM will be restored" in other.drover("vm", "restore", "--all").stdout, "the new cluster does not know the VM")
        other.stop()


def delete_and_keep(host, key, made):
    """Of two backups of web."""
    need(host.ok("backup", "key")["key"] == key, "the key is another one")
    need(len(host.drover("backup", "list", "web").stdout.splitlines()) == 3, "the list has not both")
    host.refused("backup", "delete", "web", says="specify --at TIME")
    host.refused("backup", "undelete", "web", says="web has no deleted backup")
    host.refused("backup", "delete", "web", "--all", says="last good backup")
    need([backup["id"] for backup in backups(host)["backups"]] == [made[1]["id"]], "the other one is still shown")
    need("deleted" in host.drover("backup", "list", "web").stdout, "it is not listed as deleted")
    need("1 backup of web is kept" in host.drover("backup", "undelete", "web").stdout, "it does not come back")
    need(len(backups(host)["backups"]) == 2, "it is not back")


def case_slips_with_places_and_times_change_nothing(c):
    """Each gets a line that says how it is written; a password in an address is not sent anywhere."""
    one = c.hosts[0]
    for place, says in [("smb://anna@nas/backup", "requires the password of 'anna'"), ("smb://anna:hunter77@nas/backup", "omit the password"),
                        ("\\nasbackup", "smb://nas/backup"), ("smb://nas", "invalid backup target"), ("nas:/backup", "nfs://nas/backup")]:
        one.refused("backup", "to", place, says=says)
    one.refused("backup", "to", "smb://anna@nas/backup", "--password", "/nowhere", says="No such file")
    one.refused("backup", "to", "/srv/my", "backup", says="unexpected argument backup; quote a target that contains spaces")
    one.refused("backup", "to", c.work, "--key", "", says="--key is empty")
    for name in ("web", "db"):
        one.ok("vm", "create", name, "--memory", "32M", "--kernel", "/fake", "--no-start")
    one.refused("backup", "now", says="no backup target is configured")
    one.refused("vm", "restore", "web", "--at", "2026-12-20", "14:00", says="unexpected argument 14:00; quote a time")
    missing = os.path.join(c.work, "nowhere")
    one.refused("backup", "to", missing, says=f"directory {missing} does not exist on host")
    one.refused("backup", "to", __file__, says="does not exist on host")
    need(backups(one)["to"] is None, "backups go somewhere")
    os.mkdir(missing)
    one.ok("backup", "to", missing)
    os.rename(missing, missing + "-for-now")
    need(one.ok("backup", "to", missing)["to"] == missing, "a share that is not mounted now is refused where it was known")
    need("hunter77" not in one.log(), "a password is in the log")
    need(one.ok("cluster", "set", "snapshots", "hourly")["snapshots"] == "hourly", "snapshots are not hourly")
    one.refused("cluster", "set", "snapshots", "weekly", says="hourly, nightly or off")
    one.ok("cluster", "set", "snapshots", "off")
    until("another host knows that", lambda: c.hosts[1].status()["settings"]["snapshots"] == "off")


def case_a_vm_without_disks_is_left_out(c):
    """Alone it is refused, and says why; among all VMs it does not make the command fail."""
    one = c.hosts[0]
    one.ok("backup", "to", c.work)
    one.ok("vm", "create", "live", "--memory", "32M", "--kernel", "/fake", "--no-start")
    one.refused("backup", "now", "live", says="nothing to save")
    done = one.drover("backup", "now")
    need(done.returncode == 0 and "skipped live: it has no writable disk" in done.stdout, f"{done}")


def case_another_place_after_one_that_is_gone(c):
    """What failed there holds up nothing: the cluster's own state is saved at once."""
    if shutil.which("restic") is None:
        raise Skipped("restic is missing")
    one = c.hosts[0]
    gone, other = os.path.join(c.work, "gone"), os.path.join(c.work, "other")
    os.mkdir(gone)
    os.mkdir(other)
    one.ok("backup", "to", gone)
    until("the state is saved", lambda: backups(one)["state_unix_ms"] > 0, seconds=60)
    os.rename(gone, gone + "-away")
    one.ok("backup", "to", gone)
    until("that fails", lambda: backups(one)["state_reason"], seconds=60)
    one.ok("backup", "to", other)
    until("the state is there", lambda: backups(one)["state_unix_ms"] > 0, seconds=60)


def case_the_rules_are_shown_and_nothing_back_is_a_failure(c):
    """What was set can be read where people look for it. A time as of which no VM comes back is no success."""
    one = c.hosts[0]
    one.ok("backup", "to", c.work)
    one.ok("cluster", "set", "backup-time", "22:30")
    one.ok("cluster", "set", "backup-days", "14")
    until("the status has them", lambda: "22:30 host time. Retention: 14 daily, 4 weekly, 12" in one.drover("backup", "status").stdout)
    one.ok("backup", "schedule", "--time", "21:15", "--months", "6")
    said = one.drover("backup", "schedule").stdout
    need("21:15 host time. Retention: 14 daily, 4 weekly, 6 monthly" in said, said)
    one.ok("vm", "create", "web", "--memory", "32M", "--kernel", "/fake", "--no-start")
    need("protected" not in one.drover("vm", "show", "web").stdout, "it is said to be protected")
    one.ok("vm", "set", "web", "--protected")
    need("protected yes" in one.drover("vm", "show", "web").stdout, "its protection is not shown")
    for at in ("friday 18:00", "now"):
        one.refused("vm", "restore", "--all", "--at", at, "--yes", says=f"no VM can be restored as of {at}")
    need(one.drover("vm", "restore", "--all").returncode == 0, "no VM is missing, and that is a failure")


def answered(c, answers, *words):
    """`drover` at an API with prepared answers: hosts on the loopback keep no disks."""
    path = os.path.join(c.work, f"{words[0]}.sock")
    with Api(path, answers) as api:
        done = subprocess.run([os.path.join(BUILD, "drover"), "--socket", path, *words], capture_output=True, text=True, timeout=120, check=False)
        api.shutdown()
    need(done.returncode == 0, f"{done}")
    return done


def case_disks_that_do_not_go_back_are_named(c):
    """Of a VM with a disk that came after the snapshot, and one that is given as a path."""
    disks = [{"disk": "db"}, {"disk": "db-2"}, {"path": "/srv/logs.img"}, {"path": "debian.iso", "cdrom": True}, {"path": "/srv/tools.img", "readonly": True}]
    vm, monday = {"name": "db", "state": "stopped", "spec": {"disks": disks}}, {"name": "monday", "state": "taken", "present": True, "disks": ["db"]}
    done = answered(c, {"GET /vms/db": vm, "POST /vms/db/back": vm, "GET /vms/db/snapshots": {"snapshots": [monday]}}, "vm", "back", "db", "--to", "monday")
    need(done.stderr.splitlines() == [f"drover: disk {name} is not in snapshot monday and stays unchanged" for name in ("db-2", "/srv/logs.img")], f"{done}")


def case_storage_says_why_it_has_no_date(c):
    done = answered(c, {"GET /nodes/n1/storage": {"node": "n1", "size_bytes": 1 << 30}}, "storage", "show", "n1")
    need("less than a week of metrics" in done.stdout, done.stdout)


def case_an_sftp_server_is_named_as_for_scp(c):
    """Also a folder in the user's home. A server that does not answer changes nothing."""
    if any(shutil.which(program) is None for program in ("sshfs", "dropbear")) or not os.access("/dev/fuse", os.W_OK) or \
            subprocess.run(["unshare", "-m", "mount", "-t", "tmpfs", "tmpfs", "/mnt"], check=False, capture_output=True).returncode != 0:
        raise Skipped("sshfs or dropbear is missing, or nothing can be mounted here")
    one, key = c.hosts[0], ("--ssh-key", c.work + "/user")
    one.ok("backup", "to", c.work)
    with sftp_server(c.work) as second:
        for typed, meant in [(f"sftp:root@127.0.0.1:2222:{c.work}/rented", second), ("root@127.0.0.1:2222:at-home", "sftp://root@127.0.0.1:2222/~/at-home")]:
            need([copy["to"] for copy in one.ok("backup", "copy", "to", typed, *key)["copies"]] == [meant], f"{typed} is another place")
            one.ok("backup", "copy", "end", typed)
        one.refused("backup", "copy", "to", "sftp://root@127.0.0.1:2222/at-home", *key, says="home directory, write /~/DIRECTORY")
    one.refused("backup", "to", "sftp://root@127.0.0.1:2223/x", *key, says="cannot reach")
    need(backups(one)["to"] == c.work, "the place has changed")


CASES = [case_the_rules_are_shown_and_nothing_back_is_a_failure, case_disks_that_do_not_go_back_are_named, case_an_sftp_server_is_named_as_for_scp,
         case_storage_says_why_it_has_no_date, case_a_vm_that_is_renamed_keeps_its_backups,
         case_the_copy_is_all_that_is_left, case_backups_are_copied_to_a_second_place, case_another_place_after_one_that_is_gone, case_the_state_is_kept_with_the_backups, case_disks_that_are_given_as_paths, case_slips_with_places_and_times_change_nothing,
         case_a_vm_without_disks_is_left_out]
