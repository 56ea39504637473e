#!/usr/bin/python
# SPDX-License-Identifier: Apache-2.0
from __future__ import annotations

DOCUMENTATION = r"""
module: image
short_description: Add or delete an ISO, kernel or disk image
description:
  - Adds an image to the cluster's library unless one of that name exists. Needs the C(operator) role, or C(admin) with I(source_url).
  - An image is never replaced. If its content differs from I(src), the task fails.
  - For OVA files and compressed images on the local machine, use C(drover image add).
extends_documentation_fragment: drover.cluster.connection
options:
  name:
    description: Name of the image, such as C(debian-12.qcow2).
    type: str
    required: true
  state:
    description: Whether the image exists. An image that a VM uses cannot be deleted.
    type: str
    choices: [present, absent]
    default: present
  src:
    description: File to upload, on the machine that runs the module.
    type: path
  source_url:
    description: HTTP or HTTPS URL from which a host downloads the image. It is hidden from logs, because it may hold credentials.
    type: str
  checksum:
    description: SHA-256 or SHA-512 checksum of the download. By default, a checksum that is published next to the file is used.
    type: str
"""

EXAMPLES = r"""
- name: Provide Debian's cloud image
  drover.cluster.image:
    name: debian-12.qcow2
    source_url: https://cloud.debian.org/images/cloud/bookworm/latest/debian-12-generic-amd64.qcow2
"""

RETURN = r"""
image:
  description: The image, as in C(drover image list --json).
  returned: if the image exists
  type: dict
"""

import contextlib
import hashlib
import os
import re
from collections.abc import Iterator
from typing import Any

from ansible_collections.drover.cluster.plugins.module_utils.api import DroverError, path_of
from ansible_collections.drover.cluster.plugins.module_utils.task import PRESENCE, Task, run

CHUNK_BYTES = 1 << 20


def chunks(path: str) -> Iterator[bytes]:
    try:
        with open(path, "rb") as file:
            yield from iter(lambda: file.read(CHUNK_BYTES), b"")
    except OSError as error:
        raise DroverError(f"src: cannot read {path} ({error.strerror}): specify a file on the machine that runs the module") from error


def sha256_of(path: str) -> str:
    digest = hashlib.sha256()
    for chunk in chunks(path):
        digest.update(chunk)
    return digest.hexdigest()


def upload(task: Task, sha256: str) -> None:
    path = path_of("uploads", task.api.call("POST", "/uploads", {"bytes": os.path.getsize(task.params["src"])})["id"])
    try:
        for index, chunk in enumerate(chunks(task.params["src"])):
            task.api.call("PUT", f"{path}?offset={index * CHUNK_BYTES}", chunk)
        task.api.call("POST", path + "/image", {"name": task.params["name"], "sha256": sha256})
    except DroverError:
        with contextlib.suppress(DroverError):  # else the host discards it after five minutes
            task.api.call("DELETE", path)
        raise


def download_obstacle(download: Any) -> str:
    if download is None or download["state"] == "failed":
        raise DroverError(f"the download has failed: {download['error'] if download else 'it was cancelled, or droverd restarted'}")
    return "" if download["state"] == "done" else f"only {download['bytes']} bytes have arrived"


def download(task: Task) -> None:
    """Joins a download that an earlier run has left behind after its timeout."""
    params = task.params
    running = [found for found in task.api.call("GET", "/downloads")["downloads"]
               if found["name"] == params["name"] and found["state"] in ("running", "checking")]
    request = {"url": params["source_url"], "name": params["name"], "checksum": re.sub(r"^sha(256|512):", "", params["checksum"] or "")}
    started = running[0] if running else task.api.call("POST", "/downloads", request)
    task.wait(path_of("downloads", started["id"]), download_obstacle)


def work(task: Task) -> dict[str, Any]:
    name, src = task.params["name"], task.params["src"]
    if not re.fullmatch(r"[A-Za-z0-9][A-Za-z0-9._+-]*", name):
        raise DroverError(f"name: {name!r} is not valid: use letters, digits, '.', '_', '+' and '-', starting with a letter or digit")
    path = path_of("images", name)
    image = task.api.find(path)
    task.change("state", "absent" if image is None else "present", task.params["state"])
    if task.params["state"] == "absent":
        if task.acts:
            task.api.call("DELETE", path)
        return {}
    sha256 = sha256_of(src) if src else None
    if image is not None and sha256 not in (None, image["sha256"]):
        raise DroverError(f"image '{name}' exists with other content than {src}: choose another name, or delete the image first")
    if image is not None:
        return {"image": image}
    if not src and not task.params["source_url"]:
        raise DroverError(f"image '{name}' does not exist: specify src or source_url to add it")
    task.change("sha256", None, sha256)
    if not task.acts:
        return {}
    if sha256 is not None:
        upload(task, sha256)
    else:
        download(task)
    return {"image": task.wait(path, lambda found: "" if found else "the image is not listed")}


def main() -> None:
    run(work, {
        "name": {"type": "str", "required": True},
        "state": PRESENCE,
        "src": {"type": "path"},
        "source_url": {"type": "str", "no_log": True},
        "checksum": {"type": "str"},
    }, mutually_exclusive=[("src", "source_url"), ("src", "checksum")])


if __name__ == "__main__":
    main()
