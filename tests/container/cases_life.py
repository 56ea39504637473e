# SPDX-License-Identifier: Apache-2.0
"""A container from its start to its end: console, commands, isolation, disks, network and settings."""
import base64
import fcntl
import os
import random
import shutil
import socket
import stat
import subprocess

import harness
from harness import Container, wait_until

NS_GET_OWNER_UID = 0xb704
NIC = {"mac": "52:54:00:00:07:01", "ip": "10.91.0.2/24", "gateway": "10.91.0.1", "ip6": "fd91::2/64", "gateway6": "fd91::1"}


def started(directory, disks, name="a", **options):
    return Container(f"{directory}/{name}", disks, **options).wait_state("running")


def is_clean(disk):
    return subprocess.run(["e2fsck", "-fn", disk], capture_output=True, check=False).returncode == 0


def test_it_boots_shuts_down_and_keeps_its_files(directory, root):
    with started(directory, [root], name="a") as container:
        assert container.sh("echo kept > /note; id -u; hostname; cat /etc/hostname").split() == ["0", container.name, container.name]
        assert container.ask_agent("guest-get-osinfo") == {"return": {"pretty-name": "Test Linux 1"}}
        container.order("balloon", refused="no virtual hardware")
        container.order("pause", epoch=9, refused="epoch 1")
        container.order("power_button")
        assert container.wait_gone().startswith("powered_off=1") and container.process.returncode == 0
        assert not os.path.exists(f"/sys/fs/cgroup/drover/{container.name}")
    assert is_clean(root)
    with started(directory, [root], name="b") as container:
        assert container.sh("cat /note; ls /was-shut-down; stat -c %u:%g /note") == "kept\n/was-shut-down\n0:0"


def test_ctrl_c_on_the_console_interrupts_a_command(directory, root):
    for name, entry in (("shell", "::respawn:-/bin/sh"), ("getty", "tty1::respawn:/bin/busybox getty -n -l /bin/sh 0 tty1")):
        disk = harness.make_disk(root, harness.busybox_archive(f"{directory}/{name}.tar", {"etc/inittab": f"{entry}\n"}))
        with Container(f"{directory}/{name}", [disk]) as container, harness.connect(f"{container.wait_state('running').directory}/serial.sock") as console:
            for typed, text in ((b"", b"# "), (b"(echo $((6 * 7))x; exec sleep 1000)\n", b"42x"), (b"\x03", b"# ")):
                console.sendall(typed)
                seen = b""
                while text not in seen:
                    seen += console.recv(4096)
                    assert b"TIOCSCTTY" not in seen and b"job control" not in seen, seen


def test_the_console_takes_input_and_lasts_through_a_reboot(directory, root):
    with started(directory, [root], nics=[NIC]) as container, harness.connect(f"{container.directory}/serial.sock") as console:
        def see(text):
            seen = b""
            while text not in seen:
                seen += console.recv(4096)
        see(b"# ")
        console.sendall(b"echo $((6 * 7))x; ip link set eth0 down; ip link set eth0 name other; touch /dev/shm/old; reboot -f\n")
        see(b"42x")
        see(b"BusyBox")
        wait_until(lambda: container.run("ls /dev/shm/old")[0] == 1, "the next boot")
        assert "10.91.0.2/24" in container.sh("ip address show eth0")
        container.run("poweroff -f")
        assert container.wait_gone().startswith("powered_off=1")


def test_commands_get_input_output_status_and_a_terminal(directory, root):
    with started(directory, [root], env="COLOR=deep blue\nEMPTY=") as container:
        data = random.Random(1).randbytes(3 << 20)
        assert container.run("cat > /data; echo problem > /dev/stderr; exit 3", data) == (3, b"", b"problem\n")
        assert container.run("cat /data") == (0, data, b"")
        assert container.run("kill -9 $$")[0] == 137
        assert container.sh("echo $COLOR") == "deep blue"
        sized = 'until [ -n "$(stty size 2> /dev/null)" ]; do sleep 1; done'  # crun sets the size while the command starts
        assert container.run(f"{sized}; stty size; echo $TERM; tty", terminal=True)[1].split()[:3] == [b"31", b"99", b"vt100"]
        with container.exec_start("no-such-program") as link:
            status, _, errors = harness.exec_result(link)
            assert status == 127 and b"no-such-program" in errors, errors
        before = set(container.pids())
        with container.exec_start("sh", "-c", "echo up; sleep 1000") as link:
            assert link.recv(100).endswith(b"up\n")
        wait_until(lambda: set(container.pids()) <= before, "the end of a command whose client has gone")


