"""A running operator in simulated time: permanent errors are retried every few minutes, transient ones in seconds."""

import asyncio
from typing import Any

import pytest
from tests.crashpoints import reconcile_until_stable
from tests.fakes.pocketid import API_KEY
from tests.fakes.pocketid.model import Client
from tests.waiting import until

from moorage.core.meta import Key
from moorage.kube.errors import NotFound
from moorage.kube.resources import CONFIG_MAPS, NAMESPACES, SECRETS
from moorage.pocketid.oidcclient.controller import CONTROLLER
from moorage.pocketid.tenancy import client_conflicts
from moorage.pocketid.types.instance import KEY_FINALIZER
from moorage.pocketid.types.instance import KIND as INSTANCE
from moorage.pocketid.types.oidcclient import KIND
from moorage.runtime.reconciler import Reconciler

from .features import JWK, identity
from .harness import CALLBACK, INSTANCE_KEY, KEY, NAMESPACE, SECRET, SETTINGS, Harness, rejected, resource, sync_cache
from .simulated_clock import running

pytestmark = pytest.mark.timeout(600)


def requests(env: Harness) -> int:
    """Count the requests to Pocket-ID so far."""
    return len(env.fake.journal.entries)


async def ready_statuses(env: Harness, *names: str) -> list[str]:
    """Return the Ready status of each client."""
    return [(await env.ready_status(name))[0] for name in names]


# --- back-off


@pytest.mark.slow
@pytest.mark.parametrize(
    ("method", "path", "status", "code"),
    [
        ("POST", "clients", 400, "validation_failed"),
        ("POST", "clients", 403, "forbidden"),
        ("POST", "*/secrets", 400, "validation_failed"),
        ("GET", "clients", 403, "forbidden"),
        ("*", "*", 401, "not_signed_in"),
    ],
    ids=["client refused", "client forbidden", "secret refused", "list forbidden", "key refused"],
)
@pytest.mark.sample(2)
async def test_permanent_error_is_retried_at_most_once_a_minute(
    env: Harness, method: str, path: str, status: int, code: str
) -> None:
    env.fake.create_no_first_secret()
    env.fake.faults.add("status", method=method, path=path, times=-1, status=status, code=code)
    async with running(env) as clock:
        await env.create()
        await clock.run(900)
        ready_condition = await env.ready_status()
        assert ready_condition[0].startswith("False/")
        counts = await clock.minutes(30, lambda: len([e for e in env.fake.journal if e.status == status]))
        assert max(counts) <= 2, "at most one attempt per minute, plus one retry for a new key"
        assert 5 <= sum(counts) <= 62
        assert await env.ready_status() == ready_condition, "the message stays the same"
        env.fake.faults.clear()
        await clock.run(300)
        assert (await env.ready_status())[0] == "True/Reconciled"


async def test_edited_resource_is_retried_immediately(env: Harness) -> None:
    env.fake.faults.add("status", method="POST", path="clients", status=400, code="validation_failed")
    async with running(env) as clock:
        await env.create()
        await clock.run(1)
        assert (await env.ready_status())[0] == "False/APIClientError"
        await env.edit(description="fixed")
        await clock.run(1)
        assert (await env.ready_status())[0] == "True/Reconciled"


@pytest.mark.slow
@pytest.mark.parametrize("outage", [2.0, 60.0, 3600.0])
@pytest.mark.sample(1)
async def test_recovers_within_seconds_of_an_outage(env: Harness, outage: float) -> None:
    async with running(env) as clock:
        for name in ("one", "two", "three"):
            await env.create(name)
        await clock.run(1)
        env.fake.faults.add("drop_before", times=-1)
        await env.edit("one", description="declared in the outage")
        before = requests(env)
        await clock.run(outage)
        assert requests(env) - before <= 20 + outage / 2
        env.fake.faults.clear()
        await clock.run(10)
        assert await ready_statuses(env, "one", "two", "three") == ["True/Reconciled"] * 3
        id = (await env.status("one"))["clientID"]
        assert env.server_client(id).settings["description"] == "declared in the outage"


