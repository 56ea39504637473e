# SPDX-License-Identifier: Apache-2.0
"""All hosts are updated, one after the other. What apt and systemd would do is a small program of this test's beside the VMM's; each host's
boot id is changed as a reboot would."""
from __future__ import annotations

import json
import os
import signal
import subprocess
import tempfile
import time
import uuid
from typing import TYPE_CHECKING

from cases_reboot import FAKE, create, end, events, last_event
from loopback import LEASE_MS, ArmedKeeper, need, until

if TYPE_CHECKING:
    from loopback import Cluster, Host

BOOT_ID = "/proc/sys/kernel/random/boot_id"
# Notes who asked, which is the host's API socket's folder by droverd's own arguments, and does as `answers` says.
PROGRAM = """#!/bin/sh
name=$(tr '\\0' '\\n' < /proc/$PPID/cmdline | sed -n '/^--name$/{n;p}')
[ "$1" != settle ] || { : > "%(work)s/settled-$name"; exit 0; }
[ "$1" != pending ] || { cat "%(work)s/pending-$name" 2>/dev/null; exit 0; }
echo "$name $1 $2" >> %(work)s/asked
cat "%(work)s/$1" 2>/dev/null
[ "$1" != reboot ] || : > "%(work)s/reboots-$name"
[ "$1" != reset ] || : > "%(work)s/resets-$name"
[ -z "${3:-}" ] || echo "$name $1 $3" >> %(work)s/chosen
[ ! -e "%(work)s/fails-$name-$1" ] || { echo "package foo could not be installed" >&2; exit 1; }
"""


class World:
    """Hosts whose drover-update is the test's."""

    def __init__(self, c: Cluster, folder: str) -> None:
        self.c, self.folder = c, folder
        self.vmm = os.path.join(folder, "fake_vm")
        os.symlink(FAKE, self.vmm)
        self.write("drover-update", PROGRAM % {"work": folder})
        os.chmod(os.path.join(folder, "drover-update"), 0o755)
        self.write("look", "package bash 5.2-3\npackage linux-image-7 7.1-1\nreboot linux-image-7 needs it\n")
        self.write("install", "reboot kernel 7 is installed, but 6 is running\n")
        for host in c.hosts:
            host.stop()
        for host in c.hosts:
            host.start("--vmm-path", self.vmm)
        c.whole()

    def write(self, name: str, text: str) -> None:
        with open(os.path.join(self.folder, name), "w", encoding="utf-8") as file:
            file.write(text)

    def asked(self) -> list[str]:
        with open(os.path.join(self.folder, "asked"), encoding="utf-8") as file:
            return [line.rsplit(" ", 1)[0] for line in file.read().splitlines()]

    def chosen(self) -> list[str]:
        """ "install --security", since the last call."""
        with open(os.path.join(self.folder, "chosen"), "a+", encoding="utf-8") as file:
            file.seek(0)
            lines = file.read().splitlines()
            file.truncate(0)
        return sorted(line.split(" ", 1)[1] for line in lines)

    def reboot(self, host: Host) -> None:
        """It is told to reboot, and does."""
        until(f"{host.name} is to reboot", lambda: os.path.exists(os.path.join(self.folder, f"reboots-{host.name}")), 60)
        away = [h.name for h in self.c.hosts if h.process.poll() is not None]
        need(not away, f"{host.name} reboots while {away} is away")
        host.stop()
        self.boot(host)

    def boot(self, host: Host) -> None:
        self.write("boot_id", str(uuid.uuid4()) + "\n")
        subprocess.run(["mount", "--bind", os.path.join(self.folder, "boot_id"), BOOT_ID], check=True)
        try:
            host.start("--vmm-path", self.vmm)
        finally:
            subprocess.run(["umount", BOOT_ID], check=True)


def state(c: Cluster) -> dict:
    return json.loads(c.hosts[0].drover("--json", "cluster", "update", "--status").stdout)  # of one that was ended, too


def says(host: Host, words: str, *parts: str) -> str:
    """That command prints all these."""
    done = host.drover(*words.split())
    said = done.stdout + done.stderr
    need(all(part in said for part in parts), f"drover {words}: not all of {parts}: {said}")
    return said


