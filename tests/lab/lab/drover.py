# SPDX-License-Identifier: Apache-2.0
"""The real commands, given in the hosts as their administrator would."""
import itertools
import json
import re
import shlex
import time
import uuid
from typing import TYPE_CHECKING

from . import settings
from .host import API_SOCKET, Host
from .paths import LabError

if TYPE_CHECKING:
    from .scenario import Scenario

KERNEL = "/opt/drover/guest/vmlinuz"
INITRD = "/opt/drover/guest/initrd"
GUEST_MEMORY = "192M"
QUICKER = " cryptomgr.notests norandmaps"  # no cipher tests at boot, and less for the emulator to translate


def command(host, *words, timeout=150, request_id=None):
    """`drover WORDS --json` in a host; its answer. LabError with its one line when it fails."""
    key = ["--request-id", request_id] if request_id else []
    result = host.run(["drover", *key, *words, "--json"], timeout=timeout, check=False)
    if result.status != 0:
        raise LabError(f"{host.name}: drover {shlex.join(words)}: {result.err.strip()}")
    if words[0] == "events":  # one object a line
        return [json.loads(line) for line in result.out.splitlines()]
    return json.loads(result.out) if result.out.strip() else {}


def on_terminal(s: "Scenario", host: Host, *words: str, timeout: float = 150) -> str:
    """Runs `drover` where it shows its progress. Returns what the user saw, with a line for each state of a progress line.
    That also goes to the log. The command must succeed."""
    line = shlex.join(["drover", *words])
    result = host.run(["script", "--quiet", "--return", "--command", line, "/dev/null"], timeout=timeout, check=False)
    lines = re.split(r"[\r\n]+", re.sub(r"\x1b\[[0-9;]*[A-Za-z]", "", result.out + result.err).strip())
    text = "\n".join(text for text, _ in itertools.groupby(lines))
    s.say(f"{host.name}# {line}\n{text}")
    s.check(result.status == 0, f"{line} has failed: {text[-500:]}")
    return text


def pin_disk_cache(host: Host) -> None:
    """In the host's cluster. Older releases lack the setting."""
    mode = settings.disk_cache()
    if host.api("/cluster").get("settings", {}).get("disk_cache", mode) != mode:
        command(host, "cluster", "set", "disk-cache", mode)


def postpone_nightly_jobs(host: Host) -> None:
    """In the host's cluster, so that results do not depend on the time of day. The oldest releases lack these jobs."""
    if "backup_minute" in host.api("/cluster").get("settings", {}):
        command(host, "cluster", "set", "backup-time", time.strftime("%H:00", time.gmtime(time.time() + 12 * 3600)))
        command(host, "cluster", "set", "snapshots", "off")


def create_words(name, number, cpus=2, more=""):
    """`drover vm create` for the lab's guest on shared disk `number` (from 1): its words, and
    the guest's address. `more`: of the kernel's command line."""
    address = f"10.77.0.{100 + number}"
    return ["vm", "create", name, "--memory", GUEST_MEMORY, "--cpus", str(cpus),
            "--kernel", KERNEL, "--initrd", INITRD,
            "--cmdline", f"console=ttyS0 quiet panic=-1 lab.address={address}/24{more}",
            "--disk", f"/dev/disk/by-id/virtio-shared{number - 1}", "--net", "default"], address


