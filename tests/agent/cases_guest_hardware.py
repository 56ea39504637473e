# SPDX-License-Identifier: Apache-2.0
"""SCSI disks, SMBIOS strings and Windows' disk drivers, from the user's command to the VMM's command line."""
import contextlib
import json
import os
import pathlib
import socket
import subprocess
from collections.abc import Iterator

from cases_describe import with_fakes
from cases_gate import image
from loopback import Cluster, Host, need, until

BIOS = ("--memory", "64M", "--firmware", "bios", "--no-ha")
KERNEL = ("--memory", "32M", "--kernel", "/fake", "--no-ha")
IDENTITY = "bus=scsi,vendor=QEMU,product=QEMU HARDDISK,wwn=0x5000c50015ea71ac"


@contextlib.contextmanager
def vm(host: Host, name: str, *options: str) -> Iterator[str]:
    """Yields what its creation has printed on stderr."""
    done = host.drover("vm", "create", name, *options)
    try:
        need(done.returncode == 0, done.stderr)
        yield done.stderr
    finally:
        host.drover("vm", "kill", name)
        host.drover("vm", "delete", name)


def vmm_folder(c: Cluster, name: str) -> tuple[Host, str]:
    owner = next(host for host in c.hosts if host.name == c.hosts[0].vm(name)["host"])
    return owner, next(folder for folder in owner.vmms() if owner.vmm_status(folder).get("name") == name)


def vmm_values(c: Cluster, name: str, option: str) -> list[str]:
    owner, folder = vmm_folder(c, name)
    words = pathlib.Path(f"/proc/{owner.vmm_status(folder)['pid']}/cmdline").read_text(encoding="utf-8").split("\0")
    return [value for word, value in zip(words, words[1:], strict=False) if word == option]


def alerts(host: Host) -> list[str]:
    return [alert["text"] for alert in host.status()["alerts"] if alert["kind"] == "guest_driver_faulty"]


def case_scsi_disks_need_machine_5_and_are_hot_plugged(c: Cluster) -> None:
    """An older VM gets that version at its restart. The identity ends with the bus."""
    host, first, second = with_fakes(c), image(c, "scsi-1.raw"), image(c, "scsi-2.raw")
    for options, says in ((("--disk", f"{first},bus=scsi", "--machine", "4"), "does not support bus=scsi: use version 5"),
                          (("--disk", f"{first},bus=ide"), "virtio, scsi or sata"), (("--disk", f"{first},vendor=QEMU"), "add bus=scsi"),
                          (("--disk", f"{first},bus=scsi,wwn=5"), "16 hexadecimal digits"), (("--disk", f"{first},lun=1"), "vm create --help"),
                          (("--net", "acpi-slot=18", "--net", "acpi-slot=18"), "no other NIC")):
        host.refused("vm", "create", "db", *KERNEL, "--no-start", *options, says=says)
    with vm(host, "db", *KERNEL, "--machine", "4"):
        change = ("vm", "set", "db", "--machine", "0", "--disk", f"{first},{IDENTITY}")
        host.refused(*change, says="requires a restart")
        epoch = host.ok(*change, "--restart")["epoch"]
        need(vmm_values(c, "db", "--machine") == ["5"], "it has kept its machine version")
        need(set(IDENTITY.split(",")) <= set(vmm_values(c, "db", "--disk")[0].split(",")), f"{vmm_values(c, 'db', '--disk')}")
        need(host.ok("vm", "set", "db", "--disk", f"{second},bus=scsi")["epoch"] == epoch, "it was restarted")
        need("SCSI, vendor QEMU, product QEMU HARDDISK" in host.drover("vm", "show", "db").stdout, "vm show lacks the identity")
        need("no change" in host.drover("vm", "set", "db", "--virtio").stdout, "--virtio took its SCSI controller away")
        disk = host.ok("vm", "set", "db", "--disk", f"{first},bus=sata", "--restart")["spec"]["disks"][0]
        need([disk[field] for field in ("bus", "vendor", "product", "wwn")] == ["sata", "", "", ""], f"{disk}")


