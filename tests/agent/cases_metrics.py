# SPDX-License-Identifier: Apache-2.0
"""What VMs and hosts use, as any host tells it."""
import os
import shutil
import subprocess

from cases_users import ask
from loopback import BUILD, need, until

FAKE = os.path.join(BUILD, "tests/agent/fake_vm")  # keeps a quarter of a processor busy, and reads 2 MB/s


def case_any_host_tells_what_vms_use(c):
    """Every host knows the rates of all VMs and hosts, also after a VM has moved and without a majority; Prometheus takes the figures."""
    for host in c.hosts:
        host.stop()
        host.start("--vmm-path", FAKE)
    c.whole()
    one = c.hosts[0]
    subprocess.run(["ip", "link", "add", "br17", "type", "bridge"], check=True)
    one.ok("vm", "create", "web", "--memory", "32M", "--kernel", "/fake", "--cmdline", "moves=100 stops=100", "--net", "bridge=br17")
    one.ok("vm", "create", "plain", "--memory", "32M", "--kernel", "/fake", "--no-ha")
    token = {"Authorization": "Bearer " + one.ok("token", "add", "reports", "--role", "viewer")["token"]}

    def stats(host, path="stats"):
        status, answer, _ = ask(host, "GET", "/api/v1/" + path, headers=token)
        return answer if status == 200 else {}

    def told(host):
        answer = stats(host)
        figures = dict(zip(answer.get("columns", []), answer.get("vms", {}).get("web", [])))
        busy = abs(figures.get("cpu_percent", 0) - 25) < 1 and abs(figures["disk_read_bytes_per_second"] - 2e6) < 1e5
        return busy and len(answer["nodes"]) == 3 and all(node["memory_bytes"] > 0 for node in answer["nodes"].values())
    for host in c.hosts:
        until(f"{host.name} tells what the VM and all hosts use", lambda host=host: told(host))
    until("a VM without leases has metrics too", lambda: 24 < (stats(one)["vms"].get("plain", [0])[0] or 0) < 26)
    shown = one.drover("vm", "show", "web").stdout
    need("usage     CPU" in shown and f"machine   version {one.vm('web')['machine']}\n" in shown, shown)
    past = stats(c.hosts[2], "vms/web/stats")
    known = [value for value in past["memory_bytes"] if value is not None]
    need(len(past["cpu_percent"]) == 180 and known and all(abs(value / (16 << 20) - 1) < 0.001 for value in known), f"{known}")
    need(len(stats(one, "nodes/n2/stats?last=day")["cpu_percent"]) == 288, "the day is not there")
    need(ask(one, "GET", "/api/v1/vms/web/stats?last=decade", headers=token)[0] == 400, "a decade is taken")
    need(ask(one, "GET", "/api/v1/vms/db/stats", headers=token)[0] == 404, "there are figures of no VM")
    status, figures, _ = ask(one, "GET", "/metrics", headers=token)
    need(status == 200 and b'drover_vm_cpu_seconds_total{vm="web"}' in figures, f"{status} {figures!r}")
    if shutil.which("promtool"):
        checked = subprocess.run(["promtool", "check", "metrics"], input=figures, capture_output=True, timeout=60)
        need(checked.returncode == 0 and not checked.stderr, f"{checked.stderr!r}")
    one.ok("vm", "migrate", "web")
    where = one.vm("web")["host"]
    for host in c.hosts:
        if host.name != where:
            host.kill()
    last = next(host for host in c.hosts if host.name == where)
    until("without a majority it tells of what it has", lambda: 24 < stats(last)["vms"].get("web", [0])[0] < 26)
    figures = until("it knows of no leader", lambda: (lambda said: said if b"drover_cluster_has_leader 0" in said else None)(
        ask(last, "GET", "/metrics", headers=token)[1]))
    need(b"drover_host_up{" not in figures, f"it judges other hosts: {figures!r}")


CASES = [case_any_host_tells_what_vms_use]
