"""Serve the fake over HTTP on loopback, with fault injection, request logging and the `/_fake/...` control API."""

from __future__ import annotations

import asyncio
import inspect
import ssl
import threading
from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager, contextmanager
from email.utils import formatdate
from http.client import responses
from typing import Any
from urllib.parse import parse_qsl, unquote

from aiohttp import web

from .access import Principal, admit_role, admit_scopes, identify
from .clock import SECOND
from .control import PREFIX, handle_control
from .exchange import Call, Request, Response, json_response
from .fake import Fake
from .faults import Fault
from .model import new_id
from .openapi import VIOLATIONS, document_of
from .parsing import ApiError
from .routes import Route, route_of
from .versions import V3, target_of

NO_ROUTE = Response(404, b"404 page not found", {"Content-Type": "text/plain"})
NO_API_ROUTE = json_response({"error": "API endpoint not found"}, 404)


async def handle_request(fake: Fake, request: Request) -> tuple[Response, Fault | None]:
    """Handle one request and return the response with any injected fault."""
    if request.path.startswith(PREFIX):
        return handle_control(fake, request), None

    fault = fake.faults.match(request)
    caller = identify(fake, request)
    level = fake.level
    route = route_of(level, request.method, request.path)
    if fault is not None and fault.kind == "drop_before":
        response = NO_ROUTE
    else:
        response = await _guarded(fake, request, route, caller, fault)

    fake.journal.note(request, target_of(route[0].template) if route else "", caller.kind, response.status)
    if level == fake.level >= V3:
        _check_exchange(fake, request, caller, None if fault is not None and fault.replaces_response else response)
    return response, fault


def _check_exchange(fake: Fake, request: Request, caller: Principal, response: Response | None) -> None:
    """Record how an exchange departs from the OpenAPI document."""
    document = document_of(fake.level)
    if document is None or not fake.checks_openapi:
        return

    # Nobody can know of an upgrade before a request fails.
    failed = response is None or response.status >= 400
    if fake.migrated and failed and route_of((2, 19), request.method, request.path):
        return

    found = document.violations(request, caller, response)
    VIOLATIONS.extend(f"{request.method} {request.path} on {fake.version}: {text}" for text in found)


async def _guarded(
    fake: Fake, request: Request, route: tuple[Route, dict[str, str]] | None, caller: Principal, fault: Fault | None
) -> Response:
    try:
        if fault is not None and (instead := await fault.before()) is not None:
            return instead
        if not fake.limiter.request():
            raise ApiError(429, "rate_limited")
        if route is None:
            return _no_route(fake, request)

        if fake.level >= V3:
            admit_scopes(caller, route[0].scopes)
        else:
            admit_role(caller, route[0].access)

        response = route[0].handler(Call(fake, request, route[1], caller))
        response = await response if inspect.isawaitable(response) else response
        if fault is not None and fault.kind == "status":
            raise ApiError(fault.status, fault.code)
        return response
    except ApiError as problem:
        return _error_response(fake, problem, fault)


def _error_response(fake: Fake, problem: ApiError, fault: Fault | None) -> Response:
    number = new_id()
    body = _problem_details(problem) if fake.level >= V3 else _envelope(problem)
    response = json_response(body | {"request_id": number}, problem.status)

    headers = {**response.headers, "X-Request-ID": number}
    if fake.level >= V3:
        headers["Content-Type"] = "application/problem+json"
    if problem.status == 429:
        headers["Retry-After"] = fault.retry_after if fault else "10"
    return Response(problem.status, response.body, headers)


def _envelope(problem: ApiError) -> dict[str, Any]:
    return {"error": problem.text, "code": problem.code} | ({"details": problem.details} if problem.details else {})


def _problem_details(problem: ApiError) -> dict[str, Any]:
    details = dict(problem.details)
    optional = {"errors": details.pop("fields", None), "details": details}
    title = responses.get(problem.status, "")
    body = {"title": title, "status": problem.status, "detail": problem.text, "code": problem.code}
    return body | {name: value for name, value in optional.items() if value}


def _no_route(fake: Fake, request: Request) -> Response:
    """Redirect a trailing slash, and return 404 otherwise. The web UI answers for the API's paths in JSON."""
    bare = request.path.rstrip("/")
    if bare != request.path and bare and route_of(fake.level, request.method, bare):
        page = f'<a href="{bare}">Moved Permanently</a>.\n\n'.encode()
        kind = {"Location": bare, "Content-Type": "text/html; charset=utf-8"}
        return Response(301 if request.method == "GET" else 307, page, kind)
    return NO_API_ROUTE if fake.web_ui and request.path.startswith("/api/") else NO_ROUTE


async def _serve(fake: Fake, raw: web.BaseRequest) -> web.StreamResponse:
    target, _, query = raw.raw_path.partition("?")
    headers = {name.lower(): value for name, value in raw.headers.items()}
    params = dict(parse_qsl(query, keep_blank_values=True))
    request = Request(raw.method, unquote(target), params, headers, await raw.content.read())
    try:
        reply, fault = await handle_request(fake, request)
    except Exception as error:
        VIOLATIONS.append(f"{request.method} {request.path}: the fake failed with {error!r}")
        raise

    if fault is not None and fault.kind in ("drop_before", "drop_after") and raw.transport is not None:
        raw.transport.abort()
    date = formatdate(fake.clock.now() / SECOND, usegmt=True)
    number = {} if "X-Request-ID" in reply.headers else {"X-Request-ID": new_id()}
    response = web.Response(
        status=reply.status, body=reply.content or None, headers={"Date": date, **number, **reply.headers}
    )
    if not reply.content:
        response.headers.pop("Content-Type", None)
    return response


@asynccontextmanager
async def serving(
    fake: Fake, port: int = 0, host: str = "127.0.0.1", tls: ssl.SSLContext | None = None
) -> AsyncIterator[str]:
    """Serve on the running loop and yield the URL, which also becomes the fake's `app_url` if that is unset."""

    async def handle(raw: web.BaseRequest) -> web.StreamResponse:
        return await _serve(fake, raw)

    runner = web.ServerRunner(web.Server(handle, access_log=None), shutdown_timeout=0.5)
    await runner.setup()
    try:
        await web.TCPSite(runner, host, port, ssl_context=tls).start()
        url = f"{'https' if tls else 'http'}://{host}:{runner.addresses[0][1]}"
        fake.app_url = fake.app_url or url
        yield url
    finally:
        for rule in fake.faults.rules:
            rule.release()
        await runner.cleanup()


@contextmanager
def running(fake: Fake, port: int = 0, host: str = "127.0.0.1", tls: ssl.SSLContext | None = None) -> Iterator[str]:
    """Serve in a separate thread, for synchronous tests."""
    loop, ready, fields = asyncio.new_event_loop(), threading.Event(), list[str]()
    stop = asyncio.Event()

    async def serve() -> None:
        async with serving(fake, port, host, tls) as url:
            fields.append(url)
            ready.set()
            await stop.wait()

    def work() -> None:
        try:
            loop.run_until_complete(serve())
        finally:
            ready.set()
            loop.close()

    thread = threading.Thread(target=work, name="fake-pocketid", daemon=True)
    thread.start()
    ready.wait()
    if not fields:
        raise OSError("the fake Pocket-ID does not come up")
    try:
        yield fields[0]
    finally:
        loop.call_soon_threadsafe(stop.set)
        thread.join()
