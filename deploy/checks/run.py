# SPDX-License-Identifier: Apache-2.0
"""Runs jobs beside each other, each as soon as plan.next_job() lets it, and ends all processes when the check ends."""
import os
import queue
import signal
import subprocess
import threading
import time
import traceback
from collections.abc import Callable, Mapping, Sequence

import count
import plan

GRACE_S = 30  # between SIGTERM and SIGKILL: the lab collects its logs
TIMED_OUT = 124

Ended = Callable[[str, count.Outcome], None]  # called with each piece's name as it ends
Work = Callable[[Sequence[str], Ended], None]  # runs these pieces


class Processes:
    """Those that run now; each leads a process group of its own."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._running: set[subprocess.Popen[bytes]] = set()
        self._over = False

    def run(self, command: Sequence[str], log: str, limit_s: float, environment: Mapping[str, str] | None = None,
            folder: str | None = None, each_line: Callable[[str], None] | None = None) -> int:
        """The exit status; TIMED_OUT if it did not end in time. What it writes is in `log`. `each_line` gets the lines of
        its standard output as they come, in another thread."""
        # Tests send each other signals that a shell's background commands ignore.
        words = ["env", "--default-signal=INT,QUIT", *(f"{name}={value}" for name, value in (environment or {}).items()), *command]
        with open(log, "ab") as said:
            with self._lock:
                if self._over:
                    return TIMED_OUT
                process = subprocess.Popen(words, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE if each_line else said,
                                           stderr=said, cwd=folder, start_new_session=True)
                self._running.add(process)
            reader = threading.Thread(target=_read, args=(process, each_line), daemon=True)
            reader.start()
            try:
                return process.wait(limit_s)
            except subprocess.TimeoutExpired:
                said.write(f"\nnot done after {limit_s:.0f} s\n".encode())
                self._end(process)
                return TIMED_OUT
            finally:
                reader.join(GRACE_S)
                with self._lock:
                    self._running.discard(process)

    def end_all(self) -> None:
        """Also lets no other begin."""
        with self._lock:
            self._over = True
            running = list(self._running)
        for process in running:
            _signal(process, signal.SIGTERM)
        for process in running:
            self._end(process)

    @staticmethod
    def _end(process: subprocess.Popen[bytes]) -> None:
        _signal(process, signal.SIGTERM)
        try:
            process.wait(GRACE_S)
        except subprocess.TimeoutExpired:
            pass
        _signal(process, signal.SIGKILL)
        process.wait()


def _read(process: subprocess.Popen[bytes], each_line: Callable[[str], None] | None) -> None:
    if process.stdout and each_line:
        with process.stdout as lines:
            for line in lines:
                each_line(line.decode(errors="replace"))


def _signal(process: subprocess.Popen[bytes], number: signal.Signals) -> None:
    try:
        os.killpg(process.pid, number)
    except ProcessLookupError:
        pass


def run_all(jobs: Sequence[plan.Job], work: Mapping[str, Work], processors: float, deadline: float | None, ended: Ended,
            last_draw: float | None = None) -> bool:
    """Runs each piece by its entry in `work` (that of a lane by its first piece's). Calls `ended` in this thread, for every
    piece. Returns False when `deadline` (of time.monotonic()) has passed: the pieces without a result have failed then.
    Jobs of drawn pieces that could start only after `last_draw` are skipped."""
    waiting, running, passed = list(jobs), dict[str, plan.Job](), set[str]()
    news: queue.Queue[tuple[str, count.Outcome | None]] = queue.Queue()
    started: dict[str, float] = {}
    open_pieces = {piece.name for job in jobs for piece in job.pieces}

    def start(job: plan.Job) -> None:
        name = job.pieces[0].name

        def body() -> None:
            try:
                work[name]([piece.name for piece in job.pieces], lambda piece, outcome: news.put((piece, outcome)))
            except Exception:  # pylint: disable=broad-exception-caught  # a fault of the check itself fails the job
                news.put((name, count.failure(f"{name}: {traceback.format_exc()}")))
            news.put((name, None))

        running[name] = job
        started.update({piece.name: time.monotonic() for piece in job.pieces})
        threading.Thread(target=body, daemon=True).start()

    while waiting or running:
        while job := plan.next_job(waiting, running.values(), passed, processors):
            waiting.remove(job)
            if last_draw is None or time.monotonic() < last_draw or job.pieces[0].always:
                start(job)
                continue
            for piece in job.pieces:
                open_pieces.remove(piece.name)
                ended(piece.name, count.Outcome(skipped=1, complaints=[f"skip: {piece.name}: drawn, but this machine has no time left"]))
        if not running:
            break  # the rest needs what failed
        try:
            name, outcome = news.get(timeout=None if deadline is None else max(0.0, deadline - time.monotonic()))
        except queue.Empty:
            for name in sorted(open_pieces):
                ended(name, count.failure(f"{name}: {'still running' if name in started else 'not started'} at the check's time limit"))
            return False
        if outcome is None:
            for piece in running.pop(name).pieces:
                if piece.name in open_pieces:
                    open_pieces.remove(piece.name)
                    ended(piece.name, count.failure(f"{piece.name}: its job ended without a result"))
            continue
        if not outcome.seconds:
            outcome.seconds = time.monotonic() - started[name]
        open_pieces.discard(name)
        if outcome.failed == 0:
            passed.add(name)
        ended(name, outcome)
    for job in waiting:
        for piece in job.pieces:
            ended(piece.name, count.failure(f"{piece.name}: {', '.join(sorted(job.needs - passed))} failed"))
    return True