def test_random_bytes_on_its_sockets_harm_nothing(directory, root):
    dice = random.Random(2)
    with started(directory, [root]) as container:
        for _ in range(100):
            noise = dice.randbytes(dice.randrange(1, 40))
            for name, data in (("control", noise), ("control", harness.frame(1, noise)), ("agent", noise + b"\n"), ("exec", noise),
                               ("exec", b"\1\0" + bytes([len(noise)]) + noise[:-1] + b"\1")):
                with harness.connect(f"{container.directory}/{name}.sock") as link:
                    link.sendall(data)
                    link.shutdown(socket.SHUT_WR)
                    while link.recv(4096):
                        pass
        assert container.state() == "running" and container.sh("echo fine") == "fine"


def test_root_is_unprivileged_outside(directory, root):
    other = shutil.copy(root, f"{directory}/other")
    with started(directory, [root]) as container, started(directory, [other], name="b") as second:
        owners = [{os.stat(f"/proc/{pid}").st_uid for pid in each.pids()} for each in (container, second)]
        assert min(owners[0] | owners[1]) >= 1 << 16 and not owners[0] & owners[1], owners
        for each in (container, second):  # the kernel counts inotify instances against the owner of the namespace
            with open(f"/proc/{each.pids()[0]}/ns/user", "rb") as namespace:
                assert int.from_bytes(fcntl.ioctl(namespace, NS_GET_OWNER_UID, bytes(4)), "little") >= 1 << 16
        assert len({each.sh("cat /proc/sys/kernel/random/boot_id") for each in (container, second)}) == 2
        assert "Seccomp:\t2" in container.sh("cat /proc/1/status")
        assert set(container.sh("ls /dev").split()) <= set("console core fd full mqueue null ptmx pts random shm stderr stdin stdout tty urandom zero".split())
        for script in ("mknod /disk b 7 0", "echo 1 > /proc/sys/vm/drop_caches", "echo 1 > /sys/fs/cgroup/cgroup.freeze",
                       "mount -t ext4 /bin/busybox /tmp", "ls /proc/1/fd/3"):
            assert container.run(script)[0] > 0, script


def test_the_hosts_null_device_is_left_alone(directory, root):
    stand_in = f"{directory}/null"  # so that a failure does not harm this machine
    os.mknod(stand_in, stat.S_IFCHR, os.stat(os.devnull).st_rdev)
    os.chmod(stand_in, 0o666)
    subprocess.run(["mount", "--bind", stand_in, os.devnull], check=True)
    subprocess.run(["mount", "-o", "remount,bind,dev", os.devnull], check=True)
    try:
        with started(directory, [root]) as container:
            container.sh("rm /bin/chpasswd; printf '#!/bin/sh\\nbusybox chmod 600 /proc/self/fd/1 /dev/null; true' > /bin/chpasswd; "
                         "busybox chmod +x /bin/chpasswd")
            assert container.ask_agent("guest-set-user-password", username="root", password="YQ==") == {"return": {}}
    finally:
        subprocess.run(["umount", "--lazy", os.devnull], check=True)
    after = os.stat(stand_in)
    assert (after.st_uid, after.st_gid, stat.S_IMODE(after.st_mode)) == (0, 0, 0o666), after


