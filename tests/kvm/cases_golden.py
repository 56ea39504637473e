# SPDX-License-Identifier: Apache-2.0
"""Guests of earlier releases, as they were recorded (tests/golden/README.md), arrive here and go on; what can't be taken is
refused by name, before its memory or after."""
import io
import lzma
import os
import re
import socket
import struct
import subprocess
import tarfile
import zlib

from cases_cdrom import iso_make
from cases_firmware import UEFI, missing
from process import Vmm, guest, processor_is_emulated, wait_until

GOLDEN = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../golden")
MAGIC, HEADER, MIGRATION = b"DRVR", 16, 3
REFUSE, READY, GO, DONE, ABORT = 3, 9, 10, 11, 12
BEAT = re.compile(r"beat (\d+) writes (\d+) checked (\d+) errors (\d+) ")


def processor():
    with open("/proc/cpuinfo", encoding="ascii") as file:
        is_intel = "GenuineIntel" in file.read()
    return "intel" if is_intel else "emulated" if processor_is_emulated() else "amd"


def recorded(release, of_processor=None):
    """(all before the go, the go), of a guest of a processor such as this host's, or that one."""
    name = f"{release}-{of_processor or processor()}.stream.xz"
    with lzma.open(os.path.join(GOLDEN, name)) as file:
        return before_and_go(file.read())


def before_and_go(data):
    """From protocol 3 on, forwarded network frames follow the go, and stay with it."""
    at = data.rindex(MAGIC)
    while struct.unpack(">H", data[at + HEADER:at + HEADER + 2])[0] != GO:
        at = data.rindex(MAGIC, 0, at)
    return data[:at], data[at:]


def message(link):
    """(type, payload) of the next one."""
    def exactly(size):
        data = b""
        while len(data) < size:
            got = link.recv(size - len(data))
            assert got, "the target closed the connection"
            data += got
        return data
    header = exactly(HEADER)
    assert header[:4] == MAGIC
    payload = exactly(struct.unpack(">I", header[8:12])[0])
    return struct.unpack(">H", payload[:2])[0], payload


def wait_message(link, *types):
    while True:
        kind, payload = message(link)
        if kind in types:
            return kind, payload


def replay(vm, before, go):
    """What the target said last: DONE, REFUSE or ABORT with its reason."""
    uri = vm.command("status")["incoming_uri"]
    link = socket.create_connection(("127.0.0.1", int(uri.rsplit(":", 1)[1])), 300)
    with link:
        try:
            link.sendall(before)
        except ConnectionError:
            pass  # it has refused already, and says why
        kind, payload = wait_message(link, READY, REFUSE, ABORT)
        if kind == READY:
            link.sendall(go)
            kind, payload = wait_message(link, DONE, ABORT)
        return kind, payload.decode(errors="replace")


class Taps:
    """Of nobody, for guests that have a network."""

    def __init__(self, *names):
        self.names = names or ("golden0", "golden0e")

    def __enter__(self):
        for name in self.names:
            subprocess.run(["ip", "tuntap", "add", name, "mode", "tap"], check=True)
        return self

    def __exit__(self, *_):
        for name in self.names:
            subprocess.run(["ip", "link", "del", name], check=True)


def target(folder, *options, cpus=2):
    disk = os.path.join(folder, "disk.raw")
    with open(disk, "wb") as file:
        file.truncate(1 << 20)
    return Vmm(folder, guest("checker"), "--disk", disk, "--net", "tap=golden0,mac=02:00:00:00:00:01", "--incoming",
               "tcp:127.0.0.1:0", *options, name="golden", memory="32M", cpus=cpus)


def beats(vm):
    return [tuple(map(int, found)) for found in BEAT.findall(vm.text())]


def section_versions_raised(data, old, new):
    """The stream with `old` replaced by `new`, which is as long, in its STATE; checksums made good again."""
    at = data.rindex(MAGIC)
    size = struct.unpack(">I", data[at + 8:at + 12])[0]
    payload = data[at + HEADER:at + HEADER + size].replace(old, new)
    assert len(payload) == size and payload != data[at + HEADER:at + HEADER + size]
    return data[:at + 12] + struct.pack(">I", zlib.crc32(payload)) + payload + data[at + HEADER + size:]


def not_to_be_had(said):
    if "lacks" not in said:
        return False
    print(f"skip: the recorded guest's processor is not to be had here: {said[6:]}")
    return True


