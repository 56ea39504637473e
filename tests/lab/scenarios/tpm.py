# SPDX-License-Identifier: Apache-2.0
"""A disk that systemd-cryptenroll has sealed with the VM's TPM opens by itself after a migration, a power cut of the VM's host, and a
restore from a backup, and where a backup is tried. A copy under another name has another TPM, and whoever makes one hears of it."""
from __future__ import annotations

import glob
import os
import re
import subprocess
import tempfile
import time
from typing import TYPE_CHECKING

from lab import alone, guest_modules, initrd, nas, own_disks, settings, uefi_disk, whole

if TYPE_CHECKING:
    from lab.host import Host
    from lab.scenario import Scenario

COVERS = ("vmm/tpm", "vmm/firmware", "backup")
FRESH = SPOILS = True  # the NAS of a scenario before is gone with all backups, which the cluster would miss
LONG = True  # a guest boots four times by UEFI
NUMBER = 16
NAME = "sealed"
MODULES = ("dm-crypt", "ecb", "xts", "algif_skcipher", "algif_hash")
# Of Debian 12 or 13, where names differ: with all libraries that they depend on.
PACKAGES = """$(names() { apt-cache search --names-only "$1" | cut -d' ' -f1; }
apt-cache depends --recurse --no-recommends --no-suggests --no-conflicts --no-breaks --no-replaces --no-enhances systemd cryptsetup-bin \
    $(names '^systemd-cryptsetup$') $(names '^libtss2-(esys|rc|tcti-device)') | grep -E '^(lib|zlib|systemd|cryptsetup)' | sort -u)"""
PROGRAMS = {"sbin/cryptsetup": "cryptsetup", "bin/systemd-cryptenroll": "systemd-cryptenroll", "lib/systemd/systemd-cryptsetup": "systemd-cryptsetup",
            "bin/systemd-cryptsetup": "systemd-cryptsetup"}
OPENED = ("libtss2-esys.so.0", "libtss2-rc.so.0", "libtss2-tcti-device.so.0", "libcryptsetup.so.12")  # by name, while they run
# Its network card speaks only when the disk is open: a backup that is tried has come up then.
INIT = """#!/bin/busybox sh
/bin/busybox --install -s /bin
mkdir -p /run /etc /var
mount -t proc proc /proc
mount -t sysfs sys /sys
mount -t devtmpfs dev /dev
while read -r module; do insmod "/modules/$module"; done < /modules/list
for module in {modules}; do insmod "/crypt/$module"; done
export DM_DISABLE_UDEV=1 SYSTEMD_CRYPTSETUP_USE_TOKEN_MODULE=0 PASSWORD=lab
attach() {{ systemd-cryptsetup attach data /dev/vdb - tpm2-device=/dev/tpmrm0,headless=1; }}
if ! cryptsetup isLuks /dev/vdb; then
    printf lab > /run/password
    cryptsetup luksFormat -q --type luks2 --pbkdf pbkdf2 --pbkdf-force-iterations 1000 --luks2-keyslots-size 1m /dev/vdb /run/password
    systemd-cryptenroll --tpm2-device=/dev/tpmrm0 --tpm2-pcrs=7 /dev/vdb
    new=yes
fi
if attach; then
    [ -z "$new" ] || printf %-8s 0 | dd of=/dev/mapper/data conv=fsync 2> /dev/null # it has random bytes, among them digits
    starts=$(($(head -c 8 /dev/mapper/data | tr -dc 0-9) + 1))
    printf %-8s $starts | dd of=/dev/mapper/data conv=fsync 2> /dev/null
    ip link set eth0 up
    ip addr add {address}/24 dev eth0
    ping -c 1 10.77.0.1 > /dev/null
    state="open, start $starts"
else
    state="closed"
fi
while :; do
    echo "disk: $state"
    if read -r -t 2 word && [ "$word" = again ]; then
        systemd-cryptsetup detach data
        again=$((again + 1))
        attach && state="open again $again, start $(head -c 8 /dev/mapper/data)" || state="closed again"
    fi
done
"""


def before() -> None:
    uefi_disk.packages("tpm-guest", PACKAGES)


def needed(path: str) -> list[str]:
    said = subprocess.run(["readelf", "-d", path], capture_output=True, text=True, check=True).stdout
    return re.findall(r"NEEDED.*\[(.*)\]", said)


