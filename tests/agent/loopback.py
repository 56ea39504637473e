# SPDX-License-Identifier: Apache-2.0
"""The hosts and the cluster that the cases of tests/agent/cluster work with, and how they wait and judge."""
import fcntl
import http.client
import json
import os
import signal
import socket
import subprocess
import sys
import threading
import time
import uuid
import zlib

TOP = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path.insert(0, os.path.join(TOP, "tests/kvm"))
import process  # noqa: E402  (of tests/kvm: the control protocol)
sys.path.insert(0, os.path.join(TOP, "tests/golden"))
import promises  # noqa: E402

HANDED_OVER, MOVE_DONE, MOVE_POSTCOPY = 5, 4, 8  # VmRunState, VmMigrationState
BUILD = os.environ.get("DROVER_BUILD", os.path.join(TOP, "build"))
GUESTS = os.path.join(BUILD, "tests/guests")
LEASE_MS = int(os.environ.get("DROVER_TEST_LEASE_MS", "3000"))
KEPT = "/var/tmp/drover-loopback-logs-"
GRADED_KINDS = "memory,temperature,fan,power,pressure,disk,filesystem,link,deaths,kernel,pool"
BROKEN = ("AddressSanitizer", "runtime error:", "LeakSanitizer", "check failed", "CHECK(")


class Failed(Exception):
    pass


class Skipped(Exception):
    pass


def need(condition, text):
    if not condition:
        raise Failed(text)


def until(what, condition, seconds=30.0, step=0.05):
    """Polls until condition() gives something true, and returns that. A busy machine has half a minute for everything."""
    seconds = max(seconds, 30)
    end = time.monotonic() + seconds * process.SLOWER
    why = None
    while time.monotonic() < end:
        try:
            value = condition()
            if value:
                return value
            why = None
        except (Failed, OSError, ValueError, KeyError) as error:
            why = error
        time.sleep(step)
    raise Failed(f"not within {seconds:.0f} s: {what}" + (f" ({why})" if why else ""))


# Cases ask for these again and again, and a program takes 50 times as much of a processor as a request: what is asked is the same.
READS = {("cluster", "status"): "/cluster", ("node", "list"): "/nodes", ("node", "show"): "/nodes/", ("vm", "list"): "/vms", ("vm", "show"): "/vms/"}


