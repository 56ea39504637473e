# SPDX-License-Identifier: Apache-2.0
"""What `drover cluster update` does on stock Debian servers when an update goes wrong: a package that can't be installed, then a kernel that does
not boot. The first host ends it with a sentence, the others stay as they are, and a VM does not notice."""
from __future__ import annotations

import tempfile
import time
from typing import TYPE_CHECKING

from lab import own_disks, records, servers
from lab.installation import newer

if TYPE_CHECKING:
    from lab.scenario import Scenario

COVERS = ("update", "deploy/grub")
STOCK = True
LONG = True
SPOILS = True
NAME = "lab-tool"
# The kernel that runs, under a later name and without the drivers of its disk: it panics as soon as it looks for `/`.
KERNEL = "99.1.0-1-amd64"
BOOTS_NOT = f"cp /boot/vmlinuz-$(uname -r) /boot/vmlinuz-{KERNEL} && update-grub"
MOST_S = 1500


def update(s: Scenario, what: str) -> tuple[str, list[str]]:
    """The sentence with which it stops, and the hosts that had their turn."""
    after, began = s.cluster.last_event(), time.monotonic()
    s.cluster.ask("cluster", "update", "--no-drill")
    while True:
        events = s.cluster.events(after)
        stopped = [event["text"] for event in events if event["kind"] == "update.stopped"]
        s.check(all(event["kind"] != "update.done" for event in events), f"{what}: it counts as done")
        if stopped:
            s.figure(f"{what}_stops_s", time.monotonic() - began)
            s.say(stopped[0])
            s.check("host.dead" not in [event["kind"] for event in events], f"{events}")
            return stopped[0], [event["node"] for event in events if event["kind"] == "update.host"]
        s.check(time.monotonic() < began + MOST_S, f"{what}: it does not stop: {s.cluster.read('/updates')}")
        time.sleep(5)


def run(s: Scenario) -> None:
    servers.add_storage(s, s.lab.hosts)
    guest = own_disks.create_vm(s)
    own_disks.wait_copies(s, guest, 60)
    connections, stream = guest.writer.connections, records.Stream(guest.address)
    with tempfile.TemporaryDirectory() as folder:
        first = newer.make(folder, NAME, "1")
        newer.offer(s, [newer.make(folder, NAME, "2", "echo no room for me >&2; exit 1")])

        def install(host: servers.Host) -> None:
            host.put(first, "/run/first.deb")
            host.run("dpkg -i /run/first.deb", timeout=120)

        servers.at_once(install, s.lab.hosts)
        said, turns = update(s, "package")
        s.check(f"package {NAME} could not be installed" in said and len(turns) == 1, f"{turns}: {said}")
        others = [host for host in s.lab.hosts if host.name != turns[0]]
        s.check(all(newer.version(host, NAME) == "1" for host in others), "another host was touched")
        s.check(not any(node["draining"] for node in s.cluster.nodes().values()), "a host is still drained")

        newer.offer(s, [newer.make(folder, NAME, "3", BOOTS_NOT)])
        broken = next(host for host in s.lab.hosts if host.name == turns[0])
        broken.run("apt-get -q update && DEBIAN_FRONTEND=noninteractive apt-get -qy upgrade", timeout=240)
        broken.run(f"rm /boot/vmlinuz-{KERNEL} && update-grub", timeout=120)  # only the next host has that one
    resets = {host.name: host.resets for host in s.lab.hosts}
    said, turns = update(s, "kernel")
    s.check(f"kernel {KERNEL} failed to bring the host online" in said and len(turns) == 1, f"{turns}: {said}")
    host = next(host for host in s.lab.hosts if host.name == turns[0])
    s.check(host.resets >= resets[host.name] + 2, f"{host.name} was reset {host.resets - resets[host.name]} times")
    s.check(all(host.name == turns[0] or host.resets == resets[host.name] for host in s.lab.hosts), "another host was rebooted")
    panic, *words = host.run("cat /proc/sys/kernel/panic /proc/cmdline").out.split()
    s.check(panic == "30" and "panic=30" not in words, f"a panic would not reboot it, or its initramfs would give no shell: {panic}, {words}")
    s.figure("guest_silent_ms", stream.largest_gap_s * 1000)
    s.check(guest.writer.connections == connections and stream.stop() == "", f"the guest was started anew, or its connection broke: {stream.broken}")
    own_disks.wait_copies(s, guest, 120)
    own_disks.check_copies(s, guest)
    s.check_no_resets(but=[host])
