"""Compare the exit codes and the JSON output of two releases."""

from typing import Any, NamedTuple

STABLE_VALUES = {"action", "apiVersion", "kind", "reason", "result", "rule", "severity", "status", "type", "verdict"}
"""Programs branch on these. Other text, such as a message or a generated name, only has to keep its type."""
DEPENDS_ON_TIMING = {"events", "managedFields"}


class Result(NamedTuple):
    command: str
    exit_code: int
    json: Any = None


def breaks(old_results, new_results):
    """Describe each difference that could break a program. New keys and new list items are allowed."""
    found = []
    for old, new in zip(old_results, new_results, strict=True):
        if old.exit_code != new.exit_code:
            found.append(f"{old.command}: exit code {old.exit_code} became {new.exit_code}")
        if old.json is not None:
            found += [f"{old.command}: {difference}" for difference in _differences(old.json, new.json, "")]
    return found


def _differences(old, new, path, *, is_stable=False):
    if type(old) is not type(new):
        yield f"{path}: {type(old).__name__} became {type(new).__name__}"
    elif isinstance(old, dict):
        yield from _key_differences(old, new, path)
    elif isinstance(old, list):
        for index, item in enumerate(old):
            candidates = (list(_differences(item, other, f"{path}[{index}]")) for other in _counterparts(item, new))
            yield from min(candidates, key=len, default=[f"{path}[{index}] is missing"])
    elif old != new and (is_stable or isinstance(old, bool)):
        yield f"{path}: {old} became {new}"


def _key_differences(old, new, path):
    for key, value in old.items():
        is_finding_id = key == "id" and "severity" in old
        if key not in new:
            yield f"{path}.{key} is missing"
        elif key not in DEPENDS_ON_TIMING:
            yield from _differences(value, new[key], f"{path}.{key}", is_stable=key in STABLE_VALUES or is_finding_id)


def _counterparts(item, items):
    """Order is not promised. If no item has the same name, the name may be generated, so any item can match."""
    return [other for other in items if _name(other) == _name(item)] or items


def _name(item):
    return item.get("metadata", item).get("name") if isinstance(item, dict) else None
