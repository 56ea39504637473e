# SPDX-License-Identifier: Apache-2.0
"""The timeline of deploy/quickstart: the real commands, on three emulated hosts."""
import os
import shlex
import socket
import statistics
import sys
import textwrap
import time

TOP = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
sys.path.insert(0, os.path.join(TOP, "tests", "lab"))
from lab import cluster, control, drover, kit, own_disks, paths, records  # noqa: E402
from lab.paths import LabError  # noqa: E402
import web_relay  # noqa: E402

VM = "shop"
BEGAN = time.monotonic()


def tell(text=""):
    seconds = int(time.monotonic() - BEGAN)
    stamp = f"{seconds // 60:2d}:{seconds % 60:02d}  "
    for line in text.splitlines() or [""]:
        print(stamp + line, flush=True)
        stamp = " " * len(stamp)


def headline(number, text):
    print()
    tell(f"{number}. {text}")


def show(host, *words, timeout=200, hide=()):
    """Gives a command in a host, and shows it with what it says. Fails when it fails."""
    shown = shlex.join(words)
    for secret in hide:
        shown = shown.replace(secret, secret[:16] + "...")
    tell(f"   {host.name}# drover {shown}")
    result = host.run(["drover", *words], timeout=timeout, check=False)
    print(textwrap.indent((result.out + result.err).rstrip(), " " * 12), flush=True)
    if result.status != 0:
        raise LabError(f"drover {shown} ended with status {result.status}")
    return result.out


def form(lab, whole):
    headline(1, "Create a cluster of three hosts")

    def say(host, words):
        tell(f"   {host.name}# drover {paths.without_secrets(shlex.join(words))}")

    whole.form(say)
    whole.wait_nodes_up()
    show(lab.hosts[0], "node", "list")


def create(lab):
    headline(2, "Create a VM with a stock Debian kernel. There is no shared storage: its disk has replicas on two hosts")
    words, address = drover.create_words(VM, 1, more=f"{drover.QUICKER} nokaslr mitigations=off")
    words[words.index("--disk") + 1] = own_disks.SIZE
    show(lab.hosts[0], *words)
    status = records.wait_answer(address, records.BOOT_S)
    if not status:
        raise LabError(f"the server in the VM does not respond at {address}")
    tell(f"   its server responds at {address}: {status['cpus']} vCPUs, up for {status['uptime_ms'] / 1000:.1f} s")
    writer = records.Writer(address)
    if not writer.wait_count(50, 60):
        raise LabError("the VM writes no records")
    tell(f"   a client appends numbered records, each acknowledged only when durable: {len(writer.acknowledged)} so far")
    show(lab.hosts[0], "disk", "show", VM)
    return address, writer


def copies(whole):
    """The names of the hosts that have one, with its state."""
    return {copy["host"]: copy["state"] for copy in whole.read(f"/disks/{VM}")["copies"]}


def wait_copies(whole):
    began = time.monotonic()
    while set(copies(whole).values()) != {"current"}:
        if time.monotonic() - began > 200:
            raise LabError(f"the disk's replicas are not both in sync: {copies(whole)}")
        time.sleep(0.5)
    return time.monotonic() - began


def move(lab, whole, address, writer):
    headline(3, "Live-migrate the VM to the host of the other replica")
    stream = records.Stream(address)
    source = whole.vm_host(VM)
    target = next(h for h in lab.hosts if h is not source and h.name in copies(whole))
    connections, patience_s = writer.connections, writer.patience_s
    writer.patience_s = 120  # as the stream's: a late answer on a busy machine is no broken connection
    show(source, "vm", "migrate", VM, "--to", target.name, timeout=300)
    writer.wait_count(50, 60)
    writer.patience_s = patience_s
    writer.wait_count(2, 60)  # no record is still under way with the long timeout
    gap, wrong = stream.largest_gap_s * 1000, stream.stop()
    if wrong or writer.connections != connections:
        raise LabError(f"the connection did not survive: {wrong or 'the client had to reconnect'}")
    tell(f"   one TCP connection streamed throughout, {stream.lines} lines in order; its longest gap was {gap:.0f} ms")


def wait_elsewhere(whole, writer, lost, fault):
    vm = whole.wait_vm(VM, lambda vm: vm["host"] != lost.name, 6 * whole.lease_s + 60)
    tell(f"   {VM} runs on {vm['host']}, {time.monotonic() - fault:.1f} s after the fault "
         f"(lease: {whole.lease_s:g} s)")
    if not writer.wait_count(20, records.BOOT_S):
        raise LabError("the VM accepts no records after the failover")
    tell(f"   its server responds again {writer.first_after(fault + 1) - fault:.1f} s after the fault")


def power_cut(whole, writer):
    headline(4, "Failover: cut the power of the VM's host")
    lost, after = whole.vm_host(VM), whole.last_event()
    fault = time.monotonic()
    lost.power_cut()
    tell(f"   power cut: {lost.name}")
    wait_elsewhere(whole, writer, lost, fault)
    tell("   the steps of the failover:")
    other = whole.vm_host(VM)
    show(other, "events", "--after", str(after))
    return lost


