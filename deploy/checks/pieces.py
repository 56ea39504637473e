# SPDX-License-Identifier: Apache-2.0
"""The table of all that the check can run: what each piece is called, what it covers, what it needs, and how it is run."""
import glob
import json
import math
import os
import platform
import re
import shutil
import subprocess
import tempfile
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from typing import Any

import core_list
import count
import intel
import plan
import tree
from run import Ended, Processes, Work

# Units that want a /dev/kvm: without one they run in an emulated host.
UNITS_INSIDE = (
    "node-agent/vmms/test_vmm_real",
    "vmm/kvm/test_kvm_offer",
)
# Cases of test_vmm that need the emulator's CPU on every machine: the guests of releases were recorded on it, and a poisoned
# page is lost until its host reboots. A KVM without hardware virtualization cannot run the UEFI firmware.
EMULATED_PIECE = "kvm: on an emulated CPU"
EMULATED_CASE = re.compile(r"_of_\w+_(arrives_and_goes_on|goes_on_with_its_disk|loads_whole)$"
                           r"|^test_newer_state_is_refused_by_the_name_of_its_section$|^test_poisoned_page_ends_the_vm$"
                           r"|^test_the_variables_and_the_tpm_move$")
# Units that ThreadSanitizer can judge: threads run in them beside each other. Whole migrations are not among them: their
# guests write too fast for a program that it slows down.
THREADS = (
    "node-agent/api/test_api_console",
    "vmm/bus/test_bus",
    "vmm/host/test_event_loop",
    "migration/test_gate",
    "migration/test_migration_pace",
    "migration/test_monitor",
    "node-agent/migration/test_moves",
    "node-agent/migration/test_moves_opening",
    "migration/test_snapshot",
    "migration/test_transport_handed",
    "vmm/virtio/test_virtio_backend",
    "vmm/test_vm_hold",
    "vmm/test_vm_reset",
)
# These take half of the units' time with sanitizers. Every commit runs them without; the pieces with sanitizers are drawn.
# The longest come first, so that each part gets one of them.
LONG_UNITS = (
    "tests/sim/test_year_rules",
    "tests/sim/sim_years",
    "tests/sim/test_late_rules",
    "tests/unit/releases/test_promises",
    "tests/sim/test_disk_rules",
    "tests/sim/sim_health",
    "tests/sim/sim_load",
    "tests/sim/sim_disks",
    "tests/sim/sim_pairs",
)
SANITIZED_LONG_UNITS = "long units with sanitizers"
LONG_UNITS_NEED = ("tests/sim/sim_cluster",)
UNITS_OF_SCENARIOS = ("node-agent/migration/test_moves", "node-agent/vmms/test_vlan")
# They install Drover's packages, which take a second build for another Debian than this machine's. Only --all spends that time.
PACKAGE_SCENARIOS = ("lab: packages", "lab: upgrade", "lab: stock")
OLDER_RELEASES = ("5823d9b", "1c5d3d25")  # tests/agent/cases_release.py takes the last one
RELEASE_CASES = ("older_member", "states_stay_equal", "vm_moves_between_releases", "host_is_shut_down_during_update")
DEBIAN_12_PIECE = "core scenarios on Debian 12"
UNKNOWN_COST_S = 300.0  # of a piece that the table of costs does not have
PART_S = 200.0  # a longer suite is split into parts, which fit into the time of the draw
LANE_COUNT = 2  # loopback clusters that run at once: they wait for half of their time
LANES = f"--lanes={LANE_COUNT}"
EMULATED_SLOWER = 3  # a case takes about this much longer in an emulated host
# Three agents share the one CPU of an emulated host, at high priority. With a 9 s lease they used over 40 % of it on a 2 GHz machine.
EMULATED_LEASE_MS = 18000
# Of two processors, a lab leaves room only for the linter, which runs at idle priority: other tests would cause timeouts.
LAB_PROCESSORS, LINT_PROCESSORS = 1.5, 0.5
LINT_LIMIT_S = 4 * 3600  # it gets only the time that the other pieces leave, so it may be the last to end


