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

Answer: TypeAlias = Plan | Outcome | Finalized | None
"""The next plan, what a part came to, or None for "go on"."""
Rule: TypeAlias = Callable[[ClientState], Answer]


def first_answer(rules: Sequence[Rule], state: ClientState) -> Answer:
    """What the first rule says that says anything. A snapshot is asked once: what is decided is reported."""
    known = state.answers
    key = tuple(rules)
    if key in known:
        return cast(Answer, known[key])
    answer = known[key] = first_result(key, state)
    return answer


def worked(part: Part) -> Rule:
    """The rule that a failed write ends its part for this pass."""

    def last_write_worked(state: ClientState) -> Answer:
        failure = state.failures.get(part) if state.failures else None
        if failure is None:
            return None
        if failure.after is None:
            return Failed(part.reason, failure.message)
        return Waiting(part.reason, failure.message, after=failure.after)

    return last_write_worked


def not_known(reason: str, look: object) -> Failed | Waiting | None:
    """A look that failed is tried again soon; None for any other."""
    if not isinstance(look, Unknown):
        return None
    return Failed(reason, look.message) if look.after is None else Waiting(reason, look.message, after=look.after)


def told(fault: Fault, state: ClientState) -> Failed | Waiting:
    """A declaration that cannot be used now: nothing wakes us for sure, so it is looked at again at the resync."""
    return not_known(fault.reason, fault.look) or Waiting(fault.reason, fault.message, after=state.settings.resync)
