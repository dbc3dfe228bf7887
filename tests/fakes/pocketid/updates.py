"""Parse an update: PUT replaces an object, and since 3.0 PATCH is a JSON merge patch."""

from __future__ import annotations

import re
from collections.abc import Callable
from typing import Any, TypeVar

from .exchange import Call
from .parsing import FieldErrors, JsonFields, as_fields, plain

T = TypeVar("T")


def parse_update(
    call: Call, current: Callable[[], dict[str, Any]], parse: Callable[[Call, JsonFields, FieldErrors], T]
) -> T:
    """Return the object after the update. A patch is refused only for the violations that it introduces.

    Args:
        current: returns the stored object as the body of a PUT.
        parse: reads such a body, and adds its violations.
    """
    errors = FieldErrors()
    if call.request.method != "PATCH":
        parsed = parse(call, as_fields(call.json()), errors)
        errors.raise_if_any()
        return parsed

    patch = plain(call.json())
    before = current()
    after = _merged(before, patch)
    parsed = parse(call, as_fields(_as_json(after)), errors)

    stored = FieldErrors()
    parse(call, _as_json(before), stored)
    errors.fields = [
        error
        for error in errors.fields
        if error not in stored.fields or _value_at(before, error["field"]) != _value_at(after, error["field"])
    ]
    errors.raise_if_any()
    return parsed


def _merged(target: Any, patch: Any) -> Any:
    """RFC 7396, with names that ignore case."""
    if not isinstance(patch, dict):
        return patch

    merged = dict(target) if isinstance(target, dict) else {}
    names = {name.lower(): name for name in merged}
    for sent, value in patch.items():
        name = names.get(sent.lower(), sent)
        if value is None:
            merged.pop(name, None)
        else:
            merged[name] = _merged(merged.get(name), value)
    return merged


def _as_json(value: Any) -> Any:
    if isinstance(value, dict):
        return JsonFields([(name, _as_json(item)) for name, item in value.items()])
    return [_as_json(item) for item in value] if isinstance(value, list) else value


def _value_at(value: Any, field: str) -> Any:
    """The value at a path such as `callbackURLs[0]`."""
    for step in re.findall(r"\w+", field):
        value = value[int(step)] if step.isdigit() else value.get(step)
    return value
