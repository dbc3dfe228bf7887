"""Choose between a grant and a trust for a stack. Every effect goes through an `Issuer`, so this needs no Heat."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from datetime import datetime
from typing import Protocol

from moorage_auth.exceptions import Unavailable
from moorage_auth.reference import is_reference


class Refused(Exception):
    """A credential cannot be created, and a retry would not help."""


@dataclass(frozen=True)
class Lifetime:
    """The limits of a grant that a trust does not have."""

    application_credential_id: str | None = None
    expires_at: datetime | None = None

    def expires_before(self, other: Lifetime) -> bool:
        if self.expires_at is None:
            return False
        return other.expires_at is None or self.expires_at < other.expires_at

    def notices(self) -> Iterator[str]:
        if self.expires_at:
            yield f"The stack's grant expires at {self.expires_at:%Y-%m-%dT%H:%M:%SZ}"
        if self.application_credential_id:
            yield (
                f"The stack's grant depends on application credential {self.application_credential_id}."
                " Before you delete that, update the stack with its replacement or with your own login"
            )


@dataclass(frozen=True)
class Credential:
    trust_id: str
    """A trust's ID or a grant's reference."""
    user_id: str
    project_id: str
    notice: str = field(default="", compare=False)
    """The delegation service's warning about a new grant."""
    lifetime: Lifetime = field(default=Lifetime(), compare=False)
    """Known only for a new grant."""

    @property
    def is_grant(self) -> bool:
        return is_reference(self.trust_id)


class Issuer(Protocol):
    """Acts for the user who creates or updates the stack. All but `discard` raise Unavailable in an outage."""

    def create_grant(self) -> Credential: ...

    def create_trust(self) -> Credential: ...

    def redeem(self, credential: Credential) -> frozenset[str] | None:
        """The role names of a fresh token. They are empty if the credential is paused, and None if it is dead."""

    def lifetime(self, grant: Credential) -> Lifetime: ...

    def discard(self, credential: Credential) -> None:
        """Delete a credential that no stack uses. A failure is only logged."""


@dataclass(frozen=True)
class Request:
    user_id: str
    project_id: str
    roles: frozenset[str]
    """The roles that a new trust would hold."""
    use_grants: bool = True
    drop_roles: bool = False
    obstacles: tuple[str, ...] = ()
    """Why the stack cannot run under a grant."""
    personal: bool = True
    """False for an application credential or a delegated token, which may have only some of the user's roles."""
    busy: bool = False
    """Whether a running operation may be using the stored credential."""
    application_credential_id: str | None = None


@dataclass(frozen=True)
class Choice:
    new: Credential | None
    """None keeps the stored credential."""
    notice: str = ""
    """For the operator and the stack's owner."""


def renew(issuer: Issuer, request: Request, stored: Credential | None, store: Callable[[Credential], bool]) -> str:
    """Replace a stack's credential if it needs another, and return the notice.

    The order is create, redeem, store, delete, so the stored one works wherever this stops. `store` returns False if a
    concurrent update replaced it first. If `store` raises, the write may have happened, so both credentials stay.
    """
    choice = choose(issuer, request, stored)
    if choice.new is None:
        return choice.notice

    if not store(choice.new):
        issuer.discard(choice.new)
        raise Unavailable("another update replaced the stack's credential")

    if stored:
        issuer.discard(stored)
    return choice.notice


def choose(issuer: Issuer, request: Request, stored: Credential | None = None) -> Choice:
    """Decide whether a stack keeps its stored credential or gets a new grant or trust.

    Any new credential in the result has been redeemed once.
    """
    choice = _choose(issuer, request, stored)
    if choice.new is None:
        return choice

    notices = [choice.notice, *choice.new.lifetime.notices()]
    if choice.new.notice:
        notices.append(f"The stack's grant can pause: {choice.new.notice}")
    return Choice(choice.new, ". ".join(filter(None, notices)))


