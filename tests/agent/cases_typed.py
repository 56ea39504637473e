# SPDX-License-Identifier: Apache-2.0
"""What people type nearly right is understood, or refused with what to type."""
import os
import re

from loopback import Cluster, need


def case_slips_are_understood(c: Cluster) -> None:
    """Names with capitals, people with dots, cloud-init data without a first line; a moment is typed as it was shown."""
    one = c.hosts[0]
    data = os.path.join(c.work, "data")
    create = ("vm", "create", "typed", "--memory", "64M", "--kernel", "/k", "--no-start", "--user-data", data)
    with open(data, "w", encoding="utf-8", newline="") as file:
        file.write("\ufeffpackages: [nginx\r\n")
    one.refused(*create, says="cloud-init")
    with open(data, "w", encoding="utf-8", newline="") as file:
        file.write("\ufeffpackages: [nginx]\r\n")
    done = one.drover(*create)
    need(done.returncode == 0 and "does not start with '#cloud-config'" in done.stderr, f"{done}")
    need(one.vm("Typed")["spec"]["user_data"] == "#cloud-config\npackages: [nginx]\n", "it is mended")
    one.refused("vm", "create", "Typed/2", "--memory", "64M", "--kernel", "/k", "--no-start", says="a-z")
    need(one.ok("user", "add", "Vera.Mueller", "--role", "viewer")["name"] == "vera-mueller", "as the page has it")
    one.ok("user", "role", "vera.mueller", "operator")
    one.ok("user", "remove", "Vera-Mueller")
    need(one.ok("token", "add", "Grafana", "--role", "viewer")["name"] == "grafana", "so are tokens")
    one.ok("token", "remove", "Grafana")
    events = one.drover("events", "--vm", "TYPED").stdout
    need(re.search(r"^ *\d+  \d{4}-\d\d-\d\d \d\d:\d\d:\d\d\.\d{3}[+-]\d\d:\d\d ", events, re.M), events)
    one.ok("vm", "delete", "TYPED")


CASES = [case_slips_are_understood]
