# SPDX-License-Identifier: Apache-2.0
"""Decodes ACPI tables to named fields, after joining them as firmware does. Layouts are those of ACPI 6.3."""
import struct
from typing import Iterator

Fields = dict[str, int | str]
TABLES, RSDP = "etc/acpi/tables", "etc/acpi/rsdp"
BASE = 0x7f000000  # where the files are taken to be

HEADER = "signature:4s length:4 revision:1 checksum:1 oem:6s oem_table:8s oem_revision:4 creator:4s creator_revision:4"
LAYOUTS = {
    "FACP": """firmware_ctrl:4 dsdt:4 model:1 profile:1 sci:2 smi_command:4 acpi_enable:1 acpi_disable:1 s4bios:1 pstate:1
        pm1a_event:4 pm1b_event:4 pm1a_control:4 pm1b_control:4 pm2_control:4 timer:4 gpe0:4 gpe1:4 pm1_event_length:1
        pm1_control_length:1 pm2_length:1 timer_length:1 gpe0_length:1 gpe1_length:1 gpe1_base:1 cst:1 c2_latency:2
        c3_latency:2 flush_size:2 flush_stride:2 duty_offset:1 duty_width:1 day_alarm:1 month_alarm:1 century:1
        boot_flags:2 reserved:1 flags:4 reset:12g reset_value:1 arm_flags:2 minor:1 x_firmware_ctrl:8 x_dsdt:8
        x_pm1a_event:12g x_pm1b_event:12g x_pm1a_control:12g x_pm1b_control:12g x_pm2_control:12g x_timer:12g x_gpe0:12g
        x_gpe1:12g""",
    "APIC": "address:4 flags:4",
    "MCFG": "reserved:8 base:8 segment:2 first_bus:1 last_bus:1 reserved2:4",
    "WAET": "flags:4",
}
MADT_ENTRIES = {0: "processor uid:1 apic_id:1 flags:4", 1: "ioapic id:1 reserved:1 address:4 gsi_base:4",
                2: "override bus:1 irq:1 gsi:4 flags:2", 4: "nmi uid:1 flags:2 lint:1"}


def number(data: bytes) -> int:
    return int.from_bytes(data, "little")


def unpack(layout: str, data: bytes) -> Fields:
    """`layout`: name:size, with s for text, x for bytes and g for a generic address. Bytes beyond it are `rest`."""
    fields: Fields = {}
    for word in layout.split():
        name, kind = word.split(":")
        size = int(kind.rstrip("sxg"))
        part, data = data[:size], data[size:]
        if not part:
            break
        if kind.endswith("s"):
            fields[name] = part.decode().strip("\0 ")
        elif kind.endswith("x"):
            fields[name] = part.hex()
        elif kind.endswith("g"):
            fields |= within(name, unpack("space:1 bits:1 offset:1 access:1 address:8", part))
        else:
            fields[name] = number(part)
    return fields | ({"rest": data.hex()} if any(data) else {})


def within(prefix: str, fields: Fields) -> Fields:
    return {f"{prefix}.{name}": value for name, value in fields.items()}


def join(script: bytes, files: dict[str, bytearray]) -> None:
    """Runs the table loader's commands that add a pointer (2) or a checksum (3)."""
    for command, name, rest in struct.iter_unpack("<I56s68s", script):
        data = files.get(name.rstrip(b"\0").decode())
        if data is not None and command == 2:
            at, size = struct.unpack_from("<IB", rest, 56)
            data[at:at + size] = (number(data[at:at + size]) + BASE).to_bytes(size, "little")
        elif data is not None and command == 3:
            at, start, size = struct.unpack_from("<III", rest)
            data[at] = (data[at] - sum(data[start:start + size])) % 256


