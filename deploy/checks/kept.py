# SPDX-License-Identifier: Apache-2.0
"""What passed in earlier runs on the same tree, so that `deploy/check --all` goes on where it stopped."""
import json
import os
import shutil

import count

CACHE = "/var/cache/drover-check"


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
