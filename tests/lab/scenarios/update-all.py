# SPDX-License-Identifier: Apache-2.0
"""`drover cluster update` on stock Debian servers, whose apt has a newer Drover and a newer kernel: one host after the other is emptied,
updated and rebooted, while a VM with copies on two of them takes records and its clients stay connected. Each is reset the
hard way, as a drill: the time until the cluster's own VM runs elsewhere is told, no write waits for them, and they keep their new kernel."""
from __future__ import annotations

import tempfile
import time
from typing import TYPE_CHECKING, Any

from lab import own_disks, records, servers
from lab.installation import newer

if TYPE_CHECKING:
    from lab.scenario import Scenario

COVERS = ("update", "node-agent/decide", "deploy/debian")
STOCK = True
LONG = True
SPOILS = True
NAME = "lab-tool"
# As packages of kernels and of systemd do.
ASKS = f"touch /run/reboot-required; echo {NAME} >> /run/reboot-required.pkgs"
# The kernel that runs, under a later name. `uname` would tell the name that it was built with: the command line has the file's.
KERNEL = "99.1.0-1-amd64"
NEW_KERNEL = f"""set -e
for file in vmlinuz initrd.img; do cp /boot/$file-$(uname -r) /boot/$file-{KERNEL}; done
cat > /usr/bin/uname.new << 'END'
#!/bin/sh
case "$1 $(cat /proc/cmdline)" in "-r "*vmlinuz-{KERNEL}*) case $(cat /proc/$PPID/comm) in drover-update) exec echo {KERNEL} ;; esac ;; esac
exec /usr/bin/uname.real "$@"
END
chmod 755 /usr/bin/uname.new && cp /usr/bin/uname /usr/bin/uname.real && mv /usr/bin/uname.new /usr/bin/uname
update-grub
{ASKS}"""
MOST_S = 2400


def prepare(s: Scenario) -> str:
    """Each host has the tool's first version with settings of its own, and a repository with newer packages; Drover's new version."""
    with tempfile.TemporaryDirectory() as folder:
        first = newer.make(folder, NAME, "1", setting="first")
        version, drover = newer.make_drover(folder)
        newer.offer(s, [newer.make(folder, NAME, "2", NEW_KERNEL, setting="second"), *drover])

        def install(host: servers.Host) -> None:
            host.put(first, "/run/first.deb")
            host.run(f"dpkg -i /run/first.deb && echo mine > /etc/{NAME}.conf", timeout=120)
            # A server looks at its memory for minutes. One that is back before it counts as dead shows nothing in a drill.
            host.run(f"echo GRUB_TIMEOUT={int(1.5 * s.lease_s)} > /etc/default/grub.d/zz-lab.cfg")

        servers.at_once(install, s.lab.hosts)
    return version


def wait_done(s: Scenario, after: int) -> list[str]:
    """The hosts in the order in which they had their turn."""
    end, order = time.monotonic() + MOST_S, []
    while True:
        events = s.cluster.events(after)
        for event in events:
            if event["kind"] == "update.host" and event["node"] not in order:
                order.append(event["node"])
                s.say(f"{event['node']} has its turn")
        if any(event["kind"] == "update.done" for event in events):
            return order
        s.check(all(event["kind"] != "update.stopped" for event in events), f"it has stopped: {[e['text'] for e in events]}")
        s.check(time.monotonic() < end, f"it is not over after {MOST_S} s: {order}")
        time.sleep(5)


def check_drills(s: Scenario, events: list[dict[str, Any]], drilled: list[str]) -> None:
    drills = s.cluster.read("/updates")["drills"]
    told = [event["text"] for event in events if "drill" in event["kind"]]
    s.check([drill["node"] for drill in drills] == drilled and all(drill["took_ms"] for drill in drills), f"{drills}: {told}")
    s.check([event["node"] for event in events if event["kind"] == "host.dead"] == drilled, f"other hosts than {drilled} counted as dead")
    s.check(all(s.lease_s < drill["took_ms"] / 1000 < 3 * s.lease_s for drill in drills), f"the lease is {s.lease_s} s: {drills}")
    worst = max(drills, key=lambda drill: drill["took_ms"])
    s.figure("drill_leases", worst["took_ms"] / 1000 / s.lease_s)
    status = s.lab.hosts[0].run("drover cluster status").out
    s.check(f"If {worst['node']} failed now, all VMs would be running again after {-(-worst['took_ms'] // 1000)} s" in status, status)
    s.check(len(s.cluster.read("/vms")["vms"]) == 1, "the drill's VM is still there")


def run(s: Scenario) -> None:
    servers.add_storage(s, s.lab.hosts)
    guest = own_disks.create_vm(s)
    own_disks.wait_copies(s, guest, 60)
    version = prepare(s)
    leader = s.cluster.leader()
    began = time.monotonic()
    looked = s.lab.hosts[0].run("drover cluster update --dry-run", timeout=600).out
    s.figure("look_s", time.monotonic() - began)
    s.check(looked.count(f"{NAME} 2") == looked.count(f"drover-host {version}") == len(s.lab.hosts), f"the look does not name the packages: {looked}")
    connections, stream = guest.writer.connections, records.Stream(guest.address)
    after, resets = s.cluster.last_event(), {host.name: host.resets for host in s.lab.hosts}
    began = time.monotonic()
    s.cluster.ask("cluster", "update")
    order = wait_done(s, after)
    s.figure("update_s", time.monotonic() - began)
    s.figure("guest_silent_ms", stream.largest_gap_s * 1000)
    events = s.cluster.events(after)
    s.check(order[-1] == leader.name and len(order) == len(s.lab.hosts), f"{order}, and {leader.name} led")
    s.check(all(event["kind"] != "vm.frozen" for event in events), "a VM was frozen")
    check_drills(s, events, order)  # the last one has handed its lead on when its new droverd started
    s.check(not any("was unreachable" in event["text"] for event in events), "writes have waited for a host that was reset")
    for host in s.lab.hosts:
        s.check(host.resets == resets[host.name] + 1, f"{host.name} was rebooted {host.resets - resets[host.name]} times")
        s.check(newer.version(host, NAME) == "2" and newer.version(host, "drover-host") == version, f"{host.name} has older packages")
        boot = host.run("cat /proc/cmdline; grub-editenv list").out
        s.check(KERNEL in boot and "drover_" not in boot, f"{host.name} does not keep its new kernel: {boot}")
        s.check(host.run(f"cat /etc/{NAME}.conf").out == "mine\n", f"{host.name}: the administrator's settings are gone")
    s.check(guest.writer.connections == connections, "the guest was started anew")
    s.check(stream.stop() == "", f"the connection broke: {stream.broken}")
    own_disks.wait_copies(s, guest, 120)
    own_disks.check_copies(s, guest)
    s.check_no_resets(but=s.lab.hosts)
