# SPDX-License-Identifier: Apache-2.0
"""Finds retired terms and unlisted command names in the manual and in the product's user-visible strings. See CONTRIBUTING.md."""
import fnmatch
import os
import re
from collections.abc import Iterable, Iterator

# Only phrases without a legitimate use belong here, because there is no way to suppress a finding.
PHRASES = {
    r"the bad day": "failover",
    r"sick": "degraded, failing or unhealthy",
    r"mend(?:s|ed|ing)?": "repair",
    r"(?:stands?|stood|standing) still": "is frozen, paused or stalled",
    r"second place": "offsite copy",
    r"(?:after|like) an encryption(?! key)": "ransomware",
    r"network cards?": "NIC",
    r"current cop(?:y|ies)": "in-sync replica",
    r"(?:no|make|makes|enough) room": "free space or capacity",
    r"(?:in|into|from|out of) the bin": "recycle bin",
    r"(?:falls?|fell) silent": "becomes unreachable",
    r"somebody": "a user or an administrator",
    r"strangers?": "unauthenticated client",
    r"the keeper": "the watchdog daemon",
    r"even shares": "load balancing",
    r"who did what": "audit log",
}
# The unlisted aliases of commands.
COMMANDS = {
    "vm stop": "vm shutdown", "vm restart": "vm reboot", "vm back": "vm rollback",
    "vm snapshot": "snapshot create", "vm snapshots": "snapshot list",
    "disk grow": "disk resize", "disk copies": "disk replicas", "disk use": "disk choose-replica", "disk mend": "disk repair",
    "node power": "node fence-agent", "cluster refill": "cluster resync",
    "user second-factor": "user two-factor", "token remove": "token revoke", "right": "permission", "bin": "recycle-bin",
    "backup to": "backup target", "backup copy": "backup offsite", "backup now": "backup run",
    "import finish": "import cutover", "import undo": "import rollback", "import keep": "import commit",
    "standby from": "standby connect", "standby now": "standby sync", "standby try": "standby inspect",
    "standby start": "standby failover", "standby move": "standby switchover", "standby stay": "standby cancel-switchover",
    "standby follow": "standby resolve", "standby save": "standby seed-export", "standby load": "standby seed-import",
    "standby end": "standby disconnect",
}
# Texts of released versions, aliases, third-party code, and this table.
SKIPPED = ("consensus/events/legacy_*", "proto/legacy_texts.h", "cli/core/legacy_answers.c", "cli/core/aliases.c", "web/vendor/*", "tests/*",
           "deploy/checks/*")

PHRASE = re.compile(r"(?<![\w./$-])(?:" + "|".join(f"({phrase})" for phrase in PHRASES) + r")(?![\w/=-])", re.IGNORECASE)
COMMAND = re.compile(r"(?<![\w-])drover (" + "|".join(COMMANDS) + r")(?![\w-])")
DOUBLE, SINGLE = r'"(?:[^"\\\n]|\\.)*"', r"'(?:[^'\\\n]|\\.)*'"
C_TOKEN = re.compile(rf"/\*[\s\S]*?\*/|//.*|{SINGLE}|(?P<text>{DOUBLE}(?:[\s\\]*{DOUBLE})*)")
SCRIPT_TOKEN = re.compile(rf'"""[\s\S]*?"""|(?<!\S)#.*|(?P<text>{DOUBLE}(?:\s*f?{DOUBLE})*|{SINGLE})')
JS_TOKEN = re.compile(rf"/\*[\s\S]*?\*/|//.*|[(,=:&|?!] ?/(?![/*])(?:\[(?:[^]\\\n]|\\.)*\]|[^/\\\n]|\\.)+/|(?P<text>{DOUBLE}|{SINGLE})|[`{{}}]")
JS_TEMPLATE = re.compile(r"((?:[^`$\\]|\\.|\$(?!\{))*)(`|\$\{|\Z)", re.DOTALL)


def blank(found: re.Match[str]) -> str:
    """Keeps the line numbers."""
    return re.sub(r"[^\n]", " ", found[0])


def js_texts(content: str) -> Iterator[tuple[int, str]]:
    """Yields string literals, and the parts of template literals outside of expressions and HTML classes."""
    in_template: list[bool] = []  # for each open brace
    at = 0
    while token := JS_TOKEN.search(content, at):
        at = token.end()
        if token["text"]:
            yield token.start(), token["text"]
        elif token[0] == "{":
            in_template.append(False)
        elif token[0] == "`" or token[0] == "}" and in_template and in_template.pop():
            part = JS_TEMPLATE.match(content, at)
            assert part  # the pattern also matches at the end
            yield at, re.sub(r'class="[^"]*', blank, part[1])
            in_template += [True] * (part[2] == "${")
            at = part.end()


def texts(path: str, content: str) -> Iterator[tuple[int, str]]:
    """Yields the offset and content of each text that users read. A literal without a space is a key or a JSON value."""
    if path == "README.md" or fnmatch.fnmatch(path, "docs/*.md") or path.endswith((".html", ".yml", ".example")) and not path.startswith("."):
        yield 0, content
    elif path == "docs/openapi.yaml":
        yield 0, re.sub(r"^ *(?:enum|required): \[[^]]*\]|enum: \[[^]]*\]|^ *[\w-]+:", blank, content, flags=re.MULTILINE)
    elif path.endswith(".js"):
        yield from ((offset, text) for offset, text in js_texts(content) if " " in text)
    elif path.endswith((".c", ".h", ".py", ".pl")) or content.startswith("#!"):
        for found in (C_TOKEN if path.endswith((".c", ".h")) else SCRIPT_TOKEN).finditer(content):
            if found["text"] and " " in found["text"]:
                yield found.start(), re.sub(r'(?<!\\)"[\s\\]*f?"', "", found["text"]).replace("\\n", "  ")


def faults(path: str, content: str) -> Iterator[str]:
    for offset, text in texts(path, content):
        # Identifiers in code spans and placeholders may keep their names, and so may link targets.
        prose = re.sub(r"`[^`\n]*`|\{[^{}\n]*\}|\]\([^) ]*\)", blank, text)
        found = [(term.start(), term[0], list(PHRASES.values())[(term.lastindex or 1) - 1]) for term in PHRASE.finditer(prose)]
        found += [(name.start(), name[0], f"drover {COMMANDS[name[1]]}") for name in COMMAND.finditer(text)]
        for start, old, new in sorted(found):
            line = content.count("\n", 0, offset) + text.count("\n", 0, start) + 1
            yield f"{path}:{line}: '{old}' is retired: write '{new}'"


def tree_faults(top: str, paths: Iterable[str]) -> Iterator[str]:
    for path in paths:
        if os.path.isfile(os.path.join(top, path)) and not any(fnmatch.fnmatch(path, pattern) for pattern in SKIPPED):
            with open(os.path.join(top, path), encoding="utf-8", errors="replace") as file:
                yield from faults(path, file.read())
