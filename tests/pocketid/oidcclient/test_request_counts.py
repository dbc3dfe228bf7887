"""Request budgets of the client controller.

The first convergence takes at most three requests to Pocket-ID, plus one per feature. A resync takes one request per
page of the shared list, plus one for each feature that the list omits, and writes nothing.
"""

from collections import Counter
from pathlib import Path
from typing import Any

import pytest
from tests.crashpoints import reconcile_until_stable
from tests.fakes.pocketid import LAST_2X, LATEST, Fake

from moorage.core.meta import Key
from moorage.pocketid.oidcclient.controller import CONTROLLER
from moorage.pocketid.types.oidcclient import KIND
from moorage.runtime.reconciler import Reconciler

from .features import AUDIENCE, JWK, access, icon, identity
from .harness import NAMESPACE, Harness, harness, sync_cache
from .simulated_clock import running

FEATURES: dict[str, tuple[int, dict[str, Any]]] = {
    "plain": (0, {}),
    "no stored secret": (0, {"secret": {"enabled": False}}),
    "first secret only": (0, {"secret": {"storeClientSecret": False}}),
    "public": (0, {"isPublic": True}),
    "declared secret": (0, {"clientSecretRef": {"name": "source", "key": "value"}}),
    "rotation": (0, {"clientSecretRotation": {"enabled": True, "interval": "24h"}, "clientSecretOverlap": "1h"}),
    "federated": (0, {"federatedIdentities": identity({"value": JWK})}),
    "groups": (1, {"allowedUserGroups": [{"groupName": "staff"}]}),
    "light logo": (1, {"logo": {"logoUrl": icon("a")}}),
    "two logos": (2, {"logo": {"logoUrl": icon("a"), "darkLogoUrl": icon("b")}}),
    "scim": (1, {"scim": {"endpoint": "https://scim.example.org"}}),
    "access": (1, {"apiAccess": [access("orders", clientPermissions=["read"])]}),
    "two APIs": (
        2,
        {"apiAccess": [access("orders", clientPermissions=["read"]), access("stock", delegatedAccess=True)]},
    ),
}
LISTS = ("GET clients", "GET user-groups", "GET version/current")
ISSUER_CHECK = "GET /.well-known/openid-configuration"


async def create_references(env: Harness) -> None:
    """Create the objects that the specs refer to."""
    env.fake.at_least("2.15.0")
    await env.reconcile_instance()
    await env.set_secret("source", value="a-declared-secret-0123456789")
    env.add_server_group("staff")
    await env.create_api("orders", AUDIENCE, "read")
    await env.create_api("stock", f"{AUDIENCE}/stock")
    env.fake.journal.clear()


def unshared_requests(env: Harness) -> list[str]:
    """Requests that are not shared by all clients of the instance."""
    return [
        line for line in env.fake.journal.calls() if line not in (*LISTS, ISSUER_CHECK) and not line.startswith("CHECK")
    ]


def kubernetes_writes(env: Harness) -> Counter[tuple[str, str]]:
    """Writes to the API server since `calls` was cleared."""
    return Counter({call: count for call, count in env.client.calls.items() if call[0] not in ("GET", "WATCH")})


@pytest.mark.parametrize("name", FEATURES)
async def test_first_convergence_takes_three_requests_plus_one_per_feature(env: Harness, name: str) -> None:
    """The three create the client, create its secret and read it back."""
    extra, spec = FEATURES[name]
    if name == "declared secret" and env.fake.level >= (2, 17):
        extra += 1  # deletes the secret that the server created with the client
    await create_references(env)
    await env.create(**spec)
    async with env.context() as ctx:
        env.client.calls.clear()
        await Reconciler(CONTROLLER, ctx)(Key(NAMESPACE, "wiki"))
        assert (await env.ready_status())[0] == "True/Reconciled"
        assert len(unshared_requests(env)) <= 3 + extra, unshared_requests(env)
        stored = {} if name == "no stored secret" else {("POST", "secrets"): 1}
        statuses = 2 if "apiAccess" in spec else 1  # the first grant is recorded before it is sent
        assert kubernetes_writes(env) == {
            ("PATCH", "pocketidoidcclients"): 1, ("PATCH", "pocketidoidcclients/status"): statuses, **stored,
        }  # fmt: skip


async def test_declared_id_with_storing_disabled_takes_an_extra_status_write(env: Harness) -> None:
    """The ID must be recorded before the ownership marker is removed from the name."""
    await create_references(env)
    await env.create(clientID="wiki-app", secret={"storeClientSecret": False})
    async with env.context() as ctx:
        env.client.calls.clear()
        await reconcile_until_stable(CONTROLLER, ctx, Key(NAMESPACE, "wiki"))
        assert (await env.ready_status())[0] == "True/Reconciled"
        assert kubernetes_writes(env)["PATCH", "pocketidoidcclients/status"] == 2


@pytest.mark.slow
async def test_ten_clients_share_the_list(env: Harness) -> None:
    """Creation timestamps have whole seconds, so the list may be refreshed once per second of creation."""
    env.fake.create_no_first_secret()
    async with running(env) as clock:
        env.fake.journal.clear()
        for number in range(10):
            await env.create(f"app-{number}")
        await clock.run(5)
        assert len(unshared_requests(env)) == 30
        assert env.fake.journal.calls().count(ISSUER_CHECK) <= 1
        listed = await env.client.list(KIND.resource, NAMESPACE)
        seconds = {item["metadata"]["creationTimestamp"] for item in listed.items}
        assert env.fake.journal.calls().count(LISTS[0]) <= 1 + len(seconds)
        assert len(env.fake.store.clients) == 10


