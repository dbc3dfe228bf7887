"""Find the undeclared roles without which Moorage, or every administrator, would be locked out."""

from collections.abc import AsyncIterator, Awaitable, Callable, Collection, Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from itertools import chain

from moorage.core.meta import JsonObject
from moorage.openstack.identity.access import SYSTEM, Grant, Scope, any_grant_in, scope_in
from moorage.openstack.identity.administrators import (
    MAX_CANDIDATES,
    SERVICE_PROJECTS,
    replacing_scopes,
    service_convention,
)
from moorage.openstack.identity.client import Identity, NotFound
from moorage.openstack.identity.directory import is_mapped_id
from moorage.openstack.identity.errors import Forbidden, ServerFailed
from moorage.openstack.identity.requests import member, quoted


async def protected_of(
    identity: Identity, removed: Mapping[Grant, object], assignments: Sequence[JsonObject]
) -> dict[Grant, str]:
    """Return why each protected one stays. Raises IdentityError.

    `removed` has a description of each, and `assignments` are all of the cloud's.
    """
    if not removed:
        return {}

    kept = [item for item in assignments if any_grant_in(item) not in removed]
    own = await _own_access(identity, removed, kept)
    protected = {grant: f"{removed[grant]} stays, because Moorage's own credential uses it" for grant in own}

    revoked = [grant for grant in removed if grant not in protected]
    for grant in await _last_administrators(identity, revoked, assignments):
        protected[grant] = f"{removed[grant]} stays, because no other enabled administrator has such access"
    return protected


async def _own_access(identity: Identity, removed: Iterable[Grant], kept: Sequence[JsonObject]) -> list[Grant]:
    """Return the removed grants on which the operator's own access may depend.

    Every inherited role counts, because it may reach the token's project.
    """
    holder = await identity.own_holder()
    scope = scope_in(holder)
    candidates = [grant for grant in removed if grant.scope == scope or (grant.scope.inherited and "project" in holder)]
    if not candidates:
        return []

    actors = await _with_groups(identity, holder["user"])
    remaining = (item for item in kept if _actor_of(item) in actors)
    roles = {item["role"]["id"] for item in remaining if scope_in(item["scope"]) == scope}
    if roles and (await identity.access.roles(["admin"])).get("admin") in roles:
        return []
    return [grant for grant in candidates if grant.holder in actors and grant.role not in roles]


async def _last_administrators(
    identity: Identity, revoked: Sequence[Grant], assignments: Sequence[JsonObject]
) -> list[Grant]:
    if not revoked:
        return []

    admin_roles, service_roles = await identity.access.roles_implying(["admin"], ["service"])
    lost = [grant for grant in revoked if grant.role in admin_roles]
    kept = [item for item in assignments if item["role"]["id"] in admin_roles and any_grant_in(item) not in lost]

    search = _SuccessorSearch(identity, assignments, kept, service_roles)
    has_successor = {kind: await search.finds_one(kind) for kind in {grant.scope.kind for grant in lost}}
    return [grant for grant in lost if not has_successor[grant.scope.kind]]


async def is_service_account(identity: Identity, user: JsonObject, assignments: Sequence[JsonObject]) -> bool:
    """Whether software logs in as this user. `assignments` are all of the cloud's. Raises IdentityError."""
    (service_roles,) = await identity.access.roles_implying(["service"])
    with suppress(NotFound):
        return await _SuccessorSearch(identity, assignments, (), service_roles).is_service_account(user)
    return False


async def essential_holders(
    identity: Identity, leaving: Mapping[str, Collection[str]], assignments: Sequence[JsonObject]
) -> dict[str, str]:
    """Return why some of the leaving users must keep their access, by ID. Raises IdentityError.

    `leaving` has the IDs of each user's groups, and `assignments` are all of the cloud's.
    """
    admin_roles, service_roles = await identity.access.roles_implying(["admin"], ["service"])
    administrators = [item for item in assignments if item["role"]["id"] in admin_roles]
    others = [item for item in administrators if _actor_of(item) not in leaving]
    search = _SuccessorSearch(identity, assignments, others, service_roles, frozenset(leaving))

    actors = {*leaving, *chain.from_iterable(leaving.values())}
    lost = [(_actor_of(item), scope_in(item["scope"]).kind) for item in administrators if _actor_of(item) in actors]
    has_successor = {kind: await search.finds_one(kind) for kind in {kind for _, kind in lost}}
    last = {actor for actor, kind in lost if not has_successor[kind]}

    why = "no other enabled administrator has such access"
    essential = {id: why for id, groups in leaving.items() if not last.isdisjoint((id, *groups))}

    own = (await identity.own_holder()).get("user", {}).get("id")
    if own in leaving:
        essential[own] = "Moorage's own credential is theirs"
    return essential


