# SPDX-License-Identifier: Apache-2.0
"""`drover-backup` mounts an NFS target for itself, restores what it saved, and reports a missing directory.
Then the NAS goes away in the middle of a VM's backup: the VM writes on, and the backup fails with a clear message, though NFS never answers.
Meanwhile, another host fails to mount the target, and says so."""
from __future__ import annotations

import time
from concurrent.futures import ThreadPoolExecutor
from typing import TYPE_CHECKING

from lab import nas, own_disks, settings

if TYPE_CHECKING:
    from lab.host import Host
    from lab.scenario import Guest, Scenario

COVERS = ("backup", "node-agent/agent")
LONG = True
FRESH = SPOILS = True  # a cluster keeps its backup target after the NAS is gone
GONE_S = 400  # after five minutes it is given up
SIZE = 9_000_000  # two parts and a piece


def create_files(host: Host) -> None:
    host.run(f"echo abc > /run/key; head -c {SIZE} /dev/urandom > /run/disk; cp /run/disk /run/was")


def run_tool(host: Host, verb: str, target: str, backup_id: str, *more: str) -> str:
    """Returns the output of drover-backup in one line; the last word is its exit status."""
    words = ["drover-backup", verb, "--to", target, "--vm", "web", "--key-file", "/run/key", "--id", backup_id, *more, f"1,/run/disk,{SIZE}"]
    return host.run("(" + " ".join(words) + " 2>&1; echo ' '$?) | tr '\\r\\n' '  '", timeout=600).out


def save(host: Host, target: str, backup_id: str) -> str:
    return run_tool(host, "save", target, backup_id, "--time", str(int(time.time())))


def check_tool(s: Scenario, server: Host, host: Host, target: str) -> None:
    """Leaves the NAS empty."""
    create_files(host)
    said = save(host, target, "one")
    s.check(f"read={SIZE}" in said, f"it was not saved: {said}")
    s.check("web" in server.run(["ls", nas.STORE]).out, "the NAS has nothing")
    s.check("nfs" not in host.run("findmnt -n -t nfs,nfs4 -o TARGET; true").out, "the share is still mounted")
    host.run(f"rm /run/disk; truncate -s {SIZE} /run/disk")
    said = run_tool(host, "restore", target, "one")
    s.check_safety(host.run("cmp /run/disk /run/was && echo same; true").out.strip() == "same", f"it is not what was saved: {said}")
    said = save(host, target + "nowhere", "two")
    s.check("cannot mount" in said and said.split()[-1] == "1", f"a missing folder: {said}")
    server.run(f"find {nas.STORE} -mindepth 1 -delete")


def check_mount_fails(s: Scenario, host: Host, target: str) -> None:
    create_files(host)
    began = time.monotonic()
    said = save(host, target, "two")
    s.figure("gone_s", time.monotonic() - began)
    s.check("cannot mount" in said and said.split()[-1] == "1", f"a NAS that is gone: {said}")


def begin_backup(s: Scenario, guest: Guest) -> str:
    """Returns the name of the host that saves, once the backup has made progress."""
    known = len(s.cluster.read("/backups")["backups"])
    guest.host.run(f"drover backup now {guest.name} > /run/now 2>&1 &")
    end = time.monotonic() + 60 * settings.slack()
    while len(backups := s.cluster.read("/backups")["backups"]) == known or backups[-1]["percent"] == 0:
        s.check(time.monotonic() < end, f"no backup is under way: {backups}")
        time.sleep(0.1)
    return str(backups[-1]["host"])


def check_backup_fails(s: Scenario, guest: Guest) -> None:
    began = time.monotonic()
    s.check(guest.writer.wait_count(50, 60), "the VM waits for the NAS")
    while (backup := s.cluster.read("/backups")["backups"][-1])["state"] == "running":
        s.check(time.monotonic() < began + GONE_S * settings.slack(), f"it goes on without its NAS: {backup}")
        time.sleep(1)
    s.figure("gone_to_failed_s", time.monotonic() - began)
    s.say(f"{backup}")
    s.check(backup["state"] == "failed" and "nfs://" in backup["reason"], f"nobody says that the NAS is gone: {backup}")
    s.check(guest.writer.wait_count(20, 60), "the VM stands since its backup has failed")


def run(s: Scenario) -> None:
    guest = own_disks.create_vm(s)
    server, client = (host for host in s.lab.hosts if host is not guest.host)
    s.server, target = server, f"nfs://{server.address}/"
    nas.serve(server)
    check_tool(s, server, client, target)
    s.cluster.ask("backup", "to", target)
    saver = begin_backup(s, guest)
    server.run("rpc.nfsd 0")
    # Both wait for minutes, so they wait together. The saver's kernel would share its stalled NFS client with a second mount.
    idle = guest.host if client.name == saver else client
    with ThreadPoolExecutor(1) as pool:
        mount = pool.submit(check_mount_fails, s, idle, target)
        check_backup_fails(s, guest)
        mount.result()


def end(s: Scenario) -> None:
    if hasattr(s, "server"):
        nas.stop(s.server)
