# SPDX-License-Identifier: Apache-2.0
"""A VM with copies on two hosts moves to the second site and back, while a client writes records: none is missing or doubled. The second
site reaches only one host of the first, which is not the one that sends. The way back takes only what differs."""
from __future__ import annotations

import time
from typing import TYPE_CHECKING

from lab import own_disks, records, sites

if TYPE_CHECKING:
    from lab.scenario import Scenario

COVERS = ("standby", "consensus")
CLUSTER = False
FRESH = SPOILS = True
HOSTS = 3
LONG = True


def run(s: Scenario) -> None:
    two = sites.Sites(s)
    guest = own_disks.create_vm(s, size=sites.SIZE)
    own_disks.wait_copies(s, guest, 120)
    two.scribble(guest, 16)
    two.follow(two.token("--address", two.first[1].address), "--unencrypted")
    first = two.first_copy(guest.name)["versions"][0]
    s.check(first["sent_bytes"] >= 16 << 20, f"the first copy lacks something: {first}")
    refused = two.second.run(["drover", "standby", "start", guest.name, "--yes"], check=False)
    s.check_safety(refused.status == 1 and "standby switchover" in refused.err, f"a start beside a site that answers: {refused.err}")

    for here, there, name in ((two.office, two.cellar, "cellar"), (two.cellar, two.office, "office")):
        s.say(f"drover standby move {guest.name} --to {name}")
        began = time.monotonic()
        here.ask("standby", "move", guest.name, "--to", name, timeout=900)
        there.wait_vm(guest.name, lambda vm: True, 180)
        two.answers(guest)
        times = [moment for moment in guest.writer.answer_times if moment > began - 5]
        s.figure(f"to_{name}_silent_s", max(after - before for before, after in zip(times, times[1:])))
        refused = here.lab.hosts[0].run(["drover", "vm", "start", guest.name], check=False)
        s.check_safety(refused.status == 1 and name in refused.err, f"it starts where it has left: {refused.err}")

    back = [version for version in two.office.read(f"/standby/vms/{guest.name}")["versions"] if version["received"]]
    s.figure("back_sent_bytes", sum(version["sent_bytes"] for version in back))
    s.check(back and s.figures["back_sent_bytes"] < 4 << 20, f"more than the differences came back: {back}")
    s.check(two.fetch(guest.name)["sent_bytes"] < 4 << 20, "the second site needs more than the differences afterwards")
    s.check([disk["name"] for disk in two.office.read("/disks")["disks"] if disk["state"] != "removing"] == [guest.name], "the VM has other disks now")
    own_disks.wait_copies(s, guest, 300)
    guest.writer.stop()
    two.read_records(two.office, guest)
    problems = records.check_disk(guest.disk, guest.writer.acknowledged)
    s.figure("records_acknowledged", len(guest.writer.acknowledged))
    s.check_safety(not problems, "; ".join(problems))
    two.end()
