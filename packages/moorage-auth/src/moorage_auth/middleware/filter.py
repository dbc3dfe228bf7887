"""The WSGI filter. It extends `auth_token`, so Keystone tokens, service tokens and all stock options keep working."""

from __future__ import annotations

import os
import time
from collections.abc import Callable
from typing import Any, NamedTuple

import webob
import webob.exc
from keystoneauth1.exceptions import ClientException
from keystonemiddleware import auth_token
from os_service_types import ServiceTypes

from moorage_auth.exceptions import TokenRejected, Unavailable
from moorage_auth.transport import Json, Transport

from .actor_log import VALID_TOKEN, ActorLog
from .breaker import CircuitBreaker, GuardedTransport
from .changes import Changes
from .freshness import FAILURE_SECONDS
from .issuers import Issuers
from .live_checks import LiveChecks
from .options import DEFAULT_TIMEOUT, read_options
from .validator import Validator, ValidToken

_IDENTITY_PREFIXES = (
    *("HTTP_X_USER_", "HTTP_X_ROLE", "HTTP_X_PROJECT_", "HTTP_X_TENANT", "HTTP_X_DOMAIN_", "HTTP_X_SERVICE_"),
    *("HTTP_X_SYSTEM_SCOPE", "HTTP_OPENSTACK_SYSTEM_SCOPE", "HTTP_X_DELEGATION_", "HTTP_X_ACTOR_", "HTTP_X_GRANT_ID"),
)


class _Worker(NamedTuple):
    """What one process knows about delegated tokens."""

    pid: int
    validator: Validator
    checks: LiveChecks


class DelegationAuthProtocol(auth_token.AuthProtocol):  # type: ignore[misc]
    def __init__(self, app: object, conf: dict[str, Any]) -> None:
        super().__init__(ActorLog(app), conf)
        self._options = read_options(self._conf.oslo_conf_obj, conf)
        self._last_worker = self._create_worker(self._options)

    @property
    def _worker(self) -> _Worker:
        """A forked process starts afresh. It would share its parent's connections, and inherit locks that are held."""
        if self._last_worker.pid != os.getpid():
            self._last_worker = self._create_worker(self._options)
        return self._last_worker

    def _create_worker(self, options: dict[str, Any]) -> _Worker:
        own_type = self._conf.get("service_type")
        outage_seconds = self._conf.get("token_cache_time")
        changes = Changes()

        # Each has its own transport, so that checks that wait for a hung Keystone never delay the revocation list.
        issuers = Issuers(self._create_transport(options), changes, outage_seconds)
        checks = LiveChecks(
            self._create_transport(options), changes, outage_seconds, with_catalog=self._include_service_catalog
        )

        validator = Validator(
            issuers,
            options["public_endpoint"],
            service_types=_with_aliases(options["service_types"] or ([own_type] if own_type else [])),
            domain_ids=frozenset(options["domain_ids"]),
            require_project_domain_match=options["require_project_domain_match"],
            clock_skew=options["clock_skew"],
        )
        return _Worker(os.getpid(), validator, checks)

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
            if scheme.lower() == "bearer" and self._worker.validator.recognizes(bearer.strip()):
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
        worker = self._worker
        valid = worker.validator.validate(token, allow_expired=allow_expired)
        if valid is None:
            return None

        is_expired = valid.claims["exp"] <= time.time()
        return self._describe_expired(valid) if is_expired else worker.checks.describe(valid)

    def _describe_expired(self, token: ValidToken) -> Json:
        try:
            return self._worker.checks.describe_expired(token, self._auth.get_token(self._session))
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
