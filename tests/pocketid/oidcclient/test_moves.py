"""Moving a client between instances: however a move ends, no client is forgotten and the stored secret works."""

import contextlib
import itertools
from collections.abc import AsyncIterator, Awaitable, Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pytest
from tests.crashpoints import Fence, every_crash_point, reconcile_until_stable
from tests.fakes.pocketid import Fake, serving
from tests.fakes.pocketid.model import Client

from moorage.core.meta import Key
from moorage.kube.errors import NotFound
from moorage.pocketid.oidcclient.controller import CONTROLLER
from moorage.pocketid.types.instance import KIND as INSTANCE
from moorage.pocketid.types.oidcclient import KIND

from .harness import KEY, NAMESPACE, SECRET, SETTINGS, Harness, harness, sync_cache

pytestmark = [pytest.mark.case("PIDX14"), pytest.mark.timeout(900)]
NAMES = ("pocketid", "second", "third")


@dataclass
class Servers:
    """Three Pocket-ID servers, with the client initially on the first."""

    env: Harness
    fakes: dict[str, Fake]

    async def move(self, to: str, **spec: Any) -> None:
        """Select another instance, and reconcile."""
        await self.env.edit(instanceSelector={"matchLabels": {"at": to}}, **spec)
        await self.env.settle()

    def client_counts(self) -> list[int]:
        """Count the clients on each server."""
        return [len(self.fakes[name].store.clients) for name in NAMES]

    async def working_server(self) -> str:
        """Return the name of the server on which the stored secret works."""
        found = await self.env.credentials()
        return next(
            (name for name in NAMES if self.fakes[name].authenticates(found["client_id"], found["client_secret"])), ""
        )

    def block(self, name: str) -> None:
        """Make this server reject new secrets, so that a move to it cannot finish."""
        self.fakes[name].create_no_first_secret()
        self.fakes[name].faults.add("status", method="POST", path="*/secrets", status=400, times=-1)

    def unblock(self) -> None:
        for fake in self.fakes.values():
            fake.faults.clear()


@contextlib.asynccontextmanager
async def three_servers(folder: Path, **spec: Any) -> AsyncIterator[Servers]:
    async with contextlib.AsyncExitStack() as stack:
        env = await stack.enter_async_context(harness(folder))
        fakes = {"pocketid": env.fake}
        for name in NAMES[1:]:
            fakes[name] = Fake(api_key=env.fake.api_key)
            fakes[name].clock.offset = env.fake.clock.offset
            await env.create_instance(name, await stack.enter_async_context(serving(fakes[name])))
        for name in NAMES:
            await env.client.patch(INSTANCE.resource, Key(NAMESPACE, name), {"metadata": {"labels": {"at": name}}})
            await env.reconcile_instance(Key(NAMESPACE, name))
        await env.create(instanceSelector={"matchLabels": {"at": "pocketid"}}, **spec)
        await env.settle()
        yield Servers(env, fakes)


@pytest.fixture
async def servers(tmp_path: Path) -> AsyncIterator[Servers]:
    async with three_servers(tmp_path) as created:
        yield created


async def test_blocked_move_is_recorded_in_the_status(servers: Servers) -> None:
    servers.block("second")
    await servers.move("second")
    status = await servers.env.status()
    assert servers.client_counts() == [1, 1, 0]
    assert status["instance"]["name"] == "pocketid"
    (entry,) = status["moving"]
    assert (entry["instance"]["name"], entry["clientID"]) == ("second", *servers.fakes["second"].store.clients)
    assert await servers.working_server() == "pocketid"
    servers.unblock()
    await servers.env.settle()
    assert servers.client_counts() == [0, 1, 0]
    assert await servers.working_server() == "second"
    assert "moving" not in await servers.env.status()


async def test_redirected_move_cleans_up_all_earlier_instances(servers: Servers) -> None:
    servers.block("second")
    await servers.move("second")
    servers.block("third")
    await servers.move("third")
    assert servers.client_counts() == [1, 1, 1]
    servers.unblock()
    await servers.env.settle()
    assert servers.client_counts() == [0, 0, 1]
    assert await servers.working_server() == "third"


