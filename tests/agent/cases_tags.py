# SPDX-License-Identifier: Apache-2.0
"""Tags, several VMs at once, and changes that wait for the next start, by the command line."""
import json

from cases_history import events
from cases_rights import create, fakes, heard
from loopback import need, until


def changes(c, name):
    heard(c)
    return [event["text"].partition("was changed: ")[2] for event in events(c.hosts[0], "--vm", name, "--text", "vm.changed")]


def case_tags_come_and_go_one_by_one(c):
    """Others stay, however they are typed, and the events say which."""
    one, _ = c.leader()
    create(one, "web", "--tags", "Shop; office", "--tags", "shop,linux", "--no-start")
    for options, tags in ((("--add-tag", "Backup", "--add-tag", "shop"), "shop,office,linux,backup"), (("--no-tag", "office, SHOP,sho"), "linux,backup"),
                          (("--tags", "a", "--tags", "b", "--description", "hush"), "a,b"), (("--tags", ""), "")):
        need(one.ok("vm", "set", "web", *options)["spec"].get("tags", "") == tags, f"{options}: {one.vm('web')['spec']}")
    for tag in ("rke_master", "x" * 64, "x" * 300):
        one.refused("vm", "set", "web", "--add-tag", tag, says="lowercase letters")
    one.refused("vm", "list", "--tag", "a", "--tag", "b", says="--tag takes one value")
    said = changes(c, "web")
    need(said[2:] == ["description; tags from linux,backup to a,b", "tags from a,b to none"], f"{said}")


def case_tags_or_names_start_and_stop_several_vms(c):
    """One that can't start holds up no other. A name that there is not keeps all as they are."""
    fakes(c)
    one, _ = c.leader()
    for name, tags in (("db", "shop"), ("mail", ""), ("web", "shop")):
        create(one, name, "--tags", tags)

    def running():
        return [vm["name"] for vm in one.ok("vm", "list")["vms"] if vm["state"] == "running"]
    one.refused("vm", "stop", "db", "wbe", says="VM wbe does not exist")
    one.refused("vm", "stop", "--tag", "shpo", says="no VM has the tag")
    one.refused("vm", "stop", "--tag", "shop", "mail", says="or --tag")
    need(running() == ["db", "mail", "web"], f"{running()}")
    need([vm["state"] for vm in one.ok("vm", "stop", "--tag", "Shop")["vms"]] == ["stopped"] * 2 and running() == ["mail"], f"{running()}")
    need(one.drover("vm", "start", "Web", "db", "mail").stdout.count(" running ") == 3, f"{running()}")
    one.ok("vm", "stop", "db", "web")
    one.ok("vm", "set", "db", "--memory", "15T")
    done = one.drover("--json", "vm", "start", "--tag", "shop")
    need(done.returncode == 1 and "1 of 2 VMs did not start" in done.stderr and "db" in done.stderr, done.stderr)
    need(json.loads(done.stdout)["vms"][1]["state"] == "running", done.stdout)


def case_next_start_is_shown_and_gives_way(c):
    """What waits for the next start is seen, fits a host, and does not replace what somebody sets later."""
    fakes(c)
    one, _ = c.leader()
    create(one, "db")
    one.refused("vm", "set", "db", "--memory", "64M", says="--next-memory")
    one.refused("vm", "set", "db", "--next-memory", "15T", says="no host has 15 TiB")
    said = one.drover("vm", "set", "db", "--next-memory", "128M", "--next-cpus", "2").stdout
    need("32M, at next start 128M" in said and "1, at next start 2" in said, said)
    spec = one.ok("vm", "set", "db", "--memory", "96M", "--restart")["spec"]
    need((spec["memory"], spec["cpus"]) == ("96M", 2), f"{spec}")
    one.ok("vm", "set", "db", "--next-cpus", "3")
    need(one.ok("vm", "set", "db", "--cpus", "1", "--restart")["spec"]["cpus"] == 1, "what waited has replaced the new number")
    said = changes(c, "db")
    need(said[0] == "next_memory from none to 128 MiB; next_cpus from none to 2" and said[1].startswith("memory from 32 MiB to 96 MiB; cpus from 1 to 2"), f"{said}")
    one.ok("vm", "set", "db", "--next-memory", "48M")
    need(one.ok("vm", "restart", "db")["spec"]["memory"] == "48M" and changes(c, "db")[-1].startswith("memory from 96 MiB to 48 MiB"), "no event")


def case_boot_order_waits_for_the_next_start(c):
    """A VM that runs keeps its order, also when it migrates, and keeps the time of its start. The new order replaces all of the old one."""
    fakes(c)
    one, _ = c.leader()
    one.ok("vm", "create", "web", "--memory", "32M", "--firmware", "bios", "--screen", "off", "--net", "none", "--disk", "/srv/a.img,boot=1", "--disk", "/srv/b.img",
           "--cdrom", "/srv/c.iso")

    def orders():
        return [[disk[field] for disk in one.vm("web")["spec"]["disks"]] for field in ("boot", "next_boot")]
    started = until("it has started", lambda: one.vm("web")["started_unix_ms"])
    one.refused("vm", "set", "web", "--disk", "/srv/b.img,boot=2", says="next-boot=N")
    one.refused("vm", "set", "web", "--disk", "/srv/b.img,next-boot=17", says="16")
    said = one.drover("vm", "set", "web", "--cdrom", "/srv/c.iso,next-boot=1", "--disk", "/srv/b.img,next-boot=2").stdout
    need("c.iso, boot order at next start 1" in said and one.vm("web")["epoch"] == 1, said)
    need(one.ok("vm", "migrate", "web") and orders() == [[1, 0, 0], [0, 2, 1]] and one.vm("web")["started_unix_ms"] == started, f"{one.vm('web')}")
    need(one.ok("vm", "stop", "web")["started_unix_ms"] is None and orders() == [[0, 2, 1], [0, 0, 0]], f"{one.vm('web')}")
    need(changes(c, "web") == ["boot order from its next start", "boot order"], f"{changes(c, 'web')}")
    need(one.ok("vm", "start", "web")["started_unix_ms"] > started, "it is up since its first start")
    one.ok("vm", "set", "web", "--disk", "/srv/b.img,next-boot=1")
    one.ok("vm", "set", "web", "--disk", "/srv/a.img,boot=3", "--restart")
    need(orders() == [[3, 2, 1], [0, 0, 0]], f"what waited has replaced the new order: {orders()}")


CASES = [case_tags_come_and_go_one_by_one, case_tags_or_names_start_and_stop_several_vms, case_next_start_is_shown_and_gives_way,
         case_boot_order_waits_for_the_next_start]
