# SPDX-License-Identifier: Apache-2.0
"""What users and their programs rely on: `record` finds it in a release, and the tests find what a later one lacks of it."""
import functools
import http.client
import importlib.machinery
import json
import os
import re
import shlex
import socket
import subprocess
import tarfile
import tempfile
import types
from collections.abc import Iterator
from typing import Any

# Exit statuses that help texts and docs/vmm.md promise. Nobody serves /nonexistent.
EXITS = [
    "drover --help", "drover --version", "drover vm create --help", "drover", "drover no-such-command", "drover vm no-such-command",
    "drover vm list --no-such-option", "drover vm list", "drover vm create one --memory 64M --kernel /k --cpus 65",
    "droverd --help", "droverd --version", "droverd --config /dev/null --print-timing", "droverd --no-such-option",
    "droverd --config /nonexistent", "droverd --config /dev/null --lease-ms 5",
    "droverd --config /dev/null --name one --address 127.0.0.1:7400 --state-dir /proc/nonexistent",
    "drover-vmm --help", "drover-vmm --version", "drover-vmm", "drover-vmm --no-such-option",
    "drover-vmm --name one --memory 64M --cpus 1 --kernel /nonexistent --serial none --control /nonexistent/one",
    "drover-vmm control --help", "drover-vmm control", "drover-vmm control /nonexistent no-such-order",
    "drover-vmm control /nonexistent status",
]
# Each line of a release's commands.txt is a command whose last word must be known.
CONTROL = "drover-vmm control /nonexistent"
MOVE = CONTROL + " migrate tcp:127.0.0.1:1"
OPTION = re.compile(r"(?<![\w-])--?[a-z][a-z-]*")


def program(path: str) -> Any:
    """A program of tests as a module."""
    module = types.ModuleType(os.path.basename(path))
    module.__file__ = path
    importlib.machinery.SourceFileLoader(module.__name__, path).exec_module(module)
    return module


def unpack(tar: tarfile.TarFile, folder: str) -> None:
    """A host's state. Raft's empty files, 8 MiB each, as holes."""
    for entry in tar:
        path = os.path.join(folder, entry.name)
        if entry.isdir():
            os.makedirs(path, mode=0o700, exist_ok=True)
        elif data := tar.extractfile(entry):
            with open(path, "wb", opener=lambda name, flags: os.open(name, flags, 0o600)) as file:
                file.write(data.read().rstrip(b"\0"))
                file.truncate(entry.size)


def first_difference(old: bytes, new: bytes) -> str | None:
    """Of two states; None: there is none."""
    if old == new:
        return None
    at = next((at for at, (one, other) in enumerate(zip(old, new, strict=False)) if one != other), min(len(old), len(new)))
    near = slice(max(0, at - 40), at + 40)
    return f"from byte {at} on: {old[near]!r} and {new[near]!r}"


# ---- commands -------------------------------------------------------------------------------

@functools.cache
def said(build: str, command: str) -> tuple[int, str]:
    """Exit status and output. No host is asked: there is none."""
    program, *words = shlex.split(command)
    with tempfile.TemporaryDirectory() as folder:  # for files that an order makes
        done = subprocess.run([os.path.join(build, program), *words], cwd=folder, env={**os.environ, "DROVER_SOCKET": "/nonexistent"},
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=60, check=False)
    return done.returncode, done.stdout


def accepted(build: str, command: str) -> bool:
    """Whether the last word is known: something else is said of it than of a word that nobody knows."""
    before, word = command.rsplit(maxsplit=1)
    unknown = "-9" if re.fullmatch("-[a-z]", word) else "--no-such-option" if word.startswith("-") else "no-such-command"

    def answer(last: str) -> tuple[int, str]:
        status, text = said(build, f"{before} {last} 1")
        return status, text.replace(last, "WORD")
    # `drover` suggests a similar command for an unknown one, so its two answers may differ although it knows neither.
    return answer(word) != answer(unknown) and not re.match("drover: (.*: )?unknown (command|option) [^:]*WORD", answer(word)[1])


def commands(build: str) -> Iterator[str]:
    """All commands and aliases in the command tables, and the options that the help texts name."""
    def options(command: str, text: str) -> Iterator[str]:
        # Texts name other commands' options, too.
        return (f"{command} {option}" for option in sorted(set(OPTION.findall(text))) if accepted(build, f"{command} {option}"))
    listing = json.loads(said(build, "drover help --json")[1])
    yield from options("drover", listing["options"])
    for command in listing["commands"]:
        yield f"drover {command['name']}"
        yield from options(f"drover {command['name']}", said(build, f"drover {command['name']} --help")[1])
    # Without a host, some aliases cannot be told from a VM's name, as in `drover vm snapshot list`.
    yield from (line for alias in listing["aliases"] if accepted(build, line := f"drover {alias.removesuffix(' *')}"))
    yield from (f"drover {alias}{command['name'].removeprefix(group)}" for alias, group in listing["group_aliases"].items()
                for command in listing["commands"] if group in (command["group"], command["name"]))
    yield from options("droverd --config /dev/null --print-timing", said(build, "droverd --help")[1])
    yield from options("drover-vmm", said(build, "drover-vmm --help")[1])
    text = said(build, "drover-vmm control --help")[1]
    yield from (f"{CONTROL} {order}" for order in re.findall(r"^  ([a-z][a-z-]*)\b", text, re.MULTILINE))
    yield from options(MOVE, text)


