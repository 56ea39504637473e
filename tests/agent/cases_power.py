# SPDX-License-Identifier: Apache-2.0
"""Hosts that others can switch off: a fence agent of the tests' own stands for their BMCs, and ends their droverd."""
import contextlib
import json
import os
import shutil
import signal
import subprocess
import threading
import time
import uuid

from loopback import BUILD, LEASE_MS, Skipped, need, until

SECRET = "bmc-s3cret"

# What stands behind an address (its folder): the host's droverd, which is on while it lives.
AGENT = f"""#!/bin/sh
while IFS='=' read -r name value; do
    case $name in
    ip) at=$value ;;
    password) password=$value ;;
    action) action=$value ;;
    esac
done
[ "$password" = "{SECRET}" ] || {{ echo "Unable to connect/login to fencing device, password=$password" >&2; exit 1; }}
echo "$action" >>"$at/asked"
[ ! -e "$at/mute" ] || exec sleep 100
pid=$(cat "$at/pid")
case $action in
status)
    grep -q '^State:[^Z]*$' "/proc/$pid/status" 2>/dev/null && {{ echo "Status: ON"; exit 0; }}
    echo "Status: OFF"
    exit 2
    ;;
off) kill -KILL "$pid" 2>/dev/null || true ;;
on) touch "$at/on" ;;
esac
"""

# A droverd in a boot of its own: the machine's does not change.
DROVERD = """#!/bin/sh
echo $$ >"{at}/pid"
exec unshare -m sh -c 'mount --bind "{at}/boot_id" /proc/sys/kernel/random/boot_id
if [ -e "{at}/guid" ]; then  # not every machine has one
    mount -t tmpfs tmpfs /sys/class && mkdir -p /sys/class/dmi/id && cp "{at}/guid" /sys/class/dmi/id/product_uuid
fi
exec "{build}/droverd" "$@"' sh "$@"
"""

# A real BMC's protocol: openipmi's simulator, and what it does when it is asked for the chassis' power.
GUID = "4c4c4544-0051-3010-8052-b4c04f4e3258"
IPMI_LAN = """name "bmc"
set_working_mc 0x20
  startlan 1
    addr 127.0.0.1 {port}
    priv_limit admin
    allowed_auths_admin none md2 md5 straight
    guid {guid}
  endlan
  chassis_control "{at}/chassis 0x20"
  user 2 true "drover" "{secret}" admin 10 none md2 md5 straight
"""
IPMI_MC = """mc_setbmc 0x20
mc_add 0x20 0 no-device-sdrs 0x23 9 8 0x9f 0x1291 0xf02
mc_enable 0x20
"""
CHASSIS = """#!/bin/sh
pid=$(cat "{at}/pid")
case "$2 $3 $4" in
"get power "*)
    grep -q '^State:[^Z]*$' "/proc/$pid/status" 2>/dev/null && echo power:1 || echo power:0
    ;;
"set power 0") kill -KILL "$pid" 2>/dev/null || true ;;
"set power 1") touch "{at}/on" ;;
esac
"""


class Bmc:
    """The power of a host; while this lasts, each start of its droverd by the BMC is a boot."""

    def __init__(self, host):
        self.host = host
        self.at = os.path.join(host.folder, "bmc")
        os.makedirs(self.at)
        self.agent = os.path.join(self.at, "fence_test")
        self.ended = threading.Event()
        self.thread = threading.Thread(target=self.serve)

    def write(self, name, text, mode=0o600):
        with open(os.path.join(self.at, name), "w", encoding="ascii") as file:
            file.write(text)
        os.chmod(os.path.join(self.at, name), mode)

    def boot(self):
        with self.host.power:
            if self.host.process.poll() is not None:
                self.write("boot_id", f"{uuid.uuid4()}\n")
                self.host.start()

    def serve(self):
        on = os.path.join(self.at, "on")
        while not self.ended.wait(0.1):
            if os.path.exists(on):
                os.unlink(on)
                if self.host.process.poll() is not None:
                    self.boot()

    def asked(self):
        try:
            with open(os.path.join(self.at, "asked"), encoding="ascii") as file:
                return file.read().split()
        except FileNotFoundError:
            return []

    def __enter__(self):
        self.write("fence_test", AGENT, 0o700)
        self.write("password", SECRET + "\n")
        self.write("droverd", DROVERD.format(at=self.at, build=BUILD), 0o700)
        os.symlink(os.path.join(BUILD, "drover"), os.path.join(self.at, "drover"))
        self.host.stop()
        self.host.build = self.at
        self.boot()
        self.thread.start()
        return self

    def __exit__(self, *_):
        self.ended.set()
        self.thread.join()
        if self.host.process.poll() is None:
            self.host.kill()
        self.host.build = BUILD
        self.host.start()
        shutil.rmtree(self.at)

    def give(self, leader, name=None):
        return leader.ok("node", "power", name or self.host.name, "--agent", self.agent, "--option", f"ip={self.at}",
                         "--password-file", os.path.join(self.at, "password"))


