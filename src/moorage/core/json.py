"""Encode and decode JSON with orjson, falling back to the standard library where orjson fails or loses data.

The fallback covers lone surrogates, NaN, non-string keys and encoding integers beyond 64 bits. Such integers decode as
floats, as they do in the Kubernetes API server.
"""

from __future__ import annotations

import json
import re
from collections.abc import Callable
from typing import Any, Final

import orjson

_NULL: Final = re.compile(rb"null(?<=[:,\[]null)")
"""A null value, or text that looks like one."""
_STRICT: Final = orjson.OPT_PASSTHROUGH_DATACLASS | orjson.OPT_PASSTHROUGH_DATETIME


def loads(data: bytes | str) -> Any:
    try:
        return orjson.loads(data)
    except orjson.JSONDecodeError:
        return json.loads(data)


def loads_or_none(body: bytes) -> Any:
    """Decode JSON, or return None if it is invalid."""
    try:
        return loads(body) if body else None
    except (ValueError, RecursionError):
        return None


def dumps(value: Any, default: Callable[[Any], Any] | None = None) -> bytes:
    try:
        data = orjson.dumps(value, default, _STRICT)
    except orjson.JSONEncodeError:
        return _standard_dumps(value, default)
    may_be_none = b"null" in data and (data == b"null" or _NULL.search(data) is not None)
    return (
        _standard_dumps(value, default) if may_be_none else data
    )  # orjson writes NaN as null, which a merge patch deletes


def _standard_dumps(value: Any, default: Callable[[Any], Any] | None) -> bytes:
    return json.dumps(value, separators=(",", ":"), default=default).encode()
