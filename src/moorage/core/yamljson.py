"""A fast path for YAML request bodies that are one line of JSON, which parses ten times faster.

It applies only where both parsers give the same result; a property test compares them.
"""

from __future__ import annotations

import json
import re
from typing import Any, Final

from moorage.core.meta import JsonObject

_MAX_BYTES: Final = 1_000_000
_MAX_DEPTH: Final = 150
_MAX_KEY_LENGTH: Final = 1000
"""YAML limits keys to 1,024 characters."""
_DIGITS: Final = 18
_NEEDS_YAML: Final = re.compile(
    r"[^\x20-\x7e\xa0-\u2027\u202a-\ud7ff\ue000-\ufefe\uff00-\ufffd\U00010000-\U0010ffff]|\\u"
)
"""Characters that YAML refuses or treats as line breaks, and Unicode escapes, which may be surrogate pairs."""


class _NeedsYaml(Exception):
    """The YAML parser might read this differently."""


def plain(body: bytes) -> JsonObject | None:
    """Return the object, or None if the YAML parser must handle the body."""
    if body[:1] != b"{" or len(body) > _MAX_BYTES:
        return None
    try:
        text = body.decode()
        if _NEEDS_YAML.search(text):
            return None
        found: JsonObject = json.loads(
            text, object_pairs_hook=_mapping, parse_float=_refused, parse_constant=_refused, parse_int=_integer
        )
    except (ValueError, RecursionError, _NeedsYaml):
        return None
    return found if _shallow(found) else None


def _mapping(pairs: list[tuple[str, Any]]) -> JsonObject:
    mapping = dict(pairs)
    if len(mapping) != len(pairs) or any(len(key) > _MAX_KEY_LENGTH for key in mapping):
        raise _NeedsYaml
    return mapping


def _integer(text: str) -> int:
    if len(text) > _DIGITS or text == "-0":
        raise _NeedsYaml
    return int(text)


def _refused(text: str) -> float:
    raise _NeedsYaml(text)


def _shallow(found: JsonObject) -> bool:
    """Whether the value is within the YAML parser's depth limit."""
    level: list[Any] = [found]
    for _ in range(_MAX_DEPTH):
        level = [
            child
            for item in level
            for child in (item.values() if isinstance(item, dict) else item)
            if isinstance(child, dict | list)
        ]
        if not level:
            return True
    return False