def node(leader, name):
    return leader.ok("node", "show", name)


def prove(leader, bmc):
    """By switching the drained host off and on again. On a busy machine the others may elect another leader meanwhile, which
    knows nothing of it."""
    name = bmc.host.name
    bmc.give(leader)
    leader.ok("node", "drain", name)
    for _ in range(3):
        done = leader.drover("node", "power", name, "--test", "--power-cycle", timeout=120)
        if "leader change" not in done.stderr:
            break
        bmc.boot()
        until("it is up again", lambda: node(leader, name)["state"] == "up")
    need(done.returncode == 0, done.stderr)
    leader.ok("node", "undrain", name)


def case_fence_agent_is_tested(c):
    """A host's fence agent counts once it has switched this very host off and on; one of another host is found out."""
    leader, (two, three) = c.leader()
    with Bmc(two) as bmc:
        c.whole()
        shown = bmc.give(leader)
        need(not shown["power"]["proven"], "it counts without a test")
        leader.refused("node", "power", three.name, "--agent", bmc.agent, "--option", f"ip={bmc.at}",
                       "--option", f"password={SECRET}", says="already uses this BMC")
        leader.refused("node", "power", two.name, "--test", says="--power-cycle")
        leader.refused("node", "power", two.name, "--test", "--power-cycle", says="drain it first")
        prove(leader, bmc)
        shown = node(leader, two.name)
        need(shown["power"]["proven"] and shown["power"]["proven_by"], "the test has proven nothing")
        need(bmc.asked().count("off") == 1 and bmc.asked().count("on") == 1, f"it was asked {bmc.asked()}")
        # The wrong address: another host loses its power, and gets it back.
        leader.ok("node", "power", two.name, "--none")
        bmc.give(leader, three.name)
        leader.ok("node", "drain", three.name)
        leader.refused("node", "power", three.name, "--test", "--power-cycle", says="another machine")
        leader.ok("node", "undrain", three.name)
        need(not node(leader, three.name)["power"]["proven"], "it counts for another host")
        until("the BMC has powered the wrong host on again", lambda: two.process.poll() is None)
        c.whole()
        leader.ok("node", "power", three.name, "--none")
        need(node(leader, three.name)["power"] is None, "it is still there")
        for asked in (leader, three):  # a host that leads can't judge itself: another one leads for that
            first, _ = c.leader()
            bmc.give(asked, first.name)
            asked.refused("node", "power", first.name, "--test", says="--power-cycle")
            need(c.leader()[0] is not first, f"{first.name} leads still")
            asked.ok("node", "power", first.name, "--none")
        need(SECRET not in leader.drover("node", "show", two.name).stdout, "the password is shown")
        need(not any(SECRET in h.log() for h in c.hosts), "the password is in a log")
    c.whole()