def test_further_disks_host_paths_and_devices(directory, root):
    archive = harness.busybox_archive(f"{directory}/whole.tar", {"srv/from-archive": "a"})
    root = harness.make_disk(root, archive, "--exclude", "/srv")
    disks = [root, {"path": harness.make_disk(f"{directory}/blank"), "mount": "/srv/deep"},
             {"path": harness.make_disk(f"{directory}/srv", archive, "--only", "/srv"), "mount": "/srv"}]
    os.makedirs(f"{directory}/shared/below")
    subprocess.run(["sh", "-c", 'mount -o loop "$1" "$2" && echo mounted > "$2/file"', "sh", harness.make_disk(f"{directory}/below", archive),
                    f"{directory}/shared/below"], check=True)
    with started(directory, disks, host_paths=f"{directory}/shared:/rw,{directory}/shared:/ro:ro", devices="/dev/net/tun") as container:
        assert container.sh("cat /srv/from-archive; echo b > /srv/deep/new; echo c > /rw/new; cat /ro/new; : < /dev/net/tun") == "ac"
        assert container.sh("ls -A /srv/deep; cat /ro/below/file") == "new\nmounted" and container.run("touch /ro/below/other")[0] == 1
        assert len(set(container.sh("stat -c %d / /srv /srv/deep").split())) == 3
        assert container.run("mount -o remount,bind,rw /ro; touch /ro/other")[0] == 1
        container.order("power_button")
        container.wait_gone()
    subprocess.run(["umount", f"{directory}/shared/below"], check=True)
    assert sorted(os.listdir(f"{directory}/shared")) == ["below", "new"] and all(is_clean(f"{directory}/{name}") for name in ("blank", "srv"))
    with Container(f"{directory}/b", [root], host_paths=f"{directory}/absent:/x") as container:
        container.wait_gone()
        assert "absent is not a directory on this host" in container.read("log")


def test_a_share_must_be_mounted_and_is_reported(directory, root):
    share, late_writes, host_path = f"{directory}/share", 3200, 6
    os.mkdir(share)
    subprocess.run(["sh", "-ec", 'echo "nas:/ $1 nfs nofail" > "$1.tab"; mount --bind "$1.tab" /etc/fstab', "sh", share], check=True)
    with Container(f"{directory}/unmounted", [root], host_paths=f"{share}:/x") as container:
        container.wait_gone()
        assert f"the share for {share} is not mounted" in container.read("log")
    subprocess.run(["mount", "-t", "bpf", "none", share], check=True)  # an unknown type counts as shared
    for suffix, report in (("", {1: host_path, 2: share.encode()}), (":ro", {})):
        with Container(f"{directory}/m{len(suffix)}", [root], host_paths=f"{share}:/x{suffix}") as container:
            assert harness.unpack(container.wait_state("running").order("status")[late_writes]) == report
    subprocess.run(["umount", share, "/etc/fstab"], check=True)


def test_a_reboot_takes_new_mounts_unless_they_change_the_late_writes(directory: str, root: str) -> None:
    host, notice, late_writes = f"{directory}/host", 161, 3200

    def on_host(script: str) -> None:
        subprocess.run(["sh", "-ec", script, "sh", host], check=True)

    def mounts_after_reboot(container: Container) -> list[str]:
        boots = container.read("log").count("container started")
        container.run("reboot -f")
        wait_until(lambda: container.read("log").count("container started") > boots or container.process.poll() is not None, "the next boot")
        assert container.process.poll() is None, container.read("log")
        return sorted(container.sh("touch /x/file; grep -o ' /x/[a-z]*' /proc/mounts").split())

    on_host('mkdir "$1"; mount -t tmpfs --make-shared none "$1"; mkdir "$1/local" "$1/share"')
    try:
        with started(directory, [root], host_paths=f"{host}:/x") as container:
            on_host('mount -t tmpfs none "$1/local"')
            assert mounts_after_reboot(container) == ["/x/local"]
            on_host('mount -t bpf none "$1/share"')  # an unknown type counts as shared
            for _ in range(2):
                assert mounts_after_reboot(container) == ["/x/local"]
            status = container.order("status")
            assert not status[late_writes] and b"shut it down and start it" in status[notice]
            container.order("power_button")
            assert container.wait_gone().startswith("powered_off=1")
        with started(directory, [root], name="b", host_paths=f"{host}:/x") as container:
            on_host('umount "$1/share"')
            assert mounts_after_reboot(container) == ["/x/local", "/x/share"]
            assert container.order("status")[late_writes]
    finally:
        on_host('umount --lazy "$1"')


