# SPDX-License-Identifier: Apache-2.0
"""What all modules share: the connection options, the diff, waiting, and the result."""
from __future__ import annotations

import re
import time
from collections.abc import Callable
from typing import Any

from ansible.module_utils.basic import AnsibleModule, env_fallback
from ansible_collections.drover.cluster.plugins.module_utils.api import POLL_S, SOCKET_PATH, Api, DroverError

CONNECTION = {
    "url": {"type": "list", "elements": "str", "fallback": (env_fallback, ["DROVER_URL"])},
    "token": {"type": "str", "no_log": True, "fallback": (env_fallback, ["DROVER_TOKEN"])},
    "ca_path": {"type": "path", "fallback": (env_fallback, ["DROVER_CA"])},
    "socket": {"type": "path", "default": SOCKET_PATH, "fallback": (env_fallback, ["DROVER_SOCKET"])},
    "timeout": {"type": "int", "default": 900},
}
PRESENCE = {"type": "str", "choices": ["present", "absent"], "default": "present"}


def check_name(option: str, name: str) -> str:
    """Before the first request, so that check mode refuses what a real run would."""
    if not re.fullmatch(r"[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?", name):
        raise DroverError(f"{option}: {name!r} is not valid: use 1 to 63 of a-z, 0-9 and '-', starting and ending with a letter or digit")
    return name


class Task:
    """One run of a module. A module notes each difference with `change`, and then acts if `acts` says so."""

    def __init__(self, module: AnsibleModule) -> None:
        self.module, self.params = module, module.params
        self.api = Api(self.params["url"], self.params["token"], self.params["ca_path"], self.params["socket"])
        self.before: dict[str, Any] = {}
        self.after: dict[str, Any] = {}

    def change(self, field: str, before: Any, after: Any) -> bool:
        """Whether they differ. None as `after` leaves the field as it is."""
        if after is None or before == after:
            return False
        if before is not None:
            self.before[field] = before
        self.after[field] = after
        return True

    @property
    def acts(self) -> bool:
        return bool(self.after) and not self.module.check_mode

    def excuse(self, error: DroverError) -> None:
        """In check mode, an earlier task has not created what this one refers to."""
        if error.status != 404 or not self.module.check_mode:
            raise error
        self.module.warn(f"this task fails unless an earlier one creates what is missing: {error}")

    def wait(self, path: str, obstacle: Callable[[Any], str]) -> Any:
        """Polls the object until `obstacle` returns "", and returns it. A deleted object is None."""
        deadline = time.monotonic() + self.params["timeout"]
        while True:
            found = self.api.find(path)
            text = obstacle(found)
            if not text:
                return found
            if time.monotonic() > deadline:
                raise DroverError(f"after {self.params['timeout']} s, {text}: raise timeout, or see 'drover events'")
            time.sleep(POLL_S)

    def wait_for_result(self, task_id: str) -> None:
        """Until that task of the cluster has completed."""
        def obstacle(found: Any) -> str:
            if found is not None and found["state"] in ("failed", "cancelled"):
                raise DroverError(f"{found['title']}: {found['state']}: {found['detail']}")
            return "" if found is not None and found["state"] == "completed" else f"task {task_id} has not finished"
        self.wait(f"/tasks/{task_id}", obstacle)


def run(work: Callable[[Task], dict[str, Any]], arguments: dict[str, Any], **rules: Any) -> None:
    module = AnsibleModule(argument_spec={**CONNECTION, **arguments}, supports_check_mode=True, **rules)
    try:
        task = Task(module)
        result = work(task)
    except DroverError as error:
        module.fail_json(msg=str(error))
    else:
        module.exit_json(changed=bool(task.after), diff={"before": task.before, "after": task.after}, **result)
