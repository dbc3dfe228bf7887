"""Fixtures that run the embedded API server, with the Widget CRD, in the test's event loop."""

import contextlib
import os
from collections.abc import AsyncIterator, Iterator
from pathlib import Path

import pytest
import structlog
from tests.waiting import until

from moorage.apiserver.server import Server
from moorage.core.meta import JsonObject, Key, ResourceType, key_of
from moorage.kube.client import Client
from moorage.kube.config import load_kubeconfig
from moorage.kube.errors import AlreadyExists, ApiError, NotFound
from moorage.kube.resources import CONFIG_MAPS, CORE_EVENTS, CRDS, LEASES, SECRETS
from moorage.kube.watch import WatchTiming
from moorage.runtime import logs

from .widget import KIND


@pytest.fixture(autouse=True)
def logging() -> Iterator[None]:
    """Log as JSON, because rich tracebacks take seconds each."""
    logs.configure(json=True)
    yield
    structlog.reset_defaults()


@pytest.fixture
async def server(tmp_path: Path) -> AsyncIterator[Server]:
    """A fresh embedded API server."""
    created = await _start(tmp_path)
    yield created
    await created.stop()


@pytest.fixture
async def client(tmp_path: Path) -> AsyncIterator[Client]:
    """An administrator's client, with the Widget CRD installed.

    Set MOORAGE_TEST_KUBECONFIG to use a disposable kube-apiserver instead of the embedded one.
    """
    given = os.environ.get("MOORAGE_TEST_KUBECONFIG")
    if given is None:
        server: Server = await _start(tmp_path)
        server.kubeconfig(tmp_path / "kubeconfig")
    try:
        path = given or str(tmp_path / "kubeconfig")
        async with Client(load_kubeconfig(path), watch_timing=WatchTiming(silence=30)) as created:
            with contextlib.suppress(AlreadyExists):
                await created.create(CRDS, KIND.crd())
            await until(lambda: served(created))
            if given:
                await _clean(created)
            created.calls.clear()
            yield created
    finally:
        if given is None:
            await server.stop()


async def _start(folder: Path) -> Server:
    server = Server(folder / "data")
    await server.start()
    return server


async def _clean(client: Client) -> None:
    for rt in (KIND.resource, CONFIG_MAPS, SECRETS, LEASES, CORE_EVENTS):
        for obj in (await client.list(rt, "default")).items:
            if obj["metadata"].get("finalizers"):
                await client.patch(rt, key_of(obj), {"metadata": {"finalizers": None}})
            with contextlib.suppress(NotFound):
                await client.delete(rt, key_of(obj))


async def served(client: Client) -> bool:
    """Return whether the API server serves Widgets yet."""
    try:
        await client.list(KIND.resource)
    except ApiError:  # while a CRD is being established, its 404 looks like a proxy's
        return False
    return True


async def find(client: Client, rt: ResourceType, name: str, namespace: str = "default") -> JsonObject | None:
    """The object, or None."""
    try:
        return await client.get(rt, Key(namespace, name))
    except NotFound:
        return None
