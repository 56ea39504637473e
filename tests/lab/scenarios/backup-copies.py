# SPDX-License-Identifier: Apache-2.0
"""The NAS burns with a host. What an SFTP server has is enough: a file, a VM, and on a new server, which knows only the copy's address and
its key, everything."""
from __future__ import annotations

import time
from typing import TYPE_CHECKING

from lab import drover, nas, settings
from lab.nas import sftp

if TYPE_CHECKING:
    from lab.host import Host
    from lab.scenario import Scenario

COVERS = ("backup", "node-agent/agent", "node-agent/decide", "consensus", "cli")
FRESH = SPOILS = True
LONG = True  # ten minutes in emulated hosts
MEMORY_MIB = 2048  # a small VM reads the files
MIB = 34
IMAGE = "/var/lib/drover/web.img"
# A file system with one file, and random bytes behind it, which show that all came back.
DISK = ("mkdir -p /run/tree/etc && echo 'of the copy' > /run/tree/etc/motd && mke2fs -q -t ext4 -d /run/tree {path} 16M && "
        f"head -c {MIB - 16}M /dev/urandom >> {{path}}")
KERNEL = f"cp {drover.KERNEL} /boot/vmlinuz-$(uname -r)"  # the lab's hosts have the one that runs there elsewhere


def create(s: Scenario, host: Host) -> None:
    """A VM that is off."""
    host.run(DISK.format(path=IMAGE), timeout=120)
    s.cluster.ask("disk", "import", "web", IMAGE, "--copies", "1", "--on", host.name, timeout=600)
    s.cluster.ask("vm", "create", "web", "--memory", drover.GUEST_MEMORY, "--kernel", drover.KERNEL, "--initrd", drover.INITRD, "--cmdline",
                  "console=ttyS0 quiet", "--disk", "web", "--no-start")


def typed(s: Scenario, host: Host, figure: str, command: str) -> str:
    """What an administrator sees of it."""
    began = time.monotonic()
    said = host.run(command, timeout=600 * settings.slack(), check=False)
    s.figure(figure + "_s", time.monotonic() - began)
    s.say(f"{command}: {said.out}{said.err}")
    s.check(said.status == 0, f"{command}: {said.err}")
    return f"{said.out}{said.err}"


def check_disk(s: Scenario, host: Host) -> None:
    disk = host.api("/disks/" + host.api("/vms/web")["spec"]["disks"][0]["disk"])
    s.check(all(copy["host"] != s.lab.hosts[0].name for copy in disk["copies"]), f"the restore has put a replica on the lost host: {disk}")
    saved = host.run(f"sha256sum < {IMAGE}", timeout=120).out
    current = {copy["host"] for copy in disk["copies"] if copy["state"] == "current"}
    holders = [one for one in s.lab.hosts if one.name in current]
    s.check_safety(bool(holders), f"the restored disk has no current replica: {disk}")
    for holder in holders:
        # What DRBD writes goes past the page cache of the device below it.
        found = holder.run(f"dd if=/dev/mapper/drover-{disk['uid']}-data bs=1M count={MIB} iflag=direct status=none | sha256sum", timeout=120)
        s.check_safety(found.out == saved, f"{holder.name} has another disk than was saved: {found.err} {disk}")


def run(s: Scenario) -> None:
    burnt, server, host = s.lab.hosts
    nas.serve(burnt)
    login = sftp.serve(server)
    place = sftp.place(server)
    create(s, host)
    key = s.cluster.ask("backup", "to", f"nfs://{burnt.address}/")["key"]
    for other in (burnt, host):
        other.run("cat > /run/login", stdin=login.encode())
    end = time.monotonic() + 240 * settings.slack()
    while not s.cluster.read("/backups")["copies"]:  # an emulated host needs long for its first login
        s.check(time.monotonic() < end, "the SFTP server is not taken as a second place")
        s.say(host.run(f"drover backup copy to {place} --ssh-key /run/login", timeout=120, check=False).err)
    s.cluster.ask("backup", "now", "web", timeout=600)
    typed(s, host, "copy", "drover backup copy now")
    burnt.power_cut()
    s.cluster.wait_vm("web", lambda vm: True, 60, state="stopped")
    host.run(KERNEL)
    s.check(" done" in typed(s, host, "list", "drover backup list web"), "the backup is not listed")
    said = typed(s, host, "file", "drover vm files web /etc/motd")
    s.check_safety(said == "of the copy\n", f"it is not the file: {said}")
    host.run("drover vm delete web --disks", timeout=120)
    s.check(any(event["kind"] == "host.suspect" for event in s.cluster.events()), "the lost host has not been reported yet")
    typed(s, host, "restore", "drover vm restore web --no-start")
    check_disk(s, host)
    server.run("systemctl stop droverd", timeout=120)
    host.run(["drover", "cluster", "leave", "--force"], timeout=120)
    drover.command(host, "cluster", "init", "--address", host.address, "--name", host.name, "--lease-ms", str(settings.lease_ms()))
    drover.pin_disk_cache(host)
    said = typed(s, host, "found", f"echo {key} | drover backup to {place} --key - --ssh-key /run/login")
    s.check("1 backup is in this target" in said, f"it is not found: {said}")
    typed(s, host, "all", "drover vm restore --all --yes")
    check_disk(s, host)


def end(s: Scenario) -> None:
    sftp.stop(s.lab.hosts[1])
