"""Optional online checks that make revocation take effect before a token expires."""

from __future__ import annotations

import copy
from urllib.parse import quote

from moorage_auth.exceptions import TokenRejected, Unavailable
from moorage_auth.transport import Json, Transport, error_code

from .cache import Cache
from .claims import require


class Resolver:
    def __init__(self, transport: Transport, max_age: int) -> None:
        self._transport = transport
        self._max_age = max_age
        self._grants = Cache(self._fetch_grant, size=4096)
        self._tokens = Cache(self._fetch_token)

    def check_grant(self, claims: Json) -> None:
        """Compare a token with its grant, if it has one. A token never outlives its grant, so expiry needs no check."""
        if (grant_id := claims["delegation_context"].get("grant_id")) is None:
            return
        grant = self._grants.get(grant_id, self._max_age)
        require(grant["enabled"] is True, "grant_id: the grant is disabled")
        require(not grant.get("paused_reason"), "grant_id: the grant is paused")
        require(claims.get("grant_version") in (None, grant["version"]), "grant_version: the grant has changed")
        require(grant["grantor_user_id"] == claims["sub"], "sub: not the grantor")
        require(grant["target"]["project_id"] == claims["openstack_context"]["project_id"], "project_id: not granted")
        require(_is_grantee(claims["act"], grant), "act: not the grantee")

    def refresh(self, token: str, offline: Json) -> Json:
        """Narrow a v3 token body to the roles that the user still has, and add the catalog."""
        return _narrowed(offline, self._tokens.get(token, self._max_age))

    def check_expired(self, token: str, claims: Json, offline: Json, own_token: str) -> Json:
        """Ask whether an expired token is still within its window and passes the live checks."""
        # The audience has been checked, so any of its service types will do.
        audience = claims["aud"] if isinstance(claims["aud"], str) else claims["aud"][0]
        prefix = "".join(f"/services/{quote(name, safe='')}" for name in audience.split(":")[2:])
        headers = {"X-Auth-Token": own_token, "X-Subject-Token": token}
        status, body = self._transport.request("GET", f"{prefix}/v3/auth/tokens?allow_expired=1", headers=headers)
        require(not (status == 404 and error_code(body)), "exp: expired too long ago, or no longer authorized")
        if status != 200 or not isinstance(body.get("token"), dict):
            raise Unavailable("Cannot validate an expired token with this service's account", http_status=status)
        return _narrowed(offline, body["token"])

    def _fetch_grant(self, grant_id: str) -> Json:
        status, body = self._transport.request("GET", f"/v4/service-grants/{quote(grant_id, safe='')}")
        require(status != 410, "grant_id: the grant was deleted")
        require(status != 404, "grant_id: unknown grant, or this service is not in resolver_spiffe_ids")
        grant = body.get("service_grant")
        if status != 200 or not isinstance(grant, dict):
            raise Unavailable("Cannot read grants; add this service to resolver_spiffe_ids", http_status=status)
        return grant

    def _fetch_token(self, token: str) -> Json:
        if (body := self._transport.describe_token(token)) is None:
            raise TokenRejected("revoked at the delegation service")
        return dict(body["token"])


def _is_grantee(actor: Json, grant: Json) -> bool:
    grantee = grant["grantee"]
    presented = (actor["sub_type"], actor.get("client_id") or actor["sub"])

    if grantee["type"] == "client":
        return presented == ("spiffe", grantee["client_id"])
    if grantee["type"] == "user":
        return presented == ("user_id", grantee["user_id"])
    if grantee["type"] == "workload":
        return presented == ("workload", f"{grant['target']['project_id']}/{grantee['name']}")
    return False


def _narrowed(offline: Json, live: Json) -> Json:
    role_ids = {role["id"] for role in live["roles"]}
    roles = [role for role in offline["roles"] if role["id"] in role_ids]
    require(roles, "roles: the user has lost them all")
    return {**offline, "roles": roles, "catalog": copy.deepcopy(live.get("catalog", []))}
