#!/usr/bin/python
# SPDX-License-Identifier: Apache-2.0
from __future__ import annotations

DOCUMENTATION = r"""
module: vm
short_description: Create, change, start, shut down or delete a VM
description:
  - Manages a VM by its name, on whichever host it runs. Needs the C(operator) role, or C(admin) for host files, bridges and VLANs.
  - An omitted option leaves that setting unchanged. The cluster itself compares the settings, so C(4G) and C(4096M) are equal.
extends_documentation_fragment: drover.cluster.connection
options:
  name:
    description: Name of the VM.
    type: str
    required: true
  state:
    description: C(present) creates a stopped VM, and neither starts nor stops an existing one. C(started) also resumes a paused VM.
    type: str
    choices: [present, started, stopped, absent]
    default: present
  memory:
    description: Memory size with a unit, such as C(4G). Required for a new VM.
    type: str
  cpus:
    description: Number of vCPUs.
    type: int
  disks:
    description:
      - All disks and CD-ROM drives, with the fields of C(VmSpec.disks) in C(docs/reference/api-fields.md).
      - C(size) or C(image) creates a disk, and C(disk) attaches one. Use M(drover.cluster.disk) to enlarge a disk, or to change its C(pool).
      - Entries without C(disk) or C(path) match by position. A disk that is left out is detached, but not deleted.
    type: list
    elements: dict
  nics:
    description:
      - All NICs, with the fields of C(VmSpec.nics), such as C(network), C(vlan), C(ip) and C(gateway). Generated MAC addresses are kept.
      - A NIC loses the C(ip), C(ip6) and gateways that its entry omits. A new VM without this option has no NIC.
      - When an existing VM gets its first address, cloud-init replaces the SSH host keys, locks the default user's password and reruns the user data.
    type: list
    elements: dict
  tags:
    description: All tags of the VM.
    type: list
    elements: str
  description:
    description: Notes.
    type: str
  ha:
    description: Restart the VM on another host if its host fails.
    type: bool
  ssh_keys:
    description: SSH public keys for a cloud image. Like I(user_data), they apply only at the first boot.
    type: list
    elements: str
  user_data:
    description: cloud-init user data. It is hidden from logs, diffs and results.
    type: str
  container:
    description: Create a system container. The I(image) of its first disk is a root archive or an OCI image, and each other disk has a C(mount).
    type: bool
  env:
    description: All environment variables of a container's first process. They are hidden from logs, diffs and results.
    type: dict
  settings:
    description:
      - Any other fields of C(VmSpec), such as C(firmware), C(dns), C(hosts), C(init) or C(host_paths). A list is joined with commas.
      - C(smbios) is the list of all C(KEY=VALUE) strings.
    type: dict
  restart:
    description: Reboot a running VM if a change requires that. Otherwise such a change fails, and nothing is changed.
    type: bool
    default: false
  force:
    description: Power the VM off instead of shutting it down, when it is stopped, rebooted or deleted.
    type: bool
    default: false
  delete_disks:
    description: With I(state=absent), also delete the VM's cluster disks.
    type: bool
    default: false
"""

EXAMPLES = r"""
- name: Run a VM from a cloud image
  drover.cluster.vm:
    name: web
    state: started
    memory: 4G
    cpus: 2
    disks: [{image: debian-12.qcow2, size: 40G}]
    nics: [{bridge: br0}]
    ssh_keys: ["{{ lookup('file', '~/.ssh/id_ed25519.pub') }}"]
    tags: [production]
    settings: {firmware: uefi}

- name: Run a container
  drover.cluster.vm:
    name: dns
    state: started
    container: true
    memory: 256M
    disks: [{image: debian-13.tar.zst, size: 4G}, {size: 10G, mount: /srv}]
    nics: [{}]
"""

RETURN = r"""
vm:
  description: The VM, as C(drover vm show --json) prints it, without its user data and environment. In check mode, its current state.
  returned: if the VM exists
  type: dict
"""

import time
from typing import Any

from ansible_collections.drover.cluster.plugins.module_utils.api import DroverError, path_of
from ansible_collections.drover.cluster.plugins.module_utils.task import Task, check_name, run

OPTIONS = ("memory", "cpus", "disks", "nics", "tags", "description", "ha", "ssh_keys", "user_data", "container", "env")
SECRETS = ("user_data", "env")
# Templates yield strings for these, and the API takes only numbers.
NUMBERS = {"acpi_slot", "boot", "copies", "cpu_quota", "cpu_weight", "cpus", "ha_priority", "heartbeat", "iops", "machine", "mtu", "next_boot", "next_cpus",
           "queues", "ready_port", "sector", "start_order", "stop_timeout", "vlan", "vsock_cid"}
