"""Read claims from JSON, `NAME: value` lines or `NAME=VALUE` arguments. Errors never include values."""

from __future__ import annotations

import json
from collections.abc import Iterable
from typing import Any

from moorage.core.errors import InputError
from moorage.runtime.manifests import text_of

_SHAPE = "Give a JSON object of claims, or lines such as `preferred_username: alice`"


def claims_of(path: str | None, words: Iterable[str]) -> dict[str, Any]:
    """Merge claims. Arguments override the file, and repeating a name gives it several values."""
    said: dict[str, list[str]] = {}
    for word in words:
        name, equals, value = word.partition("=")
        if not equals or not name:
            raise InputError("--claim", f"{name or 'it'} has no value", "Write --claim NAME=VALUE")
        said.setdefault(name, []).append(value)
    return (_file(path) if path else {}) | {name: ";".join(values) for name, values in said.items()}


def _file(path: str) -> dict[str, Any]:
    text = text_of(path).strip()
    return _json(path, text) if text.startswith(("{", "[")) else dict(_lines(path, text))


def _json(path: str, text: str) -> dict[str, Any]:
    """Read a JSON object of claims, or the `payload` of a decoded token."""
    try:
        found = json.loads(text)
    except (ValueError, RecursionError) as error:
        place = f"line {error.lineno}, column {error.colno}" if isinstance(error, json.JSONDecodeError) else "somewhere"
        raise InputError(path, f"is not valid JSON at {place}", _SHAPE) from error
    if isinstance(found, dict) and isinstance(found.get("payload"), dict) and "header" in found:
        found = found["payload"]
    if not isinstance(found, dict):
        raise InputError(path, "is JSON but not an object", _SHAPE)
    return found


def _lines(path: str, text: str) -> Iterable[tuple[str, str]]:
    for number, line in enumerate(text.splitlines(), 1):
        name, colon, value = line.partition(":")
        if not line.strip() or line.lstrip().startswith("#"):
            continue
        if not colon or not name.strip():
            raise InputError(f"{path}:{number}", "is not a `NAME: value` line", _SHAPE)
        yield name.strip(), value.strip()
