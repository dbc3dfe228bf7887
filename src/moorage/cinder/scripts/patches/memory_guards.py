"""Bound the memory of the operations that Cinder has no option for."""

from __future__ import annotations

import functools
import json
import os
import re
import tempfile
import threading
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Any

from .cinder_types import (
    Backup,
    NfsBackupDriver,
)
from .patching import Function, nonblocking

CONVERSIONS_VARIABLE = "MOORAGE_MAX_CONVERSIONS"
DEFAULT_CONVERSIONS = 4
"""For the default memory limit. The operator sets the variable for any other."""
_SHA256_BYTES = 32
_CHECKSUM_LINE = re.compile(r'\s*"([0-9a-f]{64})",?\s*')


@functools.cache
def _conversion_slots() -> threading.Semaphore:
    return threading.Semaphore(int(os.environ.get(CONVERSIONS_VARIABLE, DEFAULT_CONVERSIONS)))


def convert_in_turn(convert: Function, *args: Any, **kwargs: Any) -> Any:
    with _conversion_slots():
        return convert(*args, **kwargs)


class Spool:
    """A list of SHA-256 checksums in a temporary file. It is filled first, and then read."""

    def __init__(self) -> None:
        self._file = tempfile.TemporaryFile()  # noqa: SIM115 - closed with this object

    def __del__(self) -> None:
        self._file.close()

    def extend(self, checksums: Iterable[str]) -> None:
        self._file.write(bytes.fromhex("".join(checksums)))

    def __getitem__(self, index: int) -> str:
        """Return a block's checksum in hexadecimal.

        A block beyond the end has the checksum "", so it counts as changed.
        """
        self._file.seek(index * _SHA256_BYTES)
        return self._file.read(_SHA256_BYTES).hex()

    def __iter__(self) -> Iterator[str]:
        self._file.seek(0)
        while checksum := self._file.read(_SHA256_BYTES):
            yield checksum.hex()


def prepare_with_spool(prepare: Function, driver: NfsBackupDriver, backup: Backup) -> Any:
    index, checksums, *rest = prepare(driver, backup)
    return index, {**checksums, "sha256s": Spool()}, *rest


def write_from_spool(
    write: Function, driver: NfsBackupDriver, backup: Backup, volume_id: str, container: str, sha256_list: Spool
) -> None:
    write(driver, backup, volume_id, container, [])
    nonblocking(insert_checksums)(_checksum_file(driver, backup), sha256_list)


def read_into_spool(_read: Function, driver: NfsBackupDriver, backup: Backup) -> Any:
    return nonblocking(read_checksums)(_checksum_file(driver, backup))


def _checksum_file(driver: NfsBackupDriver, backup: Backup) -> Path:
    return Path(driver.backup_path, backup.container, driver._sha256_filename(backup))


def insert_checksums(path: Path, checksums: Spool) -> None:
    """Fill the empty list of a JSON file, with one checksum per line as Cinder writes it."""
    before, after = path.read_text().split('"sha256s": []')

    with path.open("w") as file:
        file.write(f'{before}"sha256s": [')
        for index, checksum in enumerate(checksums):
            separator = "," if index else ""
            file.write(f'{separator}\n    "{checksum}"')
        file.write(f"\n  ]{after}")


def read_checksums(path: Path) -> dict[str, Any]:
    checksums = Spool()
    other_lines = []

    with path.open() as file:
        for line in file:
            if match := _CHECKSUM_LINE.fullmatch(line):
                checksums.extend(match.groups())
            else:
                other_lines.append(line)

    fields = json.loads("".join(other_lines))
    checksums.extend(fields["sha256s"])  # of a file without line breaks
    return {**fields, "sha256s": checksums}
