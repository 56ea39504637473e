# SPDX-License-Identifier: Apache-2.0
"""Debian's Ansible runs tests/agent/playbooks with the collection in deploy/ansible."""
import concurrent.futures
import contextlib
import http.server
import json
import os
import re
import shutil
import socketserver
import subprocess
import sys
import textwrap
import threading

import yaml

from cases_images import cd_image, write
from loopback import BUILD, TOP, need
from services import add_token, require, service, use_fake_vms

PLAYBOOKS = os.path.join(TOP, "tests/agent/playbooks")
COLLECTION = "ansible/collections/ansible_collections/drover/cluster"
MODULES = ("disk", "host_maintenance", "image", "network", "pool", "snapshot", "user", "vm")


class Ansible:
    def __init__(self, c, **variables):
        require("integrations-all", "ansible-playbook")
        self.work = c.work
        shutil.copytree(os.path.join(TOP, "deploy/ansible"), f"{c.work}/share/{COLLECTION}")
        self.environment = {"PATH": os.environ["PATH"], "LC_ALL": "C.UTF-8", "HOME": c.work, "WORK": c.work, "ANSIBLE_PIPELINING": "1",
                            "ANSIBLE_COLLECTIONS_PATH": f"{c.work}/share/ansible/collections", "ANSIBLE_LOG_PATH": f"{c.work}/log", **variables}

    def run(self, *command, status=0, cwd=None):
        done = subprocess.run(command, env=self.environment, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True,
                              cwd=cwd or self.work, timeout=600, check=False)
        need(done.returncode == status, f"{' '.join(command)}: status {done.returncode}: {done.stdout[-1500:]} {done.stderr[-1500:]}")
        for secret in ("-secret", self.environment.get("DROVER_TOKEN", "-secret")):
            need(secret not in done.stdout + done.stderr, f"{' '.join(command)} shows a secret")
        return done.stdout

    def tasks(self, playbook, *options, status=0, **variables):
        """The output of each task, by its name."""
        output = self.run("ansible-playbook", "-v", "--diff", f"{PLAYBOOKS}/{playbook}.yml", "-e", json.dumps(variables), *options, status=status)
        return dict(re.findall(r"^TASK \[(.*?)\] \**\n(.*?)(?=^TASK|^PLAY RECAP)", output, re.MULTILINE | re.DOTALL))

    def changes(self, names, playbook, *options, **variables):
        """Exactly these tasks report a change, each with a diff."""
        tasks = self.tasks(playbook, *options, **variables)
        changed = [name for name, output in tasks.items() if re.search(r"^changed: ", output, re.MULTILINE)]
        need(changed == names.split(), f"{playbook} {options} {variables}: {changed} changed: {[tasks[name][:400] for name in changed]}")
        need(changed == [name for name, output in tasks.items() if "\n+++ after" in output], f"a diff is missing or superfluous: {tasks}")
        return tasks


def objects(host):
    """All that the playbooks can change."""
    return {"vms": {vm["name"]: (vm["wanted"], vm["spec"]) for vm in host.ok("vm", "list")["vms"]},
            "images": sorted(image["name"] for image in host.ok("image", "list")["images"]),
            "users": {user["name"]: (user["role"], user["groups"]) for user in host.ok("user", "list")["users"] if user["name"] != "admin"},
            "draining": [node["name"] for node in host.ok("node", "list")["nodes"] if node["draining"]]}


@contextlib.contextmanager
def office(c):
    """Yields Ansible, set up for the cluster. Its first URL is of a host that is off."""
    require("integrations-all", "ansible-playbook")
    use_fake_vms(c)
    subprocess.run("ip link show br-ansible || ip link add br-ansible type bridge", shell=True, capture_output=True, check=True)
    with service(f"{c.work}/files", sys.executable, "-m", "http.server", "--bind", "127.0.0.1", "8081"):
        write(f"{c.work}/files", "cd.iso", cd_image())
        write(f"{c.work}/files", "other.iso", cd_image() + b"other")
        yield Ansible(c, DROVER_URL="https://127.0.0.9:7443,https://127.0.0.3:7443", DROVER_TOKEN=add_token(c, "admin"),
                      DROVER_CA=f"{c.hosts[0].state}/ca.pem")


