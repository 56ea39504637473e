# SPDX-License-Identifier: Apache-2.0
"""Moves a replica away from a host whose agent is down, so that its kernel keeps dialling the VM's host."""
from __future__ import annotations

import re
import time
from typing import TYPE_CHECKING

from . import own_disks, settings

if TYPE_CHECKING:
    from collections.abc import Callable

    from .host import Host
    from .scenario import Guest, Scenario

GENERATIONS_KEPT = 4  # by DRBD: the current one, that of the bitmap, and two older ones


def drbd_state(host: Host) -> str:
    """The only DRBD device of the host, as "cs:Connected ro:Primary/Secondary ds:UpToDate/UpToDate"."""
    found = re.search(r"cs:\S+ ro:\S+ ds:\S+", host.run("cat /proc/drbd || true").out)
    return found.group() if found else "no device"


def net_option(host: Host, resource: str, name: str) -> str:
    shown = host.run(f"drbdsetup show {resource} --show-defaults").out
    found = re.search(rf'^\s*{name}\s+"?([^";]+)', shown, re.MULTILINE)
    return found.group(1) if found else ""


class Move:
    """The three hosts of one move: the VM runs on `source`, and the other replica goes from `old` to `new`."""

    def __init__(self, s: Scenario, guest: Guest) -> None:
        disk = own_disks.wait_copies(s, guest, 60)
        names = [copy["host"] for copy in disk["copies"]]
        self.s, self.guest, self.resource = s, guest, f"drover-{disk['uid']}"
        self.source: Host = guest.host
        self.old: Host = s.lab.host(next(name for name in names if name != self.source.name))
        self.new: Host = next(host for host in s.lab.hosts if host.name not in names)
        shown = self.old.run(f"drbdsetup show {self.resource}").out
        peer, own = (re.findall(rf"_{side}_host {{.*?address\s+ipv4 ([\d.:]+);", shown, re.DOTALL)[0]
                     for side in ("remote", "this"))
        self._port = own.split(":")[1]
        self._dial = (f"drbdsetup connect {self.resource} ipv4:{own} ipv4:{peer} --protocol=C --connect-int=1 "
                      "--timeout=9 --ping-int=1 --verify-alg=sha256 --cram-hmac-alg=sha256 "
                      f"--shared-secret={net_option(self.old, self.resource, 'shared-secret')}")

    def _new_state(self) -> str:
        copies = own_disks.disk(self.s, self.guest)["copies"]
        return str(next(copy["state"] for copy in copies if copy["host"] == self.new.name))

    def _states(self) -> str:
        return "; ".join(f"{role} {host.name}: {drbd_state(host)}"
                         for role, host in (("source", self.source), ("old", self.old), ("new", self.new)))

    def _wait(self, what: str, holds: Callable[[], bool], timeout: float) -> None:
        end = time.monotonic() + timeout * settings.slack()
        while not holds():
            if time.monotonic() >= end:
                self.s.check(False, f"{what}: {self._states()}")
            time.sleep(1)

    def _route_new(self, verb: str) -> None:
        """Adds or deletes the rules that cut the new host's DRBD off, and nothing else of it."""
        self.new.run("; ".join(f"ip rule {verb} ipproto tcp {end} {self._port} unreachable"
                               for end in ("sport", "dport")))

    def _check_new_waits(self) -> None:
        if self._new_state() == "current":
            self.s.check_safety(False, f"the new replica is recorded as in sync while cut off: {self._states()}")

    def _old_gave_up(self) -> bool:
        self._check_new_waits()
        return "cs:StandAlone" in drbd_state(self.old)

    def begin(self) -> None:
        """Only the old replica can reach the source. It must be turned away, and the new one must not count."""
        self._route_new("add")
        self.old.run("systemctl stop droverd")
        self.s.say(f"the replica moves from {self.old.name}, whose agent is down, to {self.new.name}")
        self.s.cluster.ask("disk", "move", self.guest.name, "--from", self.old.name, "--to", self.new.name)
        self._wait("the old replica is not turned away", self._old_gave_up, 120)
        self.s.say(self._states())
        self.s.check(self.guest.writer.wait_count(10, 30), "the VM takes no records")

    def old_connections(self) -> int:
        """How often the old replica has passed authentication since its host booted."""
        return self.old.run("dmesg").out.count("Peer authenticated")

    def _refusals(self) -> int:
        return len(re.findall("Authentication of peer failed|Unrelated data", self.old.run("dmesg").out))

    def redial(self) -> None:
        """From now on the old replica dials again after each refusal, as under an agent with a stale log."""
        before = self._refusals()
        self.old.run(["systemd-run", "--unit=redial", "sh", "-c", f"while :; do {self._dial}; sleep 2; done"])
        self._wait("the old replica is not turned away again", lambda: self._refusals() > before, 120)
        self._check_new_waits()

    def interrupt(self) -> None:
        """Cuts the resync off, and rotates the source's generations until it no longer knows the new replica's.
        Repeated intrusions do the same, but DRBD does not always let the old replica in again."""
        self._route_new("add")
        minor = self.source.run("sed -n 's/^ *\\([0-9]*\\): cs:.*/\\1/p' /proc/drbd").out.strip()
        link = " ".join(f"ipv4:{host.address}:{self._port}" for host in (self.source, self.new))
        self.source.run(f"n=0; while [ $n -lt {GENERATIONS_KEPT} ]; do drbdsetup disconnect {link} --force; "
                        f"drbdsetup new-current-uuid {minor} && n=$((n + 1)); done", timeout=120)
        self._wait("the new replica stays connected", lambda: "cs:SyncTarget" not in drbd_state(self.new), 60)
        self._check_new_waits()

    def admit_new(self) -> None:
        """The old replica must not keep the new one out."""
        began = time.monotonic()
        self._route_new("del")
        self._wait("the new replica is not resynced", lambda: "cs:SyncTarget" in drbd_state(self.new), 240)
        self.s.figure("new_replica_connected_s", time.monotonic() - began)
        self.s.figure("resync_max_buffers", int(net_option(self.source, self.resource, "max-buffers")))

    def finish(self) -> None:
        began = time.monotonic()
        self._wait("the new replica is not in sync", lambda: self._new_state() == "current", 240)
        self.s.figure("new_replica_in_sync_s", time.monotonic() - began)
        self.old.run("systemctl stop redial; systemctl start droverd")
        self.s.cluster.wait_nodes_up(60)
