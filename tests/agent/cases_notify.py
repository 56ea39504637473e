# SPDX-License-Identifier: Apache-2.0
"""Mail and webhooks, to real servers on the loopback."""
import base64
import http.server
import json
import os
import socket
import socketserver
import ssl
import subprocess
import threading

from cases_users import ask
from loopback import need, until


class Mail(socketserver.StreamRequestHandler):
    """As much of SMTP (RFC 5321) as a client needs."""
    mails = []
    gone = None  # whom it does not know any more
    context = None  # of STARTTLS

    def handle(self):
        named = False  # as Postfix wants it with reject_non_fqdn_helo_hostname
        self.wfile.write(b"220 here\r\n")
        to, body, inside = [], [], False
        while line := self.rfile.readline():
            word = line[:4].upper()
            if inside and line != b".\r\n":
                body.append(line.decode())
                continue
            if inside:
                self.mails.append((to, "".join(body)))
                inside = False
            named = b"." in line if word == b"EHLO" else named
            if word == b"EHLO" and self.context:
                self.wfile.write(b"250-here\r\n250 STARTTLS\r\n")
                continue
            elif word == b"STAR":
                self.wfile.write(b"220 go on\r\n")
                wire = self.context.wrap_socket(self.connection, server_side=True)
                self.rfile, self.wfile, self.context = wire.makefile("rb"), wire.makefile("wb", 0), None
                continue
            elif word == b"RCPT" and not named:
                self.wfile.write(b"504 5.5.2 need fully-qualified hostname\r\n")
                continue
            elif word == b"RCPT" and self.gone and self.gone in line:
                self.wfile.write(b"550 5.1.1 no such user \x1b[31m here\r\n")
                continue
            elif word == b"RCPT":
                to.append(line.decode().split("<")[1].split(">")[0])
            elif word == b"DATA":
                inside = True
            self.wfile.write(b"354 go on\r\n" if inside else b"221 bye\r\n" if word == b"QUIT" else b"250 yes\r\n")
            if word == b"QUIT":
                return


class Hook(http.server.BaseHTTPRequestHandler):
    texts = []
    fails = 0  # how many requests are refused first
    moved = None  # where it says that it is now

    def do_POST(self):  # noqa: N802
        body = self.rfile.read(int(self.headers["Content-Length"]))
        refused = Hook.fails > 0
        Hook.fails -= refused
        if Hook.moved:
            self.send_response(301)
            self.send_header("Location", Hook.moved)
            self.end_headers()
            return
        self.send_response(503 if refused else 200)
        self.end_headers()
        if not refused:
            self.texts.append(json.loads(body)["text"])

    def log_message(self, *_):
        pass


class Quiet(socketserver.ThreadingTCPServer):
    """Clients that go away are no news."""

    def handle_error(self, *_):
        pass


def serve(kind, handler):
    server = kind(("127.0.0.1", 0), handler)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    return server.server_address[1]


def case_people_are_told(c):
    """A test goes out by mail and webhook; what needs somebody is told once, also when the first try fails or an address is gone; bad
    settings are refused."""
    one = c.hosts[0]
    mail = serve(socketserver.ThreadingTCPServer, Mail)
    hook = serve(http.server.ThreadingHTTPServer, Hook)
    one.refused("notify", "test", says="notify set")
    one.refused("notify", "set", "--mail-to", "anna@example.org", "--mail-from", "d@example.org", says="smtp://")
    one.refused("notify", "set", "--webhook", "ftp://127.0.0.1/", says="https://")
    one.ok("notify", "set", "--mail-to", " anna@example.org , otto@example.org", "--mail-from", "drover@example.org",
           "--mail-server", f"smtp://127.0.0.1:{mail}")
    c.hosts[1].ok("notify", "set", "--webhook", f"http://127.0.0.1:{hook}/hook")
    c.hosts[2].ok("notify", "test")
    # On a busy machine a host may have been silent before, which is told as well.
    tests = [to for to, text in Mail.mails if "Subject: Drover: test notification\r\n" in text]
    need(tests == [["anna@example.org", "otto@example.org"]], f"{Mail.mails}")
    need(sum("test notification" in text for text in Hook.texts) == 1, f"{Hook.texts}")
    Hook.moved = "https://127.0.0.1/hooks/4711"
    line = one.refused("notify", "test", says="at https://127.0.0.1")
    need("4711" not in line, f"viewers would read that in an event: {line}")
    Hook.moved = None
    Mail.gone = b"otto@example.org"
    Mail.mails.clear()
    one.refused("notify", "test", says="mail: it rejected otto@example.org, but accepted the other recipients; its reply: 550 5.1.1 no such user  [31m here")
    need(["anna@example.org"] in [to for to, text in Mail.mails if "Subject: Drover: test notification" in text], f"the good address got no test: {Mail.mails}")
    Mail.gone = b"@example.org"
    one.refused("notify", "test", says="mail: it rejected anna@example.org,otto@example.org; its reply: 550")
    Mail.gone = b"otto@example.org"
    mails, texts = len(Mail.mails), len(Hook.texts)
    Hook.fails = 1
    lost = c.leader()[1][0]
    lost.kill()
    until("the mail tells of the silent host", lambda: any(lost.name in text for _, text in Mail.mails[mails:]), seconds=600)
    need(all(to == ["anna@example.org"] for to, _ in Mail.mails[mails:]), f"{Mail.mails[mails:]}")
    until("the webhook is asked again", lambda: any(lost.name in text for text in Hook.texts[texts:]), seconds=600)
    told = [line for _, text in Mail.mails for line in text.splitlines() if " UTC  " in line]
    need(told and len(told) == len(set(told)), f"something was told twice: {told}")


