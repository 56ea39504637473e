# SPDX-License-Identifier: Apache-2.0
"""VMs as people describe them: at the second try, in files, and anew."""
import json
import os
import subprocess
import time

from loopback import BUILD, LEASE_MS, need, until

FAKE = os.path.join(BUILD, "tests/agent/fake_vm")
WEB = ("--memory", "32M", "--kernel", "/fake")


def with_fakes(c):
    for host in c.hosts:
        host.stop()
        host.start("--vmm-path", FAKE)
    c.whole()
    return c.hosts[0]


def write(c, text, name="vm.yaml"):
    path = os.path.join(c.work, name)
    with open(path, "w", encoding="utf-8") as file:
        file.write(text)
    return path


def case_correction_of_a_failed_vm(c):
    """After a `vm create` that failed the corrected command works, and `vm apply` says of no VM that it runs which does not."""
    host = with_fakes(c)
    host.refused("vm", "create", "web", *WEB, "--net", "default", says="a NIC has no bridge")
    subprocess.run(["ip", "link", "add", "br7", "type", "bridge"], check=True)
    host.refused("vm", "create", "web", *WEB, "--net", "bridge=br8", says="bridge br8 does not exist")
    host.refused("vm", "create", "web", *WEB, "--cmdline", "fails", says="cannot start")
    path = write(c, "name: web\nmemory: 32M\nkernel: /fake\nnics: [{bridge: br9}]\n")
    need("runs" not in host.refused("vm", "apply", "-f", path, says="bridge br9 does not exist"), "it is said to run")
    vm = host.ok("vm", "create", "web", *WEB, "--net", "bridge=br7")
    need(vm["state"] == "running" and vm["failures"] == [], f"{vm}")
    host.refused("vm", "create", "web", *WEB, says="VM 'web' already exists")
    host.refused("vm", "apply", "-f", path, says=f"{path}:4: VM 'web' is running with a different 'nics'")


def case_several_vms_in_a_file(c):
    """Each document is a VM; all are judged before the first is made, and complaints name their line."""
    host = with_fakes(c)
    two = "name: 101\nmemory: 32M\nkernel: /fake\nha: True\n---\nname: b\nmemory: 32M\nkernel: /fake\ncmdline: >\n  moves=5\n  stops=5\n"
    path = write(c, two + "---\nname: c\nmemory: 32M\nkernel: /fake\non_panic: dance\n")
    host.refused("vm", "apply", "-f", path, says=f"{path}:16: on_panic 'dance'")
    need(host.ok("vm", "list")["vms"] == [], "some were made")
    made = host.ok("vm", "apply", "-f", write(c, two))["vms"]
    need([(vm["name"], vm["state"]) for vm in made] == [("101", "running"), ("b", "running")], f"{made}")
    need(made[1]["spec"]["cmdline"] == "moves=5 stops=5", made[1]["spec"]["cmdline"])


def case_apply_tells_what_it_removes(c):
    """A file that does not name a VM's disks is refused; `--dry-run` shows each difference, and changes nothing."""
    host = with_fakes(c)
    host.ok("vm", "create", "db", *WEB, "--no-start", "--cmdline", "quiet", "--disk", "/srv/a.img,direct", "--disk", "/srv/b.img")
    before = host.vm("db")["spec"]
    path = write(c, "name: db\nmemory: 64M\nkernel: /fake\n")
    host.refused("vm", "apply", "-f", path, says="/srv/a.img,direct")
    path = write(c, "name: db\nmemory: 64M\nkernel: /fake\ndisks:\n  - path: /srv/b.img\n")
    shown = host.drover("vm", "apply", "--dry-run", "-f", path)
    need(shown.returncode == 0 and shown.stdout.splitlines() == [
        "db: memory: 32M -> 64M", "db: cmdline: quiet -> -", "db: disks: /srv/a.img,direct -> -"], f"{shown}")
    changes = host.ok("vm", "apply", "--dry-run", "-f", path)["changes"]
    need(changes[2] == {"field": "disks", "from": "/srv/a.img,direct", "to": ""}, json.dumps(changes))
    need(host.vm("db")["spec"] == before, "it was changed")
    done = host.drover("vm", "apply", "-f", path)
    need(done.returncode == 0 and "db: disks: /srv/a.img,direct -> -" in done.stdout, f"{done}")
    need([disk["path"] for disk in host.vm("db")["spec"]["disks"]] == ["/srv/b.img"], "the disk is still there")
    host.ok("vm", "apply", "-f", write(c, "name: db\nmemory: 64M\nkernel: /fake\ndisks: []\n"))
    until("it has none", lambda: host.vm("db")["spec"]["disks"] == [])


