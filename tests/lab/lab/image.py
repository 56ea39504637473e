# SPDX-License-Identifier: Apache-2.0
"""The hosts' root image, made from Debian packages and kept in a cache by its inputs' hash.

An image is a folder: root.ext4, vmlinuz, the same unpacked as vmlinux, version, busybox and, for the initramfs of hosts and of
their guests, host-modules/ and guest-modules/ with a list in loading order."""
import contextlib
import functools
import glob
import gzip
import hashlib
import inspect
import lzma
import os
import re
import shutil
import struct
import subprocess
import time
import zlib

from . import paths
from .paths import LabError

# Only what the lab's hosts need beside deploy/packages/host.
EXTRA_PACKAGES = ["systemd-sysv", "busybox-static", "nfs-kernel-server", "openssh-server", "procps", "python3", "socat", "sshfs",
                  "libwebsockets-evlib-uv"]  # of the release before
# Scenarios that need an NFS or SSH server start it.
IDLE_UNITS = ["ssh.service", "ssh.socket", "nfs-server.service", "nfs-client.target", "nfs-blkmap.service", "nfsdcld.service", "rpcbind.service", "rpcbind.socket",
              "rpc-statd.service", "rpc-statd-notify.service"]
VIRTIO_MODULES = ["virtio_pci", "virtio_blk", "virtio_net", "virtio_rng", "virtio_console"]
BOOT_MODULES = {"host": [*VIRTIO_MODULES, "crc32c_generic", "ext4", "overlay"],
                # `button` and `evdev`: the power button, as a key.
                "guest": [*VIRTIO_MODULES, "virtio_balloon", "button", "evdev"]}
RELEASES = ("bookworm", "trixie")
UNUSED_S = 14 * 86400  # after which an entry of the cache may be removed
KEYRING = "/usr/share/keyrings/debian-archive-keyring.gpg"
GET_FIRMWARE = os.path.join(paths.TOP_DIR, "deploy", "get-firmware")
# `apt-get download`, also after this machine's release has been archived.
APT_DOWNLOAD = f"""bash -c '. "$0" && download_packages "$@"' '{paths.TOP_DIR}/deploy/lib.sh'"""


def release():
    """The Debian release of this machine, for which the programs under test are built."""
    with open("/etc/os-release", encoding="utf-8") as f:
        values = dict(line.rstrip("\n").split("=", 1) for line in f if "=" in line)
    name = values.get("VERSION_CODENAME", "").strip('"')
    if name not in RELEASES:
        raise LabError(f"the lab runs on Debian 12 or 13; this machine says '{name}'")
    return name


def _chosen_release(variable: str, default: str) -> str:
    name = os.environ.get(variable) or default
    if name not in RELEASES:
        raise LabError(f"{variable} is {' or '.join(RELEASES)}, not '{name}'")
    return name


def host_release() -> str:
    """That of the lab's hosts."""
    return _chosen_release("DROVER_LAB_DEBIAN", RELEASES[-1])


def stock_release() -> str:
    """That of stock hosts (stock.py)."""
    return _chosen_release("DROVER_LAB_STOCK_DEBIAN", host_release())


def other_release(than: str | None = None) -> str:
    return next(name for name in RELEASES if name != (than or release()))


def runs_local_programs(debian: str) -> bool:
    """Programs that were built here need this machine's C library, or a newer one."""
    return RELEASES.index(debian) >= RELEASES.index(release())


def read_packages(use, debian):
    """The packages of deploy/packages/USE for this release."""
    names = []
    with open(os.path.join(paths.TOP_DIR, "deploy", "packages", use), encoding="utf-8") as f:
        for line in f:
            words = line.split("#")[0].split()
            if words and (len(words) == 1 or debian in words[1:]):
                names.append(words[0])
    return names


def _host_packages(debian):
    # libasan and libubsan let a sanitizer build's programs run in the hosts.
    sanitizers = ["libasan8", "libubsan1"]
    return sorted(set(read_packages("host", debian) + EXTRA_PACKAGES + sanitizers))


def _mirrors() -> list[str]:
    """Settings for the scripts in deploy/."""
    return [f"DROVER_{name}={os.environ.get(f'DROVER_LAB_{name}') or os.environ.get(f'DROVER_{name}', '')}" for name in ("MIRROR", "MIRROR_SECURITY")]


def sources(debian: str | None = None) -> list[str]:
    """APT source lines. This asks the mirror, so it is no part of a cache key."""
    name = debian or release()
    done = subprocess.run(["env", *_mirrors(), f"{paths.TOP_DIR}/deploy/debian-sources", *["--backports"] * (name == "bookworm"), name],
                          stdout=subprocess.PIPE, text=True, check=False)
    if done.returncode != 0:
        raise LabError(f"no server has Debian {name}: set DROVER_MIRROR or DROVER_ARCHIVE")
    return done.stdout.splitlines()


def key_of(texts, files):
    """A short hash of an image's inputs."""
    digest = hashlib.sha256()
    for part in texts:
        digest.update(part.encode() + b"\n")
    for path in files:
        with open(path, "rb") as f:
            digest.update(f"{os.path.basename(path)} {os.access(path, os.X_OK)}\n".encode() + hashlib.sha256(f.read()).digest())
    return digest.hexdigest()[:16]


