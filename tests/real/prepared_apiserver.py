"""An embedded API server in the test's event loop, started from a copy of prepopulated data.

The data is prepared once per process because validating a CRD costs more than a reconcile. The admin client uses plain
HTTP: with a handshake per watch, TLS took half the CPU time of a controller test. The server's and the client's own
tests cover TLS.
"""

import atexit
import os
import secrets
import shutil
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager
from pathlib import Path
from tempfile import TemporaryDirectory, mkdtemp

from aiohttp import web
from tests.real.store_reader import StoreReader

from moorage.apiserver.auth.authentication import AUTHENTICATED, User
from moorage.apiserver.server import Server
from moorage.core.meta import ResourceType
from moorage.http.server import Listener
from moorage.kube.client import Client
from moorage.kube.config import Connection
from moorage.kube.credentials import Fixed, bearer
from moorage.process.files import create_directory

Prepare = Callable[[Client], Awaitable[None]]
"""Writes the same data for every caller, and returns once its kinds are served."""

_KEPT: dict[tuple[Prepare, ...], Path] = {}
_SERVERS: dict[str, Server] = {}
"""The running servers of `api_server`, by URL."""
_TMPFS = Path("/dev/shm")
_ADMIN = User("moorage-admin", ("system:masters", AUTHENTICATED))
"""The user in the server's own kubeconfig."""


@asynccontextmanager
async def plain_http_connection(server: Server) -> AsyncIterator[Connection]:
    """Add a plain HTTP listener to a running server, for the administrator only."""
    password = secrets.token_urlsafe()

    async def app(request: web.BaseRequest) -> web.StreamResponse:
        headers = request.headers.copy()
        is_admin = headers.pop("Authorization", "") == f"Bearer {password}"
        return await server.app.handle(request.clone(headers=headers), _ADMIN if is_admin else None)

    listener = Listener(app)
    port = await listener.open("127.0.0.1", 0)
    try:
        yield Connection(f"http://127.0.0.1:{port}", credentials=Fixed(bearer(password)))
    finally:
        for watcher in tuple(server.api.watchers):
            watcher.end()
        await listener.close(5.0)


@asynccontextmanager
async def api_server(folder: Path, data: Path | None = None) -> AsyncIterator[Client]:
    """A server that writes `<folder>/kubeconfig`. By default, its data is in `<folder>/data`."""
    server = Server(data or folder / "data")
    await server.start()
    try:
        server.kubeconfig(folder / "kubeconfig")
        async with plain_http_connection(server) as connection, Client(connection) as client:
            _SERVERS[connection.server] = server
            try:
                yield client
            finally:
                del _SERVERS[connection.server]
    finally:
        await server.stop()


def cache_source(client: Client, resource: ResourceType) -> Client | StoreReader:
    """Return the cheapest source for a reflector of this type."""
    server = _SERVERS.get(client.connection.server)
    served = server and server.api.registry.find(resource.group, resource.version, resource.plural)
    return StoreReader(client, server, served) if served else client


def _memory_folder() -> TemporaryDirectory[str]:
    """A folder in which the store's commits wait for no disk, unless tmpfs is as small as in a container."""
    has_room = os.access(_TMPFS, os.W_OK) and shutil.disk_usage(_TMPFS).free > 2**30
    return TemporaryDirectory(prefix="moorage-test-", dir=_TMPFS if has_room else None)


def _copy_data(source: Path, folder: Path) -> Path:
    unneeded = shutil.ignore_patterns("store.reserve")  # space reserved for a full disk; it is recreated
    return shutil.copytree(source / "data", folder / "data", ignore=unneeded)


async def _prepared(steps: tuple[Prepare, ...]) -> Path:
    if steps not in _KEPT:
        kept = Path(mkdtemp(prefix="prepared-apiserver-"))
        atexit.register(shutil.rmtree, kept, ignore_errors=True)
        if earlier := steps[:-1]:
            _copy_data(await _prepared(earlier), kept)

        async with api_server(kept) as client:
            await steps[-1](client)
        _KEPT[steps] = kept
    return _KEPT[steps]


@asynccontextmanager
async def prepared_apiserver(folder: Path, *steps: Prepare) -> AsyncIterator[Client]:
    """A server that starts with the data that the steps write, one after the other."""
    prepared = await _prepared(steps)
    create_directory(folder, 0o700)
    with _memory_folder() as memory:
        async with api_server(folder, _copy_data(prepared, Path(memory))) as client:
            yield client
