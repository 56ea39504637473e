# SPDX-License-Identifier: Apache-2.0
"""A host burns down with a VM that has no HA. An operator says that it is off: the VM runs elsewhere with every acknowledged
record, the host is removed, and a new server takes its name and address."""
import time

from lab import drover
from lab.host import API_SOCKET, Host
from lab.paths import LabError
from lab.scenario import Scenario

COVERS = ("node-agent/decide", "node-agent/agent", "node-agent/api", "consensus")


def say_off(s: Scenario, lost: Host) -> None:
    """As soon as it is taken: not while the host's lease may still run."""
    end = time.monotonic() + 2 * s.lease_s
    while True:
        try:
            s.cluster.ask("node", "fence", lost.name, "--confirm-off", "--yes")
            return
        except LabError as error:
            if "try again in" not in str(error) or time.monotonic() > end:
                raise
            time.sleep(1)


def run(s: Scenario) -> None:
    guest = s.create_vm(more=("--no-ha",))
    lost = guest.host
    s.say(f"burnt down: {lost.name}")
    lost.power_cut()
    lost.wipe()
    s.cluster.wait_vm(guest.name, lambda vm: "drover node fence" in vm["reason"], 60 + 2 * s.lease_s, state="unknown")
    try:
        s.cluster.ask("cluster", "remove", lost.name)
        s.check_safety(False, f"{lost.name} was removed, though its VM may still run there")
    except LabError as error:
        s.check(f"drover node fence {lost.name} --confirm-off" in str(error), f"it is not said what to do: {error}")

    after = s.cluster.last_event()
    said, said_unix = time.monotonic(), time.time()
    say_off(s, lost)
    s.wait_moved(guest, said, lost)
    s.event_figures(said_unix, after, guest.name)
    s.check_proof(after, lost, kinds=("operator",))
    s.cluster.ask("cluster", "remove", lost.name)

    s.say(f"a new server in its place: {lost.name}")
    began = time.monotonic()
    lost.power_on()
    lost.wait_ready()
    lost.wait_socket(API_SOCKET, 60)
    token = s.cluster.ask("cluster", "token")["token"]
    drover.command(lost, "cluster", "join", token, "--address", lost.address, "--name", lost.name)
    s.cluster.wait_nodes_up(60)
    s.figure("new_server_to_member_s", time.monotonic() - began)
    s.check_records(guest)
    s.check_no_resets()
