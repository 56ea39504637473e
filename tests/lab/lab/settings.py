# SPDX-License-Identifier: Apache-2.0
"""The one setting that scales the cluster's times to slow hosts."""
import math
import os

from . import paths

LEASE_DEFAULT_MS = 5000
PATIENCE_MAX_MS = 60000  # drover-vmm takes no more
PAUSE_DEFAULT_MS = 300  # of the guest in a move
# Three emulated hosts that go on from a saved state (saved.py) take some 9 s of processor time until they are up: so long, with some
# room, where two processors have nothing else to do.
QUIET_START_S, SCALE, SCALE_MAX = 6.0, 3, 12
QUIET_STOCK_START_S = 15.0  # stock Debian hosts (stock.py), which make their bridges meanwhile; estimated on a busy machine

_busy = {"factor": 1.0}
_patient = {"wanted": False}
_disk_cache: dict[str, str | None] = {"wanted": None}


def hosts_came_up(seconds, is_stock=False):
    """Emulated hosts get what processor time is left: where that is little, one that has just started a VM stands still for
    longer than its watchdog waits. Counts for clusters that are formed from now on."""
    _busy["factor"] = max(1.0, seconds / (QUIET_STOCK_START_S if is_stock else QUIET_START_S))


def be_patient(wanted: bool) -> None:
    """Emulated hosts of a cluster that is formed from now on may be silent for as long as it gets: a guest that draws takes all of
    their processor time, and nothing is measured that hangs on the lease."""
    _patient["wanted"] = wanted


def want_disk_cache(mode: str | None) -> None:
    _disk_cache["wanted"] = mode


def disk_cache() -> str:
    """The cache mode of new disks. Left to the cluster, it would vary: emulated drives measure as slow or fast by chance."""
    wanted = _disk_cache["wanted"]
    return wanted if wanted == "auto" else os.environ.get("DROVER_LAB_DISK_CACHE") or wanted or "writethrough"


def slack() -> float:
    """The lab itself waits so much longer for what hosts on a busy machine do."""
    return _busy["factor"]


def time_scale():
    """How much longer than on real hosts everything may take."""
    if "DROVER_LAB_TIME_SCALE" in os.environ:
        return float(os.environ["DROVER_LAB_TIME_SCALE"])
    if _patient["wanted"] and not paths.accelerated():
        return float(SCALE_MAX)
    return 1.0 if paths.accelerated() else float(min(SCALE_MAX, math.ceil(SCALE * _busy["factor"])))


def host_cpus():
    """Of each host. The emulator runs each processor in a thread of its own, and what one writes into code that the other
    runs goes wrong at times (README.md): an emulated host has one, or all of its processors share one thread."""
    return int(os.environ.get("DROVER_LAB_CPUS", 2 if paths.accelerated() else 1))


def lease_ms():
    return int(LEASE_DEFAULT_MS * time_scale())


def patience() -> list[str]:
    """For a drover-vmm without droverd, which gives the same to its own: how long the other side of a move may be silent. The default
    is one for real hosts; an emulated one that gets no processor time is silent for longer."""
    return ["--patience", str(min(PATIENCE_MAX_MS, lease_ms() * 3 // 5))]


def pause_ms() -> int:
    """For moves: what they may stop the guest for. The default is one for real hosts, so it scales as the lease does."""
    return int(PAUSE_DEFAULT_MS * max(time_scale(), slack()))


def pause() -> list[str]:
    return [] if pause_ms() == PAUSE_DEFAULT_MS else ["--max-downtime", str(pause_ms())]


def droverd_conf():
    """The same file on all hosts: name and address come from each host's own."""
    return ("# Made by the lab.\n"
            "bridge = drover0\n"
            "memory-reserve = 320M\n"
            # Scenarios kill hosts, pull cables and fill the small disks again and again: that must not grade the hosts.
            # A cached image may have any kernel.
            "health-ignore = deaths, link, pressure, filesystem, kernel\n"
            f"lease-ms = {lease_ms()}\n")
