# SPDX-License-Identifier: Apache-2.0
"""Packages that are newer than those of stock hosts, in a repository of each host's own."""
from __future__ import annotations

import glob
import hashlib
import os
import subprocess
import tempfile
from typing import TYPE_CHECKING

from .. import image, repository, servers

if TYPE_CHECKING:
    from ..host import Host
    from ..scenario import Scenario

FOLDER = "/srv/newer"
CONTROL = "Package: {name}\nVersion: {version}\nArchitecture: all\nMaintainer: lab <root@localhost>\nDescription: something to update\n"
DOWNLOAD = """cd "$0" && mkdir -p lists/partial && : > status && echo "$2" > sources &&
own_apt() { apt-get -qy -o Dir::Etc::sourcelist="$0/sources" -o Dir::Etc::sourceparts=- -o Dir::State::Lists="$0/lists" \\
    -o Dir::State::status="$0/status" -o Dir::Cache="$0" "$@"; } &&
own_apt update && own_apt download "$1" && mv "$1"_*.deb "$1.deb" && rm -rf lists ./*.bin"""


def _write(root: str, path: str, text: str, mode: int = 0o644) -> None:
    target = os.path.join(root, path)
    os.makedirs(os.path.dirname(target), exist_ok=True)
    with open(target, "w", encoding="utf-8") as file:
        file.write(text)
    os.chmod(target, mode)


def _build(root: str, target: str) -> str:
    subprocess.run(["dpkg-deb", "-Zgzip", "-z1", "--root-owner-group", "--build", root, target], check=True, stdout=subprocess.DEVNULL)
    return target


def make(folder: str, name: str, version: str, postinst: str = "", setting: str = "") -> str:
    """A package's file. `setting`: what its /etc/NAME.conf says, which people may change."""
    root = os.path.join(folder, f"{name}-{version}")
    _write(root, "DEBIAN/control", CONTROL.format(name=name, version=version))
    if postinst:
        _write(root, "DEBIAN/postinst", f"#!/bin/sh\n{postinst}\n", 0o755)
    if setting:
        _write(root, "DEBIAN/conffiles", f"/etc/{name}.conf\n")
        _write(root, f"etc/{name}.conf", setting + "\n")
    return _build(root, os.path.join(folder, f"{name}_{version}_all.deb"))


def make_drover(folder: str) -> tuple[str, list[str]]:
    """The hosts' own packages of Drover, with a later version; which one that is."""
    packages, version = [], ""
    pool = os.path.join(os.path.dirname(repository.ensure(image.stock_release())), "repository/pool", image.stock_release())
    for name in ("drover", "drover-host"):
        root = os.path.join(folder, name)
        subprocess.run(["dpkg-deb", "-R", *glob.glob(f"{pool}/{name}_*_amd64.deb"), root], check=True)
        with open(os.path.join(root, "DEBIAN/control"), encoding="utf-8") as file:
            control = file.read()
        old = next(line.split()[1] for line in control.splitlines() if line.startswith("Version: "))
        version = old + "+1"
        _write(root, "DEBIAN/control", control.replace(old, version))
        packages.append(_build(root, os.path.join(folder, f"{name}_newer_amd64.deb")))
    return version, packages


def download(name: str) -> str:
    """Debian's file of one package for stock hosts. The first call needs the network: make it in `before()`."""
    def fetch(work: str, log: str) -> None:
        image.run(["sh", "-c", DOWNLOAD, work, name, "\n".join(image.sources(image.stock_release()))], log)

    return f"{image.cached(name, f'the package {name}', image.stock_release(), fetch)}/{name}.deb"


def index_entry(package: str) -> str:
    with open(package, "rb") as file:
        data = file.read()
    control = subprocess.run(["dpkg-deb", "-f", package], check=True, capture_output=True, text=True).stdout
    return f"{control}Filename: ./{os.path.basename(package)}\nSize: {len(data)}\nSHA256: {hashlib.sha256(data).hexdigest()}\n"


def offer(s: Scenario, packages: list[str]) -> None:
    """apt of each host finds these from now on, and none of an earlier call."""
    with tempfile.NamedTemporaryFile("w", encoding="utf-8") as index:
        index.write("\n".join(index_entry(package) for package in packages))
        index.flush()

        def put(host: Host) -> None:
            host.run(f"rm -rf {FOLDER} && mkdir -p {FOLDER} && echo 'deb [trusted=yes] file:{FOLDER} ./' > /etc/apt/sources.list.d/newer.list")
            for package in packages:
                host.put(package, f"{FOLDER}/{os.path.basename(package)}")
            host.put(index.name, f"{FOLDER}/Packages")

        servers.at_once(put, s.lab.hosts)


def version(host: Host, name: str) -> str:
    return host.run(f"dpkg-query -W -f '${{Version}}' {name}").out.strip()
