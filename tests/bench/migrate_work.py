# SPDX-License-Identifier: Apache-2.0
"""What a guest that never converges gets done while it is moved in a fixed time.

The guest writes to all of its memory as fast as it can (73 MB/s where KVM is emulated). Links and memory are those of a real
guest of 5 GB/s, divided by 64, so that times are what they would be: a network card of 10 Gbit/s and 2 GiB that are hot (4 : 1),
and one of 1 Gbit/s and 512 MiB (40 : 1). The link is a real one, the loopback of a network namespace behind a token bucket: neither side is
told how fast it is, and nobody can send past it. Neither compresses: the guest's pattern would shrink to nothing.

The fixed time is what QEMU needs, with auto-converge as it comes; work counts from the order to its end, whoever has moved before. (A
guest of Drover's is watched for up to 30 s after it has moved, and does the rest of the time at the speed that was seen then.) Three
ways of Drover's, each with what was done in that time: `postcopy`, ordered with `--post-copy now`; `deadline`, told to be
done by then (`--deadline`, and post-copy if it must); `throttle`, the same with `--post-copy never`, as a cluster moves by default.
`steep` is QEMU by who knows it: throttled by 99 % in one step, held against Drover in the time which that takes.

The goal is judged on 1 Gbit/s and `postcopy`. Ratios can't be less than the part of its work that QEMU's guest still does: at 4 : 1 it
converges when throttled by 75 %, and does more than half, so nothing could be twice as good. At 40 : 1 it must be stopped but for 1 %,
which is what never converging means; and it is the link that small clusters have. That way because it is the one that
is meant for such a guest. All the others are reported beside it."""
import ctypes
import os
import subprocess
import tempfile
import time

import compare
import migrate
import qemu
import vmm