def case_all_hosts_are_updated(c: Cluster) -> str:
    """One host after the other, the leader last; the VM moves away before each, and comes back. droverd restarts in the middle."""
    with tempfile.TemporaryDirectory() as folder:
        world = World(c, folder)
        leader, others = c.leader()
        try:
            create(c, "web", others[0])
            looked = leader.drover("cluster", "update", "--dry-run")
            need(looked.returncode == 0 and "linux-image-7 7.1-1" in looked.stdout, f"{looked.stdout} {looked.stderr}")
            need(f", {leader.name}; VMs migrate off each host" in looked.stdout and "drill" not in looked.stdout, looked.stdout)  # no watchdogs
            after = last_event(leader)
            leader.ok("cluster", "update")
            leader.refused("cluster", "update", says="already")
            order = []
            while len(order) < 3:
                left = [h for h in c.hosts if h not in order]
                host = until("the next one reboots", lambda: next((h for h in left if os.path.exists(os.path.join(folder, f"reboots-{h.name}"))), None), 90)
                need(not any(vm["host"] == host.name for vm in host.ok("vm", "list")["vms"]), f"{host.name} still has the VM")
                says(host, "cluster status", f"update    a rolling update is running, {len(order)} of 3 hosts done")
                world.reboot(host)
                order.append(host)
            until("all are updated", lambda: state(c)["state"] == "done", 90)
            need(order[-1] is leader, f"{[h.name for h in order]}, and {leader.name} led")
            need(sorted(world.asked()[3:]) == sorted(f"{h.name} {verb}" for h in c.hosts for verb in ("look", "install", "reboot", "back")),
                 f"something was done twice, or not: {world.asked()}")
            until("the VM is at home", lambda: leader.vm("web")["host"] == others[0].name and leader.vm("web")["state"] == "running")
            kinds = [e["kind"] for e in events(leader, after)]
            need("update.done" in kinds and "host.dead" not in kinds, f"{kinds}")
            return " ".join(h.name for h in order)
        finally:
            end(c, "web")


PENDING = "checked 1790000000\ncount 25\nsecurity 3\nreboot kernel 7 is installed\npackage bash 5.2-3\npackage libssl3 3.0-1\n"


def case_pending_updates_are_shown(c: Cluster) -> None:
    """Each host reports its own after a check, and every host shows them. A failed check does not read as up to date."""
    with tempfile.TemporaryDirectory() as folder:
        world = World(c, folder)
        one = c.hosts[0]
        world.write("pending-n1", PENDING)
        world.write("pending-n2", "checked 1790000000\ncount 0\nsecurity 0\n")
        world.write("pending-n3", "problem apt cannot read \x1b[2J the package lists\ncount 0\n")
        says(one, "cluster update --finish", "Nothing to finish")
        says(one, "cluster update --dry-run")
        until("all have reported", lambda: all(node["updates"] for node in c.hosts[2].ok("node", "list")["nodes"]))
        need(one.ok("node", "show", "n1")["updates"] == {
            "checked_unix_ms": 1790000000000, "package_count": 25, "security_count": 3, "packages": ["bash 5.2-3", "libssl3 3.0-1"],
            "reboot": "kernel 7 is installed", "problem": ""}, f"{one.ok('node', 'show', 'n1')}")
        says(one, "node list", "UPDATES", "25 (3 security), reboot", "check failed")
        says(one, "node show n2", "updates   none; checked 2026-09-2")
        need("\x1b" not in says(one, "node show n3", "the last check failed: apt cannot read"), "apt steers the terminal")
        world.write("pending-n1", "checked 1790000100\ncount 0\n")
        world.write("pending-n2", "checked 1700000000\ncount 0\n")
        world.write("pending-n3", "problem apt cannot read the package lists\ncount 3\n")
        says(one, "cluster update --dry-run")
        until("the next check counts", lambda: one.ok("node", "show", "n1")["updates"]["package_count"] == 0)
        until("an old count is marked", lambda: "3, check failed" in one.drover("node", "list").stdout)
        until("n2 has reported", lambda: one.ok("node", "show", "n2")["updates"]["checked_unix_ms"] == 1700000000000)
        world.write("pending-n2", "problem the mirror is gone\n")
        need(not state(c)["trouble"], f"{state(c)}")
        one.ok("node", "maintenance", "n3")
        says(one, "cluster update --dry-run", "blocked: host 'n3'")
        one.ok("node", "undrain", "n3")

        def failing() -> list[str]:
            return [alert["node"] for alert in one.status()["alerts"] if alert["kind"] == "update_checks_failing"]
        until("only the host whose checks once worked raises an alert", lambda: failing() == ["n2"])
        world.write("pending-n2", "count 0\n")
        says(one, "cluster update --dry-run")
        until("the alert ends", lambda: not failing())