def together(*stories):
    """Each concerns other objects, and Ansible takes seconds to start."""
    with concurrent.futures.ThreadPoolExecutor(len(stories)) as pool:
        failures = [future.exception() for future in [pool.submit(story) for story in stories]]
    need(not any(failures), "; ".join(repr(failure) for failure in failures if failure))


def converge(ansible, tag, names, look, **variables):
    """Check mode announces the change, and the next run makes it. Returns the diffs."""
    before = look()
    announced = ansible.changes(names, "office", "--tags", tag, "--check", **variables)
    need(look() == before, f"{names}: check mode has changed something")
    ansible.changes(names, "office", "--tags", tag, **variables)
    return announced


def add_web(host, *options):
    host.ok("vm", "create", "web", "--memory", "32M", "--kernel", "/fake", "--cmdline", "moves=100 stops=100", "--net", "bridge=br-ansible", *options)


def case_ansible_creates_only_once(c):
    """Check mode changes nothing, a second run changes nothing, and no secret is shown."""
    one = c.hosts[0]
    with office(c) as ansible:
        one.ok("vm", "create", "db", "--memory", "32M", "--kernel", "/fake", "--cmdline", "moves=100 stops=100", "--hosts", "n2,n3")
        if one.vm("db")["host"] != "n2":
            one.ok("vm", "migrate", "db", "n2")

        def story(tag, names, kind):
            def tell():
                converge(ansible, tag, names, lambda: objects(one)[kind])
                ansible.changes("", "office", "--tags", tag)
            return tell
        together(story("images", "Upload Download", "images"), story("user", "User", "users"), story("vm", "Web", "vms"),
                 story("host", "Maintenance", "draining"))
    made, web = objects(one), one.vm("web")
    need((web["state"], web["spec"]["cpu_weight"], made["draining"], one.vm("db")["host"]) == ("running", 200, ["n2"], "n3"), f"{web} {made}")
    need(made["images"] == ["local.iso", "remote.iso"] and made["users"] == {"anna": ("operator", ["helpdesk", "sales"])}, f"{made}")


def case_ansible_changes_and_removes(c):
    """A change keeps what the playbook does not name. Removal is idempotent, too."""
    one = c.hosts[0]
    with office(c) as ansible:
        add_web(one, "--start-order", "7")
        mac = one.vm("web")["spec"]["nics"][0]["mac"]
        one.ok("user", "add", "anna", "--role", "viewer")
        one.ok("image", "add", f"{c.work}/files/cd.iso", "--name", "local.iso")
        one.ok("node", "maintenance", "n2")

        def vm():
            diff = converge(ansible, "vm", "Web", lambda: objects(one)["vms"], web_memory="48M", may_restart=True)["Web"]
            need(re.search(r'^- +"memory": "32M"', diff, re.M) and re.search(r'^\+ +"memory": "48M"', diff, re.M) and "user_data" in diff, diff)
            web = one.vm("web")
            need((web["state"], web["spec"]["memory"], web["spec"]["start_order"], web["spec"]["nics"][0]["mac"]) == ("running", "48M", 7, mac), f"{web}")
            failed = ansible.tasks("office", "--tags", "vm", status=2, web_cmdline="fails", may_restart=True)["Web"]
            need("not to start" in failed.partition("FAILED!")[2] and one.vm("web")["spec"] == web["spec"], failed)
            ansible.changes("Web", "office", "--tags", "vm", presence="absent")
            ansible.changes("", "office", "--tags", "vm", presence="absent")

        def user():
            converge(ansible, "user", "User", lambda: objects(one)["users"])
            need(objects(one)["users"] == {"anna": ("operator", ["helpdesk", "sales"])}, f"{objects(one)}")
            ansible.changes("User", "office", "--tags", "user", presence="absent")
            ansible.changes("", "office", "--tags", "user", presence="absent")

        def rest():
            ansible.changes("Upload Maintenance", "office", "--tags", "images,host", presence="absent")
            ansible.changes("", "office", "--tags", "images,host", presence="absent")
        together(vm, user, rest)
    need(not any(objects(one).values()), f"{objects(one)} is left")


