"""Type-strict JSON equality, as in Kubernetes: `1` equals neither `true` nor `1.0`."""

from typing import Any


def same(one: Any, other: Any) -> bool:
    if one is other:
        return True
    if type(one) is not type(other):
        return False
    if isinstance(one, dict):
        return one.keys() == other.keys() and all(same(value, other[key]) for key, value in one.items())
    if isinstance(one, list):
        return len(one) == len(other) and all(map(same, one, other, strict=True))
    return bool(one == other)
