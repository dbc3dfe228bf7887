"""A user's access. Only chosen fields are copied from responses, because some contain secrets."""

from dataclasses import dataclass, field
from enum import StrEnum
from typing import Final, NamedTuple

from moorage.core.meta import JsonObject
from moorage.keystone.access.accounts import Account
from moorage.openstack.audit.findings import Gap

DEFAULT_DOMAIN_ID: Final = "default"


class Kind(StrEnum):
    ROLE = "role"
    GROUP_ROLE = "group-role"
    APPLICATION_CREDENTIAL = "application-credential"
    EC2_CREDENTIAL = "ec2-credential"
    TRUST_EC2_CREDENTIAL = "trust-ec2-credential"
    """Created by the user while impersonating a trustor, who therefore owns it."""
    STORED_CREDENTIAL = "stored-credential"
    """Any other entry of `/credentials`, such as a TOTP secret."""
    OAUTH1 = "oauth1-token"
    TRUST = "trust"
    RECEIVED_TRUST = "received-trust"
    GRANT = "grant"
    RECEIVED_GRANT = "received-grant"


@dataclass(frozen=True, slots=True)
class Access:
    """A role assignment, credential, trust or grant."""

    kind: Kind
    id: str
    description: str = field(compare=False)
    details: JsonObject = field(compare=False)
    expires_at: str | None = field(default=None, compare=False)
    path: str = ""
    """Its path in the Identity API."""
    undo: str = ""
    """The arguments of the `openstack` command that creates it again, if an administrator can."""


class Dependent(NamedTuple):
    """A Heat stack or a workload that acts with the user's roles."""

    kind: str
    id: str
    name: str
    project_id: str
    is_certain: bool = True


@dataclass(frozen=True, slots=True)
class Inventory:
    account: Account
    access: list[Access]
    gaps: list[Gap]
