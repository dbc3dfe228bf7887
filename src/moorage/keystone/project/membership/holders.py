"""Find users and groups, with few requests for many of them, and without locking a directory's bind account."""

from collections import defaultdict
from collections.abc import Awaitable, Callable, Hashable
from contextlib import suppress
from dataclasses import dataclass
from datetime import timedelta
from functools import partial
from typing import Final, NamedTuple

from moorage.core.meta import JsonObject, Key
from moorage.core.timestamps import format_timestamp
from moorage.keystone.project.cloud import Cloud
from moorage.keystone.roles.binds import count_failure, may_be_failed_bind
from moorage.keystone.types.project import KIND
from moorage.openstack.identity.access import HolderKind
from moorage.openstack.identity.directory import is_local_id, is_mapped_id
from moorage.openstack.identity.errors import IdentityError
from moorage.openstack.identity.names import folded
from moorage.runtime.lockouts import Credential

RECHECKED_EVERY: Final = timedelta(minutes=15)
"""How long a name or an ID is remembered, unless a role is to be granted."""
_LOOKUPS_BEFORE_LIST: Final = 50
"""A directory may have 100,000 users, so it is listed only for a cloud whose files name many of them."""


class _Listing(NamedTuple):
    by_id: dict[str, JsonObject]
    by_name: dict[str, list[JsonObject]]


@dataclass(frozen=True)
class Holders:
    """Looks up for the project with the key `subject`. All methods raise IdentityError."""

    cloud: Cloud
    subject: Key

    async def domain_id(self, name: str) -> str:
        domain = await self._found(
            ("domain named", name), RECHECKED_EVERY, partial(self.cloud.identity.domain_named, name)
        )
        return domain.id if domain else ""

    async def named(self, kind: HolderKind, domain: str, name: str, max_age: timedelta) -> list[JsonObject]:
        """Return all holders of this name, which a directory or a provider need not keep unique."""
        listing = await self._listing(kind, domain, max_age)
        if listing and name in listing.by_name:
            return listing.by_name[name]

        async def look_up() -> list[JsonObject]:
            search = partial(
                self.cloud.identity.first_page, f"/{kind}s", f"{kind}s", {"domain_id": domain, "name": name}
            )
            found = [item for item in await self.guarded(domain, search) if folded(item["name"]) == folded(name)]
            await self._count(kind, domain, found[0] if found else None)
            return [item for item in found if item["name"] == name] or found

        return await self._found((kind, domain, name), max_age, look_up)

    async def find(self, kind: str, id: str, max_age: timedelta = RECHECKED_EVERY) -> JsonObject:
        """Return a user, group, role or domain. It is empty if it does not exist."""
        for domain in [*await self._lookups(kind)]:
            listing = await self._listing(kind, domain, max_age)
            if listing and id in listing.by_id:
                return listing.by_id[id]

        async def look_up() -> JsonObject:
            request = partial(self.cloud.identity.access.find, kind, id)
            found = await (self.guarded("", request) if is_mapped_id(id) else request())
            if found and kind in ("user", "group"):
                await self._count(kind, found["domain_id"], found)
            return found

        return await self.cloud.shared((kind, id), max_age, look_up)

    async def has_others(self, domain: str) -> bool:
        """Whether a domain's directory finds anyone by name. Otherwise a missing user proves nothing."""
        identity = self.cloud.identity
        seen = (await self._lookups("user")).get(domain, {}).values()
        names = [name for name in seen if name][:3]
        names = names or [user.name for user in await self.guarded(domain, partial(identity.directory.sample, domain))]

        for name in names[:3]:
            if any(is_mapped_id(user["id"]) for user in await self.named("user", domain, name, timedelta())):
                return True
        return False

    async def guarded[Value](self, domain: str, request: Callable[[], Awaitable[Value]]) -> Value:
        """Send a request for which Keystone may bind to a directory. `domain` is empty if that could be any."""
        ctx = self.cloud.ctx
        if domain in await self._local_domains():
            return await request()

        subject = (KIND.resource, self.subject)
        credential = Credential((self.cloud.identity.url, domain), domain, domain or "any")
        attempts = ctx.probes.lockouts.attempts(subject, ctx.cache.get(*subject), f"Lookup{domain}", credential)
        async with attempts.lock:
            if refusal := attempts.backoff(ctx.now()):
                retry = f"It is repeated at {format_timestamp(refusal.retry_at)}, because it could lock a bind account"
                raise IdentityError("an earlier request", f"{refusal.cause.message}. {retry}")

            try:
                result = await request()
            except IdentityError as error:
                if may_be_failed_bind(error):
                    await self.cloud.identity.domain("default")  # raises in an outage, which binds to nothing
                    count_failure(attempts, error, ctx.now())
                raise

            attempts.accepted()
            return result

    async def _found[Value](self, what: Hashable, max_age: timedelta, read: Callable[[], Awaitable[Value]]) -> Value:
        """Remember only what exists, so that a new account is found at once."""
        found = await self.cloud.shared(what, max_age, read)
        if not found:
            self.cloud.reads.forget(what)
        return found

    async def _lookups(self, kind: str) -> dict[str, dict[str, str]]:
        """Return the names that single lookups have found recently, by their domain and ID."""
        return await self.cloud.shared(("lookups", kind), RECHECKED_EVERY, _empty(lambda: defaultdict(dict)))

    async def _local_domains(self) -> set[str]:
        return await self.cloud.shared("local domains", RECHECKED_EVERY, _empty(set))

    async def _count(self, kind: str, domain: str, holder: JsonObject | None) -> None:
        if holder is not None:
            (await self._lookups(kind))[domain][holder["id"]] = holder["name"]
            if is_local_id(holder["id"]):
                (await self._local_domains()).add(domain)

    async def _listing(self, kind: str, domain: str, max_age: timedelta) -> _Listing | None:
        async def read() -> _Listing:
            listing = _Listing({}, {})
            with suppress(IdentityError):  # a directory may limit its results, and each name is then looked up
                for item in await self.cloud.identity.pages(f"/{kind}s", f"{kind}s", {"domain_id": domain}):
                    listing.by_id[item["id"]] = item
                    listing.by_name.setdefault(item["name"], []).append(item)
            return listing

        is_worthwhile = len((await self._lookups(kind)).get(domain, ())) >= _LOOKUPS_BEFORE_LIST
        return await self.cloud.shared(("list", kind, domain), max_age, read) if max_age and is_worthwhile else None


def _empty[Value](build: Callable[[], Value]) -> Callable[[], Awaitable[Value]]:
    async def read() -> Value:
        return build()

    return read