def case_what_is_kept_back_is_not_up_to_date(c: Cluster) -> str:
    """The last word of the update, which is mailed, names it."""
    with tempfile.TemporaryDirectory() as folder:
        world = World(c, folder)
        leader, _ = c.leader()
        world.write("look", "note not updated, because they are held or would remove other packages: openssl\n")
        leader.ok("cluster", "update")
        told = until("it is over", lambda: [event["text"] for event in events(leader) if event["kind"] == "update.done"], 60)
        need("up to date" not in told[0] and told[0].endswith(": openssl"), told[0])
        status = leader.drover("cluster", "update", "--status").stdout
        need("up to date, except for the packages above" in status, status)
    return ""


def case_an_update_stops_at_what_is_wrong(c: Cluster) -> str:
    """What one host can't install ends it in one sentence; the others stay as they are."""
    with tempfile.TemporaryDirectory() as folder:
        world = World(c, folder)
        leader, others = c.leader()
        try:
            for host in c.hosts:
                world.write(f"fails-{host.name}-install", "")
            leader.ok("cluster", "update", "--security")
            until("it has stopped", lambda: state_of(leader) == "stopped", 60)
            said = leader.drover("cluster", "update", "--status")
            need(said.returncode == 1 and "package foo could not be installed" in said.stdout, f"{said.returncode}: {said.stdout}")
            need(sum("install" in line for line in world.asked()) == 1, f"another one was touched: {world.asked()}")
            need(not any(leader.ok("node", "show", h.name)["draining"] for h in others), "the host is still empty")
            return next(line for line in said.stdout.splitlines() if line.startswith("stopped: "))
        finally:
            end(c)


def case_an_update_goes_on_as_it_was_begun(c: Cluster) -> str:
    """All that tells of the stop names the command. Whoever types less gets no more than before, also after a dry run."""
    command = "drover cluster update --security --stop-vms --no-drill"
    with tempfile.TemporaryDirectory() as folder:
        world = World(c, folder)
        leader, others = c.leader()
        world.write("install", "")
        world.write(f"fails-{leader.name}-install", "")
        need("update" not in (status := leader.drover("cluster", "status").stdout), f"there was none yet: {status}")
        says(leader, command.split(" ", 1)[1], "has started", f"plan: {command}\n")
        until("it has stopped", lambda: state(c)["state"] == "stopped", 90)
        says(leader, "cluster update --status", f"to resume: {command}\n", "stopped at: 2")
        says(others[0], "cluster status", f"warning   the rolling update has stopped: host '{leader.name}'", f"resume with '{command}'")
        need(any(command in event["text"] for event in events(leader) if event["kind"] == "update.left"), "no mail names it")
        says(leader, "cluster update --dry-run", "inherits --security --no-drill", "plan: drover cluster update --security --no-drill\n")
        says(leader, "cluster update --dry-run --anew", "plan: drover cluster update\n")
        says(leader, "cluster update --status", "the last update stopped", "package foo", f"to resume: {command}\n")
        os.unlink(os.path.join(folder, f"fails-{leader.name}-install"))
        world.chosen()
        said = says(leader, "cluster update", "inherits --security --no-drill", "Repeat --stop-vms")
        done = until("it is done", lambda: (now := state(c))["state"] == "done" and now, 90)
        need(done["no_drill"] and not done["stop_vms"] and done["left"] is None, f"{done}")
        need((chosen := world.chosen()) == ["install --security"] * 3 + ["look --security"] * 3, f"{chosen}")
        need((status := leader.status())["update"] is None and "update" not in str(status["warnings"]), f"the status still tells of it: {status}")
        says(leader, "cluster update --dry-run", "plan: drover cluster update\n")
        return said.splitlines()[-1]


