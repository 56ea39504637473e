# SPDX-License-Identifier: Apache-2.0
"""Hosts that are stock Debian servers (stock_image.py) with Drover installed by apt. They boot from their own disk, by GRUB.

Only their first start goes on from a saved state, as a boot takes an emulated host long: of a host that booted, and then installed Drover's
packages. Its clock, its name, its addresses and its machine id are set before droverd starts. From then on it is a server like any other:
what it writes stays, and each time that its power comes on it boots."""
from __future__ import annotations

import os
import subprocess
import threading
import time
from typing import TYPE_CHECKING

from . import image, net, old_release, paths, qemu, repository, saved, stock_image
from .host import DATA_DISK_BYTES, Host

if TYPE_CHECKING:
    from . import agent
    from .cluster import Lab

MEMORY_MIB = 1024
DISK = "root.raw"
CARD = f"enp0s{qemu.CARD_SLOT}"
BOOTED, INSTALLED = "stock-booted", "stock-installed"
BOOT_S = 900  # on a machine that is busy with other things
WAIT_BOOTED = "systemctl is-system-running --wait"
# The installer's last step.
OWN_GRUB = "grub-install /dev/vda && update-grub"
# A host's own state is made by its first start of droverd. The disk with what guests boot is another one by then; on a very busy machine
# systemd has given it up, and would again at each boot.
FORGET = ("sed -i s/,nofail/,nofail,x-systemd.device-timeout=900/ /etc/fstab && systemctl stop droverd && "
          "{ ! mountpoint -q /opt/drover || umount /opt/drover; } && rm -rf /var/lib/drover /var/lib/apt/lists/* && fstrim / && sync")
INTERFACE = f"""
# The primary network interface
allow-hotplug {CARD}
iface {CARD} inet static
\taddress {{address}}/{net.PREFIX}
"""
# What differs between servers. The journal goes on under the old id, and journalctl looks for it under the new one. Disks have another
# content since the kernel read them.
NAME = """set -e
date -s @{now:.3f} > /dev/null
hostname {name}
echo {name} > /etc/hostname
printf '{hosts}' > /etc/hosts
ln -sfn "$(cat /etc/machine-id)" /var/log/journal/{machine}
echo {machine} > /etc/machine-id
until test -e /sys/class/net/{card}; do sleep 0.2; done # systemd does not wait for a card that nothing names yet
printf '{interface}' >> /etc/network/interfaces
ip link set {card} address {mac}
blockdev --flushbufs /dev/vd[b-z]
if mountpoint -q /opt/drover; then # it has booted
    systemctl stop droverd
    rm -rf /var/lib/drover
else
    mount /opt/drover
fi
ifup {card}
systemctl start droverd
drover node bridge
"""


class StockHost(Host):
    """One such server. The spare disk is /dev/disk/by-id/virtio-data."""

    def __init__(self, lab: Lab, number: int, cpus: int, memory_mib: int) -> None:
        self._is_new, self._is_named = True, False
        super().__init__(lab, number, cpus, memory_mib)
        self.own_disk = self._overlay()
        self.address_words = ["--address", self.name]

    @property
    def saved(self) -> str | None:
        return self.lab.saved if self._is_new and not self.lacks and not paths.accelerated() else None

    def wait_ready(self, timeout: float = 400) -> None:
        """Three emulated servers that boot together through GRUB need over two minutes on two CPUs."""
        super().wait_ready(timeout)

    def wipe(self) -> None:
        """An empty spare disk, and a server that nobody has used. Only while the power is off."""
        self._is_new, self._is_named = True, False
        self.own_disk = self._overlay()
        with open(self.data_disk, "wb") as f:
            f.truncate(DATA_DISK_BYTES)

    def _overlay(self) -> tuple[str, str]:
        return os.path.join(self.lab.run.disks, f"{self.name}-root.qcow2"), "qcow2"

    def _make_disk(self) -> None:
        source = os.path.join(self.lab.saved, DISK) if self.lab.saved else stock_image.ensure()
        if self.saves_to:
            path = os.path.join(self.saves_to, DISK)
            self.own_disk = path, "raw"
            subprocess.run(["cp", "--sparse=always", source, path], check=True)
        else:
            subprocess.run(["qemu-img", "create", "-q", "-f", "qcow2", "-F", "raw", "-b", source, self._overlay()[0]], check=True)

    def _start(self) -> None:
        if self._is_new:
            self._make_disk()
        super()._start()
        self._is_new = False

    def _introduce(self, current: agent.Agent, is_up: threading.Event) -> None:
        while not current.ready.wait(1):
            if current is not self._agent:
                return
        try:
            self.run(WAIT_BOOTED, timeout=BOOT_S, check=False)
            if not self._is_named:
                self.run(self._name_words(), timeout=BOOT_S)
                self._is_named = True
            is_up.set()
        except paths.LabError as error:
            self._say(str(error))

    def collect(self, folder: str, closely: bool = True) -> None:
        """Its journal is on its own disk."""
        super().collect(folder, closely)
        try:
            journal = self.run("journalctl --no-pager -o short-precise -n 20000", timeout=60, check=False).out
        except paths.LabError:
            return  # it is off
        with open(os.path.join(folder, self.name, "journal.log"), "w", encoding="utf-8") as f:
            f.write(journal)

    def _name_words(self) -> str:
        others = "".join(f"{host.address}\\t{host.name}\\n" for host in self.lab.hosts if host is not self)
        return NAME.format(now=time.time(), name=self.name, machine=self.machine_id, mac=self.mac, card=CARD,
                           hosts=f"127.0.0.1\\tlocalhost\\n127.0.1.1\\t{self.name}\\n{others}",
                           interface=INTERFACE.format(address=self.address).replace("\n", "\\n").replace("\t", "\\t"))


def _finish(host: Host) -> None:
    host.run(WAIT_BOOTED, timeout=BOOT_S, check=False)
    host.run(f"{OWN_GRUB} && sync", timeout=BOOT_S)


def _install(host: Host, packages: str) -> None:
    host.run(f"date -s @{time.time():.3f}")
    repository.offer(host, image.stock_release(), packages)
    repository.install(host)
    host.run(FORGET, timeout=BOOT_S)


def ensure_booted(lab: Lab, refresh: bool = False) -> str:
    """The state without Drover, which is kept for as long as Debian is the same."""
    host = lab.hosts[0]

    def boot(folder: str) -> None:
        host.wipe()
        saved.save(host, folder, _finish)

    key = saved.key_of(host, [*qemu.command_line(host), stock_image.ensure()], __file__)
    return saved.take(lab, BOOTED, "the saved state of a stock host", key, boot, refresh)


def ensure(lab: Lab, refresh: bool = False) -> str:
    """The folder with disk and state that the lab's hosts start from; all are off. Made first if it isn't there."""
    host = lab.hosts[0]
    packages = old_release.packages(lab.installed_release) if lab.installed_release else repository.ensure(image.stock_release())

    def install(folder: str) -> None:
        lab.saved = ensure_booted(lab, refresh)
        host.wipe()
        subprocess.run(["cp", "--sparse=always", os.path.join(lab.saved, saved.MEMORY), folder], check=True)
        saved.save(host, folder, lambda host: _install(host, packages))

    key = saved.key_of(host, [*qemu.command_line(host), stock_image.ensure(), packages], __file__)
    folder = saved.take(lab, INSTALLED, "the saved state of a stock host with Drover", key, install, refresh)
    host.wipe()
    return folder
