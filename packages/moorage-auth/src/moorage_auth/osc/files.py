"""Read the files that options name."""

from __future__ import annotations

import sys
from contextlib import nullcontext

from osc_lib.exceptions import CommandError

_LIMIT = 2**20


def read_file(option: str, path: str) -> bytes:
    """Read a file, or standard input for `-`. Errors omit the path, which may be a secret by mistake."""
    try:
        with nullcontext(sys.stdin.buffer) if path == "-" else open(path, "rb") as file:
            content = file.read(_LIMIT + 1)
    except OSError as error:
        raise CommandError(f"{option}: cannot read the file ({error.strerror}). Check its path.") from None

    if len(content) > _LIMIT:
        raise CommandError(f"{option}: the file is larger than 1 MiB. Check that it is the right file.")
    return content