def test_a_discard_on_a_4kn_device_zeroes_its_range_and_frees_space(directory: str, root: str) -> None:
    first, size = (3 << 20) + 4096, 6 << 20
    backing = harness.make_disk(f"{directory}/data")
    device = subprocess.check_output(["losetup", "--find", "--show", "--sector-size", "4096", backing], text=True).strip()
    try:
        with started(directory, [root, {"path": device, "mount": "/srv"}]) as container:
            number = int(container.sh("stat -c %d /srv"))
            loop = "/dev/" + os.path.basename(os.readlink(f"/sys/dev/block/{os.major(number)}:{os.minor(number)}"))
            with open(backing, "r+b", buffering=0) as file:
                unused, data = 48 << 20, b"x" * (12 << 20)
                os.pwrite(file.fileno(), data, unused)
                subprocess.run(["blkdiscard", "--force", "--offset", str(unused + first), "--length", str(size), loop], check=True)
                assert os.pread(file.fileno(), len(data), unused) == data[:first] + bytes(size) + data[first + size:]
                assert file.seek(unused, os.SEEK_HOLE) < unused + first + size
    finally:
        subprocess.run(["losetup", "--detach", device], check=True)


def test_a_disk_in_use_or_without_a_file_system_is_refused(directory, root):
    with started(directory, [root]), Container(f"{directory}/b", [root]) as second:
        assert "in use" in second.wait_gone()
    with open(root, "r+b") as file:
        file.write(bytes(4096))
    with Container(f"{directory}/c", [shutil.copy(root, f"{directory}/damaged")]) as container:
        assert "cannot mount" in container.wait_gone()


def test_an_application_is_stopped_and_its_crash_is_explained(directory, root):
    with Container(f"{directory}/a", [root], init="sh -c 'echo first; echo no \"such\" table; exit 5'") as container:
        assert container.wait_gone() == "powered_off=0\nreason=the container's first process exited with status 5; its last output: no such table\n"
        assert container.read(f"../output-{container.name}.log") == "first\nno such table\n"
    with Container(f"{directory}/b", [root], init="/no/such/init") as container:
        assert "/no/such/init" in container.wait_gone()
    with started(directory, [root], name="c", init="sleep 1000", stop_timeout=1) as container:  # as process 1, it ignores SIGTERM
        container.order("power_button")
        assert container.wait_gone().startswith("powered_off=1")


def test_its_network_is_set_up_and_keeps_to_its_mac(directory, root):
    with started(directory, [root], nics=[NIC]) as container:
        subprocess.run(["ip", "address", "add", "10.91.0.1/24", "dev", container.links[0][0]], check=True)
        container.sh("ping -c 1 -W 30 10.91.0.1")
        assert "default via 10.91.0.1" in container.sh("ip route") and "default via fd91::1" in container.sh("ip -6 route")
        wait_until(lambda: 180 in container.order("status"), "its addresses in the status")
        assert container.run("ip link set eth0 address 52:54:00:00:07:02 && ping -c 2 -W 1 10.91.0.1")[0] == 1


