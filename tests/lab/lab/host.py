# SPDX-License-Identifier: Apache-2.0
"""One host of the lab: its power, its cable, its clock, and commands in it."""
import hashlib
import http.client
import io
import json
import os
import shlex
import signal
import subprocess
import threading
import time
import uuid

from . import agent, image, initrd, net, paths, qemu, settings
from .paths import LabError

DATA_DISK_BYTES = 4 << 30
API_SOCKET = "/run/drover/api.sock"
SETUP_DIR = "/usr/lib/drover-lab"  # in the host: its set-up, and the pipes by which that talks to the lab
# A watchdog's reset is the emulator's fault if that got no time for so long.
STARVED_S = 2.0

# What can be said of VMs that stand still: which of their threads run, where the others wait, and what KVM counts meanwhile.
VM_STATE = """mountpoint -q /sys/kernel/debug || mount -t debugfs debugfs /sys/kernel/debug
count() { cat /proc/uptime; grep -E 'LOC|RES|CAL' /proc/interrupts; cd /sys/kernel/debug/kvm
grep -H . [0-9]*-*/* 2>/dev/null | grep -v ':0$' | grep -vE 'mmu|pages|remote'; grep -H . [0-9]*-*/vcpu*/* 2>/dev/null; cd /; }
count; sleep 2; echo; count; echo
for pid in $(pgrep -x drover-vmm) $(pgrep -f 'drover-vmm --name' | sort -u); do for task in /proc/$pid/task/*; do
echo "$task $(cat $task/comm $task/wchan 2>/dev/null | tr '\\n' ' ') $(cut -d' ' -f3,14,15 $task/stat)"; done; done | sort -u
grep -A12 -E 'cpu: |kvm|apic_timer' /proc/timer_list | head -n 150
for socket in /run/*.control /run/drover/vms/*/control.sock; do [ -S $socket ] && timeout 5 drover-vmm control $socket status; done
cd /sys/kernel/debug/tracing && echo 1 > events/kvm/kvm_exit/enable && sleep 0.5 && echo 0 > events/kvm/kvm_exit/enable && tail -n 60 trace
for name in $(pgrep -a -x drover-vmm | sed -n 's/.* --name \\([^ ]*\\).*/\\1/p' | sort -u | head -n 4); do
sleep 2 | timeout 3 drover vm console --lines 30 $name; done
true
"""


class Result:
    """What a command left."""

    def __init__(self, status, out, err):
        self.status, self.out, self.err = status, out, err


class _Received:
    """What has come, for http.client."""

    def __init__(self, data: bytes) -> None:
        self._data = data

    def makefile(self, _mode: str) -> io.BytesIO:
        return io.BytesIO(self._data)


