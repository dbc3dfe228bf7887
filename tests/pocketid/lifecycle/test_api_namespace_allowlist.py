"""The API controller revokes the grants of clients outside `allowedNamespaces`, without relying on their reconciles."""

import contextlib
import itertools
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import pytest
from tests.crashpoints import Fence, every_crash_point, reconcile_until_stable
from tests.fakes.pocketid.model import Grant

from moorage.core.meta import Key
from moorage.core.outcome import Done
from moorage.core.secret import SecretText
from moorage.http.client import Calls
from moorage.kube.resources import NAMESPACES
from moorage.pocketid.api.controller import CONTROLLER
from moorage.pocketid.rest.client import PocketID
from moorage.pocketid.rest.requests import Server
from moorage.pocketid.types.instance import KIND as INSTANCE
from moorage.pocketid.types.oidcclient import KIND as CLIENT
from moorage.pocketid.types.references import LEAVE
from moorage.runtime.reconciler import Reconciler
from moorage.runtime.spec import Event

from .apis import AUDIENCE, KIND, NAME, READ, only_api
from .harness import NAMESPACE, Harness, harness, ready_status

TENANT = "team"


@pytest.fixture
async def env(tmp_path: Path) -> AsyncIterator[Harness]:
    async with allowlist_harness(tmp_path) as created:
        yield created


@contextlib.asynccontextmanager
async def allowlist_harness(folder: Path) -> AsyncIterator[Harness]:
    """Yield a harness with a Ready API that has no allowlist yet, and a second namespace."""
    async with harness(folder, CONTROLLER) as created:
        await created.client.create(NAMESPACES, {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": TENANT}})
        await created.create(KIND, NAME, resource=AUDIENCE, permissions=[READ])
        assert isinstance(await created.settle(NAME), Done)
        yield created


async def add_granted_client(env: Harness, id: str, name: str = "") -> None:
    """Create a client in Pocket-ID with a grant on the API."""
    async with Calls() as http:
        remote = PocketID(http, Server(env.url, SecretText(env.fake.api_key)))
        await remote.create_oidc_client({"id": id, "name": name or id})
    api = only_api(env)
    env.fake.store.grants[api.id, id] = Grant(client=True, client_permissions={item.id for item in api.permissions})


async def create_client(env: Harness, namespace: str, called: str, id: str | None = None, **spec: Any) -> None:
    """Create a PocketIDOIDCClient, with `id` as the client ID in its status."""
    meta = {"name": called, "namespace": namespace}
    body = {"apiVersion": CLIENT.resource.api_version, "kind": CLIENT.kind, "metadata": meta, "spec": spec}
    await env.client.create(CLIENT.resource, body)
    if id is not None:
        bound = {"namespace": NAMESPACE, "name": "main", "url": env.url}
        status = {"status": {"clientID": id, "instance": bound}}
        await env.client.patch(CLIENT.resource, Key(namespace, called), status, subresource="status")


def granted_clients(env: Harness) -> list[str]:
    """Return the IDs of the clients that have a grant."""
    return sorted(id for _, id in env.fake.store.grants)


@pytest.mark.parametrize("allowed", [[], ["another"]])
async def test_grants_outside_the_allowlist_are_revoked(env: Harness, allowed: list[str]) -> None:
    """A tenant could prevent its own reconcile, by deleting with Retain or by selecting no instance."""
    await add_granted_client(env, "retained")
    await add_granted_client(env, "turned-away")
    await add_granted_client(env, "own")
    await create_client(env, TENANT, "turned", "turned-away", instanceSelector={"matchLabels": {"no": "where"}})
    await create_client(env, NAMESPACE, "own", "own")
    events: list[Event] = []
    await env.edit(KIND, NAME, allowedNamespaces=allowed)
    assert isinstance(await env.settle(NAME, events), Done)
    assert granted_clients(env) == ["own"]
    assert [event.reason for event in events] == ["AccessRevoked", "AccessRevoked"]
    assert all(event.type == "Warning" for event in events)
    assert "client 'retained' (id retained)" in events[0].message
    assert ready_status(await env.stored(KIND, NAME)) == "True/Reconciled"


async def test_grants_are_listed_only_if_there_is_an_allowlist(env: Harness) -> None:
    await add_granted_client(env, "theirs")
    await create_client(env, TENANT, "theirs", "theirs")
    async with env.context() as ctx:
        reconciler = Reconciler(CONTROLLER, ctx)
        await reconciler(Key(NAMESPACE, NAME))
        assert await env.steady_state_requests(reconciler, NAME) == []
    await env.edit(KIND, NAME, allowedNamespaces=[TENANT])
    async with env.context() as ctx:
        reconciler = Reconciler(CONTROLLER, ctx)
        await reconciler(Key(NAMESPACE, NAME))
        requests = await env.steady_state_requests(reconciler, NAME)
        assert [line.split("?")[0] for line in requests] == [f"GET apis/{only_api(env).id}/clients"]
    assert granted_clients(env) == ["theirs"]


@pytest.mark.parametrize("spec", [{"clientID": "coming"}, {"name": "Coming"}])
async def test_client_being_created_keeps_its_grant(env: Harness, spec: dict[str, str]) -> None:
    """A client gets its grant before its status records the ID."""
    await add_granted_client(env, "coming", "Coming")
    await create_client(env, TENANT, "coming", **spec)
    await env.edit(KIND, NAME, allowedNamespaces=[TENANT])
    await env.settle(NAME)
    assert granted_clients(env) == ["coming"]
    await env.client.create(NAMESPACES, {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "barred"}})
    await create_client(env, "barred", "first", "coming")
    await env.settle(NAME)
    assert granted_clients(env) == []


async def test_leave_annotation_on_the_instance_keeps_grants(env: Harness) -> None:
    """Users who uninstall Moorage may delete the client resources first."""
    await add_granted_client(env, "left")
    patch = {"metadata": {"annotations": {LEAVE: "true"}}}
    await env.client.patch(INSTANCE.resource, Key(NAMESPACE, "main"), patch)
    await env.edit(KIND, NAME, allowedNamespaces=[])
    await env.settle(NAME)
    assert granted_clients(env) == ["left"]


async def test_failed_revocation_is_reported_and_blocks_no_other(env: Harness) -> None:
    await add_granted_client(env, "aa")
    await add_granted_client(env, "bb")
    env.fake.faults.add(
        "status", method="DELETE", path=f"apis/{only_api(env).id}/clients/aa", status=403, code="", times=-1
    )
    await env.edit(KIND, NAME, allowedNamespaces=[])
    await env.settle(NAME)
    assert granted_clients(env) == ["aa"]
    assert ready_status(await env.stored(KIND, NAME)) == "False/ReconcileError"


async def test_revocation_recovers_from_every_crash_point(tmp_path: Path) -> None:
    counter = itertools.count()

    @contextlib.asynccontextmanager
    async def fresh() -> AsyncIterator[Harness]:
        async with allowlist_harness(tmp_path / str(next(counter))) as created:
            await add_granted_client(created, "aa")
            await add_granted_client(created, "bb")
            await created.edit(KIND, NAME, allowedNamespaces=[])
            yield created

    async def drive(env: Harness, fence: Fence) -> None:
        async with env.context(fence) as ctx:
            await reconcile_until_stable(CONTROLLER, ctx, Key(NAMESPACE, NAME))

    async def state(env: Harness) -> Any:
        return granted_clients(env), ready_status(await env.stored(KIND, NAME))

    assert await every_crash_point(fresh, drive, state) == 3
