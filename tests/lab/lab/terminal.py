# SPDX-License-Identifier: Apache-2.0
"""Runs `drover` on a terminal, where it shows its progress."""
from __future__ import annotations

import itertools
import re
import shlex
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from .host import Host
    from .scenario import Scenario


def run(s: Scenario, host: Host, *words: str, timeout: float = 150) -> str:
    """What the user saw, with a line for each state of a progress line. It also goes to the log. The command must succeed."""
    command = shlex.join(["drover", *words])
    result = host.run(["script", "--quiet", "--return", "--command", command, "/dev/null"], timeout=timeout, check=False)
    lines = re.split(r"[\r\n]+", re.sub(r"\x1b\[[0-9;]*[A-Za-z]", "", result.out + result.err).strip())
    text = "\n".join(line for line, _ in itertools.groupby(lines))
    s.say(f"{host.name}# {command}\n{text}")
    s.check(result.status == 0, f"{command} has failed: {text[-500:]}")
    return text
