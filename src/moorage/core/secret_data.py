"""Decode the data of Kubernetes Secrets."""

import base64
from collections.abc import Iterable

from .meta import JsonObject
from .unfilled import MARKER


def decode_value(encoded: str | None) -> bytes | None:
    """Decode one value, or return None if it is not base64. Like Kubernetes, ignore line breaks."""
    try:
        return base64.b64decode((encoded or "").replace("\r", "").replace("\n", ""), validate=True)
    except ValueError:
        return None


def as_stored(obj: JsonObject) -> JsonObject:
    """Merge a manifest's `stringData` into `data`, as the API server does. A null value is empty."""
    plain = {name: "" if value is None else str(value) for name, value in (obj.get("stringData") or {}).items()}
    encoded = {name: base64.b64encode(text.encode()).decode() for name, text in plain.items()}
    return {**obj, "data": {**(obj.get("data") or {}), **encoded}}


def secret_bytes(secret: JsonObject, key: str) -> bytes:
    """Return the value of a key. A missing or undecodable value is empty."""
    return decode_value((secret.get("data") or {}).get(key)) or b""


def secret_data(secret: JsonObject, only: Iterable[str] | None = None) -> dict[str, bytes]:
    """Decode all keys, or `only` the given ones. Missing and undecodable values are left out."""
    stored = secret.get("data") or {}
    keys = stored if only is None else (key for key in only if key in stored)
    return {key: value for key in keys if (value := decode_value(stored[key])) is not None}


class SecretFault(ValueError):
    """An unusable Secret. `missing` means that the user has not provided the value yet."""

    def __init__(self, text: str, *, missing: bool = False) -> None:
        super().__init__(text)
        self.missing = missing


def secret_text(secret: JsonObject | None, name: str, key: str) -> str:
    """Return a single line of text, without the trailing newline that `--from-file` often leaves.

    Raises:
        SecretFault: the value is missing, empty or not a single line of text.
    """
    if secret is None:
        raise SecretFault(f'Secret "{name}" does not exist', missing=True)
    try:
        raw = secret_bytes(secret, key).decode()
    except UnicodeDecodeError:
        raise SecretFault(f'Secret "{name}", key "{key}": not UTF-8 text') from None
    text = raw.rstrip("\r\n")
    if not text:
        raise SecretFault(f'Secret "{name}" has no "{key}", or an empty one', missing=True)
    if any(ord(char) < 32 or ord(char) == 127 for char in text):
        raise SecretFault(f'Secret "{name}", key "{key}": holds a control character')
    if MARKER.fullmatch(text):  # kubectl applies it, and as a password it would be public
        raise SecretFault(f'Secret "{name}" still has a placeholder in "{key}"; replace it with a value of your own')
    return text