def case_parts_of_a_description_change(c):
    """`vm set` leaves the rest as it is, and changes a VM that runs only with --restart, but for where it may run; `vm restart` and `reset`
    begin anew on the same host."""
    host = with_fakes(c)
    host.ok("vm", "create", "web", *WEB, "--disk", "/srv/a.img", "--cmdline", "stops=5")
    host.refused("vm", "set", "web", "--memory", "64M", "--disk", "/srv/b.img", says="changing memory, disks requires a restart; add --restart")
    before = host.vm("web")
    vm = host.ok("vm", "set", "web", "--start-order", "3", "--apart-from", "db", "--hosts", before["host"])
    need(vm["state"] == "running" and vm["epoch"] == before["epoch"] and vm["spec"]["start_order"] == 3, f"{vm}")
    other = next(h.name for h in c.hosts if h.name != before["host"])
    need(f"web is still on {before['host']}" in host.drover("vm", "set", "web", "--hosts", other).stdout, "nobody says that it must move")
    vm = host.ok("vm", "set", "web", "--start-order", "0", "--apart-from", "", "--hosts", "")
    need(vm["spec"]["revision"] == before["spec"]["revision"], f"{vm['spec']}")
    need(host.ok("vm", "set", "web", "--no-ha")["spec"]["ha"] is False, "it is still set for HA")
    time.sleep(3 * LEASE_MS / 1000)
    need(host.vm("web")["state"] == "running", "it has no lease any more")
    host.refused("vm", "set", "web", "--ha", says="changing ha requires a restart")
    vm = host.ok("vm", "set", "web", "--memory", "64M", "--disk", "/srv/b.img", "--restart")
    need(vm["state"] == "running" and vm["epoch"] > before["epoch"], f"{vm}")
    need(vm["spec"]["memory"] == "64M" and vm["spec"]["cmdline"] == "stops=5", f"{vm['spec']}")
    need([disk["path"] for disk in vm["spec"]["disks"]] == ["/srv/a.img", "/srv/b.img"], f"{vm['spec']}")
    vm = host.ok("vm", "set", "web", "--machine", "1", "--restart")
    owner = next(h for h in c.hosts if h.name == vm["host"])
    with open(f"/proc/{owner.vmm_status(owner.vmms()[0])['pid']}/cmdline", encoding="ascii") as file:
        need("\0--machine\x001\0" in file.read(), "it has another machine")
    for verb in ("restart", "reset"):
        again = host.ok("vm", verb, "web")
        need(again["state"] == "running" and again["epoch"] > vm["epoch"] and again["spec"] == vm["spec"], f"{verb}: {again}")
        need(again["host"] == vm["host"], f"{verb}: it was on {vm['host']}, and is on {again['host']}")
        vm = again
    host.ok("vm", "stop", "web")
    host.refused("vm", "restart", "web", says="is stopped: start it")
    shown = host.drover("vm", "set", "web", "--no-disk", "/srv/a.img", "--cpus", "2").stdout
    need("web: cpus: 1 -> 2" in shown and "web: disks: /srv/a.img" in shown, shown)
    need("no change" in host.drover("vm", "set", "web", "--cpus", "2").stdout, "it changes something")
    need(host.vm("web")["state"] == "stopped", "it was started")


