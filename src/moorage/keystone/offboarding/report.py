"""The plan and the result of offboarding, as text and as JSON."""

import shlex
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from enum import StrEnum
from typing import NamedTuple

from moorage.core.errors import RefusedError
from moorage.core.meta import JsonObject
from moorage.core.printable import printable
from moorage.keystone.access.accounts import Account, Source
from moorage.openstack.audit.findings import Gap

from .decide import Action, action_for, deletions
from .model import Access, Dependent, Inventory, Kind


class State(StrEnum):
    ACTIVE = "active"
    SUSPENDED = "suspended"
    GONE = "gone"
    UNKNOWN = "unknown"


@dataclass(frozen=True, slots=True)
class OffboardingReport:
    url: str
    before: Inventory
    dependents: list[Dependent]
    has_delegation: bool
    refusal: RefusedError | None
    after: Inventory | None = None
    """Read again after the changes. It is None in a plan."""
    failures: list[Gap] = field(default_factory=list)
    domain_name: str = ""
    warnings: list[str] = field(default_factory=list)
    os_cloud: str | None = None

    @property
    def gaps(self) -> list[Gap]:
        return list(dict.fromkeys([*self.before.gaps, *self._latest.gaps]))

    @property
    def is_complete(self) -> bool:
        if self.after is None or self.gaps or self.failures:
            return False
        return not self.after.account.can_log_in and State.ACTIVE not in self._states().values()

    def plan_text(self) -> str:
        account = self.before.account
        lines = [f"{account.label} at {self.url}", f"  Domain: {self._domain()}"]
        if account.email:
            lines.append(f"  Email: {account.email}")
        lines.append(f"  Nothing will be changed: {self.refusal}" if self.refusal else f"  {_account_plan(account)}")

        rows = [_row(action_for(account, access), access) for access in self.before.access]
        lines += _section("Access", rows or ["none found"])
        lines += _section("Stacks and workloads that act as this user", map(_dependent_row, self.dependents))
        lines += _section("Could not read", map(_gap_row, self.before.gaps))
        if not self.refusal:
            lines += _section("To undo", [*_undo_commands(self.before, self.os_cloud), *self._losses()])
        return "\n".join(map(printable, lines))

    def result_text(self) -> str:
        login = "The user can STILL log in." if self._latest.account.can_log_in else "The user cannot log in."
        rows = [_row(state, access) for access, state in self._states().items()]

        lines = _section("Result", [login, *rows])
        lines += _section("Could not change", map(_gap_row, self.failures))
        lines += _section("Could not read", map(_gap_row, self.gaps))
        lines += _section("Remains", (f"{item.what}: until {item.until}" for item in self._remainders()))
        lines += ["", "Offboarding is complete." if self.is_complete else "Offboarding is NOT complete."]
        return "\n".join(map(printable, lines))

    def to_wire(self) -> JsonObject:
        account = self.before.account
        return {
            "url": self.url,
            "user": {
                "id": account.id,
                "name": account.name,
                "domainId": account.domain_id,
                "domainName": self.domain_name,
                "source": account.source,
                "canLogIn": self._latest.account.can_log_in,
            },
            "applied": self.after is not None,
            "complete": self.is_complete,
            "refusal": str(self.refusal) if self.refusal else None,
            "access": [_access_wire(account, access, state) for access, state in self._states().items()],
            "dependents": [_dependent_wire(item) for item in self.dependents],
            "notSeen": [gap._asdict() for gap in self.gaps],
            "failures": [gap._asdict() for gap in self.failures],
            "remains": [item._asdict() for item in self._remainders()],
            "undo": [] if self.refusal else _undo_commands(self.before, self.os_cloud),
            "warnings": self.warnings,
        }

    @property
    def _latest(self) -> Inventory:
        return self.after or self.before

    def _domain(self) -> str:
        id = self.before.account.domain_id
        if self.domain_name:
            return f"{self.domain_name} ({id})"
        return id or "unknown, because no record of this ID was found"

    def _states(self) -> dict[Access, State]:
        latest = self._latest
        states = dict.fromkeys(self.before.access, State.UNKNOWN if latest.gaps else State.GONE)

        for access in latest.access:
            is_suspended = not latest.account.can_log_in and action_for(latest.account, access) is Action.SUSPEND
            states[access] = State.SUSPENDED if is_suspended else State.ACTIVE
        return states

    def _remainders(self) -> Iterable[Remainder]:
        return remainders(self.before.account, self._latest.account, self.has_delegation)

    def _losses(self) -> Iterable[str]:
        deleted = deletions(self.before)
        if any(not access.undo for access in deleted):
            yield "# Deleted credentials, trusts and grants cannot be restored. Their owners must create new ones."
        if any(access.kind is Kind.GRANT and access not in deleted for access in self.before.access):
            yield "# Grants may be disabled permanently once the delegation service's grace_period has passed."


