# SPDX-License-Identifier: Apache-2.0
"""Certificates by ACME, with Debian's lego, the test CA pebble and its DNS server. This network namespace has no route to a real CA."""
import base64
import contextlib
import glob
import http.server
import json
import os
import re
import socket
import ssl
import subprocess
import threading
import urllib.request

from cases_rights import api, heard
from loopback import need, until
from services import add_token, require, service

NAME, PASSWORD = "n1.example.org", "dns-secret-4711"
LIFETIME_DAYS = 6  # shorter than the usual notice of expiry
OPENER = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=ssl._create_unverified_context()))


class Provider(http.server.BaseHTTPRequestHandler):
    """A DNS provider's API, as lego's `httpreq` expects it. Like some real ones, it repeats a password that it refuses."""
    password = PASSWORD

    def do_POST(self):
        body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        password = base64.b64decode(self.headers.get("Authorization", " ").split(" ")[1]).decode().partition(":")[2]
        if password != self.password:
            self.send_error(403, explain=f"{password} is wrong")
            return
        verb = "set-txt" if self.path == "/present" else "clear-txt"
        OPENER.open(f"http://127.0.0.1:8055/{verb}", json.dumps({"host": body["fqdn"], "value": body["value"]}).encode(), 30).close()
        self.send_response(200)
        self.end_headers()

    error_message_format = "%(explain)s"

    def log_message(self, *_):
        pass


def write(path, text):
    with open(path, "w", encoding="ascii") as file:
        file.write(text)
    return path


def openssl(work, *words):
    subprocess.run(["openssl", *words], cwd=work, capture_output=True, check=True, timeout=60)


@contextlib.contextmanager
def authority(work):
    """Yields the CA's root certificate."""
    openssl(work, "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-noenc", "-subj", "/CN=pebble",
            "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", "pebble.key", "-out", "pebble.pem")
    config = write(f"{work}/pebble.json", json.dumps({"pebble": {
        "listenAddress": "127.0.0.1:14000", "managementListenAddress": "127.0.0.1:15000", "certificate": f"{work}/pebble.pem",
        "privateKey": f"{work}/pebble.key", "certificateValidityPeriod": LIFETIME_DAYS * 86400}}))
    with (service(f"{work}/dns", "pebble-challtestsrv", "-dns01", "127.0.0.1:8053", "-management", "127.0.0.1:8055", "-http01", "", "-https01", "",
                  "-tlsalpn01", ""),
          service(f"{work}/ca", "pebble", "-config", config, "-dnsserver", "127.0.0.1:8053",
                  environment={"PEBBLE_VA_NOSLEEP": "1", "PEBBLE_WFE_NONCEREJECT": "0", "PEBBLE_AUTHZREUSE": "0"}),
          http.server.ThreadingHTTPServer(("127.0.0.1", 8056), Provider) as provider):
        threading.Thread(target=provider.serve_forever, daemon=True).start()
        try:
            for port in (8055, 14000):
                until(f"port {port} is open", lambda port=port: socket.create_connection(("127.0.0.1", port), 5).close() is None)
            yield until("the CA answers", lambda: OPENER.open("https://127.0.0.1:15000/roots/0", timeout=30).read().decode())
        finally:
            provider.shutdown()


def served(root):
    """The serial number, if a browser that trusts only the CA accepts n1's certificate."""
    with socket.create_connection(("127.0.0.1", 7443), 30) as plain:
        with ssl.create_default_context(cadata=root).wrap_socket(plain, server_hostname=NAME) as secure:
            return secure.getpeercert()["serialNumber"]


def restart_with_old_certificate(host, work):
    """As if the host had been off until shortly before the expiry."""
    host.stop()
    write(f"{work}/index", "")
    write(f"{work}/ca.cnf", "[ca]\ndefault_ca=own\n[own]\ndatabase=index\nnew_certs_dir=.\nrand_serial=yes\ndefault_md=sha256\npolicy=any\n"
          "[any]\ncommonName=supplied\n")
    openssl(work, "req", "-new", "-key", "pebble.key", "-subj", f"/CN={NAME}", "-out", "old.csr")
    openssl(work, "ca", "-batch", "-notext", "-config", "ca.cnf", "-selfsign", "-keyfile", "pebble.key", "-in", "old.csr",
            "-startdate", "20200101000000Z", "-days", "30", "-out", "old.pem")
    with open(f"{work}/old.pem", encoding="ascii") as certificate, open(f"{work}/pebble.key", encoding="ascii") as key:
        write(f"{host.state}/page.pem", certificate.read() + key.read())
    host.start()


