"""Validate `spec.podDisruptionBudget`, so that no declared budget blocks a node drain."""

import math
import re
from collections.abc import Iterator
from typing import Final

from moorage.openstack.types import PodDisruptionBudget
from moorage.schema.fielderror import FieldError, invalid

_PERCENTAGE: Final = re.compile(r"(100|[0-9]{1,2})%")
_MAX_INT32: Final = 2**31 - 1


def check_budget(budget: PodDisruptionBudget | None, replicas: int) -> Iterator[FieldError]:
    """Refuse a disruption budget that is malformed or would block every node drain.

    `replicas` is the lowest number of API pods, at which a budget is strictest.
    """
    if budget is None:
        return

    for name, value in budget.to_wire().items():
        path = f"spec.podDisruptionBudget.{name}"
        pods = _pod_count(value, replicas)
        if pods is None:
            yield invalid(path, value, 'must be a number of pods such as 1, or a percentage from "0%" to "100%"')
        elif name == "maxUnavailable" and pods == 0:
            yield invalid(path, value, "allows no eviction, which would block every node drain; set it to 1 or more")
        elif name == "minAvailable" and pods >= replicas:
            detail = (
                f"allows no eviction at a replica count of {replicas}, which would block every node drain;"
                " lower it, add replicas, or use maxUnavailable instead"
            )
            yield invalid(path, value, detail)


def _pod_count(value: int | str, replicas: int) -> int | None:
    """Return None for a malformed value. Kubernetes rounds a percentage up, in both fields."""
    if isinstance(value, int):
        return value if 0 <= value <= _MAX_INT32 else None

    match = _PERCENTAGE.fullmatch(value)
    return math.ceil(int(match[1]) * replicas / 100) if match else None
