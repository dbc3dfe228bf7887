"""Register the functions that Kubernetes adds to CEL.

The engine has no custom types, so URL, Quantity, IP, CIDR and Semver values are maps with a `$type` key.
"""

from collections.abc import Callable, Sequence
from typing import Any, Final

from . import formats, lists, network, strings

type Row = tuple[str, str, bool, Sequence[str], str, Callable[..., Any]]
"""Overload id, function name, whether it is a method, parameter types, result type, implementation."""

_ROWS: Final[tuple[Row, ...]] = (*strings.ROWS, *lists.ROWS, *network.ROWS, *formats.ROWS)
_ANY: Final = ("int", "double", "string", "bool", "bytes", "timestamp", "duration", "list", "map")


def _expand(rows: Sequence[Row]) -> list[Row]:
    """Expand an `any` parameter into one overload per type, because the engine does not match `dyn` parameters."""
    result: list[Row] = []
    for row in rows:
        if "any" not in row[3]:
            result.append(row)
            continue
        at = list(row[3]).index("any")
        for kind in _ANY:
            parameters = [*row[3][:at], kind, *row[3][at + 1 :]]
            result.append((f"{row[0]}_{kind}", row[1], row[2], parameters, row[4], row[5]))
    return result


def functions(cel: Any) -> list[Any]:
    """Build the function declarations for the engine module `cel`."""
    kinds = {
        "dyn": cel.Type.DYN,
        "int": cel.Type.INT,
        "double": cel.Type.DOUBLE,
        "string": cel.Type.STRING,
        "bool": cel.Type.BOOL,
        "bytes": cel.Type.BYTES,
        "timestamp": cel.Type.TIMESTAMP,
        "duration": cel.Type.DURATION,
        "list": cel.Type.List(cel.Type.DYN),
        "strings": cel.Type.List(cel.Type.STRING),
        "map": cel.Type.Map(cel.Type.STRING, cel.Type.DYN),
    }
    grouped: dict[str, list[Any]] = {}
    for identity, name, member, parameters, result, run in _expand(_ROWS):
        overload = cel.Overload(identity, kinds[result], [kinds[item] for item in parameters], member, run)
        grouped.setdefault(name, []).append(overload)
    return [*_typed(cel, kinds), *(cel.FunctionDecl(name, overloads) for name, overloads in grouped.items())]


def _typed(cel: Any, kinds: dict[str, Any]) -> list[Any]:
    """Identity functions that tell the type checker the element types of lists and maps (see `typecheck.py`)."""
    built = []
    for name in ("string", "bool", "int", "double"):
        shapes = (("list", cel.Type.List(kinds[name])), ("map", cel.Type.Map(kinds["string"], kinds[name])))
        for shape, result in shapes:
            overload = cel.Overload(f"typed_{shape}_{name}", result, [kinds["dyn"]], False, lambda value: value)
            built.append(cel.FunctionDecl(f"__{shape}_{name}", [overload]))
    return built
