# SPDX-License-Identifier: Apache-2.0
"""A QEMU machine with firmware, SATA disks, a screen and a keyboard."""
from __future__ import annotations

import glob
import json
import os
import re
import shutil
import socket
import subprocess
import tempfile
import time
from collections.abc import Callable, Sequence
from typing import Any

from .. import image, net, paths
from ..paths import LabError

PASSWORD = r"lab \pass$'word"
OVMF = "/usr/share/OVMF/OVMF_{}_4M.ms.fd"
KEYS = {" ": "spc", "\n": "ret", "\x1b": "esc", ".": "dot", "/": "slash", "-": "minus", ":": "shift-semicolon", "\b": "backspace",
        "\\": "backslash", "$": "shift-4", "'": "apostrophe", "←": "left", "↓": "down"}


def create_disks(directory: str, serials: Sequence[str], uefi: bool) -> None:
    for serial in serials:
        subprocess.run(["qemu-img", "create", "-qf", "qcow2", f"{directory}/{serial}.qcow2", "8G"], check=True)
    if uefi:
        shutil.copy(OVMF.format("VARS"), f"{directory}/vars.fd")


def derive_disks(base: str, directory: str) -> None:
    os.makedirs(directory, exist_ok=True)
    for path in glob.glob(f"{base}/*.qcow2"):
        subprocess.run(["qemu-img", "create", "-qf", "qcow2", "-F", "qcow2", "-b", path, f"{directory}/{os.path.basename(path)}"], check=True)
    for path in glob.glob(f"{base}/vars.fd"):
        shutil.copy(path, directory)


def cdrom(path: str) -> list[str]:
    return ["-drive", f"file={path},format=raw,if=none,id=cd,readonly=on", "-device", "ide-cd,drive=cd,bus=ide.5,bootindex=0"]


def stick(path: str, name: str, options: str = "") -> list[str]:
    return ["-drive", f"file={path},format=raw,if=none,id={name},snapshot=on", "-device", f"usb-storage,drive={name}{options}"]


