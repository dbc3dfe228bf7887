"""Read and validate the JSON records that let a restarted node adopt its pods."""

import json
from collections.abc import Callable, Mapping
from datetime import datetime
from ipaddress import IPv4Address
from pathlib import Path
from typing import Any

import structlog

from moorage.core.meta import JsonObject

_log = structlog.get_logger("moorage.node.pod")


def _is_text(value: object) -> bool:
    return isinstance(value, str)


def _is_integer(value: object) -> bool:
    return isinstance(value, int)


def _is_time(value: str) -> bool:
    return bool(datetime.strptime(f"{value[:19]}Z", "%Y-%m-%dT%H:%M:%S%z"))


# A check rejects a value by returning False or by raising ValueError or TypeError.
_FIELDS: Mapping[str, Mapping[str, Callable[[Any], bool]]] = {
    "pod.json": {
        "namespace": _is_text,
        "name": _is_text,
        "ip": lambda value: value == "" or str(IPv4Address(value)) == value,
        "user": lambda value: value is None or _is_integer(value),
    },
    "spec.json": {
        "identity": lambda value: len(value) == 2 and all(map(_is_integer, value)),
        "workingDirectory": _is_text,
        "log": lambda value: _is_text(value["path"]),
    },
    "state.json": {**dict.fromkeys(("shim", "shimTicks", "pid", "ticks"), _is_integer), "startedAt": _is_time},
    "exit.json": {
        "exitCode": _is_integer,
        "startedAt": _is_time,
        "finishedAt": _is_time,
        "oom": lambda value: isinstance(value, bool),
    },
}


def read_state(path: Path) -> JsonObject | None:
    """Return the record, or None if the file is missing or damaged."""
    fields = _FIELDS[path.name]
    try:
        record: JsonObject = json.loads(path.read_bytes())
        valid = all(check(record[name]) for name, check in fields.items())
    except FileNotFoundError, ValueError, TypeError, KeyError:
        return None
    return record if valid else None


def report_damage(path: Path) -> bool:
    """Log a warning if the record exists but is unusable, and return whether that is so."""
    damaged = path.exists() and read_state(path) is None
    if damaged:
        remedy = "none needed: the affected containers restart according to the pod's restartPolicy"
        _log.warning("pod record is empty or damaged", file=str(path), remedy=remedy)
    return damaged
