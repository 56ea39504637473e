# SPDX-License-Identifier: Apache-2.0
"""The first copy, with the image that its VM names, goes on a disk that is carried, and only what was written since goes over the line.
So does an image whose file on that disk is damaged.
Neither that disk nor the second site's storage shows what the guest has written. After a boot somebody types the key."""
from __future__ import annotations

import re
from typing import TYPE_CHECKING

from lab import cryptsetup, own_disks, sites

if TYPE_CHECKING:
    from lab.scenario import Scenario

COVERS = ("standby", "consensus")
CLUSTER = False
FRESH = SPOILS = True
HOSTS = 2
LONG = True
FOLDER, MARK = "/var/lib/drover/carried", "what-the-guest-wrote"


def run(s: Scenario) -> None:
    two = sites.Sites(s)
    host = two.first[0]
    guest = own_disks.create_vm(s, size=sites.SIZE)
    guest.writer.stop()
    for name, size in (("disc.iso", "2M"), ("damaged.iso", "64K")):
        host.run(rf"{{ head -c 32K /dev/zero; printf '\000BEA01'; cat /dev/urandom; }} | head -c {size} > /run/{name} && drover image add /run/{name}", timeout=120)
    host.run(["drover", "vm", "set", guest.name, "--cdrom", "disc.iso", "--cdrom", "damaged.iso", "--restart"], timeout=300)
    two.scribble(guest, 32)
    host.run(f"yes {MARK} | dd of=/dev/mapper/drover-{own_disks.disk(s, guest)['uid']} bs=1M seek={sites.SPARE_MIB + 40} count=1 iflag=fullblock oflag=direct status=none")
    token = two.token()
    s.say(host.run(f"mkdir {FOLDER} && drover standby save {FOLDER}", timeout=600).out.strip())
    s.check(host.run(f"grep -rl {MARK} {FOLDER}", check=False).status == 1, "the carried disk is not encrypted")
    host.run(f"file=$(ls {FOLDER}/*/$(sha256sum < /run/damaged.iso | cut -c-64).1) && truncate -s -100 $file")
    wanted = two.scribble(guest, 1, 33)
    host.run(f"tar -C {FOLDER} -cf {FOLDER}.tar .")
    host.get(f"{FOLDER}.tar", guest.disk)
    two.second.put(guest.disk, f"{FOLDER}.tar")
    two.second.run(f"mkdir {FOLDER} && tar -C {FOLDER} -xf {FOLDER}.tar")

    cryptsetup.bring(two.second)
    said = two.follow(token, "--limit", "16K")
    key = re.search(r"\b\w{4,5}(?:-\w{4,5}){4,}\b", said)
    s.check(key is not None, f"no key was printed: {said}")
    before = int(host.run("cat /sys/class/net/drover0/statistics/tx_bytes").out)
    two.second.run(["drover", "standby", "load", FOLDER], timeout=600)
    two.cellar.ask("standby", "set", "--limit", "none", "--limit-night", "none")
    version = two.fetch(guest.name)
    s.figure("line_bytes", int(host.run("cat /sys/class/net/drover0/statistics/tx_bytes").out) - before)
    s.check(s.figures["line_bytes"] < 8 << 20, "the first copy went over the line")
    s.check_safety(two.sum_of(version) == wanted, "the version is not what the disk was")
    s.check(sorted(image["name"] for image in two.cellar.read("/images")["images"]) == ["damaged.iso", "disc.iso"], "an image has not come")
    found = two.second.run(f"head -c 256M /var/lib/drover/disks/pool | grep -c {MARK}", timeout=300, check=False)
    s.check(found.out.strip() == "0" and two.cellar.read("/standby")["sites"][0]["encrypted"], "the cellar's storage is not encrypted")

    s.say("power cut: the cellar")
    two.second.power_cut()
    two.second.power_on()
    two.second.wait_ready()
    cryptsetup.bring(two.second)
    two.until("the storage is locked", lambda: two.cellar.read("/storage")["storage"][0]["locked"])
    two.second.run("drover storage unlock --key -", stdin=(key.group() if key else "").encode(), timeout=300)
    two.cellar.ask("standby", "now", guest.name, "--no-wait")
    after = two.wait(two.cellar, guest.name, "a version after the boot", lambda one: one["versions"][-1]["id"] != version["id"], 300)
    s.check_safety(two.sum_of(after["versions"][-1]) == wanted, "the versions did not outlive the boot")
    two.end()
