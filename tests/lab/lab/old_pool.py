# SPDX-License-Identifier: Apache-2.0
"""A pool that has been in use for years: the bookkeeping of thousands of snapshots, without the hours that it takes LVM to make them."""
from __future__ import annotations

import os
import re
from typing import TYPE_CHECKING

from . import own_disks

if TYPE_CHECKING:
    from .host import Host

METADATA_MIB = 128
FIRST = "drover/snap-0000000000000000-1"
BLOCKS_EACH = 64  # of 64 KiB: as many pieces of a disk as a snapshot has of its own
OURS = (f"--config 'global{{system_id_source=machineid}} activation{{udev_sync=0 udev_rules=0 monitoring=0}} backup{{archive=0 backup=0}} "
        f"devices{{use_devicesfile=0 {own_disks.LVM_FILTER}}}'")
MAKE = """set -e
modprobe -a dm_mod dm_thin_pool
dd if=/dev/zero of={device} bs=1M count=32 oflag=direct status=none
vgcreate -q -y {ours} --metadatasize 16m --addtag drover-pool drover {device}
lvcreate -q -y {ours} --type thin-pool -n pool --extents 100%FREE --chunksize 64k --poolmetadatasize {mib}m --zero y drover
lvcreate -q -y {ours} -V 1G -n {first} --activate n --setactivationskip y --thin drover/pool
vgcfgbackup -q {ours} -f /run/group drover
dmsetup table drover-pool_tmeta > /run/bookkeeping
vgchange -q {ours} -a n drover
"""
FILL = """set -e
export DM_DISABLE_UDEV=1
dmsetup create bookkeeping < /run/bookkeeping
thin_restore -i /run/old.xml -o /dev/mapper/bookkeeping > /dev/null
dmsetup remove --retry bookkeeping
vgcfgrestore -q -y {ours} --force -f /run/old drover
rm /run/old /run/old.xml
"""


def _name(number: int) -> str:
    return f"snap-{number // 48:016x}-{number % 48 + 1}"


def _group(text: str, count: int) -> str:
    """LVM's text, in which one volume becomes many."""
    found = re.search(rf"\t\t{_name(0)} {{.*?\n\t\t}}\n", text, re.S)
    assert found
    volumes = []
    for number in range(count):
        one = found[0].replace(_name(0), _name(number)).replace("device_id = 1\n", f"device_id = {number + 1}\n")
        volumes.append(re.sub(r'id = "......-', f'id = "{number:06d}-', one, count=1))
    return text.replace(found[0], "\n".join(volumes))


def _bookkeeping(blocks: int, count: int) -> str:
    """Of the pool, as thin_restore reads it: the snapshots share their data."""
    lines = [f'<superblock uuid="" time="1" transaction="1" flags="0" version="2" data_block_size="128" nr_data_blocks="{blocks}">']
    for number in range(count):
        lines += [f'<device dev_id="{number + 1}" mapped_blocks="{BLOCKS_EACH}" transaction="0" creation_time="0" snap_time="0">',
                  f'<range_mapping origin_begin="0" data_begin="{number % 64}" length="{BLOCKS_EACH}" time="0"/>', "</device>"]
    return "\n".join([*lines, "</superblock>", ""])


def only(device: str) -> str:
    """LVM's options to see only this device: the other shared disks may hold other hosts' pools."""
    return OURS.replace(own_disks.LVM_FILTER, f'''global_filter=["a|^'$(realpath {device})'$|","r|.*|"]''')


def _make_new(host: Host, device: str) -> tuple[str, int]:
    """LVM's text of a closed pool with one volume, and the number of its blocks."""
    host.run(MAKE.format(ours=only(device), device=device, mib=METADATA_MIB, first=_name(0)), timeout=120)
    text = host.run("cat /run/group").out
    extents = int(re.findall(r"extent_count = (\d+)", text[text.index("\t\tpool {"):])[0])
    return text, extents * 64


def _fill(host: Host, device: str, group: str, bookkeeping: str) -> None:
    for name, content in (("old", group), ("old.xml", bookkeeping)):
        path = os.path.join(host.lab.run.disks, f"{host.name}-{name}")
        with open(path, "w", encoding="ascii") as f:
            f.write(content)
        host.put(path, f"/run/{name}")
        os.unlink(path)
    host.run(FILL.format(ours=only(device)), timeout=300)


def make(host: Host, device: str, count: int) -> None:
    """The host's pool for disks, on this device, before droverd looks for one."""
    text, blocks = _make_new(host, device)
    _fill(host, device, _group(text, count), _bookkeeping(blocks, count))


def make_aged(host: Host, device: str, taken: int, thin_id: int) -> None:
    """The same, but it has taken so many snapshots in its life, and only the volume FIRST is left, with this ID."""
    text, blocks = _make_new(host, device)
    _fill(host, device, text.replace("device_id = 1\n", f"device_id = {thin_id}\n"),
          _bookkeeping(blocks, 1).replace(' time="1"', f' time="{taken}"').replace('dev_id="1"', f'dev_id="{thin_id}"'))