class Cluster:
    """The cluster that the lab's hosts form, seen through any host that answers."""

    def __init__(self, lab):
        self.lab, self.lease_s = lab, settings.lease_ms() / 1000.0
        self._asked = None
        self.poll_s = 0.0  # the least time between two reads of one path
        self._read_at: dict[str, float] = {}
        self._seen = 0  # how much of the log the newest answer about a VM knew: events must not be older
        self.left_vm = None  # what a scenario has left for the next one (scenario.py)

    def form(self, say=lambda host, words: None):
        """Init on the first host, a token for each other, joins. say(host, words) before each."""
        first, *others = self.lab.hosts
        for host in self.lab.hosts:
            try:
                host.wait_socket(API_SOCKET, 60)
            except LabError as error:
                raise LabError(f"{error}: {host.run('journalctl -u droverd -n 1 -o cat').out}") from None
        words = ["cluster", "init", *first.address_words, "--name", first.name,
                 "--lease-ms", str(settings.lease_ms())]
        say(first, words)
        command(first, *words)
        pin_disk_cache(first)
        for host in others:
            token = command(first, "cluster", "token")["token"]
            words = ["cluster", "join", token, *host.address_words, "--name", host.name]
            say(host, words)
            command(host, *words)

    def ask(self, *words, timeout=150):
        """A command on whichever host answers: the one of last time first. A host may be lost when it has begun, so the
        next one is asked the same: with a request's id, it is done once."""
        request_id = uuid.uuid4().hex
        order = sorted((h for h in self.lab.hosts if h.is_on and not h.is_cut),
                       key=lambda h: h is not self._asked)
        problems = []
        for host in order:
            try:
                answer = command(host, *words, timeout=timeout, request_id=request_id)
                self._asked = host
                return answer
            except LabError as error:
                problems.append(str(error))
        raise LabError("; then ".join(problems) or "no host is on")

    def read(self, path: str) -> dict:
        """What the API of whichever host answers says. It is what `drover ... --json` prints (the scenario `boot` compares them), but
        asking again and again with `drover` would take all the time that an emulated host has."""
        time.sleep(max(0.0, self._read_at.get(path, 0) + self.poll_s - time.monotonic()))
        order = sorted((h for h in self.lab.hosts if h.is_on and not h.is_cut), key=lambda h: h is not self._asked)
        problem = LabError("no host is on")
        for host in order:
            try:
                answer = host.api(path)
                self._read_at[path] = time.monotonic()
                self._asked = host
                return answer
            except LabError as error:
                problem = error
        raise problem

    def prefer(self, host) -> None:
        """Asks this host first from now on: another one may accept a request and never answer."""
        self._asked = host

    def nodes(self):
        return {node["name"]: node for node in self.read("/nodes")["nodes"]}

    def vm(self, name):
        vm = self.read(f"/vms/{name}")
        self._seen = max(self._seen, vm.get("applied_index", 0))
        return vm

    def remove_vm(self, name: str, *options: str) -> None:
        """As its administrator would: the guest shuts down, then it is deleted."""
        self.ask("vm", "stop", name)
        self.wait_vm(name, lambda vm: True, 90, state="stopped")
        self.ask("vm", "delete", name, *options)

    def remove_left_vm(self) -> None:
        left, self.left_vm = self.left_vm, None
        if left:
            self.remove_vm(left.name, *["--disks"] * left.is_replicated)

    def vm_host(self, name):
        return self.lab.host(self.vm(name)["host"])

    def leader(self):
        return self.lab.host(self.read("/cluster")["leader"])

    def events(self, after=0):
        """Events with an index above `after`, oldest first."""
        return self.read(f"/events?limit=1000&after={after}&applied_index={self._seen}")["events"]

    def last_event(self):
        return max((event["index"] for event in self.events()), default=0)

    def wait_nodes_up(self, timeout=60):
        timeout *= settings.slack()
        end = time.monotonic() + timeout
        states = {}
        while time.monotonic() < end:
            try:
                states = {name: node["state"] for name, node in self.nodes().items()}
                if len(states) == len(self.lab.hosts) and set(states.values()) == {"up"}:
                    return
            except LabError as error:
                states = str(error)
            time.sleep(0.3)
        raise LabError(f"not all hosts are up after {timeout:g} s: {states}")

    def wait_vm(self, name, wanted, timeout, state="running"):
        """Until wanted(vm) holds in that state; returns the VM."""
        timeout *= settings.slack()
        end, vm = time.monotonic() + timeout, None
        while time.monotonic() < end:
            try:
                vm = self.vm(name)
                if vm["state"] == state and wanted(vm):
                    return vm
            except LabError as error:
                vm = str(error)
            time.sleep(0.2)
        raise LabError(f"VM {name} is not {state} as wanted after {timeout:g} s: {vm}")
