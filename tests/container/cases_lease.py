# SPDX-License-Identifier: Apache-2.0
"""Without a lease, a container neither runs, nor sends, nor writes, whatever happens to drover-container."""
import contextlib
import os
import signal
import socket
import subprocess
import time

from cases_life import NIC
from harness import Container, wait_until

# The disk of a dying container fails before its processes end, so only a sync that succeeds acknowledges a number.
COUNTER = ("sh -c 'i=0; while :; do i=$((i + 1)); echo $i >> /shared/count; "
           "echo $i >> /log && sync /log && echo $i >> /shared/synced; sleep 0.01; done'")


@contextlib.contextmanager
def counting(directory, root, **options):
    """An HA container that counts into a file of the host, and durably into one of its own."""
    os.mkdir(f"{directory}/shared")
    with Container(f"{directory}/a", [root], ha=1, init=COUNTER, host_paths=f"{directory}/shared:/shared", **options) as container:
        assert container.state() == "frozen" and not container.pids()
        container.lease(600)
        goes_on(directory)
        yield container


def count(directory):
    with contextlib.suppress(FileNotFoundError), open(f"{directory}/shared/count", encoding="ascii") as file:
        return int((file.read().split() or ["0"])[-1])  # appended: a kill could leave a rewritten file empty
    return 0


def goes_on(directory):
    before = count(directory)
    wait_until(lambda: count(directory) > before + 3, "the container counts")


def contents(path):
    with open(path, "rb") as file:
        return file.read()


def is_still(directory, root):
    before = count(directory), contents(root)
    time.sleep(0.5)
    return before == (count(directory), contents(root))


def shorten_lease(container, seconds):
    container.lease(0)
    container.lease(seconds)


def answers_on_the_network():
    """Its kernel refuses a connection."""
    with socket.socket() as link:
        link.settimeout(1)
        return link.connect_ex(("10.91.0.2", 9)) == 111


def test_it_freezes_at_the_deadline_and_continues_with_a_new_lease(directory, root):
    with counting(directory, root, nics=[NIC]) as container:
        subprocess.run(["ip", "address", "add", "10.91.0.1/24", "dev", container.links[0][0]], check=True)
        wait_until(answers_on_the_network, "an answer")
        shorten_lease(container, 0.5)
        container.wait_state("frozen")
        assert is_still(directory, root) and not answers_on_the_network()
        container.lease(600)
        goes_on(directory)
        wait_until(answers_on_the_network, "an answer")


def test_a_pause_and_a_full_pool_hold_it(directory, root):
    with counting(directory, root) as container:
        for hold, release in ((("pause",), ("resume",)), (("room", (1, "the pool is full")), ("room",))):
            container.order(*hold)
            assert container.state() == "paused"
            wait_until(lambda: is_still(directory, root), "it stops counting")
            container.order(*release)
            goes_on(directory)


def test_dirty_pages_of_a_frozen_container_never_reach_the_disk(directory, root):
    with Container(f"{directory}/a", [root], ha=1) as container:
        container.lease(600)
        container.wait_state("running").sh("echo dirty > /dirty")
        init = min(container.pids())
        container.lease(0)
        container.wait_state("frozen")
        before = contents(root)
        with subprocess.Popen(["sync", "-f", f"/proc/{init}/root/dirty"], stderr=subprocess.DEVNULL) as sync:
            time.sleep(0.5)
            container.order("quit")
            assert container.wait_gone().startswith("powered_off=0")
            sync.wait(60)
        assert contents(root) == before and not container.pids()


def killed_whole(container, directory, root):
    container.wait_gone()
    assert not container.pids() and is_still(directory, root)
    acknowledged = int(contents(f"{directory}/shared/synced").split()[-1])
    with Container(f"{directory}/next", [root]) as again:
        assert again.wait_state("running").sh("cat /log").split()[:acknowledged] == [str(number + 1) for number in range(acknowledged)]


def test_it_dies_with_a_killed_supervisor(directory, root):
    with counting(directory, root) as container:
        container.process.kill()
        killed_whole(container, directory, root)


def test_it_dies_with_a_killed_runner(directory, root):
    with counting(directory, root) as container:
        os.kill(container.runner_pid(), signal.SIGKILL)
        killed_whole(container, directory, root)


def test_it_dies_at_the_deadline_if_both_processes_are_stopped(directory, root):
    with counting(directory, root) as container:
        os.kill(container.runner_pid(), signal.SIGSTOP)
        shorten_lease(container, 1)
        container.process.send_signal(signal.SIGSTOP)
        killed_whole(container, directory, root)
        assert container.process.returncode == -signal.SIGKILL


def test_it_is_killed_when_its_disk_fails(directory, root):
    with Container(f"{directory}/a", [root]) as container:
        container.wait_state("running").sh("dd if=/dev/urandom of=/data bs=1M count=2 oflag=direct")
        os.truncate(root, 0)
        container.run("dd if=/data of=/dev/null bs=1M iflag=direct")
        assert f"its disk {root} failed" in container.wait_gone() and not container.pids()
