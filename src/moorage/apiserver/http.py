"""Convert between aiohttp's requests and responses and those of the API handlers."""

import re

from aiohttp import web

from moorage.apiserver.errors import StatusError, method_not_allowed, too_large
from moorage.apiserver.request import Request, Response, parse_query, parse_target
from moorage.http.server import BodyTooLarge, read_body, send_stream

BODY_LIMIT = 3 * 1024 * 1024
_UNSAFE_IN_HEADER = re.compile(r"[\x00-\x08\x0a-\x1f\x7f\ud800-\udfff]")


def parse_request(raw: web.BaseRequest) -> Request:
    """Parse everything but the body, which is read only after authorization."""
    query = parse_query(raw.rel_url.raw_query_string)
    target = parse_target(raw.method, raw.rel_url.raw_path, query)
    return Request(raw.method, target, query, _headers(raw), peer=raw.remote or "")


def _headers(raw: web.BaseRequest) -> dict[str, str]:
    """The request's headers by lowercase name.

    The last value of a repeated header wins, except where Kubernetes reads all of them.
    """
    headers: dict[str, str] = {}
    for raw_name, raw_value in raw.raw_headers:
        name = raw_name.decode("latin-1").lower()
        value = raw_value.decode("latin-1")
        if name in headers and name == "accept":
            headers[name] += "," + value
        elif name in headers and (name == "impersonate-group" or name.startswith("impersonate-extra-")):
            headers[name] += "\n" + value
        else:
            headers[name] = value
    return headers


async def receive_body(raw: web.BaseRequest) -> bytes:
    """Read the body. Raise a StatusError if it is too large (413) or too slow (408)."""
    try:
        return await read_body(raw, BODY_LIMIT)
    except BodyTooLarge:
        raise too_large(f"Request entity too large: limit is {BODY_LIMIT}") from None
    except TimeoutError:
        raise StatusError(408, "Timeout", "timed out reading the request body") from None
    except web.HTTPBadRequest:
        raise StatusError(400, "BadRequest", "the request body is incomplete or malformed") from None


async def send_response(raw: web.BaseRequest, response: Response) -> web.StreamResponse:
    headers = [("Content-Type", response.content_type), ("Cache-Control", "no-cache, private")]
    headers += [(name, _UNSAFE_IN_HEADER.sub(" ", value)) for name, value in response.headers]
    if response.stream is None:
        return web.Response(status=response.status, body=response.body, headers=headers)
    streamed = web.StreamResponse(status=response.status, headers=headers)
    await send_stream(raw, streamed, response.stream)
    return streamed


def unknown_method() -> web.Response:
    return web.json_response(method_not_allowed().to_wire(), status=405)
