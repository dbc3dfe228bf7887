"""The API server's request handler. Errors are returned as a metav1.Status.

Checks run in Kubernetes' order: authentication (401), authorization (403), existence (404), method (405).
"""

import traceback
from time import perf_counter

import structlog
from aiohttp import web

from moorage.apiserver import routes
from moorage.apiserver.api import Api
from moorage.apiserver.audit import Audit
from moorage.apiserver.auth.authentication import Authenticator, certificate_user, impersonated
from moorage.apiserver.auth.authorization import Access
from moorage.apiserver.codec import quoted_warnings
from moorage.apiserver.errors import (
    NoSuchPage,
    StatusError,
    internal,
    method_not_allowed,
    no_such_resource,
    too_many,
)
from moorage.apiserver.handlers import discovery
from moorage.apiserver.handlers.nonresource import Pages
from moorage.apiserver.http import parse_request, receive_body, send_response
from moorage.apiserver.request import ANONYMOUS, Request, Response, User
from moorage.apiserver.storage.watch_cache import encode

_OPEN_PATHS = frozenset({"/healthz", "/livez", "/readyz", "/version", "/version/"})
_OPEN_PREFIXES = ("/healthz/", "/livez/", "/readyz/")
_MAX_IN_FLIGHT = 800
log = structlog.get_logger(__name__)


class App:
    def __init__(self, api: Api, authenticator: Authenticator, access: Access, pages: Pages, audit: Audit) -> None:
        self._api = api
        self._authenticator = authenticator
        self._access = access
        self._pages = pages
        self._audit = audit
        self._in_flight = 0

    async def __call__(self, raw: web.BaseRequest) -> web.StreamResponse:
        return await self.handle(raw, certificate_user(raw.get_extra_info("peercert")))

    async def handle(self, raw: web.BaseRequest, peer: User | None) -> web.StreamResponse:
        """Serve one request. `peer` is the user named by the connection's verified client certificate."""
        started = perf_counter()
        request = parse_request(raw)
        try:
            response = await self._route(request, raw, peer)
        except StatusError as error:
            response = _plain(error) if isinstance(error, NoSuchPage) else _status_response(error)
        except Exception:  # noqa: BLE001 - a bug in one request must not stop the server
            log.error(
                "request_failed", method=request.method, path=request.target.path, trace=traceback.format_exc(limit=-12)
            )
            response = _status_response(internal("the request failed unexpectedly; see the server's log"))
        seconds = perf_counter() - started
        self._audit.write(request, response.status, seconds)
        self._pages.count(request, response.status, seconds)
        if request.warnings:
            response.headers = response.headers + quoted_warnings(request.warnings)
        return await send_response(raw, response)

    async def _route(self, request: Request, raw: web.BaseRequest, peer: User | None) -> Response:
        target = request.target
        if target.path in _OPEN_PATHS or target.path.startswith(_OPEN_PREFIXES):
            request.user = ANONYMOUS
            if target.verb != "get":
                raise method_not_allowed()
            return self._pages.open(target.path, request.query)
        user = self._authenticator.user(request.headers, peer)
        request.user = user
        request.user = impersonated(user, request.headers, self._access.require)
        request.actor = user if request.user is not user else None
        self._access.require(request.user, target)
        if target.is_resource:
            request.body = await receive_body(raw)  # a slow upload does not count as in flight
        if self._in_flight >= _MAX_IN_FLIGHT and target.verb != "watch":
            raise too_many("too many requests are in flight, please try again later")
        if not target.is_resource:
            if target.verb != "get":
                raise method_not_allowed()
            return self._page(request)
        self._in_flight += 1
        try:
            return await routes.serve(self._api, request)
        finally:
            self._in_flight -= 1

    def _page(self, request: Request) -> Response:
        path = request.target.path
        if path.startswith(("/api", "/apis")):
            host = request.headers.get("host", "")
            found = discovery.respond(self._api.registry, path, request.headers, host)
            if found is None and self._api.registry.serves_group_of(path):
                raise no_such_resource()
        else:
            found = self._pages.page(path, request.headers.get("accept", ""))
        if found is None:
            raise NoSuchPage
        return found


def _plain(error: StatusError) -> Response:
    return Response(error.code, f"{error.message}\n".encode(), "text/plain; charset=utf-8")


def _status_response(error: StatusError) -> Response:
    response = Response(error.code, encode(error.to_wire()))
    wait = (error.details or {}).get("retryAfterSeconds")
    if wait and error.code in (429, 503, 504):
        response.headers.append(("Retry-After", str(wait)))
    return response