# YAML reads "on" and "off" as booleans.
SWITCHES = {"offload", "screen", "vhost", "watchdog"}
NO_HOST_S = 10  # placement takes a moment


def api_value(field: str, value: Any) -> Any:
    if field in ("disks", "nics"):
        return [api_fields(device) for device in value]
    if field == "env":
        return "\n".join(f"{name}={str(text).lower() if isinstance(text, bool) else text}" for name, text in value.items())
    if field == "smbios" and isinstance(value, list):
        return "\n".join(map(str, value))
    if field == "wwn" and isinstance(value, int):  # YAML reads 0x... as a number
        return f"{value:#018x}"
    if isinstance(value, list):
        return "\n".join(key.strip() for key in value) if field == "ssh_keys" else ",".join(map(str, value))
    if isinstance(value, bool):
        return ("on" if value else "off") if field in SWITCHES else value
    if field in NUMBERS:
        return int(value) if isinstance(value, str) and value.isdecimal() else value
    return str(value) if isinstance(value, int) else value


def api_fields(fields: dict[str, Any]) -> dict[str, Any]:
    return {field: api_value(field, value) for field, value in fields.items() if value is not None}


def requested_fields(task: Task) -> dict[str, Any]:
    settings = task.params["settings"] or {}
    for field in settings:
        if field in (*OPTIONS, "name", "start", "revision"):
            raise DroverError(f"settings: {field} does not belong here: use the module's own options")
    return api_fields({**settings, **{field: task.params[field] for field in OPTIONS}})


def note_changes(task: Task, changes: list[dict[str, Any]]) -> None:
    for change in changes:
        field, before, after = change["field"], change["from"], change["to"]
        if "warning" in change:
            task.module.warn(change["warning"])
        if field in ("disks", "nics"):
            for side, device in ((task.before, before), (task.after, after)):
                side.setdefault(field, []).extend([device] if device else [])
        elif field in SECRETS:
            task.change(field, "(hidden)", "(hidden, changed)")
        else:
            task.before[field], task.after[field] = before, after


def existing(vm: Any) -> Any:
    if vm is None:
        raise DroverError("the VM has been deleted meanwhile: see 'drover events'")
    return vm


def stop(task: Task, path: str) -> Any:
    task.api.call("POST", path + ("/kill" if task.params["force"] else "/stop"))

    def obstacle(vm: Any) -> str:
        if existing(vm)["wanted"] in ("running", "paused") and not vm["stale"]:
            raise DroverError(f"another request has cancelled the shutdown of VM '{vm['name']}': see 'drover task list'")
        return "" if vm["state"] == "stopped" else f"the VM is {vm['state']}"
    return task.wait(path, obstacle)


def wait_until_running(task: Task, path: str, old_epoch: int = -1) -> Any:
    """A reboot is complete when the VM runs under a later epoch."""
    had_host = time.monotonic()

    def obstacle(vm: Any) -> str:
        nonlocal had_host
        had_host = had_host if existing(vm)["state"] == "unowned" else time.monotonic()
        if (vm["state"] == "failed" and vm["reason"]) or time.monotonic() - had_host > NO_HOST_S:
            raise DroverError(f"VM '{vm['name']}' cannot start: {vm['reason']}")
        return "" if vm["state"] in ("running", "migrating") and vm["epoch"] > old_epoch else f"the VM is {vm['state']}"
    return task.wait(path, obstacle)


def stop_and_call(task: Task, vm: Any, method: str, request: str, body: Any = None) -> bool:
    """As one task of the cluster. False: its release or level has no such task."""
    if "task" not in vm:
        return False
    try:
        answer = task.api.call(method, request + ("&" if "?" in request else "?") + ("stop=kill" if task.params["force"] else "stop=shutdown"), body)
    except DroverError as error:
        if error.reason == "level_too_low":
            return False
        raise
    if answer.get("task"):
        task.wait_for_result(answer["task"])
    return True


def delete(task: Task, path: str, vm: Any) -> None:
    if vm["spec"].get("protected"):
        raise DroverError(f"VM '{vm['name']}' is protected against deletion: first set protected to false in settings")
    task.change("state", "present", "absent")
    if not task.acts:
        return
    request = f"{path}?disks={int(task.params['delete_disks'])}"
    if vm["state"] != "stopped" and not stop_and_call(task, vm, "DELETE", request):
        stop(task, path)
        task.api.call("DELETE", request)
    elif vm["state"] == "stopped":
        task.api.call("DELETE", request)


