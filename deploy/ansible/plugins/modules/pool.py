#!/usr/bin/python
# SPDX-License-Identifier: Apache-2.0
from __future__ import annotations

DOCUMENTATION = r"""
module: pool
short_description: Add, change or remove a storage pool
description:
  - Manages a pool on Ceph, on NFS, or with neither option on the hosts' own devices. Needs the C(admin) role.
  - A new Ceph or NFS pool is tested, and removed again if it does not work.
extends_documentation_fragment: drover.cluster.connection
options:
  name:
    description: Name of the pool, in at most 16 lowercase letters, digits and hyphens.
    type: str
    required: true
  state:
    description: Whether the pool exists. A pool with disks or devices cannot be removed.
    type: str
    choices: [present, absent]
    default: present
  default:
    description: Make it the pool of new disks. False leaves the default as it is.
    type: bool
    default: false
  devices:
    description: For a replicated pool, a list of devices for each host, named as in C(drover pool show). Devices are added, but never removed.
    type: dict
  ceph:
    description: An existing Ceph cluster. Only the monitors and the key can change later.
    type: dict
    suboptions:
      monitors:
        description: The monitors, each as HOST or HOST:PORT.
        type: list
        elements: str
        required: true
      pool:
        description: Name of the pool in Ceph.
        type: str
        required: true
      user:
        description: Ceph user. For a new pool, the default is that of the keyring, or else C(drover).
        type: str
      key:
        description: That user's key or keyring. Drover never shows it, so an existing pool gets it only with I(replace_key).
        type: str
  replace_key:
    description: Store the key of an existing pool again. The task then always reports a change.
    type: bool
    default: false
  nfs:
    description: An NFS export. It cannot change later.
    type: dict
    suboptions:
      server:
        description: Name or address of the server.
        type: str
        required: true
      path:
        description: Path of the export.
        type: str
        required: true
      options:
        description: Mount options, separated by commas.
        type: str
"""

EXAMPLES = r"""
- name: Add a pool of hard disks
  drover.cluster.pool:
    name: hdd
    devices: {n1: [/dev/sdc], n2: [/dev/sdc]}

- name: Put new disks on the NAS
  drover.cluster.pool:
    name: nas
    nfs: {server: nas.example.org, path: /srv/vms}
    default: true
"""

RETURN = r"""
pool:
  description: The pool, as in C(drover pool show --json). In check mode, the current state.
  returned: if the pool exists
  type: dict
"""

import re
from typing import Any

from ansible_collections.drover.cluster.plugins.module_utils.api import DroverError, path_of
from ansible_collections.drover.cluster.plugins.module_utils.task import PRESENCE, Task, check_name, run


def bracketed(address: str) -> str:
    return f"[{address}]" if address.count(":") > 1 and not address.startswith("[") else address


def monitor_list(monitors: list[str]) -> str:
    """The API also takes the forms of ceph.conf, but each run would then report a change."""
    words = re.findall(r"[^\s,;]+", " ".join(monitors))
    if any(re.search(r"^\[?v[12]:|[/=]", word) for word in words):
        raise DroverError("ceph: specify each monitor as HOST or HOST:PORT, without a protocol such as 'v2:' or a final '/0'")
    return ",".join(map(bracketed, words))


def connection(task: Task) -> tuple[str, dict[str, str]]:
    """The kind, and its settings as the API shows them."""
    kind = next((kind for kind in ("ceph", "nfs") if task.params[kind]), "replicated")
    settings = {field: value.strip() if isinstance(value, str) else value
                for field, value in (task.params.get(kind) or {}).items() if value is not None and field != "key"}
    if kind == "ceph":
        settings["monitors"] = monitor_list(task.params["ceph"]["monitors"])
    if kind == "nfs":
        settings.update(server=bracketed(settings["server"]), path=settings["path"][:1] + settings["path"][1:].rstrip("/"))
    if "options" in settings:
        settings["options"] = ",".join(re.findall(r"[^\s,]+", settings["options"]))
    if "user" in settings:
        settings["user"] = settings["user"].removeprefix("client.")
    return kind, settings


