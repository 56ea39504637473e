# SPDX-License-Identifier: Apache-2.0
"""Who looked into VMs."""
import json
import os
import pwd
import time
from unittest import mock

from cases_users import ask, connect
from loopback import BUILD, need, until

FAKE = os.path.join(BUILD, "tests/agent/fake_vm")


def opens(host, name, token):
    """The first line of what the console answers."""
    address = host.address.rsplit(":", 1)[0]
    link = connect(host)
    link.connect()
    with link.sock as wire:
        wire.sendall((f"GET /api/v1/vms/{name}/console HTTP/1.1\r\nHost: {address}:7443\r\nOrigin: https://{address}:7443\r\nAuthorization: Bearer {token}\r\n"
                      "Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n"
                      "Sec-WebSocket-Protocol: drover-console\r\n\r\n").encode())
        said = wire.recv(4096)
        time.sleep(0.3)
        return said.split(b"\r\n")[0]


def case_consoles_that_were_opened_are_told(c):
    """One event names who opened a VM's console, however often, and at whichever host."""
    for host in c.hosts:
        host.stop()
        host.start("--vmm-path", FAKE)
    c.whole()
    one = c.hosts[0]
    token = one.ok("token", "add", "looker", "--role", "operator")["token"]
    until("the page is served", lambda: all(ask(host, "GET", "/")[0] == 200 for host in c.hosts))
    one.ok("vm", "create", "web", "--memory", "32M", "--kernel", "/fake")
    for host in (*c.hosts, one):
        line = opens(host, "web", token)
        need(b"101" in line, f"{line}")

    def looks():
        return [line for line in one.drover("--json", "events", "--vm", "web").stdout.splitlines() if '"vm.console"' in line]
    until("the event is there", looks)
    need(len(looks()) == 1 and '"by":"looker"' in looks()[0], f"{looks()}")
    entry = one.ok("audit", "list", "--user", "looker", "--action", "vm.console")
    need(entry["source"] == "127.0.0.1", f"{entry}")


def case_local_changes_name_the_system_account(c):
    """A change from the local CLI names the login account, at the leader and at a follower, whatever the environment says."""
    c.whole()
    with open("/proc/self/loginuid", encoding="ascii") as file:
        uid = int(file.read())
    actor = "local:" + pwd.getpwuid(uid if uid != 2**32 - 1 else os.geteuid()).pw_name
    names = [f"added-on-{number}" for number in range(len(c.hosts))]
    forged = dict.fromkeys(("USER", "LOGNAME", "SUDO_USER"), "mallory")
    with mock.patch.dict(os.environ, forged):
        for name, host in zip(names, c.hosts):
            host.ok("user", "add", name, "--role", "none")

    def added():
        events = [json.loads(line) for line in c.hosts[0].drover("--json", "events", "--by", actor).stdout.splitlines()]
        return [(event["arguments"]["user"], event["by"]) for event in events
                if event["kind"] == "user.added" and event["arguments"]["user"] in names]
    until("every change has its actor", lambda: added() == [(name, actor) for name in names])


CASES = [case_consoles_that_were_opened_are_told, case_local_changes_name_the_system_account]
