"""Read users, roles and tokens from Keystone.

Each read has three outcomes: a value, a definite "does not exist", or `Unavailable`. An outage or a malformed response
must never look like a missing user or an empty role list, because those disable grants permanently.
"""

import asyncio
import re
import time
from collections.abc import AsyncIterator, Awaitable, Mapping
from contextlib import asynccontextmanager
from datetime import UTC, datetime
from typing import Final, NamedTuple

from pydantic import ValidationError

from moorage.delegation.clock import KeystoneClock
from moorage.delegation.errors import UNKNOWN_DOMAIN, ApiError, Unavailable, WrongClock, describe
from moorage.delegation.models import Record
from moorage.openstack.identity.client import Identity
from moorage.openstack.identity.errors import IdentityError, NotFound
from moorage.openstack.identity.requests import quoted

from .account import Account
from .disabled_projects import MAX_LENGTH, DisabledProjects
from .groups import Groups
from .models import (
    Access,
    ApplicationCredential,
    Domain,
    Endpoint,
    ImpliedRoles,
    KeystoneToken,
    Project,
    RevocationEvent,
    Role,
    RoleAssignment,
    RoleInference,
    Service,
    User,
    UserOnProject,
    is_complete,
    role_sources,
)
from .projects import EndpointFilter, Projects
from .reads import Cached, SharedReads

TOKEN_SYNTAX: Final = re.compile(r"[!-~]{1,12000}")
_REVOCATION_OVERLAP: Final = 300
"""Seconds by which a query for revocation events reaches back, to cover clock differences and late commits."""


class _Assignments(NamedTuple):
    rows: list[RoleAssignment] | None
    """None if Keystone did not find something that they depend on."""
    is_user_missing: bool = False


