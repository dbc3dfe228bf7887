"""Sign access tokens and verify their signatures. `validation` adds the live checks."""

import re
import time
import uuid
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Final

import orjson
from joserfc import jws
from joserfc.errors import JoseError

from moorage.delegation.audit.events import Event
from moorage.delegation.context import Context
from moorage.delegation.errors import ApiError, invalid_grant
from moorage.delegation.identity.caller import Caller
from moorage.delegation.identity.models import Access
from moorage.delegation.models import ID_PATTERN
from moorage.delegation.roles import LABEL_PREFIX, to_scope, without_imitations

from .audience import audience_claim, parse_audience
from .claims import Actor, Claims, ExchangeContext, GrantContext, OpenStackContext
from .keys import ALGORITHM, verification_key

MAX_TOKEN_BYTES: Final = 7500
"""Web servers commonly accept 8 kB per header. A client may send a token in two headers, and we accept 16 kB in all."""
_REGISTRY: Final = jws.JWSRegistry(algorithms=[ALGORITHM])
_MALFORMED: Final = (JoseError, ValueError, TypeError, KeyError, AttributeError, RecursionError)


class InvalidToken(Exception):
    """A token is not valid. The message says why and never contains the token."""


@dataclass(frozen=True, slots=True)
class Authorization:
    """Everything that was decided about a token before it is signed."""

    access: Access
    """The user and project, with the roles that the token will carry."""
    actor: Actor
    delegation: GrantContext | ExchangeContext
    methods: Sequence[str]
    audience: Sequence[str]
    deadlines: Sequence[float]
    """Times that the token must not outlive."""
    grant_version: int | None = None
    evidence: Mapping[str, object] = field(default_factory=dict)
    """Further details for the audit event."""


@dataclass(frozen=True, slots=True)
class IssuedToken:
    text: str = field(repr=False)
    claims: Claims


async def issue(
    ctx: Context, authorization: Authorization, event_name: str, initiator: Caller, target_id: str
) -> IssuedToken:
    """Sign a token with the key of the user's domain, and audit it before anyone can use it."""
    options = ctx.config.delegation
    access = authorization.access
    if options.actor_labels:
        access = replace(access, roles=without_imitations(access.roles))
        if not access.roles:
            raise ApiError(400, "invalid_scope", f"scope: roles named {LABEL_PREFIX}* are never delegated; use others")

    scope = OpenStackContext.from_access(access, authorization.actor.labels if options.actor_labels else ())
    keyring = await ctx.keys.ensure(scope.user_domain_id)

    now = int(time.time())
    expiry = int(min([now + options.service_token_lifetime, *authorization.deadlines]))
    if expiry <= now:
        raise invalid_grant("the delegated authority has expired")

    claims = Claims(
        iss=ctx.config.issuer(scope.user_domain_id),
        sub=scope.user_id,
        aud=audience_claim(scope.user_domain_id, authorization.audience),
        client_id=authorization.actor.client_id,
        act=authorization.actor,
        iat=now,
        nbf=now,
        exp=expiry,
        jti=str(uuid.uuid4()),
        amr=sorted({*authorization.methods, authorization.delegation.auth_method}),
        token_use="access",  # noqa: S106
        scope=to_scope(sorted(access.roles.values())),
        grant_version=authorization.grant_version,
        delegation_context=authorization.delegation,
        openstack_context=scope,
    )

    header = {"alg": ALGORITHM, "typ": "at+jwt", "kid": keyring.primary.kid}
    payload = claims.model_dump_json(exclude_none=True)
    text = jws.serialize_compact(header, payload, ctx.keys.signing_key(keyring), registry=_REGISTRY)
    if len(text) > MAX_TOKEN_BYTES:
        raise ApiError(
            400,
            "invalid_scope",
            f"scope: a token with these {len(access.roles)} roles would have {len(text)} bytes, and web servers refuse"
            f" more than {MAX_TOKEN_BYTES}; name fewer roles in scope, or lower the service's role ceiling",
        )

    await ctx.writability.require_room()
    event = Event(event_name, initiator, target_id, {**claims.audit_details(), **authorization.evidence})
    if options.audit_mode == "durable":
        await ctx.audit.record(event)
    else:
        ctx.audit.enqueue(event)

    return IssuedToken(text, claims)


def claimed_domain(token: str, issuer_prefix: str) -> str | None:
    """Return the domain that a token claims as its issuer, unverified, or None if it is not one of ours."""
    try:
        issuer: str = orjson.loads(jws.extract_compact(token.encode()).payload)["iss"]
        domain_id = issuer.removeprefix(issuer_prefix)
    except _MALFORMED:
        return None
    return domain_id if domain_id != issuer and re.fullmatch(ID_PATTERN, domain_id) else None


def is_delegated_token(ctx: Context, token: str) -> bool:
    return claimed_domain(token, ctx.config.issuer("")) is not None


async def verify(ctx: Context, token: str, expiry_window: int = 0) -> Claims:
    """Check a token's signature, issuer, audience, lifetime and the revocation list."""
    domain_id = claimed_domain(token, ctx.config.issuer(""))
    keyring = await ctx.keys.get(domain_id) if domain_id else None
    if keyring is None:
        raise InvalidToken("not issued by this service")

    await ctx.keystone.check_clock()
    now = time.time()
    try:
        signed = jws.extract_compact(token.encode())
        key = {key.kid: key for key in keyring.published(now)}[signed.protected["kid"]]
        if not jws.validate_compact(signed, verification_key(key), registry=_REGISTRY):
            raise InvalidToken("the signature is invalid")
        claims = Claims.model_validate_json(signed.payload)
        parse_audience(claims.aud, keyring.domain_id)
    except _MALFORMED:
        raise InvalidToken("malformed, or signed with an unknown key") from None

    if claims.openstack_context.user_domain_id != domain_id:
        raise InvalidToken("signed for a user of another domain")
    if not claims.nbf - ctx.config.clock_skew <= now < claims.exp + expiry_window:
        raise InvalidToken("expired or not yet valid")
    if claims.jti in keyring.revoked_jtis:
        raise InvalidToken("revoked")

    return claims
