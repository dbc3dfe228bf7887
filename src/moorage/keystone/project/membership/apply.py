"""Grant and revoke a project's own roles. One failed request delays no other."""

from contextlib import suppress
from dataclasses import replace
from functools import partial

from moorage.core.listing import join_limited
from moorage.keystone.project.cloud import Cloud
from moorage.keystone.project.state import ProjectState
from moorage.openstack.identity.access import Grant
from moorage.openstack.identity.directory import is_mapped_id
from moorage.openstack.identity.errors import IdentityError, NotFound

from .holders import Holders
from .observe import note_grants
from .state import WriteRoles


async def write_roles(state: ProjectState, cloud: Cloud, plan: WriteRoles) -> ProjectState:
    membership = state.membership
    assert membership is not None
    holders = Holders(cloud, state.resource.key)
    domains = {item.grant: item.record.domain for item in membership.direct.members}

    failed = dict(membership.failed)
    for grant in (write.grant for write in plan.writes):
        request = partial(_revoke, cloud, grant) if plan.revokes else partial(cloud.identity.access.grant, grant)
        try:
            if is_mapped_id(grant.holder):  # Keystone reads the holder from their directory
                await holders.guarded(await holders.domain_id(domains[grant]) if grant in domains else "", request)
            else:
                await request()
        except IdentityError as error:
            failed[grant] = str(error)

    done = [write for write in plan.writes if write.grant not in failed]
    grants = {write.grant for write in done}
    existing = membership.direct.existing - grants if plan.revokes else membership.direct.existing | grants
    note_grants(cloud, membership.direct.project, existing)

    direct = replace(membership.direct, existing=existing)
    state = replace(state, membership=replace(membership, direct=direct, failed=failed))
    if plan.revokes:
        for write in done:
            state = state.with_event("RoleRevoked", f"revoked {write.description}: {write.why}")
    elif done:
        state = state.with_event("RolesGranted", f"granted {join_limited([write.description for write in done], 5)}")
    return state


async def _revoke(cloud: Cloud, grant: Grant) -> None:
    with suppress(NotFound):
        await cloud.identity.access.revoke(grant)
