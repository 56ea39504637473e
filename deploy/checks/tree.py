# SPDX-License-Identifier: Apache-2.0
"""What the check knows of the tree that it checks: its content, the day of its commit, and what changed on that day."""
import hashlib
import os
import subprocess
import time


def content(folder: str) -> str:
    """A hash of all files: names, contents, and which of them are programs."""
    whole = hashlib.sha256()
    for where, folders, files in os.walk(folder):
        folders.sort()
        for name in sorted(files):
            path = os.path.join(where, name)
            if os.path.islink(path):
                data, kind = os.readlink(path).encode(), "link"
            else:
                with open(path, "rb") as file:
                    data = file.read()
                kind = "program" if os.access(path, os.X_OK) else "file"
            whole.update(f"{os.path.relpath(path, folder)}\0{kind}\0{hashlib.sha256(data).hexdigest()}\n".encode())
    return whole.hexdigest()


def git(top: str, *words: str) -> str | None:
    """What git says; None: there is no git, or the tree is not in it."""
    try:
        done = subprocess.run(["git", "--no-optional-locks", "-c", f"safe.directory={top}", "-c", "core.quotePath=false", "-C", top,
                               *words], capture_output=True, text=True, errors="replace", check=False)
    except OSError:
        return None
    return done.stdout if done.returncode == 0 else None


def day(top: str) -> str | None:
    """The commit's date in UTC, as YYYY-MM-DD; None: the tree has no commit."""
    if not os.path.exists(os.path.join(top, ".git")):
        return None  # git would look in the folders above
    seconds = (git(top, "log", "--max-count=1", "--format=%ct") or "").strip()
    return time.strftime("%Y-%m-%d", time.gmtime(int(seconds))) if seconds else None


def changes(top: str) -> set[str]:
    """The files that the commits of that day changed, and those that are not committed yet."""
    today = day(top)
    if today is None:
        return set()
    # In a clone that is not whole the oldest commit seems to have made every file.
    ends = set[str]()
    shallow = (git(top, "rev-parse", "--git-path", "shallow") or "").strip()
    if shallow and os.path.exists(os.path.join(top, shallow)):
        with open(os.path.join(top, shallow), encoding="ascii") as file:
            ends = set(file.read().split())
    found = {line[3:] for line in (git(top, "status", "--porcelain", "--no-renames") or "").splitlines()}
    for part in (git(top, "log", f"--since={today}T00:00:00Z", "--format=%x00%H", "--name-only", "--no-renames") or "").split("\0")[1:]:
        name, *paths = part.split("\n")
        if name not in ends:
            found.update(path for path in paths if path)
    return found


def unpushed(top: str) -> set[str]:
    """The files that differ from the upstream branch, committed or not. If there are none, those of the last commit."""
    def listed(*words: str) -> set[str]:
        return set((git(top, *words) or "").splitlines())

    if day(top) is None:
        return set()
    base = (git(top, "merge-base", "HEAD", "@{upstream}") or git(top, "merge-base", "HEAD", "origin/HEAD") or "HEAD").strip()
    diff = ("diff", "--name-only", "--no-renames")
    return listed(*diff, base) | listed("ls-files", "--others", "--exclude-standard") or listed(*diff, "HEAD~")
