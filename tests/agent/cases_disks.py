# SPDX-License-Identifier: Apache-2.0
"""Disks of the cluster's where no host can keep any: the machine's kernel may have no DRBD."""
from loopback import need


def case_disks_without_storage(c):
    """Who asks for a disk is told why each host can't keep it; a host's storage is changed from any other host."""
    one, two, three = c.hosts
    hosts = one.ok("storage", "list")["storage"]
    need([host["node"] for host in hosts] == ["n1", "n2", "n3"], f"{hosts}")
    if any(host["problem"] == "" for host in hosts):
        return "they can store disks here"
    two.refused("disk", "create", "web", "40G", says="'n3'")
    two.refused("vm", "create", "web", "--memory", "64M", "--disk", "40G", says="no host can store disk 'web' of 40 GiB")
    for typed, size in (("1.5G", "1536 MiB"), ("4 GB", "4 GiB"), ("4gb", "4 GiB")):  # there is no disk 4gb
        two.refused("vm", "create", "web", "--memory", "64M", "--disk", typed, says=f"no host can store disk 'web' of {size}")
    two.refused("vm", "create", "web", "--memory", "64M", "--disk", "1,5G,bus=sata", says="write 1.5G")
    need(three.ok("vm", "list")["vms"] == [] and three.ok("disk", "list")["disks"] == [], "something was made")
    # Each is asked of a host that it is not about, and one of them leads.
    one.refused("storage", "add", "n2", "/nonexistent", says="")
    two.refused("storage", "add", "n3", "/nonexistent", says="")
    three.refused("storage", "add", "n1", "/nonexistent", says="")
    return hosts[0]["problem"]


def case_limit_of_filling(c):
    """1G is 1024M; what is more, or no size, is refused."""
    one = c.hosts[0]
    for typed, got in (("1G", 1024), ("1024M", 1024), ("0,5 GB", 512), ("50m", 50), ("40MB/s", 40), ("50Mb/s", 5), ("500Mb", 59), ("none", 0)):
        need(one.ok("cluster", "set", "fill-limit", typed)["fill_mib_per_second"] == got, f"{typed} is not {got} MiB a second")
    for typed in ("2G", "1025M", "0M", "M", "50", "1.5G", "5Mbit"):
        one.refused("cluster", "set", "fill-limit", typed, says="fill-limit")
    for typed, got in (("500", 500), ("250 ms", 250), ("0.5s", 500), ("60s", 60000)):
        need(one.ok("cluster", "set", "migration-downtime", typed)["migration_downtime_ms"] == got, f"{typed} is not {got} ms")
    for typed in ("0.5", "0", "61s", "1e3", "s", "nan", "1.2.3s"):
        one.refused("cluster", "set", "migration-downtime", typed, says="milliseconds")


def case_what_disks_may_have_together(c):
    """It is a percentage of a host's storage, with or without its sign."""
    one = c.hosts[0]
    for typed, got in (("200", 200), ("150%", 150)):
        need(one.ok("cluster", "set", "disk-promise", typed)["disk_promise_percent"] == got, f"{typed} is not {got} %")
    one.refused("cluster", "set", "disk-promise", "99", says="disk-promise")


CASES = [case_disks_without_storage, case_limit_of_filling, case_what_disks_may_have_together]
