# SPDX-License-Identifier: Apache-2.0
"""On a host with two NUMA nodes, small VMs prefer one node each, also after a migration and a snapshot restore. A stock kernel
with more vCPUs than a node has sees two nodes, and keeps them through a migration to a host with one node and a reboot there."""
import json
import os
import re
import shlex
import time

from lab import alone, drover, paths, settings
from lab.host import Host
from lab.scenario import Scenario

COVERS = ("vmm/memory", "vmm/boot")
CLUSTER = False
HOSTS = 2
SPOILS = True
NODE_MIB, PATIENCE_S = 1024, 240
CHECKER = "/run/checker.elf"
INITRD = "/run/numa.initrd"
MAKE_INITRD = f"""set -e
mkdir -p /run/numa; cd /run/numa
cat > report <<'END'
#!/bin/busybox sh
b=/bin/busybox; s=/sys/devices/system
$b mkdir -p /sys /proc; $b mount -t sysfs sys /sys; $b mount -t proc proc /proc
while read -r word; do
    [ "$word" = reboot ] && $b reboot -f
    echo "nodes" $($b cat $s/node/online) "cpus" $($b cat $s/node/node?/cpulist) "distances" $($b cat $s/node/node?/distance) \\
        "sockets" $($b cat $s/cpu/cpu?/topology/physical_package_id) "tainted" $($b cat /proc/sys/kernel/tainted) "end"
done
END
chmod +x report
echo report | busybox cpio -o -H newc > /run/more.cpio
size=$(stat -c %s {drover.INITRD}); cp {drover.INITRD} {INITRD}
truncate -s $(((size + 3) / 4 * 4)) {INITRD}; cat /run/more.cpio >> {INITRD}
"""
TWO_NODES = "nodes 0-1 cpus 0 1 distances 10 20 20 10 sockets 0 1 tainted 0 end"


def placement(vm: alone.Vmm, host: Host) -> list[tuple[str, list[int]]]:
    """For each part of the guest's memory: its policy, and the host nodes that have pages of it."""
    lines = host.run(f"grep guest-ram /proc/{vm.control(host, 'status')['pid']}/numa_maps").out.splitlines()
    return [(line.split()[1], [int(node) for node in re.findall(r" N(\d+)=", line)]) for line in lines]


def preferred_node(s: Scenario, vm: alone.Vmm, host: Host) -> int:
    found = placement(vm, host)
    s.say(f"{vm.name}: {found}")
    s.check(found in ([("prefer:0", [0])], [("prefer:1", [1])]), f"{vm.name} is not on one preferred node: {found}")
    return found[0][1][0]


def small(s: Scenario, name: str, *options: str, memory: str = "64M") -> alone.Vmm:
    words = ["--kernel", CHECKER, "--cmdline", "used=8 hot=1 rate=100 rest=1 zeros=0", "--cpu", "x86-64-v2", *options]
    s.machines.append(alone.Vmm(s, name, len(s.machines) + 1, words, memory=memory, cpus=1))
    return s.machines[-1]


def start_together(s: Scenario, host: Host) -> None:
    """Their guests touch next to nothing, so free memory alone would choose the same node for all."""
    start = shlex.join(["drover-vmm", "--memory", "256M", "--cpus", "1", "--kernel", CHECKER, "--paused", "--serial", "none"])
    jobs = [host.spawn(f"exec {start} --name many{i} --control /run/many{i}.control </dev/null") for i in range(4)]
    policies = []
    for i, job in enumerate(jobs):
        host.wait_socket(f"/run/many{i}.control", 120, job)
        pid = json.loads(host.run(f"drover-vmm control /run/many{i}.control status").out)["pid"]
        policies.append(host.run(f"grep guest-ram /proc/{pid}/numa_maps").out.split()[1])
    host.run("for socket in /run/many?.control; do drover-vmm control $socket quit; done")
    s.check(sorted(policies) == ["prefer:0"] * 2 + ["prefer:1"] * 2, f"four VMs that started together have {policies}")


def check_vcpu_prefers(s: Scenario, vm: alone.Vmm, host: Host, node: int) -> None:
    """Confined to the other node from outside, the thread is taken to its own, and is then free to run on both."""
    pid = vm.control(host, "status")["pid"]
    task = os.path.dirname(host.run(f"grep -l vcpu-0 /proc/{pid}/task/*/comm").out.strip())
    host.run(f"taskset -pc {1 - node} {os.path.basename(task)}")
    end = time.monotonic() + 60
    seen: list[str] = []
    while seen != ["0-1", str(node)] and time.monotonic() < end:
        seen = host.run(f"awk '/^Cpus_allowed_list/ {{print $2}}' {task}/status; cut -d' ' -f39 {task}/stat").out.split()
    s.check(seen == ["0-1", str(node)], f"the vCPU of node {node} may run on, and runs on: {seen}")