class Login(socketserver.StreamRequestHandler):
    """SMTP from the first byte on encrypted, for who knows the password (RFC 4954)."""
    context = None
    mails = []

    def setup(self):
        self.request = self.context.wrap_socket(self.request, server_side=True)
        super().setup()

    def handle(self):
        known, body, inside = False, [], False
        self.wfile.write(b"220 here\r\n")
        for line in self.rfile:
            word, answer = line[:4].upper(), b"250 yes\r\n"
            if inside:
                inside = line != b".\r\n"
                body.append(line.decode())
                if inside:
                    continue
                self.mails.append("".join(body))
            elif word == b"EHLO":
                answer = b"250-here\r\n250 AUTH PLAIN\r\n"
            elif word == b"AUTH":
                self.wfile.write(b"334 \r\n")
                known = base64.b64decode(self.rfile.readline()) == b"\0anna\0a b\"c"
                answer = b"235 welcome\r\n" if known else b"535 no\r\n"
            elif word == b"QUIT":
                self.wfile.write(b"221 bye\r\n")
                return
            elif not known:
                answer = b"530 log in first\r\n"
            elif word == b"DATA":
                inside, answer = True, b"354 go on\r\n"
            self.wfile.write(answer)


def certified(work):
    """A certificate for 127.0.0.1 that nobody knows."""
    key, certificate = (os.path.join(work, f"mail.{end}") for end in ("key", "pem"))
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "2", "-subj", "/CN=mail",
                    "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", key, "-out", certificate], check=True, capture_output=True)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(certificate, key)
    return context, certificate


def trust(work, certificate):
    """Every program of this run does: its mounts are its own."""
    bundle = os.path.join(work, "mail.bundle")
    system = "/etc/ssl/certs/ca-certificates.crt"
    with open(bundle, "w", encoding="ascii") as file, open(certificate, encoding="ascii") as own:
        file.write(own.read())
    subprocess.run(["mount", "--bind", bundle, system], check=True)
    return system


def case_mail_with_a_login(c):
    """Mail goes out by smtps with a login, and without one to a server whose certificate nobody knows; a wrong password, a server that never answers and one that is not there are told in plain words."""
    one = c.hosts[0]
    to = ("--mail-to", "anna@example.org", "--mail-from", "drover@example.org")
    Login.context, certificate = certified(c.work)
    Mail.context, Mail.gone = Login.context, None
    port = serve(socketserver.ThreadingTCPServer, Mail)
    one.ok("notify", "set", *to, "--mail-server", f"smtp://127.0.0.1:{port}")
    one.ok("notify", "test")
    one.ok("notify", "set", "--mail-server", f"smtps://127.0.0.1:{serve(Quiet, Login)}")
    one.refused("notify", "test", says="its certificate")
    system = trust(c.work, certificate)
    password = os.path.join(c.work, "password")
    try:
        port = serve(socketserver.ThreadingTCPServer, Login)
        for word, says in (("a b\"c", None), ("wrong", "it rejected the user name or password")):
            with open(password, "w", encoding="ascii") as file:
                file.write(word + "\n")
            one.ok("notify", "set", *to, "--mail-server", f"smtps://127.0.0.1:{port}", "--mail-user", "anna", "--mail-password-file", password)
            if says is None:
                one.ok("notify", "test")
                need(sum("Subject: Drover: test notification\r\n" in mail for mail in Login.mails) == 1, f"{Login.mails}")
            else:
                one.refused("notify", "test", says=says)
        with socket.create_server(("127.0.0.1", 0)) as silent:  # takes connections, and says nothing
            is_set = one.ok("notify", "set", "--mail-to", "otto@example.org")["mail_password_set"]
            kept = one.ok("notify", "set", *to, "--mail-server", f"smtp://127.0.0.1:{silent.getsockname()[1]}")["mail_password_set"]
            need(is_set and not kept, "the password is forgotten by its own server, or told to another one")
            one.refused("notify", "test", says="it timed out")
        one.refused("notify", "test", says="it is unreachable")
    finally:
        subprocess.run(["umount", system], check=True)


