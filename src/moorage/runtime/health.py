"""The `/healthz`, `/readyz` and `/metrics` endpoints."""

from collections.abc import Callable, Mapping

from aiohttp import web

from moorage.http.server import Handler

from .metrics import CONTENT_TYPE

Check = Callable[[], str]
"""Returns the reason for not being ready, or an empty string."""


def app(*, ready: Mapping[str, Check], metrics: Callable[[], bytes] | None = None) -> Handler:
    """Build the request handler. `/metrics` is served only if `metrics` is given."""

    async def handle(request: web.BaseRequest) -> web.Response:
        response = _respond(request, ready, metrics)
        response.headers["Cache-Control"] = "no-cache, private"
        return response

    return handle


def _respond(request: web.BaseRequest, ready: Mapping[str, Check], metrics: Callable[[], bytes] | None) -> web.Response:
    if request.method not in ("GET", "HEAD"):
        return web.Response(status=405, text="only GET\n")
    match request.path:
        case "/healthz" | "/livez":
            return web.Response(text="ok\n")
        case "/readyz":
            return _readiness(ready)
        case "/metrics" if metrics is not None:
            return web.Response(body=metrics(), headers={"Content-Type": CONTENT_TYPE})
    return web.Response(status=404, text="not found\n")


def _readiness(ready: Mapping[str, Check]) -> web.Response:
    reasons = {name: check() for name, check in ready.items()}
    lines = [f"[-] {name}: {reason}" if reason else f"[+] {name}" for name, reason in reasons.items()]
    status, summary = (500, "not ready") if any(reasons.values()) else (200, "ready")
    return web.Response(status=status, text="\n".join([*lines, summary, ""]))
