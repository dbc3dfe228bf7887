"""Decode the data of Kubernetes Secrets."""

from __future__ import annotations

import base64
from collections.abc import Iterable

from .meta import JsonObject


def decode_value(encoded: str | None) -> bytes | None:
    """Decode one value, or return None if it is not base64. Like Kubernetes, ignore line breaks."""
    try:
        return base64.b64decode((encoded or "").replace("\r", "").replace("\n", ""), validate=True)
    except ValueError:
        return None


def secret_bytes(secret: JsonObject, key: str) -> bytes:
    """Return the value of a key. A missing or undecodable value is empty."""
    return decode_value((secret.get("data") or {}).get(key)) or b""


def secret_data(secret: JsonObject, only: Iterable[str] | None = None) -> dict[str, bytes]:
    """Decode all keys, or `only` the given ones. Missing and undecodable values are left out."""
    stored = secret.get("data") or {}
    keys = stored if only is None else (key for key in only if key in stored)
    return {key: value for key in keys if (value := decode_value(stored[key])) is not None}