def key_of(task: Task) -> dict[str, str]:
    key = (task.params["ceph"] or {}).get("key")
    if not key:
        raise DroverError("ceph: specify the key, as 'ceph auth get-key' prints it")
    return {"key": key.strip()}


def create(task: Task, path: str) -> Any:
    kind, settings = connection(task)
    task.change(kind, None, settings or None)
    body = {kind: {**settings, **(key_of(task) if kind == "ceph" else {})}} if settings else {}
    if not task.acts:
        return None
    task.api.call("POST", "/pools", {"name": task.params["name"], **body})
    pool = task.wait(path, lambda found: "the pool is still being tested" if found and found["state"] == "testing" else "")
    if pool is None:
        raise DroverError("the pool was removed during its test: run the task again")
    if pool["state"] == "unavailable":
        task.api.call("DELETE", path)
        raise DroverError(f"cannot add pool '{pool['name']}': {pool['problem']}")
    if not pool["fencing"]:
        task.module.warn(f"the server cannot fence, so the rules of path disks apply: {pool['fencing_problem']}")
    return pool


def update(task: Task, path: str, pool: Any) -> None:
    kind, settings = connection(task)
    fixed = [field for field, value in settings.items() if field != "monitors" and pool.get(kind, {}).get(field) != value]
    if fixed or (task.params["devices"] and pool["kind"] != kind):
        raise DroverError(f"pool '{pool['name']}' has another {fixed[0] if pool['kind'] == kind else 'kind'}, which cannot change: "
                          "add a new pool, and move the disks")
    changes = key_of(task) if task.params["replace_key"] and task.change("key", "(hidden)", "(hidden, changed)") else {}
    if task.change("monitors", pool.get("ceph", {}).get("monitors"), settings.get("monitors")):
        changes["monitors"] = settings["monitors"]
    if changes and task.acts:
        task.api.call("PUT", path, {"ceph": changes})


def add_devices(task: Task, pool: Any) -> None:
    present = {host["node"]: host["devices"] for host in (pool or {}).get("hosts", [])}
    for host, devices in (task.params["devices"] or {}).items():
        before = present.get(host, [])
        missing = [device for device in devices if device not in before]
        if task.change(f"devices of {host}", before, before + missing) and task.acts:
            task.api.call("POST", path_of("nodes", host, "storage"), {"pool": task.params["name"], "devices": ",".join(missing)})


def work(task: Task) -> dict[str, Any]:
    path = path_of("pools", check_name("name", task.params["name"]))
    for devices in (task.params["devices"] or {}).values():
        if not isinstance(devices, list) or not all(isinstance(device, str) for device in devices):
            raise DroverError("devices: specify a list of paths for each host, such as n1: [/dev/sdc]")
    pool = task.api.find(path)
    task.change("state", "absent" if pool is None else "present", task.params["state"])
    if task.params["state"] == "absent":
        if task.acts:
            task.api.call("DELETE", path)
        return {}
    if pool is None:
        pool = create(task, path)
    else:
        update(task, path, pool)
    add_devices(task, pool)
    if task.change("default", bool(pool and pool["default"]), task.params["default"] or None):
        if task.params["nfs"] or (pool or {}).get("nfs"):
            task.module.warn("VMs with a disk on NFS get no DR replication and no default snapshots, and containers need another pool")
        if task.acts:
            task.api.call("PUT", path, {"default": True})
    return {} if pool is None else {"pool": task.api.find(path)}


def main() -> None:
    required = {"type": "str", "required": True}
    run(work, {
        "name": required,
        "state": PRESENCE,
        "default": {"type": "bool", "default": False},
        "devices": {"type": "dict"},
        "ceph": {"type": "dict", "options": {"monitors": {"type": "list", "elements": "str", "required": True}, "pool": required,
                                             "user": {"type": "str"}, "key": {"type": "str", "no_log": True}}},
        "replace_key": {"type": "bool", "default": False, "no_log": False},
        "nfs": {"type": "dict", "options": {"server": required, "path": required, "options": {"type": "str"}}},
    }, mutually_exclusive=[("ceph", "nfs", "devices")])


if __name__ == "__main__":
    main()
