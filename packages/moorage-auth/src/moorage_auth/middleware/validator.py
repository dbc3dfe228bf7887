"""Offline validation of a delegated token."""

from __future__ import annotations

import json
import re
import time
from collections.abc import Collection
from dataclasses import dataclass
from functools import lru_cache
from typing import Any, NamedTuple

import jwt

from moorage_auth.exceptions import TokenRejected
from moorage_auth.transport import Json
from moorage_auth.unverified import peek

from .claims import MAX_TOKEN_LIFETIME, check_claims, require
from .issuers import ALGORITHM, Issuers

# The domain comes from an unverified claim and becomes part of a URL.
_DOMAIN_ID = re.compile(r"[A-Za-z0-9_-]{1,64}")
_MAX_CACHED_LENGTH = 4096

cached_peek = lru_cache(maxsize=128)(peek)


class ValidToken(NamedTuple):
    text: str
    claims: Json
    issued_at: float
    """On this worker's monotonic clock."""


@dataclass(frozen=True)
class Validator:
    issuers: Issuers
    public_endpoint: str
    service_types: Collection[str] = ()
    domain_ids: Collection[str] = ()
    require_project_domain_match: bool = False
    clock_skew: int = 60

    def recognizes(self, token: str) -> bool:
        """Whether the token says that it comes from the configured delegation service."""
        return self._origin(token) is not None

    def validate(self, token: str, *, allow_expired: bool = False) -> ValidToken | None:
        """Return the verified token, or None for another issuer's token. Raises TokenRejected or Unavailable."""
        if (origin := self._origin(token)) is None:
            return None
        domain_id, header, expiry = origin
        require(_DOMAIN_ID.fullmatch(domain_id), "iss: malformed domain ID")
        require(not self.domain_ids or domain_id in self.domain_ids, "iss: the domain is not in domain_ids")
        require(header.get("alg") == ALGORITHM, f"alg: must be {ALGORITHM}")
        require(header.get("typ") in ("at+jwt", "JWT"), "typ: must be at+jwt")
        require(isinstance(header.get("kid"), str), "kid: required")
        require("crit" not in header, "crit: not supported")
        # An expired token needs no keys. As for Keystone's tokens, clock skew never extends a token's life.
        require(type(expiry) is int, "exp: must be an integer")
        require(allow_expired or time.time() < expiry, "exp: expired")

        issuer = self.issuers.with_key(domain_id, header["kid"])
        claims = self._decode(token, domain_id, issuer.keys[header["kid"]])
        if self.require_project_domain_match:
            project_domain_id = claims["openstack_context"]["project_domain_id"]
            require(project_domain_id == domain_id, "project_domain_id: differs from the issuer's domain")
        require(claims["jti"] not in issuer.revoked_token_ids, "jti: revoked")
        return ValidToken(token, claims, issuer.monotonic_time(claims["iat"]))

    def _origin(self, token: str) -> tuple[str, Json, Any] | None:
        """The unverified domain, header and expiry of a token that names this issuer."""
        # Anyone can fill the cache, so it takes no long text.
        is_small_jwt = len(token) <= _MAX_CACHED_LENGTH and "." in token
        header, claims = (cached_peek(token) if is_small_jwt else peek(token)) or ({}, {})
        issuer = claims.get("iss")
        prefix = f"{self.public_endpoint.rstrip('/')}/v4/oauth2/"
        if not isinstance(issuer, str) or not issuer.startswith(prefix):
            return None
        return issuer[len(prefix) :], header, claims.get("exp")

    def _decode(self, token: str, domain_id: str, key: jwt.PyJWK) -> Json:
        audience = f"openstack-apis:{domain_id}"
        audiences = (audience, *(f"{audience}:{service_type}" for service_type in self.service_types))
        claims: Json = json.loads(verified_payload(token, key, domain_id, audiences, self.clock_skew))
        return claims


@lru_cache(maxsize=1024)
def verified_payload(token: str, key: jwt.PyJWK, domain_id: str, audiences: tuple[str, ...], clock_skew: int) -> str:
    """Run the checks that stay true once they pass. Expiry, revocation and the key's withdrawal are not among them."""
    # PyJWT 2.8, which OpenStack 2024.1 has, accepts no PyJWK. Releases with jwt.Key warn about a bare key.
    verifier = key if hasattr(jwt, "Key") else key.key

    try:
        claims = jwt.decode(
            token, verifier, [ALGORITHM], audience=audiences, leeway=clock_skew, options={"verify_exp": False}
        )
    except jwt.InvalidAudienceError as error:
        signed = jwt.decode(token, options={"verify_signature": False})  # the signature was checked before the audience
        raise TokenRejected(
            f"{type(error).__name__}: token {signed.get('jti')!r} of {signed.get('act')!r} is for {signed['aud']!r},"
            f" and service_types accepts {list(audiences)}"
        ) from None
    except (jwt.PyJWTError, TypeError, OverflowError) as error:
        raise TokenRejected(type(error).__name__) from None

    for name in ("exp", "iat", "nbf"):
        require(type(claims.get(name)) is int, f"{name}: must be an integer")
    require(claims["exp"] - claims["iat"] <= MAX_TOKEN_LIFETIME, "exp: longer than any issued token's lifetime")
    check_claims(claims, domain_id)

    return json.dumps(claims)
