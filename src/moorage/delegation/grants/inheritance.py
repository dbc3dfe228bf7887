"""Give a workload's new grant the roles and services of its older ones, so that no renewal or takeover widens it."""

import time
from collections.abc import Sequence

from moorage.delegation.context import Context
from moorage.delegation.workloads.models import WorkloadGrantee, WorkloadId

from .models import Grant, Grantee
from .rules import check_record


async def older_grants(ctx: Context, project_id: str, grantee: Grantee) -> list[Grant]:
    """Return the grants to the same job or service account, whatever its keys, with the one in effect first.

    If none works any more, those that have expired or were disabled count. That is when people grant again.
    """
    if not isinstance(grantee, WorkloadGrantee):
        return []

    workload = WorkloadId(project_id, grantee.name)
    listed = [grant for grant in await ctx.grants.of_workload(workload) if _has_subject_of(grant, grantee)]
    if usable := [grant for grant in listed if not check_record(grant, time.time())]:
        return usable

    ended = [grant for grant in await ctx.grants.ever_to_workload(workload) if _has_subject_of(grant, grantee)]
    return sorted(ended, key=lambda grant: grant.created_at, reverse=True)


def inherited_services(older: Sequence[Grant]) -> tuple[str, ...]:
    return next((grant.services for grant in older if grant.services), ())


def source_of_roles(older: Sequence[Grant], grantee: WorkloadGrantee) -> Grant | None:
    """The first older grant whose claims do not contradict the new grantee's, as the source of its roles.

    A grant that requires another value of a claim is for other jobs, which may well need other roles.
    """
    for grant in older:
        assert isinstance(grant.grantee, WorkloadGrantee)
        if all(grantee.claims.get(name, value) == value for name, value in grant.grantee.claims.items()):
            return grant

    return None


def _has_subject_of(grant: Grant, grantee: WorkloadGrantee) -> bool:
    assert isinstance(grant.grantee, WorkloadGrantee)
    return (grant.grantee.issuer, grant.grantee.subject) == (grantee.issuer, grantee.subject)
