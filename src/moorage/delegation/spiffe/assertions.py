"""Verify a JWT-SVID that is presented as an OAuth 2.0 client assertion."""

import hashlib
import re
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Annotated, Final, Literal

import structlog
from joserfc import jws
from joserfc.errors import JoseError
from joserfc.util import urlsafe_b64decode
from pydantic import BaseModel, Field, FiniteFloat, ValidationError

from moorage.delegation.config import SpiffeOptions
from moorage.delegation.errors import describe, invalid_client

from .bundles import TrustBundles
from .ids import SpiffeId, parse_id

MAX_LENGTH: Final = 8192
_COMPACT: Final = re.compile(r"([\w-]+)\.[\w-]+\.[\w-]+", re.ASCII)
_MISSING_JTI: Final = (
    "client_assertion: jti is required; set jwtSVIDIncludeJTI on the SPIRE registration entry, "
    "or spiffe.assertion_jti = hash_fallback on this server"
)
_log = structlog.get_logger(__name__)


@dataclass(frozen=True)
class Assertion:
    spiffe_id: SpiffeId
    replay_id: str
    """Hex digest that is the same for every use of the assertion."""
    issued_at: float
    expires_at: float


class _Header(BaseModel, strict=True, extra="forbid"):
    alg: Literal["ES256", "ES384", "ES512", "RS256", "RS384", "RS512", "PS256", "PS384", "PS512"]
    kid: Annotated[str, Field(min_length=1)]
    typ: Literal["JWT", "JOSE"] = "JWT"


class _Claims(BaseModel, strict=True):
    sub: str
    aud: str | list[str]
    iat: FiniteFloat
    exp: FiniteFloat
    nbf: FiniteFloat = 0
    iss: str = ""
    jti: Annotated[str, Field(min_length=1, max_length=128)] | None = None


async def verify_assertion(
    text: str, audiences: Sequence[str], bundles: TrustBundles, options: SpiffeOptions, now: float
) -> Assertion:
    """Raise `invalid_client` or Unavailable unless `text` is valid. The caller must still refuse replays.

    Only a correctly signed assertion gets a specific error description.
    """
    payload = await verify_signature(text, bundles)
    try:
        claims = _Claims.model_validate_json(payload)
        spiffe_id = parse_id(claims.sub)
    except ValidationError as error:
        raise invalid_client(f"client_assertion: {describe(error)}") from None
    except ValueError as error:
        raise invalid_client(f"client_assertion: sub: {error}") from None

    if spiffe_id.trust_domain != options.trust_domain:
        raise invalid_client(f"client_assertion: sub must be in the trust domain {options.trust_domain}")

    _check_audience(claims, audiences, options)
    _check_times(claims, options, now)

    if claims.jti:
        identity = f"{spiffe_id.trust_domain}|{spiffe_id}|{claims.jti}"
    elif options.assertion_jti == "hash_fallback":
        identity = text.rpartition(".")[0]  # anyone can turn an ECDSA signature into a second valid one
    else:
        _log.warning("JWT-SVID refused", spiffe_id=str(spiffe_id), reason=_MISSING_JTI)
        raise invalid_client(_MISSING_JTI)

    return Assertion(spiffe_id, hashlib.sha256(identity.encode()).hexdigest(), claims.iat, claims.exp)


async def verify_signature(text: str, bundles: TrustBundles) -> bytes:
    """Return the payload if an authority of the trust domain signed it."""
    if len(text) > MAX_LENGTH or not (parts := _COMPACT.fullmatch(text)):
        raise invalid_client()
    try:
        header = _Header.model_validate_json(urlsafe_b64decode(parts[1].encode()))
        key = await bundles.jwt_key(header.kid)
        if key is None:
            raise invalid_client()
        return jws.deserialize_compact(text, key, algorithms=[header.alg]).payload
    except JoseError, ValueError:
        raise invalid_client() from None


def _check_audience(claims: _Claims, accepted: Sequence[str], options: SpiffeOptions) -> None:
    presented = [claims.aud] if isinstance(claims.aud, str) else claims.aud
    if set(presented).isdisjoint(accepted):
        raise invalid_client(f"client_assertion: aud must contain exactly {' or '.join(accepted)}")
    if options.assertion_single_audience and len(presented) > 1:
        raise invalid_client("client_assertion: aud must have only one value")


def _check_times(claims: _Claims, options: SpiffeOptions, now: float) -> None:
    if claims.exp <= now - options.clock_skew:
        raise invalid_client("client_assertion: exp has passed; fetch a new JWT-SVID")
    if max(claims.iat, claims.nbf) > now + options.clock_skew:
        raise invalid_client("client_assertion: iat or nbf is in the future; check the clocks")
    if not 0 < claims.exp - claims.iat <= options.assertion_max_lifetime:
        raise invalid_client(
            f"client_assertion: exp must be within {options.assertion_max_lifetime} seconds after iat; "
            "lower the JWT-SVID TTL"
        )
