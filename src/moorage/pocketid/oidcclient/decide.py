"""The policy of a client, read from top to bottom: each rule answers with a plan, an outcome, or None for "go on".

Enters: a snapshot. Leaves: the next plan, or what the pass came to. Pure. First the client itself; then its parts, each by itself, so that a
SCIM service that is down never delays a secret; the first part that failed is told. Source: spec/pocketid.md 3.2; design.md.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from datetime import datetime
from typing import Final

from moorage.core.outcome import Done, Failed, Outcome, Stalled, Waiting
from moorage.runtime.spec import Finalized

from .credentials.decide import SECRET_RULES
from .credentials.rotation import Deferred, NotDue
from .credentials.steps import next_retirement
from .decide_deletion import DELETION_RULES
from .features.decide import ACCESS_RULES, LOGO_RULES, SCIM_RULES
from .plans import NEEDS_LOOK, LeaveInstance, Look, LookThere, Part, Plan
from .registration.decide import CLIENT_RULES, metadata_is_refreshed, read_back
from .registration.decide_config import CONFIG_RULES, GROUP_RULES
from .registration.moves import orphaned, other_instances_are_left
from .rule import Answer, Rule, first_answer, worked
from .state import ClientState, Found

SOONEST: Final = 1.0
"""Fewest seconds until a planned look: clocks differ a little."""
REFRESH_RULES: Final[tuple[Rule, ...]] = (metadata_is_refreshed, worked(Part.REFRESH))
LOOK_RULES: Final[tuple[Rule, ...]] = (worked(Part.LOOK),)
PARTS: Final[tuple[tuple[Rule, ...], ...]] = (
    REFRESH_RULES, GROUP_RULES, CONFIG_RULES, LOGO_RULES, SCIM_RULES, ACCESS_RULES, SECRET_RULES, LOOK_RULES,
)  # fmt: skip
"""The parts of a client in the order in which they are done and told."""
PROMISED: Final = (GROUP_RULES, CONFIG_RULES, SECRET_RULES, LOOK_RULES)
"""What must be right before the client goes at a former instance: who may log in, how, and the stored secret; not what hangs on it."""
_PLACES: Final = {
    Part.GROUPS: 1, Part.CONFIG: 2, Part.LOGOS: 3, Part.SCIM: 4, Part.ACCESS: 5, Part.SECRET: 6, Part.DECLARED: 6,
}  # fmt: skip
"""Where among them the rules about a part stand."""


def decide(state: ClientState) -> Plan | Outcome | Finalized:
    """The next plan, or what the pass came to."""
    if state.terminating:
        gone = first_answer(DELETION_RULES, state) or Finalized(state.happened)
        return Finalized((*gone.events, *orphaned(state))) if isinstance(gone, Finalized) else gone
    answer = first_answer(CLIENT_RULES, state)
    if answer is not None:
        return answer
    begun = _begun(state)
    if (plan := _next_plan(PARTS[begun:], state)) is not None:
        return plan
    if Part.LOOK not in state.failures and (look := read_back(state)) is not None:
        return look
    if (plan := _next_plan(PARTS[:begun], state)) is not None:
        return plan
    answers = [first_answer(rules, state) for rules in PARTS]
    promised = any(first_answer(rules, state) for rules in PROMISED)
    left = None if promised else other_instances_are_left(state)
    return left if isinstance(left, LeaveInstance | LookThere) else _summed(answers, state)


def _begun(state: ClientState) -> int:
    """Where to go on: a part that was begun is brought to its end before those in front of it are asked again, which is after the readback."""
    return _PLACES.get(state.done[-1].part, 0) if state.done else 0


def _next_plan(parts: Sequence[Sequence[Rule]], state: ClientState) -> Plan | Outcome | None:
    """The first plan of these parts, or the look that it needs."""
    for rules in parts:
        answer = first_answer(rules, state)
        if answer is not None and not isinstance(answer, Outcome | Finalized):
            return _with_fresh_eyes(answer, state)
    return None


def _with_fresh_eyes(plan: Plan, state: ClientState) -> Plan | Outcome:
    """A write of the client is made from the client as it is now: it is read first, unless this pass did."""
    if not isinstance(plan, NEEDS_LOOK) or (isinstance(state.look, Found) and state.look.fresh):
        return plan
    failed = first_answer(LOOK_RULES, state)
    return failed if isinstance(failed, Outcome) else Look()


def first_fault(state: ClientState) -> Answer:
    """The first part that is not as declared, for the condition."""
    answer = first_answer(CLIENT_RULES, state)
    return answer if answer is not None else next(_faults(state), None)


def _faults(state: ClientState) -> Iterator[Answer]:
    return (answer for rules in PARTS if (answer := first_answer(rules, state)) is not None)


def _summed(answers: list[Answer], state: ClientState) -> Outcome:
    """One outcome for all parts: a failure first, since the queue backs off by itself, else the first, at the soonest time."""
    found = [item for item in answers if isinstance(item, Done | Waiting | Stalled | Failed)]
    if not found:
        return Done(after=_next_look(state))
    failed = next((item for item in found if isinstance(item, Failed)), None)
    if failed is not None:
        return failed
    first = found[0]
    times = [item.after for item in found if isinstance(item, Waiting) and item.after is not None]
    if not isinstance(first, Waiting):
        return first
    return Waiting(first.reason, first.message, after=min([*times, _next_look(state)]))


def _next_look(state: ClientState) -> float:
    """Seconds: the resync, or sooner when a secret retires or a rotation comes.

    The resync counts from the shared list, not from this pass: else a change at the server could wait for two.
    """
    secrets, resync = state.secrets, state.settings.resync - int(state.list_age)
    if secrets is None:
        return resync
    times: list[float] = []
    if (retires := next_retirement(secrets)) is not None:
        times.append((retires - secrets.server_now).total_seconds())
    match secrets.rotation:
        case NotDue(datetime() as at) | Deferred(_, datetime() as at, _):
            times.append((at - state.now).total_seconds())
    return max(SOONEST, min([resync, *times]))
