"""Run servers that refuse to run as root under their Debian service user.

For root, a user namespace maps the caller to that user. File ownership is unchanged, so the test's 0700 directory
works, and the started process is the server itself. Other users run the command unchanged.
"""

import os
import pwd
import shutil
from collections.abc import Sequence
from pathlib import Path


class ServerMissing(Exception):
    """A program is not installed. The message names its Debian package."""


def program(path: Path, package: str) -> str:
    """Return the path as text, or raise ServerMissing."""
    if not path.exists():
        raise ServerMissing(f"{path} is not installed; Debian package {package}")
    return str(path)


def as_user(name: str, argv: Sequence[str]) -> list[str]:
    """Wrap `argv` so that it runs as the user `name`. It is unchanged unless the caller is root."""
    if os.geteuid() != 0:
        return list(argv)
    try:
        user = pwd.getpwnam(name)
    except KeyError:
        raise ServerMissing(f"this machine has no user {name}; tools/debian-packages brings it") from None
    unshare = shutil.which("unshare") or "unshare"
    return [unshare, "--user", f"--map-user={user.pw_uid}", f"--map-group={user.pw_gid}", "--", *argv]
