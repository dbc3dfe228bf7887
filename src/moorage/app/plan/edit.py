"""Narrow a plan to what one edit introduces, so that no team's fault or drift stops another team's merge."""

from collections.abc import Iterator, Sequence
from dataclasses import replace

from moorage.app.review.declared import declared_roles
from moorage.core.digest import json_digest
from moorage.core.meta import JsonObject
from moorage.keystone.roles.expiry import end_of
from moorage.runtime.manifests.files import Manifest

from .changes import Change
from .report import Obstacle, PlanReport
from .resources import MANAGED_KINDS, Name


def of_edit(report: PlanReport, before: PlanReport, new: Sequence[Manifest], old: Sequence[Manifest]) -> PlanReport:
    """`before` is the plan of the `old` manifests, on the same cloud and state."""
    old_by_name, new_by_name = ({(item.kind, item.key): item for item in items} for items in (old, new))
    narrowed = set(_narrowed(old_by_name, new_by_name))
    known = {(item.resource_kind, item.backend, item.reason) for item in before.obstacles}

    def is_tolerated(item: Obstacle) -> bool:
        name = (item.resource_kind, item.backend)
        is_unedited = (
            name in old_by_name and name in new_by_name and old_by_name[name].object == new_by_name[name].object
        )
        return item in before.obstacles or name in narrowed or (is_unedited and (*name, item.reason) in known)

    pending = set(map(_identity, before.changes))
    return replace(
        report,
        changes=[change for change in report.changes if _identity(change) not in pending],
        earlier_changes=[change for change in report.changes if _identity(change) in pending and not change.temporary],
        obstacles=[item for item in report.obstacles if not is_tolerated(item)],
        tolerated=[item for item in report.obstacles if is_tolerated(item)],
        warnings=[warning for warning in report.warnings if warning not in before.warnings],
        end_dates=[item for item in report.end_dates if item not in before.end_dates],
        gaps=[gap._replace(id="earlier") if gap in before.gaps else gap for gap in report.gaps],
    )


def _identity(change: Change) -> str:
    """The request of a test has a random name, so this uses only what a plan shows."""
    shown = "" if change.temporary else [change.request, change.title, change.fields]
    return json_digest([change.backend, change.action, change.held, shown])


def _narrowed(old: dict[Name, Manifest], new: dict[Name, Manifest]) -> Iterator[Name]:
    """Yield the resources that the edit removes, or from which it only takes access away."""
    for name, earlier in old.items():
        item = new.get(name)
        if name[0] in MANAGED_KINDS and (
            item is None or (item.object != earlier.object and _only_removes(earlier, item))
        ):
            yield name


def _only_removes(old: Manifest, new: Manifest) -> bool:
    before, after = _ends(old), _ends(new)
    gains_nothing = all(role in before and end <= before[role] for role, end in after.items())

    suspension = {"enabled": False} if new.object["spec"].get("enabled") is False else {}
    return gains_nothing and _without_members(old.object["spec"] | suspension) == _without_members(new.object["spec"])


def _ends(manifest: Manifest) -> dict[object, str]:
    """Map each declared role to its end. A permanent one gets a text that sorts after every time."""
    return {
        (role.kind, role.backend, role.holder_domain, role.assignment): end_of(role.assignment.expires_at) or "never"
        for role in declared_roles([manifest])
    }


def _without_members(spec: JsonObject) -> JsonObject:
    return {name: value for name, value in spec.items() if name not in ("groups", "users")}
