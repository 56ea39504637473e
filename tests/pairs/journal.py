# SPDX-License-Identifier: Apache-2.0
"""What the guests really did, by the lines that their VMMs (tests/agent/fake_vm.c) append to one file. The number of a line is the
test's clock, so no verdict depends on when the test looks."""
from typing import Any

Facts = dict[str, Any]
VMS = ("web", "app", "idle", "old", "new")  # by ID, which a rename keeps
HOSTS = ("n1", "n2", "n3")
POWER = {"1": "running", "2": "paused", "6": "off"}  # by VmRunState


class Journal:
    def __init__(self, path: str) -> None:
        self.path = path
        self.lose("nothing")

    def lose(self, name: str) -> None:
        """The test is about to end this guest, or all guests of this host."""
        with open(self.path, "a", encoding="ascii") as file:
            file.write(f"lost {name}\n")

    def history(self) -> list[Facts]:
        """The facts after each line: `web` (its power), `web.host`, `web.boots`, `web.size`, `web.pid` and `n1.guests`."""
        facts: Facts = {**{vm: "off" for vm in VMS}, **{f"{vm}.boots": 0 for vm in VMS}}
        history, seen = [], set()
        with open(self.path, encoding="ascii") as file:
            lines = [line.split() for line in file if line.endswith("\n")]
        for state, *words in lines:
            if state == "lost":
                facts.update({vm: "off" for vm in VMS if words[0] in (vm, facts.get(f"{vm}.host"))})
            elif state in POWER:
                pid, vm_id, epoch, arrived, memory, cpus, control = words
                vm = VMS[int(vm_id) - 1]
                if POWER[state] != "off" and pid not in seen and int(epoch) >= facts.get(f"{vm}.epoch", 0):
                    seen.add(pid)
                    facts.update({f"{vm}.pid": int(pid), f"{vm}.epoch": int(epoch), f"{vm}.host": control.split("/run/")[0][-2:],
                                  f"{vm}.size": (f"{int(memory[:-1]) // 1024}M", int(cpus)),
                                  f"{vm}.boots": facts[f"{vm}.boots"] + (arrived == "0")})
                if int(pid) == facts.get(f"{vm}.pid"):
                    facts[vm] = POWER[state]
            for host in HOSTS:
                facts[f"{host}.guests"] = sum(facts[vm] != "off" and facts[f"{vm}.host"] == host for vm in VMS)
            history.append(dict(facts))
        return history
