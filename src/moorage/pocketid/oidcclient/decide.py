"""Choose the next plan for a client.

Registration comes first. The other parts fail independently, so that a SCIM outage never delays a secret.
"""

from collections.abc import Mapping, Sequence
from datetime import datetime
from typing import Final

from moorage.core.outcome import Done, Failed, Outcome, Stalled, Waiting
from moorage.runtime.spec import Finalized

from .credentials.decide import SECRET_RULES
from .credentials.rotation_schedule import Deferred, NotDue
from .credentials.steps import next_retirement
from .decide_deletion import DELETION_RULES
from .decide_withdrawn import WITHDRAWN_PARTS
from .features.decide import ACCESS_RULES, LOGO_RULES, SCIM_RULES
from .plans import NEEDS_FRESH_CLIENT, FetchClient, FindAtInstance, LeaveInstance, Part, Plan
from .registration.decide import CLIENT_RULES, metadata_is_refreshed, read_back
from .registration.decide_config import CONFIG_RULES, GROUP_RULES
from .registration.moves import clean_up_other_instances, orphaned
from .rule import Decision, Rule, cached_result, stop_on_failure
from .state import ClientState, Found

MIN_REQUEUE: Final = 1.0
"""Seconds; allows for clock skew."""
REFRESH_RULES: Final[tuple[Rule, ...]] = (metadata_is_refreshed, stop_on_failure(Part.REFRESH))
LOOKUP_RULES: Final[tuple[Rule, ...]] = (stop_on_failure(Part.LOOKUP),)
PARTS: Final[Mapping[Part, tuple[Rule, ...]]] = {
    Part.REFRESH: REFRESH_RULES,
    Part.GROUPS: GROUP_RULES,
    Part.CONFIG: CONFIG_RULES,
    Part.LOGOS: LOGO_RULES,
    Part.SCIM: SCIM_RULES,
    Part.ACCESS: ACCESS_RULES,
    Part.SECRET: SECRET_RULES,
    Part.LOOKUP: LOOKUP_RULES,
}
"""In order of execution and reporting."""
REQUIRED_FOR_MOVE: Final = (GROUP_RULES, CONFIG_RULES, SECRET_RULES, LOOKUP_RULES)
"""Parts that must succeed before the client is deleted from its previous instance."""


def decide(state: ClientState) -> Plan | Outcome | Finalized:
    if state.terminating:
        deletion = cached_result(DELETION_RULES, state) or Finalized(state.events)
        return Finalized((*deletion.events, *orphaned(state))) if isinstance(deletion, Finalized) else deletion

    if state.binding.withdrawn and (removal := _next_plan(WITHDRAWN_PARTS, state)) is not None:
        return removal

    result = cached_result(CLIENT_RULES, state)
    if result is not None:
        return result

    parts = list(PARTS.values())
    current = _current_part(state)
    if (plan := _next_plan(parts[current:], state)) is not None:
        return plan
    if Part.LOOKUP not in state.failures and (lookup := read_back(state)) is not None:
        return lookup
    if (plan := _next_plan(parts[:current], state)) is not None:
        return plan

    results = [cached_result(rules, state) for rules in parts]
    move_is_blocked = any(cached_result(rules, state) for rules in REQUIRED_FOR_MOVE)
    cleanup = None if move_is_blocked else clean_up_other_instances(state)
    return cleanup if isinstance(cleanup, LeaveInstance | FindAtInstance) else _combined_outcome(results, state)


def _current_part(state: ClientState) -> int:
    """The index of the part in progress, at which the decision resumes.

    Earlier parts are checked again after the readback.
    """
    if not state.done or (part := state.done[-1].part) in (Part.IDENTITY, Part.LOOKUP):
        return 0
    return list(PARTS).index(Part.SECRET if part is Part.DECLARED else part)


def _next_plan(parts: Sequence[Sequence[Rule]], state: ClientState) -> Plan | Outcome | None:
    for rules in parts:
        result = cached_result(rules, state)
        if result is not None and not isinstance(result, Outcome | Finalized):
            return _fetch_before_write(result, state)
    return None


def _fetch_before_write(plan: Plan, state: ClientState) -> Plan | Outcome:
    if not isinstance(plan, NEEDS_FRESH_CLIENT) or (isinstance(state.lookup, Found) and state.lookup.fresh):
        return plan
    failed = cached_result(LOOKUP_RULES, state)
    return failed if isinstance(failed, Outcome) else FetchClient()


def first_fault(state: ClientState) -> Decision:
    """Return the first unsatisfied rule's result, for the Ready condition."""
    results = (cached_result(rules, state) for rules in (CLIENT_RULES, *PARTS.values()))
    return next((result for result in results if result is not None), None)


def _combined_outcome(results: list[Decision], state: ClientState) -> Outcome:
    """Combine the outcomes of the parts into one.

    A failure is preferred, because it uses the queue's backoff. Otherwise the result is the first outcome, with the
    shortest of the waits.
    """
    found = [item for item in results if isinstance(item, Done | Waiting | Stalled | Failed)]
    if not found:
        return Done(after=_requeue_after(state))
    failed = next((item for item in found if isinstance(item, Failed)), None)
    if failed is not None:
        return failed
    first = found[0]
    times = [item.after for item in found if isinstance(item, Waiting) and item.after is not None]
    if not isinstance(first, Waiting):
        return first
    return Waiting(first.reason, first.message, after=min([*times, _requeue_after(state)]))


def _requeue_after(state: ClientState) -> float:
    """Return seconds until the next resync, retirement or rotation.

    The resync counts from the shared list's fetch time, or drift could go unnoticed for two intervals.
    """
    secrets = state.secrets
    resync = state.settings.resync - int(state.list_age)
    if secrets is None:
        return resync
    times: list[float] = []
    if (retires := next_retirement(secrets)) is not None:
        times.append((retires - secrets.server_now).total_seconds())
    match secrets.rotation:
        case NotDue(datetime() as at) | Deferred(_, datetime() as at, _):
            times.append((at - state.now).total_seconds())
    return max(MIN_REQUEUE, min([resync, *times]))