MEMORY = "192M"
SCALE = 64
# name: bytes a second of the link, MiB that the guest uses, all of it hot
LINKS = {"gbit_10": (10_000_000_000 // 8 // SCALE, 32), "gbit_1": (1_000_000_000 // 8 // SCALE, 8)}
JUDGED_LINK, JUDGED_WAY = "gbit_1", "postcopy"
WAYS = {"postcopy": ["--post-copy", "now"], "deadline": ["--deadline", "{seconds}"],
        "throttle": ["--deadline", "{seconds}", "--post-copy", "never"]}
STEEP = {"cpu-throttle-initial": 99}
MOVED_S = 290  # at most
FULL_S = 3  # the guest alone, before
WATCHED_S = 30  # after it has moved
GOAL = 0.5
CLONE_NEWNET = 0x40000000


def guest_line(hot):
    # Not with pages of zeros: where instructions are emulated, clearing a page takes forty times as long as writing to it.
    return f"used={hot} hot={hot} rate=0 zeros=0 khz={vmm.tsc_khz()}"


def network_own():
    """This process, and what it starts, have a loopback of their own."""
    libc = ctypes.CDLL(None, use_errno=True)
    if libc.unshare(CLONE_NEWNET) != 0:
        raise RuntimeError(f"a network namespace: {os.strerror(ctypes.get_errno())}")
    subprocess.run(["ip", "link", "set", "lo", "up", "mtu", "1500"], check=True)


def link_set(bytes_per_second):
    burst = max(16384, bytes_per_second // 200)
    subprocess.run(["tc", "qdisc", "replace", "dev", "lo", "root", "tbf", "rate", f"{bytes_per_second * 8}bit", "burst",
                    str(burst), "latency", "20ms"], check=True)


def writes(*sides):
    """The guest's own count, wherever it runs."""
    return max((beat[1] for side in sides for beat in migrate.beats(side.serial())), default=0)


def whole(side):
    seen = migrate.beats(side.serial())
    if not seen or seen[-1][3] != 0:
        raise vmm.Failure(f"the guest is not there, or lost writes: {seen[-1:]}")


def after(began, seconds, *sides):
    """The guest's count then, from where it runs. The line of a beat may be 100 ms late, for all alike."""
    time.sleep(max(0, began + seconds - time.monotonic()))
    return writes(*sides)


def full_rate(side):
    """Writes a second of a guest that nobody moves."""
    before, began = writes(side), time.monotonic()
    return (after(began, FULL_S, side) - before) / FULL_S


def counts_drover(source, target, began, windows):
    """The guest's count at the end of each window, and the status of its move."""
    counts, move, moved = [], {}, None
    for window in windows:
        end = began + window
        while time.monotonic() < end:
            time.sleep(min(0.5, max(0, end - time.monotonic())))
            if moved is None:
                move = source.status().get("migration", {})
                moved = (time.monotonic(), writes(target)) if move.get("status") == "completed" else None
            elif time.monotonic() > moved[0] + WATCHED_S:
                break
        now, done = time.monotonic(), writes(source, target)
        if now < end:
            done += round((done - moved[1]) / (now - moved[0]) * (end - now))
        counts.append(done)
    if moved is None:
        raise vmm.Failure(f"has not moved within {windows[-1]:.0f} s: {move}")
    return counts, move


def work_drover(folder, hot, words, windows):
    """What was done in each of the windows (in seconds, the shortest first), and how the move went."""
    line = guest_line(hot)
    source = vmm.Vmm(folder, "source", cmdline=line, memory=MEMORY)
    target = mover = None
    try:
        source.wait_for(lambda: b"ready" in source.serial() and len(source.beats()) >= 3, 60, "a filled memory")
        target = vmm.Vmm(folder, "target", "--incoming", "tcp:127.0.0.1:0", cmdline=line, memory=MEMORY)
        uri = target.status()["incoming_uri"]
        full = full_rate(source)
        before, began = writes(source), time.monotonic()
        # pylint: disable=consider-using-with
        mover = subprocess.Popen([vmm.PROGRAM, "control", source.control_path, "migrate", uri, "--compress", "never", *words],
                                 stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        counts, move = counts_drover(source, target, began, windows)
        whole(target)
        return {"writes": [count - before for count in counts], "full": full, "moved_s": round(move["total_ms"] / 1000, 1),
                "pause_ms": round(move["downtime_ms"], 1), "bytes": move["bytes_sent"],
                "postcopy_pages": move.get("postcopy_pages", 0)}
    finally:
        for side in (source, target):
            if side:
                side.end()
        if mover:
            mover.kill()
            mover.wait()


def work_qemu(folder, program, hot, extra):
    """What was done until it had moved, and how long that took."""
    line = guest_line(hot)
    source = qemu.Qemu(program, folder, "source", vmm.GUEST, line, MEMORY)
    target = None
    try:
        migrate.wait(lambda: b"ready" in source.serial() and len(migrate.beats(source.serial())) >= 3, 60, "filled memory")
        target = qemu.Qemu(program, folder, "target", vmm.GUEST, line, MEMORY, incoming=True)
        for side in (source, target):
            side.command("migrate-set-capabilities", capabilities=[{"capability": "auto-converge", "state": True}])
            side.command("migrate-set-parameters", **{"max-bandwidth": 1 << 40, "downtime-limit": 300, **extra})
        uri = f"tcp:127.0.0.1:{migrate.free_port()}"
        target.command("migrate-incoming", uri=uri)
        full = full_rate(source)
        before, began = writes(source), time.monotonic()
        source.command("migrate", uri=uri)
        migrate.wait(lambda: source.command("query-migrate")["status"] == "completed", MOVED_S, "end of QEMU's move")
        seconds = time.monotonic() - began
        done = after(began, seconds, source, target) - before
        info = source.command("query-migrate")
        migrate.after(target.serial, migrate.beats(source.serial())[-1])
        return {"writes": done, "seconds": seconds, "full": full, "pause_ms": info["downtime"],
                "bytes": info["ram"]["transferred"], "rounds": info["ram"]["dirty-sync-count"]}
    finally:
        source.end()
        if target:
            target.end()


def share(done, seconds, full):
    """Of what it does alone."""
    return round(done / seconds / full, 3)


def measure(work, *words):
    with tempfile.TemporaryDirectory(prefix="drover-bench-") as folder:
        return work(folder, *words)


def one_round(link, programs, say):
    """The peers and the ways of Drover's over one link."""
    rate, hot = LINKS[link]
    link_set(rate)
    peers = {}
    for name, program in programs.items():
        peers[name] = measure(work_qemu, program, hot, {})
    best = max(peers, key=lambda name: peers[name]["writes"] / peers[name]["seconds"])
    steep = f"{best} steep"
    peers[steep] = measure(work_qemu, programs[best], hot, STEEP)
    for name, peer in peers.items():
        peer["share"] = share(peer["writes"], peer["seconds"], peer["full"])
        say(f"{link} {name:18} {peer['writes']} writes ({peer['share']:.0%}) until it had moved, {peer['seconds']:.1f} s, "
            f"{peer['rounds']} rounds")
    order = sorted(peers, key=lambda name: peers[name]["seconds"])
    windows = [peers[name]["seconds"] for name in order]
    # In the fixed time: that of the better of the peers as they come.
    deadline = str(int(peers[best]["seconds"]))
    ways = {}
    for way, words in WAYS.items():
        ways[way] = {"moved": False}
        try:
            found = measure(work_drover, hot, [word.format(seconds=deadline) for word in words], windows)
        except vmm.Failure as failure:
            if way == JUDGED_WAY:
                raise
            say(f"{link} drover {way}: {failure}")
            ways[way]["why"] = str(failure)
            continue
        done = dict(zip(order, found.pop("writes")))
        ways[way] = {"moved": True, **found, "writes": done,
                     "ratio": {name: round(peers[name]["writes"] / done[name], 3) for name in order},
                     "share": share(done[best], peers[best]["seconds"], found["full"])}
        say(f"{link} drover {way:9} {done[best]} writes in the time of {best} ({ways[way]['share']:.0%}), moved after "
            f"{found['moved_s']:.1f} s; ratios {ways[way]['ratio']}")
    return {"peers": peers, "ways": ways}


def middle(rounds, pick):
    found = [value for value in map(pick, rounds) if value is not None]
    return compare.Median(round(value, 3) for value in found) if found else None


def summed(programs, rounds):
    """Over one link, the medians: a triple for each way, against the better of the peers as they come."""
    base = rounds[0]["ways"][JUDGED_WAY]
    ratios = {name: middle(rounds, lambda found, name=name: found["ways"][JUDGED_WAY]["ratio"][name]) for name in programs}
    best = max(ratios, key=ratios.get)
    seconds = middle(rounds, lambda found: found["peers"][best]["seconds"])
    peer_us = middle(rounds, lambda found: found["peers"][best]["seconds"] * 1e6 / found["peers"][best]["writes"])
    result = {"best_peer": best, "fixed_s": seconds, "ratios": ratios, "peers": rounds[0]["peers"],
              "least_ratio": middle(rounds, lambda found: found["peers"][best]["share"])}
    for way in WAYS:
        ours = middle(rounds, lambda found, way=way: found["peers"][best]["seconds"] * 1e6 /
                      found["ways"][way]["writes"][best] if found["ways"][way]["moved"] else None)
        ratio = middle(rounds, lambda found, way=way: found["ways"][way]["ratio"][best]
                       if found["ways"][way]["moved"] else None)
        result[way] = {"drover": ours, "peer": peer_us, "ratio": ratio, "first_run": rounds[0]["ways"][way],
                       "ratios": ratio and ratio.spread, **compare.spreads(drover=ours, peer=peer_us)}
    result["steep"] = {name: {way: rounds[0]["ways"][way]["ratio"][name] for way in WAYS if rounds[0]["ways"][way]["moved"]}
                       for name in base["ratio"] if name not in programs}
    return result


def run(runs, say):
    programs = qemu.programs()
    reason = vmm.reason_to_skip() or (None if programs else "no qemu-system-x86_64 to compare with")
    reason = reason or (None if os.geteuid() == 0 else "a network of its own wants root")
    if reason:
        say(f"skipped: {reason}")
        return {"skipped": reason}
    result = {"whole": True, "runs": runs, "judged": f"{JUDGED_LINK} {JUDGED_WAY}"}
    try:
        network_own()
        for link, (rate, hot) in LINKS.items():
            if os.environ.get("DROVER_BENCH_LINK", link) != link:
                continue
            rounds = [one_round(link, programs, say) for _ in compare.rounds(runs, say)]
            result[link] = {"link_bytes_per_second": rate, "hot_mib": hot, **summed(programs, rounds)}
    except (vmm.Failure, RuntimeError, OSError, subprocess.CalledProcessError) as failure:
        say(f"migrate-work: {failure}")
        result["whole"] = False
        return result
    # Lower is better, as in all figures: the time that a write takes. The better of the peers counts.
    if JUDGED_LINK not in result:
        return result
    judged = result[JUDGED_LINK][JUDGED_WAY]
    result["us_per_write"] = {key: value for key, value in judged.items() if key != "first_run"}
    result["missed"] = [] if judged["ratio"] <= GOAL else [f"us_per_write: ratio {judged['ratio']:.3f}, goal {GOAL}"]
    for line in result["missed"]:
        say(f"missed: {line}")
    return result
