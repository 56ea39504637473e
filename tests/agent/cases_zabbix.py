# SPDX-License-Identifier: Apache-2.0
"""Debian's Zabbix, with its database and the frontend's API, uses deploy/zabbix-template.yaml."""
import contextlib
import glob
import gzip
import http.client
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile

from loopback import TOP, Skipped, need, until
from services import add_token, require, service, use_fake_vms

SQL = "/usr/share/zabbix-server-pgsql"
# Of the initial data. The rest is Zabbix's own templates, which take long to load.
TABLES = ("role", "users", "hstgrp", "usrgrp", "users_groups", "config", "role_rule", "config_autoreg_tls")
WITHOUT_HISTORY = ("drover.cluster", "drover.metrics", "drover.metrics.current", "drover.pools", "drover.problems")
FRONTEND = """<?php
$DB = ['TYPE' => 'POSTGRESQL', 'SERVER' => '127.0.0.1', 'PORT' => '5432', 'DATABASE' => 'postgres', 'USER' => 'postgres', 'PASSWORD' => '',
       'SCHEMA' => '', 'ENCRYPTION' => false, 'DOUBLE_IEEE754' => true];
"""
SERVER = """DBHost=127.0.0.1
DBName=postgres
DBUser=postgres
AllowRoot=1
ListenIP=127.0.0.1
LogType=console
PidFile={0}/pid
SocketDir={0}
SSLCALocation={0}/trusted
CacheUpdateFrequency=2
StartPollers=2
StartTrappers=1
StartPingers=0
StartDiscoverers=0
StartDBSyncers=1
StartPreprocessors=1
"""


def run(*command, **options):
    done = subprocess.run(command, capture_output=True, text=True, timeout=240, check=False, **options)
    need(done.returncode == 0, f"{command[0]}: {done.stderr[-600:]}")


def write(path, text):
    with open(path, "w", encoding="utf-8") as file:
        file.write(text)


class Zabbix:
    """The frontend's API."""

    def __init__(self):
        self.session = None
        self.session = until("the frontend answers", lambda: self.call("user.login", username="Admin", password="zabbix"), step=0.5)

    def call(self, method, **params):
        link = http.client.HTTPConnection("127.0.0.1", 8080, timeout=120)
        with contextlib.closing(link):
            request = {"jsonrpc": "2.0", "id": 1, "method": method, "params": params, **({"auth": self.session} if self.session else {})}
            link.request("POST", "/api_jsonrpc.php", json.dumps(request), {"Content-Type": "application/json-rpc"})
            answer = json.load(link.getresponse())
        need("result" in answer, f"{method}: {answer}")
        return answer["result"]

    def import_template(self):
        rules = {name: {"createMissing": True, "updateExisting": True} for name in ("templates", "items", "triggers", "discoveryRules")}
        groups = "template_groups" if os.path.exists("/usr/share/zabbix/include/classes/api/services/CTemplateGroup.php") else "groups"
        with open(os.path.join(TOP, "deploy/zabbix-template.yaml"), encoding="utf-8") as file:
            self.call("configuration.import", format="yaml", source=file.read(), rules={**rules, groups: {"createMissing": True}})
        return self.call("template.get", output=["templateid"], filter={"host": "Drover by HTTP"})

    def add_host(self, name, templates, **macros):
        groups = self.call("hostgroup.get", output=["groupid"], filter={"name": "Hypervisors"})
        macros = [{"macro": f"{{$DROVER.{key}}}", "value": value, "type": int(key == "TOKEN")} for key, value in macros.items()]
        return self.call("host.create", host=name, groups=groups, templates=templates, macros=macros)["hostids"]

    def items(self, host):
        return {item["key_"]: item for item in self.call("item.get", hostids=host, output=["key_", "lastvalue", "lastclock", "error"])}

    def wait_for_problems(self, host, *names):
        def holds():
            found = {problem["name"] for problem in self.call("problem.get", hostids=host, output=["name"])}
            need(found == {f"Drover: {name}" for name in names}, f"Zabbix has {found}")
            return True
        until(f"the problems are {names}", holds, 120, step=2)


