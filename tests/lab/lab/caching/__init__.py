# SPDX-License-Identifier: Apache-2.0
"""The write cache of a VM's replicated disk, as its VMM reports it."""
from __future__ import annotations

import json
import time
from typing import TYPE_CHECKING, Any

from lab import settings

if TYPE_CHECKING:
    from lab.scenario import Scenario


def wait_status(s: Scenario, name: str, field: str, is_set: bool = True) -> Any:
    """Until that field of the VMM's status is set, or is not. Returns its value."""
    end = time.monotonic() + 60 * settings.slack()
    while True:
        vm = s.cluster.wait_vm(name, lambda vm: True, 60)
        said = s.lab.host(vm["host"]).run(["drover-vmm", "control", f"/run/drover/vms/{vm['id']}.{vm['epoch']}/control.sock", "status"], check=False)
        if said.status == 0 and bool(value := json.loads(said.out).get(field)) == is_set:
            return value
        s.check(time.monotonic() < end, f"the VMM of {name} {'has no' if is_set else 'still has'} {field}: {said.out}{said.err}")
        time.sleep(0.5)


def check_enabled(s: Scenario, name: str) -> None:
    """If the scenario runs with write caches, the VM must have one."""
    if settings.disk_cache() == "writeback":
        wait_status(s, name, "cached_disks")
        s.figure("cache", "writeback")