def case_what_holds_an_update_up_is_told(c: Cluster) -> None:
    """A migration that fails; a host that can't look."""
    with tempfile.TemporaryDirectory() as folder:
        world = World(c, folder)
        leader, others = c.leader()
        try:
            create(c, "web", others[0], cmdline="moves=never")
            leader.ok("cluster", "update")
            until("it is on its way", lambda: leader.vm("web")["state"] == "migrating", 90)
            leader.drover("vm", "cancel", "web")
            until("it is told", lambda: "blocked: VM 'web' was not migrated" in leader.drover("cluster", "update", "--status").stdout)
            says(leader, "cluster status", "warning   the rolling update is blocked: VM 'web' was not migrated")
            says(leader, "cluster update --cancel", "The update was cancelled", "to resume: drover cluster update\n")
            says(leader, "cluster status", "update    the last update was cancelled on ")
            world.write(f"fails-{leader.name}-look", "")
            said = says(leader, "cluster update --dry-run", "stopped: ")
            need([leader.name, "unknown", "-", "-"] in [line.split() for line in said.splitlines()], said)
        finally:
            end(c, "web")


def case_updates_by_the_clock(c: Cluster) -> str:
    """Times as people write them; the options and the next date are shown."""
    one = c.hosts[0]
    for words, every in (("Saturday at 2", "saturday 02:00"), ("saturdays 02:00", "saturday 02:00"), ("sat 2am", "saturday 02:00"),
                         ("Sunday 2.30", "sunday 02:30"), ("daily 12 am", "day 00:00"), ("day 8:05pm", "day 20:05"), ("mon 12pm", "monday 12:00")):
        need((times := one.ok("cluster", "update", "--every", words)["times"])["every"] == every, f"{words}: {times}")
    for words in ("daily", "2am", "saturday 13pm", "saturday 0am", "saturday 24:00", "saturday 2:60", "saturday 2:", "saturday 200", "s 2", "satu 2", "sat -1"):
        one.refused("cluster", "update", "--every", words, says="saturday 02:00")
    day = time.localtime(time.time() + 3 * 86400)
    line = time.strftime("every %A 14:00, ", day).lower() + time.strftime("as 'drover cluster update --security'; next on %a %Y-%m-%d 14:00 ", day)
    said = says(one, time.strftime("cluster update --security --every %A 14:00", day), line)
    for words in ("cluster update --status", "cluster status"):
        says(c.hosts[1], words, line)
    one.refused("cluster", "update", "--cancel", says="--every never")
    for word in ("off", "none", "never"):
        one.ok("cluster", "update", "--every", "daily 2")
        need(one.ok("cluster", "update", "--every", word)["times"] is None, word)
    return said.strip()


def case_a_host_settles_though_its_update_was_ended(c: Cluster) -> str:
    """Somebody ends the update while a host reboots: that one is a member again, and keeps its new kernel. Its VM waits for that."""
    with tempfile.TemporaryDirectory() as folder:
        world = World(c, folder)
        leader, others = c.leader()
        try:
            host = others[0]
            create(c, "web", host)
            leader.ok("cluster", "update")
            until("it reboots", lambda: os.path.exists(os.path.join(folder, f"reboots-{host.name}")), 90)
            says(leader, "cluster update --cancel", f"{host.name} is still rebooting")
            need(leader.ok("node", "show", host.name)["draining"], "VMs may come to a host that is about to go")
            leader.refused("cluster", "update", says="is still rebooting")
            world.reboot(host)
            until("its VM is back", lambda: leader.vm("web")["host"] == host.name, 90)
            need(f"{host.name} back" in world.asked() and sum("install" in line for line in world.asked()) == 1, f"{world.asked()}")
            need(state(c)["ended_unix_ms"] != 0 and not any(event["kind"] == "migration.aborted" for event in events(leader)), f"{state(c)}")
            return host.name
        finally:
            end(c, "web")


