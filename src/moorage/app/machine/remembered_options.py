"""Remember the `--publish` and `--allow-private-networks` options of a machine between starts.

A record is valid only for the host and directory that wrote it, and backups omit it. An address that was safe to
listen on there may be public on another host, and a private network may be a different one.
"""

from __future__ import annotations

import json
import shlex
import socket
from collections.abc import Callable, Iterable, Sequence
from pathlib import Path
from typing import TypeVar

from moorage.core.addresses import Network, UnusableNetwork, parse_networks
from moorage.core.errors import InputError, StorageError
from moorage.core.meta import JsonObject, annotations_of, key_of
from moorage.files import write_if_changed
from moorage.node.network.publish import PUBLISHED, Publication, parse_publications

RECORD = "published.json"
NETWORKS_RECORD = "allowed-networks.json"

_Item = TypeVar("_Item")


def remembered_publications(data: Path) -> tuple[Publication, ...]:
    return _read(data / RECORD, "publish", parse_publications, "--publish or --no-publish")


def remember_publications(data: Path, publications: Sequence[Publication]) -> None:
    _write(data / RECORD, "publish", publications)


def remembered_networks(data: Path) -> tuple[Network, ...]:
    options = "--allow-private-networks or --no-private-networks"
    return _read(data / NETWORKS_RECORD, "allow", lambda texts: parse_networks(",".join(texts)), options)


def remember_networks(data: Path, networks: Sequence[Network]) -> None:
    _write(data / NETWORKS_RECORD, "allow", networks)


def _read(path: Path, key: str, parse: Callable[[list[str]], tuple[_Item, ...]], options: str) -> tuple[_Item, ...]:
    try:
        record = json.loads(path.read_bytes())
        return parse(record[key]) if record["machine"] == _identity(path.parent) else ()
    except FileNotFoundError:
        return ()
    except (ValueError, KeyError, TypeError, InputError, UnusableNetwork):
        raise StorageError(str(path), "is damaged", f"Start once with {options}") from None


def _write(path: Path, key: str, values: Sequence[object]) -> None:
    """Replace the record. If that raises OSError, the earlier values are forgotten too."""
    if not values:
        path.unlink(missing_ok=True)
        return

    record = {"machine": _identity(path.parent), key: [str(item) for item in values]}
    try:
        write_if_changed(path, json.dumps(record).encode())
    except OSError:
        path.unlink(missing_ok=True)
        raise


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
