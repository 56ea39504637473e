# SPDX-License-Identifier: Apache-2.0
"""The operations that are paired, and what each one promises. World.facts() describes the facts."""
import signal
from collections.abc import Callable
from dataclasses import dataclass, field, replace

from journal import VMS, Facts
from world import DEADLINE_S, World


@dataclass(frozen=True)
class Operation:
    line: str = ""  # for `drover`
    failure: Callable[[World], object] | None = None  # instead
    # Exit status 0 promises these. A value may be a predicate.
    shows: Facts = field(default_factory=dict)  # were true together, at some line of the journal, before the command ended
    leaves: Facts = field(default_factory=dict)  # are true in the end, unless the second operation changes them
    power: dict[str, str] = field(default_factory=dict)  # of VMs and of "cluster", likewise
    task: str = ""  # it only begins a task of this kind, which owes `leaves` unless it has failed or was cancelled
    # Whatever its exit status, it may do these.
    may_power: dict[str, str] = field(default_factory=dict)
    changes: tuple[str, ...] = ()  # facts that the first operation leaves
    restarts: tuple[str, ...] = ()  # guests
    takes: str = ""  # this host away, so that its guests restart, or wait if they fit nowhere else


@dataclass(frozen=True)
class Long:
    """An operation that cannot end while the file `hold-HOLD` exists, except at its deadline."""
    operation: Operation
    is_open: Callable[[World], bool]
    hold: str = "web"
    released: bool = True  # False: only the deadline ends it
    web_mib: int = 64


def again(count: int) -> bool:
    return count > 1


def is_pressed(world: World) -> bool:
    """On a very slow machine, the deadline comes first."""
    return (world.work / "pressed-web").exists() or world.journal.history()[-1]["web"] == "off"


def is_migrating(world: World) -> bool:
    return world.read("/vms/web")["migration"] is not None


WEB = ("web",)
RUNS, OFF = {"web": "running"}, {"web": "off"}
RESTART = Operation(restarts=WEB, may_power=RUNS)
UP = {"cluster": "running"}

COMMANDS = {
    "start": Operation("vm start web", shows=RUNS, power=RUNS),
    "start_other": Operation("vm start idle", shows={"idle": "running"}, power={"idle": "running"}),
    "shutdown": Operation("vm shutdown web", shows=OFF, power=OFF, restarts=WEB),
    "kill": Operation("vm kill web", shows=OFF, power=OFF, restarts=WEB),
    "reboot": Operation("vm reboot web", shows={"web.boots": again}, power=RUNS, restarts=WEB),
    "reset": Operation("vm reset web", shows={"web.boots": again}, power=RUNS, restarts=WEB),
    "pause": Operation("vm pause web", shows={"web": "paused"}, power={"web": "paused"}),
    "resume": Operation("vm resume web", shows=RUNS, power=RUNS),
    "migrate": Operation("vm migrate web n3", shows={"web.host": "n3"}),
    "migrate_other": Operation("vm migrate app n1", shows={"app.host": "n1"}),
    "cancel": Operation("vm cancel web"),
    "balloon": Operation("vm balloon web 48M"),  # until the next start
    "set": Operation("vm set web --description shop", leaves={"web.spec.description": "shop"}),
    "set_rule": Operation("vm set web --not-hosts n2", leaves={"web.spec.not_hosts": "n2"}),
    "set_restart": replace(RESTART, line="vm set web --cpus 2 --restart", leaves={"web.spec.cpus": 2}),
    "set_unbootable": replace(RESTART, line="vm set web --cmdline fails --restart", leaves={"web.spec.cmdline": "fails"}),
    "plug": Operation("vm set web --disk {work}/shared.img,ro", leaves={"web.spec.disks": bool}),
    "plug_local": Operation("vm set web --disk {work}/local/disk.img", leaves={"web.spec.disks": bool}),
    "plug_missing": Operation("vm set web --disk {work}/missing.img", leaves={"web.spec.disks": bool}),
    "apply": Operation("vm apply {work}/web.yaml", leaves={"web.spec.tags": "applied"}, changes=("web.spec.memory",),
                       may_power={"new": "running"}),
    "create": Operation("vm create new --memory 400M {guest}", shows={"new": "running"}, power={"new": "running"}),
    "rename": replace(RESTART, line="vm rename web shop --restart", leaves={"web.spec.name": "shop"}),
    "delete": Operation("vm delete web --shutdown", leaves={"web.state": None}, power=OFF, restarts=WEB),
    "undelete": Operation("vm undelete old", leaves={"old.state": "stopped"}),
    "network_rename": Operation("network set lan --name office", leaves={"web.networks": ["office"]}),
    "network_bridge": Operation("network set lan --bridge br-other", shows=OFF, leaves={"web.networks": ["lan"]}),
    "network_remove": Operation("network remove lan", shows=OFF, leaves={"web.state": None}),
    "drain": Operation("node maintenance n1", shows={"n1.guests": 0}, leaves={"n1.draining": True, "n1.guests": 0}),
    "drain_other": Operation("node drain n2", shows={"n2.guests": 0}, leaves={"n2.draining": True, "n2.guests": 0}),
    "undrain": Operation("node undrain n1", changes=("n1.draining", "n1.guests")),
    "host_shutdown": Operation("node shutdown n1", shows={"n1.guests": 0}, leaves={"n1.guests": 0}, takes="n1"),
    "host_shutdown_other": Operation("node shutdown n2", shows={"n2.guests": 0}, leaves={"n2.guests": 0}, takes="n2"),
    "host_undo": Operation("node shutdown n1 --undo", leaves={"n1.leaving": False}, changes=("n1.guests",)),
    "host_reboot": Operation("node reboot n1", leaves={"n1.boots": again}, task="host_shutdown", takes="n1"),
    "fence": Operation("node fence n1 --confirm-off --yes", shows={"n1.guests": 0}),
    "remove": Operation("cluster remove n3", leaves={"n3.state": None}),
    "cluster_shutdown": Operation(f"cluster shutdown --stop {DEADLINE_S}", shows=dict.fromkeys(VMS, "off"), power={"cluster": "off"},
                                  restarts=VMS),
    "cluster_undo": Operation("cluster shutdown --undo", power=UP, changes=("n1.guests",)),
    "update": Operation("cluster update --no-drill"),
    "update_cancel": Operation("cluster update --cancel"),
    "balance": Operation("cluster balance --now"),
    "strict": Operation("cluster set strict on"),
    "task_cancel": Operation("task cancel {task}", changes=("n1.draining", "n1.guests"), may_power=UP),
}

