"""Build the aiohttp application: routing, the per-address rate limit, error handling and request metrics."""

import re
import time
import traceback
import uuid
from collections.abc import Sequence
from functools import partial
from typing import Final

import structlog
from aiohttp import web
from aiohttp.typedefs import Handler

from moorage.delegation import metrics
from moorage.delegation.audit.events import request_id
from moorage.delegation.context import Context
from moorage.delegation.errors import ApiError, Unavailable
from moorage.delegation.ratelimit import Limit, RateLimiter, client_network

from . import keys, openapi
from .refusals import audit_refusal
from .requests import LISTENER, Listener, anonymous_limits, authenticated
from .responses import error_response, json_response
from .routes import API, MONITORING, PASS_THROUGH, PATH_PARAMETERS, Route, metadata_routes

_ADDRESS_LIMITER: Final = web.AppKey("address_limiter", RateLimiter)
_PATH_PATTERNS: Final = {name: re.compile(pattern) for name, pattern in PATH_PARAMETERS.items()}
_log = structlog.get_logger(__name__)


def create_api(ctx: Context, listener: Listener) -> web.Application:
    documents = [
        Route("GET", "/v4/openapi.json", show_openapi, "none"),
        *metadata_routes(ctx.config.oauth2.public_endpoint),
    ]
    app = _create(ctx, [*API, *documents, *PASS_THROUGH])
    app[LISTENER] = listener
    if ctx.config.rate_limit_global_ip.enabled and listener.mutual_tls is None:
        app[_ADDRESS_LIMITER] = RateLimiter()
    return app


def create_monitoring(ctx: Context) -> web.Application:
    return _create(ctx, MONITORING)


async def show_openapi(_ctx: Context, _request: web.Request) -> web.Response:
    return json_response(openapi.document())


def _create(ctx: Context, routes: Sequence[Route]) -> web.Application:
    app = web.Application(middlewares=[_pace_anonymous, _routing_errors])
    for route in routes:
        # Keystone ignores a trailing slash, so passing that spelling on to it would bypass the route.
        is_identity = "/v3" in route.path and route not in PASS_THROUGH
        paths = (route.path, f"{route.path}/") if is_identity else (route.path,)
        app.add_routes(web.route(route.method, path, partial(_handle, ctx, route)) for path in paths)
    return app


@web.middleware
async def _pace_anonymous(request: web.Request, handler: Handler) -> web.StreamResponse:
    if limits := anonymous_limits(request):
        await limits.wait_for_turn(request.headers.get("X-Auth-Token", ""), request.protocol)
    return await handler(request)


@web.middleware
async def _routing_errors(request: web.Request, handler: Handler) -> web.StreamResponse:
    error = request.match_info.http_exception
    if error is None:
        return await handler(request)

    # Clients take `not_found` for a deleted object, but a proxy may only have rewritten the path wrongly.
    code = "unknown_operation" if error.status == 404 else error.reason.lower().replace(" ", "_")
    response = error_response(ApiError(error.status, code, "no such operation; see /v4/openapi.json"), oauth=False)
    if "Allow" in error.headers:
        response.headers["Allow"] = error.headers["Allow"]
    return response


async def _handle(ctx: Context, route: Route, request: web.Request) -> web.Response:
    started = time.perf_counter()
    operation = route.handler.__name__
    result = "ok"
    identifier = f"req-{uuid.uuid4()}"
    request_id.set(identifier)
    authenticated.set(None)

    try:
        _limit_address(ctx, route, request)
        for name, value in request.match_info.items():
            if not _PATH_PATTERNS[name].fullmatch(value):
                raise ApiError(404, "not_found", f"{name}: must match {PATH_PARAMETERS[name]}")

        if ctx.rollback.detected and route.path.startswith("/v4/"):  # requests for Keystone do not need the store
            await ctx.rollback.check()
        response = await route.handler(ctx, request)
    except Exception as exception:  # noqa: BLE001  every failure becomes a JSON error
        error = report_failure(exception, operation)
        ctx.writability.note(error)
        audit_refusal(ctx, request, operation, error)
        response = error_response(error, oauth=route.auth == "client")
        result = error.code
        # A new connection presents the client's current certificate, and a load balancer can give it to another node.
        if error.code == "invalid_client" or error.status == 503:
            response.force_close()

    response.headers.setdefault("Cache-Control", "no-store")
    response.headers["X-OpenStack-Request-ID"] = identifier
    metrics.REQUESTS.labels(operation, result).observe(time.perf_counter() - started)
    return response


def report_failure(error: Exception, operation: str) -> ApiError:
    """Log an exception and return the error that a caller may see."""
    log = _log.bind(operation=operation, request_id=request_id.get())
    if isinstance(error, Unavailable):
        metrics.DEPENDENCY_FAILURES.labels(error.dependency.removeprefix("the ")).inc()
        log.warning("dependency_unavailable", dependency=error.dependency, detail=error.detail)
    elif not isinstance(error, ApiError):
        # The text of an unexpected exception may quote a token, so only its type and stack are logged.
        log.error(
            "unexpected_error", type=type(error).__name__, stack="".join(traceback.format_tb(error.__traceback__))
        )
        return ApiError(500, "server_error", "internal error; the service's log has the details")
    elif error.code == "invalid_client":
        log.info("client_refused", reason=str(error))
    return error


def _limit_address(ctx: Context, route: Route, request: web.Request) -> None:
    limiter = request.app.get(_ADDRESS_LIMITER)
    options = ctx.config.rate_limit_global_ip
    if limiter is not None and request.remote and not _is_poll(ctx, route, request):
        forwarded_for = ",".join(request.headers.getall("X-Forwarded-For", ()))
        network = client_network(request.remote, forwarded_for, options.trusted_proxies)
        limiter.charge(network, Limit(options.burst_size, options.replenish_rate_per_second * 60))


def _is_poll(ctx: Context, route: Route, request: web.Request) -> bool:
    """Whether a filter continues its revocation list. A host has many workers, and a limit would delay revocations."""
    if route.handler is not keys.revoked_tokens or "after" not in request.query:
        return False
    return ctx.revocations.continues(request.match_info["domain_id"], request.query["after"])