@pytest.mark.parametrize(("method", "path"), [
    ("GET", "clients"), ("POST", "clients"), ("POST", "*/secrets"), ("GET", "clients/*"),
], ids=["list", "create", "secret", "readback"])  # fmt: skip
async def test_transient_error_recovers_within_its_own_duration(env: Harness, method: str, path: str) -> None:
    env.fake.create_no_first_secret()
    env.fake.faults.add("status", method=method, path=path, times=-1)
    async with running(env) as clock:
        await env.create()
        await clock.run(10)
        assert (await env.ready_status())[0].startswith("False/")
        env.fake.faults.clear()
        await clock.run(10)
        assert (await env.ready_status())[0] == "True/Reconciled"
        assert len(env.server_client().secrets) == 1


# --- rate limits


@pytest.mark.slow
@pytest.mark.case("PIDX15", "PIDC8")
async def test_rate_limit_pauses_all_clients_without_backoff(env: Harness) -> None:
    names = [f"app-{number}" for number in range(30)]
    rule = env.fake.faults.add("rate_limit", times=-1, retry_after="20", path="/api/*")
    async with running(env) as clock:
        for name in names:
            await env.create(name)
        before = requests(env)
        await clock.run(60)
        assert rule.fired >= 2
        assert requests(env) - before <= 12, "each wait is one request for all, and one of the instance"
        failures = [item.queue.failures(Key(NAMESPACE, name)) for item in clock.controllers for name in names]
        assert set(failures) == {0}
        env.fake.faults.clear()
        await clock.run(130)
        assert set(await ready_statuses(env, *names)) == {"True/Reconciled"}
        assert len(env.fake.store.clients) == 30


@pytest.mark.case("PIDX15")
async def test_rate_limited_write_is_retried_after_retry_after(env: Harness) -> None:
    env.fake.create_no_first_secret()
    env.fake.faults.add("rate_limit", method="POST", path="clients", retry_after="30")
    env.fake.faults.add("rate_limit", method="POST", path="*/secrets", retry_after="45")
    async with running(env) as clock:
        await env.create()
        await clock.run(29)
        assert env.fake.store.clients == {}
        await clock.run(2)
        assert len(env.fake.store.clients) == 1
        await clock.run(40)
        assert (await env.ready_status())[0] == "False/SecretReconcileError"
        await clock.run(6)
        assert (await env.ready_status())[0] == "True/Reconciled"
        assert len(env.server_client().secrets) == 1


# --- concurrent changes


@pytest.mark.slow
@pytest.mark.case("PIDX13")
async def test_rotated_api_key_is_reported_and_picked_up_from_the_secret(env: Harness) -> None:
    async with running(env) as clock:
        await env.create()
        await clock.run(1)
        env.fake.api_key = "another-static-api-key-0123456789"
        before = requests(env)
        await clock.run(600)
        assert requests(env) - before <= 60, "a refused key is not hammered"
        assert (await env.ready_status())[0].startswith("False/")
        assert "API key" in (await env.ready_status())[1] or "401" in (await env.ready_status())[1]
        await env.set_secret("pocketid-key", token=env.fake.api_key)
        await clock.run(2)
        assert (await env.ready_status())[0] == "True/Reconciled"
        await env.verified_secret()


@pytest.mark.case("PIDX16")
@pytest.mark.pocketid("2.14.0")
async def test_server_upgrade_writes_only_newly_supported_fields(env: Harness) -> None:
    async with running(env) as clock:
        await env.create("plain")
        await env.create(
            backchannelLogoutUrl="https://wiki.example.org/logout", federatedIdentities=identity({"value": JWK})
        )
        await clock.run(1)
        assert await ready_statuses(env, "plain", "wiki") == ["True/Reconciled", "False/UnsupportedVersion"]
        issued = {id: list(values) for id, values in env.fake.issued_secrets.items()}
        env.fake.upgrade("2.17.0")
        env.fake.journal.clear()
        await clock.run(300)
        assert await ready_statuses(env, "plain", "wiki") == ["True/Reconciled", "True/Reconciled"]
        ids = {name: (await env.status(name))["clientID"] for name in ("plain", "wiki")}
        assert env.server_writes() == [f"UPDATE clients/{ids['wiki']}"]
        assert env.fake.issued_secrets == issued
        settings = env.server_client(ids["wiki"]).settings
        assert settings["backchannelLogoutURL"] == "https://wiki.example.org/logout"
        assert settings["federatedIdentities"][0]["publicKeys"][0]["kid"] == "one"
        await env.create("later")
        await clock.run(1)
        id = (await env.status("later"))["clientID"]
        assert len(env.fake.issued_secrets[id]) == 1, "the secret that came with the client is the stored one"


