# SPDX-License-Identifier: Apache-2.0
"""The scenario power-cut, with the VM on a disk that all hosts share."""
import importlib

from lab import scenario

power_cut = importlib.import_module("scenarios.power-cut")

COVERS = power_cut.COVERS
TAKES_VM = True


def run(s: scenario.Scenario) -> None:
    guest = s.take_vm()
    power_cut.cut_power(s, guest)
    s.check_records(guest)
    s.check_no_resets()
    s.leave_vm(guest)
