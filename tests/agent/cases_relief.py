# SPDX-License-Identifier: Apache-2.0
"""Overload relief and huge pages through real agents. The VMs are fakes, and each host's /proc/stat and cgroups are made up."""
import os
import threading
import time

from cases_health import Machine, told
from loopback import BUILD, LEASE_MS, Cluster, need, until

FAKE = os.path.join(BUILD, "tests/agent/fake_vm")
CPUS = os.cpu_count() or 1
HUGE_PAGES = "sys/kernel/mm/hugepages/hugepages-2048kB"
SUSTAINED_S = min(180, 36 * LEASE_MS / 1000) / 3  # for a severe lack of CPUs


def set_pressure(machine: Machine, percent: int) -> None:
    lines = {f"{resource}.pressure": f"some avg10={value}.00 avg60=0.00 avg300=0.00 total=1\nfull avg10=0.00 avg60=0.00 avg300=0.00 total=1"
             for resource, value in (("cpu", percent), ("memory", 0), ("io", 0))}
    for group in ("", "web"):
        machine.write(f"sys/fs/cgroup/drover/{group}", **lines)


def count_ticks(machines: dict[str, Machine], stop: threading.Event) -> None:
    """All CPUs of n1 are busy, and those of the other hosts are idle. The files are mounted, so they are written in place."""
    while not stop.wait(0.1):
        for name, machine in machines.items():
            ticks = int(time.monotonic() * os.sysconf("SC_CLK_TCK") * CPUS) if name == "n1" else 0
            with open(os.path.join(machine.root, "stat"), "r+", encoding="ascii") as file:
                file.write(f"cpu  {ticks:020} 0 0 0 0 0 0 0\n")


def case_a_vm_leaves_an_overloaded_host(c: Cluster) -> str:
    """With default settings; and it stays when a user sends it back."""
    machines = {host.name: Machine(host.folder) for host in c.hosts}
    stop = threading.Event()
    ticker = threading.Thread(target=count_ticks, args=(machines, stop))
    for machine in machines.values():
        machine.write("", stat="cpu  0 0 0 0 0 0 0 0")
        machine.inside += ["sh", "-c", f'mount --bind {machine.root}/stat /proc/stat && exec "$@"', "sh"]
        set_pressure(machine, 0)
    ticker.start()
    try:
        for host in c.hosts:
            machines[host.name].start(host, "--health-ignore", "filesystem,clock", "--vmm-path", FAKE)
        c.whole()
        one = c.hosts[0]
        need(one.ok("cluster", "balance")["mode"] == "auto", "relief is not the default")
        one.ok("vm", "create", "web", "--memory", "64M", "--kernel", "/fake", "--cmdline", "moves=300 stops=100", "--hosts", "n1")
        one.ok("vm", "set", "web", "--hosts", "n1,n2,n3")
        set_pressure(machines["n1"], 60)
        began = time.monotonic()
        until("the VM has left", lambda: told(one, "migration.done"), SUSTAINED_S + 60)
        took = time.monotonic() - began
        need(took > SUSTAINED_S - 5, f"the VM has left after only {took:.0f} s")
        events = told(one, "migration.automatic")
        need(len(events) == 1 and "VMs wait for a CPU" in events[0] and "'drover vm migrate web --to n1'" in events[0], f"{events}")
        one.ok("vm", "migrate", "web", "--to", "n1")
        said = until("n1 is overloaded again", lambda: "no permitted migration" in (text := one.drover("cluster", "balance").stdout) and text, 60)
        need("n1 is overloaded (CPU)" in said and "CPU 0 %, memory 0 %, I/O 0 %" in said and "% busy now" in said, said)
        until("the status shows it", lambda: "host 'n1' is overloaded: VMs wait for a CPU" in one.drover("cluster", "status").stdout, 30)
        need(one.vm("web")["host"] == "n1" and len(told(one, "migration.automatic")) == 1, "the VM has left again")
        return f"migrated after {took:.0f} s"
    finally:
        stop.set()
        ticker.join()


def case_a_vm_with_huge_pages_waits_for_a_pool(c: Cluster) -> str:
    """Pages that are reserved while the agent runs count, and surplus pages do not."""
    machines = {host.name: Machine(host.folder) for host in c.hosts}
    for host in c.hosts:
        machines[host.name].start(host, "--health-ignore", "filesystem,clock", "--vmm-path", FAKE)
    machines["n2"].write(HUGE_PAGES, surplus_hugepages=16, nr_overcommit_hugepages=0, nr_hugepages=40)
    c.whole()
    one = c.hosts[0]
    one.drover("vm", "create", "db", "--memory", "64M", "--kernel", "/fake", "--cmdline", "moves=300 stops=100", "--huge-pages")
    until("the VM waits", lambda: any("vm.nr_hugepages" in text for text in told(one, "vm.waiting")), 30)
    machines["n3"].write(HUGE_PAGES, surplus_hugepages=0, nr_overcommit_hugepages=0, nr_hugepages=32)
    until("the VM runs", lambda: one.vm("db")["state"] == "running", 60)
    need(one.vm("db")["host"] == "n3", f"{one.vm('db')}")
    refusal = one.drover("vm", "migrate", "db", "--to", "n2").stderr
    need("needs 64 MiB of huge pages, but host 'n2' has 48 MiB free" in refusal, refusal)
    return "started on the host with the pool"


CASES = [case_a_vm_leaves_an_overloaded_host, case_a_vm_with_huge_pages_waits_for_a_pool]
