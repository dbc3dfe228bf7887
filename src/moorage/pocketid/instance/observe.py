"""Observe an instance. Reading the version validates its credential, and further requests prove its rights."""

from collections import Counter
from contextlib import suppress
from datetime import datetime, timedelta
from typing import Final

from moorage.core.meta import JsonObject, Key, key_of, status_of
from moorage.pocketid import metrics
from moorage.pocketid.lifecycle.client_factory import (
    ServerCache,
    build_client,
    instance_info,
    prune_caches,
    server_cache,
)
from moorage.pocketid.lifecycle.credentials import ClientUnavailable, key_source
from moorage.pocketid.migrations import namespaces_to_record
from moorage.pocketid.rest.client import CLIENTS_WRITE, NEEDED_SCOPES, PocketID
from moorage.pocketid.rest.errors import (
    Forbidden,
    InvalidResponse,
    ListChanged,
    ListTooLarge,
    PocketIDError,
    RateLimited,
    ServerFailed,
    TooLarge,
    Unreachable,
)
from moorage.pocketid.rest.version import Version
from moorage.pocketid.settings import settings
from moorage.pocketid.tenancy.namespaces import unlisted_warning
from moorage.pocketid.tenancy.selection import home_instance, same_server
from moorage.pocketid.types.instance import KIND
from moorage.pocketid.types.oidcclient import KIND as CLIENT
from moorage.runtime.context import ReconcileContext
from moorage.runtime.projection import rolled_out

from .dependents import dependents_of, keys_for, namespaces_of_dependents
from .state import Dependents, FailureKind, InstanceState, ProbeFailure, ProbeResult
from .workload.observe import children, missing_right, with_inventory
from .workload.pods import tls_secret_name
from .workload.render import address

_CHECK_TTL: Final = timedelta(hours=1)


async def observe(ctx: ReconcileContext, key: Key) -> InstanceState | None:
    obj = ctx.cache.get(KIND.resource, key)
    if obj is None:
        metrics.forget(KIND.kind, key)
        prune_caches(ctx)
        return None

    instance = KIND.parse(obj)
    inherited = namespaces_to_record(obj, lambda: namespaces_of_dependents(ctx, key))
    is_external = instance.spec.external is not None
    denial = "" if is_external else missing_right(ctx)
    deployed = None if is_external or denial else await children(ctx, instance)

    workload = deployed.child(instance.spec.deployment_type, instance.metadata.name) if deployed else None
    tls_secret = tls_secret_name(workload["spec"]["template"]) if workload else None

    runs = is_external or rolled_out(workload)
    fault, probe = await _observe_server(ctx, obj) if runs else ("", None)
    responds = isinstance(probe, Version)

    state = InstanceState(
        instance,
        instance_info(obj).url if deployed is None else address(instance, serves_tls=bool(tls_secret)),
        fault,
        probe,
        settings().resync,
        ctx.now(),
        deployed,
        dependents_of(ctx, key) if instance.metadata.deletion_timestamp else Dependents(),
        keys_for(ctx, obj),
        size_warning=oversized_clients_warning(ctx, obj),
        issuer_warning=await _issuer_warning(ctx, obj) if responds and is_external else "",
        scope_warning=_scope_warning(ctx, obj) if responds and is_external else "",
        inherited_namespaces=tuple(inherited),
        namespace_warning=unlisted_warning(obj, inherited),
        has_users=await _has_users(ctx, obj) if responds and not is_external else None,
        tls_secret=tls_secret,
        missing_right=denial,
    )
    return await with_inventory(ctx, obj, state) if responds else state


async def _has_users(ctx: ReconcileContext, obj: JsonObject) -> bool | None:
    client = build_client(ctx, obj)
    try:
        return None if isinstance(client, ClientUnavailable) else await client.has_users()
    except PocketIDError:
        return None


async def _observe_server(ctx: ReconcileContext, obj: JsonObject) -> tuple[str, ProbeResult | None]:
    """Return the reason that no client could be built, or the probe result."""
    client = build_client(ctx, obj)
    if isinstance(client, ClientUnavailable):
        return client.why, None
    return "", await _probe(client, server_cache(ctx, client.url), obj, ctx.now())


async def _issuer_warning(ctx: ReconcileContext, obj: JsonObject) -> str:
    """Compare the server's issuer with the one in client Secrets. Applications reject tokens if they differ."""
    client = build_client(ctx, obj)
    expected = instance_info(obj).issuer
    if isinstance(client, ClientUnavailable):
        return ""
    checked = server_cache(ctx, client.url).issuers_checked
    if expected in checked and ctx.now() < checked[expected] + _CHECK_TTL:
        return ""
    try:
        issuer = await client.get_issuer()
    except PocketIDError:
        issuer = expected  # a proxy may expose only the API
    if issuer.rstrip("/") == expected:
        checked[expected] = ctx.now()
        return ""
    return (
        f"spec.appUrl: the server's issuer is {issuer[:200]!r}, but client Secrets have {expected!r};"
        " set this field to the issuer"
    )


