# SPDX-License-Identifier: Apache-2.0
"""VMs that another product has left in a host's folder come over: copied one after the other, also over a restart of droverd; one starts here with
all its data, and goes back; none can start before it has come, or after it was given back."""
from __future__ import annotations

import time
from typing import TYPE_CHECKING, Any

from lab import drover, net, records, settings

if TYPE_CHECKING:
    from lab.scenario import Scenario

COVERS = ("importer", "node-agent/agent", "node-agent/decide", "consensus")
FRESH = True
FOLDER = "/run/old"
NAMES = ("web", "db")
FIRST_MIB, DATA_MIB = 100, 16  # between what the records server writes; /run has little room
ADDRESS = "10.77.0.117"
MAKE = f"""set -e
mkdir -p {FOLDER}
cd {FOLDER}
for name in {" ".join(NAMES)}; do
    truncate -s 640M /run/$name.raw
    dd if=/dev/urandom of=/run/$name.raw bs=1M seek={FIRST_MIB} count={DATA_MIB} conv=notrunc status=none
    qemu-img convert -O vmdk /run/$name.raw $name.vmdk
done
"""


def imports(s: Scenario) -> dict[str, dict[str, Any]]:
    return {one["vm"]: one for one in s.cluster.read("/imports")["imports"]}


def wait(s: Scenario, name: str, state: str, timeout: float = 600) -> dict[str, Any]:
    end = time.monotonic() + timeout * settings.slack()
    while True:
        found = imports(s).get(name, {"state": "over"})
        if found["state"] == state:
            return found
        s.check(found["state"] != "failed" and time.monotonic() < end, f"{name} is not {state}: {found}")
        time.sleep(0.5)


def refused(s: Scenario, words: str, reason: str) -> None:
    said = s.lab.hosts[0].run(f"drover {words}", check=False)
    s.check(said.status != 0 and reason in said.err, f"drover {words}: {said.out} {said.err}")


def describe(s: Scenario, name: str) -> None:
    """It boots the lab's kernel: a whole system takes an emulated host minutes."""
    s.cluster.ask("vm", "set", name, "--firmware", "", "--kernel", drover.KERNEL, "--initrd", drover.INITRD, "--memory", drover.GUEST_MEMORY,
                  "--net", "default", "--cmdline", f"console=ttyS0 quiet panic=-1 lab.address={ADDRESS}/24{drover.QUICKER}")


def check_data(s: Scenario, name: str) -> None:
    """On the copy of the host that has the folder."""
    disk = s.cluster.read(f"/disks/{s.cluster.vm(name)['spec']['disks'][0]['disk']}")
    compared = s.lab.hosts[0].run(f"cmp -i {FIRST_MIB << 20} -n {DATA_MIB << 20} /run/{name}.raw /dev/mapper/drover-{disk['uid']}-data", timeout=120, check=False)
    s.check_safety(compared.status == 0, f"the imported disk differs from its source: {compared.out}{compared.err}")


def run(s: Scenario) -> None:
    host = s.lab.hosts[0]
    host.run(MAKE, timeout=180)
    s.say(host.run(f"drover import list {FOLDER}", timeout=120).out.strip())
    began = time.monotonic()
    host.run(f"drover import start {FOLDER} {' '.join(NAMES)} --limit 3M", timeout=180)
    refused(s, "vm start web", "drover import cutover web")
    describe(s, "web")
    while not any(one["working"] for one in imports(s).values()):
        s.check(time.monotonic() < began + 300 * settings.slack(), f"no copy was seen in progress: {imports(s)}")
        time.sleep(0.2)
    host.run("systemctl restart droverd", timeout=120)
    for name in NAMES:
        wait(s, name, "copied")
    s.figure("copies_s", time.monotonic() - began)
    net.forget(ADDRESS)
    began = time.monotonic()
    host.run("drover import finish web", timeout=60)
    s.say(str(wait(s, "web", "here")))
    s.cluster.ask("vm", "kill", "web")
    s.cluster.ask("vm", "set", "web", "--virtio")  # the lab's kernel has no other drivers
    s.cluster.ask("vm", "start", "web")
    s.check(records.wait_answer(ADDRESS, records.BOOT_S) is not None, "web does not answer here")
    s.figure("finish_to_answer_s", time.monotonic() - began)
    check_data(s, "web")
    tasks = {task["target"]: task["state"] for task in s.cluster.ask("task", "list", "--kind", "import")["tasks"]}
    s.check(tasks == {"web": "completed", "db": "waiting"}, f"the import tasks: {tasks}")
    host.run("drover import undo web", timeout=60)
    wait(s, "web", "undone")
    s.check_safety(s.cluster.vm("web")["state"] == "stopped", "it runs at both places")
    refused(s, "vm start web", "--anyway")
    host.run("drover import cancel web db", timeout=60)
    s.check(imports(s) == {} and s.cluster.read("/vms")["vms"] == [], "something of them is left")
    s.check(host.run("ls /var/lib/drover | grep import- | grep -v known", check=False).out == "", "a login or notes are left")


def end(s: Scenario) -> None:
    for name in NAMES:
        s.lab.hosts[0].run(f"drover import cancel {name}; drover vm delete {name} --disks", check=False)
