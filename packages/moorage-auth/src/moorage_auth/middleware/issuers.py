"""The signing keys and revocation list that each domain publishes."""

from __future__ import annotations

import time
from functools import partial
from typing import Any, NamedTuple
from urllib.parse import urlencode

import jwt

from moorage_auth.exceptions import TokenRejected, Unavailable
from moorage_auth.transport import Json, Transport

from .changes import Changes
from .freshness import Ages, LruTable, Refresher, Source

ALGORITHM = "ES256"
LIST_MAX_AGE = 4
"""A node's own reading can be half a second old, so a revocation takes effect within five."""
UNKNOWN_KEY_MAX_AGE = 1


class Issuer(NamedTuple):
    """One reading of a domain's list."""

    read_at: float
    service_time: float
    """The delegation service's clock during the reading."""
    keys: dict[str, jwt.PyJWK]
    revoked_token_ids: frozenset[str]
    cursor: str
    """Asks the next reading for only the later changes."""

    def monotonic_time(self, service_time: float) -> float:
        """Convert a time of the delegation service, so that this host's own clock does not matter."""
        return self.read_at + service_time - self.service_time


class Issuers:
    def __init__(self, transport: Transport, changes: Changes, outage_seconds: float) -> None:
        self._transport = transport
        self._changes = changes
        self._issuers: LruTable[Issuer] = LruTable(1024)
        # The list is answered from memory, so a request waits for it instead of starting a thread.
        self._usual = Refresher(Ages(LIST_MAX_AGE, LIST_MAX_AGE, outage_seconds))
        self._for_unknown_key = Refresher(Ages(UNKNOWN_KEY_MAX_AGE, UNKNOWN_KEY_MAX_AGE, outage=0))

    def with_key(self, domain_id: str, key_id: str) -> Issuer:
        """Return a recent reading of a domain that publishes this key, or raise TokenRejected or Unavailable."""
        last = partial(self._issuers.get, domain_id)
        read = partial(self._read, domain_id)

        for refresher in (self._usual, self._for_unknown_key):
            issuer = refresher.get(Source(domain_id, domain_id), last, read)
            if key_id in issuer.keys:
                return issuer
        raise TokenRejected("kid: the issuer has no such key")

    def _read(self, domain_id: str, now: float) -> Issuer:
        last = self._issuers.get(domain_id)
        query = urlencode({"after": last.cursor if last else ""})
        body = self._fetch(f"/v4/oauth2/{domain_id}/jwks/revocation?{query}")
        revoked = _member(body, "revoked_jtis", str)

        # A node that has not been upgraded yet sends none of the other members.
        body = {"changes": [], "cursor": "", "time": time.time(), "key_ids": None, **body}
        self._changes.add(_member(body, "changes", str), now)
        keys = self._keys(domain_id, body, last.keys if last else {})

        issuer = Issuer(now, body["time"], keys, frozenset(revoked), body["cursor"])
        self._issuers.put(domain_id, issuer)
        return issuer

    def _keys(self, domain_id: str, body: Json, known: dict[str, jwt.PyJWK]) -> dict[str, jwt.PyJWK]:
        """Return the keys that the list names, and fetch the key set only if one of them is new."""
        if body["key_ids"] is None:
            return self._fetch_keys(domain_id, body["time"])

        key_ids = set(_member(body, "key_ids", str))
        keys = known if key_ids <= known.keys() else self._fetch_keys(domain_id, body["time"])
        return {key_id: key for key_id, key in keys.items() if key_id in key_ids}

    def _fetch_keys(self, domain_id: str, listed_at: float) -> dict[str, jwt.PyJWK]:
        # Many proxies ignore a request's `no-cache`, but none has a copy under a new URL.
        keys = _member(self._fetch(f"/v4/oauth2/{domain_id}/jwks?after={listed_at}"), "keys", dict)
        try:
            return {key["kid"]: jwt.PyJWK(key, ALGORITHM) for key in keys if key.get("crv") == "P-256"}
        except (jwt.PyJWTError, KeyError, TypeError, ValueError):
            raise Unavailable(f"The key set of domain {domain_id} is malformed") from None

    def _fetch(self, path: str) -> Json:
        status, body = self._transport.request("GET", path)
        if status == 404:
            raise TokenRejected("iss: unknown domain")
        if status != 200:
            raise Unavailable(f"{path} returned no list", http_status=status)
        return body


def _member(body: Json, name: str, kind: type) -> list[Any]:
    items = body.get(name)
    if not isinstance(items, list) or not all(isinstance(item, kind) for item in items):
        raise Unavailable(f"The delegation service did not return {name}")
    return items
