# SPDX-License-Identifier: Apache-2.0
"""A NAS: one of the hosts exports a folder of its own disk by NFS."""
from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from ..host import Host

STORE = "/var/lib/nas"
# Without a NFS server of version 3 nothing needs rpcbind.
SERVE = ("mkdir -p {store} /var/lib/nfs/v4recovery; modprobe nfsd; mountpoint -q /proc/fs/nfsd || mount -t nfsd nfsd /proc/fs/nfsd; "
         "echo 10 > /proc/fs/nfsd/nfsv4leasetime; echo 10 > /proc/fs/nfsd/nfsv4gracetime; "
         "rpc.mountd -N 3 && exportfs -o rw,async,no_root_squash,no_subtree_check,fsid=0 10.77.0.0/24:{store} && rpc.nfsd -N 3 -V 4.2 4")


def serve(host: Host) -> None:
    """Its disk is a file system that can be exported; the rest of its root is not."""
    host.run("mkdir -p /var/lib/drover/nas " + STORE + " && mount --bind /var/lib/drover/nas " + STORE)
    host.run(SERVE.format(store=STORE), timeout=120)


def stop(server: Host) -> None:
    server.run(f"rpc.nfsd 0; exportfs -ua; pkill -x rpc.mountd; umount -l {STORE}; rm -rf /var/lib/drover/nas; true")