class Server:
    """Each SERIAL.qcow2 in `directory` is a disk. With a vars.fd there, it boots by UEFI with Secure Boot. It exits instead of rebooting."""

    def __init__(self, directory: str, address: str, ports: dict[str, net.Port], media: Sequence[str] = ()) -> None:
        self.directory, self.address, self._work = directory, address, tempfile.mkdtemp(prefix="drover-iso-")
        cpu = ["-accel", "kvm", "-cpu", "host"] if paths.accelerated() else ["-accel", "tcg", "-cpu", "max,+svm,-erms,-fsrm,-la57,family=26,model=2,stepping=1"]
        words = ["qemu-system-x86_64", "-machine", "q35,smm=on", *cpu, "-m", "2560", "-nodefaults", "-no-reboot", "-display", "none", "-vga", "std",
                 "-device", "qemu-xhci", "-device", "virtio-rng-pci", "-qmp", f"unix:{self._work}/qmp,server=on,wait=off",
                 "-monitor", f"unix:{self._work}/monitor,server=on,wait=off", *media]
        if os.path.exists(f"{directory}/vars.fd"):
            words += ["-global", "driver=cfi.pflash01,property=secure,value=on", "-drive", f"if=pflash,format=raw,readonly=on,file={OVMF.format('CODE')}",
                      "-drive", f"if=pflash,format=raw,file={directory}/vars.fd"]
        for number, name in enumerate(sorted(glob.glob("*.qcow2", root_dir=directory))):
            words += ["-drive", f"file={directory}/{name},if=none,id=disk{number},discard=unmap,detect-zeroes=unmap",
                      "-device", f"ide-hd,drive=disk{number},bus=ide.{number},serial={name.removesuffix('.qcow2')}"]
        for mac, port in ports.items():
            words += ["-netdev", f"tap,id={port.tap},ifname={port.tap},script=no,downscript=no", "-device", f"virtio-net-pci,netdev={port.tap},mac={mac},romfile="]
        preload = "" if paths.accelerated() else image.compiled(os.path.join(paths.LAB_DIR, "tcg-lock.c"), "-shared", "-fPIC")
        self.process = subprocess.Popen(words, stdin=subprocess.DEVNULL, env={**os.environ, "LD_PRELOAD": preload}, start_new_session=True)
        connection = socket.socket(socket.AF_UNIX)
        self.wait("QEMU's monitor", lambda: connection.connect_ex(f"{self._work}/qmp") == 0, 60)
        self._replies, self._socket = connection.makefile("r"), connection
        self.monitor("qmp_capabilities")
        with open(os.open(f"{self._work}/askpass", os.O_WRONLY | os.O_CREAT, 0o700), "w", encoding="ascii") as file:
            file.write("#!/bin/sh\nprintenv LAB_PASSWORD\n")

    def __enter__(self) -> Server:
        return self

    def __exit__(self, error: object, *_details: object) -> None:
        if error and self.process.poll() is None:
            self.picture(f"../iso-failure-{self.address}")
        self.process.kill()
        self.process.wait()
        shutil.rmtree(self._work)

    def monitor(self, command: str, **arguments: Any) -> None:
        self._socket.sendall(json.dumps({"execute": command, "arguments": arguments}).encode())
        reply = next((reply for reply in map(json.loads, self._replies) if {"return", "error"} & set(reply)), {"error": "QEMU has exited"})
        if "error" in reply:
            raise LabError(f"{command}: {reply['error']}")

    def wait(self, what: str, holds: Callable[[], object], seconds: float = 900) -> None:
        deadline = time.monotonic() + seconds
        while not holds():
            if self.process.poll() is not None or time.monotonic() > deadline:
                raise LabError(f"{self.address}: gave up waiting for {what}")
            time.sleep(1)

    def picture(self, name: str) -> None:
        self.monitor("screendump", filename=f"{self.directory}/{name}.png", format="png")

    def screen(self) -> str:
        """The words on a screen in VGA text mode."""
        self.monitor("pmemsave", val=0xB8000, size=0x8000, filename=f"{self._work}/screen")
        with open(f"{self._work}/screen", "rb") as file:
            return " ".join(re.findall("[!-~]+", file.read()[::2].decode("latin-1")))

    def answer(self, prompt: str, keys: str) -> None:
        self.wait(f"'{prompt}' on the screen", lambda: prompt in self.screen(), 1800)
        time.sleep(1)  # the rest of the dialog is drawn
        self.picture(f"screen-{len(glob.glob(f'{self.directory}/*.png')):02}")
        for key in keys:
            self.monitor("send-key", keys=[{"type": "qcode", "data": name} for name in KEYS.get(key, key).split("-")])
            time.sleep(0.15)

    def _ssh(self, command: str, given: bytes = b"") -> subprocess.CompletedProcess[bytes]:
        options = ("StrictHostKeyChecking=no", "UserKnownHostsFile=/dev/null", "LogLevel=ERROR", "ConnectTimeout=20", "PubkeyAuthentication=no",
                   "ControlMaster=auto", f"ControlPath={self._work}/ssh", "ControlPersist=600")
        return subprocess.run(["ssh", "-F", "none", *(f"-o{option}" for option in options), f"root@{self.address}", command], input=given, capture_output=True,
                              env={"SSH_ASKPASS": f"{self._work}/askpass", "SSH_ASKPASS_REQUIRE": "force", "LAB_PASSWORD": PASSWORD}, timeout=900, check=False)

    def run(self, command: str, given: bytes = b"") -> str:
        done = self._ssh(command, given)
        if done.returncode != 0:
            raise LabError(f"{self.address}: {command}: {(done.stdout + done.stderr).decode(errors='replace')[-1000:]}")
        return done.stdout.decode()

    def wait_for(self, command: str) -> None:
        self.wait(command, lambda: self._ssh(f"{command} || ! sleep 3").returncode == 0)

    def power_off(self) -> None:
        self.monitor("system_powerdown")
        self.process.wait(600)