def _libraries() -> str:
    """The versions that the programs under test are linked against here. The hosts' must not be older."""
    names = ["libc6", *(name for name in read_packages("host", release()) if name.startswith("lib"))]
    return subprocess.run(["dpkg-query", "--show", *names], capture_output=True, text=True, check=False).stdout


def _key(debian):
    return key_of([debian, _libraries(), *_host_packages(debian), str(BOOT_MODULES)],
                  [os.path.join(paths.LAB_DIR, "image-kernel"), GET_FIRMWARE])


def run(command, log):
    # The tools' processes end with ours, and their mounts with the mount namespace.
    prefix = ["setpriv", "--pdeathsig", "KILL", "unshare", "--mount", "--pid", "--fork",
              "--kill-child", "--mount-proc", "env", *_mirrors()]
    with open(log, "ab") as out:
        done = subprocess.run(prefix + command, stdin=subprocess.DEVNULL, stdout=out,
                              stderr=subprocess.STDOUT, check=False)
    if done.returncode != 0:
        with open(log, encoding="utf-8", errors="replace") as f:
            tail = [line.strip() for line in f if line.strip()][-1:]
        raise LabError(f"{command[0]} failed: {' '.join(tail)} (whole log: {log})")


def bootstrap(root, packages, options, log, debian=None):
    """A Debian of these packages in a folder, without documentation."""
    command = ["mmdebstrap", "--variant=minbase", "--mode=root", "--include=" + ",".join(packages),
               "--dpkgopt=path-exclude=/usr/share/doc/*", "--dpkgopt=path-exclude=/usr/share/man/*",
               "--dpkgopt=path-exclude=/usr/share/locale/*", *options, debian or release(), root]
    if os.path.exists(KEYRING):
        command.insert(1, f"--keyring={KEYRING}")
    run(command + sources(debian), log)


def _bootstrap_host(root, log, debian):
    pin = ("Package: libraft*\\nPin: release n=bookworm-backports\\nPin-Priority: 990\\n")
    hook = os.path.join(paths.LAB_DIR, "image-kernel")
    bootstrap(root, _host_packages(debian),
              [f"--setup-hook=printf '{pin}' > \"$1/etc/apt/preferences.d/drover-libraft\"",
               f"--customize-hook={hook} \"$1\"",
               f"--customize-hook={GET_FIRMWARE} \"$1/usr/share/drover/firmware\"",
               f"--customize-hook=chroot \"$1\" systemctl mask {' '.join(IDLE_UNITS)}"], log, debian)


def module_order(tree, wanted):
    """Paths of the wanted modules and what they depend on, each after what it needs. Those
    that this kernel has built in are left out."""
    depends = {}
    with open(os.path.join(tree, "modules.dep"), encoding="ascii") as f:
        for line in f:
            name, needs = line.split(":")
            depends[name] = needs.split()
    by_name = {os.path.basename(path).split(".ko")[0].replace("-", "_"): path for path in depends}
    order = []

    def add(path):
        for need in depends[path]:
            add(need)
        if path not in order:
            order.append(path)

    for name in wanted:
        if name in by_name:
            add(by_name[name])
    return order


def _copy_modules(tree, wanted, target):
    os.makedirs(target)
    names = []
    for path in module_order(tree, wanted):
        with open(os.path.join(tree, path), "rb") as f:
            data = f.read()
        if path.endswith(".xz"):
            data = lzma.decompress(data)
        elif path.endswith(".gz"):
            data = gzip.decompress(data)
        names.append(os.path.basename(path).split(".ko")[0] + ".ko")
        with open(os.path.join(target, names[-1]), "wb") as f:
            f.write(data)
    with open(os.path.join(target, "list"), "w", encoding="ascii") as f:
        f.write("".join(name + "\n" for name in names))


def _unpack_kernel(image, target):
    """The ELF kernel inside a bzImage, whose PVH entry QEMU boots: an emulated machine takes 2 s
    to unpack it by itself. Where it is packed is written in the boot protocol's header."""
    with open(image, "rb") as f:
        data = f.read()
    setup_sectors = data[0x1F1] or 4
    offset, length = struct.unpack_from("<II", data, 0x248)
    start = (setup_sectors + 1) * 512 + offset
    payload = data[start:start + length]
    if payload[:6] == b"\xfd7zXZ\0":
        # Four bytes with the size follow the stream.
        elf = lzma.LZMADecompressor().decompress(payload)
    elif payload[:2] == b"\x1f\x8b":
        elf = zlib.decompressobj(31).decompress(payload)
    else:
        done = subprocess.run(["zstd", "-dqc"], input=payload, capture_output=True, check=False)
        elf = done.stdout
    if elf[:4] != b"\x7fELF":
        raise LabError(f"cannot unpack {image}: its packing is not known here")
    with open(target, "wb") as f:
        f.write(elf)