def case_what_a_vm_is_for(c):
    """Its description and tags change while it runs, and are found; lines that people have written outlive changes of other things."""
    host = with_fakes(c)
    words = "Shop of Müller\n\tAsk <b>Anna</b>; `true`"
    host.ok("vm", "create", "web", *WEB, "--description", words, "--tags", "shop,customer-a", "--net", "none", "--user-data", write(c, "#cloud-config\npackages: [nginx]\n"))
    host.ok("vm", "create", "db", *WEB, "--tags", "shop-2")
    before = host.vm("web")
    shown = host.drover("vm", "set", "web", "--start-order", "3")  # not as JSON: what is shown is made fit for a terminal, what is sent back is not
    need(shown.returncode == 0 and "web: start_order: - -> 3" in shown.stdout and "memory" not in shown.stdout, f"{shown}")
    shown = host.drover("vm", "show", "web")
    need(shown.returncode == 0 and "notes     Shop of Müller\n           Ask <b>Anna</b>" in shown.stdout and "tags      shop,customer-a" in shown.stdout, f"{shown}")
    after = host.vm("web")
    need(after["spec"] == {**before["spec"], "start_order": 3, "revision": after["spec"]["revision"]} and after["epoch"] == before["epoch"], f"{after}")
    need([vm["name"] for vm in host.ok("vm", "list", "--tag", "Shop")["vms"]] == ["web"], "a tag finds its VMs, and only those")
    need(host.ok("vm", "set", "web", "--tags", "", "--description", "")["spec"]["tags"] == "", "it still has tags")
    need(host.ok("vm", "list", "--tag", "shop")["vms"] == [], "it is still found")
    host.refused("vm", "set", "web", "--tags", "Customer A", says="separate tags with commas")
    host.refused("vm", "list", "--tag", "a,b", says="--tag takes one tag")


def case_new_devices_come_with_a_migration(c):
    """A VM that runs gets a disk more where it migrates to; what its VMM can't get so needs a restart."""
    host = with_fakes(c)
    vm = host.ok("vm", "create", "web", *WEB, "--disk", "/srv/a.img")
    host.refused("vm", "set", "web", "--disk", "/srv/b.qcow2", says="changing disks requires a restart")
    host.refused("vm", "set", "web", "--disk", "/srv/b.img,bus=sata", says="changing disks requires a restart")
    path = write(c, "\0" * 4096, "b.img")
    host.ok("vm", "pause", "web")  # so that it is not hot-plugged
    now = host.ok("vm", "set", "web", "--disk", path)
    need(now["epoch"] == vm["epoch"] and "waiting to be attached or detached" in now["reason"], f"{now}")
    place = now["spec"]["disks"][1]["place"]

    def command_line():
        is_now = host.vm("web")
        owner = next(h for h in c.hosts if h.name == is_now["host"])
        folder = next(f for f in owner.vmms() if f.endswith(f".{is_now['epoch']}"))
        with open(f"/proc/{owner.vmm_status(folder)['pid']}/cmdline", encoding="ascii") as file:
            return file.read().split("\0")

    def move(target):
        """Again when the hosts were too busy for each other."""
        until(f"web is on {target}", lambda: host.vm("web")["host"] == target or host.ok("vm", "migrate", "web", "--to", target) and False)

    need(path not in " ".join(command_line()), "its VMM was changed")
    first, second = [h.name for h in c.hosts if h.name != vm["host"]][:2]
    move(first)
    words = command_line()
    need(words[words.index("--new-places") + 1] == place, f"{words}")
    until("nothing is waited for", lambda: host.vm("web")["reason"] == "")
    host.ok("vm", "resume", "web")
    move(second)
    words = command_line()
    need("--new-places" not in words and any(word.startswith(path) for word in words), f"{words}")
    now = host.ok("vm", "set", "web", "--no-disk", path)
    need(len(now["spec"]["disks"]) == 1, f"{now}")
    until("it has gone", lambda: host.vm("web")["reason"] == "")
    move(first)
    need("--leaving-places" not in command_line(), "it is still to go")
    need(path not in " ".join(command_line()), "the disk is still there")


def case_a_disk_comes_and_goes_at_once(c):
    """A VM that runs gets a disk that its host can open without a migration, and loses it so."""
    host = with_fakes(c)
    vm = host.ok("vm", "create", "web", *WEB)
    path = os.path.join(c.work, "more.img")
    host.refused("vm", "set", "web", "--disk", path, says=path)
    other = os.path.join(c.work, "other.img")
    with open(other, "wb") as file:
        file.truncate(1 << 20)
    host.ok("vm", "set", "web", "--disk", other)
    now = until("it has come", lambda: (lambda now: now if now["reason"] == "" else None)(host.vm("web")))
    need(now["epoch"] == vm["epoch"] and [disk["path"] for disk in now["spec"]["disks"]] == [other], f"{now}")
    owner = next(h for h in c.hosts if h.name == now["host"])
    place = now["spec"]["disks"][0]["place"]
    need(place in owner.vmm_status(owner.vmms()[0])["places"], "its VMM does not have it")
    host.ok("vm", "set", "web", "--no-disk", other)
    until("it has gone", lambda: place not in owner.vmm_status(owner.vmms()[0])["places"])
    until("the cluster knows", lambda: host.vm("web")["reason"] == "")