def _choose(issuer: Issuer, request: Request, stored: Credential | None) -> Choice:
    if stored is None:
        return _choose_new(issuer, request)

    try:
        roles = issuer.redeem(stored)
    except Unavailable:
        if request.use_grants or not stored.is_grant or not request.personal:
            raise
        roles = frozenset()  # the way back must not depend on the delegation service

    if roles is None:
        return _choose_new(issuer, request)
    if (stored.user_id, stored.project_id) != (request.user_id, request.project_id):
        # One user's template must never run with another user's authority, so the stored one cannot stay.
        return _choose_new(issuer, request, trust_roles=frozenset() if stored.is_grant else roles)
    if not stored.is_grant:
        return _move_to_grant(issuer, request, roles or request.roles)
    if request.obstacles or not request.use_grants:
        return _return_to_trust(issuer, request, roles)

    lifetime = issuer.lifetime(stored) if roles else Lifetime()
    if lifetime.application_credential_id:
        return _outlive_application_credential(issuer, request, roles, lifetime)
    return _add_roles(issuer, request, roles)


def _choose_new(issuer: Issuer, request: Request, trust_roles: frozenset[str] = frozenset()) -> Choice:
    """Create a new credential: a grant if it is as good as a trust, otherwise a trust, or else a limited grant.

    `trust_roles` are those of another user's working trust, which the new credential replaces.
    """
    if not request.use_grants:
        trust, _ = _prove(issuer, issuer.create_trust())
        return Choice(trust)

    if choice := _trust_for_application_credential(issuer, request):
        return choice

    try:
        return _equal_grant(issuer, request, request.roles)
    except (Refused, Unavailable) as error:
        failure = error

    try:
        trust, _ = _prove(issuer, issuer.create_trust())
        return Choice(trust, f"The stack uses a trust: {_cause(failure)}")
    except Refused:
        if not isinstance(failure, _Insufficient) or (trust_roles and request.obstacles):
            raise failure from None

    # Where trusts are turned off, a limited grant is the best credential, unless it would replace a better trust.
    required = frozenset() if request.drop_roles else trust_roles & request.roles
    grant, roles = _prove(issuer, issuer.create_grant(), required)
    limits = "; ".join(filter(None, [_lacking(request.roles - roles), *request.obstacles]))
    return Choice(grant, f"Heat cannot create a trust, so the stack uses a limited grant: {limits}")


def _trust_for_application_credential(
    issuer: Issuer, request: Request, required: frozenset[str] = frozenset()
) -> Choice | None:
    """Try to create a trust if the user logged in with an application credential.

    A trust survives the credential's rotation and expiry. Keystone decides whether the credential may create one.
    """
    if not request.application_credential_id:
        return None

    try:
        trust, _ = _prove(issuer, issuer.create_trust(), required)
    except Refused:
        return None
    return Choice(trust, "The stack uses a trust: a grant would depend on the application credential")


def _outlive_application_credential(
    issuer: Issuer, request: Request, grant_roles: frozenset[str], lifetime: Lifetime
) -> Choice:
    """Replace a working grant that an application credential created, so that its owner can delete the credential."""
    kept = f"The stack keeps its grant, which depends on application credential {lifetime.application_credential_id}"
    if request.busy:
        return Choice(None, f"{kept}: another operation is in progress")

    try:
        if choice := _trust_for_application_credential(issuer, request, grant_roles):
            return choice
        if request.application_credential_id == lifetime.application_credential_id:
            return Choice(None, kept)
        grant, roles = _prove(issuer, issuer.create_grant(), grant_roles)
    except (Refused, Unavailable) as error:
        return Choice(None, f"{kept}: {_cause(error)}")

    if grant.lifetime.expires_before(lifetime):
        issuer.discard(grant)
        return Choice(None, f"{kept}: a new grant would expire sooner")
    return _with_grant(grant, request.roles - roles)


