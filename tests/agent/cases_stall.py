# SPDX-License-Identifier: Apache-2.0
"""Hosts whose state disk is full: it is a tmpfs of the test's. The VMs are fakes (fake_vm.c), and so is the watchdog."""
import contextlib
import glob
import os
import shutil
import subprocess
import time
from collections.abc import Iterator

from cases_reboot import FAKE, create, events, last_event
from loopback import LEASE_MS, ArmedKeeper, Cluster, Host, need, promises, until


@contextlib.contextmanager
def small_disks(c: Cluster, hosts: list[Host]) -> Iterator[None]:
    """Stops all hosts, and moves the state directory of these to a file system of its own."""
    for host in c.hosts:
        host.stop()
    for host in hosts:
        os.rename(host.state, f"{host.state}.old")
        os.mkdir(host.state)
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=96m,mode=0700", "tmpfs", host.state], check=True)
        shutil.copytree(f"{host.state}.old", host.state, dirs_exist_ok=True)
    try:
        yield
    finally:
        for host in hosts:
            subprocess.run(["umount", "--lazy", host.state], check=False)


def punch_holes(host: Host) -> None:
    """Undoes the log's preallocation, so that a write to it fails once the disk is full, as on a copy-on-write file system."""
    for segment in glob.glob(f"{host.state}/raft/open-*"):
        subprocess.run(["fallocate", "--punch-hole", "--offset", "256K", "--length", "8M", segment], check=True)


def fill(host: Host) -> None:
    with contextlib.suppress(OSError), open(f"{host.state}/filler", "wb", buffering=0) as filler:
        while True:
            filler.write(bytes(1 << 20))


def change(leader: Host, count: int) -> None:
    """Entries of 16 KB in the log. Raises TimeoutError if one is not committed within two leases."""
    spec = leader.vm("changed")["spec"]
    spec.pop("revision", None)
    api = promises.Api(leader.socket)
    api.timeout = 2 * LEASE_MS // 1000
    with contextlib.closing(api):
        for _ in range(count):
            status, answer = api.ask("PUT", "/vms/changed", {**spec, "user_data": f"#cloud-config\n# {os.urandom(8000).hex()}\n"})
            need(status == 200, f"a change is refused: {answer}")


def stalls(host: Host) -> list[str]:
    return [line for line in host.status()["warnings"] if "cannot write the cluster log" in line]


def kinds(host: Host, after: int) -> list[str]:
    return [event["kind"] for event in events(host, after)]


def case_vms_leave_a_follower_whose_state_disk_is_full(c: Cluster) -> str:
    """The follower uses up its preallocated log and falls behind. Its VM fails over, and it returns by itself."""
    victim = c.hosts[2]
    with small_disks(c, [victim]):
        for host in c.hosts[:2]:
            host.start("--vmm-path", FAKE)
        until("the other two have a leader", lambda: c.hosts[0].status()["leader"] in ("n1", "n2"))
        keeper = ArmedKeeper(victim.run)
        victim.start("--vmm-path", FAKE, "--watchdog", keeper.DEVICE)
        keeper.serve()
        c.whole()
        leader, _ = c.leader()
        need(leader is not victim, "the last host to start leads")
        create(c, "web", victim, "--ha")
        leader.ok("vm", "create", "changed", "--memory", "32M", "--kernel", "/fake", "--no-start")
        fill(victim)
        change(leader, 1700)  # more than three segments of 8 MiB
        began = time.monotonic()
        until("the VM runs elsewhere", lambda: (vm := leader.vm("web"))["state"] == "running" and vm["host"] != victim.name)
        took_s = time.monotonic() - began
        need(any("is full" in line and victim.name in line for line in stalls(leader)), f"{leader.status()['warnings']}")
        need("cannot write the cluster log" in victim.log(), "the host's own log does not say why")
        before = last_event(leader)
        told = {event["kind"]: event["text"] for event in events(leader, before - 30)}
        need("is full" in told.get("host.stalled", "") and "is full" in told.get("host.dead", ""), f"{told}")
        os.unlink(f"{victim.state}/filler")
        c.whole()
        until("the stall has ended", lambda: not stalls(leader) and "host.stall_ended" in kinds(leader, before))
        until("the frozen VMM is gone", lambda: not any(victim.vmm_status(folder) for folder in victim.vmms()))
        keeper.die()
        return f"failover {took_s:.1f} s after the last change"


def case_full_state_disks_everywhere_stop_no_vm(c: Cluster) -> None:
    """Writes fail on the leader, which goes on, and then on all hosts. No lease is lost."""
    with small_disks(c, c.hosts):
        for host in c.hosts:
            host.start("--vmm-path", FAKE)
        c.whole()
        leader, others = c.leader()
        for host in c.hosts:
            create(c, f"on-{host.name}", host, "--ha")
        # Placing a VM drains the other hosts. Their VMs return some seconds later, and cannot finish that without the log.
        until("each VM is back on its host", lambda: all(
            leader.vm(f"on-{host.name}")["host"] == host.name and len(list(host.vmms())) == 1 for host in c.hosts))
        leader.ok("vm", "create", "changed", "--memory", "32M", "--kernel", "/fake", "--no-start")
        before = last_event(leader)
        for host in c.hosts:
            punch_holes(host)
        fill(leader)
        change(leader, 60)
        until("the leader's stall is an event", lambda: "host.stalled" in kinds(leader, before))
        for host in others:
            fill(host)
        with contextlib.suppress(TimeoutError):
            change(leader, 600)
        until("all three are reported", lambda: sum("no quorum" in line for line in stalls(leader)) == 3)
        end = time.monotonic() + 3 * LEASE_MS / 1000
        while time.monotonic() < end:
            states = [host.vmm_status(folder).get("state") for host in c.hosts for folder in host.vmms()]
            need(states == ["running"] * 3, f"the VMs are {states}")
            time.sleep(0.5)
        for host in c.hosts:
            os.unlink(f"{host.state}/filler")
        until("the stalls have ended", lambda: "host.stall_ended" in kinds(leader, before) and not stalls(leader))
        c.whole()
        change(c.leader()[0], 1)
        need("vm.assigned" not in kinds(leader, before), "a VM was restarted")


CASES = [case_vms_leave_a_follower_whose_state_disk_is_full, case_full_state_disks_everywhere_stop_no_vm]
