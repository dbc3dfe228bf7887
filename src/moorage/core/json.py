"""Encode and decode the JSON of requests and responses.

orjson decodes, for its speed on watch events. It refuses lone surrogates and NaN, which a Python server such as
Keystone can send, so the standard library reads those. Integers beyond 64 bits decode as floats, as in Kubernetes.
"""

import json
from collections.abc import Callable
from typing import Any

import orjson


def loads(data: bytes | str) -> Any:
    try:
        return orjson.loads(data)
    except orjson.JSONDecodeError:
        return json.loads(data)


def loads_or_none(body: bytes) -> Any:
    try:
        return loads(body) if body else None
    except ValueError, RecursionError:
        return None


def dumps(value: Any, default: Callable[[Any], Any] | None = None) -> bytes:
    """Encode compact UTF-8. A lone surrogate is written as its escape.

    orjson cannot be used, because it writes NaN as null, which deletes a field in a merge patch.
    """
    text = json.dumps(value, separators=(",", ":"), ensure_ascii=False, default=default)
    return text.encode(errors="backslashreplace")
