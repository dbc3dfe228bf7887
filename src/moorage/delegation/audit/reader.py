"""Read audit files and verify their signatures and sequence numbers."""

from __future__ import annotations

import heapq
import hmac
from collections.abc import Iterable, Iterator
from itertools import groupby
from pathlib import Path

import orjson

from moorage.core.errors import InputError, RefusedError
from moorage.core.meta import JsonObject

from .log import FORMAT, signature


def read_events(directories: Iterable[Path], key: bytes) -> Iterator[JsonObject]:
    """Yield the events of one or more nodes in time order. Raise RefusedError at an altered or missing one."""
    paths = [path for directory in directories for path in directory.iterdir() if path.suffix == ".jsonl"]
    for _, same_day in groupby(sorted(paths, key=_day), key=_day):
        yield from heapq.merge(*(_read_file(path, key) for path in same_day), key=lambda event: event["eventTime"])


def details(event: JsonObject) -> JsonObject:
    """The delegation-specific part of an event."""
    content: JsonObject = event["attachments"][0]["content"]
    return content


def involved_ids(event: JsonObject) -> set[str]:
    """The IDs of the grant, users and client that an event concerns."""
    content = details(event)
    ids = (event["initiator"]["id"], event["target"]["id"], content.get("grant_id"), content.get("grantor_user_id"))
    return set(filter(None, (*ids, *content.get("actor", {}).values())))


def _day(path: Path) -> str:
    return path.stem.rpartition("-")[0]


def _read_file(path: Path, key: bytes) -> Iterator[JsonObject]:
    with path.open("rb") as file:
        for number, line in enumerate(file, 1):
            if not line.endswith(b"\n"):
                return  # still being written, or cut by a crash before it was acknowledged
            where = f"{path}:{number}"
            try:
                event = orjson.loads(line)
                if event["format"] > FORMAT:
                    raise InputError(where, "the event was written by a newer release", "Upgrade Moorage")
                claimed = event.pop("signature")
                intact = hmac.compare_digest(claimed, signature(event, key))
            except (ValueError, KeyError, TypeError):
                intact = False
            if not intact:
                raise RefusedError(where, "the event was altered, or signed with another master key")
            if (event["segment"], event["seq"]) != (path.stem, number):
                raise RefusedError(where, "events were removed or reordered, or the file was renamed")
            yield event | {"signature": claimed}