def test_guest_of_release_0_1_arrives_and_goes_on(folder):
    before, go = recorded("release-0.1")
    with Taps(), target(folder, "--machine", "1") as vm:
        kind, said = replay(vm, before, go)
        if not_to_be_had(said):
            return
        assert kind == DONE, said
        wait_until(lambda: len(beats(vm)) >= 3, 30, "beats of the guest")
        # It counts on where it was, and has lost no page of its memory.
        assert beats(vm)[0][0] > 10 and all(beat[3] == 0 for beat in beats(vm)), beats(vm)


def test_guest_of_release_0_1_is_refused_by_a_newer_machine(folder):
    before, go = recorded("release-0.1")
    with Taps(), target(folder) as vm:
        kind, said = replay(vm, before, go)
        assert kind == REFUSE and "start the target with --machine 1" in said, said


def test_guest_of_another_vendors_processor_is_refused(folder):
    before, go = recorded("release-0.1", "amd" if processor() == "intel" else "intel")
    with Taps(), target(folder, "--machine", "1") as vm:
        kind, said = replay(vm, before, go)
        assert kind in (REFUSE, ABORT) and "is from another vendor than the guest's: choose another host" in said, said


def test_newer_state_is_refused_by_the_name_of_its_section(folder):
    before, go = recorded("release-0.1")
    # Name and version of one section, as protobuf has them: "rtc", instance 0 (left out), version 1.
    with Taps(), target(folder, "--machine", "1") as vm:
        kind, said = replay(vm, section_versions_raised(before, b"\x0a\x03rtc\x18\x01", b"\x0a\x03rtc\x18\x07"), go)
        if not_to_be_had(said):
            return
        assert kind == ABORT and "rtc has version 7, but this program reads 1" in said, said


def test_older_machine_has_no_newer_devices(folder):
    words = Vmm(folder, guest("hello"), "--machine", "1", "--vsock", "cid=7,unix=" + os.path.join(folder, "v"))
    status, said = words.ended()
    assert status != 0 and "--machine 1 does not support --vsock: omit one of the two" in said, said


# ---- machine 2 (release 5823d9b), 3 (95c0ca87, 1c5d3d25), 4 (0.2.0, 2114098e) and 5 (0.3.0) --

# The UEFI Shell's `setvar` made it.
VARIABLE, VARIABLE_GUID, VARIABLE_VALUE = "golden", "5823d9be-4e3f-4c97-9201-2b1ccd8a96c0", bytes.fromhex("5823d9be")
MACHINES = {"5823d9b": 2, "95c0ca87": 3, "1c5d3d25": 3, "0.2.0": 4, "2114098e": 4, "0.3.0": 5}  # the newest of each release


def uefi_machine(machine: int) -> list[str]:
    strings = ["--smbios", "serial=golden", "--smbios", "oem=first"] if machine >= 5 else []
    return ["--machine", str(machine), "--cpu", "x86-64-v2", "--firmware", "uefi", *strings]


def whole_machine(machine: int, folder: str, kernel: str, *options: str, name: str = "golden", tap: str = "golden0") -> Vmm:
    """With every device that such a machine without firmware has. tests/golden/record starts its guests by this, too: what it asks for must be
    known to that release."""
    def path(file: str) -> str:
        return os.path.join(folder, file)
    if not os.path.exists(path("disk.raw")):
        with open(path("disk.raw"), "wb") as file:
            file.truncate(1 << 20)
    if not os.path.exists(path("disk.qcow2")):
        subprocess.run(["qemu-img", "create", "-q", "-f", "qcow2", path("disk.qcow2"), "1M"], check=True)
        iso_make(folder, blocks=100)
    if machine >= 3:
        with open(path("sata.raw"), "ab") as file:
            file.truncate(1 << 20)
        options = ("--disk", path("sata.raw") + ",bus=sata", "--screen", f"unix:{path(name + '.vnc')}", "--agent", f"unix:{path(name + '.agent')}",
                   *options)
    if machine >= 4:
        options = ("--watchdog", "on", *options)
    if machine >= 5:
        with open(path("scsi.raw"), "ab") as file:
            file.truncate(1 << 20)
        options = ("--disk", path("scsi.raw") + ",bus=scsi,serial=scsi,vendor=GOLDEN,product=DISK,wwn=0x5000c50015ea71ac",
                   "--net", f"tap={tap}e,mac=02:00:00:00:00:02,model=e1000e,acpi-slot=18", *options)
    cmdline = {"checker": "used=4 hot=1 rate=300 khz=2000000", "block": "blocks=64"}[kernel]
    return Vmm(folder, guest(kernel), "--machine", str(machine), "--cpu", "x86-64-v2", "--disk", path("disk.raw") + ",serial=golden,queues=2,iops=5000,bps=50M",
               "--disk", path("disk.qcow2") + ",format=qcow2", "--cdrom", path("image.iso"),
               "--net", f"tap={tap},mac=02:00:00:00:00:01,mtu=1400,bps=10M,any-mac,vhost=off",
               "--vsock", f"cid=7,unix={path(name + '.vsock')}", "--console", "file:" + path(name + ".console"), "--on-panic", "pause", *options,
               name=name, memory="64M" if machine >= 3 else "32M", cpus=2, cmdline=cmdline)