@contextlib.contextmanager
def zabbix(c):
    """Yields the API, and a function that starts the server."""
    programs = max(glob.glob("/usr/lib/postgresql/*/bin"), default="/usr/lib/postgresql")
    require("integrations-all", "zabbix_server", "php", f"{programs}/postgres")
    if os.stat("/").st_uid != 0:  # a user namespace has no second user
        raise Skipped("PostgreSQL needs root, to run as its own user")
    as_postgres = ("setpriv", "--reuid=postgres", "--regid=postgres", "--clear-groups")
    psql = (f"{programs}/psql", "-h", "127.0.0.1", "-U", "postgres", "-q", "-v", "ON_ERROR_STOP=1", "-1")
    with tempfile.TemporaryDirectory(prefix="drover-zabbix-") as home, contextlib.ExitStack() as stack:
        shutil.chown(home, "postgres")
        run(*as_postgres, f"{programs}/initdb", "-D", f"{home}/data", "-A", "trust", "-E", "UTF8", "--locale=C", "--no-sync", cwd=home)
        stack.enter_context(service(f"{c.work}/postgres", "env", "-C", home, *as_postgres, f"{programs}/postgres", "-D", f"{home}/data",
                                    "-k", home, "-h", "127.0.0.1", "-F"))
        until("PostgreSQL answers", lambda: run(*psql, "-c", "select 1") is None, step=0.3)
        with gzip.open(f"{SQL}/schema.sql.gz", "rt") as schema, gzip.open(f"{SQL}/data.sql.gz", "rt", encoding="utf-8") as data:
            wanted = re.compile(rf"INSERT INTO ({'|'.join(TABLES)}) ")
            run(*psql, input=schema.read() + "".join(line for line in data if wanted.match(line)))

        os.makedirs(f"{home}/trusted")
        shutil.copy(os.path.join(c.hosts[0].state, "ca.pem"), f"{home}/trusted")
        run("openssl", "rehash", f"{home}/trusted")
        write(f"{home}/zabbix.conf.php", FRONTEND)
        write(f"{home}/zabbix_server.conf", SERVER.format(home))
        run("mount", "--bind", home, "/etc/zabbix")  # where Debian's frontend looks; only this run sees the mount
        stack.callback(run, "umount", "/etc/zabbix")
        stack.enter_context(service(f"{c.work}/frontend", "php", "-d", "opcache.enable_cli=1", "-S", "127.0.0.1:8080", "-t", "/usr/share/zabbix"))
        yield Zabbix(), lambda: stack.enter_context(service(f"{c.work}/zabbix", "zabbix_server", "-f", "-c", f"{home}/zabbix_server.conf"))


def check_later_alerts_are_not_hidden(c, api, templates):
    """Files stand in for the cluster's status and metrics, because these alerts need real storage."""
    os.makedirs(f"{c.work}/status/api/v1")

    def set_alerts(*kinds):
        alerts = [{"kind": kind.split()[0], "node": None, "vm": kind.partition(" of ")[2] or None, "summary": "a text"} for kind in kinds]
        write(f"{c.work}/status/next", json.dumps({"incidents": [], "alerts": alerts}))
        os.replace(f"{c.work}/status/next", f"{c.work}/status/api/v1/cluster")
    set_alerts("ups_battery_worn")
    with service(f"{c.work}/status", sys.executable, "-m", "http.server", "--bind", "127.0.0.1", "8081"):
        host = api.add_host("alerts", templates, URL="http://127.0.0.1:8081", TOKEN="unused", INTERVAL="3s", NODATA="1h")
        api.wait_for_problems(host, "alert: ups_battery_worn")
        set_alerts("ups_battery_worn", "backup_late", "backup_late", "ransomware_suspected", "guest_hung of db", "guest_hung of web")
        api.wait_for_problems(host, "alert: ups_battery_worn", "alert: backup_late", "service is affected: ransomware_suspected",
                              "alert: guest_hung of db", "alert: guest_hung of web")
        set_alerts()
        api.wait_for_problems(host)
        usage = (("storage", 'host="n1"', 96), ("pool", 'pool="nas"', 96), ("pool", 'pool="hdd",host="n1"', 95), ("pool", 'pool="hdd",host="n2"', 96))
        write(f"{c.work}/status/api/v1/metrics", "".join(f"drover_{kind}_size_bytes{{{labels}}} {100 << 40}\n"
                                                         f"drover_{kind}_used_bytes{{{labels}}} {used << 40}\n" for kind, labels, used in usage))
        set_alerts("pool_full")
        api.wait_for_problems(host, "service is affected: pool_full", "storage of host n1 is nearly full", "pool nas is nearly full",
                              "pool hdd on n2 is nearly full")


