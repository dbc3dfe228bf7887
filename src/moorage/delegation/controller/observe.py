"""Read the resource, its credentials, its client and the roles that it names, and probe the service."""

from dataclasses import replace
from functools import partial
from typing import Final
from weakref import WeakKeyDictionary

from moorage.core.health import Check, Result
from moorage.core.meta import Key, key_of
from moorage.http.sessions import Sessions
from moorage.kube.resources import SECRETS
from moorage.openstack.identity.tokens import Tokens
from moorage.runtime.context import ReconcileContext
from moorage.runtime.probes import Probe
from moorage.runtime.spec import Index

from .credentials import Credentials, read_credentials
from .errors import ReconcileError
from .registry import Registry
from .state import Observed, marker
from .types import KIND

BY_MARKER: Final = Index(KIND.resource, "marker", lambda obj: [marker(obj["metadata"]["uid"])])
_TOKENS: Final[WeakKeyDictionary[Sessions, Tokens]] = WeakKeyDictionary()
_LAST_CREDENTIALS: Final[WeakKeyDictionary[Sessions, dict[Key, tuple[str, Credentials]]]] = WeakKeyDictionary()
"""The UID of each resource, and the credentials that were last read for it."""
_SERVICE: Final = "Service"
_REJECTED: Final = "CredentialsRejected"
_OUTAGES: Final = ("ServiceUnavailable", "KeystoneUnavailable")


async def observe(ctx: ReconcileContext, key: Key) -> Observed | None:
    obj = ctx.cache.get(KIND.resource, key)
    if obj is None:
        _LAST_CREDENTIALS.get(ctx.http, {}).pop(key, None)
        return None

    state = Observed(KIND.parse(obj))
    spec = state.service.spec
    tokens = _TOKENS.setdefault(ctx.http, Tokens(ctx.clock))
    try:
        credentials = _credentials(ctx, state)
    except ReconcileError as error:
        return replace(state, failure=error.outcome)

    registry = Registry(ctx.http.calls, credentials, tokens, spec)
    state = await _with_client(ctx, state, registry)
    if state.deleting:
        return state
    return replace(state, service_check=await check_service(ctx, state, registry, credentials))


def _credentials(ctx: ReconcileContext, state: Observed) -> Credentials:
    """Read the resource's Secret. One sync often prunes both, so a deletion may use the credentials last read."""
    service = state.service
    secret_key = Key(service.key.namespace, service.spec.credentials_secret_ref.name)
    secret = ctx.cache.get(SECRETS, secret_key)
    remembered = _LAST_CREDENTIALS.setdefault(ctx.http, {})

    uid, last = remembered.get(service.key, ("", None))
    if state.deleting and secret is None and last and uid == service.metadata.uid:
        return last

    credentials = read_credentials(secret_key, secret)
    remembered[service.key] = service.metadata.uid, credentials
    return credentials


async def _with_client(ctx: ReconcileContext, state: Observed, registry: Registry) -> Observed:
    spec = state.service.spec
    try:
        client = await registry.get()
        role_ids = await registry.role_ids(spec.max_roles) if spec.max_roles and not state.deleting else {}
    except ReconcileError as error:
        return replace(state, failure=error.outcome)

    owners = ctx.cache.list(KIND.resource, index=BY_MARKER.name, value=client.description) if client else ()
    marked_by = str(key_of(owners[0])) if owners else ""
    return replace(state, registry=registry, client=client, role_ids=role_ids, marked_by=marked_by)


async def check_service(ctx: ReconcileContext, state: Observed, registry: Registry, credentials: Credentials) -> Check:
    """Check that the service can issue tokens, and has the client. Without its SVID, no token can be requested."""
    target = f"{credentials.endpoint} {credentials.login.url}"
    if state.failure and state.failure.reason == _REJECTED:  # a probe would add to the failed logins
        return Check(_SERVICE, Result.FAILED, _REJECTED, state.failure.message, target)

    inputs = (credentials, state.failure is None)
    probe = Probe(_SERVICE, partial(_probe, registry, target), inputs, target)
    return await ctx.probes.check(ctx, (KIND.resource, state.service.key), probe)


async def _probe(registry: Registry, target: str) -> Check:
    """Check the service's readiness, and then look up the client.

    Readiness covers the store, the audit log and the trust bundle. The lookup covers Keystone.
    """
    try:
        await registry.check_readiness()
        await registry.get()
    except ReconcileError as error:
        result = Result.UNREACHABLE if error.outcome.reason in _OUTAGES else Result.FAILED
        return Check(_SERVICE, result, error.outcome.reason, error.outcome.message, target)
    return Check(_SERVICE, Result.PASSED, "ServiceResponds", "the delegation service is ready", target)
