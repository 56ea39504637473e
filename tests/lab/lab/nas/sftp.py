# SPDX-License-Identifier: Apache-2.0
"""A rented server: one of the hosts gives a folder of its own disk to a user by OpenSSH."""
from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from ..host import Host

USER = "rented"
STORE = "/srv/copies"
HOST_KEY = "/etc/ssh/ssh_host_ed25519_key"
SERVE = ("useradd -m {user} && mkdir -p /run/sshd /var/lib/drover/copies {store} && mount --bind /var/lib/drover/copies {store} && "
         "install -d -m 700 -o {user} {store}/office /home/{user}/.ssh && ssh-keygen -q -t ed25519 -N '' -f /run/user-key && "
         "install -m 600 -o {user} /run/user-key.pub /home/{user}/.ssh/authorized_keys && "
         "{{ test -e {host_key} || ssh-keygen -q -t ed25519 -N '' -f {host_key}; }} && /usr/sbin/sshd && cat /run/user-key")


def serve(host: Host) -> str:
    """The private key of the user who may log in there."""
    key: str = host.run(SERVE.format(user=USER, store=STORE, host_key=HOST_KEY), timeout=120).out
    return key


def place(host: Host) -> str:
    return f"sftp://{USER}@{host.address}{STORE}/office"


def stop(host: Host) -> None:
    host.run(f"kill $(cat /run/sshd.pid); umount -l {STORE}; rm -rf /var/lib/drover/copies; userdel -r {USER}; true")
