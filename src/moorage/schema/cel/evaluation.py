"""Evaluate a schema's CEL rules against an object, matching kube-apiserver 1.36.

Transition rules (those using `oldSelf`) run only where an old value exists. A rule that fails on an unchanged value
produces a warning instead of an error (ratcheting).
"""

from dataclasses import dataclass, field
from typing import Any, Final, NamedTuple

from moorage.core.meta import JsonObject
from moorage.schema.equality import same
from moorage.schema.fielderror import NO_VALUE, ErrorType, FieldError, invalid
from moorage.schema.listtypes import key_of
from moorage.schema.node import MISSING, Node, has_rules
from moorage.schema.validation_result import Verdict

from .engine import Bindings, CelBudgetError, CelError, CelOverloadError
from .program import CompiledRule, compiled_rules
from .values import aligned, view

_OUT_OF_BUDGET: Final = "validation failed due to running out of cost budget, no further validation rules will be run"
_REASONS: Final = {item.value: item for item in ErrorType}
_LONGEST_MESSAGE: Final = 5 * 1024


@dataclass(slots=True)
class _Traversal:
    errors: list[FieldError] = field(default_factory=list)
    warnings: list[str] = field(default_factory=list)
    stopped: bool = False


class _Location(NamedTuple):
    """A value and its old value (or MISSING). `frozen` means that it, or an ancestor, is unchanged."""

    value: Any
    old: Any
    path: str
    frozen: bool
    resource: bool = False


def check_rules(node: Node, obj: JsonObject, old: JsonObject | None) -> Verdict:
    traversal = _Traversal()
    stored: Any = MISSING if old is None else old
    _visit(node, _Location(obj, stored, "", old is not None and same(obj, old), resource=True), traversal)
    return Verdict(tuple(traversal.errors), tuple(traversal.warnings))


def _visit(node: Node, place: _Location, traversal: _Traversal) -> None:
    if place.value is None or traversal.stopped or not has_rules(node):
        return
    if node.rules:
        _run_rules(node, place, traversal)
    if type(place.value) is dict:
        _visit_object(node, place, traversal)
    elif type(place.value) is list and node.items is not None:
        _visit_items(node, node.items, place, traversal)


def _visit_object(node: Node, place: _Location, traversal: _Traversal) -> None:
    before = place.old if type(place.old) is dict else {}
    for key, item in place.value.items():
        child = node.properties.get(key)
        if child is not None:
            path = f"{place.path}.{key}" if place.path else key
        elif node.additional is not None:
            child = node.additional
            path = f"{place.path}[{key}]"
        else:
            continue
        _visit(child, _below(place, item, before.get(key, MISSING), path), traversal)


def _visit_items(node: Node, child: Node, place: _Location, traversal: _Traversal) -> None:
    before: dict[Any, Any] = {}
    if node.list_type == "map" and type(place.old) is list:
        before = {key_of(node, item): item for item in place.old}
    for at, item in enumerate(place.value):
        stored = before.get(key_of(node, item), MISSING) if before else MISSING
        _visit(child, _below(place, item, stored, f"{place.path}[{at}]"), traversal)


def _below(place: _Location, value: Any, old: Any, path: str) -> _Location:
    return _Location(value, old, path, place.frozen or (old is not MISSING and same(value, old)))


def _run_rules(node: Node, place: _Location, traversal: _Traversal) -> None:
    bindings = {"self": view(node, place.value, resource=place.resource)}
    if place.old is not MISSING and place.old is not None:
        old = aligned(node, place.old, place.value)
        bindings["oldSelf"] = bindings["old__"] = view(node, old, resource=place.resource)
    bound = Bindings(bindings)

    for rule in compiled_rules(node, resource=place.resource):
        if rule.needs_old and "oldSelf" not in bindings:
            continue

        error = _run(rule, node, place, bound, traversal)
        if traversal.stopped:
            return
        if error is None:
            continue
        if place.frozen and not rule.uses_old:
            traversal.warnings.append(error.message)
        else:
            traversal.errors.append(error)


def _run(
    rule: CompiledRule, node: Node, place: _Location, bindings: Bindings, traversal: _Traversal
) -> FieldError | None:
    try:
        result = rule.holds(bindings)
    except CelBudgetError:
        traversal.stopped = True
        traversal.errors.append(invalid(place.path, node.type, f"call cost exceeds limit for rule: {rule.text}"))
        traversal.errors.append(invalid(place.path, NO_VALUE, _OUT_OF_BUDGET))
        return None
    except CelOverloadError as error:
        return invalid(place.path, node.type, f"{error} for rule: {rule.label}")
    except CelError as error:
        return invalid(place.path, node.type, f"{error} evaluating rule: {rule.label}")
    if result is True:
        return None
    return _rule_error(rule, place, bindings)


def _rule_error(rule: CompiledRule, place: _Location, bindings: Bindings) -> FieldError:
    value = place.value if type(place.value) not in (dict, list) else NO_VALUE
    path = f"{place.path}{rule.field_path}".removeprefix(".")
    kind = _REASONS.get(rule.reason, ErrorType.INVALID)
    if rule.field_path:
        value = NO_VALUE
    detail = "" if kind is ErrorType.DUPLICATE else _message(rule, bindings)
    return FieldError(path, kind, detail, value)


def _message(rule: CompiledRule, bindings: Bindings) -> str:
    try:
        text = rule.message(bindings)
    except CelError:
        text = ""
    text = text.strip()
    if text and "\n" not in text and len(text) <= _LONGEST_MESSAGE:
        return text
    return rule.fallback
