# SPDX-License-Identifier: Apache-2.0
"""Runs drover-container as droverd does, on disk files, and speaks its protocols. The caller has called isolate()."""
from __future__ import annotations

import contextlib
import fcntl
import io
import json
import os
import shutil
import socket
import struct
import subprocess
import sys
import tarfile
import time
import zlib
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any, TypeVar

BUILD = os.path.abspath(os.environ.get("DROVER_BUILD", "."))
PATIENCE_S = 60
RUN_STATES = ["", "running", "paused", "frozen", "incoming", "handed over", "stopped", "failed", "freezing"]
MIGRATION_STATES = ["none", "connecting", "precopy", "handover", "done", "failed", "cancelled", "unknown"]
# Field numbers of proto/control.proto and proto/cluster/vm_spec.proto.
ORDERS = {"status": 10, "pause": 11, "resume": 12, "power_button": 13, "quit": 14, "lease": 15, "migrate": 16, "migrate_cancel": 17, "reclaim": 18,
          "balloon": 24, "migrate_links": 25, "room": 440}
SPEC = {"name": 1, "memory": 2, "cpus": 3, "ha": 10, "ssh_keys": 180, "user": 181, "instance_id": 183, "stop_timeout": 1421, "dns": 2310,
        "container": 2400, "init": 2401, "env": 2402, "host_paths": 2403, "devices": 2404}
DISK = {"path": 1, "readonly": 2, "mount": 2400}
NIC = {"mac": 1, "any_mac": 6, "ip": 2310, "gateway": 2311, "ip6": 2312, "gateway6": 2313}
APPLETS = ("sh cat chpasswd cp date dd df echo false grep head hostname id ip kill ln ls mkdir mkfifo mknod mount mv ping poweroff reboot rm sleep stat "
           "stty sync touch true tty wc").split()
T = TypeVar("T")


def missing() -> str:
    """Why containers cannot run here; empty if they can."""
    lacks = [name for name in ("crun", "busybox", "mke2fs", "ip") if not shutil.which(name)]
    lacks += [path for path in ("/dev/fuse", "/dev/loop-control") if not os.path.exists(path)]
    return "needs root" if os.geteuid() != 0 else f"needs {', '.join(lacks)}: run 'deploy/install-packages lab'" if lacks else ""


def isolate() -> None:
    """Restarts this program in namespaces of its own, where cgroup v2 is in its usual place even on a host with both versions."""
    if "DROVER_CONTAINER_ISOLATED" not in os.environ:
        script = "mount -t sysfs sysfs /sys && mount -t cgroup2 cgroup2 /sys/fs/cgroup && ip link set lo up && exec \"$@\""
        os.execvpe("unshare", ["unshare", "--mount", "--net", "sh", "-c", script, "sh", sys.executable, *sys.argv],
                   {**os.environ, "DROVER_CONTAINER_ISOLATED": "1"})


def wait_until(holds: Callable[[], T], what: str, poll_s: float = 0.02) -> T:
    end = time.monotonic() + PATIENCE_S
    while not (result := holds()):
        assert time.monotonic() < end, f"not within {PATIENCE_S} s: {what}"
        time.sleep(poll_s)
    return result


def varint(number: int) -> bytes:
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def pack(*fields: tuple[int, int | str | bytes]) -> bytes:
    out = b""
    for number, value in fields:
        data = value.encode() if isinstance(value, str) else value
        out += varint(number << 3) + varint(data) if isinstance(data, int) else varint(number << 3 | 2) + varint(len(data)) + data
    return out


def pack_named(numbers: Mapping[str, int], values: Mapping[str, Any]) -> bytes:
    return pack(*((numbers[name], value) for name, value in values.items()))


def unpack(data: bytes) -> dict[int, Any]:
    """The last value of each field. The messages have only varints and strings."""
    stream, fields = io.BytesIO(data), dict[int, Any]()

    def number() -> int:
        byte = stream.read(1)[0]
        return byte if byte < 128 else byte & 127 | number() << 7
    while stream.tell() < len(data):
        key = number()
        fields[key >> 3] = stream.read(number()) if key & 7 == 2 else number()
    return fields


def frame(kind: int, payload: bytes) -> bytes:
    return b"DRVR" + struct.pack(">HHII", 1, kind, len(payload), zlib.crc32(payload)) + payload


def connect(path: str) -> socket.socket:
    link = socket.socket(socket.AF_UNIX)
    try:
        link.settimeout(PATIENCE_S)
        link.connect(path)
    except OSError:
        link.close()
        raise
    return link


