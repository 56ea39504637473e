# SPDX-License-Identifier: Apache-2.0
"""Recovery points come from changed-block tracking, and from a thin snapshot whenever the tracked changes may be incomplete. After each
such event, both sites have the same checksum. DROVER_LAB_FAULTS selects events, such as "crash,failover"."""
from __future__ import annotations

import os
from typing import TYPE_CHECKING, Any

from lab import nas, old_release, own_disks, replica_moves, settings, sites

if TYPE_CHECKING:
    from lab.host import Host
    from lab.scenario import Scenario

COVERS = ("standby", "storage", "node-agent/storage", "node-agent/agent/storage", "vmm/virtio/block")
CLUSTER = False
FRESH = LONG = SPOILS = True
HOSTS = 4
NAME, SIZE_MIB = "writer", 64
OLD_RELEASE, OLD_MACHINE = "1c5d3d25", "3"  # the last one without tracking
# Starts it as the agent of its own release did: without --cpu-limit.
START_OLD_VMM = b"""#!/bin/sh
for word; do
    shift
    [ "$word" = --cpu-limit ] || [ "$last" = --cpu-limit ] || set -- "$@" "$word"
    last=$word
done
exec /opt/old-vmm "$@"
"""
EVENTS = ["foreign_write", "migration", "crash", "repair", "rollback", "restore", "failover", "older_vmm"]


def before() -> None:
    old_release.folder(OLD_RELEASE)


