"""Run ordered groups of rules, each of which reports to a condition.

A rule returns Satisfied, a plan or an outcome. Rules within a group are independent, and each group waits for the
earlier ones. `decide` and `report` evaluate the same rules, so the conditions always match the decision.
"""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from typing import Final

from moorage.core.conditions import Condition, aggregate, false, true
from moorage.core.outcome import Done, Failed, Outcome, Stalled, Waiting

from .clusters.placement import UNAVAILABLE


@dataclass(frozen=True, slots=True)
class Satisfied:
    """A rule's result when its condition is True."""

    reason: str
    message: str = ""


NOT_APPLICABLE: Final = Satisfied("")
"""Leaves the condition to its other rules. If all of them return this, the condition is left out."""


@dataclass(frozen=True)
class Rule[StateIn, PlanOut]:
    """A check and the condition that reports it. Later groups wait for a `blocking` rule."""

    condition: str
    check: Callable[[StateIn], Satisfied | PlanOut | Outcome]
    blocking: bool = True


type Groups[State, Plan] = Sequence[Sequence[Rule[State, Plan]]]


def next_decision[State, Plan](
    groups: Groups[State, Plan], state: State, recheck: Callable[[State], float]
) -> Plan | Outcome:
    """Return the first plan, or else the most urgent outcome. `recheck` gives the seconds until the next reconcile."""
    unmet: list[Outcome] = []
    for group in groups:
        blocked = False
        for rule in group:
            result = rule.check(state)
            if isinstance(result, Done | Waiting | Stalled | Failed):
                unmet.append(result)
                blocked = blocked or rule.blocking
            elif not isinstance(result, Satisfied):
                return result
        if blocked:
            return min(unmet, key=_urgency)
    return min([Done(after=recheck(state)), *unmet], key=_urgency)


def rule_results[State, Plan](
    groups: Groups[State, Plan], state: State
) -> Iterator[tuple[Rule[State, Plan], Satisfied | Plan | Outcome | None]]:
    """Yield each rule with its result, or with None if an earlier group blocks it."""
    reached = True
    for group in groups:
        found = [(rule, rule.check(state) if reached else None) for rule in group]
        yield from found
        reached = reached and all(isinstance(result, Satisfied) or not rule.blocking for rule, result in found)


def rule_conditions[State, Plan](
    groups: Groups[State, Plan], state: State, stored: Callable[[str], Condition | None]
) -> dict[str, Condition]:
    """Derive the conditions by type. One whose rules were not reached keeps its `stored` value, if it has one."""
    results: dict[str, list[object]] = {}
    for rule, result in rule_results(groups, state):
        results.setdefault(rule.condition, []).append(result)
    found = {type_: _condition(type_, items, stored(type_)) for type_, items in results.items()}
    return {type_: condition for type_, condition in found.items() if condition is not None}


def ready_condition(found: Sequence[Condition], required: Sequence[str], optional: Sequence[str] = ()) -> Condition:
    """Derive Ready. It names a failure before a condition that the failure keeps from being evaluated."""
    present = {item.type for item in found}
    known = [type_ for type_ in (*required, *optional) if type_ in present]
    return aggregate(found, [*known, *(type_ for type_ in required if type_ not in present)])


def _condition(type_: str, results: Sequence[object], stored: Condition | None) -> Condition | None:
    """Report the first unsatisfied rule, or the last rule if all are satisfied."""
    if stored is not None and stored.reason == UNAVAILABLE:
        stored = None  # rules run only while the target cluster is available
    satisfied: Condition | None = None
    for result in results:
        if isinstance(result, Waiting | Stalled | Failed):
            return false(type_, result.reason, result.message)
        if not isinstance(result, Satisfied):
            return stored or satisfied
        if result != NOT_APPLICABLE:
            satisfied = true(type_, result.reason, result.message)
    return satisfied


def _urgency(outcome: Outcome) -> float:
    """Return the seconds until a retry, so that failures sort first and stalls last."""
    match outcome:
        case Failed():
            return 0.0
        case Waiting(after=after) | Done(after=after) if after is not None:
            return after
    return float("inf")
