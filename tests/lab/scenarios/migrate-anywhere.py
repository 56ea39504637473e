# SPDX-License-Identifier: Apache-2.0
"""A VM that takes records migrates to a host without a replica. The prediction moves nothing, a cancelled migration leaves the replicas
where they were, and one task covers the replica move and the migration. No record is lost, and the connection stays open."""
import time

from lab import own_disks, scenario, settings

COVERS = ("consensus/placement", "node-agent/decide", "node-agent/storage")
MOVE_S = 180


def run(s: scenario.Scenario) -> None:
    guest = own_disks.create_vm(s)
    pair = {copy["host"] for copy in own_disks.wait_copies(s, guest, 60)["copies"]}
    source, target = guest.host.name, next(host.name for host in s.lab.hosts if host.name not in pair)
    foretold = s.cluster.ask("vm", "migrate", guest.name, "--to", target, "--predict")["replica_move"]
    s.check(foretold["bytes"] > 0 and {source, foretold["from"]} == pair, f"the prediction is {foretold}")
    s.check(s.cluster.vm(guest.name)["replica_move"] is None, "the prediction has started a move")

    s.cluster.ask("vm", "migrate", guest.name, "--to", target, "--no-wait")
    s.cluster.ask("vm", "cancel", guest.name)
    s.cluster.wait_vm(guest.name, lambda vm: vm["migration"] is None and vm["replica_move"] is None, 60)
    own_disks.wait_pair(s, guest, pair)

    began = time.monotonic()
    vm = s.cluster.ask("vm", "migrate", guest.name, "--to", target, "--no-wait")
    s.check(vm["migration"]["phase"] == "moving_replicas" and vm["replica_move"]["to"] == target, f"no move has begun: {vm}")
    task_id, details = f"migration-{vm['id']}-{vm['migration']['epoch']}", [""]
    while (task := s.cluster.read(f"/tasks/{task_id}"))["ended_unix_ms"] is None:
        s.check(time.monotonic() - began < MOVE_S * settings.slack(), f"the task does not end: {task}; {own_disks.disk(s, guest)}")
        if task["detail"] != details[-1]:
            details.append(task["detail"])
            s.say(f"{task['detail']}: {task['percent']} %, {task['remaining_ms']} ms left")
        time.sleep(0.5)
    s.figure("move_and_migration_s", time.monotonic() - began)
    s.check(task["state"] == "completed" and any("replicas" in detail for detail in details), f"{task} after {details}")
    states = [task["state"] for task in s.cluster.read(f"/tasks?vm={guest.name}&kind=migration")["tasks"]]
    s.check(states == ["completed", "cancelled"], f"the migration tasks are {states}")
    s.check(s.cluster.vm(guest.name)["host"] == target, f"{guest.name} is not on {target}")
    own_disks.wait_pair(s, guest, {source, target})
    s.check(guest.writer.wait_count(10, 30) and guest.writer.connections == 1, f"{guest.name} did not run all the time")
    own_disks.check_copies(s, guest)
    s.check_no_resets()
