"""JSON responses, pagination links and the two error formats."""

import re
from collections.abc import Mapping, Sequence
from http import HTTPStatus
from typing import Final
from urllib.parse import urlencode

import orjson
from aiohttp import web

from moorage.core.meta import JsonObject
from moorage.delegation.errors import ApiError, invalid_request
from moorage.delegation.models import PageQuery, Record

from .requests import LISTENER

_OUTSIDE_RFC_6749: Final = re.compile(r"[^ !#-\[\]-~]")


def json_response(body: object, status: int = 200, headers: Mapping[str, str] | None = None) -> web.Response:
    return web.Response(body=orjson.dumps(body), status=status, headers=headers, content_type="application/json")


def error_response(error: ApiError, *, oauth: bool) -> web.Response:
    """Format an error as RFC 6749 or Keystone does."""
    body: JsonObject
    if oauth:
        code = "invalid_request" if error.status == 429 else error.code  # OAuth has no code for rate limits
        body = {"error": code, "error_description": _OUTSIDE_RFC_6749.sub("?", str(error))}
    else:
        title = "Quota Exceeded" if error.code == "quota_exceeded" else HTTPStatus(error.status).phrase
        body = {"error": {"code": error.status, "title": title, "error": error.code, "message": str(error)}}
    return json_response(body, error.status, {"Retry-After": str(error.retry_after)} if error.retry_after else None)


def page_response(
    request: web.Request,
    query: PageQuery,
    collection: str,
    items: Mapping[str, JsonObject],
    more: str | None,
    **members: bool,
) -> web.Response:
    """Respond with items, given by marker in scan order. `more` is the marker from which the scan continues."""
    url = request.app[LISTENER].endpoint + request.path

    def link(marker: str | None, *, reverse: bool) -> str | None:
        parameters = {**request.query, "marker": marker, "page_reverse": str(reverse).lower()}
        return f"{url}?{urlencode(parameters)}" if marker else None

    back = next(iter(items), None) if query.marker else None
    previous, following = (more, back) if query.page_reverse else (back, more)
    links = {"self": url, "previous": link(previous, reverse=True), "next": link(following, reverse=False)}
    listed = list(items.values())[:: -1 if query.page_reverse else 1]
    return json_response({collection: listed, "links": links, **members})


def paginate(request: web.Request, query: PageQuery, collection: str, records: Mapping[str, Record]) -> web.Response:
    """Respond with one page of a short list that is already in memory."""
    ids: Sequence[str] = list(reversed(list(records)) if query.page_reverse else records)
    if query.marker:
        if query.marker not in records:
            raise invalid_request("marker: not in this list; start again without it")
        ids = ids[ids.index(query.marker) + 1 :]
    items = {id: records[id].model_dump(mode="json") for id in ids[: query.limit]}
    return page_response(request, query, collection, items, ids[query.limit - 1] if len(ids) > query.limit else None)
