#!/usr/bin/python
# SPDX-License-Identifier: Apache-2.0
from __future__ import annotations

DOCUMENTATION = r"""
module: snapshot
short_description: Create or delete a snapshot of a VM or a disk
description:
  - Creates a snapshot unless one of that name exists, and waits until it is taken. Needs the C(operator) role.
extends_documentation_fragment: drover.cluster.connection
options:
  name:
    description: Name of the snapshot.
    type: str
    required: true
  vm:
    description: VM whose cluster disks the snapshot covers. Specify either I(vm) or I(disk).
    type: str
  disk:
    description: A single cluster disk.
    type: str
  state:
    description: Whether the snapshot exists.
    type: str
    choices: [present, absent]
    default: present
"""

EXAMPLES = r"""
- name: Take a snapshot before the upgrade
  drover.cluster.snapshot:
    vm: web
    name: before-upgrade
"""

RETURN = r"""
snapshot:
  description: The snapshot, as in C(drover snapshot list --json).
  returned: if the snapshot exists
  type: dict
"""

from typing import Any

from ansible_collections.drover.cluster.plugins.module_utils.api import DroverError, path_of
from ansible_collections.drover.cluster.plugins.module_utils.task import PRESENCE, Task, check_name, run


def obstacle(snapshot: Any) -> str:
    if snapshot is None or snapshot["state"] not in ("taking", "taken"):
        raise DroverError(f"the snapshot has failed{': ' + snapshot['reason'] if snapshot else ''}: see 'drover events'")
    return "the snapshot is still being taken" if snapshot["state"] == "taking" else ""


def work(task: Task) -> dict[str, Any]:
    name, kind = check_name("name", task.params["name"]), "vm" if task.params["vm"] is not None else "disk"
    owner = path_of(kind + "s", check_name(kind, task.params[kind] or ""))
    path = owner + path_of("snapshots", name)
    snapshot = task.api.find(path)
    exists = snapshot is not None and snapshot["state"] in ("taking", "taken")
    task.change("state", "present" if exists else "absent", task.params["state"])
    if task.params["state"] == "absent":
        if task.acts:
            task.api.call("DELETE", path)
        return {}
    if not task.module.check_mode:
        if not exists:
            task.api.call("POST", owner + "/snapshots", {"name": name})
        return {"snapshot": task.wait(path, obstacle)}
    try:
        task.api.call("GET", owner)
    except DroverError as error:
        task.excuse(error)
    return {"snapshot": snapshot} if exists else {}


def main() -> None:
    run(work, {
        "name": {"type": "str", "required": True},
        "vm": {"type": "str"},
        "disk": {"type": "str"},
        "state": PRESENCE,
    }, mutually_exclusive=[("vm", "disk")], required_one_of=[("vm", "disk")])


if __name__ == "__main__":
    main()