# ---- the API --------------------------------------------------------------------------------

class Api(http.client.HTTPConnection):
    """A host's, by its unix socket."""

    def __init__(self, path: str) -> None:
        super().__init__("localhost", timeout=60)
        self.path = path

    def connect(self) -> None:
        self.sock = socket.socket(socket.AF_UNIX)
        self.sock.settimeout(self.timeout)
        self.sock.connect(self.path)

    def ask(self, method: str, path: str, body: Any = None) -> tuple[int, Any]:
        """Status and answer."""
        self.close()
        self.request(method, "/api/v1" + path, None if body is None else json.dumps(body), {"Content-Type": "application/json"})
        answer = self.getresponse()
        data = answer.read()
        return answer.status, json.loads(data) if answer.headers.get_content_type() == "application/json" else data.decode(errors="replace")


# What may change without harm to a program, and limits that may only get wider.
TEXTS = {"summary", "description", "title", "example", "license", "info"}
MAY_GROW = {"maximum", "maxLength", "maxItems"}
MAY_SHRINK = {"minimum", "minLength"}
MAY_GO = {"pattern", "required"}  # of a request: without them more requests are valid
# The same of schemas that answers share with requests, where they refused documented requests.
SHARED_MAY_GO = ("memory pattern", "mac pattern", "disks items required", "properties settings required",
                 "/cluster/settings put responses 200 content application/json schema required")


def resolved(part: Any, whole: Any, are_names: bool = False) -> Any:
    """An OpenAPI description without references and texts; what has a name is found by it."""
    if isinstance(part, list):
        items = [resolved(item, whole) for item in part]
        named = items and all(isinstance(item, dict) and "name" in item for item in items)
        return {item["name"]: item for item in items} if named else items
    if not isinstance(part, dict):
        return part
    if "$ref" in part and not are_names:
        target = whole
        for name in part["$ref"].removeprefix("#/").split("/"):
            target = target[name]
        return resolved(target, whole)
    return {name: resolved(value, whole, name == "properties" and not are_names)
            for name, value in part.items() if are_names or name not in TEXTS}


def broken(old: Any, new: Any, where: str = "") -> Iterator[str]:
    """What a program that was written for the one description can't rely on in the other."""
    is_request = "responses" not in where.split()  # an answer may promise more fields
    if isinstance(old, dict) and isinstance(new, dict):
        for name in old:
            place = f"{where} {name}".strip()
            if name == "default" and "x-default" in new:
                yield from broken(old[name], new["x-default"], place)
            elif name not in new:
                if name not in MAY_GROW | MAY_SHRINK and not (name in MAY_GO and (is_request or place.endswith(SHARED_MAY_GO))):
                    yield f"{place} is gone"
            elif name in MAY_GROW | MAY_SHRINK:
                if new[name] < old[name] if name in MAY_GROW else new[name] > old[name]:
                    yield f"{place}: {new[name]} is stricter than {old[name]}"
            elif name == "required" and isinstance(old[name], list):
                yield from (f"{place}: {field} must be given now" for field in new[name] if field not in old[name] and is_request)
            else:
                yield from broken(old[name], new[name], place)
        if "required" in new and "required" not in old and "properties" in old and is_request:
            yield f"{where}: {new['required']} must be given now"
    elif isinstance(old, list) and isinstance(new, list):
        yield from (f"{where}: {item} is gone" for item in old if item not in new)
    elif old != new:
        yield f"{where}: {new} instead of {old}"


def different(old: Any, new: Any, where: str = "") -> Iterator[str]:
    """What of an answer is missing or another; a new answer may have more fields."""
    if isinstance(old, dict) and isinstance(new, dict):
        for name, value in old.items():
            if name in new:
                yield from different(value, new[name], f"{where}.{name}")
            else:
                yield f"{where}.{name} is gone"
    elif isinstance(old, list) and isinstance(new, list) and len(old) == len(new):
        for index, value in enumerate(old):
            yield from different(value, new[index], f"{where}[{index}]")
    elif old != new:
        yield f"{where}: {new!r} instead of {old!r}"