def case_ansible_manages_a_pool(c):
    one = c.hosts[0]
    ceph = {"monitors": ["127.0.0.9"], "pool": "vms", "key": "AQAAAAAAAAAAABAAAAAAAAAAAAAAAAAAAAAAAA=="}

    def pools():
        return {pool["name"]: pool["default"] for pool in one.ok("pool", "list")["pools"]}
    with office(c) as ansible:
        failed = ansible.tasks("office", "--tags", "pool", status=2, pool_ceph=ceph)["Pool"]
        need("cannot add pool" in failed and ceph["key"] not in failed and pools() == {"main": True}, failed)
        converge(ansible, "pool", "Pool", pools, pool_default=True)
        ansible.changes("", "office", "--tags", "pool", pool_default=True)
        ansible.tasks("office", "--tags", "pool", status=2, pool_ceph=ceph)
        need(pools() == {"main": False, "hdd": True}, f"{pools()}")
        one.ok("pool", "set", "main", "--default")
        ansible.changes("Pool", "office", "--tags", "pool", presence="absent")
        need(pools() == {"main": True}, f"{pools()}")


def case_ansible_manages_a_network(c):
    one = c.hosts[0]

    def vlans():
        return [network["vlan"] for network in one.ok("network", "list")["networks"]]
    with office(c) as ansible:
        converge(ansible, "network", "Network", vlans)
        ansible.changes("", "office", "--tags", "network")
        ansible.changes("Network", "office", "--tags", "network", office_vlan=30)
        need(vlans() == [30], f"{vlans()}")
        ansible.changes("Network", "office", "--tags", "network", presence="absent")
        need(not vlans(), f"{vlans()}")


def check_inventory(ansible):
    source = write(ansible.work, "office.drover.yml", b"plugin: drover.cluster.inventory\ninclude_hosts: true\n"
                   b"groups: {small: drover_spec.memory == '32M'}\ntoken: \"{{ lookup('env', 'DROVER_TOKEN') }}\"\n")
    listed = json.loads(ansible.run("ansible-inventory", "-i", source, "--list"))
    wanted = {"drover_vms": ["n1.vm", "web"], "drover_hosts": ["n1", "n2", "n3"], "drover_tag_shop_eu": ["web"], "drover_on_n3": ["web"],
              "drover_state_stopped": ["n1.vm"], "small": ["n1.vm", "web"]}
    need({group: sorted(listed.get(group, {}).get("hosts", [])) for group in wanted} == wanted, f"{listed}")
    shown = ansible.run("ansible", "-i", source, "web,n2", "-m", "debug", "-a", "msg='{{ ansible_host }} {{ drover_spec.description | default() }}'")
    need('"10.0.0.57 {{ 6 * 7 }}"' in shown and '"127.0.0.2 "' in shown, f"a note was evaluated, or an address is missing: {shown}")


