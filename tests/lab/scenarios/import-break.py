# SPDX-License-Identifier: Apache-2.0
"""The host that copies a VM out of a folder loses its power, and goes on when it is back: the VM has all its data then."""
from __future__ import annotations

import time
from typing import TYPE_CHECKING, Any

from lab import settings

if TYPE_CHECKING:
    from lab.scenario import Scenario

COVERS = ("importer", "node-agent/agent", "node-agent/decide")
FRESH = True
FOLDER = "/var/lib/drover/old"  # which a host still has after a power cut
DATA_MIB = 96
MAKE = f"""set -e
mkdir -p {FOLDER}
cd {FOLDER}
head -c {DATA_MIB}M /dev/urandom > web.raw
truncate -s 200M web.raw
qemu-img convert -O vmdk web.raw web.vmdk
sha256sum web.raw | cut -d' ' -f1 > sum
rm web.raw
sync
"""


def state(s: Scenario) -> dict[str, Any]:
    found: dict[str, Any] = s.cluster.read("/imports")["imports"][0]
    return found


def wait(s: Scenario, what: str, timeout: float, *, done: bool) -> None:
    end = time.monotonic() + timeout * settings.slack()
    while not (state(s)["state"] == "copied" if done else state(s)["permille"] >= 200):
        s.check(state(s)["state"] in ("copying", "copied") and time.monotonic() < end, f"{what}: {state(s)}")
        time.sleep(0.5)


def run(s: Scenario) -> None:
    host = s.lab.hosts[0]
    host.run(MAKE, timeout=180)
    host.run(f"drover import start {FOLDER} web --limit 3M", timeout=180)
    wait(s, "it is not under way", 400, done=False)
    host.power_cut()
    time.sleep(5)
    host.power_on()
    began = time.monotonic()
    wait(s, "it does not go on", 600, done=True)
    s.figure("power_on_to_copied_s", time.monotonic() - began)
    disk = s.cluster.read(f"/disks/{s.cluster.vm('web')['spec']['disks'][0]['disk']}")
    compared = host.run(f"test \"$(head -c 200M /dev/mapper/drover-{disk['uid']}-data | sha256sum | cut -d' ' -f1)\" = \"$(cat {FOLDER}/sum)\"", timeout=180, check=False)
    s.check_safety(compared.status == 0, f"the imported disk differs from its source: {compared.out}{compared.err}")


def end(s: Scenario) -> None:
    s.lab.hosts[1].run("drover import cancel web", check=False)
