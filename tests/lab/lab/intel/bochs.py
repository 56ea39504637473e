# SPDX-License-Identifier: Apache-2.0
"""Builds Bochs from Debian 13's source package and patches/, and fetches the firmware and boot loader that it needs."""
import os
import shutil
from pathlib import Path

from .. import image

DEBIAN = "trixie"
PATCHES = sorted(str(path) for path in Path(__file__).with_name("patches").glob("*.patch"))
# CET is left out: with it, Bochs aborts while a guest boots by UEFI.
CONFIGURE = ("--with-nogui --disable-docbook --disable-debugger --disable-plugins --enable-all-optimizations --enable-x86-64 "
             "--enable-vmx=2 --enable-avx --enable-evex --enable-protection-keys --enable-pci")
BUILD = f"""set -e
cd "$0"
mkdir -p lists/partial none
apt() {{
    apt-get -q -o Dir::Etc::SourceList="$0/sources.list" -o Dir::Etc::SourceParts="$0/none" -o Dir::State::Lists="$0/lists" \\
        -o Dir::Etc::Trusted={image.KEYRING} -o Dir::State::status=/dev/null -o Dir::Cache="$0" -o Acquire::Languages=none "$@"
}}
apt update
apt source bochs
apt download bochsbios vgabios isolinux syslinux-common
for package in *.deb; do dpkg-deb -x "$package" .; done
cp usr/share/bochs/BIOS-bochs-latest usr/share/vgabios/vgabios.bin usr/lib/ISOLINUX/isolinux.bin usr/lib/syslinux/modules/bios/ldlinux.c32 ..
cd bochs-*/
for file in "$@"; do patch --forward -p1 < "$file"; done
./configure CC='ccache gcc' CXX='ccache g++' CFLAGS=-O2 CXXFLAGS=-O2 {CONFIGURE}
make -j"$(nproc)" bochs
mv bochs "$0/.."
"""


def _make(target: str, log: str) -> None:
    source = Path(target, "source")
    source.mkdir()
    archive = image.sources(DEBIAN)[0].removeprefix("deb ")
    (source / "sources.list").write_text(f"deb {archive}\ndeb-src {archive}\n")
    image.run(["sh", "-c", BUILD, os.path.abspath(source), *PATCHES], log)
    shutil.rmtree(source)


def ensure() -> Path:
    """The directory with the program, its BIOS and ISOLINUX."""
    return Path(image.cached("bochs", "the emulator of Intel hosts", image.key_of([DEBIAN, BUILD], PATCHES), _make))
