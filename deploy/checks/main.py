# SPDX-License-Identifier: Apache-2.0
"""Runs the tests of a tree whose packages are installed: see deploy/check, which calls this."""
import argparse
import os
import shutil
import signal
import subprocess
import sys
import time
from collections.abc import Sequence

sys.dont_write_bytecode = True
import changed  # noqa: E402
import core_list  # noqa: E402
import costs  # noqa: E402
import count  # noqa: E402
import kept  # noqa: E402
import pieces  # noqa: E402
import plan  # noqa: E402
import run  # noqa: E402
import tree  # noqa: E402

TOP = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
PROCESSORS = 2  # that the plan counts on; more of them make the same pieces end earlier
CORE_S, LIMIT_S = 33 * 60, 40 * 60  # by the recorded costs: the fixed core, and the core with the drawn pieces
LEAST = 19  # of all priorities
LAST_DRAW_S = 55 * 60  # on a machine that is this slow, a drawn piece that starts later may not end in time
LAST_RESORT_S = 86 * 60  # a check that is not done after 90 minutes is ended from outside, and says nothing


class Report:
    """Says what happens, and all of it again at the end."""

    def __init__(self, began: float) -> None:
        self._began = began
        self.total = count.Outcome()
        self.seconds: dict[str, float] = {}
        self.passed: set[str] = set()
        self._before: dict[str, float] = {}

    def say(self, text: str) -> None:
        print(f"[{time.monotonic() - self._began:4.0f} s] {text}", flush=True)

    def ended(self, piece: str, outcome: count.Outcome) -> None:
        self.total.add(outcome)
        self.seconds[piece] = outcome.seconds
        self.say(f"{piece}: {outcome.passed} passed, {outcome.failed} failed, {outcome.skipped} skipped ({outcome.seconds:.0f} s)")
        if outcome.failed:
            print("\n".join(outcome.complaints), flush=True)
        elif outcome.passed:
            self.passed.add(piece)

    def before(self, piece: str, outcome: count.Outcome) -> None:
        """It passed in an earlier run."""
        self.total.add(outcome)
        self._before[f"{piece} (passed before on the same tree)"] = outcome.seconds

    def finish(self, not_run: Sequence[str]) -> int:
        for complaint in self.total.complaints:
            print(complaint)
        print("\nseconds  step")
        for name, seconds in sorted({**self.seconds, **self._before}.items(), key=lambda item: -item[1]):
            print(f"{seconds:7.0f}  {name}")
        if not_run:
            print(f"\nnot run this time ('deploy/check --all' runs everything): {', '.join(not_run)}")
        retries = ", ".join(f"{name} ({times})" for name, times in sorted(self.total.retries.items()))
        print(f"retries after emulator faults: {retries or 'none'}")
        print(f"{self.total.passed} passed, {self.total.failed} failed, {self.total.skipped} skipped", flush=True)
        return 0 if self.total.passed and not self.total.failed else 1


def virtualization() -> tuple[bool, str]:
    """Whether small guests run here directly, and the column of costs: the lab's hosts want a processor that nests."""
    kvm = os.access("/dev/kvm", os.R_OK | os.W_OK)
    with open("/proc/cpuinfo", encoding="ascii", errors="replace") as file:
        flags = next((line for line in file if line.startswith("flags")), "").split()
    return kvm, "kvm" if kvm and {"vmx", "svm"} & set(flags) else "emulated"


def copy_sources(target: str) -> None:
    subprocess.run(["bash", "-c", '. "$1/deploy/lib.sh" && copy_sources "$2"', "copy", TOP, target], check=True)


def remove_builds(work: str) -> None:
    """They are large; what they said is in the logs."""
    for name in os.listdir(work):
        if os.path.islink(os.path.join(work, name)):  # to the developer's own build
            os.unlink(os.path.join(work, name))
        elif name != "logs":
            shutil.rmtree(os.path.join(work, name), ignore_errors=True)


def needed(chosen: Sequence[plan.Piece], done: set[str]) -> list[plan.Piece]:
    """Without what passed before, but with the builds that the rest needs."""
    left = {piece.name for piece in chosen} - done
    needs = {name for piece in chosen if piece.name in left for name in piece.needs}
    return [piece for piece in chosen if piece.name in left | needs]


def named(names: str, known: set[str]) -> set[str]:
    """The pieces of --only. A scenario needs no prefix, and the name of a suite stands for all its parts."""
    found = set[str]()
    for name in map(str.strip, names.split(",")):
        meant = {piece for piece in known if name in (piece, pieces.suite_of(piece))} or known & {pieces.scenario_piece(name)}
        if not meant:
            raise core_list.Invalid(f"--only: no piece '{name}'; 'deploy/check --all --plan' lists the pieces")
        found |= meant
    return found


