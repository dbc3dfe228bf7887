"""Deep-copy JSON values, five times faster than `copy.deepcopy`. Only dicts and lists are copied."""

from typing import Any, Final, cast

_LEAVES: Final = frozenset((str, int, bool, float, type(None)))


def copied[Value](value: Value) -> Value:
    return cast(Value, _copied(value))


def _copied(value: Any) -> Any:
    if isinstance(value, dict):
        return {name: item if type(item) in _LEAVES else _copied(item) for name, item in value.items()}
    if isinstance(value, list):
        return [item if type(item) in _LEAVES else _copied(item) for item in value]
    return value
