"""The multi-node store, through the JSON gateway of etcd's v3 API. Reads are linearizable, which is etcd's default."""

import asyncio
import ssl
import time
from base64 import b64decode, b64encode
from collections.abc import AsyncGenerator
from contextlib import suppress
from http import HTTPStatus
from typing import Any, Final

import aiohttp
import orjson
import structlog

from moorage.core.errors import InputError
from moorage.delegation.config import StorageOptions
from moorage.delegation.errors import Unavailable
from moorage.http.tls import client_context, load_client_certificate
from moorage.process.files import read_failure
from moorage.process.supervision import spawn

from .base import Entry, Transaction, decode_key, encode_key, key_range

_Message = dict[str, Any]

_KEYS_PER_READ: Final = 100
_SNAPSHOT_PAGE: Final = 2000
_REQUIRE_LEADER: Final = {"Grpc-Metadata-hasleader": "true"}
"""A member without a leader then rejects a request on arrival, instead of holding it until the timeout."""
_NO_LEADER: Final = "etcdserver: no leader"
_PROBE_WAIT: Final = 0.1
"""Seconds that a request waits for a silent store to return."""
_log = structlog.get_logger(__name__)


class _MemberError(Exception):
    """One member failed a request. Unless `rejected`, the request may have been applied, or may still be."""

    def __init__(self, reason: str, *, rejected: bool = False) -> None:
        super().__init__(reason)
        self.rejected = rejected


class _ClientTls:
    """A TLS context that follows its files. aiohttp pools connections per context, so old ones are not reused."""

    def __init__(self, options: StorageOptions) -> None:
        self._options = options
        self._version = self._read_version()
        self._context = _tls_context(options)

    def current(self) -> ssl.SSLContext:
        if (version := self._read_version()) != self._version:
            self._version = version
            try:
                self._context = _tls_context(self._options)
            except InputError as error:  # the files do not match while they are replaced one after the other
                _log.warning("keeping the previous certificate", error=str(error))
        return self._context

    def _read_version(self) -> list[int]:
        paths = (self._options.ca_file, self._options.cert_file, self._options.key_file)
        try:
            return [path.stat().st_ctime_ns for path in paths if path]
        except OSError:
            return []


