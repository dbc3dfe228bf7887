"""The reflector under network and server failures, against the embedded API server behind a TCP proxy."""

import asyncio
import contextlib
from collections.abc import AsyncIterator, Iterable
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
from tests.kube.tcpproxy import TcpProxy, tcp_proxy
from tests.waiting import until

from moorage.apiserver.server import Server
from moorage.core.backoff import Backoff
from moorage.core.meta import JsonObject, Key
from moorage.kube.client import Client
from moorage.kube.config import load_kubeconfig
from moorage.kube.errors import Expired
from moorage.kube.resources import CONFIG_MAPS, CRDS
from moorage.kube.watch import WatchEvent, WatchTiming
from moorage.runtime.reflector import Reflector

from .widget import KIND, WIDGETS

QUICK = Backoff(base=0.01, cap=0.05)


def config_map(name: str, **data: str) -> JsonObject:
    return {"metadata": {"name": name, "namespace": "default"}, "data": data}


@contextlib.asynccontextmanager
async def running(reflector: Reflector) -> AsyncIterator[Reflector]:
    reflector.backoff = QUICK
    task = asyncio.create_task(reflector.run())
    try:
        await reflector.synced.wait()
        yield reflector
    finally:
        task.cancel()
        await asyncio.gather(task, return_exceptions=True)


@contextlib.asynccontextmanager
async def behind_proxy(server: Server, folder: Path, silence: float) -> AsyncIterator[tuple[Client, TcpProxy]]:
    """Yield a proxy and a client that connects through it, with a watch timeout of `silence` seconds."""
    server.kubeconfig(folder / "direct")
    direct = load_kubeconfig(folder / "direct")
    host, port = direct.server.removeprefix("https://").rsplit(":", 1)
    async with tcp_proxy(host, int(port)) as proxy:
        connection = replace(direct, server=f"https://127.0.0.1:{proxy.port}")
        async with Client(connection, watch_timing=WatchTiming(silence=silence, backoff=QUICK)) as client:
            yield client, proxy


def names(reflector: Reflector) -> set[str]:
    return {key["metadata"]["name"] for key in reflector.list("default")} - {"kube-root-ca.crt"}


@pytest.mark.case("B76")
async def test_silent_watch_is_restarted_without_losing_events(server: Server, tmp_path: Path) -> None:
    async with (
        behind_proxy(server, tmp_path, silence=0.3) as (client, proxy),
        direct_client(tmp_path) as direct,
        running(Reflector(client, CONFIG_MAPS)) as reflector,
    ):
        await direct.create(CONFIG_MAPS, config_map("before"))
        await until(lambda: "before" in names(reflector))
        proxy.silence()
        await direct.create(CONFIG_MAPS, config_map("during"))
        await asyncio.sleep(0)
        accepted = proxy.accepted
        await until(lambda: proxy.accepted > accepted)
        proxy.resume()
        await until(lambda: "during" in names(reflector))


@contextlib.asynccontextmanager
async def direct_client(folder: Path) -> AsyncIterator[Client]:
    async with Client(load_kubeconfig(folder / "direct")) as client:
        yield client


async def test_dropped_connection_resumes_without_a_list(server: Server, tmp_path: Path) -> None:
    async with (
        behind_proxy(server, tmp_path, silence=30) as (client, proxy),
        direct_client(tmp_path) as direct,
        running(Reflector(client, CONFIG_MAPS)) as reflector,
    ):
        for number in range(5):
            await direct.create(CONFIG_MAPS, config_map(f"c{number}"))
            await until(lambda: f"c{number}" in names(reflector))  # noqa: B023
            proxy.cut()
        await direct.delete(CONFIG_MAPS, Key("default", "c0"))
        await until(lambda: "c0" not in names(reflector))
        assert client.calls["GET", "configmaps"] == 1


