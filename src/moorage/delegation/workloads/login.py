"""Log a workload in: find the grants that accept its token, and redeem the oldest one that can be used."""

import time
from collections.abc import Sequence
from dataclasses import replace
from typing import Final

from moorage.delegation.audit.events import Event
from moorage.delegation.clients.authentication import use_assertion
from moorage.delegation.context import Context
from moorage.delegation.errors import ApiError, Unavailable
from moorage.delegation.grants.models import Grant
from moorage.delegation.identity.caller import AuthType, Caller
from moorage.delegation.ratelimit import REFUSAL_LIMIT, Limit
from moorage.delegation.roles import NO_CEILING
from moorage.delegation.spiffe.assertions import Assertion, verify_assertion, verify_signature
from moorage.delegation.tokens.claims import Actor
from moorage.delegation.tokens.redemption import authorize_grant, issue_for_grant
from moorage.delegation.tokens.request import RedemptionRequest
from moorage.delegation.tokens.signing import IssuedToken

from .comparison import differences
from .keys import is_signed_by
from .models import WorkloadGrantee, WorkloadId
from .rules import is_svid_subject, max_token_lifetime, svid_issuer
from .tokens import WorkloadToken, parse_token

_PROJECT_REFUSAL_LIMIT: Final = Limit(5 * REFUSAL_LIMIT.burst, 5 * REFUSAL_LIMIT.per_minute)
"""Audited refusals of all workloads of a project, whose members can add workloads at will."""
_REFUSED: Final = "the workload's token was refused"
_REFUSAL: Final = (
    f"{_REFUSED}. A grant of this workload must have its issuer, subject, claims and key."
    " A member of the project can compare them with `openstack service grant check`"
)


class TokenRefused(ApiError):
    """`reason` is logged. It could reveal a grant, so the caller gets it only if key, subject and claims `matched`."""

    def __init__(self, reason: str, *, matched: bool = False) -> None:
        super().__init__(401, "unauthorized", f"{_REFUSED}. {reason}" if matched else _REFUSAL)
        self.reason = reason


async def log_in(ctx: Context, workload: WorkloadId, secret: str) -> IssuedToken:
    """Raise a 401 error for a refusal.

    Nothing is stored or charged for a token that no grant accepts. The project is charged only for authorized logins.
    """
    if not ctx.config.workloads.enabled:
        raise TokenRefused("grants to workloads are turned off")
    token = parse_token(secret)
    if token is None:
        raise TokenRefused("the secret is not a JWT of an acceptable size with sub and kid")

    await ctx.keystone.check_clock()
    if ctx.rollback.detected:
        await ctx.rollback.check()
    grants = await _accepting_grants(ctx, workload, token)

    try:
        assertion = await _check_validity(ctx, workload, token)
        _admit(ctx, workload, grants)
        if assertion:
            await use_assertion(ctx, assertion, _caller(workload), None)
        return await _redeem_oldest(ctx, workload, grants, token)
    except ApiError as error:
        if error.status < 500:
            _audit_refusal(ctx, workload, grants[0], token, error)
        raise


async def _accepting_grants(ctx: Context, workload: WorkloadId, token: WorkloadToken) -> list[Grant]:
    # This comes first, so that an issuer's outage does not reveal whether the workload has grants.
    try:
        shared_issuer = await _verified_shared_issuer(ctx, token)
    except ApiError:
        if accepting := await _accepting_without_issuer(ctx, workload, token):
            return accepting
        raise

    grants = await ctx.grants.of_workload(workload)
    if accepting := [grant for grant in grants if _accepts(grant, token, shared_issuer)]:
        return accepting

    causes = ["no grant has the token's issuer, subject, claims and key"]
    for grant in grants:
        field = next((difference.field for difference in differences(token, grant, ctx.config)), "the signing key")
        causes.append(f"{grant.id} differs in {field}")
    raise TokenRefused("; ".join(causes))


async def _accepting_without_issuer(ctx: Context, workload: WorkloadId, token: WorkloadToken) -> list[Grant]:
    """The workload's grants that accept a token without the keys of its listed issuer.

    A grant that carries its keys works during its listed issuer's outage.
    """
    listed = ctx.config.listed_issuer(token.issuer)
    if not (listed and listed.uploaded_keys):
        return []

    accepting = []
    for grant in await ctx.grants.of_workload(workload):
        if _accepts(grant, token, None):
            accepting.append(grant)
        elif _accepts(grant, token, token.issuer):
            break  # this grant may well accept the token, and a newer one would change the workload's user
    return accepting