@dataclass(frozen=True)
class Setting:
    """Of this run."""
    top: str  # the tree; results of builds go elsewhere
    work: str  # `src` is the tree's copy, `logs` stays
    kvm: bool
    quick: bool
    processes: Processes
    all: bool = False  # also what only 'deploy/check --all' runs

    def path(self, *names: str) -> str:
        return os.path.join(self.work, *names)

    def log(self, name: str) -> str:
        return self.path("logs", re.sub(r"[^a-zA-Z0-9_]+", "-", name) + ".log")


@dataclass(frozen=True)
class Entry:
    """A line of the table."""
    piece: plan.Piece
    work: Work


def single(name: str, outcome: Callable[[], count.Outcome]) -> Work:
    def work(_names: Sequence[str], ended: Ended) -> None:
        ended(name, outcome())
    return work


def step(setting: Setting, name: str, limit_s: float, command: Sequence[str], environment: Mapping[str, str] | None = None,
         folder: str | None = None) -> count.Outcome:
    """One test, told by its exit status alone."""
    status = setting.processes.run(command, setting.log(name), limit_s, environment, folder)
    return count.Outcome(passed=1) if status == 0 else count.failure(f"{name}: exit {status}", setting.log(name))


def cached(setting: Setting) -> dict[str, str]:
    """Each run has a folder of its own: for ccache this changes nothing."""
    return {"CCACHE_BASEDIR": setting.work, "CCACHE_NOHASHDIR": "1"}


def makeflags(variables: Sequence[str]) -> dict[str, str]:
    """The environment in which make, and each make below it, has these variables."""
    return {"MAKEFLAGS": " ".join(word.replace(" ", r"\ ") for word in variables)}


def build(setting: Setting, name: str, folder: str, flags: Sequence[str], targets: Sequence[str] = (),
          variables: Sequence[str] = ()) -> count.Outcome:
    """By build_tree of deploy/lib.sh, then `targets` of the makefile."""
    script = '. "$1/deploy/lib.sh" && build_tree "$2/src" "$3" "$4" "${@:5}"'
    words = ["bash", "-c", script, "build", setting.top, setting.work, setting.path(folder), setting.log(name),
             f"--cache-file={setting.path('config.cache')}", "--disable-dependency-tracking", *flags]
    environment = {**makeflags(variables), **cached(setting)}
    result = step(setting, name, 2400, words, environment)
    if result.failed == 0 and targets:
        result = step(setting, name, 2400, ["make", "-C", setting.path(folder), f"-j{os.cpu_count()}", *targets], environment)
    return result


def units(setting: Setting, name: str, folder: str, environment: Mapping[str, str] | None = None) -> count.Outcome:
    """`make check`. Two more at once than there are processors: the longest wait nearly all of their
    time, for peers that stay silent."""
    make = ["make", "-C", setting.path(folder), "-k", f"-j{(os.cpu_count() or 1) + 2}", "check"]
    status = setting.processes.run(make, setting.log(name), 3600, environment)
    result = count.Outcome()
    for where, _, files in sorted(os.walk(setting.path(folder))):
        for file in sorted(file for file in files if file.endswith(".trs")):
            result.add(unit(setting, name, folder, os.path.join(where, file)))
    if status != 0 and not result.failed or not result.passed:
        result.add(count.failure(f"{name}: exit {status}", setting.log(name)))
    return result


def all_tests(build_folder: str) -> list[str]:
    """Those of `make check`; none if that folder has no working build."""
    said = subprocess.run(["make", "-s", "-C", build_folder, "--eval=list-tests: ; @echo $(TESTS)", "list-tests"], capture_output=True,
                          text=True, check=False)
    return said.stdout.splitlines()[-1].split() if said.returncode == 0 and said.stdout.strip() else []  # configure may have run first


def some_units(setting: Setting, name: str, folder: str, tests: Sequence[str]) -> count.Outcome:
    """Builds only these programs. The results of earlier runs, and of other pieces in that folder, must not count."""
    results = [setting.path(folder, f"{test}.trs") for test in tests]
    for path in filter(os.path.exists, results):
        os.remove(path)
    make = ["make", "-C", setting.path(folder), "-k", f"-j{(os.cpu_count() or 1) + 2}", "check-TESTS", "check_PROGRAMS=",
            f"TESTS={' '.join(tests)}", f"TEST_SUITE_LOG={os.path.basename(setting.log(name))}"]
    status = setting.processes.run(make, setting.log(name), 3600)
    outcome = count.Outcome()
    for path in filter(os.path.exists, results):
        outcome.add(unit(setting, name, folder, path))
    if not results or not all(map(os.path.exists, results)) or status != 0 and not outcome.failed:
        outcome.add(count.failure(f"{name}: exit {status}", setting.log(name)))
    return outcome


