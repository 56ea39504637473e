# SPDX-License-Identifier: Apache-2.0
"""A share of Debian's samba as the place of backups, without a cluster: `drover-backup` mounts it with a password that nobody else sees,
brings back what it saved, and says what is wrong with a wrong one."""
from __future__ import annotations

import os
import time
from typing import TYPE_CHECKING

from lab import scenario, unit
from lab.nas import samba

if TYPE_CHECKING:
    from lab.host import Host
    from lab.scenario import Scenario

COVERS = ("backup",)
CLUSTER, LONG = False, True
SIZE = 9_000_000  # two parts and a piece
PASSWORD = "a, 'b' \"c\"=%d\\ ö"
PROGRAM = "/usr/sbin/mount.cifs"


def before() -> None:
    if not all(os.path.exists(program) for program in (samba.PROGRAM, PROGRAM)):
        raise scenario.Skipped("needs samba and cifs-utils: run deploy/install-packages integrations-all")


def backup(host: Host, verb: str, place: str, *more: str) -> str:
    """What it says, in one line; the last word is its exit status."""
    words = ["drover-backup", verb, "--to", place, "--vm", "web", "--key-file", "/run/key", "--id", "one", *more, f"1,/run/disk,{SIZE}"]
    return host.run("(" + " ".join(words) + " 2>&1; echo ' '$?) | tr '\\r\\n' '  '", timeout=600).out


def set_password(host: Host, password: str) -> None:
    host.run("cat > /run/key.login", stdin=password.encode())


def run(s: Scenario) -> None:
    host, moment = s.lab.hosts[0], ("--time", str(int(time.time())))
    place = f"smb://anna@{samba.ADDRESS}/backup"
    host.run(f"echo abc > /run/key; head -c {SIZE} /dev/urandom > /run/disk; cp /run/disk /run/was; rm -f {PROGRAM}")
    said = backup(host, "save", place, *moment)
    s.check("install the package cifs-utils" in said, f"without the helper: {said}")
    unit.put_installed(host, PROGRAM)
    server = samba.Samba("anna", PASSWORD)
    try:
        set_password(host, PASSWORD)
        said = backup(host, "save", place, *moment)
        s.check(f"read={SIZE}" in said, f"it was not saved: {said}")
        s.check("web" in os.listdir(server.store), "the share has nothing")
        s.check("cifs" not in host.run("findmnt -n -t cifs -o TARGET; true").out, "the share is still mounted")
        host.run(f"rm /run/disk; truncate -s {SIZE} /run/disk")
        said = backup(host, "restore", place)
        s.check_safety(host.run("cmp /run/disk /run/was && echo same; true").out.strip() == "same", f"it is not what was saved: {said}")
        said = backup(host, "save", place + "/nowhere", *moment)
        s.check("cannot mount" in said and said.split()[-1] == "1", f"a missing folder: {said}")
        set_password(host, "wrong")
        said = backup(host, "save", place, *moment)
        s.check("cannot mount" in said and said.split()[-1] == "1", f"a wrong password: {said}")
        s.say(said)
    finally:
        server.stop()