async def essential_users(
    identity: Identity, domain: str, excluded: Callable[[Collection[str]], Awaitable[Collection[str]]]
) -> list[str]:
    """Return the names of a directory's service accounts and last administrators that `excluded` selects.

    A token that may not list role assignments finds none. Raises IdentityError.
    """
    try:
        assignments = await identity.access.assignments()
        admin_roles, service_roles = await identity.access.roles_implying(["admin"], ["service"])
        projects = [await identity.pages("/projects", "projects", {"name": name}) for name in SERVICE_PROJECTS]
    except Forbidden:
        return []

    administrators = [item for item in assignments if item["role"]["id"] in admin_roles]
    search = _SuccessorSearch(identity, assignments, administrators, service_roles)

    service_scopes = {Scope("project", project["id"]) for project in chain(*projects)}
    of_services = (
        item for item in assignments if item["role"]["id"] in service_roles or scope_in(item["scope"]) in service_scopes
    )
    held = await search.directory_holders(domain, [*of_services, *administrators])

    names = await excluded({user["name"] for user, _ in held}) if held else ()
    leaving = [(user, item) for user, item in held if user["name"] in names]
    search = replace(search, leaving=frozenset(user["id"] for user, _ in leaving))
    return sorted({user["name"] for user, item in leaving if await search.is_essential(user, item)})


@dataclass(frozen=True, slots=True)
class _SuccessorSearch:
    """Works from IDs, because a list of assignments with names fails while any directory is down."""

    identity: Identity
    assignments: Sequence[JsonObject]
    administrators: Sequence[JsonObject]
    service_roles: set[str]
    leaving: frozenset[str] = frozenset()
    """The IDs of the users who are about to lose their login."""

    async def directory_holders(
        self, domain: str, assignments: Sequence[JsonObject]
    ) -> list[tuple[JsonObject, JsonObject]]:
        """Pair the enabled users of a directory's domain with the assignments that they hold."""
        mapped = [item for item in assignments if is_mapped_id(_actor_of(item))]
        held: list[tuple[JsonObject, JsonObject]] = []
        for item in mapped[:MAX_CANDIDATES]:
            with suppress(Forbidden, ServerFailed):  # it may belong to another directory, which is down
                users = await self._holders(item)
                held += ((user, item) for user in users if user["domain_id"] == domain and user.get("enabled", True))
        return held

    async def is_essential(self, user: JsonObject, assignment: JsonObject) -> bool:
        if not await self._is_enabled_person(user):
            return True
        return assignment in self.administrators and not await self.finds_one(scope_in(assignment["scope"]).kind)

    async def finds_one(self, scope_kind: str) -> bool:
        checked: set[str] = set()
        async for user in self._candidates(replacing_scopes([scope_kind])):
            if user["id"] not in checked | self.leaving and await self._is_enabled_person(user):
                return True

            checked.add(user["id"])
            if len(checked) == MAX_CANDIDATES:
                return False
        return False

    async def _candidates(self, scope_kinds: Sequence[str]) -> AsyncIterator[JsonObject]:
        """Yield the users who are administrators on an enabled scope of one of these kinds.

        Local users come first, because they need no directory.
        """
        for item in sorted(self.administrators, key=lambda item: (is_mapped_id(_actor_of(item)), "group" in item)):
            scope = scope_in(item["scope"])
            if scope.kind in scope_kinds and await self._is_enabled(scope):
                for user in await self._holders(item):
                    yield user

    async def _holders(self, assignment: JsonObject) -> list[JsonObject]:
        id = quoted(_actor_of(assignment))
        try:
            if "user" in assignment:
                return [member(await self.identity.call("GET", f"/users/{id}"), "user")]
            return await self.identity.pages(f"/groups/{id}/users", "users", {})
        except NotFound:
            return []

    async def _is_enabled(self, scope: Scope) -> bool:
        return scope == SYSTEM or bool((await self.identity.access.find(scope.kind, scope.id)).get("enabled"))

    async def _is_enabled_person(self, user: JsonObject) -> bool:
        if not user.get("enabled", True) or not await self._is_enabled(Scope("domain", user["domain_id"])):
            return False

        try:
            return not await self.is_service_account(user)
        except NotFound:  # Keystone caches a user for minutes after their directory entry is deleted
            return False

    async def is_service_account(self, user: JsonObject) -> bool:
        actors = await _with_groups(self.identity, user)
        held = [item for item in self.assignments if _actor_of(item) in actors]
        if any(item["role"]["id"] in self.service_roles for item in held):
            return True

        projects = await self._project_names(held)
        return bool(service_convention(user["name"], projects, is_local=not is_mapped_id(user["id"])))

    async def _project_names(self, held: Sequence[JsonObject]) -> list[str]:
        """Stop at the first ordinary project, because an administrator may have hundreds."""
        names = []
        for id in sorted({item["scope"]["project"]["id"] for item in held if "project" in item["scope"]}):
            names.append((await self.identity.access.find("project", id)).get("name", id))
            if names[-1].lower() not in SERVICE_PROJECTS:
                break
        return names


async def _with_groups(identity: Identity, user: JsonObject) -> set[str]:
    """Return the IDs of a user and of their groups."""
    groups = await identity.pages(f"/users/{quoted(user['id'])}/groups", "groups", {})
    return {user["id"], *(item["id"] for item in (*groups, *user.get("OS-FEDERATION", {}).get("groups", ())))}


def _actor_of(assignment: JsonObject) -> str:
    return str((assignment.get("user") or assignment["group"])["id"])
