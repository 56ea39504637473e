# SPDX-License-Identifier: Apache-2.0
"""Hosts that are lost for good, and what takes their place."""
import os
import shutil
import subprocess
import time

from cases_reboot import FAKE, create, end, restart
from loopback import Cluster, Host, need, until


def case_lost_host_is_given_up(c):
    """An operator says that a host is off: its VM without HA goes elsewhere, and the host can be removed."""
    restart(c, "--vmm-path", FAKE)
    leader, others = c.leader()
    lost = others[0]
    leader.refused("node", "fence", lost.name, "--yes", says="--confirm-off")
    leader.refused("node", "fence", lost.name, "--confirm-off", says="--yes")
    create(c, "stays", lost, "--no-ha")
    line = leader.refused("node", "fence", lost.name, "--confirm-off", "--yes", says="is not powered off")
    need(lost.name in line, line)
    need(leader.ok("node", "show", lost.name)["state"] == "up", "it counts as dead although it is heard of")
    lost.kill()
    until("it is silent", lambda: leader.vm("stays")["state"] == "unknown")
    leader.refused("vm", "delete", "stays", says=f"drover node fence {lost.name} --confirm-off")
    leader.refused("cluster", "remove", lost.name, says=f"drover node fence {lost.name} --confirm-off")
    drain = leader.drover("node", "drain", lost.name)
    need(drain.returncode != 0 and f"drover node fence {lost.name} --confirm-off" in drain.stderr, f"a drain of a lost host: {drain.stderr!r}")
    began = time.monotonic()
    node = others[1].ok("node", "fence", lost.name, "--confirm-off", "--yes")
    took = time.monotonic() - began
    need(node["state"] == "dead" and node["proof"]["kind"] == "operator", node)
    need("@" in node["proof"]["detail"] and "UTC" in node["proof"]["detail"], f"who, and when? {node['proof']}")
    leader.ok("node", "fence", lost.name, "--confirm-off", "--yes")  # said twice
    until("its VM runs elsewhere", lambda: leader.vm("stays")["state"] == "running" and leader.vm("stays")["host"] != lost.name)
    leader.ok("vm", "kill", "stays")
    leader.ok("vm", "delete", "stays")
    leader.ok("cluster", "remove", lost.name)
    entry = leader.ok("audit", "list", "--object", lost.name, "--action", "host.remove", "--limit", "1")
    need(entry["source"] == leader.name and not leader.drover("--json", "audit", "list", "--action", "host.removed").stdout, f"two entries: {entry}")
    need(len(leader.ok("node", "list")["nodes"]) == 2, "it is still listed")
    # A new server takes its name and its address.
    shutil.rmtree(lost.state)
    lost.start()
    lost.ok("cluster", "join", c.token(leader))
    restart(c)
    return f"given up after {took:.1f} s"


def case_host_that_was_shut_down_stays_off(c):
    """A host is shut down in good order and never comes back: its VM without HA starts elsewhere once somebody says so."""
    restart(c, "--vmm-path", FAKE)
    leader, others = c.leader()
    lost = others[0]
    create(c, "waits", lost, "--no-ha")
    lost.ok("node", "shutdown", "--move", "0", "--stop", "20")
    lost.stop()
    vm = leader.vm("waits")
    need(vm["state"] == "unowned" and f"drover node fence {lost.name} --confirm-off" in vm["reason"], f"{vm['state']}: {vm['reason']}")
    need("is shut down, and HA is disabled for the VM" in vm["reason"], f"the stored reason is not reworded: {vm['reason']}")
    node = leader.ok("node", "fence", lost.name, "--confirm-off", "--yes")
    need(node["proof"]["kind"] == "operator", node)
    until("its VM runs elsewhere", lambda: leader.vm("waits")["state"] == "running" and leader.vm("waits")["host"] != lost.name)
    end(c, "waits")
    restart(c)


def case_successor_takes_the_place(c):
    """A server burns down; the new one takes its name and address with one token, once the old one is said to be off."""
    restart(c, "--vmm-path", FAKE)
    leader, others = c.leader()
    lost = others[0]
    create(c, "left", lost, "--no-ha")
    lost.kill()
    shutil.rmtree(lost.state)
    shutil.rmtree(lost.run)
    lost.start()
    token = c.token(leader)
    until("the old one is silent", lambda: leader.vm("left")["state"] == "unknown")
    lost.refused("cluster", "join", token, says=f"drover node fence {lost.name} --confirm-off")
    leader.ok("node", "fence", lost.name, "--confirm-off", "--yes")
    began = time.monotonic()
    lost.ok("cluster", "join", token)
    took = time.monotonic() - began
    c.whole()
    need(len(leader.ok("node", "list")["nodes"]) == 3, "both are listed")
    until("its VM runs again", lambda: leader.vm("left")["state"] == "running")
    end(c, "left")
    restart(c)
    return f"joined in {took:.1f} s"


def case_cluster_made_by_mistake(c):
    """A host that has a cluster of its own is told how to leave it, and then joins."""
    leader, _ = c.leader()
    own = Host(c.work, 4).start()
    own.ok("cluster", "init")
    first = tls_issuer(own)
    own.refused("cluster", "join", c.token(leader), says="drover cluster leave")
    own.ok("vm", "create", "mine", "--memory", "32M", "--kernel", "/nowhere/vmlinuz", "--no-start")
    own.refused("cluster", "leave", says="drover vm delete mine")
    own.ok("vm", "delete", "mine")
    own.ok("cluster", "leave")
    need(own.status()["formed"] is False and tls_issuer(own) is None, "it has not left")
    own.refused("cluster", "leave", says="not in a cluster")
    own.ok("cluster", "join", c.token(leader))
    until("its API shows the new cluster's certificate", lambda: tls_issuer(own) not in (None, first))
    own.refused("cluster", "leave", says=f"drover cluster remove {own.name}")
    own.ok("cluster", "remove", own.name)
    until("it is out", lambda: own.status()["formed"] is False)
    own.ok("cluster", "join", c.token(leader), "--name", "renamed", "--address", "127.0.0.5:7400")
    until("it is up", lambda: leader.ok("node", "show", "renamed")["state"] == "up")
    node = leader.ok("node", "show", "renamed")
    need(node["address"] == "127.0.0.5:7400", node)
    own.stop()