class Host:
    """One droverd with folders of its own, at 127.0.0.N."""
    asked_by_program = set()  # by any host: the first question of each kind

    def __init__(self, work, number, name=None):
        self.number = number
        self.name = name or f"n{number}"
        self.folder = os.path.join(work, self.name)
        self.state = os.path.join(self.folder, "state")
        self.run = os.path.join(self.folder, "run")
        self.socket = os.path.join(self.run, "api.sock")
        self.log_path = os.path.join(self.folder, "log")
        self.address = f"127.0.0.{number}:7400"
        self.build = BUILD  # or an earlier release's
        self.process = None
        self.power = threading.Lock()  # a BMC's thread also starts a host that is off
        os.makedirs(self.folder, exist_ok=True)

    def start(self, *options, inside=()):
        """`inside`: a command that runs droverd."""
        log = open(self.log_path, "ab")
        program = os.path.join(self.build, "droverd")
        # All of them would use this machine's own storage. The first releases had none of it.
        if self.build == BUILD or b"--no-disks" in subprocess.run([program, "--help"], stdout=subprocess.PIPE, check=False).stdout:
            options = ("--no-disks", *options)
        if self.build == BUILD:  # this machine's own health must not grade the hosts
            options = ("--health-ignore", GRADED_KINDS, *options)
        self.process = subprocess.Popen(
            [*inside, program, "--config", "/dev/null", "--name", self.name,
             "--address", self.address, "--api-address", f"127.0.0.{self.number}:7401",
             "--state-dir", self.state, "--run-dir", self.run, "--watchdog", "none",
             "--lease-ms", str(LEASE_MS), "--debug", "--vmm-path", os.path.join(self.build, "drover-vmm"), *options],
            stdout=log, stderr=log, stdin=subprocess.DEVNULL)
        log.close()
        until(f"{self.name} serves its API",
              lambda: self.process.poll() is not None or self.serves(), 10)
        return self

    def boot(self, *options):
        """Starts with a new boot ID."""
        path = os.path.join(self.folder, "boot_id")
        with open(path, "w", encoding="ascii") as file:
            print(uuid.uuid4(), file=file)
        return self.start(*options, inside=("unshare", "-m", "sh", "-c", 'mount --bind "$0" /proc/sys/kernel/random/boot_id && exec "$@"', path))

    def serves(self):
        with socket.socket(socket.AF_UNIX) as s:
            try:
                s.connect(self.socket)
                return True
            except OSError:
                return False

    def signal(self, number):
        self.process.send_signal(number)

    def kill(self):
        self.process.kill()
        self.process.wait()

    def stop(self):
        self.process.terminate()
        need(self.process.wait(20) == 0, f"{self.name} did not stop cleanly: {self.process.returncode}")

    def drover(self, *command, timeout=60):
        return subprocess.run([os.path.join(self.build, "drover"), "--socket", self.socket, *command],
                              capture_output=True, text=True, timeout=timeout * process.SLOWER, stdin=subprocess.DEVNULL)

    def popen(self, *command):
        return subprocess.Popen([os.path.join(self.build, "drover"), "--socket", self.socket, *command],
                                stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, stdin=subprocess.DEVNULL)

    def read(self, command):
        """The answer that `drover --json` would print; None: it has to be asked, as it knows how to wait."""
        path = READS.get(command[:2])
        names = command[2:]
        if path is None or len(names) != path.endswith("/") or any(name.startswith("-") for name in names):
            return None
        link = promises.Api(self.socket)
        link.timeout = 5
        try:
            status, answer = link.ask("GET", path + "".join(names))
            return answer if status == 200 else None
        except (OSError, ValueError, http.client.HTTPException):
            return None
        finally:
            link.close()

    def ok(self, *command, timeout=60):
        answer = self.read(command) if command[:2] in self.asked_by_program else None
        if answer is not None:
            return answer
        self.asked_by_program.add(command[:2])
        done = self.drover("--json", *command, timeout=timeout)
        need(done.returncode == 0, f"{self.name}: drover {' '.join(command)}: {done.stderr.strip() or done.stdout.strip()}")
        try:
            return json.loads(done.stdout)
        except ValueError:
            return done.stdout

    def refused(self, *command, says=""):
        """The command fails with one line on stderr that says what to do."""
        done = self.drover(*command)
        line = done.stderr.rpartition(" is repeated; only its last value is used\n")[2].strip()  # cases override their defaults
        need(done.returncode != 0, f"{self.name}: drover {' '.join(command)} was not refused: {done.stdout.strip()}")
        need(line and "\n" not in line, f"not one line: {line!r}")
        need(says.lower() in line.lower(), f"{says!r} is not in {line!r}")
        return line

    def log(self):
        with open(self.log_path, encoding="utf-8", errors="replace") as file:
            return file.read()

    def status(self):
        return self.ok("cluster", "status")

    def vm(self, name):
        return self.ok("vm", "show", name)

    def raft_bytes(self):
        folder = os.path.join(self.state, "raft")
        return sum(os.path.getsize(os.path.join(folder, f)) for f in os.listdir(folder))

    def vmms(self):
        """Folder of each VMM under this host's run directory."""
        folder = os.path.join(self.run, "vms")
        return sorted(os.path.join(folder, f) for f in os.listdir(folder)) if os.path.isdir(folder) else []

    def vmm_status(self, folder):
        done = subprocess.run([os.path.join(BUILD, "drover-vmm"), "control",
                               os.path.join(folder, "control.sock"), "status"],
                              capture_output=True, text=True, timeout=10)
        return json.loads(done.stdout) if done.returncode == 0 else {}


