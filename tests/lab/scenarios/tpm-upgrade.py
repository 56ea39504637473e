# SPDX-License-Identifier: Apache-2.0
"""A secret that a guest has sealed to PCRs 0, 2, 4 and 7 under the last release opens under this one, although Debian's firmware has
changed. It is locked while the user has switched the VM to Debian's firmware, and opens again afterwards."""
from lab import old_release, settings, uefi_disk
from lab.scenario import Scenario

COVERS = ("vmm/tpm", "vmm/firmware", "deploy/get-firmware")
CLUSTER, HOSTS = False, 1
LONG = True  # a guest boots three times by UEFI
OLD_RELEASE = "2114098e"
OLD_FIRMWARE_SHA256 = "b157d97b1f69729514feb7f201d2cbe4957f23ab77920e361fe9f822ba49ca4c"  # in that release's packages
OWN, DEBIAN = "/usr/share/drover/firmware/OVMF_CODE_4M.fd", "/usr/share/OVMF/OVMF_CODE_4M.fd"
WORK = "/var/lib/drover/tpm-upgrade"


def before() -> None:
    old_release.folder(OLD_RELEASE)


def boot(s: Scenario, program: str, firmware: str, secret: str) -> None:
    said = s.lab.hosts[0].run(f"rm -f {WORK}/serial {WORK}/control && {program} --name sealed --memory 256M --cpus 1 --cpu x86-64-v2 --machine 4 "
                              f"--firmware {firmware} --tpm "
                              f"--control {WORK}/control --vars {WORK}/vars --disk {WORK}/disk,ro,boot=1 --serial file:{WORK}/serial < /dev/null && cat {WORK}/serial",
                              timeout=300 * settings.slack()).out
    s.check(f"secret: {secret}" in said, f"{program} --firmware {firmware}: not '{secret}': {said[-300:]!r}")
    s.say(f"{program} --firmware {firmware}: {secret}")


def run(s: Scenario) -> None:
    host, disk = s.lab.hosts[0], uefi_disk.with_application(s.lab, "sealed")
    host.run(f"rm -rf {WORK} && mkdir -p {WORK}")
    host.put(disk, f"{WORK}/disk")
    host.put(f"{old_release.folder(OLD_RELEASE)}/drover-vmm", "/opt/old-vmm")
    s.check(OLD_FIRMWARE_SHA256 in host.run(f"sha256sum {OWN}").out, "the packaged firmware has changed")
    boot(s, "/opt/old-vmm", "uefi", "new sesame")
    if OLD_FIRMWARE_SHA256 not in host.run(f"sha256sum {DEBIAN}").out:  # Debian 12 has the same file
        boot(s, "drover-vmm", DEBIAN, "locked")
    boot(s, "drover-vmm", "uefi", "sesame")
    host.run(f"rm -r {WORK} /opt/old-vmm")
