#!/usr/bin/python
# SPDX-License-Identifier: Apache-2.0
from __future__ import annotations

DOCUMENTATION = r"""
module: network
short_description: Add, change or remove a named network
description:
  - Manages a name for a bridge and VLAN, which NICs refer to with C(network). Omitted options stay unchanged. Needs the C(admin) role.
extends_documentation_fragment: drover.cluster.connection
options:
  name:
    description: Name of the network, in lowercase letters, digits and hyphens.
    type: str
    required: true
  state:
    description: Whether the network exists. A network that a VM names cannot be removed.
    type: str
    choices: [present, absent]
    default: present
  vlan:
    description: VLAN ID, or 0 for none. It can change only while the network's VMs are stopped.
    type: int
  bridge:
    description: Bridge on the hosts, or an empty string for each host's default bridge. It can change only while the network's VMs are stopped.
    type: str
  description:
    description: One line of text.
    type: str
  operators:
    description: Whether operators may connect VMs to it. False for a new network.
    type: bool
  check:
    description: Whether hosts probe it, and refuse migrations that would lose it. True for a new network.
    type: bool
"""

EXAMPLES = r"""
- name: Add the office VLAN
  drover.cluster.network:
    name: office
    vlan: 20
"""

RETURN = r"""
network:
  description: The network, as in C(drover network show --json). In check mode, the current state.
  returned: if the network exists
  type: dict
"""

from typing import Any

from ansible_collections.drover.cluster.plugins.module_utils.api import path_of
from ansible_collections.drover.cluster.plugins.module_utils.task import PRESENCE, Task, check_name, run

SETTINGS = ("vlan", "bridge", "description", "operators", "check")


def work(task: Task) -> dict[str, Any]:
    name = check_name("name", task.params["name"])
    path = path_of("networks", name)
    network = task.api.find(path)
    task.change("state", "absent" if network is None else "present", task.params["state"])
    if task.params["state"] == "absent":
        if network is not None and task.acts:
            task.api.call("DELETE", path)
        return {}
    changes = {field: task.params[field] for field in SETTINGS if task.change(field, (network or {}).get(field), task.params[field])}
    if task.acts and network is None:
        network = task.api.call("POST", "/networks", {"name": name, **changes})
    elif task.acts and changes:
        network = task.api.call("PUT", path, changes)
    return {} if network is None else {"network": network}


def main() -> None:
    run(work, {
        "name": {"type": "str", "required": True},
        "state": PRESENCE,
        "vlan": {"type": "int"},
        "bridge": {"type": "str"},
        "description": {"type": "str"},
        "operators": {"type": "bool"},
        "check": {"type": "bool"},
    })


if __name__ == "__main__":
    main()