@pytest.mark.case("B76")
async def test_watch_survives_a_server_restart(tmp_path: Path) -> None:
    server = Server(tmp_path / "data")
    await server.start()
    server.kubeconfig(tmp_path / "direct")
    connection = load_kubeconfig(tmp_path / "direct")
    port = int(connection.server.rsplit(":", 1)[1])
    async with (
        Client(connection, watch_timing=WatchTiming(silence=30, backoff=QUICK)) as client,
        running(Reflector(client, CONFIG_MAPS)) as reflector,
    ):
        await client.create(CONFIG_MAPS, config_map("before"))
        await server.stop()
        server = Server(tmp_path / "data", port=port)
        await server.start()
        async with direct_client(tmp_path) as other:
            await other.create(CONFIG_MAPS, config_map("after"))
        await until(lambda: {"before", "after"} <= names(reflector))
    await server.stop()


@pytest.mark.case("B76")
@pytest.mark.parametrize("where", ["at once", "in the stream"])
async def test_expired_watch_relists_and_reports_missed_changes(client: Client, where: str) -> None:
    cut = asyncio.Event()
    versions: list[str] = []

    async def expired(_scope: Any, since: str) -> AsyncIterator[WatchEvent]:
        versions.append(since)
        if where == "in the stream":
            yield WatchEvent("BOOKMARK", {"metadata": {"resourceVersion": since}})
        await cut.wait()
        client.watch_scope = original  # type: ignore[method-assign]
        raise Expired(410, "Expired", "too old resource version")

    original = client.watch_scope
    for name in ("stays", "changes", "goes"):
        await client.create(CONFIG_MAPS, config_map(name))
    client.watch_scope = expired  # type: ignore[method-assign, assignment]
    events: list[tuple[str, str]] = []
    reflector = Reflector(client, CONFIG_MAPS, namespace="default")
    async with running(reflector):
        reflector.subscribe(lambda old, new: events.append(_named(old, new)))
        events.clear()
        await client.create(CONFIG_MAPS, config_map("comes"))
        await client.patch(CONFIG_MAPS, Key("default", "changes"), {"data": {"a": "b"}})
        await client.delete(CONFIG_MAPS, Key("default", "goes"))
        cut.set()
        await until(lambda: len(events) >= 3)
    assert sorted(events) == [("added", "comes"), ("changed", "changes"), ("deleted", "goes")]
    assert client.calls["GET", "configmaps"] == 2


def _named(old: JsonObject | None, new: JsonObject | None) -> tuple[str, str]:
    kind = "added" if old is None else "deleted" if new is None else "changed"
    return kind, str((new or old or {})["metadata"]["name"])


async def test_own_write_is_visible_and_not_undone_by_older_events(client: Client) -> None:
    reflector = Reflector(client, CONFIG_MAPS, namespace="default")
    async with running(reflector):
        events: list[str] = []
        reflector.subscribe(lambda old, new: events.append(_named(old, new)[0]))
        events.clear()
        created = await client.create(CONFIG_MAPS, config_map("x", a="1"))
        reflector.note(created)
        changed = await client.patch(CONFIG_MAPS, Key("default", "x"), {"data": {"a": "2"}})
        reflector.note(changed)
        reflector.note(created)
        assert reflector.get(Key("default", "x"))["data"] == {"a": "2"}  # type: ignore[index]
        await client.create(CONFIG_MAPS, config_map("y"))
        await until(lambda: reflector.get(Key("default", "y")))
        assert events == ["added", "changed", "added"]


async def test_own_write_restores_a_status_that_an_outdated_watch_pruned(client: Client) -> None:
    reflector = Reflector(client, CONFIG_MAPS, namespace="default")
    watched = await client.create(CONFIG_MAPS, config_map("x"))
    async with running(reflector):
        statuses = []
        reflector.subscribe(lambda _old, new: statuses.append(new.get("status")))
        statuses.clear()

        for _ in range(2):
            reflector.note(watched | {"status": {"added": True}})

        assert statuses == [{"added": True}]


