# SPDX-License-Identifier: Apache-2.0
"""The cluster of one pair, in network, mount and PID namespaces of its own. droverd and the CLI are real. The VMM, the watchdog,
HAProxy, apt and systemd are stand-ins.

n1 has 1 GiB and runs `web`. n2 has 512 MiB and runs `app`. n3 has 512 MiB and leads. `idle` is stopped, and `old` is deleted.
If a pair changes a network, `web` has a NIC on `lan`."""
import contextlib
import glob
import http.client
import os
import shlex
import shutil
import signal
import subprocess
import threading
import time
import uuid
from collections.abc import Callable
from pathlib import Path
from typing import Any

import loopback
from journal import HOSTS, VMS, Facts, Journal
from loopback import BUILD, ArmedKeeper, Failed, Host, need, promises
from nut_server import Nut

LEASE_S = 5
DEADLINE_S = 11  # of each guest shutdown; longer than a host's fencing
PATIENCE_S = 100  # only a pair that fails waits so long
CAPACITY_MIB = {"n1": 1024, "n2": 512, "n3": 512}
# Only n1 has updates. $0 is in the directory of the calling host.
UPDATER = """#!/bin/sh
cd "${0%/*}"
case ${PWD##*/}-$1 in
n1-look) printf 'package linux-image-7 7.1-1\\nreboot linux-image-7 needs it\\n';;
n1-install) : > installs; while [ -e ../hold-apt ]; do sleep 1; done; echo 'reboot kernel 7 is installed';;
*-reboot) : > reboots;;
esac
"""
SYSTEMCTL = '#!/bin/sh\n[ "$2" = reboot ] && : > "$INVOCATION_ID/reboots"\n'
HAPROXY = "#!/bin/sh\nexec sleep 1000\n"  # all clients are local, and starting it is costly
BOOT = 'mount --bind "$0/boot_id" /proc/sys/kernel/random/boot_id && mount --bind "$0/local" "$0/../local" && INVOCATION_ID=$0 exec "$@"'


def until(what: str, condition: Callable[[], Any]) -> Any:
    return loopback.until(what, condition, PATIENCE_S, 0.5)


def write_program(path: Path, text: str) -> None:
    path.write_text(text)
    path.chmod(0o755)


