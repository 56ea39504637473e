# SPDX-License-Identifier: Apache-2.0
"""`drover pool` on hosts without storage."""
import pathlib

from cases_rights import api, person
from loopback import Cluster, Host, need

KEY = "QVFCc2VjcmV0c2VjcmV0c2VjcmV0c2VjcmV0MQ=="
CLOSED = "127.0.0.1:1"


def pools(host: Host) -> dict[str, bool]:
    return {pool["name"]: pool["default"] for pool in host.ok("pool", "list")["pools"]}


def case_pools_are_named(c: Cluster) -> None:
    """New disks go to the default pool, and bad input gets one line."""
    one = c.hosts[0]
    need(one.ok("pool", "add", "hdd", "--default")["state"] == "empty", "a pool without devices is not empty")
    need(pools(c.hosts[1]) == {"main": False, "hdd": True}, f"{pools(one)}")
    need("--pool hdd" in one.drover("pool", "show", "hdd").stdout, "the next step is not shown")
    ceph = ("pool", "add", "ceph", "--ceph", CLOSED)
    for says, words in (
            ("pool 'hdd'", ("disk", "create", "data", "1G")),
            ("pool 'main' has no devices", ("disk", "create", "data", "1G", "--pool", "main")),
            ("drover pool set POOL --default", ("vm", "create", "web", "--memory", "64M", "--firmware", "bios", "--disk", "1G")),
            ("drover pool list", ("vm", "create", "web", "--memory", "64M", "--firmware", "bios", "--disk", "1G,pool=ssd")),
            ("omit pool", ("vm", "create", "web", "--memory", "64M", "--firmware", "bios", "--disk", "/none.raw,pool=hdd")),
            ("drover pool list", ("storage", "add", "--pool", "ssd", one.name, "/dev/none")),
            ("already exists", ("pool", "add", "main")),
            ("16", ("pool", "add", "x" * 17)),
            ("SERVER:/PATH", ("pool", "add", "nas", "--nfs", "//127.0.0.1/vms")),
            ("without a port", ("pool", "add", "nas", "--nfs", "nfs://127.0.0.1:1/vms")),
            ("in quotes", (*ceph, CLOSED)),
            ("hard", ("pool", "add", "nas", "--nfs", "nfs://127.0.0.1/vms/", "--options", "vers=3,soft")),
            ("--ceph-pool", ceph),
            ("--key-file", (*ceph, "--ceph-pool", "vms")),
            ("no key", (*ceph, "--ceph-pool", "vms", "--key-file", "-")),
            ("not a Ceph pool", ("pool", "set", "hdd", "--ceph", CLOSED)),
            ("use --pool hdd", ("disk", "move", "data", "--to", "hdd")),
            ("built-in", ("pool", "remove", "main")),
            ("--default", ("pool", "remove", "hdd"))):
        one.refused(*words, says=says)
    need(api(one, person(c, "olga", "operator"), "POST", "/pools", {"name": "ssd"})[0] == 403, "an operator has added a pool")
    one.ok("pool", "set", "main", "--default")
    one.ok("pool", "remove", "hdd")
    need(pools(one) == {"main": True}, f"{pools(one)}")


def case_unreachable_pool_is_not_kept(c: Cluster) -> None:
    """The command can be repeated, and no file of a host has the key."""
    one = c.hosts[0]
    folder = pathlib.Path(one.log_path).parent
    keyring = folder / "keyring"
    keyring.write_text(f"# from Windows\r\n\r\n[client.admin]\r\n\tkey = {KEY}\r\n", encoding="utf-16")
    words = ("pool", "add", "Ceph", "--ceph", f"mon_host = [v2:{CLOSED}/0,v1:127.0.0.1:2/0]", "--ceph-pool", "vms", "--key-file", str(keyring))
    one.refused(*words, "--user", "drover", says="no key of client.drover")
    one.refused(*words, says="cannot add pool ceph: host")
    keyring.unlink()
    need(pools(one) == {"main": True}, f"{pools(one)}")
    leaks = [path for path in folder.rglob("*") if path.is_file() and KEY.encode() in path.read_bytes()]
    need(not leaks, f"the key is in {leaks}")


CASES = [case_pools_are_named]
SLOW_CASES = [case_unreachable_pool_is_not_kept]
