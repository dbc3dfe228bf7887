"""Store the result of `openstack volume service set`. Cinder 28 and 29 report success, but save the row unchanged."""

from __future__ import annotations

import functools
from collections.abc import Callable
from importlib import import_module
from importlib.util import find_spec
from typing import Any

MODULE = "cinder.api.v3.services"


def storing(handler: Callable[..., Any], disabled: bool) -> Callable[..., Any]:
    @functools.wraps(handler)
    def handle(controller: Any, req: Any, *args: Any, **kwargs: Any) -> Any:
        response = handler(controller, req, *args, **kwargs)  # raises unless the request is valid and authorized

        context = req.environ["cinder.context"]
        binary = response["binary"] or response["service"]
        service = import_module("cinder.objects").Service.get_by_args(context, response["host"], binary)
        if service.disabled != disabled:
            service.disabled = disabled
            service.disabled_reason = None
            service.save()

        return response

    return handle


def guard_service_api() -> None:
    if find_spec(MODULE) is None:
        return  # earlier releases have other handlers

    controller = import_module(MODULE).ServiceController
    controller.disable = storing(controller.disable, disabled=True)
    controller.enable = storing(controller.enable, disabled=False)
