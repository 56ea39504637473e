# SPDX-License-Identifier: Apache-2.0
"""A guest's write waits for an export that is read-only or recreated. A hung export holds up no snapshots in another pool."""
from __future__ import annotations

import select
from typing import TYPE_CHECKING

from lab.pools import conformance, nfs

if TYPE_CHECKING:
    from lab.scenario import Scenario

COVERS = ("storage/nfs", "storage/shared", "vmm/chain")
LONG, FRESH, SPOILS, PATIENT, HOSTS = True, True, True, True, 1
READ_ONLY_S = 35  # longer than a failed read is repeated


def before() -> None:
    nfs.before()


def change_export(s: Scenario, subject: conformance.Subject) -> None:
    s.say("the export becomes read-only")
    nfs.export_again(subject.host, "ro,fsid=1")
    with subject.spawn(subject.next_write("/dev/vda", 3)) as link, link.makefile() as stream:
        s.check(not select.select([link], [], [], READ_ONLY_S)[0], "the write does not wait")
        nfs.export_again(subject.host, "rw,fsid=1")
        s.check(stream.read().endswith("exit 0\n"), "the write has failed")
    s.say("the export gets other file handles")
    nfs.export_again(subject.host, "rw,fsid=3")
    subject.write(4)
    subject.check_guest()


def hang_other_export(s: Scenario, subject: conformance.Subject) -> None:
    with nfs.Ganesha(s.lab.run.disks) as server:
        nfs.add_pool(s, server.source, "other")
        subject.ask("vm", "create", "idle", "--memory", "64M", "--firmware", "bios", "--disk", "8M,pool=other")
        subject.ask("vm", "pause", "idle")
        subject.ask("snapshot", "create", "idle", "one")
        s.say("the other server stops")
        server.stop()
        subject.ask("snapshot", "delete", "idle", "one")
        said = subject.host.run("drover snapshot create idle two", timeout=120, check=False)
        s.say(said.err.strip())
        s.check(said.status != 0, "a snapshot was taken without its server")
        subject.ask("snapshot", "create", subject.name, "one")
        subject.ask("snapshot", "delete", subject.name, "one")
        subject.until("the layer is merged", lambda: "-after-" not in subject.host.run(f"ls -R {nfs.KERNEL_EXPORT}").out)


def roll_back(subject: conformance.Subject) -> None:
    subject.ask("snapshot", "create", subject.name, "good")
    saved = bytearray(subject.content)
    subject.write(6)
    subject.ask("snapshot", "rollback", subject.name, "good", "--restart")
    subject.content = saved
    subject.wait_boot()
    subject.check_guest()


def run(s: Scenario) -> None:
    nfs.add_pool(s, nfs.serve_by_kernel(s.lab.hosts[0]))
    subject = conformance.Subject(s, "nas")
    change_export(s, subject)
    hang_other_export(s, subject)
    roll_back(subject)