def _account_plan(account: Account) -> str:
    if account.source is Source.MISSING:
        return "Keystone no longer finds this user. The access that is left will be deleted."

    subject = f"This {account.source} user"
    if not account.can_log_in:
        return f"{subject} is already disabled."
    if account.source is Source.DIRECTORY:
        return f"{subject} can only be disabled in the directory. Do that too, or their password keeps working."
    if account.source is Source.FEDERATED:
        return f"{subject} will be disabled, and a multi-factor rule will block their single sign-on."
    return f"{subject} will be disabled."


def _section(title: str, rows: Iterable[str]) -> list[str]:
    lines = [f"  {row}" for row in rows]
    return ["", f"{title}:", *lines] if lines else []


def _row(status: str, access: Access) -> str:
    expiry = f", until {access.expires_at}" if access.expires_at else ""
    return f"{status:<9}  {access.kind:<22}  {access.description}{expiry}"


def _dependent_row(item: Dependent) -> str:
    effect = "will stop" if item.is_certain else "may stop"
    return f"{effect:<9}  {item.kind} {item.name} ({item.id}) in project {item.project_id}"


def _gap_row(gap: Gap) -> str:
    return f"{gap.object}: {gap.reason}"


def _access_wire(account: Account, access: Access, state: State) -> JsonObject:
    return {
        "kind": access.kind,
        "id": access.id,
        "action": action_for(account, access),
        "state": state,
        "expiresAt": access.expires_at,
        **access.details,
    }


def _dependent_wire(item: Dependent) -> JsonObject:
    return {
        "kind": item.kind,
        "id": item.id,
        "name": item.name,
        "projectId": item.project_id,
        "certain": item.is_certain,
    }


class Remainder(NamedTuple):
    """`id` is stable."""

    id: str
    what: str
    until: str


def remainders(before: Account, after: Account, has_delegation: bool) -> Iterator[Remainder]:
    """Yield the access that remains after offboarding, and when each kind ends.

    No API shows these lifetimes, so each is given with its option and default.
    """
    if after.source is Source.DIRECTORY and after.enabled:
        until = "you disable or delete the account in the directory. Then run this command again, with the user's ID"
        yield Remainder("directory-account", "the password login, and the roles of directory groups", until)
    elif after.source is Source.DIRECTORY:
        what = "memberships of directory groups, which a new entry of the same name could inherit"
        yield Remainder("directory-groups", what, "you remove the user from those groups")

    expiry = "they expire ([token] expiration, 1 hour by default)"
    if after.source is Source.DIRECTORY:
        yield Remainder("tokens", "tokens that were already issued", expiry)
    elif after.source is Source.MISSING:
        yield Remainder("tokens", "tokens that were already issued, if a new entry gets the same ID", expiry)
    elif after.source is Source.FEDERATED and not before.enabled:
        yield Remainder("tokens", "tokens from any sign-on while the account was only disabled", expiry)

    yield Remainder("service-caches", "tokens in services' caches", "token_cache_time passes (5 minutes by default)")
    yield Remainder(
        "keystone-cache",
        "the account in Keystone's cache, if its processes do not share one or the directory changed",
        "[identity] cache_time passes (10 minutes by default)",
    )

    if has_delegation:
        until = "they expire (service_token_lifetime, 15 minutes by default)"
        yield Remainder("delegated-tokens", "delegated tokens in the cache of Ceph's object gateway", until)
    if after.source is Source.FEDERATED:
        yield Remainder("provider", "the account and session at the identity provider", "you remove them there")
    if after.source is Source.MISSING:
        what = "any single sign-on, which creates a deleted federated user again"
        yield Remainder("provider", what, "you remove the person at the identity provider")

    yield Remainder("other-accounts", "any other account of the same person", "you offboard it too")
    yield Remainder("shared-secrets", "SSH keys on servers, webhook URLs and shared passwords", "you replace them")


def _undo_commands(before: Inventory, os_cloud: str | None) -> list[str]:
    """Build the `openstack` commands that undo the offboarding.

    They undo only what this run changes, so a user who was already disabled stays disabled.
    """
    commands = [access.undo for access in deletions(before) if access.undo]

    account = before.account
    if account.can_log_in and account.source in (Source.LOCAL, Source.FEDERATED):
        enable = ["--enable"] if account.enabled else []
        commands.append(shlex.join(["user", "set", *enable, *_restore_rules(account), account.id]))

    program = shlex.join(["openstack", "--os-cloud", os_cloud]) if os_cloud else "openstack"
    return [f"{program} {command}" for command in commands]


def _restore_rules(account: Account) -> list[str]:
    if account.source is not Source.FEDERATED:
        return []
    if not account.mfa_rules:
        return ["--disable-multi-factor-auth"]
    return [f"--multi-factor-auth-rule={','.join(rule)}" for rule in account.mfa_rules]