def small_vms(s: Scenario, two: Host, one: Host) -> None:
    vm = small(s, "arrives")
    vm.start(one)
    s.check(vm.console(one).wait("beat", PATIENCE_S), "the small guest does not run")
    s.check([policy for policy, _ in placement(vm, one)] == ["default"], "a host with one node has a policy")
    vm.move(one, two)
    check_vcpu_prefers(s, vm, two, preferred_node(s, vm, two))
    vm.control(two, "snapshot", "/var/lib/drover/numa-snapshot")
    vm.control(two, "quit")
    vm.wait_end(two)
    vm.start(two, "--incoming", "file:/var/lib/drover/numa-snapshot")
    s.check(vm.console(two).wait("beat", PATIENCE_S), "the restored guest does not run")
    preferred_node(s, vm, two)
    vm.end()
    for node in (0, 1):
        pool = f"/sys/devices/system/node/node{node}/hugepages/hugepages-2048kB/nr_hugepages"
        two.run(f"echo 32 > {pool}")
        for vm in (small(s, f"huge{node}", "--huge-pages", "--paused"),
                   small(s, f"pinned{node}", "--cpu-affinity", str(node), "--prealloc", "--paused")):
            vm.start(two)
            s.check(preferred_node(s, vm, two) == node, f"{vm.name} is not on node {node}")
            vm.end()
        two.run(f"echo 0 > {pool}")


def check_guest_sees_two_nodes(s: Scenario, console: alone.Console, when: str) -> None:
    after, end = len(console.text), time.monotonic() + PATIENCE_S
    while not console.wait(r"nodes .* end", 5, after) and time.monotonic() < end:
        console.type("\n")
    s.say(f"{when}: {console.text[after:].strip()[-100:]}")
    s.check(TWO_NODES in console.text[after:], f"{when} the guest says: {console.text[after:][-600:]!r}")


def check_spread(s: Scenario, vm: alone.Vmm, host: Host) -> None:
    found = placement(vm, host)
    s.say(f"{vm.name}: {found}")
    s.check(sorted(found) == [("prefer:0", [0]), ("prefer:1", [1])], f"the guest's nodes are on {found}")


def large_vm(s: Scenario, two: Host, one: Host) -> None:
    cmdline = f"console=ttyS0 quiet panic=-1 rdinit=/report{drover.QUICKER}"
    vm = alone.Vmm(s, "large", 20, ["--kernel", drover.KERNEL, "--initrd", INITRD, "--cmdline", cmdline, "--cpu", "x86-64-v2"],
                   memory="256M", cpus=2)
    s.machines.append(vm)
    # The guest runs only on the other host: Linux with two vCPUs hangs on two emulated processors that share a thread,
    # also under a VMM that knows nothing of NUMA.
    vm.start(two, "--paused")
    policies = sorted(policy for policy, _ in placement(vm, two))
    s.check(policies == ["prefer:0", "prefer:1"], f"at its cold start the guest's nodes have {policies}")
    vm.move(two, one)
    vm.wait_end(two)
    console = vm.console(one)
    vm.control(one, "resume")
    check_guest_sees_two_nodes(s, console, "after its boot")
    console.type("reboot\n")
    s.check(console.wait("Restarting system", PATIENCE_S), "the guest does not reboot")
    check_guest_sees_two_nodes(s, console, "after a reboot on a host with one node")
    uri = f"tcp:{two.address}:{alone.MIGRATION_PORT}"
    vm.start(two, "--incoming", uri, "--numa-nodes", "1")  # the guest's own nodes count
    vm.control(one, "pause")
    vm.control(one, "migrate", uri, "--post-copy", "now", *settings.pause(), timeout=PATIENCE_S)
    check_spread(s, vm, two)
    vm.control(one, "quit")
    vm.wait_end(one)
    vm.move(two, one)
    vm.wait_end(two)
    console = vm.console(one)
    vm.control(one, "resume")
    check_guest_sees_two_nodes(s, console, "after a migration there and back")


def run(s: Scenario) -> None:
    two, one = s.lab.hosts
    s.machines = []
    hardware = two.cpus, two.memory_mib, list(two.devices)
    try:
        two.memory_mib = 2 * NODE_MIB
        two.split_into_nodes(2)
        for host in s.lab.hosts:
            host.put(os.path.join(paths.build_dir(), "tests/guests/checker.elf"), CHECKER)
            host.run(MAKE_INITRD)
        start_together(s, two)
        small_vms(s, two, one)
        large_vm(s, two, one)
        s.check_no_resets()
    finally:
        two.cpus, two.memory_mib, two.devices = hardware  # new hosts would inherit it
