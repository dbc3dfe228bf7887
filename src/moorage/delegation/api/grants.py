"""Handlers of `/v4/service-grants`."""

from __future__ import annotations

import re

from aiohttp import web

from moorage.core.meta import JsonObject
from moorage.delegation.context import Context
from moorage.delegation.errors import invalid_request
from moorage.delegation.grants import creation, operations
from moorage.delegation.grants.models import Grant, GrantCreateBody, GrantQuery

from .requests import LISTENER, read_json, read_query, user, user_or_service
from .responses import json_response, page_response


async def create_grant(ctx: Context, request: web.Request) -> web.Response:
    """Grant some of the caller's roles on one project. An `Idempotency-Key` header makes retries safe for a day."""
    body, key = await read_json(request, GrantCreateBody), request.headers.get("Idempotency-Key", "")
    if not re.fullmatch(r"[ -~]{0,255}", key):
        raise invalid_request("Idempotency-Key: must be at most 255 ASCII characters")
    grant = _view(request, await creation.create_grant(ctx, await user(ctx, request), body.service_grant, key))
    return json_response({"service_grant": grant}, 201, {"Location": grant["links"]["self"]})


async def list_grants(ctx: Context, request: web.Request) -> web.Response:
    """List the caller's grants and those that the caller administers. Follow `links.next` even after a short page."""
    query = read_query(request, GrantQuery)
    grants, more = await operations.list_grants(ctx, await user_or_service(ctx, request), query)
    return page_response(request, query, "service_grants", {grant.id: _view(request, grant) for grant in grants}, more)


async def show_grant(ctx: Context, request: web.Request) -> web.Response:
    """Show a grant. The ETag is its version. A resolver gets 410 for a recently deleted grant."""
    caller = await user_or_service(ctx, request)
    grant = await operations.show_grant(ctx, caller, request.match_info["grant_id"])
    headers = {"ETag": f'"{grant.version}"'}
    if caller.is_resolver:
        headers["Cache-Control"] = f"private, max-age={ctx.config.delegation.service_token_lifetime}"
    if any(tag.value == str(grant.version) for tag in request.if_none_match or ()):
        return web.Response(status=304, headers=headers)
    return json_response({"service_grant": _view(request, grant)}, headers=headers)


async def delete_grant(ctx: Context, request: web.Request) -> web.Response:
    """Revoke a grant, as its grantor, its grantee or an administrator."""
    await operations.delete_grant(ctx, await user_or_service(ctx, request), request.match_info["grant_id"])
    return web.Response(status=204)


def _view(request: web.Request, grant: Grant) -> JsonObject:
    url = f"{request.app[LISTENER].endpoint}/v4/service-grants/{grant.id}"
    return grant.model_dump(mode="json") | {"links": {"self": url}}
