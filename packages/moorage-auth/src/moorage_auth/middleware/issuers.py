"""The signing keys and revocation list that each domain publishes."""

from __future__ import annotations

from typing import Any

import jwt

from moorage_auth.exceptions import TokenRejected, Unavailable
from moorage_auth.transport import Transport

from .cache import Cache

ALGORITHM = "ES256"
KEYS_MAX_AGE = 300
UNKNOWN_KEY_REFETCH_AGE = 30
REVOCATIONS_MAX_AGE = 60


class Issuers:
    def __init__(self, transport: Transport) -> None:
        self._transport = transport
        self._keys = Cache(self._fetch_keys)
        self._revocations = Cache(self._fetch_revocations)

    def key(self, domain_id: str, key_id: str) -> jwt.PyJWK:
        for max_age in (KEYS_MAX_AGE, UNKNOWN_KEY_REFETCH_AGE):
            if key := self._keys.get(domain_id, max_age).get(key_id):
                return key
        raise TokenRejected("kid: the issuer has no such key")

    def is_revoked(self, domain_id: str, token_id: str) -> bool:
        return token_id in self._revocations.get(domain_id, REVOCATIONS_MAX_AGE)

    def _fetch_keys(self, domain_id: str) -> dict[str, jwt.PyJWK]:
        keys = self._fetch_list(f"/v4/oauth2/{domain_id}/jwks", "keys", dict)
        try:
            return {key["kid"]: jwt.PyJWK(key, ALGORITHM) for key in keys if key.get("crv") == "P-256"}
        except (jwt.PyJWTError, KeyError, TypeError, ValueError):
            raise Unavailable(f"The key set of domain {domain_id} is malformed") from None

    def _fetch_revocations(self, domain_id: str) -> frozenset[str]:
        return frozenset(self._fetch_list(f"/v4/oauth2/{domain_id}/jwks/revocation", "revoked_jtis", str))

    def _fetch_list(self, path: str, member: str, kind: type) -> list[Any]:
        status, body = self._transport.request("GET", path)
        if status == 404:
            raise TokenRejected("iss: unknown domain")
        items = body.get(member)
        if status != 200 or not isinstance(items, list) or not all(isinstance(item, kind) for item in items):
            raise Unavailable(f"{path} did not return {member}", http_status=status)
        return items
