# SPDX-License-Identifier: Apache-2.0
"""The audit log over several hosts, and a permission on one VM."""
from __future__ import annotations

import csv
import io
import json
import os
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from typing import TYPE_CHECKING, Any

from cases_notify import Logs, Quiet
from cases_rights import api, fakes, heard, look, person, said_until_closed, seen
from cases_users import PASSWORD, ask
from loopback import BUILD, need, until

if TYPE_CHECKING:
    from loopback import Cluster, Host


def entries(host: Host, *options: str) -> list[dict[str, Any]]:
    done = host.drover("--json", "audit", "list", *options)
    need(done.returncode == 0, done.stderr)
    return [json.loads(line) for line in done.stdout.splitlines()]


def summary(host: Host, *options: str) -> list[str]:
    return [" ".join(str(entry[name]) for name in ("user", "source", "action", "object", "result")) for entry in entries(host, *options)]


def log_in(host: Host, name: str, password: str) -> int:
    return int(ask(host, "POST", "/api/v1/session", {"name": name, "password": password})[0])


def case_audit_log_names_every_actor(c: Cluster) -> None:
    """A user, the local CLI and a host's certificate, at a host that forwards. Only administrators read the log."""
    leader, (other, third) = c.leader()
    anna = person(c, "anna", "operator")
    other.ok("vm", "create", "audited", "--memory", "32M", "--kernel", "/k", "--no-start")
    need(api(other, anna, "POST", "/vms/audited/rename", {"name": "shop"})[0] == 200, "the VM is not renamed")
    need(api(other, anna, "DELETE", "/users/anna")[0] == 403 and api(other, anna, "GET", "/audit")[0] == 403, "an operator administers")
    need("logged in" not in api(other, anna, "GET", "/events")[1], "the events show logins")
    need(api(third, anna, "DELETE", "/session")[0] == 200, "there is no logout")
    wanted = ["anna 127.0.0.1 session.logout user/anna success", f"anna 127.0.0.1 audit.read host/{other.name} denied",
              "anna 127.0.0.1 user.remove user/anna denied", "anna 127.0.0.1 vm.rename vm/audited success",
              "anna 127.0.0.1 session.login host/n1 success", "anna 127.0.0.1 user.password user/anna success"]
    need(summary(third, "--user", "anna") == wanted, f"{summary(third, '--user', 'anna')}")
    created, = entries(third, "--object", "audited", "--action", "vm.create")
    need(created["user"].startswith("local:") and created["source"] == other.name, f"{created}")

    other.ok("cluster", "backup", os.path.join(c.work, "audited-backup"))  # no command, and a GET
    until("the read of secrets is recorded",
          lambda: summary(third, "--action", "cluster.backup") == [f"{created['user']} {other.name} cluster.backup host/{other.name} success"])
    files = [word for option, name in (("--ca", "ca.pem"), ("--cert", "host.pem"), ("--key", "host.key")) for word in (option, os.path.join(third.state, name))]
    subprocess.run([os.path.join(BUILD, "drover"), "--url", f"https://{leader.ok('node', 'show', other.name)['api_address']}", *files, "vm", "delete", "shop"],
                   check=True, capture_output=True, stdin=subprocess.DEVNULL)
    need(summary(leader, "--action", "vm.delete", "--object", "shop") == [f"host:{third.name} 127.0.0.1 vm.delete vm/shop success"], f"{summary(leader)}")

    image = os.path.join(c.work, "audited.raw")
    with open(image, "wb") as file:
        file.write(b"x" * 65536)
    other.ok("image", "add", image)
    other.ok("image", "remove", "audited.raw")
    found = entries(leader, "--object", "audited.raw")
    need([(entry["action"], entry["source"]) for entry in found] == [("image.remove", other.name), ("image.add", other.name)], f"{found}")

    leader.ok("user", "groups", "anna", "a;@sum(1+1)")
    rows = list(csv.DictReader(io.StringIO(leader.drover("audit", "list", "--csv").stdout)))
    need(len(rows) == len(entries(leader, "--limit", "100000")) and rows[0]["details"].endswith("'a;'@sum(1+1)'"), f"{rows[0]}")
    leader.ok("user", "remove", "anna")