def kept(release: str, name: str) -> bytes | None:
    """A file of a release that depends on the host's processor; None, told, if there is none for this host's."""
    path = os.path.join(GOLDEN, release, name.format(processor()))
    if not os.path.exists(path):
        print(f"skip: nothing of {release} was recorded on a processor such as this host's ({processor()})")
        return None
    with lzma.open(path) as file:
        return file.read()


def unpacked(data: bytes, folder: str) -> str:
    with tarfile.open(fileobj=io.BytesIO(data)) as tar:
        tar.extractall(folder)
    return folder


def without_disk_names(before: bytes) -> bytes:
    """The stream for disks that are others than the recorded ones: its hello tells them in a field that no release knows, in place of
    field 80 of Machine (proto/device_state.proto)."""
    size = struct.unpack(">I", before[8:12])[0]
    hello = re.sub(rb"\x82\x05(?=.\n.host:)", b"\xba\x3e", before[HEADER:HEADER + size], flags=re.DOTALL)
    return before[:12] + struct.pack(">I", zlib.crc32(hello)) + hello + before[HEADER + size:]


def arrives_and_goes_on(release: str, folder: str) -> None:
    machine = MACHINES[release]
    data = kept(release, f"machine-{machine}-{{}}.stream.xz")
    if data is None:
        return
    with Taps(), whole_machine(machine, folder, "checker", "--incoming", "tcp:127.0.0.1:0") as vm:
        before, go = before_and_go(data)
        kind, said = replay(vm, without_disk_names(before), go)
        if not_to_be_had(said):
            return
        assert kind == DONE, said
        wait_until(lambda: len(beats(vm)) >= 3, 30, "beats of the guest")
        assert beats(vm)[0][0] > 10 and all(beat[3] == 0 for beat in beats(vm)), beats(vm)


def test_machine_2_of_5823d9b_arrives_and_goes_on(folder):
    arrives_and_goes_on("5823d9b", folder)


def test_machine_3_of_95c0ca87_arrives_and_goes_on(folder):
    arrives_and_goes_on("95c0ca87", folder)


def test_machine_3_of_1c5d3d25_arrives_and_goes_on(folder):
    arrives_and_goes_on("1c5d3d25", folder)


def test_machine_4_of_0_2_0_arrives_and_goes_on(folder):
    arrives_and_goes_on("0.2.0", folder)


def test_machine_4_of_2114098e_arrives_and_goes_on(folder):
    arrives_and_goes_on("2114098e", folder)


def test_machine_5_of_0_3_0_arrives_and_goes_on(folder):
    arrives_and_goes_on("0.3.0", folder)


def snapshot_goes_on(release: str, folder: str) -> None:
    """The guest was writing to its disk: it goes on there, and finds all that it wrote."""
    data = kept(release, "snapshot-{}.tar.xz")
    if data is None:
        return
    snapshot = unpacked(data, os.path.join(folder, "snapshot"))
    os.rename(os.path.join(snapshot, "disk.raw"), os.path.join(folder, "disk.raw"))
    with Taps(), whole_machine(MACHINES[release], folder, "block", "--incoming", f"file:{snapshot},force") as vm:
        assert vm.command("status")["state"] == "paused"
        vm.command("resume")
        wait_until(lambda: vm.text().count("verified") >= 2, 60, "what it wrote")
        assert "WRONG" not in vm.text() and "FAILED" not in vm.text(), vm.text()[-300:]


