"""Keep a service working when its broker dies or hangs, and when a message is repeated."""

from __future__ import annotations

import contextlib
import logging
from collections.abc import Iterator
from importlib import import_module
from typing import Any

from .patching import Function

CLOSE_TIMEOUT = 0.1


def verify_each_host(connect: Function, transport: Any) -> Any:
    """Connect with a copy of the TLS options, so that each broker is verified against its own name.

    Kombu writes the first broker's name into the TLS options that all share, and then refuses the others.
    """
    if isinstance(transport.client.ssl, dict):
        transport.client.ssl = dict(transport.client.ssl)
    return connect(transport)


def drop_on_timeout(wait: Function, channel: Any, *args: Any, **kwargs: Any) -> Any:
    with _dropping_on(TimeoutError, channel.connection):
        return wait(channel, *args, **kwargs)


def drop_without_heartbeat(tick: Function, channel: Any, *args: Any, **kwargs: Any) -> Any:
    with _dropping_on(import_module("amqp").ConnectionForced, channel.connection):
        return tick(channel, *args, **kwargs)


@contextlib.contextmanager
def _dropping_on(silence: type[Exception], connection: Any) -> Iterator[None]:
    """Drop the connection if the block raises `silence`, and then raise that error again.

    Kombu keeps using a silent connection, or waits a whole timeout for each step of closing it.
    """
    try:
        yield
    except silence:
        if connection is not None and connection.connected:
            connection.sock.settimeout(CLOSE_TIMEOUT)
            connection.collect()
        raise


def create_once(timestamp: str) -> Function:
    """Ignore a request to create a volume if the manager has set the volume's `timestamp` since it was sent.

    A failover can deliver a request twice. oslo.messaging notices that only within one process and 16 messages.
    """

    def create_unless_repeated(
        create: Function, manager: Any, context: Any, volume: Any, *args: Any, **kwargs: Any
    ) -> Any:
        if not volume.get(timestamp) and volume.get_by_id(context.elevated(), volume.id).get(timestamp):
            logging.getLogger("cinder.rpc").warning("Ignoring a repeated request to create volume %s", volume.id)
            return volume.id

        return create(manager, context, volume, *args, **kwargs)

    return create_unless_repeated
