#!/usr/bin/python
# SPDX-License-Identifier: Apache-2.0
from __future__ import annotations

DOCUMENTATION = r"""
module: user
short_description: Add, change or remove a user
description:
  - Manages a local user of the web UI and the API. Needs the C(admin) role.
extends_documentation_fragment: drover.cluster.connection
options:
  name:
    description: Name of the user, in lowercase letters, digits and hyphens.
    type: str
    required: true
  state:
    description: Whether the user exists. Removing a user ends the user's sessions.
    type: str
    choices: [present, absent]
    default: present
  role:
    description: Cluster-wide role. Required for a new user.
    type: str
    choices: [none, viewer, operator, admin]
  groups:
    description: All groups of the user. Case is ignored.
    type: list
    elements: str
  password:
    description:
      - Password of a new user. The password of an existing user is never changed.
      - Without it, a new user can log in only after C(drover user password) has printed a one-time password.
    type: str
"""

EXAMPLES = r"""
- name: Add an operator
  drover.cluster.user:
    name: anna
    role: operator
    groups: [helpdesk]
    password: "{{ vault_anna_password }}"
"""

RETURN = r"""
user:
  description: The user, as in C(drover user list --json). In check mode, the current state.
  returned: if the user exists
  type: dict
"""

from typing import Any

from ansible_collections.drover.cluster.plugins.module_utils.api import DroverError, path_of
from ansible_collections.drover.cluster.plugins.module_utils.task import PRESENCE, Task, check_name, run


def create(task: Task, path: str, groups: list[str] | None) -> Any:
    params = task.params
    if params["role"] is None:
        raise DroverError(f"user '{params['name']}' does not exist: specify role to add the user")
    if params["password"] is not None and not 10 <= len(params["password"].encode()) <= 256:
        raise DroverError("password: must have 10 to 256 characters")
    task.change("state", "absent", "present")
    task.change("role", None, params["role"])
    task.change("groups", None, groups)
    if not task.acts:
        return None
    user = task.api.call("POST", "/users", {"name": params["name"], "role": params["role"], "password": params["password"] or ""})
    try:
        return task.api.call("PUT", path + "/groups", {"groups": groups}) if groups else user
    except DroverError:
        task.api.call("DELETE", path)  # wrong groups must leave no user behind
        raise


def update(task: Task, path: str, user: Any, groups: list[str] | None) -> Any:
    regroups = task.change("groups", sorted(user["groups"]), groups)
    changes_role = task.change("role", user["role"], task.params["role"])
    if task.acts and regroups:
        user = task.api.call("PUT", path + "/groups", {"groups": groups})
    if task.acts and changes_role:
        user = task.api.call("PUT", path, {"role": task.params["role"]})
    return user


def work(task: Task) -> dict[str, Any]:
    name = check_name("name", task.params["name"])
    path = path_of("users", name)
    user = next((user for user in task.api.call("GET", "/users")["users"] if user["name"] == name), None)
    if task.params["state"] == "absent":
        if user is not None and task.change("state", "present", "absent") and task.acts:
            task.api.call("DELETE", path)
        return {}
    groups = None if task.params["groups"] is None else sorted({group.split("\\", 1)[-1].lower() for group in task.params["groups"]})
    user = create(task, path, groups) if user is None else update(task, path, user, groups)
    return {} if user is None else {"user": {field: value for field, value in user.items() if field != "password"}}


def main() -> None:
    run(work, {
        "name": {"type": "str", "required": True},
        "state": PRESENCE,
        "role": {"type": "str", "choices": ["none", "viewer", "operator", "admin"]},
        "groups": {"type": "list", "elements": "str"},
        "password": {"type": "str", "no_log": True},
    })


if __name__ == "__main__":
    main()
