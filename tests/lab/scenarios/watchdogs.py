# SPDX-License-Identifier: Apache-2.0
"""The kernel's own watchdog drivers: one that refuses short time-outs, one that can't be stopped, and softdog, which the service loads
where no other is usable. What the configuration says holds after a restart of droverd, and no host is reset for it."""
import time

from lab import drover
from lab.host import Host
from lab.paths import LabError
from lab.scenario import Failed, Scenario

COVERS = ("fencing", "node-agent/watchdog", "deploy")
CLUSTER = False
FRESH = SPOILS = True  # its cluster of one stays on the host
LEASE_MS, WANTED_MS = 5000, 2000
SYS = "/sys/class/watchdog/watchdog0"


def configure(s: Scenario, host: Host, device: str) -> int:
    """Restarts droverd with this device; the time-out that the cluster is told, in ms."""
    host.run(f"echo 'watchdog = {device}' > /etc/drover/droverd.conf && systemctl restart droverd", timeout=90)
    end, node = time.monotonic() + 90, {}
    while time.monotonic() < end:
        try:
            node = host.api("/nodes")["nodes"][0]
            if (node["watchdog_ms"] == 0) == (device == "none"):  # it was the other way round before
                return node["watchdog_ms"]
        except LabError:
            pass
        time.sleep(0.3)
    raise Failed(f"droverd with watchdog = {device} says {node}; {host.run('cat /run/drover/keeper.log', check=False).out}")


def disarm(s: Scenario, host: Host, module: str) -> None:
    configure(s, host, "none")
    end = time.monotonic() + 60
    while host.run(f"cat {SYS}/state").out.strip() != "inactive":
        s.check(time.monotonic() < end, "the watchdog is armed still, and none is configured")
        time.sleep(0.3)
    host.run(f"modprobe -r {module}")


def run(s: Scenario) -> None:
    host = s.lab.hosts[0]
    host.run("mkdir -p /etc/drover && echo 'watchdog = none' > /etc/drover/droverd.conf && systemctl restart droverd", timeout=90)
    drover.command(host, "cluster", "init", "--address", host.address, "--name", host.name, "--lease-ms", str(LEASE_MS))

    s.check(configure(s, host, "/dev/watchdog") == WANTED_MS, "i6300esb has not the time-out that was wanted")
    disarm(s, host, "i6300esb")

    host.run("modprobe -a lpc_ich iTCO_wdt")
    armed_ms = configure(s, host, "/dev/watchdog")
    s.figure("itco_armed_ms", armed_ms)
    told = int(host.run(f"cat {SYS}/timeout").out) * 1000
    s.check(WANTED_MS < armed_ms <= 2 * WANTED_MS and told == armed_ms, f"iTCO has {told} ms, the cluster was told {armed_ms}")
    disarm(s, host, "iTCO_wdt")

    s.check(configure(s, host, "/dev/watchdog") == WANTED_MS, "there is no watchdog, and softdog was not loaded")
    s.check("Software" in host.run(f"cat {SYS}/identity").out, "it is not softdog")
    disarm(s, host, "softdog")

    host.run("modprobe i6300esb && systemd-run --unit=other-watchdog busybox watchdog -F -T 600 /dev/watchdog && "
             f"until grep -qx active {SYS}/state; do sleep 0.2; done")
    s.check(configure(s, host, "/dev/watchdog") == WANTED_MS, "another program has the only watchdog, and softdog was not loaded")
    s.check(host.run("cat /sys/class/watchdog/watchdog1/state").out.strip() == "active", "softdog is not armed")
    host.run("systemctl stop other-watchdog")
    disarm(s, host, "i6300esb")
    host.run("until modprobe -r softdog; do sleep 0.2; done", timeout=60)

    host.run("modprobe i6300esb nowayout=1")
    configure(s, host, "/dev/watchdog")
    said = host.run("cat /run/drover/keeper.log").out
    s.check("nowayout" in said, f"nobody says that it can't be stopped: {said}")
    host.run("systemctl stop droverd; pkill -TERM -f '[-]-keeper /run/drover'")
    time.sleep(3 * WANTED_MS / 1000)
    s.check(host.run("pgrep -f '[-]-keeper /run/drover'").out.strip(), "the keeper has ended, and the device counts on")
    s.check_no_resets()
    host.spawn("systemctl poweroff")
    end = time.monotonic() + 120
    while host.is_on and time.monotonic() < end:
        time.sleep(0.2)
    s.check(not host.is_on, "the host does not power off")
    s.check_no_resets()
