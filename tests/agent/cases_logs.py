# SPDX-License-Identifier: Apache-2.0
"""`drover vm log` and `drover node log`."""
import os
from concurrent.futures import ThreadPoolExecutor

from cases_rights import api, create, fakes, heard, person
from loopback import Cluster, Host, need, until


def write_as_vmm(host: Host, second: int, rest: bytes) -> None:
    with open(os.path.join(host.vmms()[0], "vmm.log"), "ab") as log:
        log.write(b"2030-01-01T00:00:%02d.000Z drover-vmm %s\n" % (second, rest))


def marked(host: Host, *options: str) -> list[str]:
    return [f"{line['node']} {line['text']}" for line in host.ok("vm", "log", "web", *options)["lines"] if line["text"].startswith("mark")]


def case_logs_follow_a_vm(c: Cluster) -> None:
    """Any host shows all runs of a VM in order, to those who may operate it. Only administrators read a host's log."""
    fakes(c)
    one, two, three = c.hosts
    create(one, "web", "--hosts", "n1")
    create(one, "db", "--no-start")
    one.ok("vm", "set", "web", "--hosts", "")
    for second, (source, target) in enumerate(((one, two), (two, one), (one, two))):
        write_as_vmm(source, second, b"notice: mark vm=former-name %d" % second)
        one.ok("vm", "migrate", "web", "--to", target.name)
        until("the source's VMM has ended", lambda source=source: not source.vmms())
    write_as_vmm(two, 9, b"warn: mark \x1b[2J\xff\0\r" + b"x" * 5000)
    last = "n2 " + "mark ?[2J??".ljust(1023, "x")
    with ThreadPoolExecutor() as pool:
        for found in pool.map(marked, c.hosts * 2):
            need(found == ["n1 mark 0", "n2 mark 1", "n1 mark 2", last], f"{found}")
    need(marked(three, "--level", "warning") == [last], "--level selects other lines")
    need([line["node"] for line in three.ok("vm", "log", "web", "--limit", "1")["lines"]] == ["n2"], "--limit does not keep the last line")
    need(not marked(three, "--until", "2020-01-01 00:00"), "--until has no effect")
    need("created" in three.drover("vm", "log", "db").stdout, "the events are missing")
    lines = three.ok("node", "log", "n2", "--limit", "5")["lines"]
    need(len(lines) == 5 and all(line["node"] == "n2" and line["unix_ms"] and line["text"] in two.log() for line in lines), f"{lines}")

    carl, vera, olga = person(c, "carl"), person(c, "vera", "viewer"), person(c, "olga", "operator")
    one.ok("permission", "add", "--vm", "web", "--role", "operator", "--user", "carl")
    heard(c)
    for who, path, status in ((carl, "vms/web", 200), (carl, "vms/db", 404), (vera, "vms/web", 403), (olga, "vms/web", 200), (olga, "nodes/n1", 403)):
        answer = api(three, who, "GET", f"/{path}/log")
        need(answer[0] == status and ("mark 1" in answer[1]) == (status == 200), f"{path}: {answer}")
    write_as_vmm(two, 10, b"error: the disk is locked by VM 'db'")
    for host in (two, three):
        need(["'db'" in api(host, who, "GET", "/vms/web/log")[1] for who in (carl, olga)] == [False, True], "the wrong users see another VM's name")
    one.stop()
    need(three.ok("vm", "log", "web")["unreachable"] == ["n1"] and marked(three) == ["n2 mark 1", last], "a stopped host is not reported")


def case_logs_name_failovers_and_limits(c: Cluster) -> None:
    """One line has a failover's hosts and cause, and a later start is no failover. A changed limit is logged with its value."""
    fakes(c)
    leader, (source, _) = c.leader()
    create(leader, "web", "--hosts", source.name)
    leader.ok("vm", "set", "web", "--hosts", "")
    write_as_vmm(source, 1, b"notice: the VM has ended: stopped on request")
    need(f"process on {source.name} has exited" in leader.drover("vm", "log", "web").stdout, "the end of one process reads as the VM's")
    source.kill()
    until("the host is fenced", lambda: leader.drover("node", "fence", source.name, "--confirm-off", "--yes").returncode == 0, step=0.5)
    until("the VM has failed over", lambda: leader.ok("vm", "log", "web", "--text", "failed over")["lines"], step=0.2)
    target = leader.vm("web")["host"]
    leader.ok("vm", "reset", "web")
    texts = [line["text"] for line in leader.ok("vm", "log", "web", "--text", "Failover")["lines"]]
    need(len(texts) == 3 and f"from {source.name} to {target}, because {source.name} " in texts[2] and "was fenced" in texts[2], f"{texts}")
    events = leader.drover("vm", "events", "web", "--text", "failover", "--last", "1h", "-n", "5").stdout
    need(events.count("\n") == 1 and f"on host '{target}': failover from {source.name}," in events, events)
    create(leader, "db", "--no-start", "--disk", "/srv/db.img,iops=50")
    leader.ok("vm", "set", "db", "--disk", "/srv/db.img,iops=80")
    need("(limit 50 IOPS) to /srv/db.img (limit 80 IOPS)" in leader.drover("vm", "log", "db").stdout, "the limits are missing")
    leader.ok("vm", "set", "db", "--stop-timeout", "5 min")
    need("from 600 s to 300 s" in leader.drover("vm", "log", "db").stdout, "the default is missing")
    source.start()
    until("the host's warnings have its fencing", lambda: "offline (fenced)" in leader.drover("node", "log", source.name, "--level", "warning").stdout, step=0.5)


CASES = [case_logs_follow_a_vm, case_logs_name_failovers_and_limits]