@pytest.mark.parametrize("spec", [{}, {"secret": {"storeClientSecret": False}}], ids=["own", "kept"])
async def test_moving_back_deletes_the_intermediate_client(tmp_path: Path, spec: dict[str, Any]) -> None:
    async with three_servers(tmp_path, **spec) as servers:
        servers.block("second")
        await servers.move("second")
        servers.unblock()
        await servers.move("pocketid")
        assert servers.client_counts() == [1, 0, 0]
        assert await servers.working_server() == "pocketid"
        assert (await servers.env.ready_status())[0] == "True/Reconciled"


async def test_moving_back_after_storing_generates_a_new_secret(servers: Servers) -> None:
    servers.fakes["pocketid"].faults.add("status", method="DELETE", path="clients/*", status=503, times=-1)
    await servers.move("second")
    assert await servers.working_server() == "second"
    servers.unblock()
    await servers.move("pocketid")
    assert servers.client_counts() == [1, 0, 0]
    assert await servers.working_server() == "pocketid"
    assert len(servers.fakes["pocketid"].store.clients.popitem()[1].secrets) == 1


@pytest.mark.slow
async def test_declared_secret_is_pushed_once_per_instance(tmp_path: Path) -> None:
    async with three_servers(tmp_path) as servers:
        await servers.env.set_secret("source", value="prod-secret-value-0004")
        await servers.env.edit(clientSecretRef={"name": "source", "key": "value"})
        await servers.env.settle()
        servers.fakes["pocketid"].faults.add("status", method="DELETE", path="clients/*", status=503, times=-1)
        for name in ("second", "pocketid", "second"):
            await servers.move(name)
            assert await servers.env.settle() is not None
        servers.unblock()
        await servers.env.settle()
        (created,) = servers.fakes["second"].store.clients.values()
        assert (servers.client_counts(), len(created.secrets), await servers.working_server()) == (
            [0, 1, 0],
            1,
            "second",
        )


async def test_deletion_during_a_move_deletes_every_copy(servers: Servers) -> None:
    servers.block("second")
    await servers.move("second")
    await servers.env.client.delete(KIND.resource, KEY)
    await servers.env.settle()
    assert servers.client_counts() == [0, 0, 0]
    assert await servers.env.stored() is None


async def test_missing_api_does_not_block_a_move(servers: Servers) -> None:
    await servers.move("second", apiAccess=[{"apiRef": {"name": "absent"}, "clientPermissions": ["read"]}])
    assert servers.client_counts() == [0, 1, 0]
    assert (await servers.env.ready_status())[0] == "False/APIAccessReconcileError"
    assert (await servers.env.status())["instance"]["name"] == "second"


async def test_moving_client_cannot_be_adopted_by_name(servers: Servers) -> None:
    servers.block("second")
    await servers.move("second")
    await servers.env.create("thief", name="wiki", instanceSelector={"matchLabels": {"at": "second"}})
    await servers.env.settle(Key(NAMESPACE, "thief"))
    assert (await servers.env.ready_status("thief"))[0] == "False/Conflict"
    servers.unblock()
    await servers.env.settle()
    assert servers.client_counts() == [0, 1, 0]
    assert await servers.working_server() == "second"
    assert (await servers.env.ready_status())[0] == "True/Reconciled"


async def test_abandoned_move_keeps_a_foreign_client_with_the_declared_id(
    tmp_path: Path,
) -> None:
    async with three_servers(tmp_path, clientID="wiki-app") as servers:
        servers.fakes["second"].faults.add("status", method="POST", path="clients", status=400, times=-1)
        await servers.move("second")
        servers.unblock()
        servers.fakes["second"].store.clients["wiki-app"] = Client("wiki-app", {**SETTINGS})
        await servers.move("pocketid")
        assert servers.client_counts() == [1, 1, 0]
        assert "wiki-app" in next(event.message for event in servers.env.events if event.reason == "ClientOrphaned")


@pytest.mark.parametrize("back", [False, True])
async def test_declared_id_moves_with_storing_disabled(tmp_path: Path, back: bool) -> None:
    """After moving back, the stored secret works again and a manually added one is kept."""
    async with three_servers(tmp_path, clientID="wiki-app", secret={"storeClientSecret": False}) as servers:
        pasted = "pasted-by-a-person-012345"
        servers.env.fake.place_legacy_secret("wiki-app", pasted)
        servers.env.server_client("wiki-app").secrets[-1].prefix = servers.env.fake.prefix_of(pasted)
        servers.fakes["pocketid"].faults.add("status", method="DELETE", path="clients/*", status=503, times=-1)
        await servers.move("second")
        assert await servers.working_server() == "second"
        assert "initialSecretPending" not in await servers.env.status()
        servers.unblock()
        if back:
            await servers.move("pocketid")
            assert servers.client_counts() == [1, 0, 0]
            assert servers.fakes["pocketid"].authenticates("wiki-app", pasted)
            assert await servers.working_server() == "pocketid"
        else:
            await servers.env.settle()
            assert (servers.client_counts(), await servers.working_server()) == ([0, 1, 0], "second")
        assert (await servers.env.ready_status())[0] == "True/Reconciled"


