# SPDX-License-Identifier: Apache-2.0
"""Drover is built as docs/how-to/install.md says, from a `git clone` of this checkout's last commit and from that clone's `make dist` archive.
Each build is installed on one bare host, and a VM migrates from each to the other."""
from __future__ import annotations

import functools
import os
import subprocess
from typing import TYPE_CHECKING

from lab import image, paths, scenario
from lab.installation import bare_hosts

if TYPE_CHECKING:
    from lab.cluster import Lab

COVERS = ("deploy",)
CLUSTER = False
LONG = True
HOSTS = 2
SOURCES = ("clone", "archive")
PANIC_ON_OOPS = "/proc/sys/kernel/panic_on_oops"
# The second build finds the first one's objects in ccache. install-strip saves the hosts' memory.
BUILD = """
export CCACHE_BASEDIR="$1" CCACHE_NOHASHDIR=1 PATH="/usr/lib/ccache:$PATH"
cd "$1"
build() {
    (cd "$1" && ./configure --prefix=/usr --sysconfdir=/etc && make -j"$(nproc)" && make install-strip DESTDIR="$PWD/../$1-root")
    install -D -m 644 "$1/deploy/droverd.conf.example" "$1-root/etc/drover/droverd.conf"
    tar -C "$1-root" -cf "$1.tar" .
}
git -c safe.directory='*' clone -q "file://$2" clone
(cd clone && ./autogen.sh)
build clone
make -C clone dist
mkdir unpacked
tar -C unpacked --strip-components=1 -xf clone/drover-*.tar.gz
git -C clone ls-files -z | xargs -0 -I FILE cmp clone/FILE unpacked/FILE
[ "$(. unpacked/deploy/lib.sh && source_revision)" = "$(git -C clone log -1 --abbrev=8 --format='%ct %h')" ]
(. unpacked/deploy/lib.sh && copy_sources archive)  # as deploy/quickstart does
build archive
rm -rf clone unpacked archive ./*-root
"""
INSTALL = ("tar -C / --keep-directory-symlink --no-overwrite-dir -xf /run/drover.tar && rm /run/drover.tar && "
           "systemctl daemon-reload && systemctl enable --now droverd drover-guests drover-kernel-trial")


@functools.cache
def builds() -> str:
    """The directory with a tar file of each installation."""
    head = subprocess.run(["git", "-c", "safe.directory=*", "-C", paths.TOP_DIR, "rev-parse", "HEAD"], capture_output=True, text=True, check=False)
    if not os.path.exists(f"{paths.TOP_DIR}/.git") or head.returncode != 0:
        raise scenario.Skipped("this tree is not a git checkout")
    return str(image.cached("from-source", "the builds from source", image.key_of([head.stdout, image.release(), BUILD], []),
                            lambda work, log: image.run(["bash", "-euo", "pipefail", "-c", BUILD, "build", work, paths.TOP_DIR], log)))


def before() -> None:
    builds()


def change_hosts(lab: Lab) -> None:
    bare_hosts.remove_drover(lab)


def run(s: scenario.Scenario) -> None:
    for host, source in zip(s.lab.hosts, SOURCES, strict=True):
        host.put(f"{builds()}/{source}.tar", "/run/drover.tar")
        host.run(INSTALL, timeout=180)
        s.check(host.run(f"cat {PANIC_ON_OOPS}").out == "1\n", "the host would continue after a kernel oops")
    said = s.lab.hosts[0].run(f"""mkdir -p /etc/sysctl.d; echo 'kernel.panic_on_oops = 0' > /etc/sysctl.d/own.conf; echo 0 > {PANIC_ON_OOPS}
        systemctl restart droverd; cat {PANIC_ON_OOPS}""", timeout=120).out
    s.check(said == "0\n", "the administrator's setting is overridden")
    guest = bare_hosts.first_migration(s)
    bare_hosts.migrate(s, guest)
    s.check_records(guest)
    s.check_no_resets()
