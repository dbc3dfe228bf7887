"""Remember the `--publish` options of a machine between starts.

The record is valid only for the host and directory that wrote it, and backups omit it. An address that was safe to
listen on there may be public on another host.
"""

from __future__ import annotations

import json
import shlex
import socket
from collections.abc import Iterable, Sequence
from pathlib import Path

from moorage.core.errors import InputError, StorageError
from moorage.core.meta import JsonObject, key_of
from moorage.files import write_if_changed
from moorage.node.network.publish import PUBLISHED, Publication, parse_publications

RECORD = "published.json"


def remembered_publications(data: Path) -> tuple[Publication, ...]:
    try:
        record = json.loads((data / RECORD).read_bytes())
        return parse_publications(record["publish"]) if record["machine"] == _identity(data) else ()
    except FileNotFoundError:
        return ()
    except (ValueError, KeyError, TypeError, InputError):
        raise StorageError(str(data / RECORD), "is damaged", "Start once with --publish or --no-publish") from None


def remember_publications(data: Path, publications: Sequence[Publication]) -> None:
    """Replace the record. If that raises OSError, the earlier ports are forgotten too."""
    if not publications:
        (data / RECORD).unlink(missing_ok=True)
        return

    record = {"machine": _identity(data), "publish": [str(item) for item in publications]}
    try:
        write_if_changed(data / RECORD, json.dumps(record).encode())
    except OSError:
        (data / RECORD).unlink(missing_ok=True)
        raise


def earlier_options(services: Iterable[JsonObject]) -> str:
    """Return the `--publish` options that the Services' annotations show. These survive a backup and an upgrade."""
    options = []
    for service in services:
        entries = (service["metadata"].get("annotations") or {}).get(PUBLISHED, "")
        for entry in filter(None, entries.split(",")):
            options += ["--publish", f"{key_of(service)}:{entry}"]

    return shlex.join(options)


def _identity(data: Path) -> str:
    return f"{socket.gethostname()}:{data}"
