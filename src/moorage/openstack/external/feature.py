"""Describe a feature by the objects that it needs, and decide its next step."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Final, NamedTuple

from moorage.core.conditions import find, from_wire
from moorage.core.meta import JsonObject, ResourceType, controlled_by, is_terminating, status_of
from moorage.core.outcome import Waiting
from moorage.runtime.children import Ensure, Remove
from moorage.runtime.ownership import foreign_object, is_predecessors
from moorage.runtime.pipeline import NOT_APPLICABLE, Satisfied

NOT_INSTALLED: Final = "CRDNotInstalled"
POLL: Final = 15.0

Problem = Callable[[JsonObject], str]
"""Returns why an object is not ready, or ""."""


def unmet(type_: str = "Ready") -> Problem:
    """Require a condition to be True."""

    def problem(obj: JsonObject) -> str:
        condition = find(from_wire(status_of(obj).get("conditions")), type_)
        if condition is None:
            return "has no status yet; check that its operator is running"
        return "" if condition.is_true else f"is not ready: {condition.message or condition.reason}"

    return problem


@dataclass(frozen=True, slots=True)
class Need:
    """An object that must be ready. With a `manifest` it is a child, and otherwise the user provides it.

    `update` gives the writes for a child that exists, where applying the manifest is not enough.
    """

    resource: ResourceType
    name: str
    reason: str
    manifest: JsonObject | None = field(default=None, repr=False)
    problem: Problem = unmet()  # noqa: RUF009  a function
    update: Callable[[Ensure, JsonObject], tuple[Ensure | Remove, ...]] | None = None


@dataclass(frozen=True, slots=True)
class Feature:
    """What one spec field needs, in order.

    Args:
        ready: the result once every need is met.
        unwanted: children to delete if they exist.
        not_installed: the reason if an API is missing.
        listed: a kind and a label selector. Matching children that are not needed are deleted.
        observed: further objects to read, from which the feature's final form is derived.
    """

    condition: str
    path: str
    needs: tuple[Need, ...] = ()
    ready: Satisfied | Waiting = NOT_APPLICABLE
    unwanted: tuple[tuple[ResourceType, str], ...] = ()
    not_installed: str = NOT_INSTALLED
    listed: tuple[ResourceType, str] | None = None
    observed: tuple[tuple[ResourceType, str], ...] = ()


class Observed(NamedTuple):
    """The live objects by (kind, name), and why each unusable API cannot be used."""

    live: Mapping[tuple[str, str], JsonObject]
    unavailable: Mapping[ResourceType, str]


def next_step(
    feature: Feature, observed: Observed, owner_uid: str, *, applied: bool
) -> Satisfied | Waiting | tuple[Ensure | Remove, ...]:
    """Return the writes of a feature, unless this reconcile has `applied` them, and otherwise its state."""
    for need in feature.needs:
        if why := observed.unavailable.get(need.resource):
            return Waiting(feature.not_installed, f"{feature.path}: {why}", after=POLL)
    if waiting := _first_problem(feature, observed, children=False):
        return waiting
    if waiting := _predecessor(feature, observed):
        return waiting

    writes = [write for need in feature.needs for write in _writes(need, observed, owner_uid)]
    for resource, name in (*feature.unwanted, *_surplus(feature, observed)):
        live = observed.live.get((resource.kind, name))
        if live is not None and controlled_by(live, owner_uid) and not is_terminating(live):
            writes.append(Remove(resource, live))
    if writes and not applied:
        return tuple(writes)
    return _first_problem(feature, observed, children=True) or feature.ready


def problem_of(feature: Feature, observed: Observed) -> Waiting | None:
    """Return why a feature is not ready, if it is not."""
    result = next_step(feature, observed, "", applied=True)
    return result if isinstance(result, Waiting) else None


def _writes(need: Need, observed: Observed, owner_uid: str) -> tuple[Ensure | Remove, ...]:
    if need.manifest is None:
        return ()
    ensure = Ensure(need.resource, need.manifest)
    live = observed.live.get((need.resource.kind, need.name))
    if need.update is None or live is None or not controlled_by(live, owner_uid):
        return (ensure,)
    return need.update(ensure, live)


def _predecessor(feature: Feature, observed: Observed) -> Waiting | None:
    """Wait for the garbage collector, if the service was deleted and created again at once."""
    for need in feature.needs:
        live = observed.live.get((need.resource.kind, need.name))
        if live is not None and need.manifest is not None and is_predecessors(live, need.manifest):
            error = foreign_object(need.resource, live, need.manifest)
            return Waiting(need.reason, f"{feature.path}: {error}", after=POLL)
    return None


def _surplus(feature: Feature, observed: Observed) -> list[tuple[ResourceType, str]]:
    if feature.listed is None:
        return []
    resource = feature.listed[0]
    needed = {need.name for need in feature.needs}
    return [(resource, name) for kind, name in observed.live if kind == resource.kind and name not in needed]


def _first_problem(feature: Feature, observed: Observed, *, children: bool) -> Waiting | None:
    for need in feature.needs:
        if (need.manifest is not None) == children:
            live = observed.live.get((need.resource.kind, need.name))
            if problem := ("does not exist" if live is None else need.problem(live)):
                return Waiting(need.reason, f'{feature.path}: {need.resource.kind} "{need.name}" {problem}', after=POLL)
    return None
