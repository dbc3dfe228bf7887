"""Serve the Identity reads that a client makes about its own delegated token, which Keystone would reject.

Responses contain only what the token already holds, the catalog, and the projects that its roles may read.
"""

import re
from typing import Final
from urllib.parse import unquote

from aiohttp import web

from moorage.core.meta import JsonObject
from moorage.delegation.context import Context
from moorage.delegation.errors import forbidden, invalid_request
from moorage.delegation.tokens.audience import covers, parse_audience
from moorage.delegation.tokens.claims import Claims, OpenStackContext
from moorage.delegation.tokens.signing import InvalidToken
from moorage.delegation.tokens.validation import caller_from_claims, unauthorized, validate
from moorage.delegation.tokens.views import point_identity_at, v3_catalog

from .responses import json_response

_PROJECTS_PATH: Final = re.compile(r"/projects(?:/(?P<id>[^/]+))?")
_PROJECT_FILTERS: Final = ("name", "domain_id", "parent_id", "enabled")


async def read_own(ctx: Context, request: web.Request, path: str, token: str) -> web.Response:
    try:
        claims = await validate(ctx, token, None)  # its holder can read these from the token, whatever its audience
    except InvalidToken:
        raise unauthorized() from None
    if request.method in ("GET", "HEAD"):
        links = {"self": f"{ctx.config.oauth2.public_endpoint}/v3{path}", "previous": None, "next": None}
        if path == "/auth/catalog":
            return json_response({"catalog": await catalog(ctx, claims), "links": links})
        if body := _documents(claims.openstack_context, links).get(unquote(path)):
            return json_response(body)
        if (match := _PROJECTS_PATH.fullmatch(path)) and await _may_read_projects(ctx, claims):
            return json_response(await _read_projects(ctx, request, match["id"], links))
    raise forbidden(
        "Keystone does not accept delegated tokens, so they can read only their own catalog, user, project and domains,"
        " each by its ID, and other projects if their roles and audience allow it;"
        " send this request with the user's own token",
        "delegated_chain",
    )


async def catalog(ctx: Context, claims: Claims) -> list[JsonObject]:
    """Build a delegated token's catalog. Its identity endpoints are this service's, which accepts the token."""
    keystone = ctx.keystone
    registered = await keystone.services.get()
    endpoints = await keystone.endpoints.get()
    tied = await keystone.endpoint_filter.endpoints(claims.subject.project_id) if endpoints else None

    if tied is None:
        services = v3_catalog(claims, registered, endpoints)
    else:
        # Keystone omits services without endpoints only from a filtered catalog.
        services = [service for service in v3_catalog(claims, registered, tied) if service["endpoints"]]

    point_identity_at(f"{ctx.config.oauth2.public_endpoint}/v3", services)
    return services


async def _may_read_projects(ctx: Context, claims: Claims) -> bool:
    audience = parse_audience(claims.aud, claims.subject.user_domain_id)
    return covers(audience, ["identity"]) and await ctx.policy.allows("project:read", caller_from_claims(claims), {})


async def _read_projects(ctx: Context, request: web.Request, quoted_id: str | None, links: JsonObject) -> JsonObject:
    """Show one project, or search for projects.

    Nova checks the project of a quota by its ID. Heat also searches by name.
    """
    if quoted_id:
        return await ctx.keystone.projects.show(unquote(quoted_id))

    if not set(request.query).issubset(_PROJECT_FILTERS):
        raise invalid_request(f"query: a delegated token can filter projects only by {', '.join(_PROJECT_FILTERS)}")

    return {"projects": await ctx.keystone.projects.search(dict(request.query)), "links": links}


def _documents(scope: OpenStackContext, links: JsonObject) -> dict[str, JsonObject]:
    """Return the response bodies by path."""

    def entity(id: str, name: str, **more: object) -> JsonObject:
        return {"id": id, "name": name, "enabled": True, "description": None, **more}

    user = entity(scope.user_id, scope.user_name, domain_id=scope.user_domain_id)
    project = entity(scope.project_id, scope.project_name, domain_id=scope.project_domain_id, is_domain=False)
    domains = {scope.user_domain_id: scope.user_domain_name, scope.project_domain_id: scope.project_domain_name}
    projects = {"projects": [project], "links": links}
    return {
        "/auth/projects": projects,
        f"/users/{scope.user_id}": {"user": user},
        f"/users/{scope.user_id}/projects": projects,
        f"/projects/{scope.project_id}": {"project": project},
        **{f"/domains/{id}": {"domain": entity(id, name)} for id, name in domains.items()},
    }
