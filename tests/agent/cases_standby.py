# SPDX-License-Identifier: Apache-2.0
"""Two sites of one host each, without disks: how they find each other, and who is kept out."""
import contextlib
import os
import random
import socket

from cases_unauthenticated import FROM, Siege
from loopback import Host, need, until

PORT = 7402


@contextlib.contextmanager
def two_sites(c):
    hosts = [Host(c.work, 31), Host(c.work, 32)]
    try:
        for host in hosts:
            host.start()
            host.ok("cluster", "init", "--name", host.name, "--address", host.address)
        yield hosts
    finally:
        for host in hosts:
            if host.process is not None:
                host.stop()


def sites(host):
    return {site["name"]: site for site in host.ok("standby", "list")["sites"]}


def listens(host):
    with socket.socket() as line:
        return line.connect_ex((f"127.0.0.{host.number}", PORT)) == 0


def make_token(office, *options):
    token = until("the office gives a token", lambda: office.ok("standby", "token", *options))["token"]
    until("it listens", lambda: listens(office))
    return token


def follow(cellar, *token):
    until("the cellar takes the token", lambda: cellar.ok("standby", "from", *token, "--name", "office", "--unencrypted", "--no-wait"))


def both_answer(office, cellar):
    until("the office answers", lambda: sites(cellar)["office"]["state"] == "answers", 90, 0.2)
    until("the cellar answers", lambda: sites(office)["cellar"]["state"] == "answers", 90, 0.2)


def is_told(cellar, words):
    until(f"the cellar says {words!r}", lambda: words in (sites(cellar)["office"]["reason"] or ""), 60, 0.2)


def case_standby_sites(c):
    """From the token to the end: only the newest token opens the first site, and only the second one says how often."""
    with two_sites(c) as (office, cellar):
        need(not listens(office), "it listens before anybody has a token")
        token = make_token(office, "--name", "cellar")
        need(make_token(office) == token, "typed again, it is another token")
        need(sites(office)["cellar"]["state"] == "never-heard", f"{sites(office)}")
        office.refused("standby", "from", token, "--name", "office", "--unencrypted", says="belongs to this cluster")
        cellar.refused("standby", "from", token[:-1], "--name", "office", "--unencrypted", says="truncated or altered")
        cellar.refused("standby", "from", c.token(office), "--name", "office", "--unencrypted", says="invalid standby token")
        need(sites(cellar) == {}, "a wrong token has left a site")
        follow(cellar, token[:50], token[50:] + ".")
        both_answer(office, cellar)
        need(not listens(cellar), "the second site listens")

        cellar.refused("standby", "token", "--new", says="run the command at the primary site")
        newer = make_token(office, "--new")
        is_told(cellar, "rejected the token")
        follow(cellar, newer)
        both_answer(office, cellar)
        for host in (office, cellar):
            said = host.log() + host.drover("standby", "list").stdout + str(sites(host))
            need(all(one.split("-")[2] not in said for one in (token, newer)), f"{host.name} shows the key")

        office.refused("standby", "set", "--every", "5m", says="is a setting of the DR site")
        cellar.refused("standby", "set", "--address", "https://office", says="office.example.org")
        site = cellar.ok("standby", "set", "--every", "5m", "--limit", "2M")
        need((site["every_minutes"], site["limit"]) == (5, "2M"), f"{site}")
        for typed in ("10Mbit", "10 Mbit/s", "10Mb", "10Mb/s", "10mbps"):
            said = cellar.drover("standby", "set", "--limit", typed).stdout
            need("at most 10 Mbit/s from 7 to 19" in said, f"{typed}: {said}")
        cellar.refused("standby", "now", "--all", says="no site replicates VMs to this cluster")
        until("the office knows how often", lambda: sites(office)["cellar"]["every_minutes"] == 5, 60, 0.2)

        office.refused("standby", "end", "cellar", says="--yes")
        office.ok("standby", "end", "cellar", "--yes")
        until("the office has closed its port", lambda: sites(office) == {} and not listens(office), step=0.2)
        is_told(cellar, "cannot reach")
        until("the refused connection is classified", lambda: sites(cellar)["office"]["reason_kind"] == "connection_refused", 60, 0.2)
        cellar.ok("standby", "end", "office", "--yes")
        until("the cellar has given it up", lambda: sites(cellar) == {}, step=0.2)


def case_standby_strangers(c):
    """The second site gets in, though strangers send junk and take all places that they can get."""
    junk = random.Random(1)
    with two_sites(c) as (office, cellar):
        token = make_token(office, "--name", "cellar")
        for words in (b"GET / HTTP/1.1\r\n\r\n", b"\x16\x03\x01\xff\xff", b"\x16\x03\x01\x02\x00\x01\x00\x01\xfc" + junk.randbytes(508),
                      b"\0\0\0\2\x08\x01", junk.randbytes(20000)):
            with socket.create_connection((f"127.0.0.{office.number}", PORT), 60, (FROM, 0)) as line, \
                    contextlib.suppress(ConnectionError):
                line.sendall(words)
                need(line.recv(4096)[:1] in (b"", b"\x15"), f"{words[:8]!r} gets more than an alert")
        need(sites(office)["cellar"]["state"] == "never-heard", "junk passes for the second site")
        with Siege([office], PORT):
            follow(cellar, token)
            both_answer(office, cellar)
        need("drover-standby has ended" not in office.log(), "drover-standby has ended")


def case_standby_job_file(c: object) -> None:
    """A job file that cannot be written is logged once, and replication starts as soon as it can be."""
    with two_sites(c) as (office, _):
        path = os.path.join(office.run, "standby.view")
        os.mkdir(path)
        until("the office gives a token", lambda: office.ok("standby", "token"))
        until("the failure is logged", lambda: path in office.log())
        os.rmdir(path)
        until("it listens", lambda: listens(office))
        need(office.log().count(path) == 1, "the failure is logged repeatedly")


CASES = [case_standby_sites, case_standby_strangers, case_standby_job_file]
