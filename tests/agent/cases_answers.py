# SPDX-License-Identifier: Apache-2.0
"""What the API accepts and answers, beside what docs/openapi.yaml says of it."""
import http.client
import json
import os
import re
import socket

from api_description import Description
from loopback import BUILD, Skipped, need, until

try:
    import yaml
except ImportError:
    yaml = None

FAKE = os.path.join(BUILD, "tests/agent/fake_vm")


class Local(http.client.HTTPConnection):
    """To a host's own socket."""

    def __init__(self, path):
        super().__init__("localhost", timeout=120)
        self.path = path

    def connect(self):
        self.sock = socket.socket(socket.AF_UNIX)
        self.sock.settimeout(120)
        self.sock.connect(self.path)


def case_answers_are_as_described(c):
    """Each kind of answer that a cluster on the loopback can give has the fields and types that openapi.yaml says."""
    if yaml is None:
        raise Skipped("python3-yaml is missing")
    for host in c.hosts:
        host.stop()
        host.start("--vmm-path", FAKE)
    c.whole()
    one, described, wrong = c.hosts[0], Description(), []

    def ask(method, path, body=None, status=200):
        link = Local(one.socket)
        link.request(method, f"/api/v1{path}", None if body is None else json.dumps(body))
        answer = link.getresponse()
        data = answer.read()
        if answer.status == 504 != status:  # compared are answers; that a leader goes on is for other cases
            raise Skipped("this machine is so busy that the cluster has lost its leader")
        need(answer.status == status, f"{method} {path}: {answer.status} {data[:300]!r}")
        schema = described.schema(method, path.partition("?")[0], answer.status)
        said = json.loads(data) if schema else None
        wrong.extend(f"{method} {line}" for line in (described.request_differences(method, path, body) if status < 400 else []))
        need(status < 400 or "reason" in said["error"], f"{method} {path}: the error has no reason")
        wrong.extend(f"{method} {line}" for line in (described.differences(schema, said, path) if schema else []))
        return said

    ask("POST", "/pools", {"name": "hdd"}, 201)
    ask("PUT", "/pools/main", {"default": True})
    ask("DELETE", "/pools/hdd")
    spec = {"name": "web", "memory": "64M", "kernel": "/fake", "start": False}
    revision = ask("POST", "/vms", spec, 201)["spec"]["revision"]
    ask("PUT", "/vms/web", {**spec, "cpus": 2, "revision": revision})
    ask("PUT", "/vms/web", {**spec, "cpus": 3, "revision": revision}, 409)
    ask("POST", "/vms/web/compare", {**spec, "cpus": 3})
    ask("POST", "/vms/web/start")
    until("it runs", lambda: ask("GET", "/vms/web")["state"] == "running")
    ask("POST", "/vms/web/balloon", {"memory": "32M"})
    ask("POST", "/vms/web/restart", {"kill": True})
    until("it runs again", lambda: ask("GET", "/vms/web")["state"] == "running")
    ask("POST", "/users", {"name": "anna", "role": "operator"}, 201)
    ask("PUT", "/users/anna", {"role": "viewer"})
    ask("POST", "/access-tokens", {"name": "reports", "role": "viewer"}, 201)
    ask("PUT", "/users/anna/groups", {"groups": ["office"]})
    for holder in ({"person": "anna"}, {"group": "office"}, {"token": "reports"}):
        ask("POST", "/rights", {"tag": "shop", "role": "operator", **holder})
    ask("POST", "/rights", {"vm": "web", "role": "viewer", "person": "anna"})
    ask("POST", "/session", {"name": "anna", "password": "wrong"}, 401)
    ask("GET", "/audit?limit=5")
    ask("GET", "/nodes/n1/audit")
    ask("GET", "/rights")
    ask("POST", "/rights/remove", {"tag": "shop", "group": "office"})
    ask("POST", "/cluster/tokens", {}, 201)
    ask("PUT", "/notify", {"webhook": "http://127.0.0.1:9/"})
    ask("POST", "/notify/test", {}, 409)
    ask("PUT", "/directory", {"servers": "127.0.0.1:9", "base": "dc=example"})
    ask("POST", "/directory/groups", {"group": "it", "role": "viewer"})
    ask("POST", "/directory/test", {"name": "anna"})
    ask("GET", "/directory")
    ask("DELETE", "/directory")
    ask("POST", "/standby/token", {"name": "cellar", "addresses": "127.0.0.1"})
    ask("PUT", "/standby/sites/cellar", {"networks": "10=110"})
    ask("GET", "/standby")
    ask("DELETE", "/standby/sites/cellar")
    ask("PUT", "/cluster/settings", {"heal_minutes": 40})
    ask("GET", "/nodes/n3/drain-preview")
    ask("POST", "/nodes/n3/drain", {})
    ask("POST", "/nodes/n3/undrain", {})
    drain = ask("GET", "/tasks?kind=drain")["tasks"][0]["id"]
    ask("GET", f"/tasks/{drain}")
    ask("POST", f"/tasks/{drain}/cancel", status=409)
    until("there are figures", lambda: ask("GET", "/stats")["vms"])
    for path in ("/cluster", "/cluster/log", "/nodes", "/nodes/n1", "/vms", "/vms/web", "/vms/web/placement", "/vms/web/stats", "/nodes/n1/stats", "/events",
                 "/users", "/access-tokens", "/cluster/tokens", "/notify", "/session", "/web", "/storage", "/nodes/n1/storage", "/disks",
                 "/images", "/downloads", "/backups", "/shutdown", "/bridge", "/metrics", "/vm-options", "/vms/web/snapshots", "/vms/web/diagnosis"):
        ask("GET", path)
    ask("GET", "/vms/gone", status=404)
    for host in c.hosts:  # the leader, and hosts that forward to it
        one = host
        error = ask("PUT", "/vms/db", {"memory": "64M", "kernel": "/fake", "nics": [{}, {"mtu": 5}]}, 400)["error"]
        need((error["reason"], error["field"]) == ("mtu_invalid", "nics[1].mtu"), f"{host.name} answers {error}")
    one = c.hosts[0]
    ask("POST", "/vms/web/kill")
    until("it has stopped", lambda: ask("GET", "/vms/web")["state"] == "stopped")
    ask("POST", "/vms/web/rename", {"name": "shop"})
    ask("DELETE", "/vms/shop")
    ask("DELETE", "/access-tokens/reports")
    ask("DELETE", "/users/anna")
    need(not wrong, f"{len(wrong)} differences: " + "; ".join(sorted({re.sub(r"\[\d+\]", "[]", line) for line in wrong})[:40]))
    return f"{len(described.seen)} kinds of answers"


CASES = [case_answers_are_as_described]