def case_ansible_refuses_mistakes_and_lists_vms(c):
    """Each mistake gets one line, and changes nothing. The inventory takes a VM's notes as text. A VM is stopped for a change, and started."""
    one = c.hosts[0]
    with office(c) as ansible:
        add_web(one, "--hosts", "n3", "--tags", "shop-eu", "--description", "{{ 6 * 7 }}")
        one.ok("vm", "create", "n1", "--memory", "32M", "--kernel", "/fake", "--no-start")
        one.ok("image", "add", f"{c.work}/files/cd.iso", "--name", "local.iso")
        before = objects(one)

        def refused(tag, count):
            refusals = ansible.tasks("refusals", "--tags", tag)
            need(len(refusals) == count, f"{refusals}")
            for words, output in refusals.items():
                message = json.loads(output.partition("FAILED! => ")[2].splitlines()[0] if "FAILED!" in output else "{}").get("msg", "")
                need(words.lower() in message.lower() and "\n" not in message, f"{words}: {output}")
        together(lambda: refused("vms", 5), lambda: refused("storage", 4), lambda: refused("users", 5), lambda: check_inventory(ansible))
        need(objects(one) == before, "a mistake has changed something")

        del ansible.environment["DROVER_URL"]
        ansible.environment["DROVER_SOCKET"] = one.socket
        for state, shown in (("stopped", "stopped"), ("started", "running")):
            ansible.changes("Web", "office", "--tags", "vm", web_state=state, web_memory="64M")
            need((one.vm("web")["state"], one.vm("web")["spec"]["memory"]) == (shown, "64M"), f"{one.vm('web')}")
        need(one.ok("task", "list", "--kind", "shutdown")["tasks"][0]["title"] == "Shut down and change web", "the module has sequenced the change")


class Storage(http.server.BaseHTTPRequestHandler):
    """Stands in for the API's disks and snapshots, because a loopback cluster has no DRBD. New objects are ready at the second look."""
    found, writes = {}, []

    def answer(self):
        path = self.path.removeprefix("/api/v1")
        body = json.loads(self.rfile.read(int(self.headers.get("Content-Length", "0"))) or "{}")
        owner, _, verb = path.rpartition("/")
        if self.command != "GET":
            self.writes.append((self.command, path, body))
        if self.command == "POST" and verb in ("disks", "snapshots"):
            new = {"state": "making", "size": "1536M", "copies_wanted": body.get("copies")} if verb == "disks" else {"state": "taking"}
            answer = self.found[f"{path}/{body['name']}"] = {"name": body["name"], "reason": "", **new}
        elif verb == "storage":
            answer = self.found[f"/pools/{body['pool']}"]["hosts"][0]
            answer["devices"] += body["devices"].split(",")
        elif verb == "move-pool":
            self.found[owner]["pool"] = body["pool"]
            answer = self.found["/tasks/disk_move-1"] = {"id": "disk_move-1", "state": "running"}
        elif self.command == "POST":
            answer = self.found[owner]
            answer.update(body if verb in ("grow", "set") else {"copies_wanted": body["copies"]})
        else:
            answer = {"vms": []} if path.startswith("/vms?") else self.found.pop(path, None) if self.command == "DELETE" else self.found.get(path)
        data = json.dumps(answer or {"error": {"code": "not_found", "message": "no such object"}}).encode()
        if self.command == "GET" and answer and "state" in answer:
            answer["state"] = {"making": "ready", "taking": "taken", "running": "completed"}.get(answer["state"], answer["state"])
        self.send_response(200 if answer else 404)
        self.send_header("Content-Length", str(len(data)))
        self.end_headers()
        self.wfile.write(data)

    do_GET = do_POST = do_DELETE = answer

    def log_message(self, *_):
        pass


