# SPDX-License-Identifier: Apache-2.0
"""The scenario migrate, with the VM on a disk that all hosts share."""
import importlib

from lab import scenario

migrate = importlib.import_module("scenarios.migrate")

COVERS = migrate.COVERS
TAKES_VM = True


def run(s: scenario.Scenario) -> None:
    guest = s.take_vm()
    migrate.migrate(s, guest, s.lab.hosts)
    s.check_records(guest)
    s.check_no_resets()
