"""A user's account, and whether they can log in."""

from dataclasses import dataclass
from enum import StrEnum

from moorage.core.meta import JsonObject
from moorage.core.printable import printable
from moorage.openstack.identity.directory import is_local_id


class Source(StrEnum):
    LOCAL = "local"
    FEDERATED = "federated"
    DIRECTORY = "directory"
    MISSING = "missing"
    """Keystone no longer finds the user, typically because the directory's entry was deleted."""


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
    description: str = ""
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


def account_of(user: JsonObject) -> Account:
    return Account(
        user["id"],
        _source(user),
        name=user.get("name") or "",
        domain_id=user.get("domain_id") or "",
        enabled=bool(user.get("enabled", True)),
        mfa_rules=rules_in_effect(user),
        email=str(user.get("email") or ""),
        description=str(user.get("description") or ""),
    )


def _source(user: JsonObject) -> Source:
    if user.get("federated"):
        return Source.FEDERATED
    return Source.LOCAL if is_local_id(user["id"]) else Source.DIRECTORY


def rules_in_effect(user: JsonObject) -> tuple[tuple[str, ...], ...]:
    """Return the multi-factor rules that apply to a user.

    A login must use all methods of one rule, if there is any.
    """
    options = user.get("options") or {}
    if not options.get("multi_factor_auth_enabled", True):
        return ()
    return tuple(map(tuple, options.get("multi_factor_auth_rules") or ()))
