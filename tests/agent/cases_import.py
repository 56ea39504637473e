# SPDX-License-Identifier: Apache-2.0
"""VMs from other products, as far as hosts without storage can bring them: what a source says gets to who asks, with one clear line if it
is none."""
import contextlib
import functools
import gzip
import hashlib
import http.client
import http.server
import json
import os
import re
import shutil
import socket
import socketserver
import subprocess
import sys
import threading

from cases_images import Quiet, write
from loopback import Skipped, need, until

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "../unit/importer"))
sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "../lab"))
from lab.containers.vzdump import invent_vzdump  # noqa: E402
from reader_fixture import content, description, drive, item, stream_vmdk, tar, zipped  # noqa: E402


def case_import_from_nowhere(c):
    """A source that is none, a login that is missing, a VM that is not imported."""
    one, two = c.hosts[:2]
    two.refused("import", "list", "/nonexistent", says="/nonexistent")
    two.refused("import", "list", "esxi://127.0.0.1:1", says="--login FILE")
    two.refused("import", "list", "hyperv://127.0.0.1", says="is not a valid source")
    two.refused("import", "start", "/nonexistent", says="a source and its VMs")
    two.refused("import", "start", "/nonexistent", "web", "--limit", "400", says="a rate with a unit")
    need("no VM is ready" in one.drover("import", "undo", "--all").stdout, "it says nothing")
    for word in ("finish", "undo", "keep", "cancel"):
        one.refused("import", word, "web", says="no such VM")
    one.refused("import", "finish", "web", "--at", "yesterday", says="--at")
    need(one.ok("import", "status") == {"imports": [], "at_once": 2}, "something is imported")
    need(two.ok("cluster", "set", "import-copies", "4")["import_copies"] == 4, "it is not set")
    two.refused("cluster", "set", "import-copies", "17", says="16")


def case_import_without_room(c):
    """What a folder has is told with its problems; without a host that can keep disks nothing is begun."""
    if shutil.which("qemu-img") is None:
        raise Skipped("qemu-img is missing")
    one = c.hosts[0]
    folder = os.path.join(c.work, "exported")
    os.makedirs(folder)
    subprocess.run(["qemu-img", "create", "-q", "-f", "vmdk", os.path.join(folder, "old.vmdk"), "1G"], check=True)
    machines = one.ok("import", "list", folder)["machines"]
    need([(machine["name"], machine["disks"][0]["size_bytes"]) for machine in machines] == [("old", 1 << 30)], f"{machines}")
    said = one.drover("import", "list", folder).stdout
    need("COPY TIME" in said and "old: The VM's configuration has no memory size." in said, said)
    with open(os.path.join(folder, "101.conf"), "w", encoding="utf-8") as file:
        file.write("name: Mail.Example\nscsi0: local:vm-101-disk-0,size=4M\nsata0: local:vm-101-disk-1,size=1M,backup=0\n"
                   "net0: virtio=BC:24:11:00:00:01,bridge=vmbr0,tag=20,mtu=1400,queues=4\n")
    with open(os.path.join(folder, "vm-101-disk-1.raw"), "wb") as file:
        file.truncate(1 << 20)
    with open(os.path.join(folder, "vm-101-disk-0.raw"), "wb") as file:
        file.write(os.urandom(4 << 20))
    said = one.drover("import", "list", os.path.relpath(folder), "--limit", "1K").stdout
    need(re.search(r"Mail.Example .* bios +auto,sata .* 1 h \d\d min\n", said) and "2 of 2 can be imported" in said and "(your limit)" in said, said)
    one.refused("import", "start", folder, "new", says="the source has no VM 'new'")
    if any(host["problem"] == "" for host in one.ok("storage", "list")["storage"]):
        return "they can keep disks here"
    one.refused("import", "start", folder, "old", says="disk 'old' (1 GiB)")
    one.refused("import", "start", folder, "mail-example", says="disk 'mail-example' (5 MiB)")  # both disks; with its options, it gets so far
    need(one.ok("import", "status")["imports"] == [] and one.ok("vm", "list")["vms"] == [], "something is left of it")
    return None