def add_programs(archive: initrd.Archive, root: str) -> None:
    """With the libraries that they need, and no others: firmware reads slowly."""
    libraries = {os.path.basename(path): path for path in glob.glob(f"{root}/**/*.so*", recursive=True) if os.path.isfile(path)}
    todo, done = [libraries[name] for name in OPENED], set()
    for place, name in PROGRAMS.items():
        path = next((found for found in (f"{root}/{place}", f"{root}/usr/{place}") if os.path.isfile(found)), "")
        if path and name not in done:
            done.add(name)
            archive.add_file(f"bin/{name}", path, 0o755)
            todo += [libraries[library] for library in needed(path)]
    while todo:
        path = todo.pop()
        name = os.path.basename(path)
        if name not in done:
            done.add(name)
            archive.add_file(f"lib64/{name}" if name.startswith("ld-") else f"lib/x86_64-linux-gnu/{name}", path, 0o755)
            todo += [libraries[library] for library in needed(path)]


def create(s: Scenario, host: Host) -> None:
    s.vm = alone.ClusterVm(s, NAME, NUMBER, ["--firmware", "uefi", "--tpm", "--disk", "system", "--disk", "32M"], memory="320M", cpus=1)
    with tempfile.TemporaryDirectory(dir=s.lab.run.disks) as work:
        archive = initrd.Archive()
        add_programs(archive, uefi_disk.packages("tpm-guest", PACKAGES))
        modules = guest_modules.of_host(s.lab, *MODULES)
        for name, data in modules.items():
            archive.add(f"crypt/{name}", data)
        archive.add("init", INIT.format(modules=" ".join(modules), address=s.vm.address).encode(), 0o755)
        host.put(uefi_disk.write(s.lab, work, archive, signed=False), "/var/lib/drover/system.raw")
    host.run("drover disk import system /var/lib/drover/system.raw && rm /var/lib/drover/system.raw", timeout=300)


def wait_disk(s: Scenario, state: str, word: str = "") -> None:
    """What the guest says of its disk on the serial console."""
    began = time.monotonic()
    console = s.vm.console(s.cluster.vm_host(NAME))
    console.type(word)
    s.check(console.wait(f"disk: {state}", whole.BOOT_S * settings.slack()), f"not '{state}': {console.text[-700:]!r}")
    console.close()
    s.say(f"disk {state} after {time.monotonic() - began:.0f} s")


def run(s: Scenario) -> None:
    create(s, s.lab.hosts[0])
    source = s.vm.start()
    copies = [s.lab.host(copy["host"]) for copy in s.cluster.read("/disks/system")["copies"]]
    target = next(host for host in copies if host is not source)
    first = s.nas = next(host for host in s.lab.hosts if host not in copies)
    nas.serve(first)
    wait_disk(s, "open, start 1")
    s.vm.move(source, target)
    wait_disk(s, "open again 1, start 1", "again\n")
    s.cluster.ask("backup", "to", f"nfs://{first.address}/")
    s.cluster.ask("backup", "now", NAME, timeout=600)
    s.say(first.run(["drover", "vm", "restore", NAME, "--try"], timeout=900).out.strip())
    wait_disk(s, "open again 2, start 1", "again\n")

    for name in [disk["name"] for disk in s.cluster.read("/disks")["disks"]]:
        own_disks.wait(s, name, "it has no two copies", lambda disk: [copy["state"] for copy in disk["copies"]] == ["current"] * 2)
    s.say(f"power cut: {target.name}")
    fault = time.monotonic()
    target.power_cut()
    s.cluster.wait_vm(NAME, lambda vm: vm["host"] != target.name, 60 + 6 * s.lease_s)
    wait_disk(s, "open, start 2")
    s.figure("fault_to_open_s", time.monotonic() - fault)
    target.power_on()

    said = first.run(["drover", "vm", "restore", NAME, "--as", "copy", "--no-start"], timeout=600 * settings.slack()).out
    s.check("copy has a new TPM" in said, f"nothing is said of the new TPM: {said}")
    ids = [s.cluster.vm(name)["spec"]["tpm_id"] for name in (NAME, "copy")]
    s.check(ids[0] != ids[1], f"both have the same TPM: {ids}")
    s.cluster.ask("vm", "kill", NAME)
    s.cluster.wait_vm(NAME, lambda vm: True, 60, state="stopped")
    s.cluster.ask("vm", "restore", NAME, timeout=600)
    wait_disk(s, "open, start 2")
    s.cluster.ask("vm", "delete", "copy", "--disks")
    s.vm.kill()
    s.vm = None


def end(s: Scenario) -> None:
    if getattr(s, "vm", None) is not None:
        s.vm.kill()
    if getattr(s, "nas", None) is not None:
        nas.stop(s.nas)
