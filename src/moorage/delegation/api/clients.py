"""Handlers of the client registry and of `/v4/delegatable-services`."""

from aiohttp import web

from moorage.delegation.clients import operations
from moorage.delegation.clients.models import (
    Client,
    ClientCreateBody,
    ClientQuery,
    ClientUpdateBody,
    DelegatableServiceQuery,
)
from moorage.delegation.context import Context
from moorage.delegation.models import Record

from .requests import read_json, read_query, service, user
from .responses import json_response, paginate


class OwnClient(Record):
    client_id: str
    domain_id: str
    display_name: str | None


async def create_client(ctx: Context, request: web.Request) -> web.Response:
    """Register a service."""
    body = await read_json(request, ClientCreateBody)
    caller = await user(ctx, request)
    client = await operations.create_client(ctx, caller, request.match_info["domain_id"], body.oauth2_client)
    return _response(client, 201)


async def list_clients(ctx: Context, request: web.Request) -> web.Response:
    """List a domain's clients."""
    query = read_query(request, ClientQuery)
    clients = await operations.list_clients(ctx, await user(ctx, request), request.match_info["domain_id"])
    matching = {client.client_id: client for client in clients if query.enabled in (None, client.enabled)}
    return paginate(request, query, "oauth2_clients", matching)


async def show_client(ctx: Context, request: web.Request) -> web.Response:
    """Show a client."""
    return _response(await operations.show_client(ctx, await user(ctx, request), *_address(request)))


async def update_client(ctx: Context, request: web.Request) -> web.Response:
    """Change the given fields of a client.

    Existing grants follow its role ceiling and switches, but keep their expiry.
    """
    body = await read_json(request, ClientUpdateBody)
    caller = await user(ctx, request)
    return _response(await operations.update_client(ctx, caller, *_address(request), body.oauth2_client))


async def delete_client(ctx: Context, request: web.Request) -> web.Response:
    """Delete a client and permanently disable its grants."""
    await operations.delete_client(ctx, await user(ctx, request), *_address(request))
    return web.Response(status=204)


async def list_delegatable_services(ctx: Context, request: web.Request) -> web.Response:
    """List the services that the caller may delegate to, with their ceilings."""
    query = read_query(request, DelegatableServiceQuery)
    services = await operations.list_delegatable_services(ctx, await user(ctx, request))
    matching = {item.client_id: item for item in services if query.name in (None, item.display_name)}
    return paginate(request, query, "delegatable_services", matching)


async def show_own_client(ctx: Context, request: web.Request) -> web.Response:
    """Show the client that the caller's SVID belongs to, so that a service need not be configured with its ID."""
    client = (await service(ctx, request)).client
    own = OwnClient(client_id=client.client_id, domain_id=client.domain_id, display_name=client.policy.display_name)
    return json_response({"client": own.model_dump()})


def _address(request: web.Request) -> tuple[str, str]:
    return request.match_info["domain_id"], request.match_info["provider_id"]


def _response(client: Client, status: int = 200) -> web.Response:
    return json_response({"oauth2_client": client.model_dump(mode="json")}, status)
