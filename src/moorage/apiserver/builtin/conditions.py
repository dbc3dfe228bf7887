"""Validate the CEL `matchConditions` of webhook configurations."""

from collections.abc import Mapping, Sequence
from typing import Any

from moorage.apiserver.builtin.fields import Errors, invalid_each
from moorage.core import names
from moorage.schema.cel.engine import CelError, Program
from moorage.schema.cel.program import reads
from moorage.schema.fielderror import duplicate, forbidden, invalid, required

VARIABLES = ("object", "oldObject", "request")
_MOST = 64


def check_conditions(path: str, conditions: Sequence[Mapping[str, Any]]) -> Errors:
    if len(conditions) > _MOST:
        yield forbidden(path, f"must have at most {_MOST} items")
    seen: set[str] = set()
    for index, condition in enumerate(conditions):
        item_path = f"{path}[{index}]"
        name = condition.get("name") or ""
        expression = (condition.get("expression") or "").strip()
        if not expression:
            yield required(f"{item_path}.expression")
        else:
            yield from _expression(f"{item_path}.expression", expression)
        yield from (
            invalid_each(f"{item_path}.name", name, names.qualified_name(name))
            if name
            else iter([required(f"{item_path}.name")])
        )
        if name in seen:
            yield duplicate(f"{item_path}.name", name)
        seen.add(name)


def _expression(path: str, expression: str) -> Errors:
    if reads(expression, "authorizer"):
        yield invalid(
            path, expression, "authorizer cannot be used here: Moorage's own API server does not offer it to webhooks"
        )
        return
    try:
        result = Program.compile(expression, VARIABLES).result_type
    except CelError as error:
        yield invalid(path, expression, f"compilation failed: {error}")
        return
    if result not in ("bool", "dyn"):
        yield invalid(path, expression, f"must evaluate to bool but got {result}")
