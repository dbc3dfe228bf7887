"""Two instances of one server in namespaces that do not trust each other. Only an administrator's key gives a claim."""

from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import pytest
from tests.crashpoints import reconcile_until_stable
from tests.fakes.pocketid import LAST_2X, LATEST, Fake

from moorage.core.meta import JsonObject, Key
from moorage.kube.resources import SECRETS
from moorage.pocketid.instance.controller import CONTROLLER as INSTANCES
from moorage.pocketid.oidcclient.controller import CONTROLLER
from moorage.pocketid.types.instance import KIND as INSTANCE
from moorage.pocketid.types.oidcclient import KIND

from .harness import CALLBACK, INSTANCE_KEY, KEY, Harness, harness
from .login_checks import check_logins
from .tenants import create_in, create_namespaces, create_own_instance, label_instance

pytestmark = pytest.mark.case("B74", "PIDX4")
THEIRS = Key("team-b", "theirs")
THEIR_INSTANCE = Key("team-b", "own")


@pytest.fixture
async def env(tmp_path: Path) -> AsyncIterator[Harness]:
    """A harness with a labelled instance, and a namespace that it does not trust."""
    async with harness(tmp_path) as created:
        await label_instance(created, team="a")
        await create_namespaces(created, THEIRS.namespace)
        yield created
        await check_logins(created)


async def create_ours(env: Harness) -> None:
    """Create our client on our instance."""
    await env.create(instanceSelector={"matchLabels": {"team": "a"}})


async def create_theirs(env: Harness, **spec: str) -> None:
    """Create and reconcile a client of the same name on the other namespace's instance."""
    chosen: JsonObject = {"instanceSelector": {"matchLabels": {"team": "b"}}, "callbackUrls": [CALLBACK]}
    await create_in(env, THEIRS.namespace, KIND, THEIRS.name, {"name": KEY.name, **chosen, **spec})
    await env.settle(THEIRS)


async def ready_of(env: Harness, kind: Any = KIND, key: Key = THEIRS) -> tuple[str, str]:
    """`Status/Reason` and message of Ready."""
    (ready_condition,) = (await env.client.get(kind.resource, key))["status"]["conditions"]
    return f"{ready_condition['status']}/{ready_condition['reason']}", ready_condition["message"]


async def create_non_admin_instance(env: Harness) -> None:
    """Create the other namespace's instance for our server, with a non-administrator's key."""
    other_server = Fake(api_key=env.fake.plain_key())
    await create_own_instance(env, THEIRS.namespace, env.url, other_server, team="b")


async def test_second_administrator_cannot_adopt_the_client(env: Harness) -> None:
    """Otherwise each would keep adopting it by name and retiring the other's secret."""
    await create_ours(env)
    await env.settle()
    secret, created = await env.verified_secret(), env.server_client()
    await create_own_instance(env, THEIRS.namespace, env.url, env.fake, team="b")
    env.fake.journal.clear()
    await create_theirs(env)
    state, message = await ready_of(env)
    assert state == "False/Conflict"
    assert str(KEY) in message
    await env.settle()
    assert env.server_writes() == []
    assert (env.server_client(), await env.verified_secret()) == (created, secret)


async def test_first_administrator_keeps_the_name(env: Harness) -> None:
    await create_own_instance(env, THEIRS.namespace, env.url, env.fake, team="b")
    await create_theirs(env)
    assert (await ready_of(env))[0] == "True/Reconciled"
    await create_ours(env)
    await env.settle()
    assert (await env.ready_status())[0] == "False/Conflict"
    assert len(env.fake.store.clients) == 1


@pytest.mark.pocketid(LAST_2X, LATEST)
async def test_non_admin_key_makes_the_instance_unready(env: Harness) -> None:
    await create_non_admin_instance(env)
    state, message = await ready_of(env, INSTANCE, THEIR_INSTANCE)
    assert state == "False/NotAdministrator"
    assert 'Secret team-b/pocketid-key, key "token"' in message
    assert ("clients:read" if env.fake.version == LATEST else "use an administrator's API key") in message
    await env.client.patch(SECRETS, Key("team-b", "pocketid-key"), {"stringData": {"token": env.fake.api_key}})
    await env.reconcile_instance(THEIR_INSTANCE)
    assert (await ready_of(env, INSTANCE, THEIR_INSTANCE))[0] == "True/Ready"


async def test_non_admin_instance_reserves_no_name(env: Harness) -> None:
    await create_non_admin_instance(env)
    await create_theirs(env)
    await create_ours(env)
    await env.settle()
    assert (await env.ready_status())[0] == "True/Reconciled"


async def test_id_recorded_at_another_url_does_not_prevent_deletion(
    env: Harness,
) -> None:
    await create_ours(env)
    await env.settle()
    id = env.server_client().id
    await create_own_instance(env, THEIRS.namespace, env.url, env.fake, team="b")
    chosen: JsonObject = {"instanceSelector": {"matchLabels": {"team": "b"}}, "callbackUrls": [CALLBACK]}
    await create_in(env, THEIRS.namespace, KIND, THEIRS.name, chosen)
    status = {
        "instance": {"namespace": "team-b", "name": "own", "url": "https://elsewhere.example.org"},
        "clientID": id,
    }
    await env.client.patch(KIND.resource, THEIRS, {"status": status}, subresource="status")
    await env.client.delete(KIND.resource, KEY)
    await env.settle()
    assert env.fake.store.clients == {}


async def test_admin_check_reuses_the_shared_client_list(env: Harness) -> None:
    await create_ours(env)
    async with env.context() as ctx:
        env.fake.journal.clear()
        for _ in range(2):
            await reconcile_until_stable(INSTANCES, ctx, INSTANCE_KEY)
            await reconcile_until_stable(CONTROLLER, ctx, KEY)
    listed = [item for item in env.fake.journal.entries if item.method == "GET" and item.target == "clients"]
    assert len(listed) == 1
