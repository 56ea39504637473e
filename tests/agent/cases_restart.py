# SPDX-License-Identifier: Apache-2.0
"""A restart never costs a VM its place, and its command reports what became of the change."""
import os
import signal
import subprocess
from functools import partial
from pathlib import Path

from loopback import BUILD, Cluster, Host, need, until


def unequal_hosts(c: Cluster) -> Host:
    """n1 has 1 GiB for fake VMs, and the others half of that."""
    total_mib = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE") >> 20
    for host, mib in zip(c.hosts, (1024, 512, 512), strict=True):
        host.stop()
        host.start("--vmm-path", os.path.join(BUILD, "tests/agent/fake_vm"), "--memory-reserve", f"{total_mib - mib}M")
    c.whole()
    return c.hosts[0]


def create(one: Host, name: str, memory: str, stops_ms: int = 5) -> None:
    one.ok("vm", "create", name, "--memory", memory, "--kernel", "/fake", "--cmdline", f"moves=50 stops={stops_ms}", "--hosts", "n1")
    one.ok("vm", "set", name, "--hosts", "")


def place(one: Host, name: str, after_epoch: int = 0) -> str:
    """Its host, if it runs."""
    vm = one.vm(name)
    return str(vm["host"]) if vm["state"] == "running" and vm["epoch"] > after_epoch else ""


def case_a_restart_reports_what_became_of_its_change(c: Cluster) -> None:
    one = unequal_hosts(c)
    create(one, "web", "64M", stops_ms=600000)
    for verb, memory, status in (("reset", "128M", 0), ("kill", "256M", 1)):
        with one.popen("vm", "set", "web", "--memory", memory, "--restart") as change:
            until("the guest shuts down", lambda: one.vm("web")["state"] == "stopping")
            one.ok("vm", verb, "web")
            need(change.wait(60) == status and one.vm("web")["spec"]["memory"] == "128M", f"{verb}: {change.returncode} {one.vm('web')}")

    create(one, "db", "64M")
    before = one.vm("db")["spec"]
    one.refused("vm", "set", "db", "--cmdline", "fails", "--cpus", "2", "--restart", says="not to start")
    need(until("db runs", lambda: place(one, "db")) == "n1" and one.vm("db")["spec"] == before, f"{one.vm('db')}")

    one.ok("vm", "set", "db", "--disk", "/srv/secret.img", "--restart")
    one.refused("vm", "set", "db", "--cmdline", "fails", "--no-disk", "/srv/secret.img", "--restart", says="not to start")
    need(not one.vm("db")["spec"]["disks"], "the detached disk is back")
    one.ok("vm", "set", "db", "--cmdline", "stops=5", "--restart")


def case_a_restart_keeps_its_place(c: Cluster) -> None:
    one = unequal_hosts(c)
    create(one, "db", "768M")
    create(one, "web", "64M")
    one.ok("vm", "create", "rival", "--memory", "700M", "--kernel", "/fake", "--ha-priority", "1", "--no-wait")
    need(one.ok("vm", "reboot", "db")["host"] == "n1" and not place(one, "rival"), "the waiting VM has taken the place")
    for old, new in (("db", "sql"), ("sql", "db")):
        one.ok("vm", "rename", old, new, "--restart")
        need(until("it runs", partial(place, one, new)) == "n1" and not place(one, "rival"), "the rename has cost the place")
    one.ok("vm", "kill", "rival")

    one.drover("node", "maintenance", "n1", "--timeout", "1")
    away = until("web has left", lambda: place(one, "web").replace("n1", ""))
    need(one.ok("vm", "reboot", "web")["host"] == away, "web has changed hosts")
    epoch = one.ok("vm", "reboot", "db")["epoch"]
    until("only db's VMM is left", lambda: len(one.vmms()) == 1)
    os.kill(one.vmm_status(one.vmms()[0])["pid"], signal.SIGKILL)
    until("db runs again after its crash", lambda: place(one, "db", epoch) == "n1")
    need(one.ok("task", "list", "--kind", "drain")["tasks"][0]["ended_unix_ms"] is None, "the drain has ended")
    one.ok("node", "undrain", "n1")
    until("web returns", lambda: place(one, "web") == "n1")

    one.ok("vm", "kill", "db")
    one.ok("vm", "set", "web", "--next-memory", "768M")
    one.drover("node", "shutdown", "--move", "0")
    two = c.hosts[1]
    until("web runs on another host", lambda: place(two, "web") in ("n2", "n3"))
    spec = two.vm("web")["spec"]
    need((spec["memory"], spec["next_memory"]) == ("64M", "768M") and "vm.reverted" in two.drover("events", "--vm", "web").stdout, f"{spec}")


def case_a_restart_checks_its_files_first(c: Cluster) -> None:
    one = unequal_hosts(c)
    folder = Path(c.work, "checked")
    folder.mkdir()
    disk, disc, kernel, typo = (str(folder / name) for name in ("a.img", "a.iso", "vmlinuz", "typo.img"))
    for path in (disk, disc, kernel):
        Path(path).write_bytes(bytes(4096))
    one.ok("vm", "create", "web", "--memory", "64M", "--kernel", kernel, "--disk", disk, "--cdrom", disc, "--no-ha")
    before = one.vm("web")
    for change in (("--no-disk", disk, "--disk", typo), ("--eject", disc, "--cdrom", typo)):
        one.refused("vm", "set", "web", *change, says=typo)
        one.refused("vm", "set", "web", *change, "--restart", says=typo)
    one.refused("vm", "set", "web", "--initrd", f"{folder}/.", "--restart", says=str(folder))
    for path in (disk, kernel):
        os.rename(path, typo)
        for command in (("reboot", "web"), ("reset", "web"), ("rename", "web", "shop", "--restart")):
            one.refused("vm", *command, says=path)
        os.rename(typo, path)
    need(all(one.vm("web")[field] == before[field] for field in ("spec", "epoch", "state")), f"{one.vm('web')}")
    os.unlink(disc)
    one.ok("vm", "reboot", "web")