def case_a_host_settles_though_nobody_waits_for_it(c: Cluster) -> None:
    """Somebody gives up the wait for a host that reboots: it keeps its new kernel all the same."""
    with tempfile.TemporaryDirectory() as folder:
        world = World(c, folder)
        leader, others = c.leader()
        leader.ok("cluster", "update")
        host = until("one reboots", lambda: next((h for h in others if os.path.exists(os.path.join(folder, f"reboots-{h.name}"))), None), 90)
        leader.ok("cluster", "update", "--cancel")
        leader.ok("node", "undrain", host.name)
        until("it is over", lambda: state(c)["ended_unix_ms"] != 0)
        settled = os.path.join(folder, f"settled-{host.name}")
        need(os.path.exists(settled), "it was no member before")
        os.unlink(settled)
        world.reboot(host)
        until("it has settled", lambda: os.path.exists(settled), 60)
        need(f"{host.name} back" not in world.asked(), f"{world.asked()}")


def drill(c: Cluster, world: World) -> float:
    """One host has a watchdog, and is reset; somebody ends the update at that moment. Seconds until its VM ran elsewhere, as this process saw it."""
    leader, others = c.leader()
    host = others[0]
    host.stop()
    keeper = ArmedKeeper(host.run)
    try:
        host.start("--watchdog", keeper.DEVICE, "--vmm-path", world.vmm)
        keeper.serve()
        until("it has a watchdog", lambda: leader.ok("node", "show", host.name)["watchdog_ms"] > 0)
        c.whole()
        before = len(state(c)["drills"])
        need("hard-reset" not in leader.drover("cluster", "update", "--dry-run", "--no-drill").stdout, "there will be none")
        for words in ("cluster update --dry-run", "cluster update"):
            says(leader, words, f"if a reboot turns out to be needed, {host.name} may be hard-reset")
        until("it is to be reset", lambda: os.path.exists(os.path.join(world.folder, f"resets-{host.name}")), 90)
        vms = [(vm["host"], vm["state"]) for vm in leader.ok("vm", "list")["vms"] if vm["name"].startswith("drill-")]
        need([on for on, _ in vms] == [host.name], f"{vms}")
        leader.ok("cluster", "update", "--cancel")
        began, vmms = time.monotonic(), [host.vmm_status(folder) for folder in host.vmms()]
        host.kill()
        for vmm in filter(None, vmms):
            os.kill(vmm["pid"], signal.SIGKILL)
        until("it is measured", lambda: len(json.loads(leader.drover("--json", "cluster", "update", "--status").stdout)["drills"]) > before, 60, 0.3)
        took_s = time.monotonic() - began
        until("its VM is gone", lambda: not any(vm["name"].startswith("drill-") for vm in leader.ok("vm", "list")["vms"]))
    finally:
        host.kill()
        keeper.die()
        keeper.lock.close()
    world.boot(host)
    until("its turn is over", lambda: any(n["node"] == host.name and n["state"] == "done" for n in state(c)["nodes"]), 90)
    return took_s


def case_a_drill_is_measured(c: Cluster) -> str:
    """An empty host is reset in place of its reboot: the cluster's own VM runs elsewhere, the time is told, and the VM is gone."""
    with tempfile.TemporaryDirectory() as folder:
        world = World(c, folder)
        leader, others = c.leader()
        try:
            after = last_event(leader)
            seen_s = drill(c, world)
            last = state(c)["drills"][-1]
            need(last["node"] == others[0].name and last["took_ms"] > LEASE_MS, f"{last}")
            asked = [line.split()[1] for line in world.asked() if line.startswith(others[0].name)]
            need(asked == ["look", "look", "look", "install", "prepare", "reset", "back"], f"{asked}")
            kinds = [e["kind"] for e in events(leader, after)]
            need(kinds.index("update.reset") < kinds.index("host.dead") < kinds.index("update.drill"), f"{kinds}")
            need(not any(item["name"].startswith("drill-") for item in leader.ok("bin", "list")["bin"]), "its VM is in the bin")
            said = leader.drover("cluster", "update", "--status").stdout
            need(f"{last['took_ms'] / 1000:.1f} s  {last['node']}" in said, said)
            need("failed now" not in said, f"no host has a watchdog now, and it says: {said}")
            keepers = arm(c, world)
            try:
                sentence = f"If {last['node']} failed now, all VMs would be running again after {-(-last['took_ms'] // 1000)} s"
                for words in (("cluster", "status"), ("cluster", "update", "--status")):
                    until(f"{words} says: {sentence}", lambda words=words: sentence in leader.drover(*words).stdout)
                    says(leader, " ".join(words), ", ".join(h.name for h in c.hosts if h is not others[0]))
            finally:
                disarm(c, world, keepers)
            return f"{last['took_ms']} ms; seen from outside {seen_s:.1f} s"
        finally:
            end(c)


