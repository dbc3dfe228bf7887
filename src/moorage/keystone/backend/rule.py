"""Types and polling intervals shared by a backend's rules."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Final, TypeAlias, cast

from moorage.core.outcome import Failed, Outcome, Stalled
from moorage.runtime.rules import first_result
from moorage.runtime.spec import Finalized

from .state import BackendState, Failure, Plan

RuleResult: TypeAlias = Plan | Outcome | Finalized | None
"""A plan, an outcome, or None to defer to the next rule."""
Rule: TypeAlias = Callable[[BackendState], RuleResult]


POLL: Final = 15.0
"""Seconds between reconciles when no watch covers the awaited change."""
OBJECT_POLL: Final = 30.0
"""Seconds between checks of objects in Keystone."""


def evaluate(rules: Sequence[Rule], state: BackendState) -> RuleResult:
    """Call `first_result` with a declared type, because mypy cannot infer the union."""
    return cast("RuleResult", first_result(rules, state))


def failed(failure: Failure) -> Failed | Stalled:
    """Stall if Keystone rejected the request's content. Retry any other failed write."""
    if failure.refused:
        return Stalled("RefusedByKeystone", failure.message)
    return Failed("IdentityAPIError", failure.message, keep=True)
