"""Describe a write of a KeystoneProject's controller, and what it may do to users."""

from dataclasses import replace
from typing import Any

from moorage.keystone.backend.settings.compare.effects import of_access
from moorage.keystone.project.state import Plan, ProjectState, SetQuota, SetTypeAccess
from moorage.keystone.types.project import KIND

from .changes import Change
from .overlay import Write


def describe_step(state: ProjectState, step: Plan, write: Write) -> Change:
    name = state.found.name if state.found else state.resource.project_name
    title = f"project {name} in domain {state.resource.spec.domain_name}"
    fields: dict[str, tuple[Any, Any]] = {}
    widens = cuts = False

    if isinstance(step, SetQuota):
        region = f" in region {step.quota.endpoint.region}" if step.quota.endpoint.region else ""
        title = f"{step.quota.service} quota of {title}{region}"
        fields = {key: (step.quota.limits[key], limit) for key, limit in step.limits.items()}
        write = replace(write, kind="quota")
    elif isinstance(step, SetTypeAccess):
        title = f"access to volume type {step.access.name} of {title}"
        cuts = step.access.has_access
        widens = not cuts
        write = replace(write, kind="volume_type_access", before={} if cuts else None, after=None if cuts else {})
    elif write.after is not None:
        before = write.before or {}
        fields = {key: (before.get(key), value) for key, value in write.after.items() if before.get(key) != value}
        fields.pop("id", None)
        if before and "enabled" in fields:
            widens = write.after["enabled"]
            cuts = not widens

    effects = of_access(widens=widens, cuts=cuts)
    return Change(
        state.resource.key, write, title, fields, effects, held=False, temporary=False, resource_kind=KIND.kind
    )
