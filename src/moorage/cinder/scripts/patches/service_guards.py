"""Let the schedulers know whether a service is enabled and works."""

from __future__ import annotations

import time
from importlib import import_module
from typing import Any

from .patching import Function

DRIVER_WAIT = 20
"""Seconds. The backup service then starts without its driver, and sends no heartbeat."""


def switch_and_store(switch: Function, controller: Any, req: Any, *args: Any, **kwargs: Any) -> Any:
    """Enable or disable a service, and store the change if Cinder has not.

    For `openstack volume service set`, Cinder reports success, but saves the row unchanged.
    """
    response = switch(controller, req, *args, **kwargs)  # raises unless the request is valid and authorized

    context = req.environ["cinder.context"]
    binary = response["binary"] or response["service"]
    service = import_module("cinder.objects").Service.get_by_args(context, response["host"], binary)
    if service.disabled != response["disabled"]:
        service.disabled = response["disabled"]
        service.disabled_reason = None
        service.save()

    return response


def start_and_report(start: Function, manager: Any) -> None:
    """Report the backend's capacity again once the volume service listens.

    A scheduler that starts at the same time can miss the first report, and ask for one before the service has its
    queue. It would fail every new volume until the periodic report, up to two minutes later.
    """
    start(manager)
    manager._publish_service_capabilities(import_module("cinder.context").get_admin_context())


def await_driver(start_setup: Function, manager: Any, ctxt: Any) -> None:
    """Start the backup driver's setup, and wait up to DRIVER_WAIT seconds for the driver to work.

    The backup service sets up its driver in the background, so its first report can say that it is down.
    The schedulers would fail every backup until the next report, although the service has a heartbeat.
    """
    start_setup(manager, ctxt)

    deadline = time.monotonic() + DRIVER_WAIT
    while not manager.is_working() and time.monotonic() < deadline:
        time.sleep(0.1)
