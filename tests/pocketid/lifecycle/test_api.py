"""The PocketIDAPI controller: creation, adoption, permissions, CIMD access and deletion."""

import contextlib
import itertools
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import pytest
from tests.crashpoints import Fence, every_crash_point, reconcile_until_stable
from tests.fakes.pocketid.model import Api, Client, Grant, Permission

from moorage.core.meta import Key
from moorage.core.outcome import Done, Failed, Waiting
from moorage.pocketid.api.controller import CONTROLLER
from moorage.pocketid.types.api import CLIENT_FINALIZER, FINALIZER
from moorage.runtime.reconciler import Reconciler
from moorage.runtime.spec import Event

from .apis import AUDIENCE, KIND, NAME, READ, only_api
from .harness import NAMESPACE, Harness, harness, ready_message, ready_status

WRITE = {"key": "write", "name": "Write"}


@pytest.fixture
async def env(tmp_path: Path) -> AsyncIterator[Harness]:
    async with harness(tmp_path, CONTROLLER) as created:
        yield created


def permissions(api: Api) -> dict[str, tuple[str, str, bool]]:
    """Return name, description and CIMD access by permission key."""
    return {item.key: (item.name, item.description, item.cimd) for item in api.permissions}


async def create_ready(env: Harness, **spec: Any) -> Api:
    """Create an API, and reconcile it until it is Ready."""
    await env.create(KIND, NAME, **{"resource": AUDIENCE, **spec})
    assert isinstance(await env.settle(NAME), Done)
    assert ready_status(await env.stored(KIND, NAME)) == "True/Reconciled"
    return only_api(env)


async def status(env: Harness) -> dict[str, Any]:
    """Status without conditions."""
    stored = await env.stored(KIND, NAME)
    assert stored is not None
    return {name: value for name, value in stored["status"].items() if name != "conditions"}


async def test_api_is_created_with_permissions_and_cimd_access(env: Harness) -> None:
    events: list[Event] = []
    await env.create(KIND, NAME, resource=AUDIENCE, permissions=[READ | {"cimdAccess": True}, WRITE], cimdAccess=True)
    assert await env.settle(NAME, events) == Done(after=120.0)
    api = only_api(env)
    assert (api.name, api.resource, api.cimd) == (NAME, AUDIENCE, True)
    assert permissions(api) == {"read": ("Read", "See bills", True), "write": ("Write", "", False)}
    found = await status(env)
    assert found.pop("createdAt")
    ids = {item.key: item.id for item in api.permissions}
    assert found.pop("health")["verdict"] == "Working"
    assert found == {
        "observedGeneration": 1,
        "instance": {"namespace": NAMESPACE, "name": "main", "url": env.url},
        "inheritedNamespaces": [],
        "apiID": api.id,
        "createdID": api.id,
        "explicitDeletionPolicy": True,
        "name": NAME,
        "resource": AUDIENCE,
        "cimdAccess": True,
        "permissions": [
            {"id": ids["read"], "key": "read", "name": "Read", "cimdAccess": True},
            {"id": ids["write"], "key": "write", "name": "Write", "cimdAccess": False},
        ],
    }
    assert [event.reason for event in events] == ["APICreated", "APIUpdated", "APIUpdated"]
    writes = [entry.path.rpartition("/")[2] for entry in env.fake.journal.writes()]
    assert writes == ["apis", "permissions", "cimd-access"]


async def test_second_reconcile_sends_no_request(env: Harness) -> None:
    await create_ready(env, permissions=[WRITE, READ], cimdAccess=True)
    async with env.context() as ctx:
        reconciler = Reconciler(CONTROLLER, ctx)
        env.fake.journal.clear()
        await reconciler(Key(NAMESPACE, NAME))
        assert [line.split("?")[0] for line in env.fake.journal.calls()] == ["GET apis"]
        assert await env.steady_state_requests(reconciler, NAME) == []


async def test_api_is_adopted_by_audience_ignoring_trailing_slashes(env: Harness) -> None:
    existing = Api("theirs", AUDIENCE, 0, [Permission("read", "R", ""), Permission("foreign", "F", "")])
    env.fake.store.apis[existing.id] = existing
    kept = existing.permissions[0].id
    events: list[Event] = []
    await env.create(KIND, NAME, resource=AUDIENCE + "//", permissions=[READ])
    assert isinstance(await env.settle(NAME, events), Done)
    api = only_api(env)
    assert (api.id, api.name, permissions(api)) == (existing.id, NAME, {"read": ("Read", "See bills", False)})
    assert api.permissions[0].id == kept
    assert (await status(env))["resource"] == AUDIENCE
    assert [event.reason for event in events] == ["APIAdopted", "APIUpdated", "APIUpdated"]


@pytest.mark.case("PIDX3")
async def test_lost_create_response_causes_no_duplicate(env: Harness) -> None:
    env.fake.faults.add("drop_after", method="POST", path="apis")
    await env.create(KIND, NAME, resource=AUDIENCE + "/")
    async with env.context() as ctx:
        reconciler = Reconciler(CONTROLLER, ctx)
        assert isinstance(await reconciler(Key(NAMESPACE, NAME)), Failed)
        assert isinstance(await reconciler(Key(NAMESPACE, NAME)), Done)
    assert (await status(env))["apiID"] == only_api(env).id