class Logs(socketserver.StreamRequestHandler):
    """A syslog server by TCP, or TLS: octet counting (RFC 6587)."""
    context = None
    lines = []

    def handle(self):
        wire = self.context.wrap_socket(self.connection, server_side=True) if self.context else self.connection
        file = wire.makefile("rb")
        while length := b"".join(iter(lambda: file.read(1).strip(), b"")):
            self.lines.append(file.read(int(length)).decode())


class Datagrams(socketserver.DatagramRequestHandler):
    def handle(self):
        Logs.lines.append(self.packet.decode())


class TLSLogs(Logs):
    pass


def case_events_and_logins_go_to_a_syslog_server(c):
    """Each event once, and each login with its address; also after the server was away, and over TLS only to the right one."""
    one, leader = c.hosts[0], c.leader()[0]
    Logs.lines.clear()  # the audit cases use it too
    server = Quiet(("127.0.0.1", 0), Logs)
    port = server.server_address[1]
    threading.Thread(target=server.serve_forever, daemon=True).start()
    one.refused("notify", "set", "--syslog", "logs.example.org", says="tls://HOST:PORT")
    one.refused("notify", "set", "--syslog", "tcp://logs.example.org:0", says="tls://HOST:PORT")
    one.ok("notify", "set", "--syslog", f"tcp://127.0.0.1:{port}")
    said = one.drover("notify", "test").stdout
    need("mail     not configured" in said and "webhook  not configured" in said and f"accepted by tcp://127.0.0.1:{port}" in said, f"not each way is told: {said}")
    need(sum("syslog.test" in line for line in Logs.lines) == 1, f"{Logs.lines}")
    user = one.ok("user", "add", "olga", "--role", "viewer")
    until("the event is there", lambda: any("user.added" in line and "olga" in line for line in Logs.lines))
    for password in ("wrong\n<0>1", user["password"]):
        ask(c.hosts[1], "POST", "/api/v1/session", {"name": "olga", "password": password})
    for words in ("login.failed", " login "):
        line = until(f"{words} is there", lambda words=words: next((line for line in Logs.lines if words in line), None))
        need('by="olga"' in line and 'from="127.0.0.' in line and line.startswith("<8"), line)
    server.shutdown()
    server.server_close()
    line = one.refused("notify", "test", says="syslog: it is unreachable")
    one.ok("user", "remove", "olga")
    until("it is noticed", lambda: "cannot send to the syslog server" in leader.log())
    with socketserver.UDPServer(("127.0.0.1", 0), Datagrams) as datagrams:
        threading.Thread(target=datagrams.serve_forever, daemon=True).start()
        server = Quiet(("127.0.0.1", port), Logs)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        until("it goes on where it was", lambda: any("user.removed" in line for line in Logs.lines), seconds=90)
        changes = [line for line in Logs.lines if "user.removed" in line or "user.added" in line]
        need(len(changes) == 2, f"an event came twice, or not: {changes}")
        one.ok("notify", "set", "--syslog", f"udp://127.0.0.1:{datagrams.server_address[1]}")
        Logs.lines.clear()
        one.ok("notify", "test")
        until("it comes by UDP", lambda: any("syslog.test" in line for line in Logs.lines))
        datagrams.shutdown()
    TLSLogs.context, certificate = certified(c.work)
    port = serve(Quiet, TLSLogs)
    one.ok("notify", "set", "--syslog", f"tls://127.0.0.1:{port}")
    one.refused("notify", "test", says="this host does not trust its certificate")
    system = trust(c.work, certificate)
    try:
        Logs.lines.clear()
        one.ok("notify", "test")
        need(any("syslog.test" in line for line in Logs.lines), f"{Logs.lines}")
        one.ok("notify", "set", "--syslog", f"tls://localhost:{port}")
        one.refused("notify", "test", says="this host does not trust its certificate")
    finally:
        subprocess.run(["umount", system], check=True)
    one.ok("notify", "set", "--syslog", "")


CASES = [case_people_are_told, case_mail_with_a_login, case_events_and_logins_go_to_a_syslog_server]