def short_units(setting: Setting) -> count.Outcome:
    tests = [test for test in all_tests(setting.path("build-sanitize")) if test not in LONG_UNITS]
    return some_units(setting, "units", "build-sanitize", tests)


def unit(setting: Setting, name: str, folder: str, trs: str) -> count.Outcome:
    """Its log is kept; the build is not."""
    program = os.path.relpath(trs, setting.path(folder))[:-len(".trs")]
    log = setting.path("logs", name.replace(" ", "-"), program + ".log")
    os.makedirs(os.path.dirname(log), exist_ok=True)
    with open(trs[:-len(".trs")] + ".log", "rb") as source, open(log, "wb") as target:
        target.write(source.read())
    told = re.search(r"^:test-result: ([A-Z]+)", "\n".join(count.lines(trs)), re.MULTILINE)
    result = count.unit(f"{name}: {program}", log, told[1] if told else "ERROR")
    if program.removeprefix("tests/unit/") in UNITS_INSIDE and not setting.kvm and not setting.quick:
        result.skipped, result.complaints = 0, [text for text in result.complaints if not text.startswith("skip: ")]
    return result


def cases(setting: Setting, name: str, limit_s: float, command: Sequence[str], environment: Mapping[str, str],
          required: Collection[str] = ()) -> count.Outcome:
    """A suite on this machine. It is never retried."""
    status = setting.processes.run(command, setting.log(name), limit_s, environment)
    return count.cases(name, setting.log(name), status, required)


def inside(setting: Setting, name: str, command: Sequence[str], required: Collection[str] = ()) -> count.Outcome:
    """A suite in an emulated host, for a machine without /dev/kvm. It is retried once, and only if a recognised emulator
    fault ended the host before any case had failed."""
    here = [os.path.join(setting.top, "tests/lab/here")]
    environment = {"DROVER_BUILD": setting.path("build"), "DROVER_MOVES": "5", "DROVER_TEST_LEASE_MS": str(EMULATED_LEASE_MS)}

    def once(log: str) -> count.Outcome:
        status = setting.processes.run([*here, *command], log, 2400, environment, setting.path("build"))
        if "tests/unit/" in command[0]:
            return count.unit(name, log, "PASS" if status == 0 else "FAIL")
        return count.cases(name, log, status, required)

    first = once(setting.log(name))
    fault = count.excusing_fault(setting.log(name))
    if not first.failed or not fault:
        return first
    second = once(setting.log(name + " again"))
    second.add(count.Outcome(retries={name: 1}, complaints=[f"note: {name}: retried after an {fault}"]))
    return second


def case_names(command: Sequence[str]) -> list[str]:
    """Of a suite; none if it cannot run here."""
    said = subprocess.run([*command, "--list"], capture_output=True, text=True, check=False, timeout=600).stdout
    return [name for line in said.splitlines() if (found := count.ANNOUNCED.search(line)) for name in found[1].split()]


def native_cases(command: Sequence[str]) -> list[str]:
    return [name for name in case_names(command) if not EMULATED_CASE.search(name)]


def part_names(suite: str, cost_s: float) -> list[str]:
    parts = math.ceil(cost_s / PART_S)
    return [f"{suite} {number}/{parts}" for number in range(1, parts + 1)] if parts > 1 else [suite]


def suite_of(piece: str) -> str:
    """The name under which the costs have a piece, together with the other parts of its suite."""
    return re.sub(r" \d+/\d+$", "", piece)


def part(setting: Setting, name: str, command: Sequence[str], environment: Mapping[str, str], share: slice) -> count.Outcome:
    """A suite that lists no cases runs without names, and reports the reason."""
    chosen = native_cases(command)[share]
    return cases(setting, name, 1800, [*command, *chosen], environment, chosen)