def _accepts(grant: Grant, token: WorkloadToken, shared_issuer: str | None) -> bool:
    grantee = grant.grantee
    assert isinstance(grantee, WorkloadGrantee)

    if grantee.keys:
        keys = [key for key in grantee.keys if key.kid == token.key_id]
        is_authentic = any(is_signed_by(token.text, key) for key in keys) and token.issuer == grantee.issuer
    else:
        is_authentic = grantee.issuer == shared_issuer
    return is_authentic and token.has_claims_of(grantee)


async def _verified_shared_issuer(ctx: Context, token: WorkloadToken) -> str | None:
    """Return the listed issuer or the trust domain that signed the token, if one did."""
    if ctx.bundles and is_svid_subject(token.subject, ctx.config):
        try:
            await verify_signature(token.text, ctx.bundles)
        except Unavailable:
            raise
        except ApiError:
            return None
        return svid_issuer(ctx.config)

    issuer_keys = ctx.issuer_keys.get(token.issuer)
    key = await issuer_keys.find(token.key_id) if issuer_keys else None
    return token.issuer if key and is_signed_by(token.text, key) else None


async def _check_validity(ctx: Context, workload: WorkloadId, token: WorkloadToken) -> Assertion | None:
    """Check the audience and the times. Return a JWT-SVID, because it may be used only once."""
    audience = workload.url(ctx.config.oauth2.public_endpoint)

    if ctx.bundles and is_svid_subject(token.subject, ctx.config):
        options = ctx.bundles.options.model_copy(update={"assertion_single_audience": True})
        try:
            return await verify_assertion(token.text, [audience], ctx.bundles, options, time.time())
        except Unavailable:
            raise
        except ApiError as error:
            raise TokenRefused(str(error), matched=True) from None

    if problems := list(token.problems(audience, max_token_lifetime(token.issuer, ctx.config), time.time())):
        raise TokenRefused(". ".join(problems), matched=True)
    return None


def _admit(ctx: Context, workload: WorkloadId, grants: Sequence[Grant]) -> None:
    """Limit the reads from Keystone, which a login costs even if it is then refused.

    The attempt is charged to its grants, because a former member's cluster can share its name with a working one.
    """
    limit = _login_limit(ctx)
    ctx.limiter.check(_project_bucket(workload), limit)
    ctx.limiter.charge(("workload attempts", *(grant.id for grant in grants)), limit)


def _login_limit(ctx: Context) -> Limit:
    options = ctx.config.workloads
    return Limit(options.login_rate_limit_burst_size, options.login_rate_limit_replenish_per_minute)


def _project_bucket(workload: WorkloadId) -> tuple[str, str]:
    return "workloads", workload.project_id


async def _redeem_oldest(
    ctx: Context, workload: WorkloadId, grants: Sequence[Grant], token: WorkloadToken
) -> IssuedToken:
    actor = Actor(sub_type="workload", sub=str(workload))
    refusals = []

    for grant in grants:
        try:
            authorization = await authorize_grant(ctx, grant, actor, NO_CEILING, RedemptionRequest(grant.id))
            authorization = replace(authorization, evidence=_evidence(grant, token))
            ctx.limiter.charge(_project_bucket(workload), _login_limit(ctx))
            return await issue_for_grant(ctx, grant.id, authorization, _caller(workload))
        except ApiError as error:
            if error.status >= 500 or error.status == 429:
                raise  # the grant may well be usable, and another one would change the workload's user
            refusals.append(f"{grant.id}: {error}")

    raise ApiError(401, "grant_disabled", f"no grant of this workload can be used. {'. '.join(refusals)}")


def _caller(workload: WorkloadId) -> Caller:
    return Caller(AuthType.WORKLOAD, workload=str(workload))


def _evidence(grant: Grant, token: WorkloadToken) -> dict[str, object]:
    assert isinstance(grant.grantee, WorkloadGrantee)
    return {"workload_token": {"issuer": grant.grantee.issuer, "subject": token.subject, **token.audit_details()}}


def _audit_refusal(ctx: Context, workload: WorkloadId, grant: Grant, token: WorkloadToken, error: ApiError) -> None:
    try:
        ctx.limiter.charge(("workload refusal", str(workload)), REFUSAL_LIMIT)
        ctx.limiter.charge(("project refusal", workload.project_id), _PROJECT_REFUSAL_LIMIT)
    except ApiError:
        return  # WORKLOAD_LOGINS counts it. A tenant's retries are no reason to alert the operator

    message = error.reason if isinstance(error, TokenRefused) else str(error)
    details = grant.audit_details() | _evidence(grant, token) | {"message": message}
    ctx.audit.enqueue(Event("service_grant.redeem", _caller(workload), grant.id, details), "failure", error.code)
