# SPDX-License-Identifier: Apache-2.0
"""Speaks to tests/guests/inventory.c, and decodes its answers to named fields."""
import socket
import struct

import inventory_acpi
import process
from inventory_acpi import Fields, number, unpack, within

ANSWER = 0x500000
CPUID, MSR, APIC, REGISTER, IOAPIC, PORT, PCI, FILE, HYPERCALL = range(1, 10)
REGISTERS = ("reset_edx", "reset_cr0", "cr2", "cr4", "dr0", "dr7")
APIC_REGISTERS = {0x20: "id", 0x30: "version", 0x80: "tpr", 0xa0: "ppr", 0xd0: "ldr", 0xe0: "dfr", 0xf0: "svr",
                  0x280: "esr", 0x300: "icr", 0x310: "icr2", 0x320: "timer", 0x330: "thermal",
                  0x340: "performance", 0x350: "lint0", 0x360: "lint1", 0x370: "error", 0x380: "initial_count",
                  0x390: "count", 0x3e0: "divide",
                  **{base + 16 * i: f"{name}{i}" for base, name in ((0x100, "isr"), (0x180, "tmr"), (0x200, "irr"))
                     for i in range(8)}}
# MSRs that count time: the upper bits of the TSC and of Hyper-V's reference counter are compared, but none of the vCPU's
# run time. A software KVM shifts the TSC deadline by microseconds when the TSC is loaded.
CLOCK_MASKS = {0x10: -1 << 48, 0x40000020: -1 << 48, 0x40000010: 0, 0x6e0: -1 << 36}

PCI_HEADER = """vendor:2 device:2 command:2 status:2 revision:1 class:3 cache_line:1 latency:1 header:1 bist:1 bar0:4
    bar1:4 bar2:4 bar3:4 bar4:4 bar5:4 cardbus:4 subsystem_vendor:2 subsystem:2 rom:4 capabilities:1 reserved:7 line:1
    pin:1 min_grant:1 max_latency:1"""
CAPABILITIES = {
    0x01: "power features:2 control:2 data:2",
    0x05: "msi control:2 address:8 data:2",
    0x09: "virtio size:1 type:1 bar:1 id:3 offset:4 length:4",
    0x10: "express type:2 features:4 control:2 status:2 link:4 link_control:2 link_status:2 slot:8 root:8 features2:4",
    0x11: "msix control:2 table:4 pending:4",
    0x12: "sata revision:2 place:4",
}
VIRTIO_PARTS = {1: "common", 2: "notify", 3: "isr", 4: "device", 5: "window"}

# SMBIOS 2.8, chapter 7. A name that ends with $ is a string.
SMBIOS_ANCHOR = "anchor:4s checksum:1 length:1 major:1 minor:1 largest:2 revision:1 formatted:5 dmi:5s checksum2:1 " \
    "size:2 address:4 count:2 bcd:1"
SMBIOS = {
    1: "system maker$:1 product$:1 version$:1 serial$:1 uuid:16x wake:1 sku$:1 family$:1",
    3: """chassis maker$:1 type:1 version$:1 serial$:1 asset$:1 boot_state:1 power_state:1 thermal_state:1 security:1
        oem:4 height:1 cords:1 elements:1 element_size:1 sku$:1""",
    4: """processor socket$:1 type:1 family:1 maker$:1 signature:4 features:4 version$:1 voltage:1 clock:2 max_speed:2
        speed:2 status:1 upgrade:1 l1:2 l2:2 l3:2 serial$:1 asset$:1 part$:1 cores:1 cores_enabled:1 threads:1
        characteristics:2 family2:2""",
    16: "array location:1 use:1 correction:1 capacity:4 errors:2 devices:2 extended_capacity:8",
    17: """memory array:2 errors:2 total_width:2 data_width:2 size:2 form:1 set:1 locator$:1 bank$:1 type:1 detail:2
        speed:2 maker$:1 serial$:1 asset$:1 part$:1 attributes:1 extended_size:4 configured_speed:2 voltages:6""",
    19: "range start:4 end:4 array:2 width:1 extended_start:8 extended_end:8",
    32: "boot reserved:6 status:1",
    127: "end none:1",
}