class Keystone:
    def __init__(self, client: Identity, timeout: float) -> None:
        self.client = client
        self.clock = client.clock if isinstance(client, Account) else KeystoneClock()
        self._timeout = timeout
        self._reads = SharedReads()
        self._disabled = DisabledProjects(self._disabled_projects)
        self.implied_roles = Cached(self._implied_roles, max_age=60)
        self.probe = Cached(self._implied_roles, max_age=5)
        """A small read that shows whether Keystone responds and accepts the account."""
        self.services = Cached(lambda: self._pages(Service, "services", {}), max_age=60)
        self.endpoints = Cached(lambda: self._pages(Endpoint, "endpoints", {}), max_age=60)
        self.endpoint_filter = EndpointFilter(client, self._request)
        self.groups = Groups(client, self._request)
        self.projects = Projects(client, self._request)

    async def check_clock(self) -> None:
        """Raise Unavailable unless this node's clock agrees with Keystone's. Only the first login needs a request."""
        if not self.clock.leads():
            async with self._request():
                await self.client.own_token()
        self.clock.check()

    async def recheck_clock(self) -> None:
        """Like `check_clock`, but log in again after a difference, because Keystone's clock may have been corrected."""
        try:
            await self.check_clock()
        except WrongClock:
            async with self._request():
                await self.client.confirm_login(datetime.max.replace(tzinfo=UTC))
            self.clock.check()

    async def access(self, subject: UserOnProject) -> Access:
        """Read a user's live access in four concurrent requests, or five if the project is in another domain.

        Concurrent calls for different users share all but two of them.
        """
        assignments = self._reads.read(subject, lambda: self._assignments(subject))
        with self._disabled.demand(subject.project_id):
            user, user_domain, project, project_domain, (rows, is_user_missing) = await asyncio.gather(
                self.user(subject.user_id),
                self.domain(subject.user_domain_id),
                self._project(subject.project_id, assignments),
                self.domain(subject.project_domain_id),
                assignments,
            )

        if is_user_missing:  # Keystone can still have a deleted directory user in its cache
            user = None
        if rows is None and user and project:
            raise Unavailable("Keystone", "role assignments of an existing user and project were not found")

        roles = {row.role.id: row.role.name for row in rows or ()}
        return Access(user, user_domain, project, project_domain, roles, role_sources(rows or ()))

    def user(self, user_id: str) -> Awaitable[User | None]:
        return self._find(User, "/users", "user", user_id)

    def domain(self, domain_id: str) -> Awaitable[Domain | None]:
        return self._find(Domain, "/domains", "domain", domain_id)

    def application_credential(self, user_id: str, credential_id: str) -> Awaitable[ApplicationCredential | None]:
        path = f"/users/{quoted(user_id)}/application_credentials"
        return self._find(ApplicationCredential, path, "application_credential", credential_id)

    async def service_types(self) -> set[str]:
        return {service.type for service in await self.services.get() if service.enabled}

    async def roles(self, domain_id: str | None = None) -> list[Role]:
        """List the global roles, or a domain's own."""
        return await self._pages(Role, "roles", {"domain_id": domain_id} if domain_id else {})

    async def validate(self, token: str) -> KeystoneToken | None:
        """Return a Keystone token's content, or None if it is invalid."""

        async def fetch() -> KeystoneToken | None:
            async with self._request():
                try:
                    body = await self.client.call("GET", "/auth/tokens", params=[("nocatalog", "1")], subject=token)
                except NotFound:
                    return None
                return KeystoneToken.model_validate(body.get("token"))

        return await self._reads.read(("token", token), fetch) if TOKEN_SYNTAX.fullmatch(token) else None

    async def login_time(self, token: KeystoneToken) -> int:
        """Work out when the login behind a rescoped token happened. Rescoping keeps only that login's expiry."""
        async with self._request():
            text = await self.client.own_token()

        own = await self.validate(text.reveal())
        if own is None:
            raise Unavailable("Keystone", "the service account's token was revoked")

        lifetime = own.expires_at - own.issued_at
        return int((token.expires_at - lifetime).timestamp()) - 1  # Keystone truncates both times separately

    async def revocations(self, since: int) -> list[RevocationEvent]:
        """Return at least the revocation events recorded after `since`."""
        start = (since // _REVOCATION_OVERLAP - 1) * _REVOCATION_OVERLAP  # rounded, so that requests share reads

        async def fetch() -> list[RevocationEvent]:
            # Keystone caches the list per `since` value. Varying the microseconds bypasses a stale cache.
            moment = datetime.fromtimestamp(start, UTC).replace(microsecond=int(time.time()) % 1_000_000)
            async with self._request():
                return await self._list(RevocationEvent, "/OS-REVOKE/events", "events", {"since": moment.isoformat()})

        return await self._reads.read(("revocations", start), fetch)

    async def _project(self, project_id: str, assignments: Awaitable[_Assignments]) -> Project | None:
        """Look up a project, using the role assignments to save a request where possible.

        Keystone reads the project to name it in a role assignment, which proves that it exists.
        """
        if await self._disabled.exclude(project_id) and (rows := (await assignments).rows):
            named = rows[0].scope.project
            if named.name and named.domain:
                return Project(id=project_id, name=named.name, domain_id=named.domain.id, enabled=True)
        return await self._find(Project, "/projects", "project", project_id)

    async def _disabled_projects(self) -> list[Project]:
        query = {"enabled": "false", "limit": str(MAX_LENGTH + 1)}  # Keystone before 2025.1 ignores the limit
        async with self._request():
            return await self._list(Project, "/projects", "projects", query)

    async def _assignments(self, subject: UserOnProject) -> _Assignments:
        query = {
            "effective": "1",
            "include_names": "1",
            "user.id": subject.user_id,
            "scope.project.id": subject.project_id,
        }
        async with self._request():
            try:
                rows = await self._list(RoleAssignment, "/role_assignments", "role_assignments", query)
            except NotFound as error:
                return _Assignments(None, _reports_missing(error, "user"))
        if any((row.user.id, row.scope.project.id) != (subject.user_id, subject.project_id) for row in rows):
            raise Unavailable("Keystone", "it returned role assignments of another user or project")
        return _Assignments(rows)

    async def _implied_roles(self) -> ImpliedRoles:
        async with self._request():
            rules = await self._list(RoleInference, "/role_inferences", "role_inferences", {})
        return {rule.prior_role.id: frozenset(role.id for role in rule.implies) for rule in rules}

    def _find[M: Record](self, model: type[M], collection: str, member: str, object_id: str) -> Awaitable[M | None]:
        async def fetch() -> M | None:
            async with self._request():
                try:
                    body = await self.client.call("GET", f"{collection}/{quoted(object_id)}")
                except NotFound as error:
                    # Keystone names the missing ID, or for a directory user the ID in the directory.
                    if object_id in error.why or _reports_missing(error, member):
                        return None
                    raise
                return model.model_validate(body.get(member))

        return self._reads.read((collection, object_id), fetch)

    async def _list[M: Record](self, model: type[M], path: str, member: str, query: Mapping[str, str]) -> list[M]:
        """Read a list that must fit in one response."""
        body = await self.client.call("GET", path, params=list(query.items()))
        if not isinstance(body.get(member), list) or not is_complete(body):
            raise Unavailable("Keystone", f"GET {path} did not return a complete list")
        return [model.model_validate(item) for item in body[member]]

    async def _pages[M: Record](self, model: type[M], collection: str, query: Mapping[str, str]) -> list[M]:
        async with self._request():
            return [model.model_validate(item) for item in await self.client.pages(f"/{collection}", collection, query)]

    @asynccontextmanager
    async def _request(self) -> AsyncIterator[None]:
        try:
            async with asyncio.timeout(self._timeout):
                yield
        except TimeoutError:
            raise Unavailable("Keystone", f"no response within {self._timeout:g} seconds") from None
        except ValidationError as error:
            raise Unavailable("Keystone", f"unexpected response: {describe(error)}") from None
        except IdentityError as error:
            raise Unavailable("Keystone", str(error)) from error


def _reports_missing(error: NotFound, member: str) -> bool:
    # Keystone's errors have no code for the kind of resource.
    return f"Could not find {member}:" in error.why


async def require_domain(keystone: Keystone, domain_id: str) -> None:
    # MySQL ignores case, so Keystone may find the ID "default" when it is given the name "Default".
    domain = await keystone.domain(domain_id)
    if domain is None or domain.id != domain_id:
        raise ApiError(404, "not_found", UNKNOWN_DOMAIN)
