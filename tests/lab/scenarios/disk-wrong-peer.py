# SPDX-License-Identifier: Apache-2.0
"""A dropped replica keeps dialling while its successor cannot be reached. The new pair has a new DRBD secret, so the
dropped replica never connects, and the new one is recorded as in sync only when it has every record."""
from lab import own_disks, replica_moves, scenario, wrong_peer

COVERS = ("storage", "node-agent/storage", "node-agent/decide", "consensus")
DEFAULT_BUFFERS = 4096


def run(s: scenario.Scenario) -> None:
    guest = own_disks.create_vm(s)
    move = wrong_peer.Move(s, guest)
    connections = move.old_connections()
    s.check(connections > 0, "the kernel's log does not show connections")
    move.begin()
    move.redial()
    replica_moves.fill(move.source, own_disks.disk(s, guest)["uid"])  # else the resync after a move is too short to be seen
    s.cluster.ask("cluster", "set", "fill-limit", "1M")
    move.admit_new()
    s.cluster.ask("cluster", "set", "fill-limit", "none")
    move.finish()
    s.check_safety(move.old_connections() == connections, "the dropped replica has connected")
    s.check(s.figures["resync_max_buffers"] > DEFAULT_BUFFERS, "the resync had DRBD's default buffers")

    s.say("a restarted agent recognizes the connection as that of the present pair")
    after = s.cluster.last_event()
    move.source.run("systemctl restart droverd")
    s.cluster.wait_nodes_up(60)
    s.check(guest.writer.wait_count(50, 60), "the VM takes no records")
    buffers = int(wrong_peer.net_option(move.source, move.resource, "max-buffers") or 0)
    s.check(buffers == DEFAULT_BUFFERS, f"a disk that is in sync has {buffers} buffers")
    own_disks.check_copies(s, guest)
    s.check("disk.behind" not in [event["kind"] for event in s.cluster.events(after)], "the restart cost a replica")
    s.check_no_resets()
