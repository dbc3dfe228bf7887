"""A user's account and access. Only chosen fields are copied from responses, because some contain secrets."""

from dataclasses import dataclass, field
from enum import StrEnum
from typing import Final, NamedTuple

from moorage.core.meta import JsonObject
from moorage.core.printable import printable
from moorage.openstack.audit.findings import Gap

DEFAULT_DOMAIN_ID: Final = "default"


class Source(StrEnum):
    LOCAL = "local"
    FEDERATED = "federated"
    DIRECTORY = "directory"
    MISSING = "missing"
    """Keystone no longer finds the user, typically because the directory's entry was deleted."""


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
class Account:
    id: str
    source: Source
    name: str = ""
    domain_id: str = ""
    enabled: bool = False
    mfa_rules: tuple[tuple[str, ...], ...] = ()
    """The multi-factor rules in effect. A login must use every method of one of them."""
    email: str = ""
    is_cached: bool = False
    """Whether a missing user is still in Keystone's cache, which keeps their credentials and tokens working."""

    def is_named(self, name: str) -> bool:
        return self.name.casefold() == name.casefold()

    @property
    def is_known(self) -> bool:
        """Whether more than an ID shows that this user exists, or once did."""
        return self.source is not Source.MISSING or bool(self.name)

    @property
    def label(self) -> str:
        return printable(f"user {self.name} ({self.id})" if self.name else f"user {self.id}")

    @property
    def requires_password(self) -> bool:
        return bool(self.mfa_rules) and all("password" in rule for rule in self.mfa_rules)

    @property
    def can_log_in(self) -> bool:
        """Whether Keystone still lets the user log in.

        Keystone's federated login ignores `enabled`, but its password login does not.
        """
        return self.enabled or (self.source is Source.FEDERATED and not self.requires_password)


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