def test_settings_are_written_once_and_a_clone_gets_a_new_identity(directory, root):
    files = {"etc/ssh/sshd_config": "#\n", "lib/systemd/system/systemd-networkd.service": "#\n", "etc/systemd/system/unit": "#\n",
             "etc/ssh/ssh_host_ed25519_key": "public", "etc/ssh/ssh_host_ed25519_key.pub": "of the template"}
    root = harness.make_disk(root, harness.busybox_archive(f"{directory}/ssh.tar", files))
    settings = {"name": f"test-{os.getpid()}", "nics": [NIC], "dns": "10.91.0.1,10.91.0.3", "ssh_keys": "ssh-ed25519 AAAA one"}

    def boot(run, script, **more):
        with Container(f"{directory}/{run}", [root], **{**settings, **more}) as container:
            said = container.wait_state("running").sh(script + "; sync"), container.order("status").get(161, b"").decode()
            container.order("quit")
            container.wait_gone()
            return said
    identity = "cat /etc/machine-id /etc/ssh/ssh_host_ed25519_key.pub"
    said, notice = boot("a", "cat /etc/resolv.conf /root/.ssh/* /etc/systemd/network/*; echo mine > /etc/resolv.conf", instance_id="1")
    assert all(text in said for text in ("nameserver 10.91.0.3\n", "AAAA one\n", "Address=10.91.0.2/24\n")) and not notice, (said, notice)
    original, _ = boot("b", f"{identity} /etc/resolv.conf", instance_id="1")
    assert original.startswith("ssh-ed25519 ") and original.endswith("mine")
    clone, _ = boot("c", f"{identity}; rm /etc/hosts; mkfifo /etc/hosts; rm /etc/hostname; ln -s {directory}/escaped /etc/hostname", instance_id="2")
    assert clone.startswith("ssh-ed25519 ") and clone not in original
    _, notice = boot("d", "true", instance_id="2", name=f"renamed-{os.getpid()}")
    assert "/etc/hosts is not a regular file" in notice and not os.path.exists(f"{directory}/escaped")


def test_an_imported_system_keeps_its_identity_and_gets_a_console(directory, root):
    files = {"etc/vzdump/pct.conf": "arch: amd64\n", "etc/hosts": f"127.0.1.1 mail.example.org test-{os.getpid()}-a\n",
             "etc/inittab": "tty1::respawn:/bin/busybox getty 0 tty1\ntty2::respawn:/bin/busybox getty 0 tty2\n"}
    with started(directory, [harness.make_disk(root, harness.busybox_archive(f"{directory}/dump.tar", files))]) as container:
        assert container.sh("cat /etc/machine-id; grep -v ^# /etc/inittab") == "0123\nconsole::respawn:/bin/busybox getty 0 console"
        assert container.sh("hostname -f") == "mail.example.org"


def test_an_application_gets_its_address_by_dhcp(directory, root):
    with Container(f"{directory}/a", [root], nics=[{"mac": NIC["mac"]}], init="sleep 1000") as container:
        link = container.links[0][0]
        subprocess.run(["ip", "address", "add", "10.91.0.1/24", "dev", link], check=True)
        with open(f"{directory}/dhcp.conf", "w", encoding="ascii") as file:
            file.write(f"start 10.91.0.9\nend 10.91.0.9\ninterface {link}\nlease_file {directory}/leases\npidfile {directory}/pid\n"
                       "opt subnet 255.255.255.0\nopt router 10.91.0.1\nopt dns 10.91.0.3 10.91.0.4\nopt domain example.com\n")
        with subprocess.Popen(["busybox", "udhcpd", "-f", f"{directory}/dhcp.conf"], stderr=subprocess.DEVNULL) as server:
            try:
                container.wait_state("running")
                wait_until(lambda: container.run("cat /etc/resolv.conf")[1], "a lease", 0.2)
            finally:
                server.kill()
        assert container.sh("cat /etc/resolv.conf") == "search example.com\nnameserver 10.91.0.3\nnameserver 10.91.0.4"
        assert "10.91.0.9/24" in container.sh("ip address") and "default via 10.91.0.1" in container.sh("ip route")
        assert container.sh("cat /proc/sys/net/ipv4/ip_unprivileged_port_start") == "0"


def test_an_image_user_has_its_groups_and_owns_a_new_disk(directory, root):
    files = {".drover-image": "uid=7\0gid=8\0group=9\0", "data/file": ""}
    with started(directory, [harness.make_disk(root, harness.busybox_archive(f"{directory}/user.tar", files))], init="sleep 1000") as container:
        assert container.sh("busybox chown 7:8 /data; sync; grep Groups /proc/1/status").split() == ["Groups:", "9"]
    with started(directory, [root, {"path": harness.make_disk(f"{directory}/blank"), "mount": "/data"}], name="b", init="sleep 1000") as container:
        assert container.sh("ls -A /data; stat -c %u:%g /data") == "7:8"