@pytest.mark.case("PIDX4", "B74")
@pytest.mark.parametrize("spec", [{"name": "Wiki"}, {"clientID": "wiki-app"}], ids=["one name", "one id"])
async def test_one_of_two_concurrent_resources_gets_the_client(env: Harness, spec: dict[str, Any]) -> None:
    async with running(env) as clock:
        await asyncio.gather(*(env.create(name, **spec) for name in ("one", "two")))
        await clock.run(130)
        ready_condition = dict(zip(("one", "two"), await ready_statuses(env, "one", "two"), strict=True))
        assert sorted(ready_condition.values()) == ["False/Conflict", "True/Reconciled"]
        assert len(env.fake.store.clients) == 1
        (winner,) = [name for name, word in ready_condition.items() if word == "True/Reconciled"]
        (loser,) = {"one", "two"} - {winner}
        assert await env.credentials(f"{loser}-oidc-credentials") == {}
        first = await env.verified_secret(f"{winner}-oidc-credentials")
        await env.client.delete(KIND.resource, Key(NAMESPACE, winner))
        await clock.run(130)
        assert (await env.ready_status(loser))[0] == "True/Reconciled"
        assert len(env.fake.store.clients) == 1
        assert await env.verified_secret(f"{loser}-oidc-credentials") != first
        assert await rejected(env, first)


@pytest.mark.case("PIDX4", "B74")
@pytest.mark.parametrize("spec", [{"name": "Wiki"}, {"clientID": "wiki-app"}], ids=["one name", "one id"])
async def test_higher_ranked_resource_does_not_take_a_client_being_created(
    env: Harness, spec: dict[str, Any], monkeypatch: pytest.MonkeyPatch
) -> None:
    """Resources created in the same second are ranked by UID, so the later one can rank first."""
    monkeypatch.setattr(client_conflicts, "age", lambda obj: (obj["metadata"]["name"], ""))
    hold = env.fake.faults.add("hold", method="POST", path="clients")
    async with running(env) as clock:
        await env.create("second", **spec)
        async with asyncio.timeout(30):
            await hold.reached.wait()
        await env.create("first", **spec)
        async with asyncio.timeout(30):
            while (await env.ready_status("first"))[0] != "False/Conflict":  # noqa: ASYNC110
                await asyncio.sleep(0.01)
        hold.release()
        await clock.run(130)
        assert await ready_statuses(env, "first", "second") == ["False/Conflict", "True/Reconciled"]
        assert len(env.fake.store.clients) == 1
        assert await env.credentials("first-oidc-credentials") == {}
        await env.verified_secret("second-oidc-credentials")


