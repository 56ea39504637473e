# SPDX-License-Identifier: Apache-2.0
"""One host's machine: the QEMU command line, its process, and what its monitor says."""
import json
import os
import signal
import socket
import subprocess
import threading
import time

from . import image, paths, saved, settings
from .paths import LabError

SHARED_DISKS = 8
DATA_SOCKET = "data.sock"
CARD_SLOT = 0x10  # of the network card, which Debian names by it: enp0s16
# How often the emulator is asked whether it gets any time, and for how long what it answered is kept.
PING_S, PINGS_KEPT_S = 0.5, 20


def _machine(host):
    lacks = "".join(f",-{flag}" for flag in host.lacks)
    if paths.accelerated():
        return ["-accel", "kvm", "-cpu", f"host{lacks}"]
    # On AMD processors before family 22, which the emulator's own is, Linux looks for an AGP bridge at each possible place, twice. For a
    # guest in an emulated host that is half of its time to boot.
    # A host with more processors than usual runs them in one thread: see settings.host_cpus().
    threads = "single" if host.cpus > settings.host_cpus() else "multi"
    # The plain CPU has the family of QEMU 7.2 in every version: KVM derives SSB_NO from it, which the golden guest of release 0.1 has.
    # FSRM must go with ERMS, or the memmove() of Linux 6.1 overwrites the kernel.
    tuning = ",family=15,model=107,stepping=1" if host.has_plain_cpu else ",-erms,-fsrm,family=26,model=2,stepping=1"
    return ["-accel", f"tcg,thread={threads}", "-cpu", f"max,+svm{tuning}{lacks}"]


def _kvm_module():
    """The nested one."""
    if paths.accelerated():
        with open("/proc/cpuinfo", encoding="ascii", errors="replace") as f:
            return "kvm_intel" if " vmx" in f.read() else "kvm_amd"
    return "kvm_amd"


def _disk(name, path, options="", kind="raw"):
    return ["-drive", f"file={path},format={kind},if=none,id={name}{options}",
            "-device", f"virtio-blk-pci,drive={name},serial={name}"
                       + (",share-rw=on" if name.startswith("shared") else "")]


def _shared_root(host):
    """The lab's kernel, and the root that all its hosts have in common."""
    return ["-kernel", f"{host.image_dir}/vmlinux", "-initrd", host.initrd,
            "-append", "console=ttyS0 quiet panic=-1 mitigations=off tsc=reliable nokaslr "
                       # The emulator translates a program again for each address that it is loaded at.
                       "norandmaps "
                       # A check of the timer that a slow emulator fails.
                       "no_timer_check "
                       "net.ifnames=0 ipv6.disable=1 systemd.show_status=0 "
                       # It gets its own when it is told who it is.
                       f"systemd.machine_id={'1ab' * 10}00 lab.kvm={_kvm_module()}",
            *_disk("root", f"{host.image_dir}/root.ext4", ",readonly=on,file.locking=off")]


def _own_disk(host):
    """What its firmware finds there: GRUB, and its own kernel."""
    path, kind = host.own_disk
    return _disk("root", path, ",discard=unmap", kind)