def case_smbios_strings_are_set_by_key(c: Cluster) -> None:
    host, strings = with_fakes(c), ["serial=A=1", "oem=b", "manufacturer=Acme, Inc.", "oem=a"]
    host.refused("vm", "create", "rok", *KERNEL, "--smbios", "serial=1", says="specify a firmware")
    host.refused("vm", "create", "rok", *BIOS, "--smbios", "serial=1", "--machine", "4", says="does not support smbios")
    with vm(host, "rok", *BIOS, *(f"--smbios={text}" for text in strings)):
        need(vmm_values(c, "rok", "--smbios") == strings, f"{vmm_values(c, 'rok', '--smbios')}")
        need("\nSMBIOS    manufacturer=Acme, Inc.\n" in host.drover("vm", "show", "rok").stdout, "vm show lacks the line")
        need("no change" in host.drover("vm", "set", "rok", "--smbios", "serial=A=1").stdout, "the same value is a change")
        host.ok("vm", "set", "rok", "--tags", "licensed")
        for text, says in (("serial=2", "requires a restart"), ("cereal=", "unknown key"), ("sku", "sku=VALUE"), ("sku=" + "x" * 5000, "too long")):
            host.refused("vm", "set", "rok", "--smbios", text, says=says)
        host.ok("vm", "set", "rok", "--smbios", "serial=", "--smbios", "oem=c", "--smbios", "sku=7", "--restart")
        need(vmm_values(c, "rok", "--smbios") == ["manufacturer=Acme, Inc.", "sku=7", "oem=c"], f"{vmm_values(c, 'rok', '--smbios')}")
        need(host.ok("vm", "set", "rok", "--smbios", "", "--restart")["spec"]["smbios"] == "", "some strings are left")


def case_windows_has_one_disk_queue_from_machine_5(c: Cluster) -> None:
    """So has a hot-plugged disk, or the VM could not migrate afterwards."""
    host, disk = with_fakes(c), image(c, "queues.raw")
    with vm(host, "sql", *KERNEL, "--hyperv", "--cpus", "2", "--machine", "4", "--disk", disk):
        need(",queues=" not in vmm_values(c, "sql", "--disk")[0], "an existing VM has other hardware")
        host.ok("vm", "set", "sql", "--machine", "5", "--restart")
        need(",queues=1" in vmm_values(c, "sql", "--disk")[0], "it has several queues")
        host.ok("vm", "set", "sql", "--disk", image(c, "queues-2.raw"))
        log = pathlib.Path(vmm_folder(c, "sql")[1], "vmm.log")
        until("the new disk has one queue", lambda: "new disk with queues=1" in log.read_text(encoding="utf-8"))
        host.ok("vm", "set", "sql", "--disk", f"{disk},queues=2", "--restart")
        need(",queues=2" in vmm_values(c, "sql", "--disk")[0], "the user's number is ignored")


def case_a_bus_change_says_what_windows_needs_first(c: Cluster) -> None:
    """At a terminal, the user can still back out."""
    host = c.hosts[0]
    with vm(host, "files", *BIOS, "--no-start", "--hyperv", "--disk", "/srv/c.img,bus=sata", "--disk", "/srv/d.img,bus=sata"):
        keyboard, terminal = os.openpty()
        with open(keyboard, "r+b", buffering=0) as user, open(terminal, "r+b", buffering=0) as line:
            user.write(b"no\n")
            done = subprocess.run([f"{host.build}/drover", "--socket", host.socket, "vm", "set", "files", "--virtio"], stdin=line, stderr=line, timeout=60, check=False)
        need(done.returncode == 1 and host.vm("files")["spec"]["disks"][0]["bus"] == "sata", "it did not ask")
        for options, driver in ((("--virtio",), "viostor"), (("--disk", "/srv/d.img,bus=scsi"), "vioscsi")):
            done = host.drover("vm", "set", "files", *options)
            need(done.returncode == 0 and done.stderr.count("OnlineAll") == 1 and driver in done.stderr, done.stderr)
        need(host.drover("vm", "set", "files", "--disk", "/srv/d.img,serial=d", "--no-hyperv").stderr == "", "the bus has not changed")
        need(host.drover("vm", "set", "files", "--disk", "/srv/d.img,bus=sata").stderr == "", "it is not Windows")