def case_ansible_manages_disks_and_snapshots(c):
    """The modules send each change once, and wait until it is complete."""
    ansible = Ansible(c, DROVER_SOCKET=f"{c.work}/storage.sock")
    with socketserver.UnixStreamServer(f"{c.work}/storage.sock", Storage) as server, contextlib.ExitStack() as stack:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        stack.callback(server.shutdown)
        ansible.changes("Disk Snapshot", "storage", "--check")
        need(not Storage.writes, f"check mode has sent {Storage.writes}")
        tasks = ansible.changes("Disk Snapshot", "storage")
        need('"state": "ready"' in tasks["Disk"] and '"state": "taken"' in tasks["Snapshot"], f"{tasks}")
        ansible.changes("", "storage", size="1536 mb")
        need("cannot shrink" in ansible.tasks("storage", status=2, size="1G", replicas=1)["Disk"], "a disk may shrink")
        ansible.changes("Disk", "storage", size="2G", replicas=1)
        for changed in ("Disk", ""):
            ansible.changes(changed, "storage", size="2G", replicas=1, cache="writeback", pool="hdd", decrypt=True)
        ansible.tasks("storage", presence="absent")
        ansible.changes("", "storage", presence="absent")
        Storage.found["/pools/hdd"] = {"kind": "replicated", "default": False, "hosts": [{"node": "n1", "devices": ["/dev/sdb"]}]}
        Storage.found["/pools/nas"] = {"kind": "nfs", "default": False, "nfs": {"server": "[::1]", "path": "/vms", "options": "vers=3,nconnect=4"}}
        for changed in ("Devices", ""):
            ansible.changes(changed, "pools")
    need(Storage.writes == [("POST", "/disks", {"name": "data", "size": "1.5G", "copies": 2}), ("POST", "/disks/data/snapshots", {"name": "before"}),
                            ("POST", "/disks/data/grow", {"size": "2G"}), ("POST", "/disks/data/copies", {"copies": 1}),
                            ("POST", "/disks/data/move-pool", {"pool": "hdd", "copies": 1, "decrypt": True}),
                            ("POST", "/disks/data/set", {"cache": "writeback"}),
                            ("DELETE", "/disks/data/snapshots/before", {}), ("DELETE", "/disks/data", {}),
                            ("POST", "/nodes/n1/storage", {"pool": "hdd", "devices": "/dev/sdc"})], f"{Storage.writes}")


def integer_fields(schema):
    for name, field in schema["properties"].items():
        yield from integer_fields(field["items"]) if "items" in field else [name] if field.get("type") == "integer" else []


def case_ansible_lint_accepts_the_collection(c):
    """With each module's examples as a playbook. `make install` installs all files, and the documented options are those that the module takes."""
    require("integrations-all", "ansible-lint")
    ansible = Ansible(c)
    subprocess.run(["make", "-s", "-C", BUILD, "install-ansible", f"DESTDIR={c.work}", "datadir=/installed"], check=True, timeout=300)
    ansible.run("diff", "-r", "-x", "__pycache__", f"share/{COLLECTION}", f"installed/{COLLECTION}")
    source = shutil.copytree(os.path.join(TOP, "deploy/ansible"), f"{c.work}/source")
    os.makedirs(f"{source}/playbooks")
    documentation = json.loads(ansible.run("ansible-doc", "--json", *(f"drover.cluster.{name}" for name in MODULES)))
    for name in MODULES:
        module = documentation[f"drover.cluster.{name}"]
        with open(f"{source}/plugins/modules/{name}.py", encoding="utf-8") as file:
            taken = re.findall(r'^ {8}"(\w+)": ', file.read().partition("def main")[2], re.MULTILINE)
        need(set(module["doc"]["options"]) == {*taken, "url", "token", "ca_path", "socket", "timeout"}, f"{name} takes {taken}")
        examples = textwrap.indent(module["examples"].strip() + "\n", "    ")
        write(f"{source}/playbooks", f"{name}.yml", f"---\n- name: Example\n  hosts: localhost\n  tasks:\n{examples}".encode())
    ansible.run("ansible-lint", "--offline", "--strict", "--profile", "production", cwd=source)

    with open(os.path.join(TOP, "docs/openapi.yaml"), encoding="utf-8") as api, open(f"{source}/plugins/modules/vm.py", encoding="utf-8") as file:
        wanted = set(integer_fields(yaml.safe_load(api)["components"]["schemas"]["VmSpec"]))
        listed = set(re.findall(r"\w+", file.read().partition("NUMBERS = {")[2].partition("}")[0]))
    need(listed == wanted, f"NUMBERS of the module vm differs from VmSpec in {listed ^ wanted}")


CASES = []
SLOW_CASES = [case_ansible_manages_a_pool, case_ansible_manages_a_network, case_ansible_creates_only_once, case_ansible_changes_and_removes, case_ansible_refuses_mistakes_and_lists_vms,
              case_ansible_manages_disks_and_snapshots, case_ansible_lint_accepts_the_collection]
