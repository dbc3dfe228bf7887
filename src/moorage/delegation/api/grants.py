"""Handlers of `/v4/service-grants`."""

import re
from collections.abc import Sequence
from contextlib import suppress
from datetime import datetime

import orjson
from aiohttp import web

from moorage.core.meta import JsonObject
from moorage.delegation.context import Context
from moorage.delegation.errors import Unavailable, invalid_request
from moorage.delegation.grants import creation, models, operations, search
from moorage.delegation.grants.checks import Check, Checks
from moorage.delegation.grants.limits import second_hop_warnings
from moorage.delegation.grants.models import GrantCreateBody, GrantQuery, PausedReason
from moorage.delegation.workloads.comparison import ComparisonBody, compare
from moorage.delegation.workloads.models import WorkloadId

from .requests import LISTENER, read_json, read_query, user, user_or_service
from .responses import json_response, page_response


class Grant(models.Grant):
    """A grant as the API returns it."""

    paused_reason: PausedReason | None = None
    """The setting or the change in Keystone that keeps an enabled grant from working until it is reverted."""
    grantee_name: str | None = None
    """A workload's name, or a service's current display name even if it is disabled. The ETag does not cover it."""
    membership_expires_at: datetime | None = None
    """The last known end of the federated group membership that a role depends on. The ETag does not cover it."""
    notice: str | None = None
    """Text to show to the grantor: about such a membership, or services that a new limited grant may lack. Both fields
    are absent unless they apply."""
    check: Check | None = None
    """What a redemption would find now. Only a list with `X-Check-Access: true` has it, unless Keystone fails."""


async def create_grant(ctx: Context, request: web.Request) -> web.Response:
    """Grant some of the caller's roles on one project. An `Idempotency-Key` header makes retries safe for a day."""
    body = await read_json(request, GrantCreateBody)
    key = request.headers.get("Idempotency-Key", "")
    if not re.fullmatch(r"[ -~]{0,255}", key):
        raise invalid_request("Idempotency-Key: must be at most 255 ASCII characters")
    created = await creation.create_grant(ctx, await user(ctx, request), body.service_grant, key)
    [grant] = await _views(ctx, request, [created])

    if created.services:
        with suppress(Unavailable):  # the caller must learn that the grant exists
            if warnings := list(second_hop_warnings(created.services, await ctx.keystone.service_types())):
                grant["notice"] = ". ".join(filter(None, [grant.get("notice"), *warnings]))

    return json_response({"service_grant": grant}, 201, {"Location": grant["links"]["self"]})


async def list_grants(ctx: Context, request: web.Request) -> web.Response:
    """List the caller's grants and those that the caller administers. Follow `links.next` even after a short page.

    `complete` is false if the caller may not see every grant that could match.
    """
    query = read_query(request, GrantQuery)
    caller = await user_or_service(ctx, request)

    # An older node ignores a header, but would refuse a parameter.
    checks = Checks(ctx) if request.headers.get("X-Check-Access") == "true" else None

    grants, more = await search.list_grants(ctx, caller, query, checks)

    markers = [search.marker_of(grant, query) for grant in grants]
    views = dict(zip(markers, await _views(ctx, request, grants, checks), strict=True))
    is_complete = await search.is_complete(ctx, caller, query)
    return page_response(request, query, "service_grants", views, more, complete=is_complete)


async def show_grant(ctx: Context, request: web.Request) -> web.Response:
    """Show a grant. The ETag is its version, plus any `paused_reason`.

    A resolver gets 410 for a recently deleted grant.
    """
    caller = await user_or_service(ctx, request)
    grant = await operations.show_grant(ctx, caller, request.match_info["grant_id"])
    [view] = await _views(ctx, request, [grant])
    etag = f"{grant.version}-{view['paused_reason']}" if view["paused_reason"] else str(grant.version)
    headers = {"ETag": f'"{etag}"'}
    if caller.is_resolver:
        headers["Cache-Control"] = f"private, max-age={ctx.config.delegation.service_token_lifetime}"
    if any(tag.value == etag for tag in request.if_none_match or ()):
        return web.Response(status=304, headers=headers)
    return json_response({"service_grant": view}, headers=headers)


async def delete_grant(ctx: Context, request: web.Request) -> web.Response:
    """Revoke a grant, as its grantor, its grantee or an administrator."""
    await operations.delete_grant(ctx, await user_or_service(ctx, request), request.match_info["grant_id"])
    return web.Response(status=204)


async def compare_token(ctx: Context, request: web.Request) -> web.Response:
    """Compare a token's claims and key ID with the grants of a workload that the caller can see. Changes nothing."""
    body = await read_json(request, ComparisonBody)
    workload = WorkloadId(request.match_info["project_id"], request.match_info["workload_name"])

    comparison = await compare(ctx, await user(ctx, request), workload, body.unsigned_token)
    # Pydantic serializes this, because a claim can be an integer that is too large for orjson.
    return json_response({"comparison": orjson.Fragment(comparison.to_bytes())})


async def _views(
    ctx: Context, request: web.Request, grants: Sequence[models.Grant], checks: Checks | None = None
) -> list[JsonObject]:
    url = f"{request.app[LISTENER].endpoint}/v4/service-grants"
    paused = await operations.paused_reasons(ctx, grants)
    clients = await operations.grantee_clients(ctx, grants)
    names = {id: client.policy.display_name for id, client in clients.items() if client}
    checked = await checks.of(grants) if checks else {}

    views = []
    for grant in grants:
        view = grant.model_dump(mode="json", exclude={"loss", "federation", "ends_with_credential"})
        view["paused_reason"] = paused.get(grant.id)
        view["grantee_name"] = names.get(grant.grantee_client_id or "")
        view["links"] = {"self": f"{url}/{grant.id}"}
        if grant.id in checked:
            view["check"] = checked[grant.id].model_dump(mode="json")
        if not grant.services:
            del view["services"]
        if grant.workload:
            view["grantee_name"] = grant.workload.name
            view["links"]["workload"] = grant.workload.url(ctx.config.oauth2.public_endpoint)
        if grant.enabled and grant.federation and (lapse := grant.federation.lapse):
            view["membership_expires_at"] = lapse.model_dump(mode="json")["at"]
            view["notice"] = lapse.notice
        views.append(view)
    return views
