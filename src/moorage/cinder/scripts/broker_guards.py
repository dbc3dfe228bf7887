"""Keep a service working when its broker dies or hangs, and when a message is repeated or missed."""

from __future__ import annotations

import functools
import logging
from collections.abc import Callable
from importlib import import_module
from typing import Any

CLOSE_TIMEOUT = 0.1


def verifying_each_host(connect: Callable[[Any], Any]) -> Callable[[Any], Any]:
    """Kombu writes the first broker's name into the TLS options that all share, and then refuses the others."""

    @functools.wraps(connect)
    def establish(transport: Any) -> Any:
        if isinstance(transport.client.ssl, dict):
            transport.client.ssl = dict(transport.client.ssl)
        return connect(transport)

    return establish


def dropping_on(silence: type[Exception], method: Callable[..., Any]) -> Callable[..., Any]:
    """Kombu keeps using a silent connection, or waits a whole timeout for each step of closing it."""

    @functools.wraps(method)
    def call(channel: Any, *args: Any, **kwargs: Any) -> Any:
        connection = channel.connection
        try:
            return method(channel, *args, **kwargs)
        except silence:
            if connection is not None and connection.connected:
                connection.sock.settimeout(CLOSE_TIMEOUT)
                connection.collect()
            raise

    return call


def guard_broker() -> None:
    transport = import_module("kombu.transport.pyamqp").Transport
    transport.establish_connection = verifying_each_host(transport.establish_connection)

    amqp = import_module("amqp")
    channel = amqp.abstract_channel.AbstractChannel
    channel.wait = dropping_on(TimeoutError, channel.wait)
    amqp.Connection.heartbeat_tick = dropping_on(amqp.ConnectionForced, amqp.Connection.heartbeat_tick)


def guard_creation(manager: Any, timestamp: str) -> None:
    """Ignore a request to create a volume if the manager has set the volume's `timestamp` since it was sent.

    A failover can deliver a request twice. Cinder would then place or create the volume again, although it has data.
    """
    create = manager.create_volume

    @functools.wraps(create)
    def create_once(self: Any, context: Any, volume: Any, *args: Any, **kwargs: Any) -> Any:
        if not volume.get(timestamp) and volume.get_by_id(context.elevated(), volume.id).get(timestamp):
            logging.getLogger("cinder.rpc").warning("Ignoring a repeated request to create volume %s", volume.id)
            return volume.id

        return create(self, context, volume, *args, **kwargs)

    manager.create_volume = create_once


def guard_first_report(manager: Any) -> None:
    """Report the backend's capacity again once the volume service listens.

    A scheduler that starts at the same time can miss the first report, and ask for one before the service has its
    queue. It would fail every new volume until the periodic report, up to two minutes later.
    """
    start = manager.init_host_with_rpc

    @functools.wraps(start)
    def start_and_report(self: Any) -> None:
        start(self)
        self._publish_service_capabilities(import_module("cinder.context").get_admin_context())

    manager.init_host_with_rpc = start_and_report
