# SPDX-License-Identifier: Apache-2.0
"""This machine's Ansible runs old_ansible.yml with the collection that a host had before its upgrade."""
from __future__ import annotations

import json
import os
import pathlib
import subprocess
from typing import TYPE_CHECKING

from .. import drover

if TYPE_CHECKING:
    from ..host import Host
    from ..scenario import Scenario

PLAYBOOK = pathlib.Path(__file__).with_suffix(".yml")
OBJECTS = 5  # that the playbook creates or deletes
# A stock host's certificate has its name, but not its IP address.
WITH_NAMES = ["unshare", "--mount", "sh", "-c", 'mount --bind "$HOME/hosts" /etc/hosts && exec "$@"', "sh"]


def _home(s: Scenario) -> pathlib.Path:
    return pathlib.Path(s.lab.run.disks, "old-ansible")


def install(s: Scenario, host: Host) -> None:
    home = _home(s)
    (home / ".ansible").mkdir(parents=True, exist_ok=True)
    host.run("tar -C /usr/share/ansible -cf /run/ansible.tar collections")
    host.get("/run/ansible.tar", f"{home}/ansible.tar")
    subprocess.run(["tar", "-C", f"{home}/.ansible", "-xf", f"{home}/ansible.tar"], check=True)
    host.get("/var/lib/drover/ca.pem", f"{home}/ca.pem")
    (home / "token").write_text(drover.command(host, "token", "add", "ansible", "--role", "admin")["token"])
    (home / "hosts").write_text(f"127.0.0.1 localhost\n{host.address} {host.name}\n")
    (home / "drover.yml").write_text("plugin: drover.cluster.inventory\ninclude_hosts: true\n")
    (home / "cd.iso").write_bytes(bytes(32768) + b"\x01CD001\x01" + bytes(8185))


def play(s: Scenario, host: Host, changed: int, **variables: str) -> None:
    home = _home(s)
    environment = {"PATH": os.environ["PATH"], "LC_ALL": "C.UTF-8", "HOME": str(home), "DROVER_CA": f"{home}/ca.pem",
                   "DROVER_URL": f"https://{host.name}:7443", "DROVER_TOKEN": (home / "token").read_text()}
    s.say(f"old Ansible collection: {variables}")
    done = subprocess.run([*WITH_NAMES, "ansible-playbook", "-i", f"{home}/drover.yml", "-e", json.dumps({"host": host.name, **variables}), PLAYBOOK],
                          env=environment, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=900, check=False)
    s.check(done.returncode == 0 and f" changed={changed} " in done.stdout, f"expected {changed} changes: {done.stdout} {done.stderr}")