def case_failed_logins_stay_outside_the_raft_log(c: Cluster) -> str:
    """They are counted on their host, survive its restart, and show on all hosts. A login without quorum is recorded later."""
    person(c, "bert", "viewer")
    leader, (other, third) = c.leader()
    until("the login is recorded", lambda: entries(leader, "--user", "bert", "--action", "session.login"))
    index = leader.status()["applied_index"]
    need(log_in(third, "bert", "wrong") == 401, "a wrong password counts")
    with ThreadPoolExecutor(4) as pool:
        statuses = list(pool.map(lambda _: log_in(other, "my-secret", "wrong"), range(60)))
    need(set(statuses) == {401, 429} and leader.status()["applied_index"] == index, f"{statuses}, index {index}")

    def failures(host: Host) -> list[tuple[str | None, str, int]]:
        return [(entry["user"], entry["object"], entry["count"]) for entry in entries(host, "--action", "session") if entry["result"] == "failed"][:2]
    wanted = [(None, f"host/{other.name}", 60), ("bert", f"host/{third.name}", 1)]
    need(all(failures(host) == wanted for host in c.hosts), f"{[failures(host) for host in c.hosts]}")
    need("my-secret" not in leader.drover("audit", "list").stdout, "an unknown name is stored")
    other.stop()
    until("the missing host is named", lambda: f"host {other.name} did not answer" in leader.drover("audit", "list").stderr)
    export = leader.drover("audit", "list", "--csv")
    need(export.returncode == 1 and "bert" in export.stdout and "incomplete" in export.stderr, f"{export}")
    leader.stop()
    need(log_in(third, "bert", PASSWORD) == 200, "there is no login without quorum")
    third.stop()
    for host in c.hosts:
        host.start()
    c.whole()
    until("the counts are back", lambda: failures(leader) == wanted)
    logins = [f"bert 127.0.0.1 session.login host/{name} {result}" for name, result in ((third.name, "success"), (third.name, "failed"), ("n1", "success"))]
    until("the login is recorded once", lambda: summary(other, "--user", "bert", "--action", "session.login") == logins)
    leader.ok("user", "remove", "bert")
    return f"{len(statuses)} failed logins, no log entry"


def case_audit_log_reaches_into_the_history(c: Cluster) -> None:
    """The state keeps 512 entries that are no events. Older ones come from the files, over several pages."""
    leader, _ = c.leader()
    token = {"Authorization": f"Bearer {leader.ok('token', 'add', 'busy', '--role', 'operator')['token']}"}
    until("the port is open", lambda: api(leader, token, "GET", "/session")[0] == 200)
    with ThreadPoolExecutor(4) as pool:
        need(set(pool.map(lambda _: api(leader, token, "POST", "/nodes/n2/undrain")[0], range(1100))) == {200}, "a request has failed")
    for host in c.hosts:
        until(f"{host.name} has all", lambda host=host: len({entry["index"] for entry in entries(host, "--user", "busy", "--limit", "5000")}) == 1100)
    need(len(entries(leader, "--object", "host/n2", "--action", "host.undrain", "--limit", "1050")) == 1050, "the limit is not kept")
    leader.ok("token", "revoke", "busy")


def case_an_export_to_a_full_disk_fails(c: Cluster) -> None:
    with open("/dev/full", "wb") as full:
        done = subprocess.run([os.path.join(BUILD, "drover"), "--socket", c.hosts[0].socket, "audit", "list", "--csv"],
                              stdout=full, stderr=subprocess.PIPE, stdin=subprocess.DEVNULL, check=False)
    need(done.returncode == 1 and b"cannot write to stdout" in done.stderr, f"{done}")


