"""Read the lists that show who has access, and record every one that is incomplete."""

import json
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import replace
from datetime import UTC, datetime
from typing import Final

from keystoneauth1.exceptions import ClientException

from moorage.core.errors import MoorageError, RefusedError
from moorage.core.meta import JsonObject
from moorage.keystone.mapping.direct_roles import role_holders
from moorage.openstack.audit.findings import Gap
from moorage.openstack.clouds.cloud_errors import translate
from moorage.openstack.identity.errors import Forbidden, IdentityError, NotFound
from moorage.openstack.identity.requests import member, quoted

from .accounts import Account, Source, account_of
from .api import Api

TRUSTS: Final = "/OS-TRUST/trusts"


@contextmanager
def recording(failures: list[Gap], what: str) -> Iterator[None]:
    """Record a failed request and continue, so that one failure does not keep other access alive."""
    try:
        yield
    except (MoorageError, ClientException) as raised:
        error = translate(raised, "") if isinstance(raised, ClientException) else raised
        failures.append(Gap("forbidden" if isinstance(error, Forbidden | RefusedError) else "failed", what, str(error)))


class Reader:
    """A list that Keystone cuts short becomes a gap, under the name `what`.

    A failed request raises an IdentityError, so that each command decides how to go on. Only `items` and `or_gap`
    record it as a gap instead.
    """

    def __init__(self, api: Api, gaps: list[Gap] | None = None) -> None:
        self.api = api
        self.gaps = [] if gaps is None else gaps
        self._names: dict[str, str] = {}

    @property
    def is_system_reader(self) -> bool:
        token = self.api.access
        roles = {name.lower() for name in token.role_names or ()}
        return bool(token.system_scoped and roles & {"admin", "reader"})

    def listed(self, what: str, path: str, query: Mapping[str, str] | None = None, key: str = "") -> list[JsonObject]:
        """Return as much of a list as Keystone gives. `key` defaults to the path's last segment."""
        listing = self.api.read_list(path, key or path.rpartition("/")[2], query)
        if not listing.is_complete:
            self.gaps.append(Gap("truncated", what, listing.truncation))
        return listing.items

    def items(self, what: str, path: str, query: Mapping[str, str] | None = None, key: str = "") -> list[JsonObject]:
        return self.or_gap(self.listed, what, path, query, key)

    def or_gap(self, read: Callable[..., list[JsonObject]], what: str, *arguments: object) -> list[JsonObject]:
        """Call one of this reader's methods, and return an empty list if it fails."""
        found: list[JsonObject] = []
        with recording(self.gaps, what):
            found += read(what, *arguments)
        return found

    def members(self, what: str, group: str) -> list[JsonObject]:
        """List a group's lasting members. Those whom a mapping rule has added appear only in `groups_of`."""
        return self.listed(what, f"/groups/{quoted(group)}/users")

    def groups_of(self, what: str, user: str) -> list[JsonObject]:
        """List a user's groups. One that a mapping rule has given has `membership_expires_at`."""
        return self.listed(what, f"/users/{quoted(user)}/groups")

    def federated_users(
        self, what: str, queries: Sequence[Mapping[str, str]], assignments: Sequence[JsonObject]
    ) -> dict[str, JsonObject]:
        """Return the users that the queries for an identity provider find, by their real IDs where those are known."""
        users = [user for query in queries for user in self.listed(what, "/users", query)]
        holders = role_holders(users, assignments)
        aliases = {user["id"] for user in holders.values()}
        return {user["id"]: user for user in users if user["id"] not in aliases} | holders

    def application_credentials(self, what: str, user: str) -> list[JsonObject]:
        """List those that have not expired. Keystone has no list for the whole cloud."""
        listed = self.listed(what, f"/users/{quoted(user)}/application_credentials")
        return [item for item in listed if not has_ended(item)]

    def ec2_credentials(self, what: str, user: str = "") -> list[JsonObject]:
        """List those of one user, or of all, without their secrets. Only a system reader sees those of others."""
        listed = self.listed(what, "/credentials", {"type": "ec2"} | ({"user_id": user} if user else {}))
        fields = ("id", "user_id", "project_id")
        return [{name: item.get(name) for name in fields} | {"trust_id": _trust_of(item)} for item in listed]

    def trusts(self, what: str, query: Mapping[str, str] | None = None) -> list[JsonObject]:
        """List the live trusts. Keystone also lists those that have ended, which can be neither used nor deleted."""
        return [item for item in self.listed(what, TRUSTS, query) if not has_ended(item)]

    def trust(self, id: str) -> JsonObject:
        """Read a trust with its roles, which the list leaves out."""
        return member(self.api.get(f"{TRUSTS}/{quoted(id)}"), "trust", "id")

    def has_service(self, type: str) -> bool:
        return any(item.get("enabled", True) for item in self.items(f"{type} services", "/services", {"type": type}))

    def name(self, kind: str, id: str) -> str:
        """Return the name of a domain, project or user, or nothing if it cannot be read."""
        if not id:
            return ""

        path = f"/{kind}s/{quoted(id)}"
        if path not in self._names:
            try:
                self._names[path] = member(self.api.get(path), kind, "name")["name"]
            except IdentityError:
                self._names[path] = ""
        return self._names[path]

    def label(self, kind: str, id: str) -> str:
        name = self.name(kind, id)
        return f"{kind} {name} ({id})" if name else f"{kind} {id}"

    def expect_system_scope(self, what: str) -> None:
        """Record a gap unless the caller has a role on the system.

        Use this for lists that omit, without an error, what the caller may not see.
        """
        if not self.is_system_reader:
            self.gaps.append(Gap("filtered", what, "only a login with a role on the system sees them all"))


def read_account(api: Api, id: str) -> Account:
    try:
        user = member(api.get(f"/users/{quoted(id)}"), "user", "id", "domain_id")
    except NotFound:
        return Account(id, Source.MISSING)

    account = account_of(user)
    if account.source is Source.DIRECTORY and _is_only_cached(api, account):
        return replace(account, source=Source.MISSING, enabled=False, is_cached=True)
    return account


def _is_only_cached(api: Api, account: Account) -> bool:
    """Whether the user is gone from the directory and exists only in Keystone's cache.

    Keystone caches a user for minutes after their entry is deleted, but asks the directory for both requests made here.
    """
    try:
        api.get(f"/users/{quoted(account.id)}/groups")
    except NotFound:
        listing = api.read_list("/users", "users", {"domain_id": account.domain_id, "name": account.name})
        return listing.is_complete and all(user["id"] != account.id for user in listing.items)
    except IdentityError:  # reading the user's roles reports it
        return False
    return False


def has_ended(credential: JsonObject) -> bool:
    """Whether a credential or trust has expired or is used up. A time without a zone is in UTC."""
    if credential.get("remaining_uses") == 0:
        return True
    if not credential.get("expires_at"):
        return False

    expiry = datetime.fromisoformat(credential["expires_at"])
    return expiry.replace(tzinfo=expiry.tzinfo or UTC) <= datetime.now(UTC)


def _trust_of(credential: JsonObject) -> str:
    """Return the trust ID in an EC2 credential's blob, or "".

    The owner of a credential can store any text as its blob.
    """
    try:
        return str(json.loads(credential["blob"])["trust_id"] or "")
    except LookupError, RecursionError, TypeError, ValueError:
        return ""