class ArmedKeeper:
    """A keeper by its socket and lock, that says it has an armed watchdog."""
    DEVICE = "/dev/no-watchdog"

    def __init__(self, run):
        self.lock = open(os.path.join(run, "keeper.lock"), "a", encoding="ascii")
        until("the old keeper has ended", lambda: fcntl.lockf(self.lock, fcntl.LOCK_EX | fcntl.LOCK_NB) is None)
        path = os.path.join(run, "keeper.sock")
        if os.path.exists(path):
            os.unlink(path)
        self.listener = socket.socket(socket.AF_UNIX)
        self.listener.bind(path)
        self.listener.listen()
        self.listener.settimeout(10)
        text = f"{self.DEVICE} (none)".encode()
        status = b"\x08\xd0\x0f\x12" + bytes([len(text)]) + text  # watchdog_ms: 2000, and the text
        self.frame = b"DRVR\0\1\0\1" + len(status).to_bytes(4, "big") + zlib.crc32(status).to_bytes(4, "big") + status
        self.line = None

    def serve(self):
        self.line, _ = self.listener.accept()
        self.line.sendall(self.frame)

    def die(self):
        self.listener.close()
        self.line.close()


class Serial:
    """What a VM's serial port says, from now on."""

    def __init__(self, folder):
        self.socket = socket.socket(socket.AF_UNIX)
        self.socket.settimeout(0.2)
        self.socket.connect(os.path.join(folder, "serial.sock"))

    def read(self, seconds):
        end, text = time.monotonic() + seconds, b""
        while time.monotonic() < end:
            try:
                part = self.socket.recv(65536)
                if not part:
                    break
                text += part
            except socket.timeout:
                pass
        return text.decode(errors="replace")


def seconds_until(what, condition):
    """After how many seconds it was last asked in vain: so what this process itself waits for the processor does not count."""
    began = asked = in_vain = time.monotonic()

    def holds():
        nonlocal asked, in_vain
        in_vain, asked = asked, time.monotonic()
        return condition()
    until(what, holds)
    return in_vain - began


def ticks(text):
    """The numbers of the timer guest's 'tick N ...' lines."""
    found = []
    for line in text.splitlines():
        words = line.split()
        if len(words) >= 2 and words[0] == "tick" and words[1].isdigit():
            found.append(int(words[1]))
    return found[:-1]  # the last line may be cut short


class Cluster:
    """Three hosts; made once, mended by each case that breaks it."""

    def __init__(self, work):
        self.work = work
        self.hosts = [Host(work, n) for n in (1, 2, 3)]

    def leader(self):
        """(leader, the others), once all that run agree and may lose one more."""
        def agreed():
            names = set()
            for host in self.hosts:
                if host.process is not None and host.process.poll() is None:
                    status = host.status()
                    names.add(status["leader"])
            return names.pop() if len(names) == 1 and None not in names and "" not in names else None
        name = until("all hosts agree on a leader", agreed)
        return ([h for h in self.hosts if h.name == name][0], [h for h in self.hosts if h.name != name])

    def whole(self, seconds=20):
        for host in self.hosts:
            with host.power:
                if host.process is None or host.process.poll() is not None:
                    host.start()
        until("all voters are up", lambda: all(h.status()["voters_up"] == 3 for h in self.hosts), seconds)
        until("all nodes are up", lambda: all(n["state"] == "up" for n in self.hosts[0].ok("node", "list")["nodes"]))

    def token(self, host=None):
        done = (host or self.hosts[0]).ok("cluster", "token")
        return done["token"] if isinstance(done, dict) else done.strip()

    def hosts_have_kvm(self):
        if not os.access("/dev/kvm", os.R_OK | os.W_OK):
            raise Skipped("/dev/kvm can't be opened here")
        if not os.path.exists(os.path.join(GUESTS, "timer.elf")):
            raise Skipped("the small guests are not built")
