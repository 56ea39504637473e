# SPDX-License-Identifier: Apache-2.0
"""What `drover` says of things that it waits for, at an API that gives prepared answers."""
import base64
import hashlib
import http.server
import json
import os
import socket
import socketserver
import ssl
import subprocess
import threading

from loopback import BUILD, need, until


class Api(socketserver.ThreadingUnixStreamServer):
    """`answers`: by method and path, without the query; bytes are what a WebSocket says before it closes, and a bytearray gets what it is
    told."""
    daemon_threads = True

    def __init__(self, path, answers):
        self.answers = answers
        super().__init__(path, Handler)
        threading.Thread(target=self.serve_forever, daemon=True).start()


class Handler(http.server.BaseHTTPRequestHandler):
    def answer(self):
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        path = self.path.removeprefix("/api/v1").split("?")[0]
        said = self.server.answers[f"{self.command} {path}"]
        if isinstance(said, (bytes, bytearray)):
            self.open_socket(said if isinstance(said, bytes) else None)
            while isinstance(said, bytearray) and (told := self.frame()) is not None:
                said += told
            return
        body = json.dumps(said() if callable(said) else said).encode()
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def open_socket(self, said):
        key = self.headers["Sec-WebSocket-Key"] + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11"
        head = ["HTTP/1.1 101 Switching Protocols", "Upgrade: websocket", "Connection: Upgrade",
                "Sec-WebSocket-Protocol: " + self.headers["Sec-WebSocket-Protocol"],
                "Sec-WebSocket-Accept: " + base64.b64encode(hashlib.sha1(key.encode()).digest()).decode()]
        self.wfile.write("\r\n".join([*head, "", ""]).encode())
        if said is not None:
            self.wfile.write(bytes([0x82, len(said)]) + said + b"\x88\x00")

    def frame(self):
        """What the client says next; None: nothing more."""
        head = self.rfile.read(2)
        if len(head) < 2 or head[0] & 0xf == 8:
            return None
        size = head[1] & 0x7f
        if size >= 126:
            size = int.from_bytes(self.rfile.read(2 if size == 126 else 8), "big")
        mask = self.rfile.read(4) * (size // 4 + 1)
        return bytes(a ^ b for a, b in zip(self.rfile.read(size), mask))

    do_GET = do_POST = answer

    def address_string(self):
        return "a unix socket"

    def log_message(self, *_):
        pass


def vm(host, epoch, index, migration=None):
    return {"name": "web", "state": "running", "wanted": "running", "host": host, "epoch": epoch, "applied_index": index,
            "spec": {"memory": "1G", "cpus": 1}, "migration": migration, "postcopy": None, "last_migration": None}


def migrated(c, name, *ends, now):
    """`vm migrate` of epoch 4, after which `ends` are among the events, and the VM is as in `now`."""
    path = os.path.join(c.work, f"{name}.sock")
    events = [{"index": 10 + n, "unix_ms": 1, "kind": f"migration.{kind}", "epoch": epoch, "text": f"{kind} {epoch}"}
              for n, (kind, epoch) in enumerate(ends)]
    api = Api(path, {
        "POST /vms/web/migrate": vm("n1", 3, 9, {"source": "n1", "target": "n2", "epoch": 4, "phase": "preparing"}),
        "GET /vms/web": now,
        "GET /events": {"events": events, "last_index": 20}})
    try:
        return subprocess.run([os.path.join(BUILD, "drover"), "--socket", path, "vm", "migrate", "web"],
                              capture_output=True, text=True, timeout=60, stdin=subprocess.DEVNULL)
    finally:
        api.shutdown()
        api.server_close()


def case_migrated_and_back(c):
    """A VM that has moved on since, or back, was migrated all the same; one that stayed was not, whatever came after."""
    done = migrated(c, "back", ("done", 4), ("done", 5), now=vm("n1", 5, 20))
    need(done.returncode == 0 and "migrated from n1 to n2" in done.stdout and "has since migrated to n1" in done.stdout,
         f"there and back: {done}")
    done = migrated(c, "next", ("done", 4), now=vm("n2", 4, 20, {"source": "n2", "target": "n3", "epoch": 5}))
    need(done.returncode == 0 and "migrated from n1 to n2" in done.stdout, f"the next migration has begun: {done}")
    done = migrated(c, "later", ("aborted", 4), ("done", 5), now=vm("n2", 5, 20))
    need(done.returncode == 1 and "aborted 4" in done.stderr, f"only the one after it succeeded: {done}")


def case_migration_result(c: object) -> None:
    """`vm migrate` waits briefly for the final frame counts, and does not show unknown figures as 0."""
    def result(name: str, *figures: dict[str, object]) -> str:
        answers = iter(figures)
        done = migrated(c, name, ("done", 4), now=lambda: vm("n2", 4, 20) | {"last_migration": next(answers, figures[-1])})
        need(done.returncode == 0, f"{name}: {done}")
        return str(done.stdout)

    early = {"streams": 2, "average_bytes_per_second": 1 << 30, "max_downtime_ms": 300, "max_throttle_percent": 30,
             "throttled_ms": 450, "encryption": {"source": "vmm", "target": "vmm"},
             "frames": {"forwarded": 1, "dropped": 0, "ongoing": True}}
    shown = result("final", early, early, early | {"frames": {"forwarded": 9, "dropped": 2, "ongoing": False}})
    for text in ("G/s over 2 streams", "300 ms, throttled by up to 30 % for 450 ms", "9 forwarded, 2 dropped\n", "TLS 1.3 (source vmm"):
        need(text in shown, f"{text!r} is missing: {shown}")
    need("1 forwarded, 0 dropped so far" in result("endless", early), "provisional counts look final")
    shown = result("older", {"streams": None, "max_throttle_percent": None, "frames": None,
                             "encryption": {"source": "unknown", "target": "unknown"}})
    need("encryption: TLS 1.3\n" in shown, f"it looks unencrypted: {shown}")
    need("throttled" not in shown and "frames" not in shown, f"unknown figures are shown: {shown}")


def expired_host(folder):
    """A CA, and a host's certificate by it that ended yesterday: so it looks where the clock is a day ahead."""
    key = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes"]
    for command in (["req", "-x509", *key, "-keyout", "ca.key", "-out", "ca.pem", "-subj", "/CN=ca"],
                    ["req", *key, "-keyout", "host.key", "-out", "host.csr", "-subj", "/CN=host"],
                    ["x509", "-req", "-in", "host.csr", "-CA", "ca.pem", "-CAkey", "ca.key", "-CAcreateserial", "-days", "-1",
                     "-out", "host.pem"]):
        subprocess.run(["openssl", *command], cwd=folder, check=True, capture_output=True)


def case_console_and_clocks(c):
    """A host's command line reaches another host's console whatever the clocks say; what fails there is told with its name."""
    folder = os.path.join(c.work, "expired")
    os.mkdir(folder)
    expired_host(folder)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(os.path.join(folder, "host.pem"), os.path.join(folder, "host.key"))
    listener = socket.create_server(("127.0.0.1", 0))
    address = f"127.0.0.1:{listener.getsockname()[1]}"
    asked = []

    def serve():
        with context.wrap_socket(listener.accept()[0], server_side=True) as stream:
            asked.append(stream.recv(4096))
            stream.sendall(b"HTTP/1.1 404 Not Found\r\nContent-Length: 0\r\n\r\n")

    threading.Thread(target=serve, daemon=True).start()
    path = os.path.join(c.work, "console.sock")
    api = Api(path, {"GET /vms/web": vm("n2", 3, 9), "GET /cluster": {"formed": True, "node": "n1"},
                     "GET /nodes/n2": {"name": "n2", "api_address": address}})
    try:
        done = subprocess.run(
            [os.path.join(BUILD, "drover"), "--socket", path, "--ca", f"{folder}/ca.pem", "--cert", f"{folder}/host.pem",
             "--key", f"{folder}/host.key", "vm", "console", "web"],
            capture_output=True, text=True, timeout=60, stdin=subprocess.DEVNULL)
    finally:
        api.shutdown()
        api.server_close()
        listener.close()
    need(asked and b"/vms/web/console" in asked[0], f"the certificate was refused: {done}")
    need(done.returncode == 1 and address in done.stderr, f"it does not say where it failed: {done}")


def case_console_closes_as_input_ends(c):
    """Without input, `vm console` shows what a console says that closes at once, and why it ended."""
    path = os.path.join(c.work, "closes.sock")
    api = Api(path, {"GET /vms/web": vm("n1", 3, 9), "GET /cluster": {"formed": True, "node": "n1"}, "GET /vms/web/console": b"login:"})
    try:
        for _ in range(5):
            done = subprocess.run([os.path.join(BUILD, "drover"), "--socket", path, "vm", "console", "web"],
                                  capture_output=True, text=True, timeout=60, stdin=subprocess.DEVNULL)
            need(done.returncode == 1 and done.stdout == "login:" and "the console was closed" in done.stderr, f"it ended otherwise: {done}")
    finally:
        api.shutdown()
        api.server_close()


def case_console_takes_all_of_a_pipe(c):
    """What `vm console` is given from a pipe arrives whole, though the pipe's other end closes at once; then it ends."""
    path, typed = os.path.join(c.work, "takes.sock"), bytearray()
    api = Api(path, {"GET /vms/web": vm("n1", 3, 9), "GET /cluster": {"formed": True, "node": "n1"}, "GET /vms/web/console": typed})
    lines = b"".join(b"line %d\n" % number for number in range(20000))
    try:
        done = subprocess.run([os.path.join(BUILD, "drover"), "--socket", path, "vm", "console", "web"], capture_output=True, timeout=60, input=lines)
        need(done.returncode == 0, f"it fails: {done}")
        until("all of it has arrived", lambda: bytes(typed) == lines)
    finally:
        api.shutdown()
        api.server_close()


CASES = [case_migrated_and_back, case_migration_result,
         case_console_and_clocks, case_console_closes_as_input_ends, case_console_takes_all_of_a_pipe]
