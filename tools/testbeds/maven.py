"""Download a Maven artifact and verify its digest.

Maven's own configuration selects the repository, so this module must not name a host.
"""

from __future__ import annotations

import hashlib
import os
import subprocess
from pathlib import Path

CACHE = Path(os.environ.get("MOORAGE_CACHE", Path.home() / ".cache" / "moorage"))


class BuildError(Exception):
    """A test dependency could not be downloaded or built."""


def run(argv: list[str], label: str) -> None:
    """Run a command. On failure, raise BuildError with the end of its output."""
    try:
        done = subprocess.run(argv, capture_output=True, text=True, check=False)
    except FileNotFoundError:
        raise BuildError(f"{argv[0]} is not on PATH") from None
    if done.returncode:
        raise BuildError(f"{label} exited with {done.returncode}:\n{done.stdout[-2000:]}{done.stderr[-2000:]}")


def fetch(artifact: str, sha256: str, folder: Path) -> Path:
    """Download `group:name:version:type[:classifier]` into `folder`, and return the file. Raises BuildError."""
    folder.mkdir(parents=True, exist_ok=True)
    run(["mvn", "-q", "-B", "dependency:copy", f"-Dartifact={artifact}", f"-DoutputDirectory={folder}"], "mvn")
    (file,) = folder.iterdir()
    with file.open("rb") as opened:
        digest = hashlib.file_digest(opened, "sha256").hexdigest()
    if digest != sha256:
        raise BuildError(
            f"{file.name} has the digest {digest}, which differs from the one pinned in tools/ for {artifact}"
        )
    return file
