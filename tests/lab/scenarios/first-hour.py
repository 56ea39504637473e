# SPDX-License-Identifier: Apache-2.0
"""From bare hosts to a VM that answers, one command each: bridges on the hosts' cards, a cluster, a cloud image that lets in whom the
command names. A bridge that cuts its host off is taken back by itself."""
from __future__ import annotations

import concurrent.futures
import glob
import os
import socket
import subprocess
import time
from typing import TYPE_CHECKING

from lab import cloud_image
from lab.host import API_SOCKET

if TYPE_CHECKING:
    from lab.cluster import Lab
    from lab.host import Host
    from lab.scenario import Scenario

COVERS = ("node-agent/network", "node-agent/vmms", "cli")
CLUSTER, FRESH, SPOILS = False, True, True
ADDRESS = "10.77.0.150"
IMAGE = "/srv/debian-13.qcow2"
# Settings that keep the card down as soon as it belongs to a bridge.
BROKEN = "/run/systemd/network/0-drover-eth0.network.d"
BARE = """
systemctl stop droverd
ip link del drover0
sed -i /^bridge/d /etc/drover/droverd.conf
mkdir -p /etc/systemd/network
# Lab hosts have no udev, for which systemd-networkd would wait if it could write to /sys. systemd 257 ignores ReadOnlyPaths for it.
mkdir -p /etc/systemd/system/systemd-networkd.service.d
printf '[Service]\\nBindReadOnlyPaths=/sys\\n' > /etc/systemd/system/systemd-networkd.service.d/lab.conf
systemctl daemon-reload
printf '[Match]\\nName=eth0\\n\\n[Network]\\nAddress={address}/24\\n' > /etc/systemd/network/eth0.network
systemctl start systemd-networkd droverd
"""


def before() -> None:
    cloud_image.ensure()


def make_bare(lab: Lab) -> None:
    """As the Debian installer leaves a server: the address is the card's, by systemd-networkd."""
    def one(host: Host) -> None:
        host.run(BARE.format(address=host.address), timeout=90)
        host.run(f"until ip -o address show eth0 | grep -q {host.address}/; do sleep 0.2; done")
        host.wait_socket(API_SOCKET, 60)
    with concurrent.futures.ThreadPoolExecutor(len(lab.hosts)) as pool:
        list(pool.map(one, lab.hosts))


def answers(host: Host) -> bool:
    """Also by a refusal."""
    try:
        socket.create_connection((host.address, 9), 20).close()
    except ConnectionRefusedError:
        return True
    except OSError:
        return False
    return True


def bridge_that_cuts_off(s: Scenario, host: Host) -> None:
    host.run(f"mkdir -p {BROKEN} && printf '[Link]\\nActivationPolicy=always-down\\n' > {BROKEN}/down.conf")
    began = time.monotonic()
    result = host.run("drover node bridge", timeout=120, check=False)
    s.figure("taken_back_s", time.monotonic() - began)
    s.check(result.status != 0 and "nothing was changed" in result.err, f"it was not taken back: {result.out}{result.err}")
    s.check(answers(host), f"{host.name} does not answer any more")
    s.check("br0" not in host.run("ip -o link").out, "the bridge is still there")
    host.run(f"rm -r {BROKEN}")


def run(s: Scenario) -> None:
    make_bare(s.lab)
    first, second = s.lab.hosts[:2]
    bridge_that_cuts_off(s, second)
    made = first.run("drover cluster init --bridge", timeout=150)
    s.check("br0 has taken over the address and the link of eth0" in made.out, f"{made.out}{made.err}")
    token = first.run("drover cluster token").out.strip()
    second.run(f"drover cluster join {token} --bridge", timeout=150)
    for host in (first, second):
        s.check(answers(host), f"{host.name} does not answer behind its bridge")
        s.check(host.address in host.run("ip -o address show br0").out, f"{host.name}: br0 has no address")
    key = os.path.join(s.lab.run.disks, "id")
    for path in glob.glob(key + "*"):
        os.unlink(path)  # of a first try
    subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key], check=True)
    disk = os.path.join(s.lab.run.disks, "cloud.qcow2")
    cloud_image.write(s.lab, disk, ADDRESS)
    first.put(disk, IMAGE)
    first.put(key + ".pub", "/root/id.pub")
    began = time.monotonic()
    created = first.run(f"drover vm create web --disk {IMAGE} --ssh-key /root/id.pub --memory 256M", timeout=150)
    s.figure("create_s", time.monotonic() - began)
    s.check("running" in created.out, created.out)
    end, shown = time.monotonic() + 120, ""
    while ADDRESS not in shown and time.monotonic() < end:
        shown = first.run("drover vm list").out
        time.sleep(1)
    s.figure("create_to_address_s", time.monotonic() - began)
    s.check(ADDRESS in shown, f"its address is not told: {shown}")
    login = subprocess.run(["ssh", "-i", key, "-o", "StrictHostKeyChecking=no", "-o", "UserKnownHostsFile=/dev/null", "-o", "BatchMode=yes",
                            "-o", "ConnectTimeout=60", f"debian@{ADDRESS}", "hostname; cat /etc/instance-id"],
                           capture_output=True, text=True, check=False, timeout=100)
    s.figure("create_to_login_s", time.monotonic() - began)
    s.check(login.returncode == 0 and login.stdout.startswith("web\ndrover-"), f"no login: {login.stdout} {login.stderr}"
            f"{first.run('timeout 5 drover vm console --lines 20 web', check=False).out}")
