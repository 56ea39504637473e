# SPDX-License-Identifier: Apache-2.0
"""The scenario partition, with the VM on a disk that all hosts share."""
import importlib

from lab import scenario

partition = importlib.import_module("scenarios.partition")

COVERS = partition.COVERS
TAKES_VM = True


def run(s: scenario.Scenario) -> None:
    guest = s.take_vm()
    partition.cut_links(s, guest)
    s.check_records(guest)
    s.check_no_resets()
    s.leave_vm(guest)