def case_acme_certificates_renew_themselves(c):
    """Wrong settings change nothing. Renewal needs no command, a failure raises an alert, and no output has the DNS password."""
    require("integrations", "lego", "pebble", "pebble-challtestsrv", "openssl")
    one, two, _ = c.hosts
    add_token(c, "viewer")
    shown = []

    def setup(name=NAME, password=PASSWORD, provider="httpreq"):
        path = write(f"{c.work}/credentials", f"HTTPREQ_ENDPOINT=http://127.0.0.1:8056\nHTTPREQ_USERNAME=user\nexport HTTPREQ_PASSWORD='{password}'\n"
                     f"HTTPREQ_POLLING_INTERVAL=0\nLEGO_CA_CERTIFICATES={c.work}/pebble.pem\n")
        return ("web", "acme", name, "--email", "anna@example.org", "--provider", provider, "--credentials", path, "--server",
                "https://127.0.0.1:14000/dir", "--resolver", "127.0.0.1:8053", "--no-propagation-check", "--accept-terms")

    def alerts():
        return [alert["summary"] for alert in two.status()["alerts"] if alert["kind"] == "certificate_renewal_failed" and alert["node"] == "n1"]

    with authority(c.work) as root:
        before = one.ok("web", "show")
        one.refused(*setup(name="10.0.0.1"), says="no IP address")
        one.refused(*setup()[:-1], says="--accept-terms")
        one.refused("web", "acme", "--renew", says="does not use ACME")
        one.refused(*setup(provider="nosuch"), says="built without")
        shown.append(one.refused(*setup(password="dns-secret-wrong"), says="*** is wrong; check the DNS provider's credentials"))
        need(one.ok("web", "show") == before and not glob.glob(f"{one.state}/acme*") and not alerts(), "a refused request has left something")

        shown.append(one.ok(*setup()))
        first = until("the CA's certificate is served", lambda: served(root))
        margin_ms = one.ok("web", "show")["until_unix_ms"] - shown[-1]["renew_unix_ms"]
        need(abs(margin_ms - LIFETIME_DAYS * 86400_000 / 3) < 60_000, f"it renews {margin_ms} ms before the expiry")
        need(os.stat(f"{one.state}/acme.json").st_mode & 0o077 == 0 and not glob.glob(f"{two.state}/acme*"), "the credentials have spread")
        one.refused(*setup(name="other.example.org", password="dns-secret-wrong"), says="credentials")
        need(one.ok("web", "acme")["names"] == NAME and served(root) == first, "wrong settings have replaced good ones")

        Provider.password = "rotated"
        restart_with_old_certificate(one, c.work)
        shown += until("the failure raises an alert", alerts)
        need("is wrong" in shown[-1] and two.drover("check", "-t", "60").stdout.count("(certificate_renewal_failed)") == 1, f"{shown[-1]}")

        Provider.password = PASSWORD
        one.stop()
        one.start()
        until("the certificate is renewed", lambda: served(root) != first)
        until("the alert has cleared", lambda: not alerts())

    one.ok("web", "certificate", "--remove")
    need(not one.ok("web", "acme")["enabled"] and not glob.glob(f"{one.state}/acme*"), "ACME would replace the administrator's certificate")

    def kinds():
        return re.findall(r'"kind":"(host.acme_\w+)"', two.ok("events", "--limit", "1000"))
    until("all is recorded", lambda: kinds()[-3:] == ["host.acme_failed", "host.acme_issued", "host.acme_off"])
    shown += [two.ok("events", "--limit", "1000"), two.ok("audit", "list"), *(host.log() for host in c.hosts)]
    need("acme.set" in str(shown[-4]) and "dns-secret" not in str(shown), "the audit log lacks the change, or the password is shown")


def case_acme_is_set_only_by_root(c):
    """lego runs as root with these settings, so an administrator's token may only read them, and renew."""
    one = c.hosts[0]
    admin = {"Authorization": f"Bearer {add_token(c, 'admin')}"}
    heard(c)
    settings = {"names": NAME, "email": "anna@example.org", "provider": "httpreq", "server": "https://127.0.0.1:14000/dir", "accept_terms": True}
    for method, body in (("PUT", settings), ("DELETE", None)):
        status, text = api(one, admin, method, "/web/acme", body)
        need(status == 403 and json.loads(text)["error"]["reason"] == "root_required", f"{method}: {status} {text}")
    shown = json.loads(api(one, admin, "GET", "/web/acme")[1])
    need(not (shown["enabled"] or shown["busy"] or shown["request_error"]), f"lego was started: {shown}")
    need('"acme_off"' in api(one, admin, "POST", "/web/acme/renew", {})[1], "the token may not renew")
    one.ok("web", "acme", "--off")


CASES = [case_acme_certificates_renew_themselves, case_acme_is_set_only_by_root]
