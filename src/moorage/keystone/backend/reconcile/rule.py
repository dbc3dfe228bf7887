"""Types and polling intervals shared by a backend's rules."""

from collections.abc import Callable, Iterable, Sequence
from typing import Final, cast

from moorage.core.outcome import Failed, Outcome, Stalled, Waiting
from moorage.runtime.rules import first_result
from moorage.runtime.spec import Finalized

from .plan import Failure, Plan

type RuleResult = Plan | Outcome | Finalized | None
"""A plan, an outcome, or None to defer to the next rule."""
type Rule[State] = Callable[[State], RuleResult]
type Rules[State] = Sequence[Rule[State]]


POLL: Final = 15.0
"""Seconds between reconciles when no watch covers the awaited change."""
OBJECT_POLL: Final = 30.0
"""Seconds between checks of objects in Keystone."""
HEALTHY_POLL: Final = 120.0


def evaluate[State](rules: Rules[State], state: State) -> RuleResult:
    """Call `first_result` with a declared type, because mypy cannot infer the union."""
    return cast("RuleResult", first_result(rules, state))


def failed(failure: Failure) -> Failed | Stalled:
    """Stall if Keystone rejected the request's content. Retry any other failed write."""
    if failure.refused:
        return Stalled("RefusedByKeystone", failure.message)
    return Failed("IdentityAPIError", failure.message, keep=True)


def combine(outcomes: Iterable[Outcome]) -> Outcome:
    """Combine outcomes into one: the first failure, or else the first outcome with the shortest retry delay of all."""
    found = list(outcomes)
    failed = next((item for item in found if isinstance(item, Failed)), None)
    if failed is not None:
        return failed
    times = [item.after for item in found if isinstance(item, Waiting) and item.after is not None]
    first = found[0]
    if not times or not isinstance(first, Waiting | Stalled):
        return first
    return Waiting(first.reason, first.message, after=min(times), keep=isinstance(first, Waiting) and first.keep)
