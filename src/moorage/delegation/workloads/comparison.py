"""Explain to a member how a token differs from a workload's grants. No signature is involved, and nothing is issued."""

import time
from collections.abc import Iterator
from typing import Any

from moorage.delegation.config import Config
from moorage.delegation.context import Context
from moorage.delegation.errors import Unavailable, invalid_request
from moorage.delegation.grants.lifecycle import preview_access
from moorage.delegation.grants.models import Grant
from moorage.delegation.grants.operations import show_workload
from moorage.delegation.grants.rules import Refusal
from moorage.delegation.identity.caller import Caller
from moorage.delegation.models import Record, RequestBody

from .models import WorkloadGrantee, WorkloadId
from .rules import is_svid_subject, max_token_lifetime, svid_issuer
from .tokens import MAX_LENGTH, WorkloadToken, parse_token


class ComparisonBody(RequestBody):
    unsigned_token: str
    """The first two parts of the token, `HEADER.PAYLOAD`, which are no credential."""


class Difference(Record):
    field: str
    """A claim, or `kid`."""
    accepted: tuple[str, ...]
    found: Any


class GrantComparison(Record):
    id: str
    grantor: str
    """The last known name, or the ID."""
    differences: tuple[Difference, ...]
    roles: tuple[str, ...] = ()
    """The names of the roles that a login would get now."""
    services: tuple[str, ...] = ()
    """The service types to which the grant is limited, if any."""
    unusable_reason: str | None = None
    """A `paused_reason` or `disabled_reason` that applies now, or `temporarily_unavailable`."""


class Comparison(Record):
    problems: tuple[str, ...]
    """The rules that the token breaks, whatever the grant."""
    grants: tuple[GrantComparison, ...]
    """In the order in which a login tries them."""


async def compare(ctx: Context, caller: Caller, workload: WorkloadId, unsigned_token: str) -> Comparison:
    token = parse_token(f"{unsigned_token}.unsigned")
    if token is None:
        raise invalid_request(
            f"unsigned_token: must be HEADER.PAYLOAD of a JWT of at most {MAX_LENGTH} bytes, with kid and sub and"
            " without crit; leave the signature out"
        )

    grants = [await _compare_grant(ctx, grant, token) for grant in await show_workload(ctx, caller, workload)]

    config = ctx.config
    if config.spiffe and is_svid_subject(token.subject, config):
        lifetime = config.spiffe.assertion_max_lifetime
    else:
        lifetime = max_token_lifetime(token.issuer, config)

    problems = token.problems(workload.url(config.oauth2.public_endpoint), lifetime, time.time())
    return Comparison(problems=tuple(problems), grants=tuple(grants))


def differences(token: WorkloadToken, grant: Grant, config: Config) -> Iterator[Difference]:
    grantee = grant.grantee
    assert isinstance(grantee, WorkloadGrantee)

    issuer = svid_issuer(config) if is_svid_subject(token.subject, config) else token.issuer
    if issuer != grantee.issuer:
        yield Difference(field="iss", accepted=(grantee.issuer,), found=issuer)

    for name, text in token.differing_claims(grantee).items():
        yield Difference(field=name, accepted=(text,), found=token.claims.get(name))

    key_ids = tuple(key.kid for key in grantee.keys)
    if key_ids and token.key_id not in key_ids:
        yield Difference(field="kid", accepted=key_ids, found=token.key_id)


async def _compare_grant(ctx: Context, grant: Grant, token: WorkloadToken) -> GrantComparison:
    try:
        access = await preview_access(ctx, grant)
    except Unavailable as error:  # the other grantors may be in a directory that works
        access = Refusal(error.code)

    return GrantComparison(
        id=grant.id,
        grantor=grant.grantor_name or grant.grantor_user_id,
        differences=tuple(differences(token, grant, ctx.config)),
        roles=() if isinstance(access, Refusal) else tuple(sorted(access.roles.values())),
        services=grant.services,
        unusable_reason=access.cause if isinstance(access, Refusal) else None,
    )