def case_a_guest_that_has_drivers_gets_virtio(c):
    """All disks and cards change at once, and the cards keep their addresses."""
    one = c.hosts[0]
    disk = os.path.join(c.work, "old.raw")
    with open(disk, "wb") as file:
        file.truncate(1 << 20)
    before = one.ok("vm", "create", "old", "--memory", "32M", "--kernel", "/fake", "--disk", f"{disk},format=raw,bus=sata", "--net", "model=e1000e", "--no-start")
    after = one.ok("vm", "set", "old", "--virtio")["spec"]
    need(before["spec"]["disks"][0]["bus"] == "sata" and after["disks"][0]["bus"] in ("", "virtio"), f"{after}")
    need(after["nics"][0]["model"] in ("", "virtio") and after["nics"][0]["mac"] == before["spec"]["nics"][0]["mac"], f"{after}")
    one.ok("vm", "delete", "old")


def call(host, method, path, body=b""):
    link = http.client.HTTPConnection("localhost", timeout=60)
    link.sock = socket.socket(socket.AF_UNIX)
    with contextlib.closing(link):
        link.sock.connect(host.socket)
        link.request(method, "/api/v1" + path, body if isinstance(body, bytes) else json.dumps(body))
        answer = link.getresponse()
        return answer.status, json.load(answer)


class DiskStandIn(http.server.BaseHTTPRequestHandler):
    """Stands before a host that can keep no disks. The host's reader writes into an upload in place of each disk, which becomes an image of the
    disk's name. All else goes to the host."""

    def log_message(self, *_):
        pass

    def decide(self, path, body):
        server, asked = self.server, f"{self.command} {path.partition('?')[0]}"
        name = path.split("/")[2] if path.startswith("/disks/") else ""
        if asked == "POST /readers" and server.old:
            return 404, {"error": {"code": "not_found", "message": "no such path: docs/api-fields.md lists all"}}
        if asked.startswith("PUT /readers/"):
            return call(server.host, "PUT", path.replace("node=n2&task=", "upload="), b'{"write":"all"}' if body == b'{"write":"sparse"}' else body)
        if asked in ("POST /disks", "POST /vms"):
            server.made[path[1:], json.loads(body)["name"]] = json.loads(body)
        elif asked == f"POST /disks/{name}/receive":
            server.receiving = name
            return 202, {"id": call(server.host, "POST", "/uploads")[1]["id"], "node": "n2"}
        elif asked == "POST /nodes/n2/receive":
            return call(server.host, "POST", f"/uploads/{json.loads(body)['id']}/image", {"name": server.receiving})
        elif asked == f"DELETE /disks/{name}":
            del server.made["disks", name]
        elif asked not in ("GET /nodes/n2/receive", "GET /storage/room") and ("disks", name) not in server.made:
            return call(server.host, self.command, path, body)
        return 200, {"state": "ready"}

    def do_GET(self):
        status, answer = self.decide(self.path.removeprefix("/api/v1"), self.rfile.read(int(self.headers.get("Content-Length", 0))))
        self.send_response(status)
        self.end_headers()
        self.wfile.write(json.dumps(answer).encode())

    do_POST = do_PUT = do_DELETE = do_GET