def case_a_faulty_driver_iso_is_known_by_its_label(c: Cluster) -> None:
    host, path = c.hosts[0], pathlib.Path(c.work, "drivers.iso")
    builds = {208: "", 262: "can hang", 271: "", 295: "", 294: "can corrupt", 285: "can corrupt"}
    for index, (build, says) in enumerate(builds.items()):
        path.write_bytes(bytes(32768) + (b"\1CD001\1".ljust(40, b"\0") + f"virtio-win-0.1.{build}".ljust(32).encode()).ljust(32768, b"\0"))
        done = host.drover("image", "add", str(path), "--name", f"virtio-win{index}.iso")
        need(done.returncode == 0 and (f"0.1.{build} {says}" in done.stderr if says else "warning" not in done.stderr), f"{build}: {done.stderr}")
    with vm(host, "dc", "--windows", *BIOS, "--no-start", "--disk", "/srv/dc.img") as said:
        need("warning" not in said and "virtio-win3.iso" in str(host.vm("dc")["spec"]["disks"]), "the last sound ISO is the default")
    with vm(host, "dc", "--windows", *BIOS, "--no-start", "--disk", "/srv/dc.img", "--cdrom", "virtio-win5.iso") as said:
        need(said.count("warning") == 1 and "0.1.285 can corrupt" in said, said)
        need("VM 'dc' has a CD-ROM with virtio-win 0.1.285" in host.drover("cluster", "status").stdout, f"{alerts(host)}")
        host.ok("vm", "set", "dc", "--eject", "virtio-win5.iso", "--cdrom", "virtio-win1.iso", "--disk", "/srv/dc.img,bus=scsi")
        need(alerts(host) == [], "0.1.262 is harmless with one queue")
        host.ok("vm", "set", "dc", "--disk", "/srv/dc.img,queues=2")
        need(len(alerts(host)) == 1, "0.1.262 hangs with two queues")
    for index in range(len(builds)):
        host.ok("image", "delete", f"virtio-win{index}.iso")


def answer_as_guest_agent(listener: socket.socket, command: str, answer: object) -> None:
    with listener.accept()[0] as link, link.makefile("rb") as lines:
        link.sendall(b'\xff{"return": %d}\n' % json.loads(lines.readline().lstrip(b"\xff"))["arguments"]["id"])
        need(json.loads(lines.readline())["execute"] == command, f"it does not ask for {command}")
        link.sendall(json.dumps({"return": answer}).encode() + b"\n")


def case_the_guest_agent_reveals_a_faulty_driver(c: Cluster) -> None:
    """The worst disk driver counts, on every host, until the VM's next start."""
    host = with_fakes(c)
    devices = [{"driver-version": f"100.101.104.{build}00", "id": {"type": "pci", "vendor-id": 0x1af4, "device-id": device}}
               for device, build in ((0x1041, 292), (0x1042, 271), (0x1004, 285))]
    with vm(host, "erp", *KERNEL, "--disk", f"{image(c, 'erp.raw')},bus=scsi"), socket.socket(socket.AF_UNIX) as listener:
        path = vmm_values(c, "erp", "--agent")[0].removeprefix("unix:")
        listener.settimeout(60)
        listener.bind(path + "~")
        listener.listen()
        os.rename(path + "~", path)
        answer_as_guest_agent(listener, "guest-get-osinfo", {"id": "mswindows"})
        answer_as_guest_agent(listener, "guest-get-devices", [None, {"driver-version": 1}, *devices])
        until("the alert", lambda: all("VM 'erp' uses virtio-win 0.1.285" in "".join(alerts(other)) for other in c.hosts), seconds=90, step=0.5)
        host.ok("vm", "reboot", "erp")
        until("the end of the alert", lambda: alerts(host) == [])


CASES = [case_scsi_disks_need_machine_5_and_are_hot_plugged, case_smbios_strings_are_set_by_key, case_windows_has_one_disk_queue_from_machine_5,
         case_a_bus_change_says_what_windows_needs_first, case_a_faulty_driver_iso_is_known_by_its_label, case_the_guest_agent_reveals_a_faulty_driver]
