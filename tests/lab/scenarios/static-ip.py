# SPDX-License-Identifier: Apache-2.0
"""A Debian guest with cloud-init and netplan, as in Debian's cloud images, takes its IPv4 and IPv6 addresses, gateways and name server
from --ip, --gateway and --dns. It reports them over that network. A second VM or a clone with the same address is refused."""
from __future__ import annotations

import shutil
import socket
from typing import TYPE_CHECKING

from lab import guest_disk, image, net, own_disks

if TYPE_CHECKING:
    from lab.scenario import Scenario

COVERS = ("node-agent/vmms", "cli/vm/ip_options.c")
LONG, PATIENT, SPOILS, HOSTS = True, True, True, 1
PACKAGES = ["cloud-init", "netplan.io", "systemd-sysv", "udev", "dbus", "iproute2", "linux-image-cloud-amd64", "initramfs-tools", "zstd"]
ADDRESS, PORT = "10.77.0.120", 7000
BOOT_S = 900
HOOKS = ["--customize-hook=chroot \"$1\" systemctl enable systemd-networkd"]
USER_DATA = f"""#cloud-config
bootcmd:
  - [bash, -c, "(ip address; ip route; ip -6 route; cat /run/systemd/netif/state) > /dev/tcp/{net.ADDRESS}/{PORT}"]
"""


def make(work: str, log: str) -> None:
    image.bootstrap(f"{work}/root", PACKAGES, HOOKS, log)
    for name in ("vmlinuz", "initrd.img"):
        shutil.copy(f"{work}/root/{name}", work)
    image.run(["mke2fs", "-q", "-t", "ext4", "-d", f"{work}/root", f"{work}/disk", "1G"], log)
    shutil.rmtree(f"{work}/root")


def before() -> str:
    return str(image.cached("cloud-init", "a guest with cloud-init", image.key_of([*PACKAGES, *HOOKS], []), make))


def run(s: Scenario) -> None:
    host = s.lab.hosts[0]
    guest_disk.copy_into(f"{before()}/disk", s.lab.shared_disk(1))
    for name in ("vmlinuz", "initrd.img"):
        host.put(f"{before()}/{name}", f"/opt/{name}")
    host.run(["sh", "-c", 'printf %s "$0" > /opt/user-data', USER_DATA])
    words = ["--memory", "384M", "--cpus", "1", "--no-ha", "--kernel", "/opt/vmlinuz", "--initrd", "/opt/initrd.img", "--ip", f"{ADDRESS}/24"]
    with socket.create_server((net.ADDRESS, PORT)) as listener:
        listener.settimeout(BOOT_S)
        s.cluster.ask("vm", "create", "web", *words, "--cmdline", "root=/dev/vda rw console=ttyS0 mitigations=off cryptomgr.notests",
                      "--disk", "/dev/disk/by-id/virtio-shared1", "--user-data", "/opt/user-data", "--gateway", net.ADDRESS, "--dns", "10.77.0.53",
                      "--ip", "fd77::120/64", "--gateway", "fd77::1")
        try:
            connection, (source, _) = listener.accept()
        except TimeoutError:
            s.say(host.run("drover vm show web; drover vm console web < /dev/null", check=False).out)
            raise
        with connection:
            connection.settimeout(300)
            said = connection.makefile().read()
    s.check(source == ADDRESS, f"the guest connects from {source}")
    for line in (f"inet {ADDRESS}/24", "inet6 fd77::120/64", f"default via {net.ADDRESS} ", "default via fd77::1 ", "DNS=10.77.0.53"):
        s.check(line in said, f"the guest lacks '{line}': {said}")
    s.cluster.ask("vm", "kill", "web")
    said = host.run(f"! drover vm create twin {' '.join(words)} 2>&1").out
    s.check(ADDRESS in said and "web" in said, f"the refusal is: {said}")
    s.cluster.ask("vm", "create", "base", "--memory", "64M", "--disk", "64M,copies=1", "--no-start", "--ip", "10.77.0.121/24", "--gateway", net.ADDRESS)
    own_disks.wait(s, "base", "the disk is not created", lambda disk: disk["state"] == "ready", 300)
    said = host.run(f"! drover vm clone base twin --no-start --ip {ADDRESS}/24 2>&1", timeout=300).out
    s.check(ADDRESS in said and "web" in said, f"the refusal of the clone is: {said}")
    s.cluster.ask("vm", "clone", "base", "twin", "--no-start", "--ip", "10.77.0.122/24")
    (nic,) = s.cluster.read("/vms/twin")["spec"]["nics"]
    s.check((nic["ip"], nic["gateway"]) == ("10.77.0.122/24", net.ADDRESS), f"the clone's NIC is {nic}")