def case_vm_import_by_the_hosts_reader(c):
    """From a file, a directory, a pipe and a URL, with each byte of the disks."""
    host, disks = c.hosts[0], [content(1), content(2)]
    items = drive(0) + drive(1) + item(17, Parent=3, AddressOnParent=2, VirtualQuantity=1 << 30) + item(10, Address="00:50:56:AA:BB:01")
    text = description("disks/a.vmdk", "my%20b.img", items=items, system='<OperatingSystemSection vmw:osType="windows9_64Guest"/>')
    files = {"a.ovf": text.encode("utf-16"), "my b.img": disks[1], "disks/a.vmdk": stream_vmdk(disks[0])}
    os.makedirs(os.path.join(c.work, "disks"))
    for name, data in (files | {"a.ova": tar(files), "a.zip": zipped(files), "cut.ova": gzip.compress(tar(files))[:-3000], "b.img.gz": gzip.compress(disks[1])}).items():
        write(c.work, name, data)
    with socketserver.UnixStreamServer(os.path.join(c.work, "stand-in"), DiskStandIn) as server, \
            http.server.HTTPServer(("127.0.0.1", 0), functools.partial(Quiet, directory=c.work)) as web:
        server.host, server.made, server.old = host, {}, False
        for each in (server, web):
            threading.Thread(target=each.serve_forever, args=(0.05,), daemon=True).start()

        def run(name, source, data=b"", options=()):
            return subprocess.run([os.path.join(host.build, "drover"), "--socket", server.server_address, "vm", "import", name, source, "--no-start", "--cpus", "3", "--json", *options],
                                  input=data, capture_output=True, timeout=120, cwd=c.work, check=False)

        for name, *source in (("file", "a.ova"), ("directory", "a.ovf"), ("pipe", "-", gzip.compress(tar(files))), ("url", f"http://127.0.0.1:{web.server_port}/a.zip")):
            done = run(name, *source)
            need(done.returncode == 0, f"{done}")
            need(server.made["vms", name] == {"name": name, "start": False, "cpus": 3, "memory": "512M", "firmware": "bios", "clock": "local", "hyperv": True, "nics": [{"mac": "00:50:56:aa:bb:01"}],
                                              "disks": [{"disk": name + end, "bus": "sata"} for end in ("", "-2", "-3")]}, f"{server.made}")
            need([server.made["disks", name + end]["size"] for end in ("", "-2", "-3")] == ["2M", "2M", "1024M"], f"{server.made}")
            need([host.ok("image", "show", name + end)["sha256"] for end in ("", "-2")] == [hashlib.sha256(disk).hexdigest() for disk in disks], f"{name} has other data")
        done = run("cut", "-", gzip.compress(tar(files))[:-3000])
        need(done.returncode == 1 and b"is truncated" in done.stderr and not any(name.startswith("cut") for _, name in server.made), f"{done}")
        host.ok("vm", "create", "first", "--memory", "32M", "--kernel", "/fake", "--net", "mac=00:50:56:aa:bb:01", "--no-start")
        for source, options in (("a.ova", ()), ("b.img.gz", ("--net", "mac=00:50:56:aa:bb:01"))):
            done = run("twin", source, options=options)
            need(done.returncode == 1 and b"belongs to VM 'first'" in done.stderr and ("disks", "twin") not in server.made, f"a MAC in use is not refused before the copy: {done}")
        done = run("twin", "a.ova", options=("--net", "default"))
        need(done.returncode == 0 and b"--firmware uefi" not in done.stderr and "mac" not in server.made["vms", "twin"]["nics"][0], f"{done}")
        for name, options in (("guessed", ()), ("chosen", ("--firmware", "bios"))):
            done = run(name, "disks/a.vmdk", options=options)
            need(done.returncode == 0 and (b"--firmware uefi" in done.stderr) == (name == "guessed"), f"{done}")
        server.old = True
        done = run("old", "a.ova")
        need(done.returncode == 1 and done.stderr.count(b"\n") == 1 and b"update the host" in done.stderr, f"{done}")
        for each in (server, web):
            each.shutdown()
    need(host.ok("image", "add", os.path.join(c.work, "b.img.gz"))["sha256"] == hashlib.sha256(disks[1]).hexdigest(), "a compressed image has other data")
    until("the readers have ended", lambda: subprocess.run(["pgrep", "-P", str(host.process.pid), "drover-import"], capture_output=True, check=False).returncode == 1)


class ContainerStandIn(DiskStandIn):
    """Stands before a host that can keep no disks: it records the containers, and reports their disks as filled."""

    def decide(self, path, body):
        made, name = self.server.made, path.rpartition("/")[2]
        if (self.command, path) == ("POST", "/vms"):
            name = json.loads(body)["name"]
            made[name] = json.loads(body)
        elif path.startswith("/disks/"):
            return 200, {"task": {"error": "it is too small"} if name == "small" else None}
        elif self.command != "GET" or not path.startswith("/vms/") or name not in made:
            return call(self.server.host, self.command, path, body)
        return 200, {"name": name, "wanted": "stopped", "spec": {"disks": [{"disk": name}]}}


