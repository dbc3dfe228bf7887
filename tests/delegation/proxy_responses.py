"""Responses that a proxy writes itself, which say nothing about the object of a request."""

import pytest
from aiohttp import web

PROXY_RESPONSES = {
    "text 404": (404, "<h1>Not Found</h1>"),
    "JSON 404": (404, {"message": "no Route matched with those values"}),
    "nested 404": (404, {"error": {"code": 404, "message": "no route", "status": "NOT_FOUND"}}),
    "coded 404": (404, {"error": "not_found"}),
    "503": (503, "<h1>Service Unavailable</h1>"),
}
each_proxy_response = pytest.mark.parametrize("from_proxy", PROXY_RESPONSES.values(), ids=PROXY_RESPONSES)


def web_response(status, body):
    if isinstance(body, str):
        return web.Response(status=status, text=body, content_type="text/html")
    return web.json_response(body, status=status)
