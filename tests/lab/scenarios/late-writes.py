# SPDX-License-Identifier: Apache-2.0
"""A container with a writable host path on NFS and a VM on a soft mount do not fail over while their host is only isolated, as it
delivers its writes later. They do once it is confirmed off. A VM on a hard mount fails over at once. tests/kvm/late-writes covers NBD."""
from __future__ import annotations

from typing import TYPE_CHECKING

from lab import containers, nas, own_disks

if TYPE_CHECKING:
    from lab.host import Host
    from lab.scenario import Scenario

COVERS = ("container", "fencing", "vmm/host")
SPOILS = True
HELD = {"box": "writable host path on a share", "soft": "soft NFS mount"}
# The file stays open, so its new lines are only in the host's page cache.
START = "exec >> /share/lines; echo start; while sleep 2; do echo more; done\n"


def mount(host: Host, server: Host, kind: str) -> None:
    host.run(f"modprobe nfsv4; mkdir -p /run/{kind}; mount -t nfs4 -o {kind},nosharecache {server.address}:/ /run/{kind}", timeout=120)


def create(s: Scenario, server: Host, hosts: str) -> Host:
    """Returns the host that runs all three guests."""
    root = containers.busybox_root(f"{s.lab.run.disks}/root", {"etc/inittab": "::once:/bin/sh /etc/start\n", "etc/start": START})
    containers.create(s, server, "box", containers.upload(server, containers.archive(root, f"{root}.tar.gz")), "--disk", "64M", "--memory", "64M",
                      "--host-path", "/run/hard:/share", "--hosts", hosts)
    host: Host = s.cluster.vm_host("box")
    for kind in ("soft", "hard"):
        s.cluster.ask("vm", "create", kind, "--memory", "64M", "--cpus", "1", "--firmware", "bios", "--disk", f"/run/{kind}/{kind}.raw",
                      "--hosts", host.name)
        s.cluster.ask("vm", "set", kind, "--hosts", hosts)
    return host


def partition(s: Scenario, lost: Host) -> None:
    after = s.cluster.last_event()
    s.say(f"network cut: {lost.name}")
    lost.link_cut("both")
    s.cluster.wait_vm("hard", lambda vm: vm["host"] != lost.name, 60 + 6 * s.lease_s)
    s.check_proof(after, lost, ("lease_watchdog",))
    for name in HELD:
        s.check_safety(s.cluster.vm(name)["host"] == lost.name, f"{name} has left a host that is only isolated")
    status = s.lab.hosts[0].run("drover cluster status", check=False).out
    s.say(status)
    s.check(f"drover node fence {lost.name} --confirm-off" in status, "the status names no remedy")
    lost.heal()
    s.cluster.wait_nodes_up(60 + 4 * s.lease_s)
    for name in HELD:
        s.cluster.wait_vm(name, lambda vm: vm["host"] == lost.name, 60)
    s.check_no_resets()


def run(s: Scenario) -> None:
    server, *clients = s.lab.hosts
    nas.serve(server)
    server.run(f"cd {nas.STORE}; truncate -s 4M soft.raw hard.raw; touch lines; chmod 666 lines")
    for host in clients:
        mount(host, server, "hard")
        mount(host, server, "soft")
    lost = create(s, server, ",".join(host.name for host in clients))
    other = next(host for host in clients if host is not lost)
    s.say(server.run("drover vm list").out)
    s.cluster.wait_vm("hard", lambda vm: vm["ha"]["state"] == "active", 60)
    for name, cause in HELD.items():
        state = s.cluster.vm(name)["ha"]
        s.check(state["state"] == "inactive" and cause in state["reason"] and "fence agent" in state["reason"], f"HA of {name}: {state}")

    other.run("umount /run/hard")
    containers.refused(s, "is not mounted", "vm", "migrate", "box", "--to", other.name)
    mount(other, server, "hard")

    partition(s, lost)
    containers.expect(s, "box", "touch /synced && sync && grep -c start /share/lines", "1")
    own_disks.wait(s, "box", "in sync", lambda disk: all(copy["state"] == "current" for copy in disk["copies"]))

    s.say(f"power cut: {lost.name}")
    lost.power_cut()
    s.cluster.wait_vm("box", lambda _: s.cluster.nodes()[lost.name]["state"] == "dead", 60 + 4 * s.lease_s, state="unknown")
    s.cluster.ask("node", "fence", lost.name, "--confirm-off", "--yes", timeout=60 + 4 * s.lease_s)
    for name in HELD:
        s.cluster.wait_vm(name, lambda vm: vm["host"] == other.name, 120)
    containers.expect(s, "box", "grep -c start /share/lines", "2", timeout=30)
