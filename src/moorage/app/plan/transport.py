"""Carry the controllers' requests to Keystone for a command, which has already logged in."""

import asyncio
import ssl
import time
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterator, Mapping
from contextlib import nullcontext, suppress
from dataclasses import dataclass
from typing import Final
from urllib.parse import parse_qsl, urlsplit

from moorage.core import json as wire
from moorage.core.meta import JsonObject
from moorage.http.client import Call, Sender
from moorage.http.endpoint import Response
from moorage.keystone.backend.reconcile.roles.lookup import NAME_TTL
from moorage.openstack.identity.errors import IdentityError, NotFound
from moorage.openstack.identity.judging import has_no_content
from moorage.openstack.identity.requests import quoted

Query = Mapping[str, str]
_TOKEN_FIELDS: Final = ("user", "roles", "project", "domain", "system")


def is_group_lookup(path: str, query: Query) -> bool:
    return path == "/groups" and {"domain_id", "name"} <= query.keys()


class Reader:
    """Reads a real Keystone, and sends each request only once. `token` is the body of the command's own token."""

    def __init__(self, url: str, token: JsonObject, get: Callable[[str, Query], JsonObject]) -> None:
        self.url = url
        self.token: JsonObject = {name: token[name] for name in _TOKEN_FIELDS if name in token}

        self._get = get
        self._responses: dict[tuple[object, ...], JsonObject | IdentityError] = {}
        self._objects: dict[tuple[str, str], JsonObject] = {}
        self._groups_found_at: dict[tuple[object, ...], float] = {}

    def read(self, path: str, query: Query) -> JsonObject:
        key = (path, *query.items())
        if key not in self._responses:
            try:
                body = self._get(path, query)
            except IdentityError as error:
                self._responses[key] = error
            else:
                self._responses[key] = body
                self._objects |= {(kind, item["id"]): item for kind, item in named_objects(body)}
                if is_group_lookup(path, query) and body.get("groups"):
                    self._groups_found_at[key] = time.monotonic()

        response = self._responses[key]
        if isinstance(response, IdentityError):
            raise response
        return response

    def by_id(self, kind: str, id: str) -> JsonObject:
        """Return an object as it was last read. A missing one has its ID as its name."""
        with suppress(NotFound):
            return self._objects.get((kind, id)) or self.read(f"/{kind}s/{quoted(id)}", {})[kind]
        return {"id": id, "name": id}

    def forget_reads(self, *, keeps_groups: bool = False) -> None:
        """`keeps_groups` keeps each group that was found by its name, for as long as the operator would."""
        oldest = time.monotonic() - NAME_TTL.total_seconds()
        self._groups_found_at = {key: at for key, at in self._groups_found_at.items() if keeps_groups and at > oldest}
        self._responses = {key: self._responses[key] for key in self._groups_found_at}


def named_objects(body: JsonObject) -> Iterator[tuple[str, JsonObject]]:
    """Yield the objects of a response, each with its kind."""
    for name, value in body.items():
        for item in value if isinstance(value, list) else [value]:
            if isinstance(item, dict) and "id" in item and "name" in item:
                yield name.removesuffix("s"), item


class Transport(ABC):
    """Replaces the controllers' HTTP client. `writes` counts the successful writes.

    It handles one request at a time, except for lookups of groups, which do not depend on each other.
    `get` and `write` receive a path for Keystone, and a whole URL for another service of the catalog.
    """

    def __init__(self, token: JsonObject) -> None:
        self.writes = 0
        self._token = token | {"expires_at": "9999-01-01T00:00:00Z"}
        self._lock = asyncio.Lock()
        self._keystone_urls: set[str] = set()

    @abstractmethod
    def get(self, path: str, query: Query) -> JsonObject: ...

    @abstractmethod
    def write(self, method: str, path: str, body: JsonObject) -> JsonObject: ...

    @abstractmethod
    def send_anonymously(self, base: str, call: Call, timeout: float) -> Response:
        """Send a check of the web server or of a login method."""

    def server(self, url: str, _tls: ssl.SSLContext | None = None) -> Sender:
        address = urlsplit(url)
        return _Server(self, url, address.hostname or "", address.port or (443 if address.scheme == "https" else 80))

    async def send(self, base: str, call: Call, timeout: float) -> Response:
        path, _, query = call.target.partition("?")
        async with nullcontext() if is_group_lookup(path, dict(parse_qsl(query))) else self._lock:
            return await asyncio.to_thread(self._respond, base, call, timeout)

    def _respond(self, base: str, call: Call, timeout: float) -> Response:
        path, _, query = call.target.partition("?")
        body = wire.loads(call.body or b"{}")

        if "X-Auth-Token" not in dict(call.headers):
            if body and "password" in body["auth"]["identity"]:  # the controllers' password is only a placeholder
                self._keystone_urls.add(base)
                return Response(201, {"x-subject-token": "placeholder"}, wire.dumps({"token": self._token}))
            return self.send_anonymously(base, call, timeout)

        if base not in self._keystone_urls:
            path = base + path

        if call.method == "GET":
            response = self.get(path, dict(parse_qsl(query, keep_blank_values=True)))
        else:
            response = self.write(call.method, path, body)
            self.writes += 1
        return Response(204 if has_no_content(call.method, path) else 200, {}, wire.dumps(response))


@dataclass(frozen=True, slots=True)
class _Server:
    transport: Transport
    url: str
    host: str
    port: int

    async def send(self, call: Call, timeout: float) -> Response:
        return await self.transport.send(self.url, call, timeout)
