"""List the grants that match a query, and say whether the caller can see all of them."""

import time
from collections.abc import AsyncIterator
from typing import Final

from moorage.core.meta import JsonObject
from moorage.delegation.clients.models import Client
from moorage.delegation.context import Context
from moorage.delegation.errors import forbidden
from moorage.delegation.identity.caller import AuthType, Caller
from moorage.delegation.workloads.models import WorkloadGrantee
from moorage.delegation.workloads.rules import resolve_issuer

from .checks import Checks
from .models import Grant, GrantQuery, Status
from .operations import grantee_clients, is_visible, paused_reasons
from .repository import ALL_GRANTS, age_marker, index
from .rules import check_record

_MAX_EXAMINED: Final = 2000
"""Grants examined per list request. A sparse filter gets a short page and a next link."""
_INDEXED_FILTERS: Final = ("grantor_user_id", "project_id", "grantee_client_id", "domain_id")


async def list_grants(
    ctx: Context, caller: Caller, query: GrantQuery, checks: Checks | None = None
) -> tuple[list[Grant], str | None]:
    """Return a page in scan order, and the marker from which to continue if there may be more.

    With `checks`, the filter by status uses their results instead of the stored state.
    """
    filters = _attributes(query)
    prefixes = await _listable_indexes(ctx, caller, query, filters)

    found: list[Grant] = []
    size = max(query.limit + 1, 50)
    batches = _batches_by_age if query.sort == "newest" else _batches_by_id
    more = None
    async for ids in batches(ctx, prefixes, query, size):
        grants = [grant for grant in await ctx.grants.get_many(list(ids.values())) if _has_parties(ctx, grant, query)]
        grants = [grant for grant in grants if filters.items() <= grant.attributes().items()]
        grants = await _filter_by_name(ctx, grants, query)
        for grant in await _filter_by_status(ctx, caller, grants, query, checks):
            if await is_visible(ctx, caller, grant):
                if len(found) == query.limit:
                    return found, marker_of(found[-1], query)
                found.append(grant)
        more = list(ids)[-1] if len(ids) == size else None
    return found, more


def marker_of(grant: Grant, query: GrantQuery) -> str:
    return age_marker(grant) if query.sort == "newest" else grant.id


async def _batches_by_id(
    ctx: Context, prefixes: list[str], query: GrantQuery, size: int
) -> AsyncIterator[dict[str, str]]:
    """Yield the IDs that one request examines, by their markers. A short batch ends the list."""
    marker = query.marker or ""
    for _ in range(0, _MAX_EXAMINED, size):
        ids = await ctx.grants.ids(prefixes, after=marker, limit=size, reverse=query.page_reverse)
        yield {id: id for id in ids}
        if len(ids) < size:
            return
        marker = ids[-1]


async def _batches_by_age(
    ctx: Context, prefixes: list[str], query: GrantQuery, size: int
) -> AsyncIterator[dict[str, str]]:
    """The same for the order `newest`."""
    ids = await ctx.grants.ids_by_age(prefixes)
    markers = sorted(ids, reverse=query.page_reverse)
    if after := query.marker:
        markers = [marker for marker in markers if (marker < after if query.page_reverse else marker > after)]

    for start in range(0, min(len(markers) + 1, _MAX_EXAMINED), size):
        yield {marker: ids[marker] for marker in markers[start : start + size]}


async def is_complete(ctx: Context, caller: Caller, query: GrantQuery) -> bool:
    """Whether the policy lets the caller see every grant that could match, judged by the query alone.

    The answer therefore reveals nothing about the grants that exist.
    """
    known = _attributes(query)
    if query.selects_workloads:
        known["grantee_type"] = "workload"
    if query.role == "grantee":
        known["grantee_user_id"] = caller.user_id

    targets = [known]
    if query.user_id:
        targets = [known | {party: query.user_id} for party in ("grantor_user_id", "grantee_user_id")]

    actions = ("service_grant:list", "service_grant:show")
    is_allowed = all([await ctx.policy.allows(action, caller, target) for target in targets for action in actions])
    return is_allowed and (not caller.is_delegated or query.project_id == caller.project_id)


