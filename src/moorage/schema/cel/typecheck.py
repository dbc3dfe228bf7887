"""Type-check CEL rules against a schema.

The engine sees objects as dynamic maps. This module reports undefined fields itself, and wraps field accesses in
conversions, such as `timestamp(self.since)`, so that the engine's checker learns their types.
"""

import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Final

from moorage.schema.formats import is_date_time, is_duration
from moorage.schema.gopattern import is_pattern
from moorage.schema.node import Node

from .engine import CelError, Program
from .formats import with_formats
from .syntax import Call, Expr, Ident, Loop, Other, Select, read_tree
from .values import RUNTIME, spellings

_TEXT: Final = Node(type="string")
_META: Final = Node(type="object", properties={"name": _TEXT, "generateName": _TEXT})
_WORD: Final = re.compile(r"\s*\.\s*\??\s*(?:`[^`]*`|[A-Za-z_][A-Za-z0-9_]*)")
_QUOTES: Final = re.compile(r"""\"{3}.*?\"{3}|'{3}.*?'{3}|"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|`""", re.DOTALL)
"""String literals, and the backtick quoting that the engine accepts but Kubernetes does not."""
_VARIABLES: Final = ("self", "oldSelf")
_NUMBERS: Final = re.compile(
    r"found no matching overload for '_(?:<|>|<=|>=)_' applied to '\((?:int|double|uint), (?:int|double|uint)\)'"
)
_CALL: Final = re.compile(r"(found no matching overload for '(\w+)' applied to ')\(([^,]+?)(?:, (.*))?\)'$")
_TYPE_NAMES: Final = (
    ("*error*", "!error!"), ("google.protobuf.Timestamp", "timestamp"), ("google.protobuf.Duration", "duration"),
    ("null_type", "null"),
)  # fmt: skip
_SELECT: Final = re.compile(r"expression of type '(.+)' cannot be the operand of a select operation")
_SIMPLE: Final = re.compile(r"\w+\(\) variable name must be a simple identifier")
_MACRO_START: Final = re.compile(r"\.(all|exists|exists_one|filter|map)\(\s*$")
_PLACE: Final = re.compile(r"<input>:(\d+):(\d+)")

_SCALARS: Final = {"string": "string", "integer": "int", "number": "double", "boolean": "bool"}
_MACRO: Final = re.compile(r"\.\s*(?:filter|map|all|exists|exists_one|existsOne|transformList|transformMap)\s*\(\s*$")


@dataclass(frozen=True, slots=True)
class _Inferred:
    """An expression's inferred schema node, and whether it is wrapped in an optional."""

    node: Node | None = None
    optional: bool = False


_NOTHING: Final = _Inferred()


@dataclass(slots=True)
class _Traversal:
    source: str
    checking: bool
    inserts: dict[tuple[int, int], str] = field(default_factory=dict)
    problems: list[str] = field(default_factory=list)


def converted_source(node: Node, source: str, *, resource: bool = False) -> str:
    """Add conversions for timestamps, durations and bytes, which reach the engine as strings. Raises CelError."""
    traversal = _Traversal(source, checking=False)
    _analyze(node, traversal, resource=resource)
    return _inserted(source, traversal.inserts)


def check_source(node: Node, source: str, *, resource: bool = False, optional_old: bool = False) -> str:
    """Compile a rule as strictly as kube-apiserver does, and return its result type. Raises CelError."""
    source = with_formats(source)
    traversal = _Traversal(source, checking=True)
    _analyze(node, traversal, resource=resource, optional_old=optional_old)
    if quote := next((found for found in _QUOTES.finditer(source) if found[0] == "`"), None):
        raise CelError(_format_error(source, quote.start(), "unsupported syntax: '`'"))
    if traversal.problems:
        raise CelError("\n".join(traversal.problems))
    typed = _inserted(source, traversal.inserts)
    try:
        return Program.compile(typed, _VARIABLES).result_type
    except CelError as error:
        problems = _remap_errors(str(error), source, traversal.inserts)
    if problems:
        raise CelError(problems)
    return "bool"


def _analyze(node: Node, traversal: _Traversal, *, resource: bool, optional_old: bool = False) -> None:
    try:
        program = Program.compile(traversal.source, _VARIABLES)
    except CelError as error:
        raise CelError(_remap_errors(str(error), traversal.source, {})) from None
    known = _Inferred(_root(node) if resource or node.embedded else node)
    old = _Inferred(known.node, optional=optional_old)
    _visit(read_tree(program.tree), {"self": known, "oldSelf": old}, traversal)


def _root(node: Node) -> Node:
    properties = {**node.properties, "apiVersion": _TEXT, "kind": _TEXT, "metadata": _META}
    return Node(type="object", properties=properties)