def case_containers_are_imported_once(c):
    """An invented vzdump archive becomes a temporary image and a stopped container, with the user's changes."""
    host, dump = c.hosts[0], os.path.join(c.work, "dump")
    os.makedirs(os.path.join(dump, "root/bin"))
    archive = invent_vzdump(dump, os.path.join(dump, "root"), "hostname: dns\ncores: 2\nfeatures: nesting=1\nrootfs: a:b,size=2G\nmp0: a:c,mp=/srv,size=1G,backup=1\n"
                            "net0: name=eth0,hwaddr=BC:24:11:00:00:07,ip=10.0.0.7/24\n", suffix=".tar.gz")
    need("dns: The setting 'features: nesting=1' is not imported" in host.drover("import", "list", dump).stdout, "the list lacks the container")
    machine = host.ok("import", "list", dump)["machines"][0]
    status, answer = call(host, "POST", "/imports", {"from": dump, "id": machine["id"], "node": host.name, "spec": machine["spec"], "disks": []})
    need(status == 400 and "drover import start" in answer["error"]["message"], f"{answer}")
    with socketserver.UnixStreamServer(os.path.join(c.work, "container-stand-in"), ContainerStandIn) as server:
        server.host, server.made = host, {}
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()

        def run(*words, status=0, says=""):
            done = subprocess.run([os.path.join(host.build, "drover"), "--socket", server.server_address, *words], capture_output=True, text=True, timeout=120, check=False)
            need(done.returncode == status and says in done.stderr, f"{done}")

        run("import", "start", dump, "dns", says="nesting=1")
        image = host.ok("image", "show", server.made["dns"]["disks"][0].pop("image"))
        need(server.made["dns"] == machine["spec"] | {"start": False}, f"{server.made}")
        with open(archive, "rb") as file:
            need(image["passing"] and image["sha256"] == hashlib.sha256(file.read()).hexdigest(), f"{image}")
        run("import", "start", archive, "dns", status=1, says="already exists")
        run("import", "start", dump, "dns", "--name", "small", status=1, says="drover vm delete small --disks")
        run("vm", "import", "big", archive, "--no-start", "--json", "--cpus", "3", "--disk", "9G,mount=/srv", "--disk", "8G")
        big = server.made["big"]
        need(big["cpus"] == 3 and [(disk["size"], disk.get("mount")) for disk in big["disks"]] == [("8G", None), ("9G", "/srv")], f"{big}")
        host.ok("vm", "create", "holder", "--memory", "32M", "--kernel", "/fake", "--net", "mac=bc:24:11:00:00:07", "--no-start")
        run("import", "start", dump, "dns", "--name", "twin", status=1, says="belongs to VM 'holder'")
        server.shutdown()


def case_a_reader_survives_lost_answers(c):
    """A step may be repeated, and so may a piece that was refused. Pieces go to the disk's own host. droverd stops with a reader open."""
    host, disk = c.hosts[0], content(1)
    data, path = stream_vmdk(disk), f"/readers/{call(host, 'POST', '/readers')[1]['id']}?step="
    order = {"name": "a.vmdk", "bytes": len(data), "seekable": True, "purpose": "disks"}
    upload, step = call(host, "POST", "/uploads")[1]["id"], 0
    status, message = call(host, "PUT", f"{path}0", order)
    need(call(host, "PUT", f"{path}0", order) == (status, message) and call(host, "PUT", f"{path}5")[0] == 409, f"{message}")
    refusals = []
    while message["step"] != "done":
        step += 1
        body = data[message["offset"]:message["offset"] + message["bytes"]] if message["step"] == "read" else {"machine": 0, "write": "all"}
        for target in ("", f"&node={c.hosts[1].name}&task=99", f"&upload={upload}"):
            status, message = call(host, "PUT", f"{path}{step}{target}", body)
            if status == 200:
                break
            refusals.append(message["error"]["message"])
        need(status == 200 and message["step"] != "failed", f"{message}")
    need("specify upload" in refusals[0] and "this disk is not expecting an upload" in refusals[1], f"{refusals}")
    status, message = call(host, "POST", f"/uploads/{upload}/image", {"name": "a.raw", "sha256": hashlib.sha256(disk).hexdigest()})
    need(status == 201, f"it has other data: {message}")
    host.stop()
    host.start()
    c.whole()
    need(call(host, "PUT", f"{path}{step}")[0] == 404, "a reader outlives droverd")


CASES = [case_containers_are_imported_once, case_vm_import_by_the_hosts_reader, case_a_reader_survives_lost_answers, case_import_from_nowhere, case_import_without_room, case_a_guest_that_has_drivers_gets_virtio]