def native_inside(setting: Setting, name: str, test: str) -> count.Outcome:
    return inside(setting, name, [test, *native_cases([test])])


def on_emulated_cpu(setting: Setting) -> count.Outcome:
    """The emulator's CPU is the same everywhere, so a skipped case is a failure."""
    test = f"{setting.top}/tests/kvm/test_vmm"
    chosen = [name for name in case_names([test]) if EMULATED_CASE.search(name)]
    outcome = inside(setting, EMULATED_PIECE, ["--plain-cpu", test, *chosen], chosen)
    if outcome.skipped:
        outcome.add(count.failure(f"{EMULATED_PIECE}: no case may be skipped"))
    return outcome


def on_intel(setting: Setting, name: str, boots: Sequence[intel.Boot]) -> count.Outcome:
    """Stops at the first boot that fails. These CPUs are the same everywhere, so a skipped case is a failure."""
    outcome = count.Outcome()
    with tempfile.TemporaryDirectory(dir=setting.work) as carried:
        for number, boot in enumerate(boots, 1):
            outcome.add(cases(setting, f"{name}, boot {number}", 3600, boot.command(setting.top, carried),
                              {"DROVER_BUILD": setting.path("build")}, boot.cases))
            if outcome.skipped:
                outcome.add(count.failure(f"{name}: no case may be skipped"))
            if outcome.failed:
                break
    return outcome


def scenario_outcome(name: str, said: Mapping[str, Any], log: str) -> count.Outcome:
    """From a JSON line of tests/lab/run."""
    outcome = count.Outcome(seconds=float(said.get("seconds", 0)))
    if "first_try" in said:
        outcome.retries[name] = said["tries"] - 1
        outcome.complaints.append(f"note: {name}: retried after an emulator fault; the first try: {said['first_try']}")
    if said.get("passed"):
        outcome.passed = 1
    elif "skipped" in said:
        outcome.skipped = 1
        outcome.complaints.append(f"skip: {name}: {said['skipped']}")
    else:
        kind = "safety assertion failed: " if said.get("unsafe") else ""
        outcome.add(count.failure(f"{name}: {kind}{said.get('reason')}, see {said.get('logs', log)}"))
    return outcome


def scenarios(setting: Setting, lane: str, costs: Mapping[str, float]) -> Work:
    """One after the other on the same hosts. Their JSON lines are the results. The last result waits for the lab's exit,
    so that a lab that hangs or crashes at its end fails too."""
    def work(names: Sequence[str], ended: Ended) -> None:
        missing, last = list(names), dict[str, count.Outcome]()
        log = setting.log(f"lab {lane}")
        failures = 0

        def result(line: str) -> None:
            nonlocal failures
            try:
                said = json.loads(line)
                name = scenario_piece(said["scenario"])
            except (ValueError, KeyError, TypeError):
                return
            with open(setting.path("logs", "scenarios.json"), "a", encoding="utf-8") as file:
                file.write(line)
            if name not in missing:
                return
            outcome = scenario_outcome(name, said, log)
            failures += outcome.failed
            missing.remove(name)
            (ended if missing else last.__setitem__)(name, outcome)

        command = [os.path.join(setting.top, "tests/lab/run"), "--logs", setting.path("logs", "lab"),
                   *(name.removeprefix("lab: ") for name in names)]
        environment = {"DROVER_LAB_BUILD": setting.path("build"), "DROVER_LAB_MOVES": "6"}
        if lane == "packages":
            environment["DROVER_LAB_DEBIAN"] = platform.freedesktop_os_release()["VERSION_CODENAME"]
        limit_s = 1200 + 4 * sum(costs.get(name, UNKNOWN_COST_S) for name in names)
        status = setting.processes.run(command, log, limit_s, environment, each_line=result)
        for name in missing:
            ended(name, count.failure(f"{name}: it did not end; the lab's exit status is {status}", log))
        for name, outcome in last.items():
            if status != 0 and not failures:
                outcome.add(count.failure(f"{name}: the lab's exit status is {status} after its last scenario", log))
            ended(name, outcome)
    return work


