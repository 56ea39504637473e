# SPDX-License-Identifier: Apache-2.0
"""Which pieces of the check run: pure functions of the tree and of recorded costs, so that the same commit always runs
the same pieces, on a fast machine and on a busy one."""
import hashlib
import heapq
import math
from collections.abc import Collection, Iterable, Sequence
from dataclasses import dataclass

# Of the time that the pieces that always run leave, as much as this may go to scenarios of folders that changed lately.
# The rest is for the others, so that they have their turn while one folder changes again and again.
SHARE_OF_CHANGED = 0.4


@dataclass(frozen=True)
class Piece:
    """What is run and counted as a whole."""
    name: str
    cost_s: float  # on two processors that have nothing else to do
    processors: float = 1.0  # that it keeps busy meanwhile
    always: bool = False
    covers: tuple[str, ...] = ()  # folders and files: when they change, it runs soon
    needs: tuple[str, ...] = ()  # pieces that have to pass before it starts
    lane: str = ""  # pieces of one lane share a process, and run one after the other


@dataclass(frozen=True)
class Job:
    """The pieces of one process."""
    pieces: tuple[Piece, ...]

    @property
    def cost_s(self) -> float:
        return sum(piece.cost_s for piece in self.pieces)

    @property
    def processors(self) -> float:
        return max(piece.processors for piece in self.pieces)

    @property
    def needs(self) -> set[str]:
        return {name for piece in self.pieces for name in piece.needs}


@dataclass(frozen=True)
class Plan:
    """Both in the order in which the pieces were given."""
    chosen: list[Piece]
    left_out: list[Piece]
    seconds: float  # that the chosen take by their costs


def jobs(pieces: Iterable[Piece]) -> list[Job]:
    """What always runs comes first, in a lane too; then the longest, which would be waited for at the end."""
    lanes: dict[str, list[Piece]] = {}
    for piece in pieces:
        lanes.setdefault(piece.lane or f"only {piece.name}", []).append(piece)
    found = [Job(tuple(sorted(lane, key=lambda piece: not piece.always))) for lane in lanes.values()]
    return sorted(found, key=lambda job: (0, 0.0) if job.pieces[0].always else (1, -job.cost_s))


def next_job(waiting: Iterable[Job], running: Collection[Job], passed: Collection[str], processors: float) -> Job | None:
    """The first job that may start now; a job that wants more processors than there are starts when it is alone."""
    free = processors - sum(job.processors for job in running)
    for job in waiting:
        if job.needs <= set(passed) and (job.processors <= free or not running):
            return job
    return None


def duration_s(pieces: Iterable[Piece], processors: float) -> float:
    """How long the pieces take by their costs, when each job starts as soon as next_job() lets it."""
    now, waiting, passed = 0.0, jobs(pieces), set[str]()
    running: list[tuple[float, int, Job]] = []
    for number in range(len(waiting) * 2):
        while job := next_job(waiting, [job for _, _, job in running], passed, processors):
            waiting.remove(job)
            heapq.heappush(running, (now + job.cost_s, number * 1000 + len(running), job))
        if not running:
            break
        now, _, job = heapq.heappop(running)
        passed.update(piece.name for piece in job.pieces)
    if waiting:
        raise ValueError(f"these need what does not run: {', '.join(piece.name for job in waiting for piece in job.pieces)}")
    return now


def is_in(path: str, folder: str) -> bool:
    return path == folder or path.startswith(folder.rstrip("/") + "/")


def is_changed(piece: Piece, changes: Collection[str]) -> bool:
    return any(is_in(path, folder) for path in changes for folder in piece.covers)


def choose(pieces: Sequence[Piece], changes: Collection[str], seed: str, limit_s: float, processors: float) -> Plan:
    """`changes` are the paths that changed lately. `seed` orders the pieces outside the core. It is the commit's date and
    not its hash: otherwise any new commit would draw other pieces, and so get rid of one that fails."""
    chosen = {piece.name for piece in pieces if piece.always}

    def seconds(names: Collection[str]) -> float:
        return duration_s([piece for piece in pieces if piece.name in names], processors)

    def fill(candidates: Iterable[Piece], until_s: float) -> None:
        for piece in candidates:
            if piece.name not in chosen and seconds(chosen | {piece.name}) <= until_s:
                chosen.add(piece.name)

    def drawn(piece: Piece) -> float:
        """A place by chance. Long pieces tend to come early: later they would hardly ever fit."""
        number = int.from_bytes(hashlib.sha256(f"{seed} {piece.name}".encode()).digest()[:6], "big")
        return -math.log((number + 1) / 2**48) / max(piece.cost_s, 1.0)

    by_chance = sorted((piece for piece in pieces if not piece.always), key=drawn)
    fill(by_chance[:1], limit_s)  # the longest would not fit behind others
    always_s = seconds(chosen)
    fill([piece for piece in by_chance if is_changed(piece, changes)], always_s + (limit_s - always_s) * SHARE_OF_CHANGED)
    fill(by_chance, limit_s)
    return Plan([piece for piece in pieces if piece.name in chosen],
                [piece for piece in pieces if piece.name not in chosen], seconds(chosen))


def shard(pieces: Sequence[Piece], number: int, count: int, processors: float) -> Plan:
    """Part `number` (from 1) of `count`. Each piece is in one part, and a build is in every part that needs it. The longest
    pieces are assigned first, each to the shortest part."""
    builds = {name for piece in pieces for name in piece.needs}
    parts: list[list[Piece]] = [[] for _ in range(count)]
    for piece in sorted((piece for piece in pieces if piece.name not in builds), key=lambda piece: (-piece.cost_s, piece.name)):
        min(parts, key=lambda part: sum(other.cost_s for other in part)).append(piece)
    return only(pieces, {piece.name for piece in parts[number - 1]}, processors)


def only(pieces: Sequence[Piece], wanted: Collection[str], processors: float) -> Plan:
    """The wanted pieces, and the builds that they need."""
    names = {name for piece in pieces if piece.name in wanted for name in (piece.name, *piece.needs)}
    chosen = [piece for piece in pieces if piece.name in names]
    return Plan(chosen, [piece for piece in pieces if piece.name not in names], duration_s(chosen, processors))
