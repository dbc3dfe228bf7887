"""The lock that gives one process the use of a data directory."""

import contextlib
import fcntl
import os
import shlex
from collections.abc import Iterator
from pathlib import Path

from moorage.core.errors import ExternalError, StorageError
from moorage.process.files import create_directory

LOCK = "lock"


class DataInUse(ExternalError):
    """Another process holds the lock."""


def data_flag(data: Path) -> str:
    """Return the option for a command that a message advises."""
    return f"--data {shlex.quote(str(data))}"


def prepare_data(data: Path) -> None:
    """Create the data directory, or make an existing one private."""
    try:
        create_directory(data, 0o700)
        data.chmod(0o700)  # it holds every Secret, and may have existed with wider permissions
    except OSError as error:
        raise _unusable(data, error) from error


@contextlib.contextmanager
def lock_data(data: Path) -> Iterator[int]:
    """Create and lock the data directory, and yield the lock's descriptor. It is released when the process exits."""
    prepare_data(data)
    try:
        handle = os.open(data / LOCK, os.O_RDWR | os.O_CREAT | os.O_CLOEXEC, 0o600)
    except OSError as error:
        raise _unusable(data, error) from error
    try:
        fcntl.flock(handle, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except OSError as error:
        os.close(handle)
        fix = (
            f"Use it: kubeconfig {data / 'kubeconfig'}; or name another folder with --data. "
            "A running backup or restore also holds the lock"
        )
        raise DataInUse(str(data), "another `moorage up` runs on this data", fix) from error
    try:
        yield handle
    finally:
        os.close(handle)


def _unusable(data: Path, error: OSError) -> StorageError:
    return StorageError(str(data), f"cannot be used: {error.strerror}", "Name another folder with --data")
