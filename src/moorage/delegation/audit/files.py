"""Find the files in audit directories and read their lines, however they were renamed or compressed."""

import bz2
import gzip
import lzma
import zlib
from collections.abc import Callable, Generator, Iterator
from compression import zstd
from contextlib import AbstractContextManager
from datetime import timedelta
from pathlib import Path
from typing import Any, Final

from moorage.core.errors import RefusedError

DRAFTS: Final = ".*.part"
"""Unfinished copies of a file that still exists."""
MIDNIGHT_MARGIN: Final = timedelta(minutes=10)
"""An event from just before midnight may be written to its day's file after midnight, or to the next day's file."""
_MAX_LINE_BYTES: Final = 16 << 20


def find_files(directory: Path, visited: set[Path]) -> Iterator[Path]:
    """Yield every file below a directory. Links are followed, and `visited` keeps them from forming a loop."""
    try:
        if (real := directory.resolve()) in visited:
            return
        visited.add(real)
        for path in sorted(directory.iterdir()):
            if path.name == "lost+found" or path.match(DRAFTS):  # only root can read the former
                continue
            if path.is_dir():
                yield from find_files(path, visited)
            elif path.is_file() or not path.exists():  # a broken link is reported when it is read
                yield path
    except OSError as error:
        raise RefusedError(str(directory), f"cannot be read: {error.strerror}", "Check its permissions") from None


def read_lines(path: Path) -> Generator[bytes]:
    """Yield the lines of a plain or compressed file. The last one may lack its newline."""
    try:
        with _open(path) as file:
            while line := file.readline(_MAX_LINE_BYTES):
                if line.startswith(b"\0"):  # the hole that copytruncate leaves if the writer keeps its offset
                    line = line.lstrip(b"\0")
                    if line and not line.endswith(b"\n"):
                        line += file.readline(_MAX_LINE_BYTES)
                if line:
                    yield line
    except (OSError, EOFError, lzma.LZMAError, zstd.ZstdError, zlib.error) as error:
        cause = getattr(error, "strerror", None) or error
        fix = "Check its permissions, or replace it with an intact copy"
        raise RefusedError(str(path), f"cannot be read: {cause}", fix) from None


_OPENERS: Final[dict[bytes, Callable[[Path], AbstractContextManager[Any]]]] = {
    b"\x1f\x8b": gzip.open,
    b"BZh": bz2.open,
    b"\xfd7zXZ\0": lzma.open,
    b"\x28\xb5\x2f\xfd": zstd.open,
    b"\x50\x2a\x4d\x18": zstd.open,  # as pzstd writes it
}


def _open(path: Path) -> AbstractContextManager[Any]:
    if not path.exists() and (compressed := path.with_name(f"{path.name}.gz")).exists():
        path = compressed  # since the directory was listed
    with path.open("rb") as file:
        start = file.read(8)
    opener = next((opener for magic, opener in _OPENERS.items() if start.startswith(magic)), None)
    return opener(path) if opener else path.open("rb")
