# SPDX-License-Identifier: Apache-2.0
"""A Linux guest on a replicated disk that runs shell commands from the lab's network, and never flushes by itself."""
from __future__ import annotations

import socket
import time
from typing import TYPE_CHECKING, Any

from lab import drover, net, own_disks, settings

if TYPE_CHECKING:
    from lab.host import Host
    from lab.scenario import Scenario

PORT, NUMBER = 23, 9


class ShellGuest:
    """The VM and its disk have the same name. The replicas are on the first two hosts."""

    def __init__(self, s: Scenario, name: str, size_mib: int, number: int = NUMBER) -> None:
        self.s, self.name, self.pair, self.boot_id = s, name, s.lab.hosts[:2], ""
        self.create_disk(name, size_mib)
        words, self.address = drover.create_words(name, number, 1, f"{drover.QUICKER} nokaslr mitigations=off lab.guest=remote")
        words[words.index("--disk") + 1] = name
        s.say(f"drover vm create {name} …")
        self.create_vm(words)
        self.wait_boot()
        self.device = f"/dev/mapper/drover-{self.wait_in_sync()['uid']}"

    def create_disk(self, name: str, size_mib: int) -> None:
        self.s.cluster.ask("disk", "create", name, f"{size_mib}M", "--on", self.pair[0].name, "--on", self.pair[1].name)

    def create_vm(self, words: list[str]) -> None:
        """A subclass may change the command."""
        self.s.cluster.ask(*words)

    @property
    def host(self) -> Host:
        host: Host = self.s.cluster.vm_host(self.name)
        return host

    @property
    def peer(self) -> Host:
        peer: Host = self.pair[1 - self.pair.index(self.host)]
        return peer

    def wait_in_sync(self, name: str | None = None) -> dict[str, Any]:
        wanted = {host.name: "current" for host in self.pair}
        return own_disks.wait(self.s, name or self.name, "the replicas are not in sync",
                              lambda disk: {copy["host"]: copy["state"] for copy in disk["copies"]} == wanted, 300)

    def spawn(self, command: str, timeout: float = 120) -> socket.socket:
        """The connection carries the command's output, and then its exit status."""
        link = socket.create_connection((self.address, PORT), timeout * settings.slack())
        link.sendall(f"(set -e; {command}\n) < /dev/null 2>&1; echo exit $?; exit\n".encode())
        return link

    def run(self, command: str, timeout: float = 120) -> str:
        with self.spawn(command, timeout) as link, link.makefile(errors="replace") as stream:
            said = stream.read()
        self.s.check(said.endswith("exit 0\n"), f"'{command}' has failed in the guest: {said[-1000:]}")
        return said.removesuffix("exit 0\n").strip()

    def wait_boot(self) -> None:
        """Until it answers with a new boot ID."""
        before, end = self.boot_id, time.monotonic() + (180 + 6 * self.s.lease_s) * settings.slack()
        while self.boot_id == before:
            self.s.check(time.monotonic() < end, f"{self.name} does not boot")
            time.sleep(0.5)
            try:
                self.boot_id = self.run("cat /proc/sys/kernel/random/boot_id", 3)
            except OSError:
                net.forget(self.address)

    def migrate(self) -> float:
        """To its other replica. Returns the downtime in milliseconds."""
        target = self.peer.name
        self.s.say(f"migration to {target}")
        self.s.cluster.ask("vm", "migrate", self.name, "--to", target, *settings.pause(), timeout=400)
        return float(self.s.cluster.wait_vm(self.name, lambda vm: vm["host"] == target and not vm["migration"], 60)["last_migration"]["downtime_ms"])

    def stop(self) -> None:
        self.s.cluster.ask("vm", "stop", self.name)
        self.s.cluster.wait_vm(self.name, lambda vm: True, 90, state="stopped")
