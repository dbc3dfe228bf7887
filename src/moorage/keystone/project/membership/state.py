"""What a reconcile knows about the roles on its project, and the plan that changes them."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Final, NamedTuple

from moorage.core.digest import json_digest
from moorage.openstack.identity.access import Grant

from .direct_roles import DirectRoles

NAMED_ROLES: Final = 10
"""Of the roles that fail nothing, a report names this many, so no others are looked up."""


def digest_of(grant: Grant) -> str:
    return json_digest([grant.kind, grant.holder, grant.role, grant.scope.inherited])[:16]


class OtherRole(NamedTuple):
    """A role that no file gives. `spared` is why it is never revoked, and `is_unchecked` that this may yet change."""

    grant: Grant
    description: str
    spared: str = ""
    is_unchecked: bool = False

    def __str__(self) -> str:
        return f"{self.description} ({self.spared})" if self.spared else self.description


@dataclass(frozen=True, slots=True)
class Membership:
    """The roles on a project.

    Args:
        others: None until the backends have applied the file, because their roles would look undeclared.
        known: the digests of the `others` that fail nothing.
        owns_all: whether `roleOwnership: All` is in effect.
        failed: the error of each write that failed in this reconcile.
    """

    direct: DirectRoles
    others: tuple[OtherRole, ...] | None = None
    known: frozenset[str] = frozenset()
    owns_all: bool = False
    failed: Mapping[Grant, str] = field(default_factory=dict)

    @property
    def remaining(self) -> list[OtherRole]:
        return [item for item in self.others or () if item.grant in self.direct.existing]

    @property
    def revocable(self) -> list[OtherRole]:
        return [item for item in self.remaining if not item.spared]

    @property
    def drift(self) -> list[OtherRole]:
        return [item for item in self.remaining if digest_of(item.grant) not in self.known]


class RoleWrite(NamedTuple):
    """`why` is the reason for a revocation, and `holder` is the name of the user or group, if the record has it."""

    grant: Grant
    description: str
    why: str = ""
    holder: str = ""
    has_expired: bool = False


@dataclass(frozen=True, slots=True)
class WriteRoles:
    writes: tuple[RoleWrite, ...]
    revokes: bool