def test_snapshot_of_5823d9b_goes_on_with_its_disk(folder):
    snapshot_goes_on("5823d9b", folder)


def test_snapshot_of_95c0ca87_goes_on_with_its_disk(folder):
    snapshot_goes_on("95c0ca87", folder)


def test_snapshot_of_1c5d3d25_goes_on_with_its_disk(folder):
    snapshot_goes_on("1c5d3d25", folder)


def test_snapshot_of_0_2_0_goes_on_with_its_disk(folder):
    snapshot_goes_on("0.2.0", folder)


def test_snapshot_of_2114098e_goes_on_with_its_disk(folder):
    snapshot_goes_on("2114098e", folder)


def test_snapshot_of_0_3_0_goes_on_with_its_disk(folder):
    snapshot_goes_on("0.3.0", folder)


def variables_name(of_processor: str) -> str:
    return "uefi.vars" if of_processor == "emulated" else f"uefi-{of_processor}.vars"


def uefi_variables(release: str, of_processor: str = "emulated") -> bytes:
    with lzma.open(os.path.join(GOLDEN, release, variables_name(of_processor) + ".xz")) as file:
        variables = file.read()
    assert VARIABLE.encode("utf-16-le") in variables and VARIABLE_VALUE in variables
    return variables


def crc32c(data: bytes) -> int:
    crc = 0xffffffff
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x82f63b78 if crc & 1 else 0)
    return crc ^ 0xffffffff


def without_memory(snapshot: str, memory_bytes: int) -> None:
    """The memory of this machine was not kept: an empty one takes its place, with the manifest's checksum of it."""
    with open(os.path.join(snapshot, "memory"), "wb") as file:
        file.truncate(memory_bytes)
    pages = bytes(memory_bytes // 4096 * 4)
    with open(os.path.join(snapshot, "pages"), "wb") as file:
        file.write(pages)
    path = os.path.join(snapshot, "manifest")
    with open(path, "rb") as file:
        data = file.read()
    payload = re.sub(rb"\x35....(?=\x38)", b"\x35" + struct.pack("<I", crc32c(pages)), data[HEADER:], count=1, flags=re.DOTALL)  # fields 6 and 7
    with open(path, "wb") as file:
        file.write(data[:HEADER - 4] + struct.pack(">I", zlib.crc32(payload)) + payload)


def uefi_machine_loads_whole(release: str, folder: str) -> None:
    """With its variables, which are part of the saved state: it is saved again with the same ones."""
    data = kept(release, "uefi-{}.tar.xz")
    if data is None or missing(UEFI):
        return
    snapshot, again = unpacked(data, os.path.join(folder, "snapshot")), os.path.join(folder, "again")
    without_memory(snapshot, 128 << 20)
    with Vmm(folder, None, *uefi_machine(MACHINES[release]), "--vars", os.path.join(folder, "vars"), "--incoming", f"file:{snapshot}", memory="128M") as vm:
        assert vm.command("status")["state"] == "paused"
        vm.command("snapshot", again)
    with open(os.path.join(again, "state"), "rb") as file:
        assert uefi_variables(release, processor()) in file.read()


def test_uefi_machine_of_5823d9b_loads_whole(folder):
    uefi_machine_loads_whole("5823d9b", folder)


def test_uefi_machine_of_95c0ca87_loads_whole(folder):
    uefi_machine_loads_whole("95c0ca87", folder)


def test_uefi_machine_of_1c5d3d25_loads_whole(folder):
    uefi_machine_loads_whole("1c5d3d25", folder)


def test_uefi_machine_of_0_2_0_loads_whole(folder):
    uefi_machine_loads_whole("0.2.0", folder)


def test_uefi_machine_of_2114098e_loads_whole(folder):
    uefi_machine_loads_whole("2114098e", folder)


def test_uefi_machine_of_0_3_0_loads_whole(folder):
    uefi_machine_loads_whole("0.3.0", folder)


def test_uefi_variables_of_5823d9b_are_taken(folder):
    if missing(UEFI):
        return
    path, variables = os.path.join(folder, "vars"), uefi_variables("5823d9b")
    with open(path, "wb") as file:
        file.write(variables)
    with Vmm(folder, None, "--machine", "2", "--firmware", "uefi", "--vars", path, "--paused", memory="128M") as vm:
        vm.command("quit")
        vm.ended()
    with open(path, "rb") as file:
        assert file.read() == variables