def core_on_debian_12(setting: Setting, fixed: core_list.Core) -> count.Outcome:
    names = sorted(name.removeprefix("lab: ") for name in fixed.pieces if name.startswith("lab: "))
    command = [os.path.join(setting.top, "tests/lab/run"), "--logs", setting.path("logs", "lab-debian-12"), *names]
    return step(setting, DEBIAN_12_PIECE, 5400, command, {"DROVER_LAB_BUILD": setting.path("build"), "DROVER_LAB_DEBIAN": "bookworm"})


def lint(setting: Setting) -> count.Outcome:
    """Uses only idle processor time. With autogroup scheduling, a priority counts only inside its session: the
    session's own priority is lowered too. A full analysis of unchanged C takes an hour of an older Xeon, so it waits for --all."""
    idle = '{ echo 19 > /proc/self/autogroup; } 2> /dev/null; exec chrt --idle 0 "$0" "$@"'
    deep = [] if setting.all else ["--deep", *sorted(tree.changes(setting.top))]
    return step(setting, "lint", LINT_LIMIT_S, ["sh", "-c", idle, f"{setting.top}/deploy/lint", *deep])


def scenario_piece(scenario: str) -> str:
    return f"lab: {scenario}"


def fuzz(setting: Setting, name: str, argument: str) -> count.Outcome:
    """The same mutations each time: what is red here is red again. By hand (tests/fuzz/run 600) others are tried."""
    environment = {"DROVER_FUZZ_SEED": "1", "DROVER_FUZZ_BUILD": setting.path("build-fuzz"), **cached(setting)}
    result = step(setting, name, 1800, [setting.path("src/tests/fuzz/run"), argument], environment)
    crashes = setting.path("src/tests/fuzz/crashes")
    if result.failed and os.path.isdir(crashes):
        shutil.copytree(crashes, setting.path("logs", "crashes"), dirs_exist_ok=True)
    return result


def threads(setting: Setting, name: str) -> count.Outcome:
    """Only these programs, and what they need, are built."""
    programs = " ".join(f"tests/unit/{program}" for program in THREADS)
    limit = "tests/memory_limit" if os.path.exists(setting.path("src/tests/memory_limit.c")) else ""
    only = ["CFLAGS=-O1 -g1", "bin_PROGRAMS=", "sbin_PROGRAMS=", f"noinst_PROGRAMS={limit}", "noinst_LIBRARIES=", "noinst_DATA=",
            f"check_PROGRAMS={programs}", "dist_check_SCRIPTS=", f"TESTS={programs}"]
    result = build(setting, name, "build-threads", ["--enable-werror", "--enable-tsan"], variables=only)
    if result.failed == 0:
        result = units(setting, name, "build-threads", {**makeflags(only), **cached(setting),
                                                        "TSAN_OPTIONS": f"suppressions={setting.path('src/tests/unit/support/tsan.supp')}"})
    return result


def listed_scenarios(top: str, with_long: bool = False) -> list[tuple[str, str, tuple[str, ...]]]:
    """Name, clusters or hosts, and the folders that it covers."""
    said = subprocess.run([os.path.join(top, "tests/lab/run"), "--list", "--covers", *["--all"] * with_long], check=True, capture_output=True, text=True)
    return [(name, lane, tuple(folders.split())) for name, lane, folders in
            (line.split("\t") for line in said.stdout.splitlines())]


def suites(top: str) -> dict[str, list[str]]:
    """The commands that take exact case names, by the name of their piece."""
    found = {f"kvm: {os.path.basename(test)}": [test] for test in sorted(glob.glob(f"{top}/tests/kvm/test_*"))}
    return {**found, "cluster": [f"{top}/tests/agent/cluster", LANES, "--exact"], "page": [f"{top}/tests/web/run", "--exact"]}