def case_cloud_image_gets_its_seed(c):
    """A disk and a key are enough; the VM keeps its instance-id, whatever else changes."""
    host = with_fakes(c)
    subprocess.run(["ip", "link", "add", "br0", "type", "bridge"], check=True)
    key = write(c, "ssh-ed25519 AAAAC3Nza anna@office\n", "id.pub")
    write(c, "-----BEGIN OPENSSH PRIVATE KEY-----\n", "id")
    vm = host.ok("vm", "create", "web", "--disk", "/srv/debian.qcow2", "--ssh-key", key[:-4], "--user", "anna", "--net", "bridge=br0")
    spec = vm["spec"]
    need((spec["memory"], spec["firmware"], spec["ssh_keys"]) == ("1G", "bios", "ssh-ed25519 AAAAC3Nza anna@office"), f"{spec}")
    owner = [h for h in c.hosts if h.name == vm["host"]][0]
    with open(os.path.join(owner.vmms()[0], "seed.img"), "rb") as file:
        seed = file.read()
    need(f'instance-id: "{spec["instance_id"]}"'.encode() in seed and b'user: "anna"' in seed, "the seed does not say it")
    after = host.ok("vm", "set", "web", "--memory", "2G", "--user", "bob", "--restart")["spec"]
    need((after["instance_id"], after["user"]) == (spec["instance_id"], "bob"), f"{after}")
    host.refused("vm", "create", "x", "--disk", "/srv/x.img", "--user", "a b: c", says="user 'a b: c'")
    other = write(c, "ssh-ed25519 AAAAC3Nzb bob@office\n", "bob.pub")
    keys = host.ok("vm", "set", "web", "--ssh-key", other, "--ssh-key", key, "--restart")["spec"]["ssh_keys"]
    need(keys.splitlines() == ["ssh-ed25519 AAAAC3Nzb bob@office", "ssh-ed25519 AAAAC3Nza anna@office"], f"both keys were given: {keys}")


def case_a_lost_hosts_vms_have_addresses(c):
    """Other hosts tell what address a VM had, while its own host is silent."""
    host = with_fakes(c)
    host.ok("vm", "create", "web", *WEB, "--no-ha", "--hosts", c.hosts[1].name)
    until("its host tells it", lambda: host.vm("web")["addresses"] == ["10.0.0.57"])
    time.sleep(20)  # it is told seldom
    c.hosts[1].kill()
    vm = until("its host counts as silent", lambda: (lambda vm: vm if vm["state"] == "unknown" else None)(host.vm("web")))
    need(vm["addresses"] == ["10.0.0.57"], f"{vm['addresses']}")
    need("10.0.0.57" in host.drover("vm", "list").stdout, "the list does not have it")
    c.hosts[1].start("--vmm-path", FAKE)
    c.whole()


def case_certificates_of_2023(c):
    """Nobody gets new certificates for Secure Boot before he has heard of BitLocker, and all can be taken back."""
    host = with_fakes(c)
    uefi = ("--memory", "64M", "--firmware", "uefi", "--no-start", "--disk", "/srv/a.img")
    host.ok("vm", "create", "dc1", *uefi, "--secure-boot", "--tpm")
    host.refused("vm", "certificates", "dc1", says="manage-bde -protectors -disable C:")
    need(host.vm("dc1")["spec"].get("secure_boot_keys", "") == "", "it was changed all the same")
    host.refused("vm", "certificates", "dc1", "--undo", says="nothing to undo")  # it would lose those that it was made with
    need(host.ok("vm", "certificates", "dc1", "--suspended")["spec"]["secure_boot_keys"] == "2023", "they are not wanted")
    need(host.ok("vm", "certificates", "dc1", "--undo")["spec"]["secure_boot_keys"] == "2011", "they are not taken back")
    host.ok("vm", "create", "old", *uefi[:-1], "/srv/b.img")
    host.refused("vm", "certificates", "old", says="does not use Secure Boot")


CASES = [case_what_a_vm_is_for, case_correction_of_a_failed_vm, case_several_vms_in_a_file, case_apply_tells_what_it_removes,
         case_parts_of_a_description_change, case_new_devices_come_with_a_migration,
         case_a_disk_comes_and_goes_at_once, case_cloud_image_gets_its_seed, case_a_lost_hosts_vms_have_addresses,
         case_certificates_of_2023]