@pytest.mark.parametrize("spec", [{}, {"secret": {"storeClientSecret": False}}], ids=["own", "kept"])
async def test_intermediate_client_with_a_lost_response_is_deleted(tmp_path: Path, spec: dict[str, Any]) -> None:
    """The status has no ID for it, but its name is the ownership marker."""
    async with three_servers(tmp_path, clientID="wiki-app", **spec) as servers:
        servers.fakes["second"].faults.add("drop_after", method="POST", path="clients", times=1)
        await servers.env.edit(instanceSelector={"matchLabels": {"at": "second"}})
        for _ in range(2):
            await servers.env.reconcile_once()
        assert servers.client_counts() == [1, 1, 0]
        servers.fakes["second"].journal.clear()
        await servers.move("third")
        assert servers.client_counts() == [0, 0, 1]
        assert await servers.working_server() == "third"
        assert [line.split()[0] for line in servers.fakes["second"].journal.calls()] == ["GET", "DELETE", "GET"]
        assert not [event for event in servers.env.events if event.reason == "ClientOrphaned"]


@pytest.mark.slow
async def test_unavailable_intermediate_server_delays_the_end_of_a_move(
    tmp_path: Path,
) -> None:
    async with three_servers(tmp_path, clientID="wiki-app") as servers:
        second = servers.fakes["second"]
        second.faults.add("drop_after", method="POST", path="clients", times=1)
        await servers.env.edit(instanceSelector={"matchLabels": {"at": "second"}})
        for _ in range(2):
            await servers.env.reconcile_once()
        second.faults.add("status", status=503, times=-1)
        await servers.move("third")
        assert (await servers.env.ready_status())[0] == "False/APIClientError"
        assert await servers.working_server() == "third"
        assert [entry["instance"]["name"] for entry in (await servers.env.status())["moving"]] == ["second"]
        servers.unblock()
        await servers.env.settle()
        assert servers.client_counts() == [0, 0, 1]
        assert (await servers.env.ready_status())[0] == "True/Reconciled"


@pytest.mark.parametrize("kept", [False, True], ids=["own", "kept"])
async def test_move_to_an_alias_of_the_same_server_keeps_the_client(tmp_path: Path, kept: bool) -> None:
    """Equal secret IDs, which the server generates, show that both URLs are one server."""
    spec = {"secret": {"storeClientSecret": False}} if kept else {}
    async with three_servers(tmp_path, clientID="wiki-app", **spec) as servers:
        env = servers.env
        await env.create_instance("alias", env.url.replace("127.0.0.1", "localhost"))
        await env.client.patch(INSTANCE.resource, Key(NAMESPACE, "alias"), {"metadata": {"labels": {"at": "alias"}}})
        await env.reconcile_instance(Key(NAMESPACE, "alias"))
        before = await env.verified_secret()
        env.fake.journal.clear()
        await servers.move("alias")
        assert servers.client_counts() == [1, 0, 0]
        assert await env.verified_secret() == before
        assert (await env.ready_status())[0] == "True/Reconciled"
        assert (await env.status())["instance"]["name"] == "alias"
        assert [item for item in env.server_writes() if item.startswith("DELETE")] == []
        env.fake.journal.clear()
        await env.reconcile_once()
        assert env.server_writes() == []


async def test_instance_deletion_waits_for_an_unfinished_move(servers: Servers) -> None:
    second = Key(NAMESPACE, "second")
    servers.block("second")
    await servers.move("second")
    await servers.env.client.delete(KIND.resource, KEY)
    await servers.env.client.delete(INSTANCE.resource, second)
    servers.env.advance(minutes=1)
    await servers.env.reconcile_instance(second)
    assert await servers.env.client.get(INSTANCE.resource, second)
    await servers.env.settle()
    await servers.env.reconcile_instance(second)
    assert servers.client_counts() == [0, 0, 0]
    with pytest.raises(NotFound):
        await servers.env.client.get(INSTANCE.resource, second)


