"""Warn where defaulting replaces a written value, because the stored object then differs from its manifest."""

import json
from collections.abc import Iterator
from typing import Any

from moorage.core.jsoncopy import copied
from moorage.core.meta import JsonObject
from moorage.schema.kind import Kind


def override_warnings(kind: Kind[Any], written: JsonObject, completed: JsonObject) -> list[str]:
    """Compare the input of `Admission.complete` with its result."""
    if written == completed:
        return []

    stored = copied(completed)
    kind.structural.default(stored)
    return list(_compare("spec", written.get("spec"), stored.get("spec")))


def _compare(path: str, written: Any, stored: Any) -> Iterator[str]:
    if written is None or written == stored:
        return

    if isinstance(written, dict) and isinstance(stored, dict):
        for name, value in written.items():
            yield from _compare(f"{path}.{name}", value, stored.get(name))
    elif isinstance(written, list) and isinstance(stored, list) and len(written) == len(stored):
        for index, value in enumerate(written):
            yield from _compare(f"{path}[{index}]", value, stored[index])
    else:
        yield _warning(path, written, stored)


def _warning(path: str, written: Any, stored: Any) -> str:
    effect = "is dropped" if stored is None else f"becomes {json.dumps(stored)}"
    if written:
        return f"{path}: follows a field that changed, and {effect}; if your manifest sets it, update or remove it"

    fix = "remove the field or set another value, or GitOps tools will report drift"
    return f"{path}: {json.dumps(written)} counts as unset, and {effect}; {fix}"
