# SPDX-License-Identifier: Apache-2.0
"""`drover report` packs what somebody who helps needs, and no secret."""
import base64
import json
import os
import re
import tarfile
from typing import Any
from unittest import mock

from cases_reboot import FAKE, restart
from loopback import BUILD, LEASE_MS, Host, need, until

MARK = "s3cret"


def report_of(host: Host, c: Any, *options: str) -> dict[str, bytes]:
    path = os.path.join(c.work, "report.tar.gz")
    if os.path.exists(path):
        os.remove(path)
    said = host.drover("report", "--output", path, *options, timeout=120)
    need(said.returncode == 0 and path in said.stdout, f"{said.returncode}: {said.stderr}")
    with tarfile.open(path) as archive:
        files = {member.name.partition("/")[2]: archive.extractfile(member) for member in archive}
        return {name: file.read() for name, file in files.items() if file is not None}


def secrets_of(host: Host) -> set[bytes]:
    """What stands in the host's key files, line by line."""
    found = set()
    for name in os.listdir(host.state):
        if name.endswith((".key", "page.pem")):
            with open(os.path.join(host.state, name), "rb") as file:
                data = file.read()
            found |= {line for line in (data.splitlines() if data.startswith(b"-----") else [data, data.hex().encode(), base64.b64encode(data)])
                      if len(line) > 20 and not line.startswith(b"-----")}
    return found


def plant(c: Any, host: Host) -> set[bytes]:
    """A secret wherever people can write one, and all that Drover has made itself."""
    def file_of(text: str) -> str:
        path = os.path.join(c.work, "planted")
        with open(path, "w", encoding="ascii") as file:
            file.write(text + "\n")
        return path
    made = []
    host.ok("node", "power", host.name, "--agent", "/srv/fence_test", "--option", "ip=10.0.9.1", "--password-file", file_of(f"{MARK}-bmc"))
    host.ok("notify", "set", "--mail-to", "anna@example.org", "--mail-from", "d@example.org", "--mail-server", "smtp://127.0.0.1:9", "--mail-user",
            "d", "--mail-password-file", file_of(f"{MARK}-mail"), "--webhook", f"http://127.0.0.1:9/{MARK}-hook")
    place = os.path.join(c.work, "nas")
    os.makedirs(place, exist_ok=True)
    made.append(host.ok("backup", "to", place)["key"])
    made.append(host.ok("user", "add", "anna", "--role", "admin")["password"])
    made.append(host.ok("token", "add", "robot", "--role", "viewer")["token"])
    made.append(c.token(host))
    with open(os.path.join(c.work, "user-data"), "w", encoding="ascii") as file:
        file.write(f"#cloud-config\npassword: {MARK}-user-data\n")
    host.ok("vm", "create", "web", "--memory", "32M", "--kernel", "/fake", "--cmdline", f"root={MARK}-cmdline")
    host.ok("vm", "create", "cloud", "--memory", "32M", "--kernel", "/fake", "--user-data", os.path.join(c.work, "user-data"), "--no-start",
            "--no-wait")
    host.ok("vm", "create", "far", "--memory", "32M", "--kernel", f"/srv/{MARK}-kernel", "--disk", f"/srv/{MARK}-disk", "--no-start", "--no-wait")
    return {MARK.encode(), b"PRIVATE KEY", b"$y$", *(text.encode() for text in made)}


def case_report_has_no_secret(c: Any) -> str:
    """With secrets in all places, from all hosts; also where no droverd runs, or no majority is left."""
    restart(c, "--vmm-path", FAKE)
    leader, others = c.leader()
    try:
        secrets = plant(c, leader)
        for host in c.hosts:
            secrets |= secrets_of(host)
        files = report_of(others[0], c)
        for name in ("cluster/vms.json", "cluster/events.json", "README.txt"):
            need(name in files, f"{name} is missing: {sorted(files)}")
        folders = {name.partition("/")[0] for name in files if name.endswith("/system.txt")}
        need(len(folders) == 3, f"not from all hosts: {folders}\n{files['README.txt'].decode()}")
        need(any(vm["name"] == "web" and vm["state"] == "running" for vm in json.loads(files["cluster/vms.json"])["vms"]), "no word of web")
        logs = {f"log of {host.name}": host.log().encode() for host in c.hosts}  # on a real host, journal.txt
        told = sorted(f"{secret[:30]!r} in {name}" for name, data in {**files, **logs}.items() for secret in secrets if secret in data)
        need(not told, "\n".join(told))
        for host in others:
            host.stop()
        until("no majority is left", lambda: leader.status()["stale"])
        files = report_of(leader, c)
        need(json.loads(files["cluster/cluster.json"])["stale"] and b"are missing" in files["README.txt"], files["README.txt"].decode())
        leader.stop()
        files = report_of(leader, c)
        need(b"cannot connect to" in files["README.txt"] and any(re.fullmatch(r"[^/]+/kernel.txt", name) for name in files), f"{sorted(files)}")
        return f"{len(secrets)} secrets, none in {sum(map(len, files.values())) >> 10} KiB"
    finally:
        for host in c.hosts:
            if host.process.poll() is not None:
                host.start("--vmm-path", os.path.join(BUILD, "tests/agent/fake_vm"))
        c.whole()


def case_report_waits_for_a_slow_follower(c: Any) -> str:
    """Two followers have no other traffic, and their connection must outlast its idle timeout."""
    programs, calls = os.path.join(c.work, "slow"), os.path.join(c.work, "slow", "calls")
    os.makedirs(programs)
    with open(os.path.join(programs, "journalctl"), "w", encoding="ascii") as file:
        file.write(f"#!/bin/sh\necho >>{calls}; sleep {LEASE_MS / 1000}; echo late\n")
    os.chmod(file.name, 0o755)
    with mock.patch.dict(os.environ, PATH=f"{programs}:{os.environ['PATH']}"):
        restart(c)
    try:
        files = report_of(c.leader()[1][0], c)
    finally:
        restart(c)
    journals = {name: data for name, data in files.items() if name.endswith("/journal.txt")}
    need(sum(b"late" in data for data in journals.values()) == 2, f"{journals} {files['README.txt']!r}")  # the CLI reads its own
    need(os.path.getsize(calls) == 2, "a request was repeated")
    return "all hosts are in it"


CASES = [case_report_has_no_secret, case_report_waits_for_a_slow_follower]
