"""Serve AdmissionReview requests over HTTP. Invalid requests get a 4xx Status, never a redirect."""

from collections.abc import Callable, Sequence
from datetime import datetime

from aiohttp import web

from moorage.core import json as wire
from moorage.core.addresses import Network
from moorage.core.timestamps import utc_now
from moorage.http.server import BodyTooLarge, Handler, read_body
from moorage.runtime.webhook.review import failure_status
from moorage.schema.review import Admission

from .review import Malformed, Siblings, Webhooks, no_siblings

BODY_LIMIT = 7 * 1024 * 1024
"""Enough for two objects of 3 MiB each and their envelope."""

Counted = Callable[[str, int], None]


class _Refused(Exception):
    def __init__(self, status: int, message: str) -> None:
        super().__init__(message)
        self.status = status


def serve(
    admissions: Sequence[Admission],
    siblings: Siblings = no_siblings,
    *,
    now: Callable[[], datetime] = utc_now,
    allowed: Sequence[Network] = (),
    counted: Counted = lambda _path, _status: None,
) -> Handler:
    """Build the handler for all webhooks. `counted` receives each request's path and status."""
    responders = Webhooks(admissions, siblings, now, allowed).responders()

    async def app(request: web.BaseRequest) -> web.Response:
        path = request.path
        try:
            decide = responders.get(path)
            if decide is None:
                raise _Refused(404, "no webhook has this path")
            status, body = 200, decide(await _read_review(request))
        except Malformed as error:
            status, body = 400, failure_status(400, "BadRequest", str(error))
        except _Refused as error:
            status, body = error.status, failure_status(error.status, "BadRequest", str(error))
        counted(path if path in responders else "", status)
        return web.Response(status=status, body=wire.dumps(body), content_type="application/json")

    return app


async def _read_review(request: web.BaseRequest) -> dict[str, object]:
    if request.method != "POST":
        raise _Refused(405, "the method must be POST")
    if request.headers.get("content-type", "").split(";")[0].strip() != "application/json":
        raise _Refused(415, "Content-Type must be application/json")
    try:
        body = await read_body(request, BODY_LIMIT)
    except BodyTooLarge:
        raise _Refused(413, f"the request body must be at most {BODY_LIMIT} bytes") from None
    except TimeoutError:
        raise _Refused(408, "timed out reading the request body") from None
    try:
        return wire.loads(body)  # type: ignore[no-any-return]
    except (ValueError, RecursionError) as error:
        raise _Refused(400, "the body is not JSON") from error