class EtcdStore:
    """A `Store` under one key prefix. It uses one member until that member fails.

    Once every member has failed and that took long, only a background probe waits for them. Requests then fail quickly,
    so that their callers have time to try another node.
    """

    def __init__(self, options: StorageOptions) -> None:
        self._endpoints = options.endpoints
        self._prefix = options.prefix
        self._current = 0
        self._outage = ""
        """Why the members failed, while the probe runs."""
        self._probe: asyncio.Task[None] | None = None
        self._connect_timeout = options.timeout / 2
        self._tls = _ClientTls(options)
        self._session = aiohttp.ClientSession(
            connector=aiohttp.TCPConnector(limit=0, limit_per_host=100),
            # A separate connect timeout shows that a write was never sent, so another member may take it.
            timeout=aiohttp.ClientTimeout(total=options.timeout, sock_connect=self._connect_timeout),
            headers={"Content-Type": "application/json", **_REQUIRE_LEADER},
        )

    async def get(self, *keys: str) -> list[Entry | None]:
        entries: list[Entry | None] = []
        for start in range(0, len(keys), _KEYS_PER_READ):
            reads = [{"request_range": {"key": self._key(key)}} for key in keys[start : start + _KEYS_PER_READ]]
            reply = await self._call("txn", {"success": reads}, repeatable=True)
            entries += (next(iter(self._entries(item["response_range"])), None) for item in reply["responses"])
        return entries

    async def scan(
        self, prefix: str, *, limit: int, after: str = "", reverse: bool = False, newer_than: int = 0
    ) -> list[Entry]:
        if limit <= 0:  # etcd would take it as "no limit"
            return []
        request = self._range(prefix, after, limit, reverse=reverse)
        if newer_than:  # like an order, this makes etcd load the whole range
            request["min_mod_revision"] = str(newer_than + 1)
        return self._entries(await self._call("range", request, repeatable=True))

    async def commit(self, transaction: Transaction) -> bool:
        compare = [
            {"key": self._key(key), "target": "MOD", "result": "EQUAL", "mod_revision": str(revision)}
            for key, revision in transaction.expected.items()
        ]
        writes = [
            {"request_delete_range": {"key": self._key(key)}}
            if value is None
            else {"request_put": {"key": self._key(key), "value": _base64(value)}}
            for key, value in transaction.writes.items()
        ]
        # etcd evaluates a transaction without operations on the member's own, possibly stale, copy.
        operations = writes or [{"request_range": {"key": self._key("-")}}]
        reply = await self._call("txn", {"compare": compare, "success": operations}, repeatable=not writes)
        return reply.get("succeeded") is True

    async def snapshot(self) -> AsyncGenerator[Entry]:
        after = ""
        pinned: _Message = {}
        while True:
            reply = await self._call("range", self._range("", after, _SNAPSHOT_PAGE) | pinned, repeatable=True)
            pinned.setdefault("revision", reply["header"]["revision"])
            for entry in self._entries(reply):
                after = entry.key
                yield entry
            if not reply.get("more"):
                return

    def check_intact(self) -> None:
        """Do nothing, because etcd's data can only go back as a whole."""

    async def close(self) -> None:
        await self._session.close()
        if self._probe:
            self._probe.cancel()
            await asyncio.wait([self._probe])

    def _key(self, key: str) -> str:
        return _base64(encode_key(self._prefix + key))

    def _range(self, prefix: str, after: str, limit: int, *, reverse: bool = False) -> _Message:
        start, end = key_range(self._prefix + prefix, after, reverse=reverse)
        # Keys ascend by default. Any explicit order makes etcd load the whole range before it applies the limit.
        order = "DESCEND" if reverse else "NONE"
        return {"key": _base64(start), "range_end": _base64(end), "limit": limit, "sort_order": order}

    def _entries(self, reply: _Message) -> list[Entry]:
        return [
            Entry(
                decode_key(b64decode(item["key"])).removeprefix(self._prefix),
                b64decode(item.get("value", "")),
                int(item["mod_revision"]),
            )
            for item in reply.get("kvs", ())
        ]

    async def _call(self, method: str, request: _Message, *, repeatable: bool) -> _Message:
        if self._probe and not self._probe.done():
            _, pending = await asyncio.wait([self._probe], timeout=_PROBE_WAIT)
            if pending:
                raise Unavailable("the store", self._outage or "no member has responded yet")

        return await self._try_members(method, request, repeatable=repeatable)

    async def _probe_until_responsive(self) -> None:
        while self._outage:
            with suppress(Unavailable):
                await self._try_members("range", {"key": self._key("-")}, repeatable=True)
                self._outage = ""

    async def _try_members(self, method: str, request: _Message, *, repeatable: bool) -> _Message:
        """Try each member once. A write moves on only if the previous member cannot have applied it."""
        body = orjson.dumps(request)
        started = time.monotonic()
        first = self._current
        count = len(self._endpoints)
        failures = []
        for offset in range(count):
            index = (first + offset) % count
            try:
                return await self._post(f"{self._endpoints[index]}/v3/kv/{method}", body)
            except _MemberError as error:
                failures.append(f"{self._endpoints[index]}: {error}")
                if self._current == index:
                    self._current = (index + 1) % count
                if not (repeatable or error.rejected):
                    raise Unavailable("the store", "; ".join(failures)) from None

        # After a quick refusal, each request can try for itself, and so succeeds as soon as a member is back.
        detail = "; ".join(failures)
        self._outage = detail if time.monotonic() - started >= self._connect_timeout else ""
        if self._outage and (self._probe is None or self._probe.done()):
            self._probe = spawn(self._probe_until_responsive(), "etcd-probe")
        raise Unavailable("the store", detail)

    async def _post(self, url: str, body: bytes) -> _Message:
        if self._session.closed:
            raise _MemberError("the client is closed")
        try:
            async with self._session.post(url, data=body, ssl=self._tls.current(), allow_redirects=False) as response:
                reply = orjson.loads(await response.read())
        except (aiohttp.ClientConnectorError, aiohttp.ConnectionTimeoutError) as error:
            raise _MemberError(str(error), rejected=True) from None
        except (aiohttp.ClientError, OSError) as error:
            raise _MemberError(str(error) or "timed out") from None
        except orjson.JSONDecodeError:
            reply = None
        match reply:
            case {"header": {"revision": _}} if response.status == HTTPStatus.OK:
                return dict(reply)
            case {"message": str(message)}:
                raise _MemberError(message[:200], rejected=message == _NO_LEADER)
        raise _MemberError(f"HTTP {response.status} is not a response of etcd's v3 gateway")


def _base64(data: bytes) -> str:
    return b64encode(data).decode()


def _tls_context(options: StorageOptions) -> ssl.SSLContext:
    if (options.ca_file or options.cert_file) and not all(url.startswith("https://") for url in options.endpoints):
        raise InputError("storage.endpoints", "must use https:// when ca_file or cert_file is set", "Change the URLs")
    try:
        context = client_context(cafile=options.ca_file)
    except OSError:
        raise InputError("storage.ca_file", "cannot be loaded", "Provide readable CA certificates in PEM") from None
    if options.cert_file:
        try:
            load_client_certificate(context, options.cert_file, options.key_file, password=b"")
        except OSError as error:
            raise InputError(
                "storage.cert_file",
                f"cannot be loaded ({read_failure(error)})",
                "Provide a PEM certificate and its unencrypted key_file",
            ) from None
    return context
