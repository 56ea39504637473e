# SPDX-License-Identifier: Apache-2.0
"""A NAS that speaks SMB: Debian's samba on this machine, in the lab's own network."""
from __future__ import annotations

import os
import shutil
import socket
import subprocess
import tempfile
import time

from ..paths import LabError

ADDRESS = "10.77.0.1"
PROGRAM = "/usr/sbin/smbd"
CONFIGURATION = """[global]
server role = standalone server
interfaces = {address}/24
bind interfaces only = yes
disable netbios = yes
smb ports = 445
load printers = no
passdb backend = tdbsam:{folder}/passdb.tdb
username map = {folder}/users
private dir = {folder}
lock directory = {folder}
state directory = {folder}
cache directory = {folder}
pid directory = {folder}
ncalrpc dir = {folder}/ncalrpc
log file = {folder}/log
[backup]
path = {folder}/store
read only = no
"""


class Samba:
    """It serves the share "backup" to one user until stop()."""

    def __init__(self, user: str, password: str) -> None:
        self._folder = folder = tempfile.mkdtemp(prefix="drover-lab-samba-")
        os.chmod(folder, 0o755)  # it answers as a user without rights at first
        self.store = os.path.join(folder, "store")
        os.mkdir(self.store)
        configuration = os.path.join(folder, "smb.conf")
        with open(configuration, "w", encoding="utf-8") as f:
            f.write(CONFIGURATION.format(address=ADDRESS, folder=folder))
        with open(os.path.join(folder, "users"), "w", encoding="utf-8") as f:
            f.write(f"root = {user}\n")
        subprocess.run(["smbpasswd", "-c", configuration, "-s", "-a", "root"], input=f"{password}\n{password}\n".encode(), check=True,
                       stdout=subprocess.DEVNULL)
        # It ends its whole process group with itself.
        self._process = subprocess.Popen([PROGRAM, "--foreground", "--no-process-group", "--configfile", configuration], start_new_session=True,
                                         stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        until = time.monotonic() + 60
        while not answers():
            if time.monotonic() > until or self._process.poll() is not None:
                with open(os.path.join(folder, "log"), encoding="utf-8", errors="replace") as f:
                    raise LabError(f"samba does not serve: {f.read()[-400:]}")
            time.sleep(0.2)

    def stop(self) -> None:
        self._process.terminate()
        self._process.wait(30)
        shutil.rmtree(self._folder, ignore_errors=True)


def answers() -> bool:
    try:
        socket.create_connection((ADDRESS, 445), 5).close()
    except OSError:
        return False
    return True