def core_cases(setting: Setting, fixed: core_list.Core) -> list[Entry]:
    """A piece for each suite of which the core names cases."""
    entries, commands = list[Entry](), suites(setting.top)

    def add(name: str, cost_s: float, needs: tuple[str, ...], outcome: Callable[[str], count.Outcome]) -> None:
        entries.append(Entry(plan.Piece(name, cost_s, 1, True, (), needs), single(name, partial(outcome, name))))

    for suite, seconds in fixed.cases.items():
        if suite not in commands:
            raise core_list.Invalid(f"deploy/checks/core-list: no suite '{suite}'; there are: {', '.join(commands)}")
        command = [*commands[suite], *seconds]
        cost_s = sum(seconds.values()) / (LANE_COUNT if LANES in command else 1)
        if suite.startswith("kvm: ") and not setting.kvm:
            add(f"core of {suite}", cost_s * EMULATED_SLOWER, ("build", "image"),
                partial(inside, setting, command=command, required=list(seconds)))
            continue
        add(f"core of {suite}", cost_s, ("build",), partial(cases, setting, limit_s=600 + 4 * cost_s, command=command,
                                                            environment={"DROVER_BUILD": setting.path("build")}, required=list(seconds)))
        if suite == "cluster" and not setting.kvm:  # the piece above has skipped the cases with VMs
            add("core of cluster with VMs", cost_s * EMULATED_SLOWER, ("build", "image"),
                partial(inside, setting, command=[*(word for word in command if word != LANES), "--vms"]))
    return entries


