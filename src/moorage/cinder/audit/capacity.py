"""Compute the room in a pool, as the scheduler's CapacityFilter does. All sizes are in GiB."""

import math
from typing import Any, Final, NamedTuple

from .snapshot import Pool, Snapshot, Usage

_DEFAULT_RATIO: Final = 20.0
_LOW_SHARE: Final = 0.1


class Capacity(NamedTuple):
    total: float
    free: float
    reserved: int
    provisioned: float
    """The sizes of all volumes, whether or not they hold data."""
    ratio: float | None
    """The allowed over-subscription, or None for thick provisioning."""

    @property
    def limit(self) -> float:
        usable = self.total - self.reserved
        if self.ratio is None:
            return usable
        return usable * self.ratio if self.ratio >= 1 else 0  # the scheduler skips a pool with a lower ratio

    @property
    def room(self) -> int:
        """The size of the largest volume that fits."""
        unassigned = self.limit - self.provisioned
        room = min(unassigned, self.free) if self.ratio is None else unassigned
        return max(0, math.floor(round(room, 2)))

    @property
    def is_full(self) -> bool:
        """Whether the pool has no free space.

        The scheduler may still put a thin volume there, but nobody can write to it.
        """
        return self.free <= 0 or self.total <= 0

    @property
    def is_low(self) -> bool:
        return self.free < _LOW_SHARE * self.total or self.room < _LOW_SHARE * self.limit

    def __str__(self) -> str:
        terms = [f"{self.free:.0f} of {self.total:.0f} GiB are free"]
        if self.reserved:
            terms.append(f"{self.reserved} are reserved")

        allowed = "thick provisioning" if self.ratio is None else f"an over-subscription ratio of {self.ratio:g}"
        assigned = f"volumes take {self.provisioned:.0f} of the {math.floor(self.limit)} GiB that {allowed} allows"
        return f"{', '.join(terms)}, and {assigned}"


def capacity_of(snapshot: Snapshot, pool: Pool, *, is_thin: bool = True) -> Capacity | None:
    """Return None if the driver reports `infinite` or `unknown`."""
    reported = pool.capabilities
    total = _number(reported.get("total_capacity_gb", 0))
    free = _number(reported.get("free_capacity_gb") or 0)
    if total is None or free is None:
        return None

    provisioned = _number(reported.get("provisioned_capacity_gb"))
    if provisioned is None:
        # The listed figure lags behind the one that the scheduler uses, which includes the newest volumes.
        recorded = (snapshot.usage or {}).get(pool.name, Usage()).gib
        provisioned = max(recorded, _number(reported.get("allocated_capacity_gb")) or 0)

    reserved = math.floor(total * ((_number(reported.get("reserved_percentage")) or 0) / 100))
    if not is_thin or not reported.get("thin_provisioning_support"):
        return Capacity(total, free, reserved, provisioned, None)

    ratio = reported.get("max_over_subscription_ratio")
    if ratio == "auto" and provisioned:
        ratio = 1 + provisioned / (max(total - free, 0) + 1)
    return Capacity(total, free, reserved, provisioned, _number(ratio) or _DEFAULT_RATIO)


def has_unknown_reserve(pool: Pool) -> bool:
    """Whether a share of the pool is reserved, although its driver reports only the free space."""
    reported = pool.capabilities
    knows_free = _number(reported.get("free_capacity_gb")) is not None
    knows_total = _number(reported.get("total_capacity_gb")) is not None
    return knows_free and not knows_total and bool(_number(reported.get("reserved_percentage")))


def _number(value: Any) -> float | None:
    try:
        number = float(value)
    except TypeError, ValueError:
        return None
    return number if math.isfinite(number) else None