@pytest.mark.case("PIDX20")
async def test_namespace_deleted_during_secret_creation_leaves_no_client(env: Harness) -> None:
    env.fake.create_no_first_secret()
    leaving = "leaving"
    await env.client.create(NAMESPACES, {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": leaving}})
    held = {"name": "held", "namespace": leaving, "finalizers": ["example.org/held"]}
    await env.client.create(CONFIG_MAPS, {"apiVersion": "v1", "kind": "ConfigMap", "metadata": held})
    hold = env.fake.faults.add("hold", method="POST", path="*/secrets")
    async with running(env) as clock:
        body = resource(KIND, "app", {"callbackUrls": [CALLBACK]})
        body["metadata"]["namespace"] = leaving
        await env.client.create(KIND.resource, body)
        async with asyncio.timeout(30):
            await hold.reached.wait()
        await env.client.delete(NAMESPACES, Key("", leaving))
        hold.release()
        await clock.run(10)
        assert env.fake.store.clients == {}
        with pytest.raises(NotFound):
            await env.client.get(KIND.resource, Key(leaving, "app"))
        await env.client.patch(CONFIG_MAPS, Key(leaving, "held"), {"metadata": {"finalizers": None}})
        await clock.run(1)


@pytest.mark.case("PIDX14")
async def test_instance_label_removed_and_restored_keeps_the_client(env: Harness) -> None:
    await env.client.patch(INSTANCE.resource, INSTANCE_KEY, {"metadata": {"labels": {"env": "prod"}}})
    async with running(env) as clock:
        await env.create(instanceSelector={"matchLabels": {"env": "prod"}})
        await clock.run(1)
        secret = await env.verified_secret()
        await env.client.patch(INSTANCE.resource, INSTANCE_KEY, {"metadata": {"labels": {"env": "test"}}})
        await clock.run(1)
        assert (await env.ready_status())[0] == "False/InstanceSelectionError"
        assert await env.verified_secret() == secret
        await env.client.patch(INSTANCE.resource, INSTANCE_KEY, {"metadata": {"labels": {"env": "prod"}}})
        await clock.run(1)
        assert (await env.ready_status())[0] == "True/Reconciled"
        assert await env.verified_secret() == secret


# --- adoption


@pytest.mark.case("PIDX5", "PIDC6")
async def test_client_on_the_third_page_is_adopted_by_name(env: Harness) -> None:
    for number in range(250):
        id = f"id-{number:03}"
        env.fake.store.clients[id] = Client(id, {**SETTINGS, "name": f"other {number:03}"}, created=number)
    env.fake.store.clients["id-237"].settings["name"] = "Wiki"
    await env.create(name="Wiki")
    await env.reconcile_once()
    assert env.fake.journal.calls().count("GET clients") == 3
    assert (await env.status())["clientID"] == "id-237"
    assert len(env.fake.store.clients) == 250


@pytest.mark.case("PIDC7", "PIDC5")
@pytest.mark.parametrize(
    ("status", "code", "adopted"),
    [
        (400, "client_id_already_exists", True),
        (500, "already_in_use", True),
        (409, "validation_failed", False),
        (404, "internal_error", False),
    ],
)
async def test_error_code_decides_adoption_regardless_of_status(
    env: Harness, status: int, code: str, adopted: bool
) -> None:
    async with env.context() as ctx:
        await env.create("first")
        await sync_cache(env, ctx)
        await reconcile_until_stable(CONTROLLER, ctx, Key(NAMESPACE, "first"))
        env.fake.store.clients["wiki-app"] = Client("wiki-app", {**SETTINGS, "name": "Old"})
        env.fake.faults.add("status", method="POST", path="clients", status=status, code=code)
        await env.create(clientID="wiki-app")
        await sync_cache(env, ctx)
        await Reconciler(CONTROLLER, ctx)(KEY)
    assert ((await env.status()).get("clientID") == "wiki-app") is adopted


@pytest.mark.parametrize("deleted", [False, True], ids=["kept", "deleted"])
async def test_own_secret_write_requeues_only_if_the_secret_was_deleted(env: Harness, *, deleted: bool) -> None:
    await env.create()
    enqueued: list[Key] = []
    async with env.context() as ctx:
        create = ctx.client.create

        async def and_then(rt: Any, obj: Any, **more: Any) -> Any:
            answer = await create(rt, obj, **more)
            if rt == SECRETS and deleted:
                await env.client.delete(SECRETS, Key(NAMESPACE, SECRET))
                await env.set_secret("afterwards", any="thing")  # its event follows the deletion's
                await until(lambda: ctx.cache.peek(SECRETS, Key(NAMESPACE, "afterwards")))
            return answer

        ctx.wakers[KIND.resource] = lambda key, _after: enqueued.append(key)
        ctx.client.create = and_then  # type: ignore[method-assign]
        await Reconciler(CONTROLLER, ctx, lambda _ref, _event: None)(KEY)
    assert enqueued == ([KEY] if deleted else [])


async def test_attached_instance_is_reconciled_once(env: Harness) -> None:
    """Its first reconcile adds a finalizer to the key's Secret, which the controller also watches."""
    async with running(env) as clock:
        await clock.run(1)
        await env.set_secret("second-key", token=API_KEY)
        await clock.run(1)
        env.fake.journal.clear()

        external = {"url": env.url, "apiKeySecretRef": {"name": "second-key", "key": "token"}}
        metadata = {"name": "second", "namespace": NAMESPACE}
        await env.client.create(INSTANCE.resource, {"metadata": metadata, "spec": {"external": external}})
        await clock.run(1)

    secret = await env.client.get(SECRETS, Key(NAMESPACE, "second-key"))
    assert secret["metadata"]["finalizers"] == [KEY_FINALIZER]
    assert env.fake.journal.calls().count("GET version/current") == 1