def _move_to_grant(issuer: Issuer, request: Request, trust_roles: frozenset[str]) -> Choice:
    if not request.use_grants:
        return Choice(None)
    if not request.personal:
        return Choice(None, "The stack keeps its trust: the update used an application credential or a delegated token")
    if request.busy:
        return Choice(None, "The stack keeps its trust: another operation is in progress")

    try:
        return _equal_grant(issuer, request, trust_roles)
    except (Refused, Unavailable) as error:
        return Choice(None, f"The stack keeps its trust: {_cause(error)}")


def _return_to_trust(issuer: Issuer, request: Request, grant_roles: frozenset[str]) -> Choice:
    if request.busy and not request.obstacles:
        return Choice(None, "The stack keeps its grant: another operation is in progress")

    cause = "; ".join(request.obstacles) if request.use_grants else "grants are turned off for this project"
    try:
        trust, _ = _prove(issuer, issuer.create_trust(), frozenset() if request.personal else grant_roles)
    except Refused as error:
        return Choice(None, f"The stack keeps its grant, although {cause}: {error}")
    return Choice(trust, f"The stack uses a trust: {cause}")


def _add_roles(issuer: Issuer, request: Request, grant_roles: frozenset[str]) -> Choice:
    """Replace a grant if a new one holds more roles. Only the delegation service knows that, so try one."""
    missing = request.roles - grant_roles
    if not missing or not request.personal or request.busy:
        return Choice(None)

    # A paused grant confers no roles now, but may regain all of them.
    required = grant_roles if grant_roles or request.drop_roles else request.roles
    try:
        grant, roles = _prove(issuer, issuer.create_grant(), required)
    except (Refused, Unavailable) as error:
        return Choice(None, f"The stack keeps its grant, which cannot be replaced: {_cause(error)}")

    if roles == grant_roles:
        issuer.discard(grant)
        return _with_grant(None, missing)
    return _with_grant(grant, request.roles - roles)


class _Insufficient(Refused):
    """The credential can be created, but cannot do all that the stack may need."""


def _equal_grant(issuer: Issuer, request: Request, trust_roles: frozenset[str]) -> Choice:
    """Create a grant that can do what a trust with these roles can."""
    if request.obstacles:
        raise _Insufficient("; ".join(request.obstacles))

    grant, roles = _prove(issuer, issuer.create_grant(), frozenset() if request.drop_roles else trust_roles)
    return _with_grant(grant, trust_roles - roles)


def _prove(
    issuer: Issuer, new: Credential, required: frozenset[str] = frozenset()
) -> tuple[Credential, frozenset[str]]:
    """Redeem a new credential, and return it with its roles. Delete it unless it works and has the required ones."""
    kind = "grant" if new.is_grant else "trust"
    try:
        roles = issuer.redeem(new)
        if not roles:
            raise Refused(f"a new {kind} could not be redeemed")
        if required - roles:
            raise _Insufficient(f"a {kind} would lack the roles {', '.join(sorted(required - roles))}")
    except Exception:
        issuer.discard(new)
        raise
    return new, roles


def _with_grant(grant: Credential | None, missing: frozenset[str]) -> Choice:
    return Choice(grant, f"The stack uses a limited grant: {_lacking(missing)}" if missing else "")


def _lacking(roles: frozenset[str]) -> str:
    return f"it lacks the roles {', '.join(sorted(roles))}" if roles else ""


def _cause(error: Exception) -> str:
    # The details of an outage name internal addresses and files, which are not for the stack's owner.
    return "the delegation service is unavailable" if isinstance(error, Unavailable) else str(error)


def describe(name: str, stack_id: str | None) -> str:
    """A grant's description. Like a stack's name, it has at most 255 characters."""
    suffix = f" ({stack_id})" if stack_id else ""
    return f"Heat stack {name}"[: 255 - len(suffix)] + suffix
