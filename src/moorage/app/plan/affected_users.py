"""Count the users whose access a plan changes."""

from collections.abc import Sequence
from contextlib import suppress
from typing import NamedTuple

from moorage.core.meta import JsonObject
from moorage.openstack.identity.directory import is_mapped_id
from moorage.openstack.identity.errors import IdentityError
from moorage.openstack.identity.requests import quoted

from .assignments import assignment_at
from .changes import Change
from .overlay import Overlay
from .transport import Reader


class AffectedUsers(NamedTuple):
    """`counted` is the number of distinct users who are known. `uncounted` describes the others."""

    counted: int
    uncounted: tuple[str, ...]

    def __str__(self) -> str:
        if not self.uncounted:
            return str(self.counted)
        return f"at least {self.counted}" if self.counted else "unknown"

    def to_wire(self) -> JsonObject:
        return {"counted": self.counted, "uncounted": list(self.uncounted)}


def affected_users(changes: Sequence[Change], cloud: Overlay, reader: Reader) -> AffectedUsers:
    users: set[str] = set()
    groups: set[str] = set()
    uncounted = []

    for change in changes:
        holders = _holders(change, cloud, reader) if change.effects else []
        if holders is None:
            uncounted.append(f"the users affected by {change.title}")

        users.update(item["user"]["id"] for item in holders or () if "user" in item)
        groups.update(item["group"]["id"] for item in holders or () if "group" in item)

    has_failed = False
    for group in sorted(groups):
        members = f"the members of group {cloud.names.get(group, group)}"
        if group in cloud.new_ids or not is_mapped_id(group):
            uncounted.append(f"{members}, which is new or gets its members at login")
            continue

        # After one failure, no further list is read, because each may be a refused bind that locks the account.
        page = None if has_failed else _read(reader, f"/groups/{quoted(group)}/users", {})
        has_failed = page is None
        if page is None or page.get("truncated"):
            uncounted.append(f"{members}, which Keystone did not list in full")
        users.update(item["id"] for item in (page or {}).get("users", ()))

    return AffectedUsers(len(users), tuple(dict.fromkeys(uncounted)))


def _holders(change: Change, cloud: Overlay, reader: Reader) -> list[JsonObject] | None:
    """Return entries that each name an affected user or group, or None if they are unknown."""
    write = change.write
    if assignment := assignment_at(write.path):
        return [assignment]
    if write.kind == "user" and write.before:
        return [{"user": write.before}]
    if write.kind != "project" or not write.before or write.before["id"] in cloud.new_ids:
        return None

    # Inherited roles are not on the project itself, so only the effective list has their users.
    query = {"scope.project.id": write.before["id"]}
    direct = _read(reader, "/role_assignments", query)
    effective = _read(reader, "/role_assignments", query | {"effective": "true"}) if direct else None
    if direct is None or effective is None or direct.get("truncated") or effective.get("truncated"):
        return None
    return [*direct["role_assignments"], *effective["role_assignments"]]


def _read(reader: Reader, path: str, query: dict[str, str]) -> JsonObject | None:
    with suppress(IdentityError):
        return reader.read(path, query)
    return None