def busybox_archive(path: str, files: Mapping[str, str] | None = None) -> str:
    """A root archive with BusyBox's init."""
    texts = {"etc/inittab": "::respawn:-/bin/sh\n::shutdown:/bin/touch /was-shut-down\n", "etc/passwd": "root:x:0:0::/root:/bin/sh\n",
             "etc/shadow": "root:*:1::::::\n", "etc/os-release": 'PRETTY_NAME="Test Linux 1"\n', "etc/machine-id": "0123\n", **(files or {})}
    with tarfile.open(path, "w") as archive:
        def add(name: str, kind: bytes, data: bytes = b"", target: str = "") -> None:
            entry = tarfile.TarInfo(name)
            entry.type, entry.size, entry.linkname, entry.mode = kind, len(data), target, 0o755
            archive.addfile(entry, io.BytesIO(data))
        for name in ("bin", "sbin", "etc", "root", "tmp"):
            add(name, tarfile.DIRTYPE)
        with open(shutil.which("busybox") or "", "rb") as file:
            add("bin/busybox", tarfile.REGTYPE, file.read())
        for name in ["sbin/init", *(f"bin/{applet}" for applet in APPLETS)]:
            add(name, tarfile.SYMTYPE, target="/bin/busybox")
        for name, text in texts.items():
            add(name, tarfile.REGTYPE, text.encode())
    return path


def make_disk(path: str, archive: str = "", *options: str, mib: int = 64) -> str:
    with open(path, "wb") as file:
        file.truncate(mib << 20)
    if archive:
        subprocess.run([f"{BUILD}/drover-unpack", archive, path, *options], check=True, stdout=subprocess.DEVNULL)
    return path


