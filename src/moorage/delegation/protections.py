"""The part of `moorage delegation check` that lists the options, clients and grants that lack a default protection."""

import time
from collections.abc import AsyncIterator, Iterator

from moorage.core.listing import join_limited

from .audit.retention_period import KEEP_ALL, retention_days
from .config import DelegationOptions
from .context import Context
from .grants.repository import ALL_GRANTS
from .grants.rules import check_record, required_credential
from .roles import imitates_label
from .workloads.models import WorkloadGrantee
from .workloads.rules import accepts_any_ref


async def missing_protections(ctx: Context) -> AsyncIterator[str]:
    for warning in _of_options(ctx.config.delegation):
        yield warning

    for source in (_of_roles, _of_clients, _of_grants):
        async for warning in source(ctx):
            yield warning


def _of_options(options: DelegationOptions) -> Iterator[str]:
    if not options.cascade_app_cred:
        yield "delegation.cascade_app_cred: is off, so a grant outlives the application credential that created it"

    if not options.actor_labels:
        yield "delegation.actor_labels: is off, so `not role:actor:...` in a policy stops nobody"

    if not options.is_written("audit_retention_days") and retention_days(options) == KEEP_ALL:
        yield (
            "delegation.audit_retention_days: this node has kept all audit files so far, and will until its disk is"
            " full. Write more days than the age of your oldest backup, or 0 if you delete old files yourself"
        )


async def _of_roles(ctx: Context) -> AsyncIterator[str]:
    if not ctx.config.delegation.actor_labels:
        return

    for role in await ctx.keystone.roles():
        if imitates_label(role.name):
            yield (
                f"delegation.actor_labels: Keystone has a role named {role.name!r}. It is never delegated, and"
                " policies take its holders for that actor. Rename it"
            )


async def _of_clients(ctx: Context) -> AsyncIterator[str]:
    for client in await ctx.clients.all():
        if client.unlimited_roles:
            yield (
                f"client {client.domain_id}/{client.provider_id}: may hold every role, including admin. Set its"
                " whole ceiling with `moorage delegation client update NAME --max-role ROLE`, or in spec.maxRoles"
            )


async def _of_grants(ctx: Context) -> AsyncIterator[str]:
    options = ctx.config.delegation
    outliving = []
    any_ref = []

    async for grant in ctx.grants.each(ALL_GRANTS):
        if check_record(grant, time.time()):
            continue
        if grant.created_via.app_cred_id and not required_credential(grant, options):
            outliving.append(grant.id)
        if isinstance(grant.grantee, WorkloadGrantee) and accepts_any_ref(grant.grantee, ctx.config):
            any_ref.append(grant.id)

    if outliving and options.cascade_app_cred:
        yield (
            f"delegation.cascade_app_cred: these grants outlive their application credential: {_listed(outliving)}."
            " Write `true` to cover them, which also disables those whose credential is already deleted"
        )

    if any_ref:
        yield (
            f"workloads: these grants accept a job on any branch or tag: {_listed(any_ref)}."
            " Unless that is intended, grant again with --claim ref=REF, and delete them"
        )


def _listed(grant_ids: list[str]) -> str:
    return join_limited(grant_ids, 20)