def case_zabbix_imports_the_template_and_fires_triggers(c):
    """Zabbix discovers hosts and VMs, gets a value for each item, and raises and clears problems as the cluster changes."""
    with zabbix(c) as (api, start_server):
        use_fake_vms(c)
        one, two, three = c.hosts
        token = add_token(c, "viewer")
        subprocess.run(["ip", "link", "add", "br-zabbix", "type", "bridge"], check=True)
        one.ok("vm", "create", "web", "--memory", "32M", "--kernel", "/fake", "--hosts", "n2", "--net", "bridge=br-zabbix")
        one.ok("vm", "create", "db", "--memory", "32M", "--kernel", "/fake", "--hosts", "n1", "--net", "bridge=br-zabbix", "--no-ha")
        templates = api.import_template()
        need(api.import_template() == templates, "a second import made another template")
        host = api.add_host("cluster", templates, URL="https://127.0.0.1:7443", TOKEN=token, INTERVAL="3s", IGNORE="ha_inactive")  # no watchdogs here
        quiet = api.add_host("quiet", templates, URL="https://127.0.0.1:7443", TOKEN=token, INTERVAL="3s", IGNORE="ha_inactive, host_maintenance")
        refused = api.add_host("refused", templates, URL="https://127.0.0.1:7443", TOKEN="wrong", INTERVAL="10s", NODATA="30s")
        start_server()

        def complete():
            items = api.items(host)
            empty = [key for key, item in items.items() if item["error"] or item["lastclock"] == "0" and key not in WITHOUT_HISTORY]
            need(not empty and "drover.vm.state[web]" in items and "drover.host.online[n3]" in items, f"{[items[key] for key in empty] or list(items)}")
            return {key: item["lastvalue"] for key, item in items.items()}
        values = until("all items have values", complete, 120, step=2)
        wanted = {"drover.quorum": "1", "drover.vms.running": "2", "drover.vm.state[web]": "running",
                  "drover.host.memory.allocated[n2]": str(32 << 20)}
        need(wanted.items() <= values.items(), f"{values}")
        api.wait_for_problems(host)
        check_later_alerts_are_not_hidden(c, api, templates)

        one.ok("vm", "create", "old", "--memory", "32M", "--kernel", "/fake", "--no-start")
        until("the new VM has a state", lambda: api.items(host).get("drover.vm.state[old]", {}).get("lastvalue") == "stopped", 120, step=2)
        one.ok("vm", "delete", "old")
        until("its last state has ended", lambda: api.items(host)["drover.vm.state[old]"]["lastvalue"] == "deleted", 120, step=2)

        one.ok("node", "maintenance", "n3")
        api.wait_for_problems(host, "service is at risk: host_maintenance on n3")
        api.wait_for_problems(quiet)
        one.ok("node", "maintenance", "n3", "--off")
        api.wait_for_problems(host)

        two.kill()
        api.wait_for_problems(host, "service is affected: host_down on n2", "host n2 is offline", "VM web is unavailable")
        need("Host n2" in api.items(host)["drover.problem[host_down on n2]"]["lastvalue"], "the incident is not described")
        three.kill()
        api.wait_for_problems(host, "service is affected: quorum_lost", "host n2 is offline", "VM web is unavailable", "quorum is lost")  # not db
        api.wait_for_problems(refused, "API does not respond")
        return f"{len(values)} items"


CASES = []
SLOW_CASES = [case_zabbix_imports_the_template_and_fires_triggers]
