"""Download a Maven artifact and verify its digest.

Maven's own configuration selects the repository, so this module must not name a host.
"""

from __future__ import annotations

import hashlib
import os
import subprocess
from pathlib import Path

CACHE = Path(os.environ.get("MOORAGE_CACHE", Path.home() / ".cache" / "moorage"))


class Broken(Exception):
    """A test dependency could not be downloaded or built."""


def run(argv: list[str], what: str) -> None:
    """Run a command. On failure, raise Broken with the end of its output."""
    try:
        done = subprocess.run(argv, capture_output=True, text=True, check=False)
    except FileNotFoundError:
        raise Broken(f"{argv[0]} is not on PATH") from None
    if done.returncode:
        raise Broken(f"{what} ended with {done.returncode}:\n{done.stdout[-2000:]}{done.stderr[-2000:]}")


def fetch(artifact: str, sha256: str, folder: Path) -> Path:
    """The file of `group:name:version:type[:classifier]`, in `folder`; raises Broken."""
    folder.mkdir(parents=True, exist_ok=True)
    run(["mvn", "-q", "-B", "dependency:copy", f"-Dartifact={artifact}", f"-DoutputDirectory={folder}"], "mvn")
    (file,) = folder.iterdir()
    with file.open("rb") as opened:
        found = hashlib.file_digest(opened, "sha256").hexdigest()
    if found != sha256:
        raise Broken(f"{file.name} has the digest {found}, not the one that tools/ has written down for {artifact}")
    return file