def command_line(host):
    """`host` is a host.Host; its root disk comes first, to be /dev/vda."""
    state = host.state_dir
    arguments = ["qemu-system-x86_64", "-name", host.name, "-machine", "q35", *_machine(host),
                 "-smp", str(host.cpus), "-m", str(host.memory_mib), "-nodefaults",
                 "-no-user-config", "-display", "none",
                 # It stands still at its end, for _Monitor to note where its processors were.
                 "-action", "reboot=shutdown,shutdown=pause,watchdog=reset"]
    arguments += _own_disk(host) if host.own_disk else _shared_root(host)
    arguments += _disk("kit", host.lab.kit, ",readonly=on,file.locking=off")
    arguments += _disk("data", f"nbd:unix:{state}/{DATA_SOCKET}", ",cache=writeback,discard=unmap")
    for number in range(SHARED_DISKS):
        arguments += _disk(f"shared{number}", host.lab.shared_disk(number),
                           ",cache=none,aio=native,file.locking=off,discard=unmap")
    if host.lab.media_dir:
        for name, file in (("debian", "disk.raw"), ("media", "media.ext4")):
            arguments += _disk(name, f"{host.lab.media_dir}/{file}", ",readonly=on,file.locking=off")
    if host.lab.here:
        arguments += ["-fsdev", "local,id=here,path=/,security_model=none,readonly=on,multidevs=remap",
                      "-device", "virtio-9p-pci,fsdev=here,mount_tag=here"]
    if not host.own_disk:
        arguments += ["-device", "qemu-xhci,id=usb"]  # nothing is plugged in, and no driver looks for it, until a scenario wants that
    return arguments + [
        "-netdev", f"tap,id=net0,ifname={host.port.tap},script=no,downscript=no",
        "-device", f"virtio-net-pci,netdev=net0,mac={host.mac},addr={CARD_SLOT:#x}",
        "-object", "rng-random,id=rng0,filename=/dev/urandom",
        "-device", "virtio-rng-pci,rng=rng0",
        "-device", "virtio-serial-pci",
        "-chardev", f"socket,id=agent,path={state}/agent.sock,server=on,wait=off",
        "-device", "virtserialport,chardev=agent,name=drover.lab",
        "-chardev", f"file,id=journal,path={state}/journal.log,append=on",
        "-device", "virtconsole,chardev=journal",
        "-chardev", f"socket,id=console,path={state}/console.sock,server=on,wait=off,"
                    f"logfile={state}/console.log,logappend=on",
        "-serial", "chardev:console",
        "-device", "i6300esb",
        # A triple fault of an emulated processor shows there, and nowhere else.
        "-d", "cpu_reset", "-D", f"{state}/cpu.log",
        "-qmp", f"unix:{state}/qmp.sock,server=on,wait=off",
        *host.devices]


def _environment():
    """An emulator needs help to outlive UEFI guests: tests/lab/tcg-lock.c says why."""
    if paths.accelerated():
        return None
    library = image.compiled(os.path.join(paths.LAB_DIR, "tcg-lock.c"), "-shared", "-fPIC")
    return {**os.environ, "LD_PRELOAD": library}


def _serve_data_disk(host, log) -> subprocess.Popen[bytes]:
    """Its own process: what the host has not flushed is in its memory only."""
    path = os.path.join(host.state_dir, DATA_SOCKET)
    if os.path.exists(path):
        os.unlink(path)
    program = image.compiled(os.path.join(paths.LAB_DIR, "forgetful-disk.c"))
    with socket.socket(socket.AF_UNIX, socket.SOCK_STREAM) as listener:
        listener.bind(path)
        listener.listen(1)
        return subprocess.Popen([program, host.data_disk], stdin=listener, stdout=log, stderr=log, start_new_session=True)


class Machine:
    """A running QEMU. `ended(machine)` is called from a thread of its own when it is gone."""

    def __init__(self, host, ended):
        self.events, self.reason = [], None
        for name in ("agent.sock", "qmp.sock", "console.sock"):
            path = os.path.join(host.state_dir, name)
            if os.path.exists(path):
                os.unlink(path)
        with open(os.path.join(host.state_dir, "qemu.log"), "ab") as log:
            self._data_disk = _serve_data_disk(host, log)
            self.process = subprocess.Popen(command_line(host) + saved.start_arguments(host), stdin=subprocess.DEVNULL,
                                            stdout=log, stderr=log, env=_environment(),
                                            # The kernel gives each session its share of the processors, however many want it.
                                            start_new_session=True)
        self.registers_path = os.path.join(host.state_dir, "registers.log")
        self._monitor = _Monitor(self, os.path.join(host.state_dir, "qmp.sock"), saved.first_orders(host))
        threading.Thread(target=self._wait, args=(ended,), daemon=True).start()

    def _wait(self, ended):
        self.process.wait()
        self._data_disk.wait()
        self._monitor.done.wait(2)
        ended(self)

    def power_cut(self) -> None:
        """What was not flushed is gone: the disk's process takes nothing more, and can't write out what it has when QEMU ends."""
        self._data_disk.send_signal(signal.SIGSTOP)
        self.process.kill()
        self.process.wait()
        self._data_disk.kill()
        self._data_disk.wait()

    def signal(self, number):
        self.process.send_signal(number)

    def stall_s(self):
        """For how long QEMU itself stood still at most, lately: what waits for it (timers of the machine's watchdog, too) did as well."""
        return self._monitor.stall_s()

    def save(self, path: str, timeout: float) -> None:
        """All but its memory, which is a file already. It stands still then."""
        before = len(self.events)  # it may have come from a saved state itself
        self._monitor.command("migrate", {"uri": f"exec:cat > {path}"})
        end, states = time.monotonic() + timeout, []
        while not {"completed", "failed"} & set(states) and time.monotonic() < end and self.process.poll() is None:
            time.sleep(0.05)
            states = [data["status"] for _, event, data in self.events[before:] if event == "MIGRATION"]
        if "completed" not in states:
            raise LabError(f"the host's state can't be saved: {states}")

    def plug_usb(self, name: str, driver: str, port: int, line: str | None) -> None:
        """`line`: path of the socket at the other end of a serial adapter."""
        words: dict[str, object] = {"driver": driver, "id": name, "bus": "usb.0", "port": str(port)}
        if line:
            address = {"type": "unix", "data": {"path": line}}
            self._monitor.command("chardev-add", {"id": f"{name}-line", "backend": {"type": "socket", "data": {
                "addr": address, "server": True, "wait": False}}})
            words["chardev"] = f"{name}-line"
        self._monitor.command("device_add", words)

    def unplug_usb(self, name: str) -> None:
        self._monitor.command("device_del", {"id": name})

    def set_property(self, device: str, name: str, value: int) -> None:
        self._monitor.command("qom-set", {"path": f"/machine/peripheral/{device}", "property": name, "value": value})

    def link(self, up, netdev="net0"):
        """Plugs or pulls the host's cable as its network card sees it."""
        self._monitor.command("set_link", {"name": netdev, "up": up})