def come_back(whole, lost):
    headline(5, "Power the failed host on: it rejoins automatically")
    began = time.monotonic()
    lost.power_on()
    tell(f"   power on: {lost.name}")
    lost.wait_ready()
    whole.wait_nodes_up(90)
    tell(f"   online {time.monotonic() - began:.1f} s after power-on")
    wait_copies(whole)
    tell(f"   its replica is in sync after {time.monotonic() - began:.1f} s")
    show(lost, "node", "list")


def pull_network(whole, writer):
    headline(6, "Failover: disconnect the network of the VM's host")
    lost, after = whole.vm_host(VM), whole.last_event()
    fault = time.monotonic()
    lost.link_cut()
    tell(f"   cable pulled: {lost.name}")
    wait_elsewhere(whole, writer, lost, fault)
    show(whole.vm_host(VM), "events", "--after", str(after))
    lost.link_restore()
    tell(f"   cable reconnected: {lost.name}")
    whole.wait_nodes_up(90)
    tell(f"   {lost.name} is online again, without a watchdog reset" if lost.resets == 0
         else f"   {lost.name} is online again, after {lost.resets} resets")


def judge(lab, whole, writer):
    wait_copies(whole)
    writer.stop()
    print()
    tell(f"Verify both replicas of the disk of {VM} directly on their hosts:")
    uid, path = whole.read(f"/disks/{VM}")["uid"], os.path.join(lab.run.disks, "read")
    for name in copies(whole):
        own_disks.read_copy(lab.host(name), uid, path)
        problems = records.check_disk(path, writer.acknowledged)
        if problems:
            raise LabError(f"{name}: {'; '.join(problems)}")
        boots = records.boots(path)
        tell(f"   {name}: all {len(writer.acknowledged)} acknowledged records, no duplicates")
    times = writer.answer_times
    usual = statistics.median(b - a for a, b in zip(times, times[1:])) * 1000
    frozen = (boots[-1][1] - boots[-2][2]) / 1000
    tell(f"   no split brain in {len(boots)} boots: the isolated host froze the VM {frozen:.1f} s before it started\n   on another host. (A record took "
         f"{usual:.0f} ms.)")


def open_web_ui(lab: cluster.Lab, listener: socket.socket) -> None:
    """Through the host without a replica, which the VM's next failover does not involve."""
    whole = drover.Cluster(lab)
    replicas = copies(whole)
    relay = web_relay.Relay(listener, sorted(lab.hosts, key=lambda host: host.name in replicas))
    user = drover.command(lab.hosts[0], "user", "add", "demo", "--role", "admin")
    print(textwrap.dedent(f"""
        Web UI:    {relay.url}
        User:      {user['name']}
        Password:  {user['password']}
        The browser warns because the cluster has signed its own certificate. The first login asks for a new password."""))


def how_to_go_on(lab):
    host = f"sudo {TOP}/tests/lab/host --lab {lab.run.id}"
    print(textwrap.dedent(f"""
        The cluster is left running. To explore it:
          {host} exec 'drover vm list'
          {host} exec 'drover events'
          {host} --host h2 exec 'drover vm migrate {VM}'
          {host} --host h1 cut                 cut the power; 'on' restores it
          {host} net bash                      a shell in the hosts' network (the VM: 10.77.0.101)
          {host} --help                        list all commands
        To end the demo and remove the cluster:
          {host} end
        """), flush=True)


def timeline(lab):
    seconds = lab.start()
    tell(f"three hosts are up, {seconds:.0f} s after power-on")
    whole = drover.Cluster(lab)
    form(lab, whole)
    address, writer = create(lab)
    move(lab, whole, address, writer)
    lost = power_cut(whole, writer)
    come_back(whole, lost)
    pull_network(whole, writer)
    judge(lab, whole, writer)


def body(detach, listener):
    with cluster.Lab(hosts=3) as lab:
        try:
            timeline(lab)
        except LabError as error:
            folder = os.path.join(paths.cache_dir(), "quickstart", "logs")
            lab.collect(folder)
            print(f"error: {error} (logs: {folder})", file=sys.stderr)
            return 1
        print()
        tell("done")
        if listener:
            server = control.Server(lab)
            try:
                open_web_ui(lab, listener)
            except LabError as error:
                print(f"warning: cannot open the web UI: {error}", file=sys.stderr)
            how_to_go_on(lab)
            detach()
            server.wait()
    return 0


def main():
    try:
        kit.require()
        listener = web_relay.listen() if "--keep" in sys.argv[1:] else None
        return cluster.run(lambda detach: body(detach, listener))
    except LabError as error:
        print(f"error: {error}", file=sys.stderr)
        return 2


sys.exit(main())
