"""Create, read, update and delete clients."""

import uuid
from collections.abc import Callable, Iterable

from moorage.delegation.audit.events import Event
from moorage.delegation.context import Context
from moorage.delegation.errors import not_found
from moorage.delegation.grants.lifecycle import disable_client_grants
from moorage.delegation.identity.caller import Caller
from moorage.delegation.identity.keystone import require_domain
from moorage.delegation.models import utcnow
from moorage.delegation.spiffe.ids import parse_pattern
from moorage.delegation.store.base import Transaction

from . import rules
from .models import Client, ClientCreate, ClientUpdate, DelegatableService


async def create_client(ctx: Context, caller: Caller, domain_id: str, request: ClientCreate) -> Client:
    await ctx.policy.enforce_change("oauth2_client:create", caller, {"domain_id": domain_id})
    await require_domain(ctx.keystone, domain_id)
    now = utcnow()
    blank = Client(
        client_id=str(uuid.uuid4()),
        provider_id=request.provider_id,
        domain_id=domain_id,
        token_endpoint_auth_method=request.token_endpoint_auth_method,
        created_at=now,
        updated_at=now,
    )
    client = rules.apply_update(blank, request, await _requested_ceiling(ctx, domain_id, request))
    rules.check_client(client, None, ctx.config)

    async def prepare(transaction: Transaction) -> Event:
        rules.check_conflicts(client, await ctx.clients.all_for_update(transaction))
        await ctx.keys.ensure(domain_id)
        ctx.clients.add(transaction, client)
        return _event("oauth2_client.create", caller, None, client)

    await ctx.audit.transact(ctx.store, prepare)
    return client


async def update_client(ctx: Context, caller: Caller, domain_id: str, name: str, request: ClientUpdate) -> Client:
    await ctx.policy.enforce_change("oauth2_client:update", caller, {"domain_id": domain_id})
    ceiling = await _requested_ceiling(ctx, domain_id, request)

    def prepare(transaction: Transaction, old: Client, registered: list[Client]) -> Event | None:
        new = rules.apply_update(old, request, ceiling)
        if new.to_bytes() == old.to_bytes():
            return None
        new = new.model_copy(update={"updated_at": utcnow()})
        rules.check_client(new, old, ctx.config)
        rules.check_conflicts(new, registered)
        ctx.clients.save(transaction, new)
        return _event("oauth2_client.delegation.update", caller, old, new)

    await _change(ctx, domain_id, name, prepare)
    return _require(_named(await ctx.clients.all(), domain_id, name))


async def delete_client(ctx: Context, caller: Caller, domain_id: str, name: str) -> None:
    """Delete a client. That alone makes its grants unusable; marking them is for the users' information."""
    await ctx.policy.enforce_change("oauth2_client:delete", caller, {"domain_id": domain_id})

    def prepare(transaction: Transaction, old: Client, _registered: list[Client]) -> Event:
        new = old.model_copy(update={"enabled": False, "deleted_at": utcnow()})
        ctx.clients.save(transaction, new)
        ctx.grants.schedule_client_cleanup(transaction, old.client_id)
        return _event("oauth2_client.delete", caller, old, new)

    deleted = await _change(ctx, domain_id, name, prepare)
    await disable_client_grants(ctx, deleted.client_id, limit=100)  # maintenance does the rest


async def _change(
    ctx: Context, domain_id: str, name: str, edit: Callable[[Transaction, Client, list[Client]], Event | None]
) -> Client:
    """Edit a client, and return its former state.

    This writes even if the client is missing or needs no change. Otherwise an earlier request that got 503 could still
    create or enable it afterwards.
    """
    old: Client | None = None

    async def prepare(transaction: Transaction) -> Event | None:
        nonlocal old
        registered = await ctx.clients.all_for_update(transaction)
        ctx.clients.fence(transaction)
        old = _named(registered, domain_id, name)
        return edit(transaction, old, registered) if old else None

    await ctx.audit.transact(ctx.store, prepare)
    return _require(old)


async def show_client(ctx: Context, caller: Caller, domain_id: str, name: str) -> Client:
    await ctx.policy.enforce("oauth2_client:show", caller, {"domain_id": domain_id})
    return _require(_named(await ctx.clients.all(), domain_id, name))


async def list_clients(ctx: Context, caller: Caller, domain_id: str) -> list[Client]:
    await ctx.policy.enforce("oauth2_client:list", caller, {"domain_id": domain_id})
    clients = [client for client in await ctx.clients.all() if client.domain_id == domain_id]
    if not clients:
        await require_domain(ctx.keystone, domain_id)
    return clients


async def list_delegatable_services(ctx: Context, caller: Caller) -> list[DelegatableService]:
    await ctx.policy.enforce("delegatable_service:list", caller, {})
    services = [
        DelegatableService(
            client_id=client.client_id,
            unlimited_roles=client.unlimited_roles,
            **client.policy.model_dump(exclude={"token_rate_limit"}),
        )
        for client in await ctx.clients.all()
        if client.delegation and client.serves(caller.user_domain_id)
    ]
    return sorted(services, key=lambda service: (service.display_name, service.client_id))


async def _requested_ceiling(ctx: Context, domain_id: str, request: ClientUpdate) -> tuple[str, ...] | None:
    update = request.delegation
    if update is None or not update.model_fields_set & {"max_role_ids", "max_roles"}:
        return None
    roles = await ctx.keystone.roles() + await ctx.keystone.roles(domain_id)
    return rules.resolve_ceiling(update, roles, await ctx.keystone.implied_roles.refresh())


def _named(clients: Iterable[Client], domain_id: str, name: str) -> Client | None:
    return next((client for client in clients if (client.domain_id, client.provider_id) == (domain_id, name)), None)


def _require(client: Client | None) -> Client:
    if client is None:
        raise not_found("client")
    return client


def _event(name: str, caller: Caller, old: Client | None, new: Client) -> Event:
    details = {
        "old": old.model_dump(mode="json") if old else None,
        "new": new.model_dump(mode="json"),
        "trust_domain_wildcard": any(parse_pattern(text).segments == ("*",) for text in new.spiffe_ids),
    }
    return Event(name, caller, new.client_id, details)