class _Monitor:
    """QEMU's QMP: events with their time, and why the machine ended."""

    def __init__(self, machine, path, first_orders):
        self._machine, self._lock = machine, threading.Lock()
        self.done = threading.Event()
        self._answered = threading.Event()
        self._socket, self._stalls, self._first_orders = None, [], first_orders
        threading.Thread(target=self._follow, args=(path,), daemon=True).start()

    def _follow(self, path):
        try:
            connection = socket.socket(socket.AF_UNIX, socket.SOCK_STREAM)
            # The socket is there a moment before QEMU listens.
            while self._machine.process.poll() is None and connection.connect_ex(path) != 0:
                time.sleep(0.02)
            self._socket = connection
            self.command("qmp_capabilities")
            for name, arguments in self._first_orders:
                self.command(name, arguments)
            threading.Thread(target=self._ping, daemon=True).start()
            for line in connection.makefile("r"):
                self._take(json.loads(line))
        except OSError:
            pass
        self.done.set()

    def _ping(self):
        """Asks QEMU's main loop for a sign of life, again and again."""
        try:
            while not self.done.wait(PING_S):
                asked = time.monotonic()
                self._stalls = [s for s in self._stalls if s[0] > asked - PINGS_KEPT_S] + [[asked, None]]
                self._answered.clear()
                self.command("query-status", mark="ping")
                while not self._answered.wait(1):
                    if self.done.is_set():
                        return
                self._stalls[-1][1] = time.monotonic()
        except OSError:
            pass

    def stall_s(self):
        now = time.monotonic()
        return max([(answered or now) - asked for asked, answered in self._stalls], default=0.0)

    def _take(self, message):
        if message.get("id") == "ping":
            self._answered.set()
            return
        if message.get("id") == "registers":
            with open(self._machine.registers_path, "a", encoding="utf-8") as f:
                f.write(f"{time.monotonic():.3f} ended: {self._machine.reason}\n{message.get('return')}\n")
            self.command("quit")
        event = message.get("event")
        if not event:
            return
        self._machine.events.append((time.monotonic(), event, message.get("data", {})))
        if event == "WATCHDOG":
            self._machine.reason = "watchdog"
        if event == "SHUTDOWN" and message["data"].get("reason") != "host-qmp-quit":
            # The watchdog's reset comes as a guest's.
            self._machine.reason = self._machine.reason or message["data"].get("reason")
            self.command("human-monitor-command", {"command-line": "info registers -a"}, "registers")

    def command(self, name, arguments=None, mark="-"):
        """Its answer carries the mark; only _take() looks at answers."""
        if self._socket is None:
            raise LabError(f"{name}: the machine's monitor is not there")
        text = json.dumps({"execute": name, "arguments": arguments or {}, "id": mark})
        with self._lock:
            self._socket.sendall(text.encode() + b"\n")
