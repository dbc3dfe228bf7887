"""Parse JSON as Pocket-ID does, with the same errors for invalid input.

Field names are case-insensitive, the last duplicate wins, null means omitted, trailing bytes are ignored and 60.0 is
not an integer.
"""

from __future__ import annotations

import json
from collections.abc import Mapping
from typing import Any


class ApiError(Exception):
    """An error response in the server's envelope."""

    def __init__(self, status: int, code: str, text: str = "", **details: Any) -> None:
        self.status, self.code, self.text, self.details = status, code, text or code.replace("_", " "), details
        super().__init__(f"{status} {code}")


class FieldErrors:
    """Collects field errors, to raise them together."""

    def __init__(self) -> None:
        self.fields: list[dict[str, str]] = []

    def add(self, field: str, code: str) -> None:
        self.fields.append({"field": field, "code": code, "message": f"{field} is not acceptable"})

    def raise_if_any(self) -> None:
        if self.fields:
            raise ApiError(400, "validation_failed", fields=self.fields)


def refused(*pairs: tuple[str, str]) -> ApiError:
    """A validation error about these fields, or about none."""
    errors = FieldErrors()
    for field, code in pairs:
        errors.add(field, code)
    return ApiError(400, "validation_failed", **({"fields": errors.fields} if pairs else {}))


def missing(resource: str) -> ApiError:
    """404 with the resource's name."""
    return ApiError(404, "not_found", f"{resource} not found", resource=resource)


def unreadable() -> ApiError:
    """400: the body does not decode."""
    return ApiError(400, "invalid_request_body")


class Fraction(float):
    """A number with a point or an exponent: no integer, whatever its value."""


class JsonFields:
    """A JSON object."""

    def __init__(self, pairs: list[tuple[str, Any]]) -> None:
        self._pairs = pairs
        self._folded = {name.lower(): value for name, value in pairs}

    def get(self, name: str) -> Any:
        return self._folded.get(name.lower())

    def has(self, name: str) -> bool:
        return name.lower() in self._folded

    def text(self, name: str) -> str | None:
        value = self.get(name)
        if value is not None and not isinstance(value, str):
            raise unreadable()
        return value

    def flag(self, name: str) -> bool:
        value = self.get(name)
        if value is not None and not isinstance(value, bool):
            raise unreadable()
        return bool(value)

    def integer(self, name: str) -> int:
        value = self.get(name)
        if value is not None and (isinstance(value, (bool, Fraction)) or not isinstance(value, int)):
            raise unreadable()
        return value or 0

    def texts(self, name: str) -> list[str] | None:
        value = self._list(name)
        if value is None:
            return None
        if any(item is not None and not isinstance(item, str) for item in value):
            raise unreadable()
        return [item or "" for item in value]

    def objects(self, name: str) -> list[JsonFields] | None:
        value = self._list(name)
        return None if value is None else [as_fields(item) for item in value]

    def object(self, name: str) -> JsonFields:
        return as_fields(self.get(name))

    def plain(self) -> dict[str, Any]:
        """Return the object as it was sent, for values that the server stores verbatim."""
        return {name: plain(value) for name, value in self._pairs}

    def _list(self, name: str) -> list[Any] | None:
        value = self.get(name)
        if value is not None and not isinstance(value, list):
            raise unreadable()
        return value


def plain(value: Any) -> Any:
    """JSON values with dicts in place of Members."""
    if isinstance(value, JsonFields):
        return value.plain()
    return [plain(item) for item in value] if isinstance(value, list) else value


def as_fields(value: Any) -> JsonFields:
    """An object; null is an empty one."""
    if value is None:
        return JsonFields([])
    if not isinstance(value, JsonFields):
        raise unreadable()
    return value


_DECODER = json.JSONDecoder(object_pairs_hook=JsonFields, parse_float=Fraction)


def decoded(content_type: str | None, body: bytes) -> Any:
    """The first JSON value of the body."""
    kind = (content_type or "").split(";")[0].strip().lower()
    if kind != "application/json" and not (kind.startswith("application/") and kind.endswith("+json")):
        raise unreadable()
    try:
        text = body.decode("utf-8", errors="replace").lstrip(" \t\r\n")
        return _DECODER.raw_decode(text)[0]
    except (ValueError, RecursionError):
        raise unreadable() from None


def claims_in(value: Any) -> list[tuple[str, str]]:
    """Custom claims of a body: an array of {key, value}; null is an empty one."""
    if value is not None and not isinstance(value, list):
        raise unreadable()
    pairs = [(item.text("key") or "", item.text("value") or "") for item in map(as_fields, value or [])]
    errors = FieldErrors()
    for key, text in pairs:
        for name, part in (("key", key), ("value", text)):
            if not part:
                errors.add(name, "required")
    errors.raise_if_any()
    return pairs


def check_length(errors: FieldErrors, field: str, text: str, bounds: tuple[int, int]) -> None:
    """A text that is required and whose length, in code points as sent, has bounds."""
    if not text:
        errors.add(field, "required")
    elif len(text) < bounds[0]:
        errors.add(field, "too_short")
    elif len(text) > bounds[1]:
        errors.add(field, "too_long")


def check_signing_alg(errors: FieldErrors, field: str, text: str) -> None:
    if text not in ("", "RS256", "PS256", "ES256", "ES384", "ML-DSA-65", "ML-DSA-87"):
        errors.add(field, "oneof")


def get_or_404(table: Mapping[str, Any], key: str, resource: str) -> Any:
    """A row, or 404."""
    if key not in table:
        raise missing(resource)
    return table[key]