def table(setting: Setting, costs: Mapping[str, float], fixed: core_list.Core) -> list[Entry]:
    """All pieces, in the order in which they start if nothing holds them back."""
    entries: list[Entry] = []

    def add(name: str, processors: float, outcome: Callable[[], count.Outcome], always: bool = False,
            covers: Sequence[str] = (), needs: Sequence[str] = ()) -> None:
        cost_s = costs.get(name, UNKNOWN_COST_S) if processors else 0.0  # the image's time does not count
        piece = plan.Piece(name, cost_s, processors, always or name in fixed.pieces, tuple(covers), tuple(needs))
        entries.append(Entry(piece, single(name, outcome)))

    def add_parts(suite: str, command: Sequence[str], environment: Mapping[str, str], covers: Sequence[str] = (), need: str = "build") -> None:
        """Each part takes every n-th case, because neighbours are about equally long."""
        cost_s = costs.get(suite, UNKNOWN_COST_S)
        names = part_names(suite, cost_s)
        for index, name in enumerate(names):
            piece = plan.Piece(name, cost_s / len(names), 1, setting.quick or name in fixed.pieces, tuple(covers), (need,))
            entries.append(Entry(piece, single(name, partial(part, setting, name, command, environment, slice(index, None, len(names))))))

    commands = suites(setting.top)
    tests, agent_cluster = os.path.join(setting.top, "tests"), os.path.join(setting.top, "tests/agent/cluster")
    plain, sanitize = {"DROVER_BUILD": setting.path("build")}, {"DROVER_BUILD": setting.path("build-sanitize")}
    programs = [*(f"tests/unit/{program}" for program in (*UNITS_OF_SCENARIOS, *UNITS_INSIDE)), *LONG_UNITS, *LONG_UNITS_NEED]
    add("build", 2, lambda: build(setting, "build", "build", ["--enable-werror"], programs, ["CFLAGS=-O2 -g1"]), always=True)
    if setting.quick:
        add("units", 2, lambda: units(setting, "units", "build"), always=True, needs=["build"])
    else:
        add("image", 0, lambda: step(setting, "image", 2400, [f"{tests}/lab/image", "--media", *["--stock"] * setting.all]), always=True)
        add("build with sanitizers", 2, lambda: build(setting, "build with sanitizers", "build-sanitize",
                                                      ["--enable-werror", "--enable-sanitize"], ["check", "TESTS="],
                                                      ["CFLAGS=-O1 -g1"]), always=True)
        for name, lane, folders in listed_scenarios(setting.top, setting.all):
            name, path = scenario_piece(name), f"tests/lab/scenarios/{name}.py"
            lane = "packages" if name in PACKAGE_SCENARIOS and not setting.all else lane
            lane = "core" if name in fixed.pieces else lane  # a drawn scenario must not change the core's hosts
            piece = plan.Piece(name, costs.get(name, UNKNOWN_COST_S), LAB_PROCESSORS, name in fixed.pieces, (path, *folders),
                               ("build", "image"), lane)
            entries.append(Entry(piece, scenarios(setting, lane, costs)))
    add("lint", LINT_PROCESSORS, partial(lint, setting), always=setting.quick)
    if not setting.quick:
        add("units", 1, partial(short_units, setting), needs=["build with sanitizers"])
        add("long units", 1, partial(some_units, setting, "long units", "build", LONG_UNITS), needs=["build"])
        entries += core_cases(setting, fixed)
        add("pairs", 1, partial(cases, setting, "pairs", 900, [f"{tests}/pairs/run", "--seed", tree.day(setting.top) or "1"], plain),
            needs=["build"])
    small_guests = sorted(glob.glob(f"{tests}/kvm/test_*"))
    if setting.kvm or setting.quick:
        for test in small_guests:
            add_parts(f"kvm: {os.path.basename(test)}", [test], plain, ["tests/kvm"])
    else:
        for test in [*small_guests, *(setting.path("build/tests/unit", program) for program in UNITS_INSIDE)]:
            name = f"kvm: {os.path.basename(test)}"
            outcome = partial(native_inside, setting, name, test) if test in small_guests else partial(inside, setting, name, [test])
            add(name, 1, outcome, covers=["tests/kvm"], needs=["build", "image"])
        add("cluster with VMs", 1, partial(inside, setting, "cluster with VMs", [agent_cluster, "--vms", "--not-in-lab"]),
            covers=["tests/agent"], needs=["build", "image"])
    without = [] if setting.kvm or setting.quick else ["--no-vms"]
    add_parts("cluster", [*commands["cluster"], *without], plain)
    if setting.all:
        add("all pairs", 2, partial(cases, setting, "all pairs", 3600, [f"{tests}/pairs/run", "--all"], plain), needs=["build"])
        add("all simulated pairs", 1, partial(step, setting, "all simulated pairs", 7200, [setting.path("build-sanitize/tests/sim/sim_pairs"), "--all"]),
            needs=["build with sanitizers"])
        add(DEBIAN_12_PIECE, LAB_PROCESSORS, partial(core_on_debian_12, setting, fixed), needs=["build", "image"])
        for name, boots in intel.PIECES.items():
            add(name, 1, partial(on_intel, setting, name, boots), needs=["build", "image"])
        for release in OLDER_RELEASES:
            name = f"cluster with release {release}"
            add(name, 0.5, partial(cases, setting, name, 1800, [agent_cluster, *without, *RELEASE_CASES],
                                   {**plain, "DROVER_TEST_RELEASE": release}), needs=["build"])
        add("cluster with other products", 1, partial(cases, setting, "cluster with other products", 1800, [agent_cluster, "--slow"], plain),
            needs=["build"])
    if not setting.quick:
        # The same cases as "cluster", which is there for the programs as they are installed: so this one follows changes.
        add_parts("cluster with sanitizers", [*commands["cluster"], *without], sanitize, ["tests/agent"], "build with sanitizers")
        cost_s = costs.get(SANITIZED_LONG_UNITS, UNKNOWN_COST_S)
        names = part_names(SANITIZED_LONG_UNITS, cost_s)
        for index, name in enumerate(names):
            piece = plan.Piece(name, cost_s / len(names), 1, name in fixed.pieces, ("consensus", "node-agent/decide", "tests/sim"),
                               ("build with sanitizers",))
            entries.append(Entry(piece, single(name, partial(some_units, setting, name, "build-sanitize", LONG_UNITS[index::len(names)]))))
        add_parts("page", commands["page"], plain, ["web", "node-agent/api", "tests/web"])
        add("lab selftest", 1, partial(cases, setting, "lab selftest", 900, [f"{tests}/lab/selftest"],
                                       {"DROVER_LAB_BUILD": setting.path("build")}), covers=["tests/lab/lab"], needs=["build", "image"])
        add(EMULATED_PIECE, 1, partial(on_emulated_cpu, setting), needs=["build", "image"])
        add("fuzzers", 2, partial(fuzz, setting, "fuzzers", "10"), covers=["tests/fuzz"])
        add("fuzz coverage", 2, partial(fuzz, setting, "fuzz coverage", "--coverage"), covers=["tests/fuzz"])
        add("threads", 2, partial(threads, setting, "threads"))
        if unknown := fixed.pieces - {entry.piece.name for entry in entries}:
            raise core_list.Invalid(f"deploy/checks/core-list: no piece '{min(unknown)}'; 'deploy/check --plan' lists the pieces")
    return entries