def _attributes(query: GrantQuery) -> JsonObject:
    return query.model_dump(include={*_INDEXED_FILTERS, "enabled", "grantee_type", "workload"}, exclude_none=True)


def _has_parties(ctx: Context, grant: Grant, query: GrantQuery) -> bool:
    """Apply the filters by user, issuer and key."""
    if query.user_id and query.user_id not in (grant.grantor_user_id, grant.grantee_user_id):
        return False

    grantee = grant.grantee
    if not isinstance(grantee, WorkloadGrantee):
        return not query.selects_workloads

    if query.issuer and resolve_issuer(query.issuer, ctx.config).rstrip("/") != grantee.issuer.rstrip("/"):
        return False
    return not query.key_id or any(key.kid == query.key_id for key in grantee.keys)


async def _filter_by_name(ctx: Context, grants: list[Grant], query: GrantQuery) -> list[Grant]:
    named_ids = (query.named_ids or "").split(",")

    def matches(requested: str | None, id: str | None, name: str | None) -> bool:
        return requested is None or id in named_ids or _words(name or "") == _words(requested)

    grants = [grant for grant in grants if matches(query.grantor_name, grant.grantor_user_id, grant.grantor_name)]
    grants = [grant for grant in grants if matches(query.project_name, grant.target.project_id, grant.project_name)]

    if query.grantee_name:
        clients = await grantee_clients(ctx, grants)
        grants = [grant for grant in grants if matches(query.grantee_name, *_grantee(grant, clients))]

    return grants


async def _filter_by_status(
    ctx: Context, caller: Caller, grants: list[Grant], query: GrantQuery, checks: Checks | None
) -> list[Grant]:
    if not query.status:
        return grants

    refusals: dict[str, str | None] = dict(await paused_reasons(ctx, grants))
    if checks:  # a caller must not cause requests to Keystone for grants that they cannot see
        visible = [grant for grant in grants if await is_visible(ctx, caller, grant)]
        refusals |= {id: check.refusal for id, check in (await checks.of(visible)).items()}

    return [grant for grant in grants if _status(grant, refusals.get(grant.id)) == query.status]


def _grantee(grant: Grant, clients: dict[str, Client | None]) -> tuple[str | None, str | None]:
    if grant.workload:
        return grant.workload.name, grant.workload.name

    client = clients.get(grant.grantee_client_id or "")
    return grant.grantee_client_id or grant.grantee_user_id, client.policy.display_name if client else None


def _words(name: str) -> list[str]:
    return name.casefold().split()


def _status(grant: Grant, refusal: str | None) -> Status:
    if check_record(grant, time.time()) or refusal in ("revoked", "grantee_removed"):
        return "disabled"
    return "paused" if refusal else "active"


async def _listable_indexes(ctx: Context, caller: Caller, query: GrantQuery, filters: JsonObject) -> list[str]:
    """Choose the indexes to scan, so that other users' grants are not even read."""
    if caller.auth_type is AuthType.SVID:
        raise forbidden("a service cannot list grants; request them by ID")

    collections: dict[str, str | None]
    if query.role == "grantee":
        collections = {"grantee_user_id": caller.user_id}
    elif await ctx.policy.allows("service_grant:list", caller, {}):
        return [next((index(name, filters[name]) for name in _INDEXED_FILTERS if name in filters), ALL_GRANTS)]
    else:
        collections = {
            "grantor_user_id": caller.user_id,
            "grantee_user_id": caller.user_id if query.user_id else None,
            "project_id": caller.project_id,
            "domain_id": caller.domain_id,
        }
    prefixes = [
        index(name, value)
        for name, value in collections.items()
        if value and await ctx.policy.allows("service_grant:list", caller, {name: value})
    ]

    workload_grants = {"project_id": caller.project_id, "grantee_type": "workload"}
    if (
        caller.project_id
        and query.role is None
        and await ctx.policy.allows("service_grant:list", caller, workload_grants)
    ):
        prefixes.append(index("workload_project_id", caller.project_id))

    if not prefixes:
        raise forbidden("policy does not allow service_grant:list")
    return prefixes