def case_cluster_is_restored_from_a_backup(c):
    """The state folders of all hosts are lost. One makes the cluster again from its backup, never beside one that lives."""
    leader, _ = c.leader()
    first, others = c.hosts[0], c.hosts[1:]
    create = ("--memory", "32M", "--kernel", "/nowhere/vmlinuz", "--no-start")
    leader.ok("vm", "create", "kept", *create)
    file = os.path.join(c.work, "backup")
    until("it has the VM, too", lambda: first.vm("kept"))
    first.ok("cluster", "backup", file)
    first.refused("cluster", "restore", file, says="use a host that is not a member")
    leader.ok("vm", "create", "later", *create)
    late = Host(c.work, 4).start()
    late.ok("cluster", "join", c.token(leader))
    late.kill()
    first.kill()
    shutil.rmtree(first.state)
    first.start()
    named = [word for host in others for word in ("--confirm-off", host.name)]
    first.refused("cluster", "restore", file, *named[:2], says=f"--confirm-off {others[1].name}")
    first.refused("cluster", "restore", file, *named, says="it is not powered off")
    need(first.status()["formed"] is False, "it made a second cluster")
    kept_state = others[1].state + ".kept"
    for host in others:
        host.kill()
    shutil.copytree(others[1].state, kept_state)
    for host in others:
        shutil.rmtree(host.state)
    began = time.monotonic()
    first.ok("cluster", "restore", file, *named)
    took = time.monotonic() - began
    need([vm["name"] for vm in first.ok("vm", "list")["vms"]] == ["kept"], "other VMs than in the backup")
    first.ok("vm", "create", "new", *create)
    first.stop()
    first.start()
    until("it leads again", lambda: first.status()["leader"] == first.name and first.vm("new"))
    others[0].start()
    others[0].ok("cluster", "join", c.token(first))
    # One comes back with all that it had: it follows.
    shutil.copytree(kept_state, others[1].state)
    others[1].start()
    until("all three are one cluster", lambda: [h.status()["leader"] for h in c.hosts].count(first.status()["leader"]) == 3)
    c.whole()
    late.start()
    until("who joined after the backup hears that it is no member", lambda: late.status()["formed"] is False)
    late.stop()
    need({vm["name"] for vm in others[1].ok("vm", "list")["vms"]} == {"kept", "new"}, "the old state is back")
    return f"restored in {took:.1f} s"


def case_single_host_with_a_damaged_log(c):
    """Nobody else has its state. It says what to do, and that works."""
    own = Host(c.work, 4).start()
    own.ok("cluster", "init")
    own.ok("vm", "create", "kept", "--memory", "32M", "--kernel", "/nowhere/vmlinuz", "--no-start")
    file = os.path.join(c.work, "single")
    own.ok("cluster", "backup", file)
    own.stop()
    raft = os.path.join(own.state, "raft")
    log = sorted(name for name in os.listdir(raft) if name[0] == "0")[-1]
    with open(os.path.join(raft, log), "r+b") as segment:
        segment.seek(60)
        byte = segment.read(1)[0]
        segment.seek(60)
        segment.write(bytes([byte ^ 1]))
    own.start()
    own.refused("cluster", "refill", says="drover cluster leave --force")
    own.ok("cluster", "leave", "--force")
    own.ok("cluster", "restore", file)
    need(own.vm("kept")["name"] == "kept", "its VM is gone")
    own.stop()


def case_a_restore_holds_the_recycle_bin(c: Cluster) -> None:
    """A VM that was undeleted after the backup does not expire, and the user is told where it is."""
    own = Host(c.work, 4).start()
    own.ok("cluster", "init")
    own.ok("vm", "create", "used", "--memory", "32M", "--kernel", "/nowhere/vmlinuz", "--no-start")
    own.ok("vm", "delete", "used")
    file = os.path.join(c.work, "with-bin")
    own.ok("cluster", "backup", file)
    own.ok("vm", "undelete", "used")
    own.stop()
    shutil.rmtree(own.state)
    own.start()
    output = own.drover("cluster", "restore", file).stdout
    need("drover recycle-bin list" in output, output)
    output = own.drover("recycle-bin", "list").stdout
    need("never" in output, output)
    own.ok("vm", "undelete", "used")
    own.ok("vm", "delete", "used")
    need([item["held"] for item in own.ok("bin", "list")["bin"]] == [False], "a new deletion is held")
    own.stop()


def tls_issuer(host):
    """Who signed what the host's API shows; None: it does not listen."""
    shown = subprocess.run(["openssl", "s_client", "-connect", f"127.0.0.{host.number}:7401"], input="", capture_output=True,
                           text=True, timeout=20)
    lines = [line for line in shown.stdout.splitlines() if line.startswith("issuer=")]
    return lines[0] if lines else None


CASES = [case_host_that_was_shut_down_stays_off, case_lost_host_is_given_up, case_successor_takes_the_place, case_cluster_made_by_mistake,
         case_cluster_is_restored_from_a_backup, case_single_host_with_a_damaged_log,
         case_a_restore_holds_the_recycle_bin]
