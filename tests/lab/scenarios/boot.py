# SPDX-License-Identifier: Apache-2.0
"""A VM with a stock Debian kernel boots, sees its processors, replicated disk and network, answers, and shuts
down cleanly when asked."""
from lab import drover, own_disks, records

COVERS = ("node-agent/vmms", "node-agent/api", "cli", "proto", "vmm/boot", "node-agent")


def check_commands(s, name: str) -> None:
    """The scenarios read the API; people see the same by these commands."""
    host = s.lab.hosts[0]
    for path, words in ((f"/vms/{name}", ("vm", "show", name)), ("/nodes", ("node", "list")), ("/cluster", ("cluster", "status"))):
        read, shown = host.api(path), drover.command(host, *words)
        s.check(read.keys() == shown.keys() and read, f"{words} shows {shown}, {path} has {read}")
    read, shown = host.api("/events?limit=1000&after=0")["events"], drover.command(host, "events", "--limit", "1000", "--after", "0")
    s.check(shown[:len(read)] == read and read, f"drover events shows {shown}, the API has {read}")


def run(s):
    guest = own_disks.take_vm(s)
    check_commands(s, guest.name)
    status = records.status(guest.address)
    s.check(status["cpus"] == 2 and status["disks"] == 1 and status["nics"] == 1, f"the guest sees {status}")
    own_disks.stop_and_compare(s, guest)
    s.cluster.ask("vm", "start", guest.name)
    s.cluster.wait_vm(guest.name, lambda vm: True, 60)
    again = records.wait_answer(guest.address, records.BOOT_S)
    s.check(again is not None, "the VM does not answer after it was started again")
    s.check(again["boot"] != status["boot"], "the VM was not really stopped")
    s.check_safety(again["records"] == len(guest.writer.acknowledged), "records are gone")
    s.check_no_resets()
    s.leave_vm(guest)