class Trial:
    def __init__(self, s: Scenario) -> None:
        self.s, self.two, self.last_sum = s, sites.Sites(s), ""
        self.office = self.two.office
        self.office.poll_s = 1.5
        self.office.ask("cluster", "balance", "--mode", "suggest")
        self.office.ask("vm", "create", NAME, "--memory", "64M", "--cpus", "1", "--kernel", "/opt/drover/guest/disks.elf",
                        "--cmdline", f"count=100000000 write=1 bytes=12288 span={SIZE_MIB - 1}", "--disk", f"{SIZE_MIB}M,iops=10", timeout=300)
        self.two.follow(self.two.token(), "--unencrypted")
        self.two.cellar.ask("standby", "set", "--every", "24h")
        self.two.first_copy(NAME)

    def disk(self) -> dict[str, Any]:
        return dict(self.office.read("/disks/" + self.office.vm(NAME)["spec"]["disks"][0]["disk"]))

    def host(self) -> Host:
        host: Host = self.office.vm_host(NAME)
        return host

    def wait_running(self, after_epoch: int = 0) -> None:
        self.office.wait_vm(NAME, lambda vm: vm["epoch"] > after_epoch and vm["migration"] is None, 120 + 6 * self.s.lease_s)

    def wait_in_sync(self) -> None:
        own_disks.wait(self.s, self.disk()["name"], "the replicas do not settle", lambda disk: disk["state"] == "ready" and
                       len(replica_moves.in_sync(disk)) == 2 and not disk["compared"]["under_way"], 300)

    def snapshots(self) -> list[dict[str, Any]]:
        return [one for one in self.office.read(f"/vms/{NAME}/snapshots")["snapshots"]
                if one["name"].startswith("standby-") and one["state"] == "taken"]

    def sync(self, tracked: bool) -> dict[str, Any]:
        version = self.two.fetch(NAME)
        log = self.host().run("journalctl -u droverd -o cat | grep snapshot= | tail -n 2").out.strip()
        self.s.say(log)
        self.s.check(self.snapshots()[-1]["tracked"] == tracked, f"the recovery point is {'not ' * tracked}tracked: {log}")
        return version

    def compare(self, tracked: bool) -> None:
        """The guest is paused, so that its disk stays as the recovery point has it."""
        self.office.ask("vm", "pause", NAME)
        self.office.wait_vm(NAME, lambda _: True, 60, state="paused")
        version = self.sync(tracked)
        wanted = self.host().run(f"dd if=/dev/mapper/drover-{self.disk()['uid']} bs=1M iflag=direct status=none | md5sum", timeout=300).out
        self.office.ask("vm", "resume", NAME)
        self.s.check_safety(self.two.sum_of(version, 0, SIZE_MIB) == wanted, "the recovery point differs from the disk")
        self.s.check(wanted != self.last_sum, "the guest has written nothing")
        self.last_sum = wanted

    def overwrite(self, host: Host, suffix: str = "") -> None:
        """Where the guest does not write."""
        host.run(f"dd if=/dev/urandom of=/dev/mapper/drover-{self.disk()['uid']}{suffix} bs=1M seek={SIZE_MIB - 1} count=1 "
                 "iflag=fullblock oflag=direct status=none")

    # ---- the events ----

    def foreign_write(self) -> None:
        self.overwrite(self.host())

    def migration(self) -> None:
        self.office.ask("vm", "migrate", NAME, *settings.pause(), timeout=300)

    def crash(self) -> None:
        starts = len(self.two.told(self.office, "vm.started"))
        self.host().run("pkill -KILL -x drover-vmm")
        self.two.until("the VM restarts", lambda: len(self.two.told(self.office, "vm.started")) > starts)

    def repair(self) -> None:
        """The damage is below the VM's device, where nothing counts it."""
        self.overwrite(self.host(), "-data")
        for verb in ("verify", "repair"):
            self.office.ask("disk", verb, self.disk()["name"])
            self.wait_in_sync()

    def rollback(self) -> None:
        self.office.ask("snapshot", "create", NAME, "before", timeout=300)
        self.sync(tracked=True)
        self.kill()
        self.office.ask("snapshot", "rollback", NAME, "before", timeout=400)
        self.office.ask("vm", "start", NAME, timeout=300)
        self.wait_in_sync()

    def restore(self) -> None:
        nas.serve(self.two.second)
        self.office.ask("backup", "target", f"nfs://{self.two.second.address}/", timeout=300)
        self.office.ask("backup", "run", NAME, timeout=600)
        self.kill()
        self.office.ask("vm", "restore", NAME, timeout=600)
        self.wait_in_sync()

    def failover(self) -> None:
        """The lost host alone has the last recovery point, so the other continues from the anchor."""
        self.sync(tracked=True)
        anchor = [one for one in self.snapshots() if not one["tracked"]]
        self.s.check(anchor and len(anchor[-1]["hosts"]) == 2, f"no anchor is kept on both hosts: {self.snapshots()}")
        epoch = self.office.vm(NAME)["epoch"]
        self.host().power_cut()
        self.wait_running(epoch)

    def older_vmm(self) -> None:
        self.kill()
        for host in (host for host in self.two.first if host.is_on):
            host.put(f"{old_release.folder(OLD_RELEASE)}/drover-vmm", "/opt/old-vmm")
            host.run("cat > /opt/start-old; chmod +x /opt/old-vmm /opt/start-old; mount --bind /opt/start-old /usr/bin/drover-vmm",
                     stdin=START_OLD_VMM)
        self.office.ask("vm", "set", NAME, "--machine", OLD_MACHINE)
        self.office.ask("vm", "start", NAME, timeout=300)
        self.sync(tracked=False)

    def kill(self) -> None:
        self.office.ask("vm", "kill", NAME)
        self.office.wait_vm(NAME, lambda _: True, 60, state="stopped")


def run(s: Scenario) -> None:
    trial = Trial(s)
    trial.sync(tracked=True)  # while the guest writes
    trial.compare(tracked=True)
    for event in os.environ.get("DROVER_LAB_FAULTS", ",".join(EVENTS)).split(","):
        s.say(event)
        getattr(trial, event)()
        trial.wait_running()
        trial.compare(tracked=False)
        if event in ("migration", "failover"):
            trial.compare(tracked=True)
    trial.two.end()