@pytest.mark.parametrize("name", FEATURES)
async def test_resync_reads_only_features_missing_from_the_list(env: Harness, name: str) -> None:
    _, spec = FEATURES[name]
    await create_references(env)
    await env.create(**spec)
    await env.settle()
    async with env.context() as ctx:
        await reconcile_until_stable(CONTROLLER, ctx, Key(NAMESPACE, "wiki"))
        env.fake.journal.clear()
        env.client.calls.clear()
        await reconcile_until_stable(CONTROLLER, ctx, Key(NAMESPACE, "wiki"))
        extra_reads = sum(field in spec for field in ("allowedUserGroups", "scim", "apiAccess"))
        assert len(env.fake.journal.calls()) == extra_reads
        assert kubernetes_writes(env) == {}
        reads = {call: count for call, count in env.client.calls.items() if call[0] == "GET"}
        assert reads == ({("GET", "secrets"): 1} if "clientSecretRef" in spec else {})


@pytest.mark.slow
async def test_steady_state_lists_once_per_resync(env: Harness) -> None:
    """The 101 clients take two pages, and a resync runs every two minutes."""
    names = [f"app-{number:03}" for number in range(101)]
    async with running(env) as clock:
        for name in names:
            await env.create(name)
        await clock.run(10)
        assert len(env.fake.store.clients) == len(names)
        await clock.run(240)
        env.fake.journal.clear()
        env.client.calls.clear()
        await clock.run(1800)
        lines = Counter(env.fake.journal.calls())
        assert env.server_writes() == []
        assert kubernetes_writes(env) == {}
        assert set(lines) == {LISTS[0], LISTS[2]}
        assert lines[LISTS[0]] <= 2 * 16
        assert lines[LISTS[2]] <= 16


async def requests_of_a_resync(folder: Path, version: str, count: int) -> Counter[str]:
    """Count the requests of ten unchanged minutes by route. Of ten clients, one has a group, one an API and one SCIM."""
    fake = Fake(version)
    async with harness(folder, fake) as env:
        await create_references(env)
        async with running(env) as clock:
            features = ["groups", "access", "scim", *["plain"] * 7]
            for number in range(count):
                await env.create(f"app-{number:04}", **FEATURES[features[number % 10]][1])
            await clock.run(240)
            assert len(fake.store.clients) == count

            fake.journal.clear()
            await clock.run(600)
            assert env.server_writes() == []
    return Counter(f"{entry.verb} {entry.route}" for entry in fake.journal)


@pytest.mark.slow
@pytest.mark.parametrize("count", [4, pytest.param(1000, marks=[pytest.mark.acceptance, pytest.mark.timeout(1800)])])
async def test_resync_on_version_3_sends_no_more_requests(tmp_path: Path, count: int) -> None:
    old, new = [await requests_of_a_resync(tmp_path / version, version, count) for version in (LAST_2X, LATEST)]
    print(f"{LAST_2X}: {dict(old)}\n{LATEST}: {dict(new)}")
    assert old["GET clients"]
    assert new - old == Counter()


async def test_edit_takes_one_write_and_two_reads(env: Harness) -> None:
    await env.create()
    await env.settle()
    async with env.context() as ctx:
        await reconcile_until_stable(CONTROLLER, ctx, Key(NAMESPACE, "wiki"))
        env.fake.journal.clear()
        env.client.calls.clear()
        await env.edit(description="new", skipConsent=True, accessTokenDurationMinutes=5)
        await sync_cache(env, ctx)
        await reconcile_until_stable(CONTROLLER, ctx, Key(NAMESPACE, "wiki"))
        id = env.server_client().id
        assert env.server_writes() == [f"UPDATE clients/{id}"]
        assert len([line for line in unshared_requests(env) if line == f"GET clients/{id}"]) == 2
        assert kubernetes_writes(env)["PATCH", "pocketidoidcclients/status"] == 1


async def test_rotation_takes_one_create_and_one_delete(env: Harness) -> None:
    await env.create(clientSecretRotation={"enabled": True, "interval": "1h"})
    await env.settle()
    env.advance(hours=1, seconds=1)
    async with env.context() as ctx:
        env.fake.journal.clear()
        env.client.calls.clear()
        await reconcile_until_stable(CONTROLLER, ctx, Key(NAMESPACE, "wiki"))
        assert [line.split()[0] for line in env.server_writes()] == ["POST", "DELETE"]
        assert kubernetes_writes(env) == {
            ("PUT", "secrets"): 1,
            ("PATCH", "pocketidinstances/status"): 1,
            ("PATCH", "pocketidoidcclients/status"): 1,
        }


async def test_deletion_takes_one_request_and_its_readback(env: Harness) -> None:
    await env.create()
    await env.settle()
    env.fake.journal.clear()
    await env.client.delete(CONTROLLER.kind.resource, Key(NAMESPACE, "wiki"))
    async with env.context() as ctx:
        env.client.calls.clear()
        await reconcile_until_stable(CONTROLLER, ctx, Key(NAMESPACE, "wiki"))
        assert [line.split()[0] for line in env.fake.journal.calls()] == ["DELETE", "GET"]
        assert sum(kubernetes_writes(env).values()) <= 2
