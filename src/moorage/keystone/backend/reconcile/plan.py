"""The steps that change a backend's objects in Keystone, and those for its domain and roles."""

from collections.abc import Mapping
from dataclasses import dataclass

from moorage.openstack.identity.access import Grant


class Plan:
    """One write, or a batch of them."""

    __slots__ = ()


@dataclass(frozen=True, slots=True)
class CreateDomain(Plan):
    """Create the domain with an ID that proves ownership."""

    name: str
    id: str
    description: str | None


@dataclass(frozen=True, slots=True)
class UpdateDomain(Plan):
    """Repair the drifted attributes in `changes`."""

    id: str
    changes: Mapping[str, str | bool]


@dataclass(frozen=True, slots=True)
class TagDomain(Plan):
    """Replace the domain's tags, to set or remove the marker."""

    id: str
    tags: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class DisableDomain(Plan):
    """Precedes deletion, because Keystone refuses to delete an enabled domain."""

    id: str


@dataclass(frozen=True, slots=True)
class DeleteDomain(Plan):
    id: str


@dataclass(frozen=True, slots=True)
class RequestTrial(Plan):
    """Write the Secret that asks the Keystone's controller to test an LDAP edit in a Job."""


DomainPlan = CreateDomain | UpdateDomain | TagDomain | DisableDomain | DeleteDomain


@dataclass(frozen=True, slots=True)
class GrantRoles(Plan):
    grants: tuple[Grant, ...]


@dataclass(frozen=True, slots=True)
class RevokeRoles(Plan):
    """Revoke grants, each paired with a description for the event."""

    grants: tuple[tuple[Grant, str], ...]


RolePlan = GrantRoles | RevokeRoles


@dataclass(frozen=True, slots=True)
class Failure:
    """A failed plan. `refused` means that the request is invalid, so a retry cannot succeed."""

    plan: Plan
    message: str
    refused: bool = False