async def _probe(client: PocketID, cache: ServerCache, instance: JsonObject, now: datetime) -> ProbeResult:
    if client.drop_refused_token():
        cache.scopes_checked.pop(client.reader, None)

    try:
        version = await client.get_current_version()
        if not version.is_supported:
            return version

        cache.note_version(version)
        return await _check_admin_access(client, cache, instance, now) or version
    except RateLimited as error:
        return ProbeFailure(FailureKind.UNREACHABLE, str(error), error.wait)
    except (Unreachable, ServerFailed) as error:
        return ProbeFailure(FailureKind.UNREACHABLE, str(error))
    except PocketIDError as error:
        return ProbeFailure(FailureKind.REFUSED, str(error))


async def _check_admin_access(
    client: PocketID, cache: ServerCache, instance: JsonObject, now: datetime
) -> ProbeFailure | None:
    """Require the right to change clients. Otherwise any user of a server could create a Ready instance for it."""
    try:
        with suppress(TooLarge, ListTooLarge, ListChanged):  # access was granted, and the clients report these
            await cache.clients.get(client.reader, client.outline_oidc_clients, now, settings().resync)
    except Forbidden as error:
        return _not_administrator(instance, f"list clients ({error})")
    except InvalidResponse as error:
        remedy = "if a proxy blocks the admin API, set spec.external.apiUrl to an address that reaches it"
        return ProbeFailure(FailureKind.REFUSED, f"{error}; {remedy}")

    if instance["spec"].get("external") is None:
        return None  # a deployed server's static key has every scope
    if CLIENTS_WRITE in await _missing_scopes(client, cache, now):
        return _not_administrator(instance, f"change clients, because it lacks the scope {CLIENTS_WRITE}")
    return None


async def _missing_scopes(client: PocketID, cache: ServerCache, now: datetime) -> tuple[str, ...]:
    """Check a credential once, and again only while it lacks a scope. One that it loses later fails the next write."""
    missing, checked_at = cache.scopes_checked.get(client.reader, ((), None))
    if checked_at is None or CLIENTS_WRITE in missing or (missing and now >= checked_at + _CHECK_TTL):
        missing = await client.missing_write_scopes()
        cache.scopes_checked[client.reader] = missing, now
    return missing


def _not_administrator(instance: JsonObject, action: str) -> ProbeFailure:
    secret, name = key_source(instance)
    message = (
        f'the credential in Secret {secret}, key "{name}", is valid but cannot {action}; use an administrator\'s API'
        f" key. On Pocket-ID 3, the key or client needs the scopes {', '.join(NEEDED_SCOPES)}"
    )
    return ProbeFailure(FailureKind.FORBIDDEN, message)


def _scope_warning(ctx: ReconcileContext, instance: JsonObject) -> str:
    """A credential may be limited to clients, so other missing scopes leave the instance Ready."""
    client = build_client(ctx, instance)
    if isinstance(client, ClientUnavailable):
        return ""

    missing, _ = server_cache(ctx, client.url).scopes_checked.get(client.reader, ((), None))
    return f"without the scopes {', '.join(missing)}, no change of those objects can be applied" if missing else ""


def oversized_clients_warning(ctx: ReconcileContext, instance: JsonObject) -> str:
    """Count truncated cache entries and name the namespace with the most.

    Only the instance reports this, so that tenants learn nothing about each other.
    """
    url = instance_info(instance).url
    truncated = server_cache(ctx, url).clients.matching(lambda client: not client.whole) if url else ()
    if not truncated:
        return ""
    ids = {client.id for client in truncated}
    message = f"{len(ids)} clients are too large for the shared cache and are fetched individually"
    namespaces = Counter(_namespaces(ctx, instance, ids))
    if not namespaces:
        return message
    namespace, count = min(namespaces.items(), key=lambda item: (-item[1], item[0]))
    return (
        f"{message}, {count} of them in namespace {namespace}: limit them with a ResourceQuota on"
        f" count/{CLIENT.resource.plural}.{CLIENT.resource.group}"
    )


def _namespaces(ctx: ReconcileContext, instance: JsonObject, ids: set[str]) -> list[str]:
    instances = ctx.cache.list(KIND.resource)
    return [
        key_of(item).namespace
        for item in ctx.cache.list(CLIENT.resource)
        if status_of(item).get("clientID") in ids
        and (there := home_instance(item, instances)) is not None
        and same_server(instance, there)
    ]
