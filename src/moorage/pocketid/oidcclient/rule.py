"""Helpers for a client's decision rules."""

from collections.abc import Callable, Iterable, Sequence
from dataclasses import replace
from typing import cast

from moorage.core.outcome import Failed, Outcome, Waiting
from moorage.runtime.rules import Unknown, first_result
from moorage.runtime.spec import Finalized

from .plans import Part, Plan
from .state import ClientState, Fault, References

type Decision = Plan | Outcome | Finalized | None
"""None continues with the next rule."""
type Rule = Callable[[ClientState], Decision]


def cached_result(rules: Sequence[Rule], state: ClientState) -> Decision:
    """Run the rules once per state, so that decide and report share the result."""
    known = state.rule_results
    key = tuple(rules)
    if key in known:
        return cast(Decision, known[key])
    result = known[key] = first_result(key, state)
    return result


def stop_on_failure(part: Part) -> Rule:
    """Build a rule that stops a part after one of its writes failed."""

    def last_write_worked(state: ClientState) -> Decision:
        failure = state.failures.get(part) if state.failures else None
        if failure is None:
            return None
        if failure.after is None:
            return Failed(part.reason, failure.message)
        return Waiting(part.reason, failure.message, after=failure.after)

    return last_write_worked


def retry_failed_lookup(reason: str, lookup: object) -> Failed | Waiting | None:
    if not isinstance(lookup, Unknown):
        return None
    return (
        Failed(reason, lookup.message) if lookup.after is None else Waiting(reason, lookup.message, after=lookup.after)
    )


def fault_outcome(fault: Fault, state: ClientState) -> Failed | Waiting:
    """Retry at the resync, because a watch may not cover the fix."""
    return retry_failed_lookup(fault.reason, fault.lookup) or Waiting(
        fault.reason, fault.message, after=state.settings.resync
    )


def unresolved_outcome(fault: Fault, present: Iterable[str], references: References, state: ClientState) -> Decision:
    """Report an unresolved entry, and whether it delays the removal of any of the `present` IDs."""
    if waiting := set(present).difference(references.values()):
        fault = replace(fault, message=f"{fault.message}; removals wait until it resolves ({len(waiting)} pending)")
    return fault_outcome(fault, state)