def case_host_that_is_off_is_dead_at_once(c):
    """A host without a watchdog is dead as soon as its fence agent says that it is off: long before its lease ends."""
    leader, (two, _) = c.leader()
    with Bmc(two) as bmc:
        c.whole()
        prove(leader, bmc)
        two.kill()
        began = time.monotonic()
        dead = until("it is dead", lambda: (n := node(leader, two.name))["state"] == "dead" and n)
        took = time.monotonic() - began
        need(dead["proof"]["kind"] == "power_off", f"its proof is {dead['proof']}")
        need(dead["proof"]["silent_ms"] < LEASE_MS, f"it took {dead['proof']['silent_ms']} ms of silence")
        bmc.boot()
        c.whole()
        need(node(leader, two.name)["power"]["proven"], "its agent counts no more")
        # The same by hand, of a host that hangs.
        two.signal(signal.SIGSTOP)
        until("it is silent", lambda: node(leader, two.name)["state"] == "suspect")
        leader.refused("node", "fence", two.name, "--confirm-off", "--yes", says="reports that it is powered on")
        off = leader.ok("node", "fence", two.name, "--yes")
        need(off["state"] == "dead" and off["proof"]["kind"] == "power_off", off)
        need(two.process.wait(5) is not None, "it runs on")
        bmc.boot()
        c.whole()
        leader.ok("node", "power", two.name, "--none")
    c.whole()
    return f"dead after {took * 1000:.0f} ms ({took * 1000 / LEASE_MS:.2f} L)"


@contextlib.contextmanager
def simulated(c, bmc, port):
    """Its host's BMC as fence_ipmilan knows one; the GUID is the host's."""
    missing = [name for name in ("fence_ipmilan", "ipmitool", "ipmi_sim") if shutil.which(name) is None]
    if missing:
        raise Skipped(f"{', '.join(missing)} is not installed")
    bmc.write("guid", GUID + "\n")
    other = next(host for host in c.hosts if host is not bmc.host)

    def boots():
        said = [json.loads(line) for line in other.drover("events", "--json", "--node", bmc.host.name, "--limit", "1000").stdout.splitlines()]
        return len([event for event in said if event["kind"] == "host.rebooted"])
    before = boots()
    bmc.host.kill()
    bmc.boot()
    until("its boot is known, and its GUID", lambda: boots() > before)
    c.whole()
    bmc.write("lan", IPMI_LAN.format(at=bmc.at, port=port, secret=SECRET, guid=GUID.replace("-", "")))
    bmc.write("mc", IPMI_MC)
    bmc.write("chassis", CHASSIS.format(at=bmc.at), 0o700)
    with subprocess.Popen(["ipmi_sim", "-c", f"{bmc.at}/lan", "-f", f"{bmc.at}/mc", "-s", f"{bmc.at}/ipmi", "-n"],
                          stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL) as simulator:
        try:
            yield
        finally:
            simulator.kill()


def case_real_fence_agent(c):
    """fence_ipmilan and ipmitool speak to a simulated BMC: its GUID is the host's, and it proves that the host is off."""
    leader, (two, _) = c.leader()
    with Bmc(two) as bmc:
        with simulated(c, bmc, 9623):
            leader.ok("node", "power", two.name, "--agent", "fence_ipmilan", "--option", "ip=127.0.0.1", "--option", "ipport=9623",
                      "--option", "lanplus=1", "--option", "cipher=3", "--option", "username=drover",
                      "--password-file", f"{bmc.at}/password")
            # Its GUID comes with its next report.
            until("its BMC is known", lambda: leader.drover("node", "power", two.name, "--test").returncode == 0)
            shown = leader.ok("node", "power", two.name, "--test")
            need(GUID[-17:] in shown["power"]["proven_by"], f"it was proven by {shown['power']['proven_by']}")
            two.kill()
            dead = until("it is dead", lambda: (n := node(leader, two.name))["state"] == "dead" and n)
            need(dead["proof"]["kind"] == "power_off", f"its proof is {dead['proof']}")
            bmc.boot()
            c.whole()
            leader.ok("node", "power", two.name, "--none")
    c.whole()
    return f"dead after {dead['proof']['silent_ms']} ms of silence"


CASES = [case_fence_agent_is_tested, case_host_that_is_off_is_dead_at_once, case_real_fence_agent]
