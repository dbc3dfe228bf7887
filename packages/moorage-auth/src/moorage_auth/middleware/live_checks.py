"""Ask the delegation service whether a token's user still has its access. The response also supplies the catalog."""

from __future__ import annotations

import json
from collections.abc import Hashable
from functools import partial
from typing import NamedTuple
from urllib.parse import quote

from moorage_auth.exceptions import TokenRejected, Unavailable
from moorage_auth.transport import Json, Transport

from .changes import UNCHANGED, Changes
from .claims import require, v3_token
from .freshness import Ages, LruTable, Refresher, Source
from .validator import ValidToken

REFRESH_AGE = 45
MAX_AGE = 55
"""Below a minute, because a token's issue time follows the issuer's requests to Keystone."""


class _Check(NamedTuple):
    read_at: float
    version: int
    """The changes that the worker knew of when the check started."""
    role_ids: frozenset[str]
    """Empty if the token was refused."""


class _Catalog(NamedTuple):
    read_at: float
    text: str
    """JSON, so that each request gets its own copy."""


class _Access(NamedTuple):
    read_at: float
    role_ids: frozenset[str]
    catalog: str


class LiveChecks:
    """One check covers all tokens of a grant or an operation that have the same roles."""

    def __init__(self, transport: Transport, changes: Changes, outage_seconds: float, *, with_catalog: bool) -> None:
        self._transport = transport
        self._changes = changes
        self._with_catalog = with_catalog
        self._checks: LruTable[_Check] = LruTable(16384)
        self._catalogs: LruTable[_Catalog] = LruTable(1024)
        self._refresher = Refresher(Ages(REFRESH_AGE, MAX_AGE, outage_seconds))

    def describe(self, token: ValidToken) -> Json:
        """Return a token's v3 body, without the roles that its user has lost."""
        # A refusal can concern one token alone, as when it has just expired.
        source = Source(shared=_authority(token.claims), failing=token.text)
        access = self._refresher.get(source, partial(self._last, source, token), partial(self._check, source, token))
        return self._body(token.claims, access.role_ids, access.catalog)

    def describe_expired(self, token: ValidToken, own_token: str) -> Json:
        """Like `describe`, for an expired token. Only the delegation service can extend its life, so it always asks."""
        # The audience has been checked, so any of its service types will do.
        audiences = token.claims["aud"]
        audience = audiences if isinstance(audiences, str) else audiences[0]
        prefix = "".join(f"/services/{quote(name, safe='')}" for name in audience.split(":")[2:])

        headers = {"X-Auth-Token": own_token, "X-Subject-Token": token.text}
        status, body = self._transport.request("GET", f"{prefix}/v3/auth/tokens?allow_expired=1", headers=headers)
        require(status != 404, "exp: expired too long ago, or no longer authorized")
        if status != 200 or not isinstance(body.get("token"), dict):
            raise Unavailable("Cannot validate an expired token with this service's account", http_status=status)

        return self._body(token.claims, _ids(body["token"]["roles"]), _catalog_text(body))

    def _last(self, source: Source, token: ValidToken) -> _Access | None:
        check = self._last_check(source, token)
        if check is None:
            return None
        if not self._with_catalog:
            return _Access(check.read_at, check.role_ids, catalog="")

        catalog = self._catalogs.get(_catalog_owner(token.claims))
        return _Access(min(check.read_at, catalog.read_at), check.role_ids, catalog.text) if catalog else None

    def _last_check(self, source: Source, token: ValidToken) -> _Check | None:
        """Return the latest check that no change or refusal has outdated. The token's issue was such a check."""
        online = self._checks.get(source.shared)
        if online and not online.role_ids:
            return None

        issue = _Check(token.issued_at, UNCHANGED, _ids(token.claims["openstack_context"]["scope_roles"]))
        if online and online.read_at < issue.read_at and online.role_ids < issue.role_ids:
            online = None  # the user has regained a role since

        needed = self._changes.last_version(token.claims)
        current = [check for check in (online, issue) if check and check.version >= needed]
        return max(current, key=lambda check: check.read_at, default=None)

    def _check(self, source: Source, token: ValidToken, now: float) -> _Access:
        version = self._changes.version
        body = self._transport.describe_token(token.text, with_catalog=self._with_catalog)

        role_ids = _ids(body["token"]["roles"] if body else [])
        self._checks.put(source.shared, _Check(now, version, role_ids))
        if body is None:
            raise TokenRejected("revoked at the delegation service")

        catalog = _catalog_text(body)
        self._catalogs.put(_catalog_owner(token.claims), _Catalog(now, catalog))
        return _Access(now, role_ids, catalog)

    def _body(self, claims: Json, role_ids: frozenset[str], catalog: str) -> Json:
        body = v3_token(claims)
        body["roles"] = [role for role in body["roles"] if role["id"] in role_ids]
        require(body["roles"], "roles: the user has lost them all")

        if self._with_catalog:
            body["catalog"] = json.loads(catalog)
        return body


def _authority(claims: Json) -> Hashable:
    """Identify everything on which the result of a check depends."""
    delegation = claims["delegation_context"]
    origin = delegation.get("grant_id") or delegation.get("root_jti") or claims["jti"]
    return origin, claims.get("client_id"), _catalog_owner(claims), _ids(claims["openstack_context"]["scope_roles"])


def _catalog_owner(claims: Json) -> Hashable:
    return claims["sub"], claims["openstack_context"]["project_id"]


def _ids(roles: list[Json]) -> frozenset[str]:
    return frozenset(role["id"] for role in roles)


def _catalog_text(body: Json) -> str:
    return json.dumps(body["token"].get("catalog", []))
