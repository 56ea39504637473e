# SPDX-License-Identifier: Apache-2.0
"""The VM's generation ID: the guest keeps it over restarts and moves, and hears of another one when it comes out of a file."""
import os
import re
import time

from process import Vmm, guest, wait_until

ID = "3d0c1a5e-8f2b-4b6e-9d37-5a1f0c9e2b44"


def told(vm, what):
    """The ID as the guest has read it."""
    found = wait_until(lambda: re.search(what + r" ([0-9a-f]{32})\n", vm.text()), 20, f"the guest's line '{what}'")
    # Some nested KVMs deliver each level-triggered interrupt once more, also that of the power button. A line that stays up comes without end.
    time.sleep(0.2)
    text = vm.text()
    interrupts = len(re.findall("renewed|slots", re.sub(r"id [0-9a-f]{32}\nslots", "", text)))
    assert text.count("stray") <= interrupts, text
    return found[1]


def test_guest_reads_its_generation_id(folder):
    with Vmm(folder, guest("generation"), "--generation", ID) as vm:
        assert told(vm, "id") == ID.replace("-", "")
    ids = []
    for name in ("one", "one", "two"):
        with Vmm(folder, guest("generation"), name=name) as vm:
            ids.append(told(vm, "id"))
            vm.command("quit")
            vm.ended()
    assert ids[0] == ids[1] != ids[2], ids


def test_generation_id_of_a_restored_guest_is_new(folder):
    snapshot = os.path.join(folder, "snapshot")
    with Vmm(folder, guest("generation"), "--generation", ID) as source:
        told(source, "id")
        source.command("snapshot", snapshot)
        with Vmm(folder, guest("generation"), "--incoming", "tcp:127.0.0.1:0", "--generation", ID, name="moved") as target:
            source.command("migrate", target.command("status")["incoming_uri"])
            wait_until(lambda: target.command("status")["state"] == "running", 20, "the moved guest")
            assert "renewed" not in target.text(), target.text()
    ids = []
    for name in ("once", "twice"):
        with Vmm(folder, guest("generation"), "--incoming", "file:" + snapshot, "--generation", ID, name=name) as vm:
            ids.append(told(vm, "renewed"))
    assert len({ID.replace("-", ""), *ids}) == 3, ids
