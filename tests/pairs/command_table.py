# SPDX-License-Identifier: Apache-2.0
"""Each command of the CLI's tables is paired on loopback clusters, paired in the simulation, or excluded here with a reason."""
import json
import re
import subprocess
from pathlib import Path

from loopback import BUILD, TOP
from operations import COMMANDS

SIMULATED = "tests/sim/pairs/pairs_operations.c"
# "GROUP VERB VERB, GROUP VERB". There are no wildcards, so that each new command needs a decision.
EXCLUDED = {
    "changes nothing":
        "status, events, check, report, version, help, cluster status links backup, node list show check, vm list show files screenshot, "
        "snapshot list, disk list show snapshots, storage list show, image list show, usb list, recycle-bin list, import list status, "
        "backup status list key, standby list show, task list show wait, notify show test, ups list, user list, token list, "
        "permission list, directory show test, audit list, web show, network list show check, node log stats, vm diagnose log stats, "
        "pool list show",
    "changes only access or alerts, which no running operation reads":
        "cluster token, standby token, notify set, user add role groups password two-factor remove, token add revoke, "
        "permission add remove, directory set group remove, web certificate acme",
    "acts only inside the guest":
        "vm console exec screen type password",
    "applies only to a host that is outside a working cluster":
        "cluster init join leave resync recover restore, node address",
    "configures hardware that neither a loopback host nor a simulated one has":
        "node fence-agent address2 bridge health, storage add remove recreate encrypt unlock, pool add set remove",
    "only configures the response to a power failure, which is paired as mains_fail":
        "ups add set remove",
    "needs a real guest or its firmware":
        "cluster selftest, vm certificates",
    "needs damaged replicas, which sim_disks overlaps with moves and failures":
        "disk choose-replica repair recover-blocks release-replica",
    "transfers files, which the simulation lacks, and changes no existing VM":
        "disk import export, image add remove undelete, vm import, backup offsite",
    "needs another hypervisor, and changes only the VM that it creates":
        "import start cutover rollback commit cancel",
    "needs a second site; sim_standby overlaps the operations of two sites with failures":
        "standby connect set sync inspect test failover switchover cancel-switchover resolve release seed-export seed-import forget "
        "disconnect",
    "creates a name that no VM uses yet":
        "network add",
    "sends the same request as 'snapshot rollback'":
        "vm rollback",
    "sends the same request as 'network set --name'":
        "network rename",
}


def excluded() -> set[str]:
    groups = [part.split() for text in EXCLUDED.values() for part in text.split(",")]
    return {f"{group} {verb}".strip() for group, *verbs in groups for verb in verbs or [""]}


def faults() -> list[str]:
    table = json.loads(subprocess.run([f"{BUILD}/drover", "help", "--json"], stdout=subprocess.PIPE, check=True).stdout)
    known = {command["name"] for command in table["commands"]}
    paired = {" ".join(operation.line.split()[:2]) for operation in COMMANDS.values()}
    paired |= set(re.findall(r'\.command = "([^"]+)"', Path(TOP, SIMULATED).read_text(encoding="utf-8")))
    return [*(f"add '{name}' to tests/pairs/operations.py or {SIMULATED}, or exclude it in tests/pairs/command_table.py"
              for name in sorted(known - paired - excluded())),
            *(f"'{name}' is not a command" for name in sorted((paired | excluded()) - known)),
            *(f"'{name}' is both paired and excluded" for name in sorted(paired & excluded()))]
