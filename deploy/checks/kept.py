# SPDX-License-Identifier: Apache-2.0
"""What passed in earlier runs on the same tree, so that `deploy/check --all` goes on where it stopped."""
import hashlib
import json
import os
import shutil
import subprocess

import count

CACHE = "/var/cache/drover-check"


def key(content: str) -> str:
    """A result depends on the tree's content, the installed packages, the running kernel and the tests' settings."""
    packages = subprocess.run(["dpkg-query", "--show"], stdout=subprocess.PIPE, text=True, check=True).stdout
    settings = sorted(f"{name}={value}" for name, value in os.environ.items() if name.startswith("DROVER_"))
    return hashlib.sha256("\n".join([content, packages, os.uname().release, *settings]).encode()).hexdigest()


class Kept:
    """Results of one tree; those of others are removed. Pieces run other cases with /dev/kvm than without, so each has its own results."""

    def __init__(self, content: str, cache: str = CACHE, kvm: bool = False) -> None:
        self._folder = os.path.join(cache, content, "kvm" if kvm else "emulated")
        os.makedirs(self._folder, exist_ok=True)
        for other in os.listdir(cache):
            if other != content:
                shutil.rmtree(os.path.join(cache, other), ignore_errors=True)

    def _path(self, piece: str) -> str:
        return os.path.join(self._folder, piece.replace("/", "-").replace(" ", "-") + ".json")

    def save(self, piece: str, outcome: count.Outcome) -> None:
        """Only of a piece that passed: one that failed runs again, though it may have passed before."""
        if outcome.failed:
            if os.path.exists(self._path(piece)):
                os.remove(self._path(piece))
            return
        os.makedirs(self._folder, exist_ok=True)  # a concurrent check of another tree may have removed it
        with open(self._path(piece) + ".new", "w", encoding="utf-8") as file:
            json.dump(outcome.to_json(), file)
        os.replace(self._path(piece) + ".new", self._path(piece))

    def load(self, piece: str) -> count.Outcome | None:
        try:
            with open(self._path(piece), encoding="utf-8") as file:
                return count.Outcome(**json.load(file))
        except (OSError, ValueError, TypeError):
            return None
