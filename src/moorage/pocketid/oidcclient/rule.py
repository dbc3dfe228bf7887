"""What the rules of a client have in common: their answers, how they are asked, what a failed part comes to.

Enters: rules and a snapshot. Leaves: the first answer. Pure.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import TypeAlias, cast

from moorage.core.outcome import Failed, Outcome, Waiting
from moorage.runtime.rules import Unknown, first_result
from moorage.runtime.spec import Finalized

from .plans import Part, Plan
from .state import ClientState, Fault

Decision: TypeAlias = Plan | Outcome | Finalized | None
"""The next plan, what a part came to, or None for "go on"."""
Rule: TypeAlias = Callable[[ClientState], Decision]


def cached_result(rules: Sequence[Rule], state: ClientState) -> Decision:
    """What the first rule says that says anything. A snapshot is asked once: what is decided is reported."""
    known = state.rule_results
    key = tuple(rules)
    if key in known:
        return cast(Decision, known[key])
    result = known[key] = first_result(key, state)
    return result


def stop_on_failure(part: Part) -> Rule:
    """The rule that a failed write ends its part for this pass."""

    def last_write_worked(state: ClientState) -> Decision:
        failure = state.failures.get(part) if state.failures else None
        if failure is None:
            return None
        if failure.after is None:
            return Failed(part.reason, failure.message)
        return Waiting(part.reason, failure.message, after=failure.after)

    return last_write_worked


def retry_failed_lookup(reason: str, lookup: object) -> Failed | Waiting | None:
    """A look that failed is tried again soon; None for any other."""
    if not isinstance(lookup, Unknown):
        return None
    return (
        Failed(reason, lookup.message) if lookup.after is None else Waiting(reason, lookup.message, after=lookup.after)
    )


def fault_outcome(fault: Fault, state: ClientState) -> Failed | Waiting:
    """A declaration that cannot be used now: nothing wakes us for sure, so it is looked at again at the resync."""
    return retry_failed_lookup(fault.reason, fault.lookup) or Waiting(
        fault.reason, fault.message, after=state.settings.resync
    )
