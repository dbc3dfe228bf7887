"""Look up the domains, groups, projects and roles that a backend's mapping rules name."""

from collections.abc import Iterable
from dataclasses import dataclass, field
from datetime import datetime

from moorage.core.health import Result
from moorage.keystone.backend.reconcile.roles.binds import lookup_attempts
from moorage.keystone.mapping.references import Reference
from moorage.keystone.roles.assignments import group_names
from moorage.keystone.roles.binds import count_failure
from moorage.openstack.identity.client import Identity
from moorage.openstack.identity.errors import Forbidden, IdentityError
from moorage.runtime.context import ReconcileContext
from moorage.runtime.lockouts import Attempts

from .state import FederationState


async def look_up(
    ctx: ReconcileContext, state: FederationState, identity: Identity, references: Iterable[Reference]
) -> dict[Reference, Result]:
    """Look up the objects that mapping rules refer to, and return a result for each.

    An object passes if it exists, or if this backend creates it.
    """
    domains_first = sorted(references, key=lambda item: item.kind != "domain")
    roles = [item.name for item in domains_first if item.kind == "role"]
    attempts = lookup_attempts(ctx, state, "GroupLookup")

    finder = _Finder(state, identity, roles, attempts, ctx.now())
    results = {item: await finder.test(item) for item in domains_first}
    if not attempts.backoff(finder.now):
        attempts.accepted()
    return results


@dataclass
class _Finder:
    state: FederationState
    identity: Identity
    needed_roles: list[str]
    attempts: Attempts
    """A group may be in any domain's directory, to which Keystone then binds."""
    now: datetime
    global_roles: dict[str, str] | None = None
    domain_ids: dict[Reference, str] = field(default_factory=dict)

    async def test(self, reference: Reference) -> Result:
        # Only a name that could stop logins is worth delaying the removal of the one that it replaces.
        inconclusive = Result.PENDING if reference.is_required else Result.UNTESTABLE
        may_bind = reference.kind == "group"
        if may_bind and self.attempts.backoff(self.now):
            return inconclusive

        try:
            return Result.PASSED if await self._exists(reference) else Result.FAILED
        except Forbidden:
            return Result.UNTESTABLE
        except IdentityError as error:
            if may_bind:
                count_failure(self.attempts, error, self.now)
            return inconclusive

    async def _exists(self, reference: Reference) -> bool:
        access = self.identity.access
        if reference.kind == "domain":
            return bool(await self._domain_id(reference))
        if reference.kind == "role":
            return await self._has_role(reference.name)
        if reference.id:
            return await access.has_group(reference.id)

        domain = await self._domain_id(reference.domain)
        if not domain:
            return False
        if reference.kind == "project":
            return bool(await access.project(domain, reference.name))

        is_declared = domain == self.state.domain_id and reference.name in group_names(self.state.declared.spec)
        return is_declared or bool(await access.group(domain, reference.name))

    async def _domain_id(self, domain: Reference | None) -> str:
        if domain is None or domain.label == (self.state.domain_id if domain.id else self.state.domain_name):
            return self.state.domain_id

        if domain not in self.domain_ids:
            found = await (self.identity.domain(domain.id) if domain.id else self.identity.domain_named(domain.name))
            self.domain_ids[domain] = found.id if found else ""
        return self.domain_ids[domain]

    async def _has_role(self, name: str) -> bool:
        """Whether the role exists, either globally or in a domain. A rule may also name a role of the user's domain."""
        if self.global_roles is None:
            self.global_roles = await self.identity.access.roles(self.needed_roles)
        if name in self.global_roles:
            return True

        for domain in filter(None, (self.state.domain_id, *self.domain_ids.values())):
            if await self.identity.access.domain_role(domain, name):
                return True
        return False