def _visit(expr: Expr, scope: Mapping[str, _Inferred], traversal: _Traversal) -> _Inferred:
    match expr:
        case Ident():
            found = scope.get(expr.name, _NOTHING)
        case Select():
            found = _visit_select(expr, scope, traversal)
        case Call():
            found = _visit_call(expr, scope, traversal)
        case Loop():
            return _visit_loop(expr, scope, traversal)
        case Other():
            for part in expr.parts:
                _visit(part, scope, traversal)
            return _NOTHING
    if found.node is not None and not found.optional:
        _convert(expr, found.node, traversal)
    return found


def _visit_select(expr: Select, scope: Mapping[str, _Inferred], traversal: _Traversal) -> _Inferred:
    operand = _visit(expr.operand, scope, traversal)
    found = _field(operand, expr.field, expr.at, traversal)
    return _NOTHING if expr.test else found


def _field(operand: _Inferred, name: str, at: int, traversal: _Traversal) -> _Inferred:
    node = operand.node
    if node is None or node.type != "object":
        return _NOTHING
    if node.additional is not None and not node.properties:
        return _Inferred(node.additional, operand.optional)
    for key, child in node.properties.items():
        if name in spellings(key):
            return _Inferred(child, operand.optional)
    traversal.problems.append(_format_error(traversal.source, at, f"undefined field '{name}'"))
    return _NOTHING


def _format_error(source: str, at: int, text: str) -> str:
    before = source[: max(at, 0)]
    line = before.count("\n") + 1
    column = len(before) - (before.rfind("\n") + 1)
    shown = source.split("\n")[line - 1]
    return f"ERROR: <input>:{line}:{column + 1}: {text}\n | {shown}\n | {'.' * column}^"


def _visit_call(expr: Call, scope: Mapping[str, _Inferred], traversal: _Traversal) -> _Inferred:
    known = [_visit(part, scope, traversal) for part in expr.arguments]
    first = known[0] if known else _NOTHING
    if expr.function in ("_==_", "_!=_") and traversal.checking and (why := _unequal(expr.function, known)):
        traversal.problems.append(_format_error(traversal.source, expr.at, why))
    if expr.function == "_?._" and isinstance(expr.arguments[1], Other) and expr.arguments[1].text is not None:
        found = _field(first, expr.arguments[1].text, expr.at, traversal)
        return _Inferred(found.node, optional=True)
    if expr.function in ("_[_]", "_[?_]") and first.node is not None:
        inner = first.node.items if first.node.type == "array" else first.node.additional
        return _Inferred(inner, first.optional or expr.function == "_[?_]")
    for part in expr.arguments:
        if isinstance(part, Other) and part.text is not None and not _fits_literal(expr.function, part.text):
            traversal.problems.append(_format_error(traversal.source, part.at, f"invalid {expr.function} argument"))
    return _NOTHING


def _unequal(function: str, sides: list[_Inferred]) -> str:
    """Return the error for comparing a scalar with an optional scalar, or "" if that is not known to be the case."""
    names = [side.node.type if side.node is not None else "" for side in sides]
    if len(sides) != 2 or sides[0].optional == sides[1].optional or any(name not in _SCALARS for name in names):
        return ""
    shown = [
        f"optional_type({_SCALARS[name]})" if side.optional else _SCALARS[name]
        for name, side in zip(names, sides, strict=True)
    ]
    return f"found no matching overload for '{function}' applied to '({', '.join(shown)})'"


def _fits_literal(function: str, text: str) -> bool:
    """Whether a literal is valid as the pattern, timestamp or duration that the function expects."""
    match function:
        case "matches":
            return is_pattern(text)
        case "timestamp":
            return is_date_time(text)
        case "duration":
            return is_duration(text)
        case _:
            return True


def _visit_loop(expr: Loop, scope: Mapping[str, _Inferred], traversal: _Traversal) -> _Inferred:
    over = _visit(expr.over, scope, traversal).node
    start = _visit(expr.start, scope, traversal)
    inner = dict(scope)
    inner[expr.accumulator] = start
    one, two = expr.variables
    items = over.items if over is not None and over.type == "array" else None
    values = over.additional if over is not None and over.type == "object" else None
    keys = _Inferred(_TEXT) if values is not None else _NOTHING
    inner[one] = _Inferred(items) if items is not None and not two else keys
    if two:
        inner[two] = _Inferred(items or values)
    for part in expr.parts:
        _visit(part, inner, traversal)
    return _NOTHING


