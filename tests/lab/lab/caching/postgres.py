# SPDX-License-Identifier: Apache-2.0
"""Debian's PostgreSQL on a disk for a ShellGuest, and its clients. They run on this machine, where no power cut erases what they saw."""
from __future__ import annotations

import os
import subprocess
import threading

from lab import image, settings
from lab.paths import LabError

FILE_SYSTEM_MIB, DISK_MIB = 224, 240  # the guest's ext4 modules follow the file system, as a tar archive
# The short log causes frequent checkpoints, whose writes stay unflushed for a while.
SETTINGS = """listen_addresses = '*'
unix_socket_directories = ''
max_connections = 20
shared_buffers = 4MB
dynamic_shared_memory_type = sysv
min_wal_size = 2MB
max_wal_size = 4MB
recovery_init_sync_method = syncfs
autovacuum = off
jit = off
"""
# pgbench's usual transfer, with a token that the client prints once the commit is acknowledged.
TRANSACTION = r"""\set token random(1, 1000000000000000000)
\set account random(1, 100000)
\set teller random(1, 10)
\set amount random(1, 5000)
BEGIN;
UPDATE pgbench_accounts SET abalance = abalance + :amount WHERE aid = :account;
UPDATE pgbench_tellers SET tbalance = tbalance + :amount WHERE tid = :teller;
UPDATE pgbench_branches SET bbalance = bbalance + :amount;
INSERT INTO pgbench_history (aid, tid, delta, filler) VALUES (:account, :teller, :amount, :token::bigint);
COMMIT;
\shell echo :token
"""
# Keeps only the programs that are used, and their libraries.
MAKE_DISK = f"""set -e
cd "$0/debian"
home=$(echo usr/lib/postgresql/*)
mkdir -p ../root/{{bin,data,dev,etc,proc,tmp}}
for file in $home/bin/{{postgres,initdb,pg_ctl,pgbench,pg_amcheck,psql}} $home/lib/{{amcheck,plpgsql,dict_snowball}}.so; do
    libraries=$(chroot . /$(find . -type f -name ld-linux-x86-64.so.2) --list /$file)
    cp -L --parents $file $(sed -n '/ld-linux/!s|.*=> /\\([^ ]*\\).*|\\1|p' <<< "$libraries") ../root
done
install -D $(find . -type f -name ld-linux-x86-64.so.2) ../root/lib64/ld-linux-x86-64.so.2
cp -r --parents usr/share/postgresql/*/{{*.*,extension,timezonesets,tsearch_data}} ../root
cd ../root
rm -r ../debian
cp "$1/busybox" bin
ln -s busybox bin/sh
for file in $home/bin/*; do ln -s /$file bin; done
echo postgres:x:70:70::/data:/bin/sh > etc/passwd
echo postgres:x:70: > etc/group
echo "$3" > transaction.sql
chmod -R a+rX .
chown 70:70 data tmp
mount --bind /dev dev
chroot=$(command -v chroot)
env -i PATH=/bin TZ=GMT PGDATA=/data PGHOST=/tmp $chroot --userspec=70:70 . /bin/sh -ec "
    initdb --auth=trust --no-locale --no-sync --data-checksums --wal-segsize=1
    pg_ctl start -o '-F -k /tmp --listen_addresses= --min_wal_size=2MB --max_wal_size=4MB --dynamic_shared_memory_type=sysv'
    pgbench --initialize
    psql -c 'CREATE EXTENSION amcheck'
    pg_ctl stop"
umount --lazy dev
echo "$2" > data/postgresql.conf
echo 'host all all samenet trust' > data/pg_hba.conf
mke2fs -q -t ext4 -b 4096 -N 4096 -J size=4 -E lazy_itable_init=0 -d . ../disk.raw {FILE_SYSTEM_MIB}M
tar -c -C "$1" --exclude='virtio*' --exclude='*failover*' --exclude='overlay*' host-modules >> ../disk.raw
rm -r data
"""
PG_CTL = "chroot /root /bin/busybox su postgres -c '/bin/pg_ctl -D /data -l /tmp/log -t 600 {}' > /tmp/log 2>&1 || ! tail /tmp/log /root/tmp/log"
START = f"""dd if=/dev/vda bs=1M skip={FILE_SYSTEM_MIB} count=5 | tar -x
cd host-modules
for module in $(cat list); do [ ! -e $module ] || insmod $module; done
mount -t ext4 /dev/vda /root
mount --bind /dev /root/dev
mount --bind /proc /root/proc
rm -f /root/data/postmaster.pid
{PG_CTL.format("start")}"""
STOP = f"{PG_CTL.format('stop')}; umount /root/dev /root/proc; until umount /root; do sleep 1; done"


def _make(work: str, log: str) -> None:
    image.bootstrap(f"{work}/debian", ["postgresql"], ["--variant=extract"], log)
    image.run(["bash", "-c", MAKE_DISK, work, image.ensure(), SETTINGS, TRANSACTION], log)


def ensure() -> str:
    """The directory with disk.raw, and the programs in root/. The first call needs the network: make it in `before()`."""
    return str(image.cached("postgres", "a disk with PostgreSQL", image.key_of([image.ensure()], []), _make))


def _client(address: str, program: str, *words: str) -> list[str]:
    return ["env", "LC_ALL=C", "chroot", "--userspec=70:70", os.path.join(ensure(), "root"), f"/bin/{program}", "--host", address, *words]


def run(address: str, program: str, *words: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run(_client(address, program, *words), stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          text=True, timeout=600 * settings.slack(), check=False)


class Load:
    """Runs pgbench until stop(), and appends the tokens of its commits to `acknowledged`."""

    def __init__(self, address: str, acknowledged: list[str]) -> None:
        self._acknowledged, self._said, self._news = acknowledged, "", threading.Condition()
        words = ["--no-vacuum", "--client=2", "--time=86400", "--protocol=prepared", "--file=/transaction.sql"]
        self._process = subprocess.Popen(_client(address, "pgbench", *words), stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        self._reader = threading.Thread(target=self._read, daemon=True)
        self._reader.start()

    def _read(self) -> None:
        for line in self._process.stdout or ():
            with self._news:
                if line.strip().isdigit():
                    self._acknowledged.append(line.strip())
                else:
                    self._said += line
                self._news.notify()

    def wait_commits(self, count: int) -> None:
        """Until so many more are acknowledged."""
        with self._news:
            wanted = len(self._acknowledged) + count
            self._news.wait_for(lambda: len(self._acknowledged) >= wanted or "error" in self._said, 300 * settings.slack())
            if len(self._acknowledged) < wanted:
                raise LabError(f"pgbench does not commit: {self._said}")

    def stop(self) -> None:
        self._process.kill()
        self._process.wait()
        self._reader.join()