def pci_fields(space: bytes) -> Fields:
    """Capabilities are named by their kind, wherever they are; what is left, by its offset."""
    fields, rest = unpack(PCI_HEADER, space[:64]), bytearray(space)
    at = int(fields.pop("capabilities"))
    while at != 0:
        name, layout = CAPABILITIES.get(space[at], f"capability{space[at]:02x} first:2").split(maxsplit=1)
        if name == "msi" and not space[at + 2] & 0x80:
            layout = layout.replace("address:8", "address:4")
        if name == "virtio":
            name, layout = f"virtio_{VIRTIO_PARTS[space[at + 3]]}", layout + " extra:4" * (space[at + 2] > 16)
        end = at + 2 + sum(int(word.split(":")[1]) for word in layout.split())
        fields |= within(name, unpack(layout, space[at + 2:end]) | {"present": 1})
        rest[at:end] = bytes(end - at)
        at = space[at + 1]
    return fields | {f"{offset:02x}": number(rest[offset:offset + 4]) for offset in range(64, 256, 4)}


def smbios_fields(anchor: bytes, data: bytes) -> Fields:
    entry = unpack(SMBIOS_ANCHOR, anchor)
    assert entry["size"] == len(data), "the size of the SMBIOS tables"
    fields: Fields = {name: entry[name] for name in ("anchor", "major", "minor", "dmi", "bcd")}
    handles: list[bytes] = []
    while data:
        end = data.index(b"\0\0", data[1]) + 2
        strings = ["", *data[data[1]:end].decode().split("\0")]
        assert end <= int(entry["largest"]) and data[2:4] not in handles, f"size or handle of SMBIOS type {data[0]}"
        name, layout = SMBIOS.get(data[0], f"type{data[0]} first:1").split(maxsplit=1)
        name += str(sum(key.startswith(name) and key.endswith(".length") for key in fields))
        for key, value in (unpack(layout, data[4:data[1]]) | {"length": data[1]}).items():
            fields[f"{name}.{key.rstrip('$')}"] = strings[int(value)] if key.endswith("$") else value
        handles.append(data[2:4])
        data = data[end:]
    assert entry["count"] == len(handles), "the number of SMBIOS structures"
    return fields


def value_fields(kind: int, unit: int, index: int, value: int) -> Fields:
    if kind == MSR:  # as one that reads 0 is not one that faults
        name = f"cpu{unit}.msr.{index:x}"
        return {name: value & CLOCK_MASKS.get(index, -1), f"{name}.readable": 1}
    if kind == APIC:
        return {f"cpu{unit}.apic.{APIC_REGISTERS[index]}": value}
    if kind == REGISTER:
        return {f"cpu{unit}.{REGISTERS[index]}": value}
    if kind == IOAPIC:
        pin = f"pin{(index - 16) // 2}.{('low', 'high')[index % 2]}"
        return {f"ioapic.{('id', 'version', 'arbitration')[index] if index < 16 else pin}": value}
    return {f"{({PORT: 'port', HYPERCALL: 'hypercall'})[kind]}.{index:x}": value}


def decode(answer: bytes) -> Fields:
    """A field that is missing counts as 0."""
    fields: Fields = {}
    files: dict[int, bytes] = {}
    at = 0
    while at < len(answer):
        kind, unit, size = struct.unpack_from("<BBH", answer, at)
        data = answer[at + 4:at + 4 + size]
        at += 4 + size
        if kind == CPUID:
            leaf, subleaf = struct.unpack_from("<II", data)
            fields |= within(f"cpu{unit}.cpuid.{leaf:x}.{subleaf}", unpack("eax:4 ebx:4 ecx:4 edx:4", data[8:]))
        elif kind == PCI:
            fields |= within(f"pci.{unit >> 3:02x}.{unit & 7}", pci_fields(data))
        elif kind == FILE:
            files[unit] = data
        else:
            fields |= value_fields(kind, unit, *struct.unpack("<IQ", data))
    if files:
        fields |= within("acpi", inventory_acpi.decode(files[0], files[1], files[2]))
        fields |= within("smbios", smbios_fields(files[3], files[4]))
        fields |= {f"e820.{start:x}+{size:x}": kind for start, size, kind in struct.iter_unpack("<QQI", files[5])}
    return fields


class Guest:
    """The guest behind a serial port's socket. `memory` is the file that holds its RAM."""

    def __init__(self, line: str, memory: str) -> None:
        self.memory = memory
        self.socket = socket.socket(socket.AF_UNIX)
        process.wait_until(lambda: self.socket.connect_ex(line) == 0, 30, line)
        self.socket.settimeout(120 * process.SLOWER)

    def ask(self, command: str) -> Fields:
        self.socket.sendall(command.encode())
        assert self.socket.recv(1) == b".", "the VMM has closed the serial port"
        with open(self.memory, "rb") as memory:
            memory.seek(ANSWER)
            return decode(memory.read(number(memory.read(4))))

    def close(self) -> None:
        self.socket.close()