def _add_local_libraries(root: str) -> None:
    """A newer Debian gets those libraries of this machine whose ABI it has dropped, so that it runs the programs that were built here."""
    packages = [name for name in read_packages("host", release()) + EXTRA_PACKAGES if name.startswith("lib")]
    files = subprocess.run(["dpkg-query", "--listfiles", *packages], capture_output=True, text=True, check=False).stdout.split()
    for path in filter(re.compile(r"(/usr)?/lib/x86_64-linux-gnu/lib[^/]*\.so(\.\d+)?").fullmatch, files):
        target = os.path.join(root, "usr/lib/x86_64-linux-gnu", os.path.basename(path))
        if not os.path.exists(target) or "-evlib_" in path:  # a plug-in must match its library
            shutil.copy(path, target)


def _make(target, log, debian):
    root = os.path.join(target, "root")
    _bootstrap_host(root, log, debian)
    if debian != release() and runs_local_programs(debian):
        _add_local_libraries(root)
    with open(os.path.join(root, "boot", "version"), encoding="ascii") as f:
        version = f.read().strip()
    shutil.copy(os.path.join(root, "boot", f"vmlinuz-{version}"), os.path.join(target, "vmlinuz"))
    _unpack_kernel(os.path.join(target, "vmlinuz"), os.path.join(target, "vmlinux"))
    shutil.copy(os.path.join(root, "boot", "version"), os.path.join(target, "version"))
    shutil.copy(os.path.join(root, "bin", "busybox"), os.path.join(target, "busybox"))
    for use, wanted in BOOT_MODULES.items():
        _copy_modules(os.path.join(root, "lib", "modules", version), wanted,
                      os.path.join(target, f"{use}-modules"))
    for waste in ("boot", "var/lib/apt", "var/cache", "usr/share/zoneinfo"):
        for path in glob.glob(os.path.join(root, waste, "*")):
            shutil.rmtree(path) if os.path.isdir(path) else os.unlink(path)
    # No journal: hosts mount it read-only.
    run(["mke2fs", "-q", "-t", "ext4", "-O", "^has_journal", "-m", "0", "-d", root,
          os.path.join(target, "root.ext4"), "2G"], log)
    shutil.rmtree(root)


def _whole_key(key, make):
    """Adds what every entry depends on: the code that makes it, the mirror, and Debian's point release."""
    recipe = inspect.getfile(make.func if isinstance(make, functools.partial) else make)
    return key_of([key, release(), *_mirrors()], [recipe, __file__, "/etc/debian_version"])


def _remove_unused(kind):
    for folder in glob.glob(os.path.join(paths.cache_dir(), kind + "-*")):
        with contextlib.suppress(OSError):  # another run removes it too, or it is a lock or a log
            if time.time() - os.path.getmtime(folder) > UNUSED_S:
                shutil.rmtree(folder)


def cached(kind, what, key, make, refresh=False):
    """The folder KIND-KEY of the cache; make(folder, log) fills it first if it isn't there. Safe beside other runs (one makes
    it, the rest wait) and when interrupted (it appears under its name when it is whole)."""
    target = os.path.join(paths.cache_dir(), f"{kind}-{_whole_key(key, make)}")
    if os.path.isdir(target) and not refresh:
        with contextlib.suppress(OSError):  # only root may
            os.utime(target)
        return target
    if os.geteuid() != 0:
        raise LabError(f"making {what} needs root: run it with sudo")
    guard = paths.lock_file(os.path.join(paths.cache_dir(), f"{kind}.lock"))
    try:
        if os.path.isdir(target) and not refresh:
            return target
        paths.note(f"making {what} (once; kept in {paths.cache_dir()})")
        _remove_unused(kind)
        work = os.path.join(paths.cache_dir(), f"tmp-{kind}")
        shutil.rmtree(work, ignore_errors=True)
        os.makedirs(work)
        make(work, os.path.join(paths.cache_dir(), f"{kind}.log"))
        shutil.rmtree(target, ignore_errors=True)
        os.rename(work, target)
        paths.note("made: " + target)
        return target
    finally:
        os.close(guard)


def ensure(refresh=False, debian=None):
    """The folder of the hosts' image, made first if it isn't there. `debian`: of another release than the hosts'."""
    name = debian or host_release()
    return cached("image", f"the hosts' image ({name})", _key(name), lambda work, log: _make(work, log, name), refresh)


@functools.cache
def compiled(source, *flags):
    """A program made of one C file of this tree: static, or what `flags` ask for. Each run compiles it, because it also depends on
    the compiler and the C library. It is named by its content."""
    folder, file = os.path.split(source)
    stem = os.path.join(paths.cache_dir(), file[:-2])
    work = f"{stem}.{os.urandom(8).hex()}"
    done = subprocess.run(["cc", "-std=gnu2x", "-D_GNU_SOURCE", "-O2", "-Wall", "-Wextra",
                           "-Werror", "-o", os.path.abspath(work), file, *(flags or ("-static", "-pthread"))],
                          cwd=folder, capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise LabError(f"cannot build {source}: {done.stderr.strip()}")
    with open(work, "rb") as f:
        target = f"{stem}-{hashlib.sha256(f.read()).hexdigest()[:16]}"
    os.rename(work, target)
    return target
