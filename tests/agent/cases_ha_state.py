# SPDX-License-Identifier: Apache-2.0
"""The HA state follows the bridges and files that hosts really have."""
import os
import pathlib
import subprocess

from loopback import BUILD, Cluster, Host, need, until


def obstacle(host: Host) -> str:
    """These hosts have no fencing, which `ha.reason` would name first."""
    return "".join(item["why"] for item in host.status()["ha"]["not_for"] if item.get("vm") == "web")


def case_ha_needs_bridges_and_files(c: Cluster) -> None:
    """A bridge or share that only the VM's host has, and a deleted kernel, keep it from failing over."""
    one, kernel = c.hosts[0], pathlib.Path(c.work, "share", "kernel")
    kernel.parent.mkdir()
    kernel.touch()
    subprocess.run(["ip", "link", "add", "ha-n1", "type", "bridge"], check=True)
    for host in c.hosts:
        host.stop()
        host.start("--vmm-path", os.path.join(BUILD, "tests/agent/fake_vm"), "--bridge", f"ha-{host.name}")
    c.whole()
    one.ok("vm", "create", "web", "--memory", "32M", "--kernel", str(kernel), "--net", "default", "--no-start")
    until("it starts where its bridge is", lambda: one.drover("vm", "start", "web").returncode == 0)
    until("the bridge is missed", lambda: "n2 lacks bridge ha-n2" in obstacle(one))
    one.refused("vm", "migrate", "web", "--to", "n2", says="needs bridge ha-n2")
    subprocess.run(["ip", "link", "add", "ha-n2", "type", "bridge"], check=True)
    until("the new bridge counts", lambda: not obstacle(one))
    for host in c.hosts[1:]:
        host.stop()
        host.start("--bridge", "ha-n2", inside=("unshare", "-m", "sh", "-c", 'mount -t tmpfs none "$0" && exec "$@"', str(kernel.parent)))
    c.whole()
    until("the share is missed", lambda: f"lacks {kernel}" in obstacle(one))
    for host in c.hosts[1:]:
        host.stop()
        host.start("--bridge", "ha-n2")
    c.whole()
    until("the share counts", lambda: not obstacle(one))
    kernel.unlink()
    until("the kernel is missed", lambda: f"lacks {kernel}" in obstacle(one), 90)
    need(one.vm("web")["host"] == "n1", "the VM has moved")


CASES = [case_ha_needs_bridges_and_files]