def resources(data: bytes) -> Iterator[str]:
    """The descriptors of a resource template."""
    while data[0] != 0x79:
        kind, start, size = (data[0], 3, number(data[1:3])) if data[0] & 0x80 else (data[0] & 0xf8, 1, data[0] & 7)
        body, data = data[start:start + size], data[start + size:]
        if kind == 0x20:
            yield f"irq:{number(body[:2]).bit_length() - 1}" + (f"/{body[2]:x}" if size == 3 and body[2] != 1 else "")
        elif kind == 0x40:
            yield f"io:{number(body[1:3]):x}+{body[6]:x}"
        elif kind == 0x86:
            yield f"memory:{number(body[1:5]):x}+{number(body[5:9]):x}"
        elif kind in (0x87, 0x88, 0x8a):
            width = (size - 3) // 5
            _, first, last, _, length = (number(body[3 + i * width:3 + (i + 1) * width]) for i in range(5))
            assert length == last - first + 1, f"a window of {length:#x} bytes from {first:#x} to {last:#x}"
            yield f"{('memory', 'io', 'bus')[body[0]]}:{first:x}-{last:x}/{body[1]:x}.{body[2]:x}"
        else:
            yield f"{kind:x}:{body.hex()}"


class Aml:
    """The objects that a DSDT declares, by path. Methods are not run."""

    def __init__(self, code: bytes) -> None:
        self.code, self.at = code, 0
        self.objects: dict[tuple[str, ...], int | str] = {}
        self.terms((), len(code))

    def take(self, size: int) -> bytes:
        self.at += size
        return self.code[self.at - size:self.at]

    def block_end(self) -> int:
        start, lead = self.at, self.take(1)[0]
        return start + (lead & 0xf | number(self.take(lead >> 6)) << 4 if lead >> 6 else lead)

    def path(self, scope: tuple[str, ...]) -> tuple[str, ...]:
        while self.code[self.at] in b"\\^":
            scope = () if self.take(1) == b"\\" else scope[:-1]
        count = 1
        if self.code[self.at] in b"\x00\x2e\x2f":
            count = {0: 0, 0x2e: 2}.get(self.take(1)[0], -1)
            count = self.take(1)[0] if count < 0 else count
        return scope + tuple(self.take(4).decode().rstrip("_") for _ in range(count))

    def value(self) -> int | str:
        opcode = self.take(1)[0]
        if opcode in (0, 1, 0xff):
            return opcode
        if opcode in (0xa, 0xb, 0xc, 0xe):
            return number(self.take({0xa: 1, 0xb: 2, 0xc: 4, 0xe: 8}[opcode]))
        if opcode == 0xd:
            return self.take(self.code.index(0, self.at) + 1 - self.at)[:-1].decode()
        if opcode == 0x11:
            end = self.block_end()
            self.value()
            return self.take(end - self.at).hex()
        if opcode == 0x12:
            end, items = self.block_end(), []
            self.take(1)
            while self.at < end:
                item = self.value()
                items.append(f"{item:x}" if isinstance(item, int) else item)
            return f"({','.join(items)})"
        self.at -= 1
        return ".".join(self.path(()))

    def terms(self, scope: tuple[str, ...], end: int) -> None:
        while self.at < end:
            opcode = self.take(2 if self.code[self.at] == 0x5b else 1).hex()
            if opcode in ("10", "5b82", "5b83"):  # Scope, Device, Processor
                inner_end, path = self.block_end(), self.path(scope)
                if opcode == "5b83":
                    self.objects[(*path, "_HID")] = "ACPI0007"  # the device that has replaced this statement
                    self.objects[(*path, "_UID")] = self.take(6)[0]
                self.terms(path, inner_end)
            elif opcode == "08":  # Name
                path = self.path(scope)
                self.objects[path] = self.value()
            elif opcode in ("14", "5b81"):  # Method, Field
                inner_end, path = self.block_end(), self.path(scope)
                if opcode == "14":
                    self.objects[path] = "method"
                self.at = inner_end
            elif opcode in ("5b80", "5b01"):  # OperationRegion, Mutex
                self.path(scope)
                self.take(1)
                for _ in range(2 if opcode == "5b80" else 0):
                    self.value()
            else:
                raise ValueError(f"AML opcode {opcode} at {self.at:#x} is not known")

    def device_name(self, path: tuple[str, ...]) -> str:
        """A device is named as an operating system identifies it, not by its place in the namespace."""
        address, uid = self.objects.get((*path, "_ADR")), self.objects.get((*path, "_UID"))
        hid = self.objects.get((*path, "_HID"))
        if self.objects.get((*path, "_CID")) == "VM_Gen_Counter":
            return "VM_Gen_Counter"
        if hid is not None:
            return eisa(hid) + ("" if uid is None else f"-{uid}".replace(" ", "_"))
        return f"slot{address >> 16:02x}.{address & 7}" if isinstance(address, int) else ".".join(path) or "root"

    def fields(self) -> Fields:
        """Names without an underscore are the table's own, and of no meaning to a guest."""
        fields: Fields = {}
        for (*path, name), value in self.objects.items():
            key = f"{self.device_name(tuple(path))}.{name}"
            if name == "_CRS" and value != "method":
                fields |= {f"{key}.{resource}": 1 for resource in resources(bytes.fromhex(str(value)))}
            elif name.startswith("_") or name == "ADDR":
                fields[key] = eisa(value) if name in ("_HID", "_CID") else value
        return fields


