"""The WSGI filter. It extends `auth_token`, so Keystone tokens, service tokens and all stock options keep working."""

from __future__ import annotations

import time
from collections.abc import Callable
from typing import Any

import webob
import webob.exc
from keystoneauth1.exceptions import ClientException
from keystonemiddleware import auth_token
from os_service_types import ServiceTypes

from moorage_auth.exceptions import TokenRejected, Unavailable
from moorage_auth.transport import Json, Transport

from .actor_log import VALID_TOKEN, ActorLog
from .breaker import CircuitBreaker, GuardedTransport
from .cache import FAILURE_SECONDS
from .catalogs import Catalogs
from .claims import v3_token
from .issuers import Issuers
from .options import DEFAULT_TIMEOUT, read_options
from .resolver import Resolver
from .validator import Validator

_IDENTITY_PREFIXES = (
    *("HTTP_X_USER_", "HTTP_X_ROLE", "HTTP_X_PROJECT_", "HTTP_X_TENANT", "HTTP_X_DOMAIN_", "HTTP_X_SERVICE_"),
    *("HTTP_X_SYSTEM_SCOPE", "HTTP_OPENSTACK_SYSTEM_SCOPE", "HTTP_X_DELEGATION_", "HTTP_X_ACTOR_", "HTTP_X_GRANT_ID"),
)


class DelegationAuthProtocol(auth_token.AuthProtocol):  # type: ignore[misc]
    def __init__(self, app: object, conf: dict[str, Any]) -> None:
        super().__init__(ActorLog(app), conf)
        options = read_options(self._conf.oslo_conf_obj, conf)
        transport = self._create_transport(options)
        own_type = self._conf.get("service_type")
        self._validator = Validator(
            Issuers(transport),
            options["public_endpoint"],
            service_types=_with_aliases(options["service_types"] or ([own_type] if own_type else [])),
            domain_ids=frozenset(options["domain_ids"]),
            require_project_domain_match=options["require_project_domain_match"],
            clock_skew=options["clock_skew"],
        )
        self._catalogs = Catalogs(transport)
        self._resolver = Resolver(transport, options["resolver_cache_time"])
        self._resolve_grants = options["resolve_grants"]
        self._resolve_tokens = options["resolve_tokens"]

    def _create_transport(self, options: dict[str, Any]) -> Transport:
        """Create the transport to the delegation service.

        It falls back on `auth_token`'s options, except `insecure`, because this connection supplies the signing keys.
        """
        return GuardedTransport(
            options["endpoint"] or options["public_endpoint"],
            verify=options["cafile"] or True,
            # Keystone's internal endpoint can have a private CA while the delegation service has a public one.
            extra_ca=None if options["cafile"] else self._conf.get("cafile"),
            cert=(options["certfile"], options["keyfile"]) if options["certfile"] else None,
            timeout=options["timeout"] or self._conf.get("http_connect_timeout") or DEFAULT_TIMEOUT,
            breaker=CircuitBreaker(retries=self._conf.get("http_request_max_retries") or 0),
        )

    def process_request(self, request: webob.Request) -> webob.Response | None:
        for name in list(request.environ):
            if name.startswith(_IDENTITY_PREFIXES) and name != "HTTP_X_SERVICE_TOKEN":
                del request.environ[name]
        if not request.user_token:
            scheme, _, bearer = request.headers.get("Authorization", "").partition(" ")
            if scheme.lower() == "bearer" and self._validator.recognizes(bearer.strip()):
                request.headers["X-Auth-Token"] = bearer.strip()
        response = super().process_request(request)
        delegation = (request.token_info or {}).get("token", {}).get("OS-DELEGATION")
        if response is None and delegation and request.user_token_valid:
            request.headers.update(_actor_headers(delegation))
            request.environ[VALID_TOKEN] = request.token_info["token"]
        return response

    def fetch_token(self, token: str, allow_expired: bool = False) -> Json:
        """Validate a delegated token, or pass any other token on to `auth_token`.

        `allow_expired` is set if a valid service token came with the request.
        """
        try:
            body = self._validate_delegated(token, allow_expired)
        except TokenRejected as error:
            self.log.warning("Rejected a delegated token: %s", error)
            raise auth_token.InvalidToken("Token authorization failed") from None
        except Unavailable as error:
            self.log.error("Cannot validate a delegated token: %s", error)
            # Also with delay_auth_decision, which Glance and Swift set: their 401 would look like a revoked grant.
            raise _outage_response(error) from None
        return {"token": body} if body else super().fetch_token(token, allow_expired=allow_expired)

    def _validate_delegated(self, token: str, allow_expired: bool) -> Json | None:
        if (claims := self._validator.validate(token, allow_expired=allow_expired)) is None:
            return None

        body = self._describe(token, claims)
        if not self._include_service_catalog:
            body.pop("catalog", None)
        elif "catalog" not in body:
            body["catalog"] = self._catalogs.get(token, claims)

        return body

    def _describe(self, token: str, claims: Json) -> Json:
        if claims["exp"] <= time.time():
            return self._check_expired(token, claims)
        if self._resolve_grants:
            self._resolver.check_grant(claims)
        body = v3_token(claims)
        return self._resolver.refresh(token, body) if self._resolve_tokens else body

    def _check_expired(self, token: str, claims: Json) -> Json:
        """Ask the delegation service whether an expired token is still acceptable.

        Only the delegation service can extend a token's life, because that needs the live checks.
        """
        try:
            return self._resolver.check_expired(token, claims, v3_token(claims), self._auth.get_token(self._session))
        except Unavailable as error:
            if error.http_status == 401:
                self._auth.invalidate()
            raise
        except ClientException as error:
            raise Unavailable(f"Cannot log in with this service's account: {error}") from None


def _with_aliases(service_types: list[str]) -> list[str]:
    """The service types and all their aliases.

    A token spells a type as the catalog does, such as volumev3 for block-storage.
    """
    authority = ServiceTypes(warn=False)
    aliases = {alias for name in service_types for alias in authority.get_all_types(name)}
    return sorted({*service_types, *aliases})


def _outage_response(error: Unavailable) -> webob.exc.HTTPServiceUnavailable:
    message = "The delegation service is temporarily unavailable. Only delegated tokens are affected; retry later."
    return webob.exc.HTTPServiceUnavailable(
        json_body={"error": {"code": 503, "title": "Service Unavailable", "message": message}},
        content_type="application/json",
        headers={"Retry-After": str(max(error.retry_after, FAILURE_SECONDS))},
    )


def _actor_headers(delegation: Json) -> dict[str, str]:
    actor = delegation.get("actor", {})
    headers = {
        "X-Actor-Id": actor.get("spiffe_id") or actor.get("user_id") or actor.get("workload"),
        "X-Actor-Client-Id": actor.get("client_id"),
        "X-Grant-Id": delegation.get("grant_id"),
    }
    return {name: value for name, value in headers.items() if value}


def filter_factory(global_conf: dict[str, Any], **local_conf: Any) -> Callable[[object], DelegationAuthProtocol]:
    """The paste.deploy entry point."""
    return lambda app: DelegationAuthProtocol(app, {**global_conf, **local_conf})
