"""Save credentials in a private file of their own, without replacing or hiding the user's other credentials."""

import os
from hashlib import sha256
from pathlib import Path
from typing import Final

from openstack.config.loader import CONFIG_FILES, SECURE_FILES

from moorage.core.errors import InputError
from moorage.files import MEDIUM_FILE, FileTooLarge, create_directory, read_failure, read_limited, write_atomic

_FIX: Final = "Name a new file, such as ~/moorage-clouds.yaml"


def save_credentials(path: Path, text: str) -> None:
    target = Path(os.path.realpath(path))  # a symbolic link stays in place
    content = text.encode()

    try:
        if os.path.lexists(target):
            _check_replaceable(target)
        else:
            _check_hides_nothing(path)

        create_directory(target.parent, 0o700)
        write_atomic(target, _header(content) + content)
    except OSError as error:
        raise InputError("--out", f"{path} cannot be written: {error.strerror}", _FIX) from error


def _header(content: bytes) -> bytes:
    """Return the comment that marks a file as generated, with a checksum of its content.

    The checksum reveals any later edit, such as another entry.
    """
    return f"# Written by `moorage keystone credentials`, checksum {sha256(content).hexdigest()[:8]}\n".encode()


def _check_replaceable(path: Path) -> None:
    if not path.is_file():
        raise InputError("--out", f"{path} is not a regular file", _FIX)

    try:
        existing = read_limited(path, MEDIUM_FILE)
    except FileTooLarge as error:
        raise InputError(f"--out {path}", read_failure(error), "Name a new file") from None

    _, _, content = existing.partition(b"\n")
    if existing and existing != _header(content) + content:
        raise InputError("--out", f"{path} has content that this command did not write", "Name a new file")


def _check_hides_nothing(path: Path) -> None:
    """Raise InputError if a file at this path could hide the one that OpenStack clients use now.

    OpenStack clients read only the first file that they find, and start in the current folder.
    """
    for search_path in (CONFIG_FILES, SECURE_FILES):
        names = {Path(file).name for file in search_path}
        in_use = next(filter(os.path.exists, search_path), None)
        if in_use and path.name in names:
            raise InputError("--out", f"clients read only one {path.name}, so {path} could hide {in_use}", _FIX)
