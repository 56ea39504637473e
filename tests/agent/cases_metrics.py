# SPDX-License-Identifier: Apache-2.0
"""What VMs and hosts use, as any host tells it."""
import os
import shutil
import subprocess

from cases_rights import fakes
from cases_users import ask
from loopback import BUILD, Cluster, need, until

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


def case_a_slow_vm_is_diagnosed(c: Cluster) -> None:
    """A VMM's disk counters reach the diagnosis, the graphs and Prometheus on every host. Without them, a VM is not called healthy."""
    fakes(c)
    one = c.hosts[0]
    for name, cmdline in (("old", "stops=5"), ("web", "stops=5 slow-disk")):
        one.ok("vm", "create", name, "--memory", "32M", "--kernel", "/fake", "--cmdline", cmdline, "--hosts", "n2")
    token = {"Authorization": "Bearer " + one.ok("token", "add", "reports", "--role", "viewer")["token"]}
    need(one.ok("vm", "diagnose", "web")["settles_in_ms"] == 0, "it does not wait for measurements")
    until("web has a bottleneck", lambda: one.ok("vm", "diagnose", "web")["verdict"] == "bottleneck")
    for host in c.hosts:
        found = host.ok("vm", "diagnose", "web")
        need([(item["cause"], item["host"]) for item in found["findings"]] == [("slow_storage", "n2")], f"{found}")
        need(abs(found["measurements"]["disk_iops"] - 100) < 2, f"{found}")
    need(found["findings"][0]["remedy"] in one.drover("vm", "diagnose", "web").stdout, "the remedy is not printed")
    old = one.ok("vm", "diagnose", "old")
    need(old["verdict"] == "incomplete" and "devices" in [gap["what"] for gap in old["unmeasured"]] and old["measurements"]["disk_iops"] is None, f"{old}")
    for path in ("stats", "stats?last=year"):
        until(f"{path} has the latency", lambda path=path: any(
            49000 < (value or 0) < 58000 for value in ask(one, "GET", f"/api/v1/vms/web/{path}", headers=token)[1]["disk_latency_p99_us"]))
        need(set(ask(one, "GET", f"/api/v1/vms/old/{path}", headers=token)[1]["disk_iops"]) == {None}, "unknown IOPS are drawn")
    metrics = ask(one, "GET", "/metrics", headers=token)[1]
    need(b'drover_vm_disk_latency_p99_seconds{vm="web"} 0.05' in metrics and b'drover_vm_disk_reads_total{vm="old"}' not in metrics, f"{metrics!r}")
    one.ok("vm", "set", "web", "--cpu-limit", "0.5")
    need(one.ok("vm", "diagnose", "web", "--no-wait")["settles_in_ms"] > 0, "a new limit counts as measured")
    one.ok("vm", "stop", "web")
    need(one.ok("vm", "diagnose", "web")["verdict"] == "not_running", "a stopped VM is diagnosed")


CASES = [case_any_host_tells_what_vms_use, case_a_slow_vm_is_diagnosed]