class Host:
    """Made by cluster.Lab. A machine that resets itself is started again, as real ones are,
    and counted in `resets`; one whose power was cut stays off until power_on()."""

    def __init__(self, lab, number, cpus, memory_mib):
        self.lab, self.number, self.cpus, self.memory_mib = lab, number, cpus, memory_mib
        self.name = f"h{number}"
        self.address = f"10.77.0.{10 + number}"
        self.mac = f"52:54:00:77:00:{10 + number:02x}"
        self.machine_id = hashlib.sha256(f"{lab.run.id}/{self.name}".encode()).hexdigest()[:32]
        self.state_dir = os.path.join(lab.run.state, self.name)
        os.makedirs(self.state_dir)
        self.data_disk = os.path.join(lab.run.disks, f"{self.name}-data.raw")
        self.port = net.Port(number)
        self.resets, self.emulator_faults, self.history = 0, 0, []
        self._machine = self._agent = None
        self._powered, self._lock = False, threading.RLock()
        self.is_cut = self._stalled = False
        self.saves_to = None  # the folder of the state that is made of it (saved.py)
        self._up = threading.Event()
        self.lacks = ()  # what its processor has not (flags of QEMU), from its next power-on
        self.has_plain_cpu = False
        self.devices: list[str] = []  # more arguments of QEMU, from its next power-on
        self._other = None  # image and initramfs of another Debian
        self.address_words = ["--address", self.address]  # of `drover cluster init` and `join`
        self.own_disk = None  # file and format of the disk that it boots from by itself (stock.py)
        self.wipe()

    def change_debian(self, debian: str | None) -> None:
        """From its next power-on it runs that release, without the programs under test; None: as the other hosts."""
        self._other = None
        if debian:
            image_dir, path = image.ensure(debian=debian), os.path.join(self.lab.run.disks, f"initrd-{debian}")
            initrd.write_host(image_dir, path)
            self._other = image_dir, path

    def split_into_nodes(self, count: int) -> None:
        """Boots it again with so many NUMA nodes, each with one processor and an equal part of its memory."""
        self.power_cut()
        self.cpus = count
        for node in range(count):
            self.devices += ["-object", f"memory-backend-ram,id=node{node},size={self.memory_mib // count}M",
                             "-numa", f"node,nodeid={node},cpus={node},memdev=node{node}"]
        self.power_on()
        self.wait_ready(600)

    def use_plain_cpu(self) -> None:
        """Boots it again with the emulator's own CPU, which is slower than the lab's but has features that the lab's lacks."""
        self.power_cut()
        self.has_plain_cpu = True
        self.power_on()
        self.wait_ready(600)

    @property
    def image_dir(self) -> str:
        return self._other[0] if self._other else self.lab.image_dir

    @property
    def initrd(self) -> str:
        return self._other[1] if self._other else self.lab.initrd

    @property
    def saved(self) -> str | None:
        """The folder of the state that it starts from (saved.py)."""
        return None if self._other or self.lacks or self.devices or self.has_plain_cpu else self.lab.saved

    def wipe(self):
        """An empty data disk, as on a new host. Only while the power is off."""
        if os.path.exists(self.data_disk):
            os.unlink(self.data_disk)
        with open(self.data_disk, "wb") as f:
            f.truncate(DATA_DISK_BYTES)
        subprocess.run(["mke2fs", "-q", "-t", "ext4", "-E", "lazy_itable_init=1", self.data_disk],
                       check=True)

    def _say(self, what):
        self.history.append((time.monotonic(), what))

    # Power.

    def power_on(self):
        with self._lock:
            if self._powered:
                return
            self._stalled = False
            self._powered = True
            self._start()

    def _start(self):
        self._say("power on")
        self._up = threading.Event()
        self._machine = qemu.Machine(self, self._ended)
        self._agent = agent.Agent(os.path.join(self.state_dir, "agent.sock"))
        if not self.saves_to:
            threading.Thread(target=self._introduce, args=(self._agent, self._up), daemon=True).start()

    def _introduce(self, current: agent.Agent, is_up: threading.Event) -> None:
        """Tells a host that has just come up who it is, and waits for the end of its set-up."""
        while not current.ready.wait(1):
            if current is not self._agent:
                return
        told = f"{self.name} {self.address}/24 {self.mac} {self.machine_id} {uuid.uuid4()} {time.time():.3f}"
        job = current.start(f"cd {SETUP_DIR} && echo {told} > identity && read -r up < up")
        job.close_input()
        job.wait(None)
        if job.status == 0:
            is_up.set()

    def _ended(self, machine):
        with self._lock:
            if machine is not self._machine:
                return
            self._agent.close()
            self._machine = self._agent = None
            if not self._powered:
                return
            fault = machine.reason == "guest-reset" and self._triple_fault()
            stall_s = machine.stall_s()
            starved = machine.reason == "watchdog" and stall_s >= STARVED_S and not paths.accelerated()
            self.emulator_faults += fault or starved
            self._say(f"machine ended: {machine.reason or 'no reason given'}"
                      + (", a triple fault of its processor" if fault else "")
                      + (f", its emulator stood still for {stall_s:.1f} s" if stall_s >= 1 else ""))
            if machine.reason in ("guest-reset", "watchdog", "guest-panic"):
                self.resets += 1
                self._start()
            else:
                self._powered = False

    def _triple_fault(self):
        """Debian's kernel does not do that by itself: the emulator went wrong."""
        try:
            with open(os.path.join(self.state_dir, "cpu.log"), encoding="ascii", errors="replace") as f:
                return "Triple fault" in f.read()
        except OSError:
            return False

    def power_cut(self):
        """At once, as if the cable was pulled."""
        with self._lock:
            machine, self._powered = self._machine, False
            self._machine = None
            self._say("power cut")
            if machine:
                machine.power_cut()
                self._agent.close()
                self._agent = None

    @property
    def is_on(self):
        return self._powered

    def wait_ready(self, timeout=120):
        """Until commands can be run in it and its set-up is done."""
        end = time.monotonic() + timeout * settings.slack()
        while self._powered and time.monotonic() < end:
            if self._up.wait(0.1):
                # The times of events are compared with ours.
                self.run(f"date -s @{time.time():.3f}")
                return
        raise LabError(f"{self.name} is not ready: see {self.state_dir}/console.log")

    def wait_agent(self, timeout: float) -> None:
        """Until commands can be run in it, whatever its set-up does."""
        end = time.monotonic() + timeout
        while self._powered and time.monotonic() < end:
            current = self._agent
            if current and current.ready.wait(0.1):
                return
        raise LabError(f"{self.name} does not come up: see {self.state_dir}/console.log")

    def save(self, path: str, timeout: float) -> None:
        """Its machine's state without its memory. It stands still from then on."""
        self._agent.close()
        self._machine.save(path, timeout)

    # Faults.

    def link_cut(self, direction="both"):
        self._say(f"link cut: {direction}")
        self.is_cut = True
        self.port.cut(direction)
        if direction == "both":
            self._machine.link(False)

    def link_restore(self):
        self._say("link restored")
        self.is_cut = False
        self.port.restore()
        if self._machine:
            self._machine.link(True)

    def set_link(self, netdev: str, up: bool) -> None:
        """Pulls or plugs the cable of a NIC in `devices`."""
        self._say(f"link of {netdev}: {'up' if up else 'down'}")
        self._machine.link(up, netdev)

    def plug_usb(self, name: str, driver: str, port: int, line: bool = False) -> str:
        """One of QEMU's USB devices, until it is unplugged or the power is cut. Returns the path of the socket at the other end of its
        `line`, where it has one."""
        path = os.path.join(self.state_dir, f"{name}.sock")
        self._machine.plug_usb(name, driver, port, path if line else None)
        return path

    def unplug_usb(self, name: str) -> None:
        self._machine.unplug_usb(name)

    def set_property(self, device: str, name: str, value: int) -> None:
        """Of one of `devices`, by its id."""
        self._machine.set_property(device, name, value)

    def stall(self):
        """Its processors stop; its clock goes on, and jumps when they go on."""
        self._say("stall")
        self._stalled = True
        self._machine.signal(signal.SIGSTOP)

    def unstall(self):
        self._say("unstall")
        self._stalled = False
        self._machine.signal(signal.SIGCONT)

    def heal(self):
        """Undoes all faults, and switches it on."""
        if self._stalled and self._machine:
            self.unstall()
        if self.is_cut:
            self.link_restore()
        self.power_on()

    # Commands.

    def spawn(self, command):
        current = self._agent
        if current is None:
            raise LabError(f"{self.name} is off")
        return current.start(command)

    def run(self, command, timeout=60, check=True, stdin=None):
        """Runs a shell command (or an argument list) to its end."""
        job = self.spawn(command)
        if stdin:
            job.feed(stdin)
        job.close_input()
        output = {"O": [], "E": []}
        for kind, data in job.chunks(timeout * settings.slack()):
            output[kind].append(data)
        out, err = (b"".join(output[kind]).decode(errors="replace") for kind in "OE")
        if job.status is None:
            raise LabError(f"{self.name} went away during: {job.command}")
        if check and job.status != 0:
            raise LabError(f"{self.name}: exit {job.status} of '{job.command}': {err.strip() or out.strip()[-600:]}")
        return Result(job.status, out, err)

    def suspend_droverd(self) -> None:
        """Until `pkill -CONT -x droverd`. The watchdog daemon has the same name, and must go on, or the host resets."""
        self.run("kill -STOP $(pgrep -ax droverd | awk '!/--keeper/ {print $1}')")

    def connect(self, path: str) -> agent.Job:
        """To a UNIX socket in it, without a process there: each costs an emulated host a tenth of a second or more."""
        current = self._agent
        if current is None:
            raise LabError(f"{self.name} is off")
        return current.start(path, "U")

    def wait_socket(self, path: str, timeout: float, program: agent.Job | None = None) -> None:
        """Until somebody listens there. `program`: who should; LabError at once when it ends."""
        timeout *= settings.slack()
        end = time.monotonic() + timeout
        while time.monotonic() < end and not (program and program.ended.is_set()):
            job = self.connect(path)
            job.kill()
            job.wait(timeout)
            if job.status == 0:
                return
            time.sleep(0.05)
        said = program.said() if program else ""
        raise LabError(f"{self.name}: nobody listens at {path} after {timeout:g} s {said}")

    def api(self, path: str, timeout: float = 20, put: dict | None = None) -> dict:
        """GET of its droverd's API: what `drover ... --json` shows. With `put`, a PUT of that body."""
        job, timeout = self.connect(API_SOCKET), timeout * settings.slack()
        data = "" if put is None else json.dumps(put)
        more = f"Content-Type: application/json\r\nContent-Length: {len(data)}\r\n" if data else ""
        job.feed(f"{'PUT' if data else 'GET'} /api/v1{path} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n{more}\r\n{data}".encode())
        answer = http.client.HTTPResponse(_Received(b"".join(data for _, data in job.chunks(timeout))))
        try:
            answer.begin()
            body = json.loads(answer.read())
        except (http.client.HTTPException, ValueError) as error:
            raise LabError(f"{self.name}: no answer of droverd to {path}: {error!r}") from None
        if answer.status != http.HTTPStatus.OK:
            raise LabError(f"{self.name}: {body['error']['message']}")
        return body

    def put(self, path, target):
        """Copies a file of this machine into the host, with its mode."""
        with open(path, "rb") as f:
            data = f.read()
        mode = os.stat(path).st_mode & 0o777
        target = shlex.quote(target)
        self.run(f"cat > {target}.lab && chmod {mode:o} {target}.lab && mv {target}.lab {target}",
                 timeout=300, stdin=data)

    def get(self, source, path):
        job = self.spawn(["cat", source])
        job.close_input()
        with open(path, "wb") as f:
            for kind, data in job.chunks(300):
                if kind == "O":
                    f.write(data)
        if job.status != 0:
            raise LabError(f"{self.name}: cannot read {source}")

    def collect(self, folder, closely=True):
        """Consoles and journals, and what the host itself can still tell; `closely`: also where its VMs stand, which takes
        an emulated host some seconds."""
        target = os.path.join(folder, self.name)
        os.makedirs(target, exist_ok=True)
        names = ["console.log", "journal.log", "qemu.log", "cpu.log", "registers.log"]
        for name in names + [n for n in os.listdir(self.state_dir) if n.startswith("vm-")]:
            source = os.path.join(self.state_dir, name)
            if os.path.exists(source):
                with open(source, "rb") as f, open(os.path.join(target, name), "wb") as out:
                    out.write(f.read())
        with open(os.path.join(target, "history.txt"), "w", encoding="utf-8") as f:
            f.writelines(f"{when:.3f} {what}\n" for when, what in self.history)
        commands = [("state.txt", "ps -eo pid,ppid,stat,etimes,args; ip -br addr"),
                    ("blocked.txt", "for id in $(ps -eLo stat,tid | sed -n 's/^D[^ ]* *//p'); do cat /proc/$id/comm /proc/$id/stack; done"),
                    ("kernel.log", "dmesg"),
                    ("vms.txt", VM_STATE),
                    ("vmms.log", "tail -n +1 $(find /run/drover -name '*.log' | sort) /dev/null")]
        for name, command in [c for c in commands if closely or c[0] != "vms.txt"]:
            try:
                with open(os.path.join(target, name), "w", encoding="utf-8") as f:
                    f.write(self.run(command, timeout=30, check=False).out)
            except LabError as error:
                paths.note(f"collect {name}: {str(error)[:80]!r}")
        try:
            events = self.api("/events?limit=1000")["events"]
            with open(os.path.join(target, "events.json"), "w", encoding="utf-8") as f:
                f.writelines(json.dumps(event) + "\n" for event in events)
        except LabError:
            pass  # it has no cluster, or is off
