"""Show the changes of limits and volume types to a login that cannot read them, by comparing two statuses."""

from collections.abc import Iterator

from moorage.core.meta import JsonObject, key_of
from moorage.keystone.backend_settings.compare.effects import of_access
from moorage.keystone.types.project import KIND, Allowance, Quotas

from .changes import Change
from .overlay import Write


def allowance_changes(before: JsonObject, after: JsonObject) -> Iterator[Change]:
    """Compare a project as it was last applied with the result of a simulation."""
    project = KIND.parse(after)
    old, new = (KIND.parse(obj).applied.allowance or Allowance() for obj in (before, after))
    title = f"project {project.project_name} in domain {project.spec.domain_name}"

    def change(kind: str, what: str, had: bool, has: bool, fields: JsonObject) -> Change:
        write = Write("", "", kind, {} if had else None, {} if has else None)
        effects = of_access(widens=not had, cuts=not has)
        return Change(key_of(after), write, f"{what} of {title}", fields, effects, False, False, KIND.kind)

    earlier = (old.quotas or Quotas()).by_service
    for service, limits in (new.quotas or Quotas()).by_service.items():
        pairs = {key: (earlier[service].get(key), limits.get(key)) for key in sorted(earlier[service] | limits)}
        if fields := {key: pair for key, pair in pairs.items() if pair[0] != pair[1]}:
            yield change("quota", f"{service} quota", True, True, fields)

    had, has = set(old.volume_types or ()), set(new.volume_types or ())
    for name in sorted(had ^ has):
        yield change("volume_type_access", f"access to volume type {name}", name in had, name in has, {})