def case_refusals_reach_the_audit_log_and_syslog(c: Cluster) -> None:
    """A revoked token and denied consoles, at the leader and elsewhere. An IPv4 address has one spelling."""
    proxied = c.hosts[2]
    proxied.stop()
    proxied.start("--trusted-proxies", "127.0.0.0/8")
    c.whole()
    leader, (other, _) = c.leader()
    Logs.lines.clear()
    with Quiet(("127.0.0.1", 0), Logs) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        leader.ok("notify", "set", "--syslog", f"tcp://127.0.0.1:{server.server_address[1]}")
        leader.ok("vm", "create", "web", "--memory", "32M", "--kernel", "/k", "--no-start")
        vera = person(c, "vera", "viewer")
        leaked = leader.ok("token", "add", "leaked", "--role", "admin")["token"]
        leader.ok("token", "revoke", "leaked")
        heard(c)
        for token in (leaked, "my-secret"):
            need(api(proxied, {"Authorization": f"Bearer {token}", "X-Forwarded-For": "::ffff:192.0.2.7"}, "GET", "/vms")[0] == 401, "a bad token counts")
        for host, way in ((leader, "console"), (other, "screen")):
            need(b"requires the role operator" in said_until_closed(look(host, vera, f"/vms/web/{way}", "drover-console")), f"a viewer gets a {way}")
        wanted = ["vera 127.0.0.1 vm.screen vm/web denied", "vera 127.0.0.1 vm.console vm/web denied",
                  "None 192.0.2.7 token.use None failed", "None 192.0.2.7 token.use token/leaked failed"]
        need(summary(leader)[:4] == wanted, f"{summary(leader)}")
        for words in ('action="vm.create" object="vm/web" result="success"', 'by="vera" from="127.0.0.1" action="vm.console" object="vm/web" result="denied"',
                      'from="192.0.2.7" action="token.use" object="token/leaked" result="failed"'):
            until(f"syslog has {words}", lambda words=words: any(words in line for line in Logs.lines))
        server.shutdown()


def case_console_without_quorum_is_recorded_later(c: Cluster) -> None:
    """Once, with its true time, also after a restart of its host."""
    fakes(c)
    one, two, three = c.hosts
    one.ok("vm", "create", "web", "--memory", "32M", "--kernel", "/fake", "--hosts", "n1", "--no-ha")
    anna = person(c, "anna", "operator")
    until("web runs", lambda: one.vm("web")["state"] == "running")
    two.stop()
    three.stop()
    for _ in range(2):
        with look(one, anna, "/vms/web/console") as wire:
            need(b" 101 " in wire.recv(4096), "there is no console without quorum")
    until("both are noticed", lambda: one.log().count("a user accessed a VM") == 2)
    one.stop()
    stopped_ms = time.time() * 1000
    for host in (two, three, one):
        host.start()
    c.whole()
    found = until("the console is recorded", lambda: entries(two, "--user", "anna", "--action", "vm.console"))
    need(len(found) == 1 and found[0]["unix_ms"] < stopped_ms, f"{found}, stopped at {stopped_ms}")


def case_permission_on_one_vm(c: Cluster) -> None:
    """It follows a rename, waits in the recycle bin, and gives nothing on a new VM of the same name."""
    one, two, three = c.hosts
    carl = person(c, "carl")

    def create(name: str) -> None:
        one.ok("vm", "create", name, "--memory", "32M", "--kernel", "/k", "--no-start")

    def sees() -> object:
        heard(c)
        return seen(three, carl)
    create("ledger")
    create("untagged")
    said = two.drover("permission", "add", "--vm", "ledger", "--role", "operator", "--user", "carl").stdout
    need(said == "user carl is operator for VM ledger\n" and sees() == ["ledger"], said)
    two.refused("permission", "add", "--vm", "nothing", "--role", "viewer", "--person", "carl", says="no such VM")
    two.refused("permission", "add", "office", "--vm", "ledger", "--role", "viewer", "--person", "carl", says="one tag or --vm")
    one.ok("vm", "rename", "ledger", "books")
    create("ledger")
    need(sees() == ["books"], f"{sees()}")
    one.ok("vm", "delete", "books")
    need(sees() == [] and "books (in the recycle bin)" in two.drover("permission", "list").stdout, two.drover("permission", "list").stdout)
    one.ok("vm", "undelete", "books")
    need(sees() == ["books"], f"{sees()}")
    said = two.drover("permission", "remove", "--vm", "books", "--user", "carl").stdout
    need(said == "user carl no longer has a permission on VM books\n" and sees() == [], said)
    for name in ("books", "ledger", "untagged"):
        one.ok("vm", "delete", name)
    one.ok("user", "remove", "carl")


CASES = [case_audit_log_names_every_actor, case_failed_logins_stay_outside_the_raft_log, case_audit_log_reaches_into_the_history, case_permission_on_one_vm,
         case_an_export_to_a_full_disk_fails, case_refusals_reach_the_audit_log_and_syslog, case_console_without_quorum_is_recorded_later]
