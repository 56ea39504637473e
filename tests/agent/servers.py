# SPDX-License-Identifier: Apache-2.0
"""Hosts with a network of their own each, on one switch: their addresses, names and firewalls can change."""
import json
import os
import signal
import subprocess

from loopback import BUILD, GRADED_KINDS, LEASE_MS, Cluster, Host, need, until

SWITCH = "switch0"
SECOND_SWITCH = "switch1"


def run(*command: str) -> None:
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    need(done.returncode == 0, f"{' '.join(command)}: {done.stderr.strip()}")


def add_link(name: str, *words: str) -> None:
    """The kernel takes its time to remove one whose other end was a host's that has ended."""
    subprocess.run(["ip", "link", "del", name], capture_output=True, check=False)
    run("ip", "link", "add", name, *words)


class Server(Host):
    """One with a card eth0, and its own /etc/hosts."""

    def __init__(self, work: str, number: int, ip: str) -> None:
        super().__init__(work, number, f"s{number}")
        self.holder = subprocess.Popen(["unshare", "-n", "-m", "--propagation", "private", "sh", "-c", "echo; exec sleep infinity"],
                                       stdout=subprocess.PIPE, stdin=subprocess.DEVNULL)
        assert self.holder.stdout is not None
        need(self.holder.stdout.readline() == b"\n", "no network namespace")
        self.inside = ["nsenter", "-t", str(self.holder.pid), "-n", "-m"]
        self.ip = ""
        hosts, resolver = os.path.join(self.folder, "hosts"), os.path.join(self.folder, "resolv.conf")
        self.names("127.0.0.1 localhost")
        self.asks("127.0.0.1")
        card = f"card{number}"
        add_link(card, "type", "veth", "peer", "name", "eth0", "netns", str(self.holder.pid))
        run("ip", "link", "set", card, "master", SWITCH, "up")
        self.sh(f"mount --bind {hosts} /etc/hosts && mount --bind {resolver} /etc/resolv.conf && ip link set lo up && ip link set eth0 up")
        self.moves_to(ip)

    def sh(self, command: str) -> None:
        run(*self.inside, "sh", "-c", command)

    def listens(self, place: str) -> bool:
        """At "IP:PORT"."""
        said = subprocess.run([*self.inside, "ss", "-Hltn"], capture_output=True, text=True, check=True, timeout=30).stdout
        return place in said.split()

    def hide_storage(self) -> None:
        """As without its packages: this machine's own storage stays out of a test. For droverd with --disks."""
        missing = os.path.join(self.folder, "missing")
        with open(missing, "w", encoding="ascii") as file:
            file.write("#!/missing\n")
        os.chmod(missing, 0o755)
        for program in ("lvm", "drbdadm", "drbdsetup"):
            self.sh(f"! test -e /usr/sbin/{program} || mount --bind {missing} /usr/sbin/{program}")

    def names(self, *lines: str) -> None:
        """/etc/hosts, there."""
        with open(os.path.join(self.folder, "hosts"), "w", encoding="ascii") as file:
            file.write("\n".join(lines) + "\n")

    def asks(self, name_server: str, options: str = "timeout:30 attempts:5") -> None:
        """/etc/resolv.conf, there. The default timeout is longer than any wait of a case."""
        with open(os.path.join(self.folder, "resolv.conf"), "w", encoding="ascii") as file:
            file.write(f"nameserver {name_server}\noptions {options}\n")

    def moves_to(self, ip: str) -> None:
        """As when its router, or its administrator, gives it another address."""
        if self.ip:
            self.sh(f"ip address del {self.ip}/16 dev eth0")
        self.sh(f"ip address add {ip}/16 dev eth0 && ip route replace default dev eth0")
        self.ip = ip

    def second_card(self, ip: str) -> None:
        """eth1, on another switch."""
        if subprocess.run(["ip", "link", "show", SECOND_SWITCH], capture_output=True, check=False).returncode != 0:
            add_link(SECOND_SWITCH, "type", "bridge")
            run("ip", "link", "set", SECOND_SWITCH, "up")
        card = f"second{self.number}"
        add_link(card, "type", "veth", "peer", "name", "eth1", "netns", str(self.holder.pid))
        run("ip", "link", "set", card, "master", SECOND_SWITCH, "up")
        self.sh(f"ip link set eth1 up && ip address add {ip}/24 dev eth1")

    def nic_speeds(self, **mbits: int) -> None:
        """What sysfs reports there, as in nic_speeds(eth0=1000). A veth device has no hardware, so droverd ignores its speed."""
        self.sh("mount -t tmpfs none /sys/class/net")
        for nic, speed in mbits.items():
            self.sh(f"mkdir -p /sys/class/net/{nic}/device && echo {speed} > /sys/class/net/{nic}/speed")

    def cpus(self, count: int) -> None:
        """How many processors sysfs reports there."""
        online = os.path.join(self.folder, "online")
        self.sh(f"echo 0-{count - 1} > {online} && mount --bind {online} /sys/devices/system/cpu/online")

    def shape(self, nic: str, mbits: int) -> None:
        """Limits what leaves through the NIC."""
        self.sh(f"tc qdisc replace dev {nic} root tbf rate {mbits}mbit burst 256k latency 50ms")

    def sent_bytes(self, nic: str) -> int:
        said = subprocess.run([*self.inside, "ip", "-j", "-s", "link", "show", nic], capture_output=True, check=True, timeout=30).stdout
        return int(json.loads(said)[0]["stats64"]["tx"]["bytes"])

    def start(self, *options: str, inside: tuple[str, ...] = ()) -> "Server":
        """With nothing said about addresses, but what `options` say."""
        disks = () if "--disks" in options else ("--no-disks",)
        with open(self.log_path, "ab") as log:
            self.process = subprocess.Popen(
                [*self.inside, *inside, os.path.join(BUILD, "droverd"), "--config", "/dev/null", "--name", self.name, "--state-dir", self.state, "--run-dir",
                 self.run, "--watchdog", "none", "--lease-ms", str(LEASE_MS), "--web-address", "none", "--debug", "--health-ignore", GRADED_KINDS, *disks,
                 *(option for option in options if option != "--disks")], stdout=log, stderr=log, stdin=subprocess.DEVNULL)
        until(f"{self.name} serves its API", lambda: self.process.poll() is not None or self.serves())
        return self

    def knows_places(self, count: int) -> bool:
        """Its identity file has IP addresses of so many others."""
        with open(os.path.join(self.state, "identity"), "rb") as file:
            return file.read().count(b"\xca\x3e") >= count  # field 1001, as text

    def node(self, name: str) -> dict:
        return next(node for node in self.ok("node", "list")["nodes"] if node["name"] == name)

    def end(self) -> None:
        if self.process is not None and self.process.poll() is None:
            self.stop()
        self.holder.send_signal(signal.SIGKILL)
        self.holder.wait()


class Servers:
    """Some of them, in place of the three hosts on the loopback: `with Servers(c, 3) as (one, two, three):`."""

    def __init__(self, cluster: Cluster, count: int) -> None:
        for host in cluster.hosts:
            host.stop()
        add_link(SWITCH, "type", "bridge")
        run("ip", "link", "set", SWITCH, "up")
        self.servers: list[Server] = []
        self.work, self.count = cluster.work, count

    def __enter__(self) -> list[Server]:
        for number in range(1, self.count + 1):
            self.servers.append(Server(self.work, number, f"10.1.0.{number}"))
        return self.servers

    def __exit__(self, *_: object) -> None:
        for server in self.servers:
            server.end()
        run("ip", "link", "del", SWITCH)
        subprocess.run(["ip", "link", "del", SECOND_SWITCH], capture_output=True, check=False)  # a case may have none


def together(servers: list[Server], formed: bool = False) -> None:
    """Makes one cluster of those that run; `formed`: the first one has."""
    if not formed:
        servers[0].ok("cluster", "init")
    for server in servers[1:]:
        server.ok("cluster", "join", servers[0].ok("cluster", "token")["token"])
    until("all vote", lambda: servers[0].status()["voters_up"] == len(servers))
