# SPDX-License-Identifier: Apache-2.0
"""Hosts that run the programs of the release before."""
from __future__ import annotations

import concurrent.futures
import functools
import os
import subprocess
from typing import TYPE_CHECKING

from . import paths
from .scenario import Skipped

if TYPE_CHECKING:
    from .cluster import Lab
    from .host import Host

OLD = "5823d9b"
NOT_HERE = 77  # exit status of tests/lab/release: this checkout lacks the commit
PROGRAMS = {"droverd": "/usr/sbin", "drover": "/usr/bin", "drover-vmm": "/usr/bin"}


@functools.cache
def _build(*words: str) -> str:
    made = subprocess.run([os.path.join(paths.LAB_DIR, "release"), *words], check=False, capture_output=True, text=True)
    if made.returncode != 0:
        problem = made.stderr.strip().rpartition("error: ")[2]
        raise Skipped(problem) if made.returncode == NOT_HERE else paths.LabError(problem)
    return made.stdout.strip()


def folder(commit: str = OLD) -> str:
    """Of its programs; built on first use, which needs this machine's network: call it in before()."""
    return _build(commit)


def packages(commit: str) -> str:
    """The repository of that commit's own Debian packages, as a tar file. Built on first use, as folder() is."""
    return _build("--packages", commit)


def put_programs(host: Host, source: str) -> None:
    """Others from a build folder; droverd is started anew, VMs go on."""
    host.run("systemctl stop droverd")
    for name, target in PROGRAMS.items():
        host.put(os.path.join(source, name), f"{target}/{name}")
    host.run("systemctl start droverd")


def install(host: Host) -> None:
    """As its `make install` did. That release knows neither systemd's watchdog nor the setting health-ignore."""
    host.run("systemctl stop droverd; rm -rf /var/lib/drover/* /run/drover; "
             "mv /etc/systemd/system/droverd.service /usr/lib/systemd/system/; "
             "sed -i /^Watchdog/d /usr/lib/systemd/system/droverd.service; sed -i /^health-ignore/d /etc/drover/droverd.conf; "
             "ln -sf /usr/lib/systemd/system/droverd.service /etc/systemd/system/multi-user.target.wants/; systemctl daemon-reload")
    put_programs(host, folder())


def install_all(lab: Lab) -> None:
    with concurrent.futures.ThreadPoolExecutor(len(lab.hosts)) as pool:
        list(pool.map(install, lab.hosts))