def renew_costs(column: str, every: Sequence[plan.Piece], report: Report) -> None:
    """A suite costs the sum of its parts, if all have passed."""
    parts: dict[str, set[str]] = {}
    for piece in every:
        if piece.processors and not piece.name.startswith("core of "):
            parts.setdefault(pieces.suite_of(piece.name), set()).add(piece.name)
    costs.renew(column, {suite: sum(report.seconds[name] for name in names) for suite, names in parts.items() if names <= report.passed},
                set(parts))


def main() -> int:
    parser = argparse.ArgumentParser()
    parser.add_argument("work", help="a folder of this run's own")
    parser.add_argument("elapsed", type=float, help="seconds since the check began")
    which = parser.add_mutually_exclusive_group()
    which.add_argument("--all", action="store_true")
    which.add_argument("--quick", action="store_true")
    which.add_argument("--changed", action="store_true")
    parser.add_argument("--shard", metavar="I/N")
    parser.add_argument("--only", metavar="NAMES")
    parser.add_argument("--plan", action="store_true")
    parser.add_argument("--renew-costs", action="store_true")
    options = parser.parse_args()
    os.nice(LEAST)  # what gives way to guests, as backups do, would else stand still beside tests that don't

    kvm, column = virtualization()
    processes = run.Processes()
    setting = pieces.Setting(TOP, options.work, kvm, options.quick or options.changed, processes, options.all)
    try:
        entries = (changed.table(setting, tree.unpushed(TOP), core_list.read()) if options.changed
                   else pieces.table(setting, costs.of(column), core_list.read()))
        wanted = named(options.only, {entry.piece.name for entry in entries}) if options.only else None
    except (core_list.Invalid, changed.Impossible) as error:
        print(f"error: {error}\n0 passed, 1 failed, 0 skipped")
        return 1
    if options.renew_costs:  # the costs are those of a machine with empty compiler and lint caches
        os.environ.update(XDG_CACHE_HOME=setting.path("cache"), CCACHE_DIR=setting.path("cache/ccache"))
    every = [entry.piece for entry in entries]
    if not options.changed:
        copy_sources(setting.path("src"))
    content = tree.content(setting.path("src"))
    limit_s = float("inf") if options.all or options.quick else changed.LIMIT_S if options.changed else LIMIT_S
    chosen = plan.choose(every, tree.changes(TOP), tree.day(TOP) or content, limit_s, PROCESSORS)
    if options.shard:
        number, shards = map(int, options.shard.split("/"))
        chosen = plan.shard(every, number, shards, PROCESSORS)
    elif wanted:
        chosen = plan.only(every, wanted, PROCESSORS)

    began = time.monotonic() - options.elapsed
    report = Report(began)
    report.say(f"work and logs in {options.work}")
    report.say(f"{len(chosen.chosen)} of {len(every)} pieces, some {chosen.seconds / 60:.0f} minutes on {PROCESSORS} processors")
    if options.plan:
        shutil.rmtree(options.work)
        signal.signal(signal.SIGPIPE, signal.SIG_DFL)  # a reader such as head may leave early
        for piece in every:
            print(f"{'waits' if piece not in chosen.chosen else 'core ' if piece.always else 'drawn'} {piece.cost_s:5.0f} s  {piece.name}")
        return 0

    memory = None if setting.quick else kept.Kept(kept.key(content), kvm=kvm)  # quick units have no sanitizers
    before = {piece.name: memory.load(piece.name) for piece in chosen.chosen} if memory and options.all else {}
    done = {name for name, outcome in before.items() if outcome}
    to_run = needed(chosen.chosen, done)
    for name, outcome in before.items():
        if outcome and name not in {piece.name for piece in to_run}:
            report.before(name, outcome)

    def ended(name: str, outcome: count.Outcome) -> None:
        if memory:
            memory.save(name, outcome)
        report.ended(name, outcome)

    def stop(_number: int, _frame: object) -> None:
        processes.end_all()
        remove_builds(options.work)
        os._exit(130)

    signal.signal(signal.SIGINT, stop)
    signal.signal(signal.SIGTERM, stop)
    deadline, last_draw = (None, None) if options.all else (began + LAST_RESORT_S, began + LAST_DRAW_S)
    if not run.run_all(plan.jobs(to_run), {entry.piece.name: entry.work for entry in entries},
                       max(PROCESSORS, os.cpu_count() or 1), deadline, ended, last_draw):
        report.say(f"{LAST_RESORT_S // 60} minutes are over: what still runs is ended")
        processes.end_all()
    report.say(f"logs: {setting.path('logs')}")
    remove_builds(options.work)
    if options.renew_costs:
        renew_costs(column, every, report)
    return report.finish([piece.name for piece in chosen.left_out])


if __name__ == "__main__":
    sys.exit(main())
