"""The service catalog, which a delegated token does not contain. Nova and Cinder find other services in it."""

from __future__ import annotations

import json

from moorage_auth.exceptions import TokenRejected
from moorage_auth.transport import Json, Transport

from .cache import Cache

CATALOG_MAX_AGE = 60


class _Revoked(Exception):
    """Bypasses the cache of failures, because the user's other tokens on the project may still be valid."""


class Catalogs:
    """One catalog per user and project, stored as text so that each request gets its own copy."""

    def __init__(self, transport: Transport) -> None:
        self._transport = transport
        self._cache = Cache(self._fetch)

    def get(self, token: str, claims: Json) -> list[Json]:
        key = f"{claims['openstack_context']['project_id']} {claims['sub']}"
        try:
            return list(json.loads(self._cache.get(key, CATALOG_MAX_AGE, token)))
        except _Revoked:
            raise TokenRejected("revoked at the delegation service") from None

    def _fetch(self, _key: str, token: str) -> str:
        if (body := self._transport.describe_token(token)) is None:
            raise _Revoked

        return json.dumps(body["token"].get("catalog", []))