async def test_deleted_intermediate_instance_is_reported_and_skipped(servers: Servers) -> None:
    servers.block("second")
    await servers.move("second")
    second = Key(NAMESPACE, "second")
    await servers.env.client.delete(INSTANCE.resource, second)
    servers.env.advance(minutes=1)
    await servers.env.reconcile_instance(second)
    with pytest.raises(NotFound):
        await servers.env.client.get(INSTANCE.resource, second)
    await servers.move("third")
    assert servers.client_counts() == [0, 1, 1]
    (event,) = [event for event in servers.env.events if event.reason == "ClientOrphaned"]
    assert next(iter(servers.fakes["second"].store.clients)) in event.message


# --- crash points


async def _moves(servers: Servers) -> None:
    await servers.env.edit(instanceSelector={"matchLabels": {"at": "second"}})


async def _moves_on(servers: Servers) -> None:
    servers.block("second")
    await servers.move("second")
    servers.unblock()
    await servers.env.edit(instanceSelector={"matchLabels": {"at": "third"}})


async def _moves_back(servers: Servers) -> None:
    servers.block("second")
    await servers.move("second")
    servers.unblock()
    await servers.env.edit(instanceSelector={"matchLabels": {"at": "pocketid"}})


async def _is_deleted(servers: Servers) -> None:
    servers.block("second")
    await servers.move("second")
    servers.unblock()
    await servers.env.client.delete(KIND.resource, KEY)


@pytest.mark.slow
@pytest.mark.parametrize("step", [_moves_on, _moves_back, _is_deleted], ids=lambda step: step.__name__.strip("_"))
async def test_redirected_move_recovers_from_every_crash_point(
    tmp_path: Path, step: Callable[[Servers], Awaitable[None]]
) -> None:
    assert await every_crash_point(_factory(tmp_path, step), _drive, _state) >= 2


@pytest.mark.slow
@pytest.mark.parametrize("spec", [{}, {"clientID": "wiki-app"}], ids=["generated", "declared"])
async def test_move_with_storing_disabled_recovers_from_every_crash_point(tmp_path: Path, spec: dict[str, Any]) -> None:
    kept = {"secret": {"storeClientSecret": False}, **spec}
    assert await every_crash_point(_factory(tmp_path, _moves, **kept), _drive, _state) >= 4


@pytest.mark.slow
@pytest.mark.parametrize("kept", [False, True], ids=["own", "kept"])
async def test_move_redirected_after_a_crash_leaves_no_client_behind(tmp_path: Path, kept: bool) -> None:
    for allowed in itertools.count():
        spec = {"secret": {"storeClientSecret": False}} if kept else {}
        async with three_servers(tmp_path / str(allowed), **spec) as servers:
            await _moves(servers)
            fence = Fence(allowed)
            await servers.env.run_until_crash(fence)
            await servers.move("third")
            assert servers.client_counts() == [0, 0, 1], f"killed after write {allowed}"
            assert await servers.working_server() == "third"
            if not fence.killed.is_set():
                return


def _factory(
    folder: Path, step: Callable[[Servers], Awaitable[None]], **spec: Any
) -> Callable[[], contextlib.AbstractAsyncContextManager[Servers]]:
    numbers = itertools.count()

    @contextlib.asynccontextmanager
    async def fresh_harness() -> AsyncIterator[Servers]:
        async with three_servers(folder / str(next(numbers)), **spec) as servers:
            await step(servers)
            yield servers

    return fresh_harness


async def _drive(servers: Servers, fence: Fence) -> None:
    if await servers.env.stored() is None:
        return
    async with servers.env.context(fence) as ctx:
        await sync_cache(servers.env, ctx)
        await reconcile_until_stable(CONTROLLER, ctx, KEY)


async def _state(servers: Servers) -> Any:
    if await servers.env.stored() is None:
        return servers.client_counts()
    status, found = await servers.env.status(), await servers.env.credentials(SECRET)
    rows = [len(client.secrets) for fake in servers.fakes.values() for client in fake.store.clients.values()]
    bound = status["instance"]["name"], status["clientID"] == found["client_id"], status.get("moving")
    return servers.client_counts(), await servers.working_server(), bound, await servers.env.ready_status(), rows
