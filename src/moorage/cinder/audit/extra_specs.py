"""Compare a type's extra specs with a pool's capabilities, as the scheduler's CapabilitiesFilter does.

Cinder cannot be asked: it refuses to filter its pools by type, and would not name the spec that fails.
"""

import json
import operator
from collections.abc import Callable, Mapping
from typing import Any, Final

from moorage.core.spelling import did_you_mean

BACKEND_NAME_KEYS: Final = ("volume_backend_name", "capabilities:volume_backend_name")
_COMPARISONS: Final[Mapping[str, Callable[[Any, Any], bool]]] = {
    "==": operator.eq,
    "!=": operator.ne,
    "<=": operator.le,
    ">=": operator.ge,
}
_NUMERIC: Final = {**_COMPARISONS, "=": operator.ge}
_TEXTUAL: Final = {f"s{name}": test for name, test in {**_COMPARISONS, "<": operator.lt, ">": operator.gt}.items()}
_OPERATORS: Final = frozenset({*_NUMERIC, *_TEXTUAL, "<in>", "<is>", "<or>"})
_PROTOCOL_SPELLINGS: Final = (
    ["iSCSI", "iscsi"],
    ["FC", "fibre_channel", "fc"],
    ["NFS", "nfs"],
    ["NVMe-oF", "NVMeOF", "nvmeof"],
)
"""The scheduler accepts each, but the API shows only the first."""


def mismatch(key: str, requirement: str | None, capabilities: Mapping[str, Any]) -> str:
    """Return why the pool does not meet one extra spec, or "" if it does."""
    prefix, *path = key.split(":")
    if prefix != "capabilities":
        if path:
            return ""  # meant for a driver
        path = [key]

    value: Any = capabilities
    for name in path:
        if not isinstance(value, Mapping) or name not in value:
            hint = did_you_mean(name, capabilities)
            return f'the pool does not report the extra spec "{key}"' + (f" ({hint})" if hint else "")
        value = value[name]

    if path == ["storage_protocol"]:
        value = next((spellings for spellings in _PROTOCOL_SPELLINGS if value in spellings), value)

    if any(matches(item, requirement) for item in (value if isinstance(value, list) else [value])):
        return ""

    lacks_operator = isinstance(value, bool) and str(requirement).lower() == str(value).lower()
    hint = f'; write "<is> {value}"' if lacks_operator else ""
    return f'the type needs {key} "{requirement}", and the pool has {json.dumps(value, ensure_ascii=False)}{hint}'


def matches(value: Any, requirement: str | None) -> bool:
    name, *operands = (requirement or "").split() or [""]
    if name not in _OPERATORS:
        return bool(value == requirement)
    if value is None or not operands:
        return False

    if name == "<or>":
        return value in operands[::2]
    if name == "<is>":
        return _is_true(value) == _is_true(operands[0])

    try:
        if name in _NUMERIC:
            return bool(_NUMERIC[name](float(value), float(operands[0])))
        return operands[0] in value if name == "<in>" else bool(_TEXTUAL[name](value, operands[0]))
    except TypeError, ValueError:
        return False


def _is_true(value: object) -> bool:
    return str(value).strip().lower() in ("1", "t", "true", "on", "y", "yes")
