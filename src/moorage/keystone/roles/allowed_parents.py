"""Decide below which projects a KeystoneProject may be created, and so whose inherited roles it gets."""

import json

from moorage.core.meta import JsonObject, value_at
from moorage.keystone.types.project import Spec


def why_parent_is_refused(spec: Spec, keystone: JsonObject | None) -> str:
    """Names must match exactly, because a case-sensitive database may have a project for each spelling."""
    entry = {"name": spec.parent, "domainName": spec.domain_name}
    allowed = value_at(keystone, "spec", "projects", "allowedParents")
    if isinstance(allowed, list) and entry in allowed:
        return ""

    return (
        f"project {spec.parent!r} is not open to new children. To allow them, the cloud's owner adds"
        f" {json.dumps(entry, ensure_ascii=False)} to spec.projects.allowedParents of {spec.keystone_ref.label}"
    )
