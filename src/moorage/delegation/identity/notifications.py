"""Recheck grants when Keystone announces a change on RabbitMQ.

A message only says which grants to recheck against Keystone, so a forged, repeated or lost one decides nothing.
"""

import asyncio
import itertools
import re
import ssl
from collections.abc import Awaitable, Callable
from contextlib import suppress
from typing import Annotated, Final, NamedTuple
from urllib.parse import quote, unquote, urlsplit

import aio_pika
import orjson
import structlog
from aio_pika.abc import AbstractConnection, AbstractIncomingMessage
from aio_pika.exceptions import CONNECTION_EXCEPTIONS, ChannelNotFoundEntity
from pydantic import BaseModel, Field

from moorage.core.errors import ExternalError, InputError, MoorageError
from moorage.core.secret import SecretText
from moorage.delegation.config import NotificationOptions, read_secret
from moorage.delegation.errors import Unavailable
from moorage.http.tls import client_context

CONNECT_TIMEOUT: Final = 10
RETRY_INTERVAL: Final = 2
SWEEP_INTERVAL: Final = 300
MAX_MESSAGE_BYTES: Final = 1 << 18
_PREFETCH: Final = 100
_MAX_QUEUE_LENGTH: Final = 100_000
_URL_OPTION: Final = "notifications.transport_url_file"
_TRANSPORT_URL: Final = re.compile(r"(?P<scheme>rabbit|amqps?)://(?P<hosts>[^/?]+)/?(?P<vhost>[^?]*)(\?(?P<query>.*))?")

Recheck = Callable[..., Awaitable[object]]
"""Takes the fields of a `Scope` as optional keywords."""
_Id = Annotated[str, Field(pattern=r"^[^\x00-\x1f]+$", max_length=255)]
_log = structlog.get_logger(__name__)


class Scope(NamedTuple):
    """The grants that a change may affect."""

    user_id: str | None = None
    project_id: str | None = None
    domain_id: str | None = None


ALL_GRANTS: Final = Scope()


class _Payload(BaseModel):
    cadf_type: str | None = Field(None, alias="typeURI")
    outcome: str = "success"
    resource_info: _Id | None = None
    user: _Id | None = None
    project: _Id | None = None
    inherited_to_projects: bool = False
    actor_id: _Id | None = None
    actor_operation: str | None = None


def affected_scope(body: bytes) -> Scope | None:
    """Interpret a `basic` or `cadf` notification. Return None if it is irrelevant or malformed."""
    if len(body) > MAX_MESSAGE_BYTES:
        return None

    try:
        message = orjson.loads(body)
        if "oslo.message" in message:  # the envelope of the messagingv2 driver
            message = orjson.loads(message["oslo.message"])
        event, payload = str(message["event_type"]), _Payload.model_validate(message["payload"])
    except KeyError, TypeError, ValueError:
        return None

    if payload.outcome != "success":
        return None

    match event.split("."):
        # Keystone announces disabling as an update.
        case ["identity", "user" | "project" | "domain" as kind, "updated" | "deleted"] if payload.resource_info:
            return Scope(**{f"{kind}_id": payload.resource_info})
        case ["identity", "role_assignment", "deleted"] if payload.project and not payload.inherited_to_projects:
            return Scope(user_id=payload.user, project_id=payload.project)
        case ["identity", "group", "updated"] if payload.actor_id and payload.actor_operation == "removed":
            return Scope(user_id=payload.actor_id)
        case ["identity", "group", "updated"] if payload.resource_info and payload.cadf_type:
            return ALL_GRANTS  # CADF does not name the member
        case ["identity", "group", "deleted"] if payload.resource_info:
            return ALL_GRANTS
    return None


class Broker(NamedTuple):
    address: str
    url: SecretText
    tls: ssl.SSLContext | None

    async def connect(self) -> AbstractConnection:
        return await aio_pika.connect(self.url.reveal(), ssl_context=self.tls, timeout=CONNECT_TIMEOUT)


def read_brokers(options: NotificationOptions) -> list[Broker]:
    """Convert an oslo.messaging transport URL, which may list several hosts, to AMQP URLs."""
    if options.transport_url_file is None:
        return []

    invalid = InputError(
        _URL_OPTION,
        "must contain rabbit://USER:PASSWORD@HOST[:PORT][,...]/[VHOST]",
        "Percent-encode special characters in the password",
    )
    parts = _TRANSPORT_URL.fullmatch(read_secret(options.transport_url_file, _URL_OPTION).reveal().strip())
    if not parts:
        raise invalid

    tls = None
    ssl_requested = re.search(r"(^|&)ssl=(1|true|yes|on)($|&)", parts["query"] or "", re.IGNORECASE)
    if options.ca_file or parts["scheme"] == "amqps" or ssl_requested:
        try:
            tls = client_context(cafile=options.ca_file)
        except OSError:
            raise InputError("notifications.ca_file", "cannot be loaded", "Supply CA certificates in PEM") from None

    scheme, default_port = ("amqps", 5671) if tls else ("amqp", 5672)
    brokers = []
    for entry in parts["hosts"].split(","):
        credentials, _, address = entry.rpartition("@")
        user, _, password = credentials.partition(":")
        try:
            port = urlsplit(f"//{address}").port
        except ValueError:
            raise invalid from None

        # Requiring both credentials also keeps a fragment of a badly encoded password from being logged as a host.
        if not (user and password and re.fullmatch(r"([\w.-]+|\[[\w:.]+\])(:\d+)?", address, re.ASCII)) or port == 0:
            raise invalid

        address = address if port else f"{address}:{default_port}"
        user, password, vhost = (quote(unquote(text), safe="") for text in (user, password, parts["vhost"]))
        brokers.append(Broker(address, SecretText(f"{scheme}://{user}:{password}@{address}/{vhost}"), tls))

    return brokers