def case_a_restart_counts_on_no_host_that_does_not_answer(c: Cluster) -> None:
    one, slow = unequal_hosts(c), c.hosts[2]
    vmm, kernel = Path(c.work, "slow-vmm"), Path(c.work, "slow", "checked", "vmlinuz")
    kernel.parent.mkdir(parents=True)
    vmm.write_text(f'#!/bin/sh\n[ "$1" != check-files ] || exec sleep 60\nexec {BUILD}/tests/agent/fake_vm "$@"\n', encoding="utf-8")
    vmm.chmod(0o755)
    slow.stop()
    slow.start("--vmm-path", str(vmm))
    c.whole()
    kernel.write_bytes(bytes(4096))
    one.ok("vm", "create", "web", "--memory", "64M", "--kernel", str(kernel), "--no-ha", "--hosts", "n1")
    one.ok("vm", "set", "web", "--hosts", "")
    kernel.unlink()
    one.refused("vm", "reboot", "web", says=str(kernel))


def case_a_restart_follows_the_latest_stop_timeout(c: Cluster) -> None:
    one = unequal_hosts(c)
    create(one, "web", "64M", stops_ms=600000)
    done = one.drover("vm", "set", "web", "--stop-timeout", "1", "--memory", "96M", "--restart")
    need(done.returncode == 0 and "powered off" in done.stderr, f"{done}")
    task = one.ok("vm", "set", "web", "--stop-timeout", "600", "--memory", "128M", "--restart", "--no-wait")["task"]
    shown = one.ok("task", "show", task)
    need(shown["deadline_unix_ms"] - shown["started_unix_ms"] == 600000, f"{shown}")
    one.refused("vm", "cancel", "web", says=task)
    need(task in one.drover("vm", "show", "web").stdout, "vm show does not name the task")
    one.refused("vm", "set", "web", "--description", "shop", says="drover task")
    one.ok("vm", "set", "web", "--stop-timeout", "2")
    one.ok("task", "wait", task)
    spec = one.vm("web")["spec"]
    need((spec["memory"], spec["stop_timeout"]) == ("128M", 2), f"{spec}")


def case_an_interrupted_restart_names_its_task(c: Cluster) -> None:
    one = unequal_hosts(c)
    create(one, "web", "64M", stops_ms=600000)
    signal.signal(signal.SIGINT, signal.default_int_handler)  # clients must not inherit that it is ignored
    for verb in ("reboot", "shutdown"):
        with subprocess.Popen([os.path.join(BUILD, "drover"), "--socket", one.socket, "vm", verb, "web"], stderr=subprocess.PIPE) as client:
            until("the client waits", partial(catches_interrupt, client.pid))
            client.send_signal(signal.SIGINT)
            said = str(client.communicate(timeout=60))
        need(client.returncode == -signal.SIGINT and f"task cancel {one.vm('web')['task']}" in said, said)


def catches_interrupt(pid: int) -> bool:
    mask = Path(f"/proc/{pid}/status").read_text(encoding="ascii").split("SigCgt:")[1].split()[0]
    return bool(int(mask, 16) >> (signal.SIGINT - 1) & 1)


def case_a_name_and_limits_change_without_a_restart(c: Cluster) -> None:
    """Like a VMM of an older release, the fake cannot change its limits. A migration's target compares the cloud-init disk."""
    one = unequal_hosts(c)
    one.ok("vm", "create", "web", "--memory", "64M", "--kernel", "/fake", "--disk", "/srv/web.img", "--user", "anna", "--net", "none", "--hosts", "n1")

    def seed() -> bytes:
        vm = one.vm("shop")
        return next(Path(c.work).glob(f"**/vms/{vm['id']}.{vm['epoch']}/seed.img")).read_bytes()
    need(one.ok("vm", "rename", "web", "shop")["epoch"] == 1, "it was restarted")
    booted = seed()
    for option, pending in (("bandwidth=1M", ["disk"]), ("bandwidth=0", []), ("iops=20", ["disk"])):
        vm = one.ok("vm", "set", "shop", "--hosts", "", "--disk", f"/srv/web.img,{option}")
        need((vm["epoch"], vm["pending_limits"]) == (1, pending), f"{option}: {vm}")
    need("pending restart" in one.drover("vm", "show", "shop").stdout, "vm show hides it")
    one.ok("vm", "migrate", "shop", "n3")
    need(one.vm("shop")["pending_limits"] == [] and seed() == booted, f"{one.vm('shop')}")
    one.ok("vm", "rename", "shop", "store", "--restart")
    need(place(one, "store") == "n3", "the restart has moved it")
    one.ok("vm", "rename", "store", "shop")
    need(b'local-hostname: "store"' in seed(), "the guest does not get the name that it started with")


CASES = [case_a_name_and_limits_change_without_a_restart,
         case_a_restart_reports_what_became_of_its_change, case_a_restart_keeps_its_place, case_a_restart_checks_its_files_first,
         case_a_restart_counts_on_no_host_that_does_not_answer,
         case_a_restart_follows_the_latest_stop_timeout, case_an_interrupted_restart_names_its_task]
