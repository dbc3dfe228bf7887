"""Identify a client by its X.509-SVID or JWT-SVID."""

import time
from contextlib import suppress
from dataclasses import dataclass

import structlog

from moorage.delegation import metrics
from moorage.delegation.audit.events import Event
from moorage.delegation.config import MAX_CLOCK_SKEW
from moorage.delegation.context import Context
from moorage.delegation.errors import ApiError, invalid_client
from moorage.delegation.identity.caller import AuthType, Caller
from moorage.delegation.spiffe.assertions import Assertion, verify_assertion
from moorage.delegation.spiffe.ids import SpiffeId, matches, parse_pattern
from moorage.delegation.store.base import Transaction

from .models import AuthMethod, Client

_log = structlog.get_logger(__name__)


@dataclass(frozen=True, slots=True)
class AuthenticatedClient:
    client: Client
    spiffe_id: SpiffeId

    @property
    def caller(self) -> Caller:
        return Caller(AuthType.SVID, client_id=self.client.client_id, spiffe_id=str(self.spiffe_id))


async def authenticate_svid(
    ctx: Context, spiffe_id: SpiffeId, method: AuthMethod, domain_id: str | None, claimed_id: str
) -> AuthenticatedClient:
    """Find the client of a verified SVID. The caller learns only that this failed; the log says why."""
    bucket = ("unregistered", spiffe_id)
    ctx.limiter.check(bucket, ctx.default_limit)
    client = await ctx.clients.find_by_svid(spiffe_id)
    if client is None:
        ctx.limiter.charge(bucket, ctx.default_limit)
        reason = "no enabled client has this SPIFFE ID"
    elif client.token_endpoint_auth_method != method:
        reason = f"the client is registered for {client.token_endpoint_auth_method}"
    elif claimed_id not in ("", client.client_id):
        reason = "client_id names another client"
    elif domain_id is not None and not client.serves(domain_id):
        reason = f"the URL has the domain ID {domain_id!r}, but the client serves only {client.domain_id!r}"
    else:
        return AuthenticatedClient(client, spiffe_id)
    _log.info("client_authentication_failed", spiffe_id=str(spiffe_id), reason=reason)
    raise invalid_client()


async def authenticate_assertion(
    ctx: Context, text: str, domain_id: str | None, claimed_id: str
) -> AuthenticatedClient:
    """Accept a JWT-SVID once. Nothing is stored or charged to a client before the signature is verified.

    Args:
        domain_id: the domain of the token endpoint, or None at any other endpoint.
    """
    if ctx.bundles is None:
        raise invalid_client()

    await ctx.keystone.check_clock()
    audiences = ctx.config.api_urls() if domain_id is None else ctx.config.token_urls(domain_id)
    assertion = await verify_assertion(text, audiences, ctx.bundles, ctx.bundles.options, time.time())
    service = await authenticate_svid(ctx, assertion.spiffe_id, "private_key_jwt", domain_id, claimed_id)
    await use_assertion(ctx, assertion, service.caller, domain_id)
    return service


async def use_assertion(ctx: Context, assertion: Assertion, caller: Caller, domain_id: str | None) -> None:
    """Record the only use of a verified JWT-SVID, or raise `invalid_client`."""
    if assertion.issued_at <= ctx.restored_at:
        raise invalid_client("client_assertion: issued before the store was restored; fetch a new JWT-SVID")
    key = f"assertion/{assertion.replay_id}"
    transaction = Transaction()
    transaction.expect(key, None)
    # One skew for the issuer's clock, one for that of the node that deletes the record, and one for slow requests.
    transaction.put(key, keep_until=assertion.expires_at + 3 * MAX_CLOCK_SKEW)
    if await ctx.store.commit(transaction):
        return
    metrics.ASSERTION_REPLAYS.inc()
    with suppress(ApiError):  # a captured assertion must not be enough to flood the audit log
        ctx.limiter.charge(("replay", assertion.spiffe_id), ctx.default_limit)
        event = Event("client_assertion.replay", caller, assertion.replay_id, {"domain_id": domain_id})
        ctx.audit.enqueue(event, "failure", "invalid_client")
    raise invalid_client("client_assertion: already used; fetch a new JWT-SVID")


def check_grant_type(client: Client, grant_type: str) -> None:
    if not client.may_use(grant_type):
        raise ApiError(400, "unauthorized_client", "grant_type: not enabled in this client's delegation policy")


async def reload_client(ctx: Context, service: AuthenticatedClient, domain_id: str, grant_type: str) -> Client:
    """Read the client again after the slow Keystone reads, so that a concurrent change takes effect."""
    client = await ctx.clients.get(service.client.client_id)
    patterns = {str(service.spiffe_id), str(service.spiffe_id.wildcard)}
    if client is None or not client.serves(domain_id) or patterns.isdisjoint(client.spiffe_ids):
        raise invalid_client()
    check_grant_type(client, grant_type)
    return client


async def caller_from_svid(ctx: Context, spiffe_id: SpiffeId) -> Caller:
    """Describe a mutual TLS peer of the grant API. An unregistered one is authenticated but owns nothing."""
    client = await ctx.clients.find_by_svid(spiffe_id)
    registered = client is not None and client.token_endpoint_auth_method == "tls_client_auth"  # noqa: S105
    resolvers = map(parse_pattern, ctx.config.delegation.resolver_spiffe_ids)
    return Caller(
        AuthType.SVID,
        client_id=client.client_id if client and registered else "",
        spiffe_id=str(spiffe_id),
        is_resolver=any(matches(pattern, spiffe_id) for pattern in resolvers),
    )