class Client(threading.Thread):
    """One run of `drover`, and the lines of the journal between which it ran."""

    def __init__(self, world: "World", host: str, line: str) -> None:
        super().__init__(daemon=True)
        self.world, self.line, self.output = world, line, ""
        self.began = self.ended = len(world.journal.history())
        world.say(f"{host}# drover {line}")
        self.process = subprocess.Popen([f"{BUILD}/drover", "--socket", world.hosts[host].socket, *shlex.split(line)], text=True,
                                        stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        self.deadline, self.is_late = time.monotonic() + DEADLINE_S, False
        self.start()

    def run(self) -> None:
        self.output = self.process.communicate()[0].strip()
        self.is_late = time.monotonic() >= self.deadline
        self.ended = len(self.world.journal.history())
        self.world.say(f"drover {self.line[:60]}: exit status {self.process.returncode}: {self.output[-400:]}")

    def status(self) -> int:
        self.join(PATIENCE_S)
        need(not self.is_alive(), f"task: 'drover {self.line}' does not end")
        return self.process.returncode


class World:
    def __init__(self, work: str, via: str, web_mib: int, has_network: bool) -> None:
        self.work, self.via, self.web_mib, self.has_network = Path(work), via, web_mib, has_network
        self.began = time.monotonic()
        self.journal = Journal(f"{work}/journal")
        self.hosts = {name: Host(work, int(name[1:])) for name in HOSTS}
        self.boots = dict.fromkeys(HOSTS, 0)
        self.off, self.stalled = set[str](), set[str]()
        self.power = threading.RLock()
        self.ups: Nut | None = None
        self.clients: list[Client] = []  # of the pair
        self.guest = f"--kernel /fake --cmdline scene={work} --stop-timeout {DEADLINE_S}"

    def say(self, text: str) -> None:
        print(f"[{time.monotonic() - self.began:5.1f}] {text}\n", end="", flush=True)

    def form(self) -> None:
        for program, text in (("systemctl", SYSTEMCTL), ("haproxy", HAPROXY)):
            write_program(self.work / program, text)
            if real := shutil.which(program, path="/usr/sbin:/usr/bin"):
                subprocess.run(["mount", "--bind", self.work / program, real], check=True)
        os.environ["PATH"] = f"{self.work}:{os.environ['PATH']}"
        (self.work / "local").mkdir()  # each host sees its own
        for name in HOSTS:
            (self.work / name / "local").mkdir()
            (self.work / name / "drover-vmm").symlink_to(f"{BUILD}/tests/agent/fake_vm")
            write_program(self.work / name / "drover-update", UPDATER)
            self.boot(name)
        self.ask("POST", "/cluster/init", {}, "n3")
        for name in ("n1", "n2"):
            until(f"{name} joins", lambda: self.join(name))
        until("the cluster forms", lambda: self.read("/cluster")["voters_up"] == 3 and
              all(node["state"] == "up" for node in self.read("/nodes")["nodes"]))
        if self.has_network:
            self.create_network()
        self.create_vms()
        threading.Thread(target=self.serve_reboots, daemon=True).start()

    def join(self, name: str) -> bool:
        """An election interrupts a join, and leaves its outcome unknown."""
        try:
            self.ask("POST", "/cluster/join", {"token": self.ask("POST", "/cluster/tokens", {}, "n3")["token"]}, name)
        except Failed as error:
            need("already_member" in str(error), str(error))
        return True

    def create_network(self) -> None:
        for bridge in ("br-lan", "br-other"):
            subprocess.run(["ip", "link", "add", bridge, "type", "bridge"], check=True)
        until("lan exists", lambda: self.read("/networks")["networks"] or self.ask("POST", "/networks", {"name": "lan", "bridge": "br-lan"}))

    def spec(self, name: str) -> dict[str, Any]:
        nics = {"nics": [{"network": "lan", "mac": "52:54:00:00:00:01"}]} if self.has_network and name == "web" else {}
        return {"name": name, "memory": f"{self.web_mib if name == 'web' else 64}M", "kernel": "/fake",
                "cmdline": f"scene={self.work}", "stop_timeout": DEADLINE_S, **nics}

    def create_vms(self) -> None:
        """By the API, which takes a fraction of the CLI's CPU time. An election leaves the outcome of a request unknown."""
        def exists(name: str) -> bool:
            return any(vm["name"] == name for vm in self.read("/vms")["vms"])

        stopped = {"start": False, "not_hosts": "n2"}
        extras: dict[str, Any] = {"web": {"hosts": "n1"}, "app": {"hosts": "n2"}, "idle": stopped, "old": stopped}
        for name, extra in extras.items():
            until(f"{name} exists", lambda: exists(name) or self.ask("POST", "/vms", {**self.spec(name), **extra}))
        until("old is deleted", lambda: not exists("old") or self.ask("DELETE", "/vms/old"))
        for name in ("web", "app"):
            until(f"{name} runs", lambda: self.read(f"/vms/{name}")["state"] == "running" and self.ask("PUT", f"/vms/{name}", self.spec(name)))

    # ---- clients ----

    def ask(self, method: str, path: str, body: Any = None, host: str = "") -> Any:
        with contextlib.closing(promises.Api(self.hosts[host or self.contact()].socket)) as link:
            try:
                status, answer = link.ask(method, path, body)
            except http.client.HTTPException as error:
                raise Failed(f"{method} {path}: {error!r}") from error
        need(status < 300 and not answer.get("stale"), f"{method} {path}: {answer}")
        return answer

    def read(self, path: str) -> Any:
        """The leader's answer."""
        return until(f"an answer for {path}", lambda: self.ask("GET", path))

    def contact(self) -> str:
        return next(name for name in (self.via, "n3", "n2", "n1") if name not in self.off | self.stalled)

    def order(self, line: str) -> None:
        client = Client(self, self.contact(), line)
        need(client.status() == 0, f"drover {line}: {client.output}")

    def tasks(self) -> list[dict[str, Any]]:
        return [task for task in self.read("/tasks")["tasks"] if task["ended_unix_ms"] is None]

    def facts(self) -> Facts:
        """Those of the journal, and the API's: `web.state`, `web.ha`, `web.networks`, `web.spec.FIELD` and `n1.FIELD`."""
        facts: Facts = {}
        for vm in self.read("/vms")["vms"]:
            name = VMS[vm["id"] - 1]
            facts.update({f"{name}.spec.{field}": value for field, value in vm["spec"].items()})
            facts.update({f"{name}.{field}": vm[field] for field in ("state", "reason", "memory_wanted")})
            facts[f"{name}.ha"] = vm["ha"]["state"]
            facts[f"{name}.networks"] = [nic["network"] for nic in vm["spec"]["nics"]]
        for node in self.read("/nodes")["nodes"]:
            facts.update({f"{node['name']}.{field}": node[field] for field in ("state", "draining", "leaving")})
        return {**facts, **{f"{name}.boots": count for name, count in self.boots.items()}, **self.journal.history()[-1]}

    # ---- hosts ----

    def start_agent(self, name: str) -> None:
        host = self.hosts[name]
        total_mib = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE") >> 20
        host.start("--watchdog", ArmedKeeper.DEVICE, "--lease-ms", str(LEASE_S * 1000), "--vmm-path", f"{host.folder}/drover-vmm",
                   "--memory-reserve", f"{total_mib - CAPACITY_MIB[name]}M", "--start-pause", "0", "--health-every", "0",
                   "--shutdown-stop", str(DEADLINE_S), "--web-address", "none", inside=["unshare", "-m", "sh", "-c", BOOT, host.folder])

    def boot(self, name: str) -> None:
        def keep(keeper: ArmedKeeper) -> None:
            keeper.listener.settimeout(None)
            while True:
                with contextlib.suppress(ConnectionError):
                    keeper.serve()
                    while keeper.line.recv(4096):
                        pass

        self.say(f"{name} boots")
        shutil.rmtree(self.hosts[name].run, ignore_errors=True)
        os.mkdir(self.hosts[name].run)
        (self.work / name / "boot_id").write_text(f"{uuid.uuid4()}\n")
        threading.Thread(target=keep, args=[ArmedKeeper(self.hosts[name].run)], daemon=True).start()
        self.start_agent(name)
        self.boots[name] += 1
        self.off.discard(name)
        (self.work / name / "reboots").unlink(missing_ok=True)

    def signal_host(self, name: str, number: int) -> None:
        """This PID namespace has only the pair's own processes. The agent is first, so that it reports nothing of the others."""
        self.hosts[name].signal(number)
        for path in glob.glob("/proc/[0-9]*/cmdline"):
            with contextlib.suppress(OSError):
                if f"{self.work}/{name}/".encode() in Path(path).read_bytes():
                    os.kill(int(path.split("/")[2]), number)

    def cut(self, name: str) -> None:
        with self.power:
            self.say(f"{name} loses its power")
            self.off.add(name)
            self.signal_host(name, signal.SIGKILL)
            self.hosts[name].process.wait()
            self.journal.lose(name)

    def wait_fenced(self, name: str) -> None:
        """Nobody fences the last host of a cluster shutdown."""
        def is_over() -> bool:
            states = {node["name"]: node["state"] for node in self.read("/nodes")["nodes"]}
            return states.pop(name) in ("dead", "off") or set(states.values()) == {"off"}

        until(f"ha: {name} is fenced", is_over)

    def fail(self, name: str) -> None:
        self.cut(name)
        self.wait_fenced(name)

    def stall(self, name: str) -> None:
        with self.power:
            self.say(f"{name} stalls")
            self.stalled.add(name)
            self.signal_host(name, signal.SIGSTOP)
            self.journal.lose(name)
        self.wait_fenced(name)

    def cut_all(self) -> None:
        with self.power:
            for step in (self.cut, self.boot):
                for name in HOSTS:
                    step(name)

    def crash_agent(self, name: str) -> None:
        with self.power:
            self.hosts[name].kill()
            self.start_agent(name)

    def crash_vmm(self, vm: str) -> None:
        pid = self.journal.history()[-1][f"{vm}.pid"]
        self.journal.lose(vm)
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, signal.SIGKILL)

    def lose_mains(self) -> None:
        ups = self.ups = Nut(f"{self.work}/nut", "127.0.0.20")
        ups.configure("ups")
        ups.start("ups")
        self.order("ups add rack --server ups@127.0.0.20 --after 2 --resume 0")
        ups.set("ups", "OB DISCHRG")
        until("the cluster acts on the UPS", lambda: any(event["kind"] == "ups.low" for event in self.ask("GET", "/events")["events"]))

    def repair(self) -> None:
        if ups := self.ups:
            self.ups = None
            until("effect: all guests stop on battery", lambda: all(self.journal.history()[-1][vm] == "off" for vm in VMS))
            ups.set("ups", "OL CHRG")
            until("the cluster sees mains power", lambda: any(event["kind"] == "ups.on_mains" for event in self.ask("GET", "/events")["events"]))
        with self.power:
            while self.stalled:
                self.signal_host(self.stalled.pop(), signal.SIGCONT)
            for name in sorted(self.off):
                self.boot(name)

    def rebooting(self) -> list[str]:
        return [name for name in HOSTS if (self.work / name / "reboots").exists()]

    def serve_reboots(self) -> None:
        """Only n1 is ever asked to. It stops drover-guests.service, then droverd.service."""
        while True:
            time.sleep(0.5)
            for name in set(self.rebooting()) - self.off:
                boot = self.boots[name]
                Client(self, name, "node shutdown --lose-majority").join()
                with self.power:
                    if name not in self.off | self.stalled and boot == self.boots[name]:
                        self.hosts[name].stop()
                        self.cut(name)
                        self.boot(name)