def test_a_damaged_file_system_ends_it_and_is_repaired(directory, root):
    with started(directory, [root]) as container:
        device = container.sh("echo kept > /note; sync; grep ' / ext4' /proc/mounts").split()[0]
        with open(f"/sys/fs/ext4/{os.path.basename(device)}/trigger_fs_error", "w", encoding="ascii") as file:
            file.write("test")
        assert "a file system is damaged" in container.wait_gone()
    with started(directory, [root], name="b") as container:
        assert container.sh("cat /note; touch /new") == "kept" and b"has repaired it" in container.order("status")[161]


def lose_first_sector(disk: str, path: str) -> bytes:
    """Writes and returns the marker of base/replica/lost_sector.h."""
    offset = 4096 * int(subprocess.run(["debugfs", "-R", f"bmap {path} 0", disk], capture_output=True, check=True).stdout)
    marker = (b"\x9d\x4c\xe1\x07DROVER LOST SECTOR\n\0" + offset.to_bytes(8, "big")) * 16
    with open(disk, "r+b") as file:
        file.seek(offset)
        file.write(marker)
    return marker


def test_a_lost_block_fails_only_its_reads(directory: str, root: str) -> None:
    harness.make_disk(root, harness.busybox_archive(f"{directory}/lost.tar", {"note": "text"}))
    lose_first_sector(root, "/note")
    with started(directory, [root]) as container:
        assert b"Input/output error" in container.run("cat /note")[2]
        container.sh("busybox dd if=/dev/zero of=/note bs=4096 count=1 conv=notrunc,fsync && busybox dd if=/note of=/dev/null bs=4096 iflag=direct")


def test_e2fsck_does_not_overwrite_a_lost_block(directory: str, root: str) -> None:
    subprocess.run(["debugfs", "-w", "-R", "ssv state 2", root], capture_output=True, check=True)
    marker = lose_first_sector(root, "/etc")
    with Container(f"{directory}/a", [root]) as container:
        assert "needs a lost block" in container.wait_gone()
    with open(root, "rb") as file:
        assert marker in file.read()


def test_a_snapshot_finds_all_data_on_the_disk_and_a_password_is_set(directory, root):
    with started(directory, [root]) as container:
        container.sh("echo cached > /note")
        assert container.ask_agent("guest-fsfreeze-freeze") == {"return": 1}
        shutil.copy(root, f"{directory}/snapshot")
        assert container.ask_agent("guest-fsfreeze-thaw") == {"return": 1}
        assert container.ask_agent("guest-fsfreeze-freeze") == {"return": 1}
        assert container.sh("echo thawed by itself")
        assert container.ask_agent("guest-fsfreeze-thaw") == {"return": 0}
        container.sh("rm /bin/chpasswd; printf '#!/bin/sh\\ncat > /told\\n' > /bin/chpasswd; busybox chmod +x /bin/chpasswd")
        assert container.ask_agent("guest-set-user-password", username="root", password=base64.b64encode("grün:1".encode()).decode()) == {"return": {}}
        assert container.sh("cat /told") == "root:grün:1"
    with started(directory, [f"{directory}/snapshot"], name="b") as container:
        assert container.sh("cat /note") == "cached"


def test_a_restore_test_hears_of_the_boot(directory, root):
    subprocess.run("ip tuntap add test0 mode tap multi_queue && ip link set test0 up", shell=True, check=True)

    def frames():
        with open("/sys/class/net/test0/statistics/rx_packets", encoding="ascii") as file:
            return int(file.read())
    words = [f"{harness.BUILD}/drover-container", "test", "--memory", "0", "--disk", root, "--net", "tap=test0", "--init"]
    assert subprocess.run([*words, "/no/such/init"], capture_output=True, check=False).returncode == 1 and frames() == 0
    with subprocess.Popen([*words, "sleep 1000"], stderr=subprocess.DEVNULL) as process:
        try:
            wait_until(frames, "a frame on the tap")
        finally:
            process.kill()