def eisa(value: int | str) -> str:
    if isinstance(value, str):
        return value
    word = int.from_bytes(value.to_bytes(4, "little"), "big")
    return "".join(chr(64 + (word >> shift & 31)) for shift in (26, 21, 16)) + f"{word & 0xffff:04X}"


def madt_entries(data: bytes) -> Fields:
    fields: Fields = {}
    while data:
        kind, layout = MADT_ENTRIES.get(data[0], f"type{data[0]} first:1").split(maxsplit=1)
        entry = unpack(layout, data[2:data[1]])
        fields |= within(f"{kind}{entry.get('irq', data[2])}", entry)
        data = data[data[1]:]
    return fields


def decode(script: bytes, rsdp_file: bytes, tables_file: bytes) -> Fields:
    """All tables that can be reached from the RSDP. A pointer becomes the signature at which it points."""
    rsdp, memory = bytearray(rsdp_file), bytearray(tables_file)
    join(script, {RSDP: rsdp, TABLES: memory})
    assert sum(rsdp[:20]) % 256 == 0 and sum(rsdp) % 256 == 0, "the RSDP's checksums"

    def table(address: int) -> bytes:
        at = address - BASE
        assert 0 <= at < len(memory), f"a pointer to {address:#x}"
        data = bytes(memory[at:at + number(memory[at + 4:at + 8])])
        assert data[:4] == b"FACS" or sum(data) % 256 == 0, f"the checksum of {data[:4]!r}"
        return data

    fields: Fields = {"RSDP.revision": rsdp[15], "RSDP.oem": rsdp[9:15].decode().strip()}
    waiting = [number(rsdp[16:20]), *([number(rsdp[24:32])] if rsdp[15] >= 2 else [])]
    while waiting:
        data = table(waiting.pop())
        name = data[:4].decode()
        if name == "FACS":
            fields |= within(name, unpack("length:4 hardware:4 waking:4 lock:4 flags:4 x_waking:8 version:1", data[4:]))
            continue
        found = unpack(HEADER, data[:36])
        del found["length"], found["checksum"], found["signature"]
        if name in ("RSDT", "XSDT"):
            listed = [address for address, in struct.iter_unpack("<I" if name == "RSDT" else "<Q", data[36:])]
            found["tables"] = ",".join(sorted(table(address)[:4].decode() for address in listed))
            waiting += listed
        elif name == "DSDT":
            found |= Aml(data[36:]).fields()
        elif name == "APIC":
            found |= unpack(LAYOUTS[name], data[36:44]) | madt_entries(data[44:])
        elif name == "SSDT":
            fields |= within("DSDT", Aml(data[36:]).fields())  # one namespace
        else:
            found |= unpack(LAYOUTS.get(name, ""), data[36:])
        for pointer in ("firmware_ctrl", "dsdt", "x_firmware_ctrl", "x_dsdt") if name == "FACP" else ():
            if found[pointer] != 0:
                waiting.append(int(found[pointer]))
                found[pointer] = table(waiting[-1])[:4].decode()
        fields |= within(name, found)
    return fields
