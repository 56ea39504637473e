# SPDX-License-Identifier: Apache-2.0
"""What the cases with other products share: their servers, and a cluster that API clients can use."""
import contextlib
import os
import shutil
import subprocess
from collections.abc import Iterator, Mapping

from cases_users import ask
from loopback import BUILD, Cluster, Skipped, until


def require(packages: str, *programs: str) -> None:
    for program in programs:
        if shutil.which(program) is None:
            raise Skipped(f"{program} is missing: sudo deploy/install-packages {packages}")


@contextlib.contextmanager
def service(directory: str, *command: str, environment: Mapping[str, str] | None = None) -> Iterator[None]:
    """Runs a server, whose output is kept with the hosts' logs."""
    os.makedirs(directory, exist_ok=True)
    with open(os.path.join(directory, "log"), "ab") as log:
        server = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, cwd=directory, env={**os.environ, **(environment or {})})
    try:
        yield
    finally:
        server.terminate()
        try:
            server.wait(30)
        except subprocess.TimeoutExpired:
            server.kill()
            server.wait()


def use_fake_vms(c: Cluster) -> None:
    for host in c.hosts:
        host.stop()
        host.start("--vmm-path", os.path.join(BUILD, "tests/agent/fake_vm"))
    c.whole()


def add_token(c: Cluster, role: str) -> str:
    """Returns when all hosts serve the API on port 7443."""
    token = c.hosts[0].ok("token", "add", role, "--role", role)["token"]
    until("port 7443 is open", lambda: all(ask(host, "GET", "/")[0] == 200 for host in c.hosts))
    return str(token)
