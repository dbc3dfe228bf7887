"""Convert between the path of a group's role assignment and its entry in Keystone's list, and name it."""

from __future__ import annotations

import re
from collections.abc import Callable
from typing import Final

from moorage.core.meta import JsonObject

INHERITED: Final = "OS-INHERIT:inherited_to"
_PATH: Final = re.compile(
    r"(/OS-INHERIT)?/(system|(?P<kind>domain|project)s/(?P<id>[^/]+))"
    r"/groups/(?P<group>[^/]+)/roles/(?P<role>[^/]+)(?P<inherited>/inherited_to_projects)?"
)


def assignment_at(path: str) -> JsonObject | None:
    match = _PATH.fullmatch(path)
    if match is None:
        return None

    scope: JsonObject = {match["kind"]: {"id": match["id"]}} if match["kind"] else {"system": {"all": True}}
    if match["inherited"]:
        scope[INHERITED] = "projects"
    return {"group": {"id": match["group"]}, "role": {"id": match["role"]}, "scope": scope}


def target_of(item: JsonObject) -> tuple[str, str]:
    scope = item["scope"]
    return next(((kind, scope[kind]["id"]) for kind in ("project", "domain") if kind in scope), ("system", "all"))


def identity_of(item: JsonObject) -> tuple[object, ...]:
    return item.get("group", {}).get("id"), item["role"]["id"], target_of(item), INHERITED in item["scope"]


def title_of(item: JsonObject, by_id: Callable[[str, str], JsonObject]) -> str:
    def named(kind: str, id: str) -> str:
        obj = by_id(kind, id)
        domain = obj.get("domain_id") if kind in ("project", "role") else None
        return f"{kind} {obj['name']}" + (f" in {named('domain', domain)}" if domain else "")

    kind, id = target_of(item)
    target = "the system" if kind == "system" else named(kind, id)
    if INHERITED in item["scope"]:
        target = f"every project below {target} (inherited)"
    return f"{named('role', item['role']['id'])} of {named('group', item['group']['id'])} on {target}"
