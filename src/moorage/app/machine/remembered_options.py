"""Remember the options of `moorage up` between starts, in `options.json` of the data directory.

Most options are reused only on the host and in the directory that wrote them, and never after a restore. An address
that was safe to listen on there may be public elsewhere, and a private network or a folder may be a different one.
"""

import json
import shlex
import socket
from collections.abc import Collection, Iterable
from pathlib import Path
from typing import Final, NamedTuple

from moorage.core.errors import StorageError
from moorage.core.meta import JsonObject, annotations_of, key_of
from moorage.core.published import PUBLISHED
from moorage.process.files import SMALL_FILE, FileTooLarge, read_failure, read_limited, write_if_changed

type OptionValues = dict[str, list[str]]
"""The values of each option as on the command line, by its name without the leading dashes."""

RECORD: Final = "options.json"
_OLD_RECORD: Final = "published.json"
"""A record with only `--publish`, in the same format. The next start replaces it."""
_PORTABLE: Final = ("history", "log-level", "probe-interval")
NAMES: Final = ("publish", "allow-private-networks", "port", "metrics-bind", "image", "nfs-mount", *_PORTABLE)


class Remembered(NamedTuple):
    """`dropped` has the options that were meant for another host or directory."""

    reused: OptionValues
    dropped: OptionValues


def remembered_options(data: Path, replaced: Collection[str] = ()) -> Remembered:
    """Return the options of the previous start, except the `replaced` ones, or raise StorageError."""
    found = Remembered({}, {})
    if set(NAMES) <= set(replaced):  # a damaged record must not stop a start that needs none of it
        return found

    files = (RECORD,) if "publish" in replaced else (RECORD, _OLD_RECORD)
    for file in files:
        machine, options = _read(data / file)
        for name, values in options.items():
            if name not in replaced:
                is_safe = name in _PORTABLE or machine == _identity(data)
                (found.reused if is_safe else found.dropped)[name] = values

    return found


def remember_options(data: Path, options: OptionValues) -> None:
    """Replace the record. If that raises OSError, the earlier options are forgotten too, since they may be wider."""
    path = data / RECORD
    (data / _OLD_RECORD).unlink(missing_ok=True)
    if not options:
        path.unlink(missing_ok=True)
        return

    try:
        write_if_changed(path, _encode(_identity(data), options))
    except OSError:
        path.unlink(missing_ok=True)
        raise


def record_for_backup(data: Path) -> bytes:
    """Return the record, if there is one, without its host. Another host may have the same name and path."""
    try:
        _, options = _read(data / RECORD)
    except StorageError:  # the next start reports it, and the data still needs its backup
        return b""
    return _encode("", options) if options else b""


def as_arguments(options: OptionValues) -> list[str]:
    return [f"--{name}={value}" for name, values in options.items() for value in values]


def _read(path: Path) -> tuple[str, OptionValues]:
    fix = "Correct it, or delete it and give the options again"
    try:
        options = json.loads(read_limited(path, SMALL_FILE))
        machine = options.pop("machine")
    except FileNotFoundError, NotADirectoryError:
        return "", {}
    except FileTooLarge as error:
        raise StorageError(str(path), read_failure(error), fix) from None
    except OSError as error:
        raise StorageError(str(path), f"cannot be read: {error.strerror}", "Run as the directory's owner") from None
    except ValueError, KeyError, TypeError, AttributeError, RecursionError:
        raise StorageError(str(path), "is damaged", fix) from None

    for name, values in options.items():
        if name not in NAMES:
            raise StorageError(str(path), f"{name!r} is not one of {', '.join(NAMES)}", fix)
        if not isinstance(values, list) or not all(isinstance(value, str) for value in values):
            raise StorageError(str(path), f"{name} is not a list of strings", fix)

    return machine, {name: values for name, values in options.items() if values}


def _encode(machine: str, options: OptionValues) -> bytes:
    return json.dumps({"machine": machine, **dict(sorted(options.items()))}, indent=2).encode() + b"\n"


def earlier_options(services: Iterable[JsonObject]) -> str:
    """Return the `--publish` options that the Services' annotations show. These survive a backup and an upgrade."""
    options = []
    for service in services:
        entries = annotations_of(service).get(PUBLISHED, "")
        for entry in filter(None, entries.split(",")):
            options += ["--publish", f"{key_of(service)}:{entry}"]

    return shlex.join(options)


def _identity(data: Path) -> str:
    return f"{socket.gethostname()}:{data}"