class Container:
    def __init__(self, directory: str, disks: Sequence[str | Mapping[str, Any]], *, nics: Sequence[Mapping[str, Any]] = (), epoch: int = 1,
                 incoming: bool = False, patience_ms: int = 16000, **spec: Any) -> None:
        self.directory, self.epoch = directory, epoch
        os.makedirs(directory)
        tag = os.path.basename(directory)[-10:]
        self.links = [(f"h{index}{tag}", f"p{index}{tag}") for index in range(len(nics))]
        for host, peer in self.links:
            subprocess.run(["ip", "link", "add", host, "up", "type", "veth", "peer", "name", peer], check=True)
        self.name = spec.setdefault("name", f"test-{os.getpid()}-{tag}")
        described = (pack_named(SPEC, {"container": 1, **spec}) + pack(*((9, pack_named(NIC, nic)) for nic in nics)) +
                     pack(*((8, pack_named(DISK, {"path": disk} if isinstance(disk, str) else disk)) for disk in disks)))
        with open(f"{directory}/launch", "wb") as file:
            file.write(pack((1, described), (2, 7), (3, epoch), (6, "handed:test" if incoming else ""), (7, patience_ms),
                            *((4, pack((1, host), (2, peer))) for host, peer in self.links)))
        with open(f"{directory}/log", "wb") as log, open(f"{directory}/lock", "wb") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            self.process = subprocess.Popen(["sh", "-c", 'umask 077; exec "$@" 3>&1 >&2', "sh", f"{BUILD}/drover-container", "run", directory],
                                            stdin=subprocess.DEVNULL, stdout=lock, stderr=log)

    def __enter__(self) -> Container:
        return self

    def __exit__(self, kind: type[BaseException] | None, *_: object) -> None:
        self.process.kill()
        self.wait_gone()
        for host, _peer in self.links:
            subprocess.run(["ip", "link", "delete", host], capture_output=True, check=False)  # it may have gone with its peer
        if kind is not None:
            print(self.read("log"))
        assert not os.path.exists(f"/sys/fs/cgroup/drover/{self.name}/dhcp"), "its cgroup is left"
        assert "Sanitizer" not in self.read("log") and "runtime error" not in self.read("log"), self.read("log")

    def read(self, name: str) -> str:
        with open(f"{self.directory}/{name}", encoding="utf-8", errors="replace") as file:
            return file.read()

    def is_gone(self) -> bool:
        """As droverd judges it: by the lock."""
        with open(f"{self.directory}/lock", "rb") as lock, contextlib.suppress(BlockingIOError):
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
            return True
        return False

    def wait_gone(self) -> str:
        """Returns its end record."""
        self.process.wait(PATIENCE_S)
        wait_until(self.is_gone, "its lock is free")
        return self.read("lock")

    def listens(self) -> bool:
        assert self.process.poll() is None, f"it has ended: {self.read('log')}"
        with contextlib.suppress(OSError), connect(f"{self.directory}/control.sock"):
            return True
        return False

    def order(self, name: str, *fields: tuple[int, int | str], fds: Sequence[int] = (), epoch: int = 0, refused: str = "") -> dict[int, Any]:
        """Returns the VmStatus."""
        wait_until(self.listens, "its control socket", 0.001)
        with connect(f"{self.directory}/control.sock") as link, link.makefile("rb") as replies:
            request = pack((1, 1), (2, 7), (3, epoch or self.epoch), (4, len(fds)), (ORDERS[name], pack(*fields)))
            socket.send_fds(link, [frame(1, pack((1, request)))], fds)
            reply = unpack(unpack(replies.read(struct.unpack(">8xI4x", replies.read(16))[0]))[2])
        said = reply.get(3, b"").decode()
        assert refused in said and bool(refused) == (2 in reply), f"{name}: {said!r}"
        return unpack(reply[4])

    def state(self) -> str:
        return RUN_STATES[self.order("status")[4]]

    def migration(self) -> str:
        return MIGRATION_STATES[unpack(self.order("status").get(10, b"")).get(1, 0)]

    def wait_state(self, state: str, poll_s: float = 0.02) -> Container:
        wait_until(lambda: self.state() == state, f"the state {state}", poll_s)
        return self

    def lease(self, seconds: float) -> None:
        """0 ends it at once."""
        self.order("lease", (1, time.clock_gettime_ns(time.CLOCK_BOOTTIME) + int(seconds * 1e9) if seconds else 0))

    def pids(self) -> list[int]:
        found = []
        for where, _, _ in os.walk(f"/sys/fs/cgroup/drover/{self.name}"):
            with contextlib.suppress(OSError), open(f"{where}/cgroup.procs", encoding="ascii") as file:
                found += [int(line) for line in file]
        return found

    def runner_pid(self) -> int:
        with open(f"/proc/{self.process.pid}/task/{self.process.pid}/children", encoding="ascii") as file:
            return int(file.read())

    def exec_start(self, *words: str, terminal: bool = False) -> socket.socket:
        link = connect(f"{self.directory}/exec.sock")
        exec_send(link, 1, struct.pack(">BHH", terminal, 31, 99) + "".join(f"{word}\0" for word in ("vt100", *words)).encode())
        return link

    def run(self, script: str, data: bytes = b"", terminal: bool = False) -> tuple[int, bytes, bytes]:
        """Returns the status, stdout and stderr."""
        with self.exec_start("sh", "-c", script, terminal=terminal) as link:
            with contextlib.suppress(ConnectionError):  # the command may have ended
                for at in range(0, len(data), 60000):
                    exec_send(link, 2, data[at:at + 60000])
                if not terminal:
                    exec_send(link, 2, b"")
            return exec_result(link)

    def sh(self, script: str) -> str:
        status, out, errors = self.run(script)
        assert status == 0, f"{script}: {status} {errors!r}"
        return out.decode().strip()

    def ask_agent(self, command: str, **arguments: str) -> dict[str, Any]:
        with connect(f"{self.directory}/agent.sock") as link, link.makefile("rb") as replies:
            link.sendall(b'\xff{"execute":"guest-sync-delimited","arguments":{"id":5}}\n')
            assert replies.readline() == b'\xff{"return":5}\n'
            link.sendall(json.dumps({"execute": command, "arguments": arguments}).encode() + b"\n")
            return dict(json.loads(replies.readline()))


def exec_send(link: socket.socket, kind: int, payload: bytes) -> None:
    link.sendall(struct.pack(">BH", kind, len(payload)) + payload)


def exec_messages(link: socket.socket) -> Iterator[tuple[int, bytes]]:
    with link.makefile("rb") as stream, contextlib.suppress(ConnectionResetError):
        while header := stream.read(3):
            yield header[0], stream.read(int.from_bytes(header[1:], "big"))


def exec_result(link: socket.socket) -> tuple[int, bytes, bytes]:
    """The status is -1 after an ERROR, whose text is added to stderr, and if the connection just ends."""
    out, errors = b"", b""
    for kind, payload in exec_messages(link):
        if kind == 6:
            return payload[0], out, errors
        out, errors = (out + payload, errors) if kind == 4 else (out, errors + payload)
    return -1, out, errors