def validate(options: NotificationOptions) -> None:
    """Raise InputError for unusable options, without connecting."""
    read_brokers(options)
    for name in ("exchange", "topic", "queue"):
        if not re.fullmatch(r"[\w.:-]{1,127}", getattr(options, name), re.ASCII):
            raise InputError(f"notifications.{name}", "must be 1 to 127 letters, digits, '.', ':', '-' or '_'")
    if options.queue.startswith((f"{options.topic}.", "amq.")):
        raise InputError("notifications.queue", "is reserved for RabbitMQ or other consumers", "Choose another name")


async def check(options: NotificationOptions) -> None:
    """Try each host once, and raise a MoorageError unless one has Keystone's exchange. Creates nothing."""
    validate(options)
    failure = None
    for broker in read_brokers(options):
        try:
            async with await broker.connect() as connection, asyncio.timeout(CONNECT_TIMEOUT):
                await (await connection.channel()).get_exchange(options.exchange)
            return
        except CONNECTION_EXCEPTIONS as error:
            failure = _explain(error, broker)
    if failure:
        raise failure


def _explain(error: BaseException, broker: Broker) -> MoorageError:
    if isinstance(error, ChannelNotFoundEntity):
        fix = "Check Keystone's control_exchange; Keystone creates it with its first notification"
        return ExternalError("notifications.exchange", f"not found on {broker.address}", fix)
    # Only the type is reported, because a library's message may quote the URL.
    reason = f"cannot use RabbitMQ at {broker.address} ({type(error).__name__})"
    return ExternalError(_URL_OPTION, reason, "Check the address, credentials, permissions and ca_file")


async def consume(options: NotificationOptions, recheck: Recheck) -> None:
    """Run until cancelled, reconnecting as needed. Without a transport URL, do nothing."""
    consumer = _Consumer(options, recheck)
    async with asyncio.TaskGroup() as tasks:
        tasks.create_task(consumer.sweep())
        if options.transport_url_file:
            tasks.create_task(consumer.run())


class _Consumer:
    def __init__(self, options: NotificationOptions, recheck: Recheck) -> None:
        self._options = options
        self._recheck = recheck
        self._sweep_needed = asyncio.Event()
        self._reported: set[str] = set()

    async def run(self) -> None:
        for attempt in itertools.count():
            try:
                brokers = read_brokers(self._options)  # picks up a rotated password
            except InputError as error:
                self._report(error)
            else:
                broker = brokers[attempt % len(brokers)]
                # A task of its own, because aiormq cancels pending calls when a connection is lost.
                (failure,) = await asyncio.gather(self._listen(broker), return_exceptions=True)
                self._report(_explain(failure or ConnectionResetError(), broker))
            await asyncio.sleep(RETRY_INTERVAL)

    async def sweep(self) -> None:
        """Recheck all grants on request, but rarely, and without delaying the specific hints."""
        while True:
            await self._sweep_needed.wait()
            self._sweep_needed.clear()
            if not await self._try_recheck(ALL_GRANTS):
                self._sweep_needed.set()
            await asyncio.sleep(SWEEP_INTERVAL)

    def _report(self, error: MoorageError) -> None:
        if str(error) not in self._reported:
            self._reported.add(str(error))
            _log.warning("not receiving Keystone notifications; retrying", error=str(error))

    async def _listen(self, broker: Broker) -> None:
        options = self._options
        inbox: asyncio.Queue[AbstractIncomingMessage] = asyncio.Queue()

        async with await broker.connect() as connection:
            channel = await connection.channel()
            await channel.set_qos(prefetch_count=_PREFETCH)
            queue = await channel.declare_queue(
                options.queue, durable=True, arguments={"x-max-length": _MAX_QUEUE_LENGTH}
            )
            # Only Keystone declares the exchange: a wrong guess at its durability could stop Keystone's publishing.
            await queue.bind(options.exchange, f"{options.topic}.info")
            tag = await queue.consume(inbox.put)

            # aio-pika does not report that RabbitMQ cancelled a consumer, as it does when the queue is deleted.
            consumers = (await channel.get_underlay_channel()).consumers  # type: ignore[attr-defined]
            self._reported.clear()
            _log.info("receiving Keystone notifications", broker=broker.address, queue=options.queue)

            while not channel.is_closed and tag in consumers:
                batch = []
                with suppress(TimeoutError):
                    async with asyncio.timeout(RETRY_INTERVAL):
                        batch.append(await inbox.get())
                await self._handle(batch + [inbox.get_nowait() for _ in range(inbox.qsize())])

    async def _handle(self, batch: list[AbstractIncomingMessage]) -> None:
        finished: dict[Scope | None, bool] = {}
        for message in batch:
            scope = affected_scope(message.body)
            if scope == ALL_GRANTS:
                self._sweep_needed.set()
            elif scope is not None and scope not in finished:
                finished[scope] = await self._try_recheck(scope)
                if not finished[scope]:
                    await asyncio.sleep(RETRY_INTERVAL)
            await (message.ack() if finished.get(scope, True) else message.nack(requeue=True))

    async def _try_recheck(self, scope: Scope) -> bool:
        """Return False if the recheck should be repeated later."""
        filters = {name: value for name, value in scope._asdict().items() if value}
        try:
            await self._recheck(**filters)
        except Unavailable as error:
            _log.warning("grant recheck postponed", dependency=error.dependency, detail=error.detail, **filters)
            return False
        except Exception:  # noqa: BLE001 - one message must not block the queue
            _log.exception("grant recheck failed", **filters)
        return True