def _convert(expr: Expr, node: Node, traversal: _Traversal) -> None:
    """Record a conversion to insert around an expression."""
    call = RUNTIME.get(node.format, "") if node.type == "string" else ""
    if traversal.checking and not call and not node.nullable:
        call = _checking_call(node)
    if not call or (isinstance(expr, Select) and expr.test):
        return
    span = _span(expr, traversal.source)
    if span is not None and not (isinstance(expr, Ident) and _declares(traversal.source, *span)):
        traversal.inserts[span] = call


def _declares(source: str, start: int, end: int) -> bool:
    """Whether this name declares a macro's variable. `filter(x, ...)` expands to a use of `x` at that position."""
    return source[end:].lstrip().startswith(",") and _MACRO.search(source[:start]) is not None


def _checking_call(node: Node) -> str:
    """Return the conversion that gives the checker a node's type, or "" if it stays dynamic."""
    inner, kind = (node.items, "list") if node.type == "array" else (node.additional, "map")
    if node.type in ("array", "object"):
        plain = inner is not None and not inner.nullable and inner.format not in RUNTIME
        name = _SCALARS.get(inner.type, "") if inner is not None and plain else ""
        return f"__{kind}_{name}" if name and not node.properties else ""
    return _SCALARS.get(node.type, "")


def _span(expr: Expr, source: str) -> tuple[int, int] | None:
    """Start and end of a chain of names and indexes in the source."""
    match expr:
        case Ident():
            end = expr.at + len(expr.name)
            return (expr.at, end) if expr.at >= 0 and source[expr.at : end] == expr.name else None
        case Select():
            inner = _span(expr.operand, source)
            word = _WORD.match(source, expr.at)
            return (inner[0], word.end()) if inner and word else None
        case Call(function="_[_]"):
            inner = _span(expr.arguments[0], source)
            closed = _closing(source, expr.at)
            return (inner[0], closed) if inner and closed else None
        case _:
            return None


def _closing(source: str, at: int) -> int | None:
    """Return the offset after the bracket matching the one at `at`, or None if string literals make it ambiguous."""
    depth = 0
    for place in range(at, len(source)):
        char = source[place]
        if char in "\"'":
            end = source.find(char, place + 1)
            literal_ends = source[end + 1 : end + 2] == "]"
            return end + 2 if end > 0 and depth == 1 and literal_ends and "\\" not in source[place:end] else None
        depth += (char == "[") - (char == "]")
        if depth == 0:
            return place + 1
    return None


def _inserted(source: str, inserts: Mapping[tuple[int, int], str]) -> str:
    opening = sorted(((start, -end, f"{call}(") for (start, end), call in inserts.items()))
    marks = [(start, 1, order, text) for order, (start, _, text) in enumerate(opening)]
    marks += [(end, 0, 0, ")") for _, end in inserts]
    result = []
    last = 0
    for place, _, _, text in sorted(marks):
        result += [source[last:place], text]
        last = place
    return "".join([*result, source[last:]])


def _remap_errors(message: str, source: str, inserts: Mapping[tuple[int, int], str]) -> str:
    """Map the engine's errors back to positions in the original source.

    Errors about comparing different numeric types are dropped, because Kubernetes allows that.
    """
    typed = _inserted(source, inserts)
    shown = []
    for part in re.split(r"\n(?=ERROR: )", message):
        head = part.split("\n")[0]
        found = _PLACE.search(head)
        if found is None:
            return message
        if _NUMBERS.search(head):
            continue
        lines = typed.split("\n")[: int(found[1]) - 1]
        at = _original(sum(len(line) + 1 for line in lines) + int(found[2]) - 1, inserts)
        shown.append(_format_error(source, at, _reword(head[found.end() + 2 :], source[:at])))
    return "\n".join(shown)


def _reword(text: str, before: str) -> str:
    """Reword an error like kube-apiserver, which shows methods as `target.(arguments)`."""
    for engine, shown in _TYPE_NAMES:
        text = text.replace(engine, shown)
    is_reserved_variable = text.startswith("reserved identifier") and _MACRO_START.search(before)
    if is_reserved_variable or _SIMPLE.search(text):
        return "argument must be a simple name"
    if found := _SELECT.fullmatch(text):
        return f"type '{found[1]}' does not support field selection"
    found = _CALL.fullmatch(text)
    if found is None or not before.endswith(f".{found[2]}"):
        return text
    return f"{found[1]}{found[3]}.({found[4] or ''})'"


def _original(at: int, inserts: Mapping[tuple[int, int], str]) -> int:
    """Map an offset in the converted source to the original source."""
    marks = [(start, len(call) + 1) for (start, _), call in inserts.items()] + [(end, 1) for _, end in inserts]
    shift = 0
    for place, size in sorted(marks):
        if place + shift + size > at:
            break
        shift += size
    return at - shift
