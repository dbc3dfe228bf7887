"""Compile and cache the `x-kubernetes-validations` of a schema node."""

import re
from typing import Any, Final, NamedTuple

from moorage.core.meta import JsonObject
from moorage.schema.node import Node

from .engine import Bindings, CelError, Program
from .formats import with_formats
from .values import has_converted

FIELD_STEP: Final = re.compile(r"\.([A-Za-z_][A-Za-z0-9_$-]*)|\['((?:[^'\\]|\\.)*)'\]")
"""One step of a `fieldPath`: `.name` or `['name']`."""
_TEXT: Final = re.compile(r"""[rR]?(\"\"\"|'''|"|')(?:\\.|(?!\1).)*\1""", re.DOTALL)


def names_old(expression: str) -> bool:
    """Whether an expression reads `oldSelf`."""
    return reads(expression, "oldSelf")


def reads(expression: str, name: str) -> bool:
    """Whether an expression uses a variable, ignoring string literals."""
    return re.search(rf"\b{name}\b", _TEXT.sub("''", expression)) is not None


class CompiledRule(NamedTuple):
    """A compiled validation rule.

    Attributes:
        label: identifies the rule in evaluation errors: its message, or else its expression.
        fallback: the message to use when no message expression yields one.
        problem: the compilation error, which every evaluation then raises.
    """

    text: str
    label: str
    fallback: str
    reason: str
    field_path: str
    uses_old: bool
    optional_old: bool
    with_old: Program | None
    without_old: Program | None
    message_program: Program | None
    message_without_old: Program | None
    problem: str = ""

    @property
    def needs_old(self) -> bool:
        """Whether the rule is skipped when there is no old value."""
        return self.uses_old and not self.optional_old

    def holds(self, bindings: Bindings) -> Any:
        """Evaluate the rule. Raises CelError."""
        program = self.with_old if self.uses_old and "oldSelf" in bindings.values else self.without_old
        if program is None:
            raise CelError(self.problem)
        return program.evaluate(bindings)

    def message(self, bindings: Bindings) -> str:
        """Evaluate the message expression, or return "" if there is none. Raises CelError."""
        program = self.message_program if "oldSelf" in bindings.values else self.message_without_old
        return str(program.evaluate(bindings)) if program is not None else ""


def compiled_rules(node: Node, *, resource: bool = False) -> tuple[CompiledRule, ...]:
    if "compiled" not in node.cache:
        node.cache["compiled"] = tuple(_compile(node, rule, resource) for rule in node.rules)
    found: tuple[CompiledRule, ...] = node.cache["compiled"]
    return found


def _compile(node: Node, rule: JsonObject, resource: bool) -> CompiledRule:
    text = str(rule.get("rule", "")).strip()
    message = str(rule.get("message") or "").strip()
    uses_old = names_old(text)
    optional = bool(rule.get("optionalOldSelf"))

    with_old = without_old = message_program = message_without_old = None
    problem = ""
    try:
        source = _typed_source(node, text, resource=resource)
        if uses_old:
            with_old = _program(source, old=True, optional=optional)
        if not uses_old or optional:
            without_old = _program(source, old=False, optional=optional)
        if message_source := str(rule.get("messageExpression") or "").strip():
            typed = _typed_source(node, message_source, resource=resource)
            message_program = _program(typed, old=uses_old, optional=optional)
            if not names_old(message_source):
                message_without_old = _program(typed, old=False, optional=optional)
    except CelError as error:
        problem = f"compilation failed: {error}"

    return CompiledRule(
        text=text,
        label=message or text,
        fallback=message or f"failed rule: {text}",
        reason=str(rule.get("reason") or ""),
        field_path=_target(node, str(rule.get("fieldPath") or "")),
        uses_old=uses_old,
        optional_old=optional,
        with_old=with_old,
        without_old=without_old,
        message_program=message_program,
        message_without_old=message_without_old,
        problem=problem,
    )


def _typed_source(node: Node, source: str, *, resource: bool) -> str:
    """Rewrite the source for the engine. Type analysis runs only if some field needs conversion."""
    source = with_formats(source)
    if not has_converted(node):
        return source
    from .typecheck import converted_source

    return converted_source(node, source, resource=resource)


def _program(source: str, *, old: bool, optional: bool) -> Program:
    variables: tuple[str, ...] = ("self",)
    if optional:
        source = f"cel.bind(oldSelf, {'optional.of(old__)' if old else 'optional.none()'}, {source})"
        variables = (*variables, "old__") if old else variables
    elif old:
        variables = (*variables, "oldSelf")
    return Program.compile(source, variables)


def _target(node: Node | None, field_path: str) -> str:
    """Format a rule's `fieldPath` for error messages: `.name`, `.labels[key]`."""
    result = ""
    for found in FIELD_STEP.finditer(field_path):
        name = found[1] if found[1] is not None else found[2]
        in_map = node is not None and name not in node.properties and node.additional is not None
        result += f"[{name}]" if in_map else f".{name}"
        node = node.child(name) if node is not None else None
    return result
