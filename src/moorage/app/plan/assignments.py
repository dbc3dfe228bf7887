"""Parse the path of a role assignment into an entry of Keystone's list, and name such an entry."""

import re
from collections.abc import Callable
from typing import Final

from moorage.core.meta import JsonObject
from moorage.openstack.identity.access import scope_in

_PATH: Final = re.compile(
    r"(/OS-INHERIT)?/(system|(?P<kind>domain|project)s/(?P<id>[^/]+))"
    r"/(?P<actor>group|user)s/(?P<holder>[^/]+)/roles/(?P<role>[^/]+)(?P<inherited>/inherited_to_projects)?"
)
MEMBERSHIP: Final = re.compile(r"/groups/(?P<group>[^/]+)/users/(?P<user>[^/]+)")


def assignment_at(path: str) -> JsonObject | None:
    match = _PATH.fullmatch(path)
    if match is None:
        return None

    scope: JsonObject = {match["kind"]: {"id": match["id"]}} if match["kind"] else {"system": {"all": True}}
    if match["inherited"]:
        scope["OS-INHERIT:inherited_to"] = "projects"
    return {match["actor"]: {"id": match["holder"]}, "role": {"id": match["role"]}, "scope": scope}


def title_of(item: JsonObject, by_id: Callable[[str, str], JsonObject]) -> str:
    def named(kind: str, id: str) -> str:
        obj = by_id(kind, id)
        domain = obj.get("domain_id") if kind in ("project", "role") else None
        return f"{kind} {obj['name']}" + (f" in {named('domain', domain)}" if domain else "")

    scope = scope_in(item["scope"])
    target = "the system" if scope.kind == "system" else named(scope.kind, scope.id)
    if scope.inherited:
        target = f"every project below {target} (inherited)"

    holder = "group" if "group" in item else "user"
    return f"{named('role', item['role']['id'])} of {named(holder, item[holder]['id'])} on {target}"
