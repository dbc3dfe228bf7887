"""Glance's paste filter `context`, extended to exchange the user's token when Glance accepts an import.

An import can wait in a queue, download and convert for longer than that token lasts, all before it reaches the store.
An import plugin could not do this: it starts only after the queue, and `copy-image` runs no plugins.
"""

from __future__ import annotations

import re
from collections.abc import Callable
from functools import partial
from http import HTTPStatus
from typing import Any

import glance_store  # type: ignore[import-not-found]
import webob.dec
from glance.api.middleware.context import ContextMiddleware  # type: ignore[import-not-found]
from glance.common.utils import get_stores_from_request  # type: ignore[import-not-found]

from .plugins import OnBehalfOf
from .swift import Store

_IMPORT = re.compile(r"(/v2/images/[\w-]+)/import/?", re.ASCII)


def filter_factory(global_conf: dict[str, str], **local_conf: str) -> Callable[[Any], Any]:
    with_context = ContextMiddleware.factory(global_conf, **local_conf)
    return lambda app: with_context(webob.dec.wsgify(partial(_handle, app)))


def _handle(app: Any, request: Any) -> Any:
    route = _IMPORT.fullmatch(request.environ["PATH_INFO"]) if request.method == "POST" else None
    if route is None or not request.context.auth_token:
        return app

    sessions = [store.exchange(request.context) for store in _target_stores(request)]
    response = request.get_response(app)

    if response.status_code == HTTPStatus.ACCEPTED:
        for session in filter(None, sessions):
            assert isinstance(session.auth, OnBehalfOf)
            session.auth.keep_alive_while(session, partial(_is_importing, app, route[1], request.context))

    return response


def _target_stores(request: Any) -> list[Store]:
    """Return no store for an invalid request, which Glance then refuses with its own message."""
    try:
        names = set(get_stores_from_request(request, request.json))
    except (AttributeError, TypeError, ValueError, glance_store.UnknownScheme):
        return []

    stores = map(glance_store.get_store_from_store_identifier, names)
    return [store for store in stores if isinstance(store, Store)]


def _is_importing(app: Any, image_path: str, context: Any) -> bool:
    """Ask Glance's API in this process, where the context needs no valid token."""
    request = webob.Request.blank(f"{image_path}/tasks")
    request.context = context
    response = request.get_response(app)

    if response.status_code != HTTPStatus.OK:
        may_recover: bool = response.status_code >= HTTPStatus.INTERNAL_SERVER_ERROR
        return may_recover

    tasks = [task for task in response.json["tasks"] if task["request_id"] == context.request_id]
    return any(task["status"] in ("pending", "processing") for task in tasks)
