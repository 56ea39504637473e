#!/usr/bin/python
# SPDX-License-Identifier: Apache-2.0
from __future__ import annotations

DOCUMENTATION = r"""
module: disk
short_description: Create, enlarge, move or delete a cluster disk
description:
  - Manages a cluster disk. Attach it with the option I(disks) of M(drover.cluster.vm). Needs the C(operator) role.
extends_documentation_fragment: drover.cluster.connection
options:
  name:
    description: Name of the disk.
    type: str
    required: true
  state:
    description: Whether the disk exists. A disk that is attached to a VM cannot be deleted.
    type: str
    choices: [present, absent]
    default: present
  size:
    description: Size with a unit, such as C(40G) or C(1.5T). A disk can grow while its VM runs, but cannot shrink.
    type: str
  pool:
    description: Pool of the disk. An existing disk is moved there, also while its VM runs, and the module waits for that.
    type: str
  leave_snapshots:
    description: Move a disk although its snapshots stay with the old disk, which goes to the recycle bin.
    type: bool
    default: false
  decrypt:
    description: Move a disk from encrypted storage although the new pool is not encrypted.
    type: bool
    default: false
  replicas:
    description: Number of replicas. By default, a new disk has two if two hosts have storage. The module does not wait for a resync.
    type: int
    choices: [1, 2]
  cache:
    description: Cache mode, which can change while the VM runs. By default, a new disk follows the cluster setting C(disk-cache).
    type: str
    choices: [writeback, writethrough]
  image:
    description: Image to copy into a new disk. It has no effect on an existing disk.
    type: str
  hosts:
    description: Hosts for the replicas of a new disk. It has no effect on an existing disk.
    type: list
    elements: str
"""

EXAMPLES = r"""
- name: Provide a data disk
  drover.cluster.disk:
    name: web-data
    size: 500G
"""

RETURN = r"""
disk:
  description: The disk, as C(drover disk show --json) prints it. In check mode, its current state.
  returned: if the disk exists
  type: dict
"""

import re
from fractions import Fraction
from typing import Any

from ansible_collections.drover.cluster.plugins.module_utils.api import DroverError, path_of
from ansible_collections.drover.cluster.plugins.module_utils.task import PRESENCE, Task, check_name, run

MIB = 1 << 20


def size_bytes(text: str) -> int:
    """As Drover reads it: units are powers of 1024, and a fraction that gives no whole bytes is rounded to MiB."""
    match = re.fullmatch(r"([0-9]+(?:\.[0-9]+)?) ?([KMGT])(?:I?B)?", text.strip().upper())
    if match is None or Fraction(match[1]) == 0:
        raise DroverError(f"size: {text!r} is not a size: use a number and a unit, such as 40G")
    exact = Fraction(match[1]) * 1024 ** ("KMGT".index(match[2]) + 1)
    return int(exact) if exact.denominator == 1 else round(exact / MIB) * MIB


def creation_obstacle(disk: Any) -> str:
    if disk is None or disk["state"] in ("failed", "lost"):
        raise DroverError(f"the disk could not be created{': ' + disk['reason'] if disk else ''}: see 'drover events'")
    return "" if disk["state"] in ("ready", "degraded") else f"the disk is in state {disk['state']}"


def create(task: Task, path: str) -> Any:
    params = task.params
    if params["size"] is None and params["image"] is None:
        raise DroverError(f"disk '{params['name']}' does not exist: specify size or image to create it")
    task.change("state", "absent", "present")
    for option in ("size", "pool", "replicas", "cache", "image", "hosts"):
        task.change(option, None, params[option])
    if not task.acts:
        return None
    fields = {"name": params["name"], "size": params["size"], "copies": params["replicas"], "image": params["image"],
              "hosts": ",".join(params["hosts"] or []), "cache": params["cache"], "pool": params["pool"]}
    task.api.call("POST", "/disks", {field: value for field, value in fields.items() if value})
    return task.wait(path, creation_obstacle)


def move(task: Task, path: str) -> Any:
    fields = {"copies": task.params["replicas"], **{option: task.params[option] for option in ("pool", "leave_snapshots", "decrypt")}}
    try:
        begun = task.api.call("POST", path + "/move-pool", {field: value for field, value in fields.items() if value})
    except DroverError as error:
        if error.reason == "snapshots_left_behind":
            raise DroverError(f"the snapshots of disk '{task.params['name']}' cannot move with it: delete them, or set leave_snapshots") from error
        if error.reason == "pool_unencrypted":
            raise DroverError(f"disk '{task.params['name']}' is encrypted, but pool '{fields['pool']}' is not: set decrypt to accept that") from error
        raise
    task.wait_for_result(begun["id"])
    return task.api.call("GET", path)


def update(task: Task, path: str, disk: Any) -> Any:
    size, replicas = task.params["size"], task.params["replicas"]
    if disk["state"] in ("failed", "lost"):
        raise DroverError(f"disk '{disk['name']}' is in state {disk['state']} ({disk['reason']}): see 'drover disk show {disk['name']}'")
    if size is not None and size_bytes(size) < size_bytes(disk["size"]):
        raise DroverError(f"disk '{disk['name']}' has {disk['size']} and cannot shrink to {size}: specify at least its size")
    if task.change("pool", disk.get("pool", "main"), task.params["pool"]) and task.acts:
        disk = move(task, path)
    grows = size is not None and size_bytes(size) > size_bytes(disk["size"]) and task.change("size", disk["size"], size)
    replicates = task.change("replicas", disk["copies_wanted"], replicas)
    if task.acts and grows:
        disk = task.api.call("POST", path + "/grow", {"size": size})
    if task.acts and replicates:
        disk = task.api.call("POST", path + "/copies", {"copies": replicas})
    if task.change("cache", disk.get("cache", "writethrough"), task.params["cache"]) and task.acts:
        disk = task.api.call("POST", path + "/set", {"cache": task.params["cache"]})
    return disk


def work(task: Task) -> dict[str, Any]:
    path = path_of("disks", check_name("name", task.params["name"]))
    if task.params["size"] is not None:
        size_bytes(task.params["size"])
    disk = task.api.find(path)
    disk = None if disk is None or disk["state"] == "removing" else disk
    if task.params["state"] == "present":
        disk = create(task, path) if disk is None else update(task, path, disk)
        return {} if disk is None else {"disk": disk}
    if disk is not None and task.change("state", "present", "absent") and task.acts:
        task.api.call("DELETE", path)
    return {}


def main() -> None:
    run(work, {
        "name": {"type": "str", "required": True},
        "state": PRESENCE,
        "size": {"type": "str"},
        "pool": {"type": "str"},
        "leave_snapshots": {"type": "bool", "default": False},
        "decrypt": {"type": "bool", "default": False},
        "replicas": {"type": "int", "choices": [1, 2]},
        "cache": {"type": "str", "choices": ["writeback", "writethrough"]},
        "image": {"type": "str"},
        "hosts": {"type": "list", "elements": "str"},
    })


if __name__ == "__main__":
    main()