def arm(c: Cluster, world: World) -> list[ArmedKeeper]:
    keepers = []
    for host in c.hosts:
        host.stop()
        keepers.append(ArmedKeeper(host.run))
        host.start("--watchdog", ArmedKeeper.DEVICE, "--vmm-path", world.vmm)
        keepers[-1].serve()
    c.whole()
    return keepers


def disarm(c: Cluster, world: World, keepers: list[ArmedKeeper]) -> None:
    for host, keeper in zip(c.hosts, keepers):
        host.stop()
        keeper.die()
        keeper.lock.close()
        host.start("--vmm-path", world.vmm)


def case_the_next_debian_on_one_host_first(c: Cluster) -> str:
    """Hosts are told what was chosen; after the first one with a new Drover the others wait for days."""
    with tempfile.TemporaryDirectory() as folder:
        world = World(c, folder)
        leader, _ = c.leader()
        try:
            version = leader.ok("node", "show", leader.name)["version"] + "+fix"
            world.write("look", f"drover {version}\npackage drover {version}~deb13\n")
            world.write("install", "")
            leader.refused("cluster", "update", "--debian", "14", says="Debian 13")
            leader.refused("cluster", "update", "--debian", "13", "--security", says="--security")
            leader.refused("cluster", "update", "--debian", "13", "--every", "saturday 02:00", says="--every")
            leader.refused("cluster", "update", "--try-days", "31", says="--try-days")
            leader.refused("cluster", "update", "--status", "--no-drill", says="--status")
            leader.ok("cluster", "update", "--debian", "trixie", "--try-days", "7", "--no-drill")
            said = until("the others wait", lambda: "within 7 days" in ((now := state(c))["waits_for"] or "") and now, 90)
            need(sorted(node["state"] for node in said["nodes"]) == ["done", "waits", "waits"] and said["no_drill"], f"{said}")
            chosen = world.chosen()
            need(chosen == ["install --next-debian"] + ["look --next-debian"] * 3, f"{chosen}")
            last = time.strftime("%Y-%m-%d", time.localtime(said["trial_end_unix_ms"] / 1000))
            says(leader, "cluster status", f"update    Drover {version} is on trial on host", last)
            says(leader, "cluster update --dry-run", f"{leader.name}: drover {version}~deb13", f"the trial ends at {last}")
            leader.refused("cluster", "update", "--security", says="--cancel")
            says(leader, "cluster update --cancel", "to resume: drover cluster update --debian 13 --no-drill\n")
            says(leader, "cluster update --dry-run", "Repeat --debian", "plan: drover cluster update --no-drill\n")
            world.write("look", "drover 99.0.0\npackage drover 99.0.0\n")  # the first host does not run it, as after a downgrade
            leader.ok("cluster", "update", "--every", "saturday 02:00")
            leader.ok("cluster", "update", "--try-days", "7")
            until("the trial stops", lambda: state_of(leader) == "stopped", 90)
            says(leader, "cluster status", "instead of 99.0.0, which was on trial", "next run: none, because a trial did not finish")
            leader.ok("cluster", "update", "--every", "never")
            world.write("look", "")
            leader.ok("cluster", "update", "--anew")
            until("nothing is left to resume", lambda: state(c)["state"] == "done", 90)
            return str(said["waits_for"])
        finally:
            end(c)


def state_of(host: Host) -> str:
    done = host.drover("--json", "cluster", "update", "--status")
    return "stopped" if '"stopped"' in done.stdout else ""


CASES = [case_all_hosts_are_updated, case_an_update_stops_at_what_is_wrong, case_a_host_settles_though_its_update_was_ended,
         case_an_update_goes_on_as_it_was_begun, case_what_holds_an_update_up_is_told, case_updates_by_the_clock,
         case_a_host_settles_though_nobody_waits_for_it, case_pending_updates_are_shown,
         case_what_is_kept_back_is_not_up_to_date, case_a_drill_is_measured, case_the_next_debian_on_one_host_first]
