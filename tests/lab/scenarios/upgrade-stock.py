# SPDX-License-Identifier: Apache-2.0
"""Stock Debian hosts with the packages of 1c5d3d25 run a VM that has a snapshot, a backup and a recovery point at a DR site.
That release's `drover cluster update` installs this tree's packages, first at the primary site and then at the DR site. The guest keeps
running and loses no record, all stored data opens, and the old CLI still works."""
from __future__ import annotations

from typing import TYPE_CHECKING

from lab import old_release
from lab.installation import upgrade
from lab.installation.upgrade import Upgrade

if TYPE_CHECKING:
    from lab.scenario import Scenario

COVERS = ("update", "deploy/debian", "consensus", "backup", "standby", "cli")
INSTALLED_RELEASE = "1c5d3d25"
STOCK = LONG = FRESH = SPOILS = True
PATIENT = True  # two hosts have no quorum while an agent restarts, which takes an emulator up to 10 s
CLUSTER = False
HOSTS = 3


def before() -> None:
    old_release.packages(INSTALLED_RELEASE)


def replicate_to_old_site(u: Upgrade) -> None:
    u.replicate("level_2_to_old")
    u.s.check(u.two.office.read("/cluster")["settings"]["heal_minutes"] == 30, "heal-after has lost the default of level 2")
    u.raise_level(u.two.office)
    u.check_recovery_point("mixed-point", u.replicate("level_4_to_old"))
    # The old release would wait for a second replica of its disk before it updates the site's only host.
    u.command(u.two.second, "vm", "delete", "mixed-point", "--disks")


def upgrade_dr_site(u: Upgrade) -> None:
    u.update("dr", u.two.cellar)
    u.raise_level(u.two.cellar)
    u.check_recovery_point("new-point", u.replicate("both_upgraded"))
    u.check_recovery_point("old-point", u.moments["old point"])


def run(s: Scenario) -> None:
    Upgrade(s, dr_options=("--unencrypted",)).run(
        upgrade.store_with_old_release, upgrade.upgrade_primary_site, replicate_to_old_site, upgrade.use_old_cli,
        upgrade.back_up_incrementally, upgrade_dr_site, upgrade.check_guest, upgrade.check_backups, upgrade.check_snapshot)