async def test_own_delete_is_visible_and_not_undone_by_late_events(client: Client) -> None:
    reflector = Reflector(client, CONFIG_MAPS, namespace="default")
    created = await client.create(CONFIG_MAPS, config_map("x"))
    async with running(reflector):
        late = await client.patch(CONFIG_MAPS, Key("default", "x"), {"data": {"a": "2"}})
        await client.delete(CONFIG_MAPS, Key("default", "x"))
        reflector.forget(Key("default", "x"), created["metadata"]["uid"])
        reflector._take(WatchEvent("MODIFIED", late))
        assert reflector.get(Key("default", "x")) is None
        again = await client.create(CONFIG_MAPS, config_map("x"))
        await until(lambda: reflector.get(Key("default", "x")))
        assert reflector.get(Key("default", "x"))["metadata"]["uid"] == again["metadata"]["uid"]  # type: ignore[index]


async def test_index_follows_changes_and_deletions(client: Client) -> None:
    def color(obj: JsonObject) -> Iterable[str]:
        return [obj["data"]["color"]]

    reflector = Reflector(client, CONFIG_MAPS, namespace="default")
    reflector.add_index("color", color)
    async with running(reflector):
        for name, value in (("a", "red"), ("b", "red"), ("c", "blue")):
            await client.create(CONFIG_MAPS, config_map(name, color=value))
        await until(lambda: len(reflector.list(index="color", value="red")) == 2)
        await client.patch(CONFIG_MAPS, Key("default", "a"), {"data": {"color": "blue"}})
        await until(lambda: len(reflector.list(index="color", value="blue")) == 2)
        await client.delete(CONFIG_MAPS, Key("default", "b"))
        await until(lambda: not reflector.list(index="color", value="red"))


async def test_index_function_runs_once_per_version_and_late_index_is_filled(client: Client) -> None:
    calls: list[str] = []

    def color(obj: JsonObject) -> Iterable[str]:
        calls.append(obj["metadata"]["resourceVersion"])
        return [obj["data"]["color"]]

    reflector = Reflector(client, CONFIG_MAPS, namespace="default")
    reflector.add_index("color", color)
    async with running(reflector):
        await client.create(CONFIG_MAPS, config_map("a", color="red"))
        for value in ("blue", "green"):
            await client.patch(CONFIG_MAPS, Key("default", "a"), {"data": {"color": value}})
        await until(lambda: len(reflector.list(index="color", value="green")) == 1)
        await client.delete(CONFIG_MAPS, Key("default", "a"))
        await until(lambda: not reflector.list(index="color", value="green"))
        assert len(calls) == len(set(calls))
        await client.create(CONFIG_MAPS, config_map("b", color="red"))
        await until(lambda: reflector.get(Key("default", "b")) is not None)
        reflector.add_index("late", color)
        assert len(reflector.list(index="late", value="red")) == 1


async def test_missing_crd_counts_as_empty_until_installed(server: Server, tmp_path: Path) -> None:
    server.kubeconfig(tmp_path / "k")
    async with Client(load_kubeconfig(tmp_path / "k")) as client, running(Reflector(client, WIDGETS)) as reflector:
        assert len(reflector) == 0
        await client.create(CRDS, KIND.crd())
        await until(lambda: client.calls["WATCH", "widgets"])


async def test_cached_objects_hold_no_managed_fields(client: Client) -> None:
    """They are half of an object's size, and no controller reads them."""
    await client.apply(CONFIG_MAPS, config_map("x", a="1"))
    async with running(Reflector(client, CONFIG_MAPS)) as reflector:
        assert all("managedFields" not in obj["metadata"] for obj in reflector.list())


async def test_list_with_a_lower_resource_version_replaces_the_cache(client: Client) -> None:
    reflector = Reflector(client, CONFIG_MAPS)

    def stored(name: str, version: int) -> JsonObject:
        return {
            "metadata": {"name": name, "namespace": "default", "resourceVersion": str(version), "uid": f"u{version}"}
        }

    reflector._replace([stored("old", 900), stored("both", 901)], 1000)
    reflector._replace([stored("both", 7)], 8)
    assert names(reflector) == {"both"}
    reflector._take(WatchEvent("ADDED", stored("new", 9)))
    assert names(reflector) == {"both", "new"}