async def test_extra_permissions_are_removed_and_undeclared_cimd_access_is_kept(env: Harness) -> None:
    api = await create_ready(env, permissions=[READ])
    api.permissions.append(Permission("foreign", "F", ""))
    api.cimd = True
    assert isinstance(await env.settle(NAME), Done)
    assert (set(permissions(api)), api.cimd) == ({"read"}, True)
    await env.edit(KIND, NAME, cimdAccess=False)
    await env.settle(NAME)
    assert api.cimd is False


async def test_removing_a_permission_keeps_grants_of_the_others(env: Harness) -> None:
    api = await create_ready(env, permissions=[READ, WRITE])
    ids = {item.key: item.id for item in api.permissions}
    env.fake.store.clients["app"] = Client("app", {"isPublic": False})
    env.fake.store.grants[api.id, "app"] = Grant(client=True, client_permissions=set(ids.values()))
    await env.edit(KIND, NAME, permissions=[READ | {"name": "See"}])
    await env.settle(NAME)
    assert env.fake.store.grants[api.id, "app"].client_permissions == {ids["read"]}
    assert permissions(api) == {"read": ("See", "See bills", False)}


async def test_value_over_the_servers_limit_is_reported_and_not_sent(env: Harness) -> None:
    await env.create(KIND, NAME, resource=AUDIENCE, permissions=[{"key": "k", "name": "n" * 51}])
    text = "spec.permissions[0].name: Pocket-ID allows at most 50 characters, this has 51: the server will refuse it"
    assert await env.settle(NAME) == Waiting("ReconcileError", text, after=300.0)
    assert env.fake.journal.writes() == []
    assert ready_message(await env.stored(KIND, NAME)) == text


async def test_issuer_as_audience_is_rejected_and_reported(env: Harness) -> None:
    await env.create(KIND, NAME, resource=env.url)
    outcome = await env.settle(NAME)
    assert isinstance(outcome, Waiting)
    assert (outcome.reason, outcome.after) == ("APIClientError", 300.0)
    assert "resource (reserved)" in outcome.message


async def test_second_resource_for_the_same_audience_is_a_conflict(env: Harness) -> None:
    api = await create_ready(env, permissions=[READ])
    await env.create(KIND, "other", resource=AUDIENCE + "/")
    await env.settle("other")
    assert ready_status(await env.stored(KIND, "other")) == "False/Conflict"
    assert set(permissions(api)) == {"read"}


async def test_api_deleted_in_pocketid_is_recreated(env: Harness) -> None:
    before = await create_ready(env, permissions=[READ])
    env.fake.store.delete_api(before.id)
    events: list[Event] = []
    assert isinstance(await env.settle(NAME, events), Done)
    assert only_api(env).id != before.id
    assert set(permissions(only_api(env))) == {"read"}
    assert "DeletedElsewhere" in [event.reason for event in events]


@pytest.mark.case("PIDF2", "PIDF1")
async def test_deletion_waits_for_referencing_clients(env: Harness) -> None:
    await create_ready(env)
    await env.create("OIDCClient", "app", apiAccess=[{"apiRef": {"name": NAME}, "delegatedAccess": True}])
    await env.settle(NAME)
    stored = await env.stored(KIND, NAME)
    assert stored is not None
    assert stored["metadata"]["finalizers"] == [FINALIZER, CLIENT_FINALIZER]
    await env.delete(KIND, NAME)
    await env.settle(NAME)
    assert ready_status(await env.stored(KIND, NAME)) == "True/DeletionBlocked"
    await env.edit("OIDCClient", "app", apiAccess=None)
    await env.settle(NAME)
    assert await env.stored(KIND, NAME) is None
    assert env.fake.store.apis == {}


@pytest.mark.case("PIDF3", "PIDF4")
@pytest.mark.parametrize("gone", ["instance", "api"])
async def test_deletion_finishes_if_the_instance_or_api_is_gone(env: Harness, gone: str) -> None:
    api = await create_ready(env)
    if gone == "api":
        env.fake.store.delete_api(api.id)
    else:
        await env.delete("Instance", "main")
    await env.delete(KIND, NAME)
    await env.settle(NAME)
    assert await env.stored(KIND, NAME) is None


@pytest.mark.slow
async def test_recovers_from_every_crash_point(tmp_path: Path) -> None:
    counter = itertools.count()

    @contextlib.asynccontextmanager
    async def fresh() -> AsyncIterator[Harness]:
        async with harness(tmp_path / str(next(counter)), CONTROLLER) as created:
            await created.create(
                KIND, NAME, resource=AUDIENCE, permissions=[READ | {"cimdAccess": True}], cimdAccess=True
            )
            yield created

    async def drive(env: Harness, fence: Fence) -> None:
        async with env.context(fence) as ctx:
            await reconcile_until_stable(CONTROLLER, ctx, Key(NAMESPACE, NAME))

    async def state(env: Harness) -> Any:
        api = only_api(env)
        return api.name, api.resource, api.cimd, permissions(api), ready_status(await env.stored(KIND, NAME))

    assert await every_crash_point(fresh, drive, state) == 7