def compare(task: Task, path: str, spec: Any) -> Any:
    compared = task.api.call("POST", path + "/compare", spec)
    if task.module.check_mode and "refusal" in compared and not (task.params["state"] == "stopped" and compared["runs"]):  # that judges a restart
        task.module.warn(f"the cluster would refuse this change now: {compared['refusal']['message']}")
    return compared


def create(task: Task, path: str) -> Any:
    spec, starts = requested_fields(task), task.params["state"] == "started"
    try:
        note_changes(task, compare(task, path, {**spec, "start": starts})["changes"])
    except DroverError as error:
        task.excuse(error)
    task.before.clear()
    task.change("state", "absent", "started" if starts else "stopped")
    if not task.acts:
        return None
    vm = task.api.call("POST", "/vms", {**spec, "name": task.params["name"], "start": starts})
    return wait_until_running(task, path) if starts else vm


def update(task: Task, path: str, vm: Any) -> Any:
    """The spec keeps its revision, so a simultaneous change by another user is not overwritten."""
    spec, state = {**vm["spec"], **requested_fields(task)}, task.params["state"]
    try:
        compared = compare(task, path, spec)
    except DroverError as error:
        task.excuse(error)
        task.change("settings", "current", "requested")
        return vm
    changes = compared["changes"]
    reboots = bool(changes) and compared["restart"] and state != "stopped"
    if reboots and not task.params["restart"]:
        fields = ", ".join(dict.fromkeys(change["field"] for change in changes))
        raise DroverError(f"VM '{vm['name']}' is running, and changing {fields} requires a reboot: set restart to true, or state to stopped")
    note_changes(task, changes)
    if vm["epoch"] > 0 and not vm["spec"].get("container") and any(change["field"] in ("ssh_keys", "user", "user_data") for change in changes):
        task.module.warn("cloud-init applies ssh_keys, user and user_data only at the first boot: make this change in the guest too")
    runs = vm["wanted"] == "running" and vm["state"] in ("running", "migrating")
    starts = state == "started" and not runs and task.change("state", vm["state"], "started")
    stops = state == "stopped" and task.change("state", vm["state"], "stopped")
    if not task.acts:
        return vm
    if stops and changes and stop_and_call(task, vm, "PUT", path, spec):
        return existing(task.api.find(path))
    if stops:
        vm = stop(task, path)
        spec = {**vm["spec"], **requested_fields(task)}
    if reboots:
        restart = task.api.call("POST", path + "/restart", {"spec": spec, "kill": task.params["force"]}).get("task")
        if restart:  # the VM also runs again after a failed change
            task.wait_for_result(restart)
        return wait_until_running(task, path, vm["epoch"])
    if changes:
        vm = task.api.call("PUT", path, spec)
    if starts:
        task.api.call("POST", path + ("/resume" if vm["wanted"] == "paused" else "/start"))
        return wait_until_running(task, path)
    return vm


def work(task: Task) -> dict[str, Any]:
    path = path_of("vms", check_name("name", task.params["name"]))
    vm = task.api.find(path)
    if task.params["state"] == "absent":
        if vm is not None:
            delete(task, path, vm)
        return {}
    vm = create(task, path) if vm is None else update(task, path, vm)
    if vm is None:
        return {}
    for field in SECRETS:
        vm["spec"].pop(field, None)
    return {"vm": vm}


def main() -> None:
    run(work, {
        "name": {"type": "str", "required": True},
        "state": {"type": "str", "choices": ["present", "started", "stopped", "absent"], "default": "present"},
        "memory": {"type": "str"},
        "cpus": {"type": "int"},
        "disks": {"type": "list", "elements": "dict"},
        "nics": {"type": "list", "elements": "dict"},
        "tags": {"type": "list", "elements": "str"},
        "description": {"type": "str"},
        "ha": {"type": "bool"},
        "ssh_keys": {"type": "list", "elements": "str", "no_log": False},
        "user_data": {"type": "str", "no_log": True},
        "container": {"type": "bool"},
        "env": {"type": "dict", "no_log": True},
        "settings": {"type": "dict"},
        "restart": {"type": "bool", "default": False},
        "force": {"type": "bool", "default": False},
        "delete_disks": {"type": "bool", "default": False},
    })


if __name__ == "__main__":
    main()