FAILURES = {
    "host_fails": Operation(failure=lambda world: world.fail("n1"), takes="n1"),
    "other_fails": Operation(failure=lambda world: world.fail("n2"), takes="n2"),
    "leader_fails": Operation(failure=lambda world: world.fail("n3"), takes="n3"),
    "host_stalls": Operation(failure=lambda world: world.stall("n1"), takes="n1"),
    "all_fail": Operation(failure=World.cut_all, takes="n1", restarts=VMS, power=UP),
    "mains_fail": Operation(failure=World.lose_mains, takes="n1", restarts=VMS),
    "agent_crashes": Operation(failure=lambda world: world.crash_agent("n1")),
    "vmm_crashes": Operation(failure=lambda world: world.crash_vmm("web"), restarts=WEB),
    "client_dies": Operation(failure=lambda world: world.clients[0].process.kill()),
    "ctrl_c": Operation(failure=lambda world: world.clients[0].process.send_signal(signal.SIGINT)),
}

LONG = {
    "shutdown": Long(COMMANDS["shutdown"], is_pressed),
    "reboot": Long(COMMANDS["reboot"], is_pressed, released=False),
    "set_restart": Long(replace(RESTART, line="vm set web --memory 700M --restart", leaves={"web.spec.memory": "700M"}), is_pressed),
    "rename": Long(COMMANDS["rename"], is_pressed),
    "delete": Long(COMMANDS["delete"], is_pressed),
    "migrate": Long(Operation("vm migrate web n2", shows={"web.host": "n2"}), is_migrating),
    "drain": Long(COMMANDS["drain"], is_migrating),
    "blocked_drain": Long(COMMANDS["drain"], lambda world: world.read("/nodes/n1")["draining"], web_mib=700),
    "host_shutdown": Long(COMMANDS["host_shutdown"], is_migrating),
    "host_reboot": Long(COMMANDS["host_reboot"], is_pressed, web_mib=700),
    "cluster_shutdown": Long(COMMANDS["cluster_shutdown"], is_pressed),
    "cluster_off": Long(COMMANDS["cluster_shutdown"], lambda world: not world.clients[0].is_alive(), hold="nothing"),
    "update": Long(COMMANDS["update"], lambda world: (world.work / "n1/installs").exists(), hold="apt"),
}

SECOND = {**COMMANDS, **FAILURES}
PAIRS = [f"{first}+{second}" for first in LONG for second in SECOND]
