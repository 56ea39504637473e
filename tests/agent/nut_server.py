# SPDX-License-Identifier: Apache-2.0
"""Debian's NUT on the loopback: upsd, and the driver dummy-ups, which reports what a test sets."""
import os
import subprocess

from loopback import Skipped, until

DEVICE = "ups.status: OL\nups.model: Test 1500\nbattery.charge: 100\nbattery.runtime: 1800\nups.load: 25\n"
PASSWORD = "only-for-upsrw"


class Nut:
    """Its files are in a directory of its own. Processes end with the `with` block."""

    def __init__(self, directory: str, address: str) -> None:
        if not os.path.exists("/lib/nut/dummy-ups"):
            raise Skipped("NUT is not installed: run deploy/install-packages ups")
        os.makedirs(directory)
        self.directory, self.address = directory, address
        self.environment = {**os.environ, "NUT_CONFPATH": directory, "NUT_STATEPATH": directory, "NUT_ALTPIDPATH": directory}
        self.processes: list[subprocess.Popen[bytes]] = []
        self.write("ups.dev", DEVICE)
        self.write("ups.conf", "pollinterval = 1\n")
        self.write("nut.conf", "# As Debian installs it.\nMODE=none\n")
        self.write("upsd.conf", f"LISTEN {address}\n")
        self.write("upsd.users", f"[test]\npassword = {PASSWORD}\nactions = SET\n")

    def __enter__(self) -> "Nut":
        return self

    def __exit__(self, *_: object) -> None:
        for process in self.processes:
            process.kill()
            process.wait()

    def write(self, name: str, text: str) -> None:
        with open(os.open(os.path.join(self.directory, name), os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o640), "w", encoding="ascii") as file:
            file.write(text)

    def read(self, name: str) -> str:
        with open(os.path.join(self.directory, name), encoding="ascii") as file:
            return file.read()

    def configure(self, *names: str) -> None:
        self.write("ups.conf", self.read("ups.conf") + "".join(f"[{name}]\ndriver = dummy-ups\nport = ups.dev\n" for name in names))

    def start(self, *names: str) -> None:
        """The drivers of these sections of ups.conf, then the server."""
        def run(*command: str) -> None:
            with open(os.path.join(self.directory, "log"), "ab") as log:
                self.processes.append(subprocess.Popen([*command, "-F", "-u", "root"], env=self.environment, stdout=log, stderr=log))
        for name in names:
            run("/lib/nut/dummy-ups", "-a", name)
        until("the drivers listen", lambda: all(os.path.exists(f"{self.directory}/dummy-ups-{name}") for name in names))
        run("/lib/nut/upsd")
        until("NUT serves them", lambda: all(self.status(name) == "OL" for name in names))

    def status(self, name: str) -> str:
        return subprocess.run(["upsc", f"{name}@{self.address}", "ups.status"], capture_output=True, text=True, check=False).stdout.strip()

    def set(self, name: str, status: str) -> None:
        subprocess.run(["upsrw", "-s", f"ups.status={status}", "-u", "test", "-p", PASSWORD, f"{name}@{self.address}"], capture_output=True, check=True)
