"""Decide which roles a KeystoneProject may give.

A policy can give any role a meaning beyond its project, so a role is allowed only if it is listed: here, or by the
cloud's owner.
"""

import json
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Final

from moorage.core.meta import JsonObject, value_at
from moorage.openstack.identity.administrators import CLOUD_WIDE_ROLES
from moorage.openstack.identity.names import folded

PROJECT_ROLES: Final = (
    "reader", "member", "manager", "_member_", "creator", "heat_stack_owner", "load-balancer_member",
    "load-balancer_observer", "swiftoperator",
)  # fmt: skip
"""The default policies of OpenStack's services confine these roles to the project on which they are held."""

_LADDER: Final = ("admin", "manager", "member", "reader")
"""Keystone's default roles. Each includes the later ones."""


@dataclass(frozen=True, slots=True)
class AllowedRoles:
    """The roles for one Keystone's projects. `listed` is its `spec.projects.allowedRoles`."""

    listed: tuple[str, ...] = ()

    @classmethod
    def of(cls, keystone: JsonObject | None) -> AllowedRoles:
        listed = value_at(keystone, "spec", "projects", "allowedRoles")
        return cls(tuple(listed) if isinstance(listed, list) else ())

    @property
    def names(self) -> tuple[str, ...]:
        return (*PROJECT_ROLES, *self.listed)

    def spellings_of(self, role: str) -> list[str]:
        """Return the allowed names that may stand for this role."""
        return [name for name in self.names if folded(name) == folded(role)]

    def allows(self, role: str) -> bool:
        return bool(self.spellings_of(role)) and not is_cloud_wide(role)

    def allows_among(self, role: str, ids: Mapping[str, str]) -> bool:
        """Check one of Keystone's roles. A case-sensitive database may have another under an allowed spelling."""
        return any(ids.get(name, ids[role]) == ids[role] for name in self.spellings_of(role))

    def is_consented(self, role: str) -> bool:
        """Whether only the owner's list allows the role."""
        return self.allows(role) and not AllowedRoles().allows(role)

    def refusal(self, role: str, keystone_label: str) -> str:
        roles = json.dumps([*self.listed, role], ensure_ascii=False)
        return (
            f"role {role!r} is not known to stay within a project. To allow it, the cloud's owner writes"
            f" `projects: {{allowedRoles: {roles}}}` in the spec of {keystone_label}"
        )


def is_cloud_wide(role: str) -> bool:
    return folded(role) in map(folded, CLOUD_WIDE_ROLES)


def default_roles_above(role: str) -> tuple[str, ...]:
    """Return the default roles that include this one."""
    name = folded(role)
    return _LADDER[: _LADDER.index(name)] if name in _LADDER else ()
