"""Client secrets through the controller: rotation, overlap, repair, declared values and renames."""

import asyncio
import base64
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from typing import Any

import pytest
from tests.fakes.pocketid import COMPARED

from moorage.core.meta import Key
from moorage.kube.errors import Forbidden
from moorage.kube.resources import SECRETS
from moorage.pocketid.oidcclient.credentials.render import ROTATED_AT, SCHEDULED_AT
from moorage.pocketid.types.instance import KIND as INSTANCE
from moorage.pocketid.types.oidcclient import KIND, REGENERATE, ROTATE
from moorage.runtime.context import ReconcileContext

from .harness import DECLARED, INSTANCE_KEY, KEY, NAMESPACE, SECRET, Harness, create_ready_client, rejected

ROTATION = {"enabled": True, "interval": "1h"}


async def aged(env: Harness, hours: float = 2.0) -> None:
    """Move the last rotation into the past."""
    then = (datetime.now(UTC) - timedelta(hours=hours)).strftime("%Y-%m-%dT%H:%M:%SZ")
    await env.client.patch(SECRETS, Key(NAMESPACE, SECRET), {"metadata": {"annotations": {ROTATED_AT: then}}})
    for item in list(env.server_client().secrets):
        env.fake.age_secret(env.server_client().id, item.id, hours * 3600)


@pytest.mark.parametrize("edit", [lambda value: value[:20], lambda value: f"{value[:-1]}~", lambda value: value + "x"])
async def test_truncated_or_edited_stored_value_is_replaced(env: Harness, edit: Any) -> None:
    """Its prefix still matches, so only the mark annotation reveals the edit."""
    before = await create_ready_client(env, clientSecretOverlap="1h")
    await env.set_secret(SECRET, client_secret=edit(before))
    await env.settle()
    assert await env.verified_secret() not in (before, edit(before))
    assert await env.login(env.server_client().id, before) == 200
    env.fake.journal.clear()
    await env.settle()
    assert env.server_writes() == []


async def test_replaced_declared_secret_with_the_same_prefix_is_retired(env: Harness) -> None:
    old, new = "prod-secret-value-0004", "prod-secret-value-0005"
    await env.set_secret("source", value=old)
    ref = {"name": "source", "key": "value"}
    await env.create(clientSecretRef=ref, clientSecretOverlap="1h")
    await env.settle()
    await env.set_secret("source", value=new)
    await env.settle()
    assert [await env.login(env.server_client().id, value) for value in (old, new)] == [200, 200]
    assert [row.get("current", False) for row in (await env.status())["secrets"]] == [False, True]
    env.advance(hours=2)
    await env.settle()
    assert [await env.login(env.server_client().id, value) for value in (old, new)] == [401, 200]
    env.server_client().secrets.clear()
    await env.settle()
    assert await env.login(env.server_client().id, new) == 200


async def test_manually_stored_valid_secret_is_kept(env: Harness) -> None:
    await create_ready_client(env)
    created = "made-by-hand-at-the-server-012345"
    env.fake.place_legacy_secret(env.server_client().id, created)
    env.server_client().secrets[-1].prefix = env.fake.prefix_of(created)
    await env.set_secret(SECRET, client_secret=created)
    await env.settle()
    assert await env.verified_secret() == created


async def test_removed_owner_reference_is_restored(env: Harness) -> None:
    before = await create_ready_client(env)
    await env.client.patch(SECRETS, Key(NAMESPACE, SECRET), {"metadata": {"ownerReferences": None}})
    await env.settle()
    assert await env.verified_secret() == before
    found = await env.client.get(SECRETS, Key(NAMESPACE, SECRET))
    assert [item["name"] for item in found["metadata"]["ownerReferences"]] == [KEY.name]


async def test_error_does_not_suggest_deleting_the_instances_key(env: Harness) -> None:
    await env.create(secret={"name": "pocketid-key"})
    await env.settle()
    ready, message = await env.ready_status()
    assert ready == "False/ForeignSecret"
    assert message.startswith("spec.secret.name: ")
    assert "holds keys of PocketIDInstance pocketid" in message
    assert "elete" not in message


@pytest.mark.case("PIDS9", "PIDR1", "B68")
async def test_a_rotation_without_overlap_leaves_exactly_one_secret(env: Harness) -> None:
    old = await create_ready_client(env, clientSecretRotation=ROTATION)
    await aged(env)
    await env.settle()
    new = await env.verified_secret()
    assert new != old
    assert await rejected(env, old)
    assert len(env.server_client().secrets) == 1
    id = env.server_client().id
    assert env.server_writes()[0] == f"POST clients/{id}/secrets"
    assert SCHEDULED_AT in await env.annotations()


@pytest.mark.case("PIDS10", "B68")
async def test_during_the_overlap_both_secrets_work_and_later_only_the_new_one(env: Harness) -> None:
    old = await create_ready_client(env, clientSecretRotation=ROTATION, clientSecretOverlap="30m")
    await aged(env)
    outcome: Any = await env.settle()
    new = await env.verified_secret()
    assert await env.login(env.server_client().id, old) == 200
    assert [item.get("retires") is not None for item in (await env.status())["secrets"]] == [True, False]
    assert outcome.after <= 150
    for item in list(env.server_client().secrets):
        env.fake.age_secret(env.server_client().id, item.id, 1860)
    await env.settle()
    assert await env.verified_secret() == new
    assert await rejected(env, old)


@pytest.mark.case("B70")
async def test_regenerate_annotation_rotates_once_and_is_removed(env: Harness) -> None:
    old = await create_ready_client(env)
    await env.annotate(regenerate_client_secret="true")
    await env.settle()
    new = await env.verified_secret()
    assert new != old
    stored = await env.stored()
    assert stored is not None
    assert REGENERATE not in (stored["metadata"].get("annotations") or {})
    assert (await env.credentials())["client_id"] == stored["status"]["clientID"]
    instance = await env.client.get(INSTANCE.resource, INSTANCE_KEY)
    assert "lastRotatedClientSecret" not in instance["status"]
    await env.settle()
    assert await env.verified_secret() == new


async def sync_request(env: Harness, value: str | None) -> str:
    """Apply the annotation as a GitOps tool does, and return the secret that logs in afterwards."""
    await env.client.patch(KIND.resource, KEY, {"metadata": {"annotations": {ROTATE: value}}})
    await env.settle()

    stored = await env.client.get(KIND.resource, KEY)
    assert (stored["metadata"].get("annotations") or {}).get(ROTATE) == value
    return await env.verified_secret()


async def test_committed_request_rotates_once_per_value(env: Harness) -> None:
    old = await create_ready_client(env)
    new = await sync_request(env, "1")
    assert await rejected(env, old)

    for value in ("1", None, "", "1"):
        assert await sync_request(env, value) == new
    assert await sync_request(env, "2") != new
    assert [event.reason for event in env.events].count("SecretRotated") == 2


async def test_committed_request_stays_fulfilled_after_rotation_and_rename(env: Harness) -> None:
    await create_ready_client(env)
    await sync_request(env, "1")
    await sync_request(env, None)
    await env.annotate(regenerate_client_secret="true")
    current = await sync_request(env, None)
    assert await sync_request(env, "1") == current

    await env.edit(secret={"name": "renamed"})
    await env.settle()
    assert not await rejected(env, current)


async def test_first_secret_fulfils_a_committed_request(env: Harness) -> None:
    await env.create()
    first = await sync_request(env, "1")

    assert await sync_request(env, "1") == first
    assert "SecretRotated" not in [event.reason for event in env.events]


@pytest.mark.case("PIDS16", "PIDX11")
async def test_a_secret_deleted_at_the_server_is_replaced(env: Harness) -> None:
    old = await create_ready_client(env)
    env.server_client().secrets.clear()
    await env.settle()
    assert await env.verified_secret() != old


@pytest.mark.case("PIDX11")
async def test_manual_edits_of_the_credentials_secret_are_repaired(env: Harness) -> None:
    await create_ready_client(env)
    garbage = base64.b64encode(b"garbage-of-some-length").decode()
    data = {"client_secret": garbage, "mine": garbage, "token_url": None}
    await env.client.patch(SECRETS, Key(NAMESPACE, SECRET), {"data": data})
    await env.settle()
    await env.verified_secret()
    found = await env.credentials()
    assert "mine" not in found
    assert found["token_url"].endswith("/api/oidc/token")
    assert len(env.server_client().secrets) == 1


@pytest.mark.case("PIDX12")
async def test_foreign_secret_is_left_alone_and_no_secret_is_created(env: Harness) -> None:
    env.fake.create_no_first_secret()
    await env.set_secret(SECRET, password="mine")
    await env.create()
    await env.settle()
    assert await env.credentials() == {"password": "mine"}
    ready, message = await env.ready_status()
    assert ready == "False/ForeignSecret"
    assert "spec.secret.name" in message
    assert env.server_client().secrets == []


@pytest.mark.case("PIDD1", "PIDD2", "PIDD6")
async def test_declared_secret_is_pushed_stored_and_replaces_others(env: Harness) -> None:
    await env.set_secret("source", value=DECLARED)
    await env.create(clientSecretRef={"name": "source", "key": "value"})
    await env.settle()
    assert await env.verified_secret() == DECLARED
    assert len(env.server_client().secrets) == 1
    status = await env.status()
    assert status["clientSecretSourceVersion"].startswith("source/value@")
    env.fake.journal.clear()
    await env.settle()
    assert env.server_writes() == []
    await env.set_secret("source", value=DECLARED + "-next")
    await env.settle()
    assert await env.verified_secret() == DECLARED + "-next"
    assert await rejected(env, DECLARED)


@pytest.mark.case("PIDD3")
async def test_a_declared_secret_that_the_server_lost_is_pushed_again(env: Harness) -> None:
    await env.set_secret("source", value=DECLARED)
    await env.create(clientSecretRef={"name": "source", "key": "value"})
    await env.settle()
    env.server_client().secrets.clear()
    await env.settle()
    assert await env.verified_secret() == DECLARED


@pytest.mark.case("PIDD4")
@pytest.mark.parametrize("value", ["short", "with-a-line-end-0123456789\n", "with-\u00fc-0123456789"])
async def test_invalid_declared_secret_is_reported_and_changes_nothing(env: Harness, value: str) -> None:
    old = await create_ready_client(env)
    await env.set_secret("source", value=value)
    await env.edit(clientSecretRef={"name": "source", "key": "value"})
    await env.settle()
    ready, message = await env.ready_status()
    assert ready == "False/ClientSecretSyncError"
    assert value.strip() not in message
    assert await env.verified_secret() == old


@pytest.mark.case("PIDD7", "PIDD8", "PIDS20")
@pytest.mark.parametrize("secret", [{"storeClientSecret": False}, {"enabled": False}])
async def test_a_declared_secret_is_pushed_even_when_it_is_not_stored(env: Harness, secret: dict[str, Any]) -> None:
    await env.set_secret("source", value=DECLARED)
    await env.create(clientSecretRef={"name": "source", "key": "value"}, secret=secret)
    await env.settle()
    assert await env.login(env.server_client().id, DECLARED) == 200
    assert "client_secret" not in await env.credentials()
    assert (await env.ready_status())[0] == "True/Reconciled"
    env.fake.journal.clear()
    await env.settle()
    assert env.server_writes() == []


@pytest.mark.case("PIDD9")
async def test_regenerate_annotation_is_ignored_for_a_declared_secret(env: Harness) -> None:
    await env.set_secret("source", value=DECLARED)
    await env.create(clientSecretRef={"name": "source", "key": "value"})
    await env.settle()
    await env.annotate(regenerate_client_secret="true")
    await env.settle()
    assert await env.verified_secret() == DECLARED
    assert "RequestIgnored" in [event.reason for event in env.events]
    stored = await env.stored()
    assert stored is not None
    assert REGENERATE not in (stored["metadata"].get("annotations") or {})


@pytest.mark.case("PIDD10")
async def test_removing_the_reference_keeps_the_value(env: Harness) -> None:
    await env.set_secret("source", value=DECLARED)
    await env.create(clientSecretRef={"name": "source", "key": "value"})
    await env.settle()
    await env.edit(clientSecretRef=None)
    await env.settle()
    assert await env.verified_secret() == DECLARED
    assert "clientSecretSourceVersion" not in await env.status()


@pytest.mark.case("PIDS18", "PIDX18")
async def test_only_the_first_secret_is_managed_with_storing_disabled(env: Harness) -> None:
    await env.create(secret={"storeClientSecret": False})
    await env.settle()
    first = await env.verified_secret()
    assert "initialSecretPending" not in await env.status()
    env.fake.place_legacy_secret(env.server_client().id, "pasted-by-a-person-012345")
    await env.settle()
    assert await env.login(env.server_client().id, "pasted-by-a-person-012345") == 200
    env.server_client().secrets.clear()
    await env.settle()
    assert env.server_client().secrets == []
    assert (await env.credentials())["client_secret"] == first
    await env.edit(secret={"storeClientSecret": True})
    await env.settle()
    assert await env.verified_secret() != first


@pytest.mark.case("PIDX18")
async def test_adopted_client_keeps_its_secret_with_storing_disabled(env: Harness) -> None:
    await env.create(deletionPolicy="Retain")
    await env.settle()
    mine = await env.verified_secret()
    await env.client.delete(KIND.resource, KEY)
    await env.settle()
    async with asyncio.timeout(30):
        while await env.credentials():  # noqa: ASYNC110 - wait for garbage collection
            await asyncio.sleep(0.005)
    await env.create(secret={"storeClientSecret": False})
    await env.settle()
    assert "client_secret" not in await env.credentials()
    assert await env.login(env.server_client().id, mine) == 200


@pytest.mark.case("PIDX17")
async def test_switching_to_public_and_back_leaves_one_secret(env: Harness) -> None:
    await create_ready_client(env)
    await env.edit(isPublic=True)
    await env.settle()
    assert "client_secret" not in await env.credentials()
    await env.edit(isPublic=False)
    await env.settle()
    await env.verified_secret()
    assert len(env.server_client().secrets) == 1


@pytest.mark.case("PIDX19")
async def test_renaming_secret_and_key_moves_the_value(env: Harness) -> None:
    old = await create_ready_client(env)
    await env.edit(secret={"name": "wiki-login", "keys": {"clientSecret": "password"}})
    await env.settle()
    found = await env.credentials("wiki-login")
    assert found["password"] == old
    assert await env.credentials() == {}
    assert env.server_writes() == []


@pytest.mark.case("PIDS20")
async def test_disabled_credentials_secret_is_deleted(env: Harness) -> None:
    await create_ready_client(env)
    await env.edit(secret={"enabled": False})
    await env.settle()
    assert await env.credentials() == {}
    assert (await env.ready_status())[0] == "True/Reconciled"


@pytest.mark.case("PIDR4", "PIDR5")
async def test_invalid_schedule_does_not_block_repair(env: Harness) -> None:
    old = await create_ready_client(
        env, clientSecretRotation={"enabled": True, "window": {"opens": "0 3 * *", "closesAfter": "2h"}}
    )
    env.server_client().secrets.clear()
    await env.settle()
    assert await env.verified_secret() != old
    ready, message = await env.ready_status()
    assert ready == "False/SecretReconcileError"
    assert "clientSecretRotation" in message


@pytest.mark.case("PIDR9", "PIDR12")
async def test_the_spacing_of_the_instance_defers_the_next_scheduled_rotation(env: Harness) -> None:
    await env.client.patch(INSTANCE.resource, INSTANCE_KEY, {"spec": {"OIDCClientRotation": {"minSpacing": "4h"}}})
    await create_ready_client(env, clientSecretRotation=ROTATION)
    await aged(env)
    await env.settle()
    instance = await env.client.get(INSTANCE.resource, INSTANCE_KEY)
    assert instance["status"]["lastRotatedClientSecret"] == (await env.annotations())[SCHEDULED_AT]
    second = await env.verified_secret()
    await aged(env)
    await env.settle()
    assert await env.verified_secret() == second
    assert (await env.ready_status())[0] == "True/Reconciled"


@pytest.mark.case("PIDS6", "PIDS7")
@pytest.mark.pocketid(*COMPARED)
async def test_secret_with_a_colliding_prefix_is_regenerated(env: Harness) -> None:
    old = await create_ready_client(env, clientSecretOverlap="24h")
    env.fake.forced_prefixes.extend([env.fake.prefix_of(old), env.fake.prefix_of(old)])
    await env.annotate(regenerate_client_secret="true")
    await env.settle()
    new = await env.verified_secret()
    assert env.fake.prefix_of(new) != env.fake.prefix_of(old)
    assert len(env.server_client().secrets) == 2


@pytest.mark.case("PIDS13")
async def test_oldest_secret_is_evicted_at_the_limit(env: Harness) -> None:
    await create_ready_client(env, clientSecretOverlap="24h")
    while len(env.server_client().secrets) < 20:
        env.fake.place_legacy_secret(env.server_client().id, f"old-secret-{len(env.server_client().secrets):016}")
    mine, *others = env.server_client().secrets
    older = (replace(item, prefix=f"x{n:03}", created=mine.created - 10**12) for n, item in enumerate(others))
    env.server_client().secrets[:] = [*older, mine]
    await env.annotate(regenerate_client_secret="true")
    await env.settle()
    await env.verified_secret()
    assert len(env.server_client().secrets) == 20


@pytest.mark.case("PIDX20")
async def test_secret_that_cannot_be_stored_is_revoked(env: Harness, monkeypatch: pytest.MonkeyPatch) -> None:
    async def forbidden(*_: Any) -> Any:
        raise Forbidden(403, "Forbidden", "namespace apps is being terminated")

    monkeypatch.setattr(ReconcileContext, "create", forbidden)
    await env.create()
    for _ in range(3):
        await env.reconcile_once()
    assert env.server_client().secrets == []
    assert (await env.ready_status())[0] == "False/SecretReconcileError"


@pytest.mark.case("PIDX10")
@pytest.mark.parametrize("ahead", [300.0, -300.0])
async def test_clock_skew_does_not_shorten_the_overlap(env: Harness, ahead: float) -> None:
    env.fake.clock.offset = ahead
    old = await create_ready_client(env, clientSecretOverlap="4m")
    await env.annotate(regenerate_client_secret="true")
    await env.settle()
    assert await env.login(env.server_client().id, old) == 200
    await env.verified_secret()


async def test_secret_created_with_the_client_is_stored(env: Harness) -> None:
    env.fake.at_least("2.17.0")
    await env.reconcile_instance()
    env.fake.journal.clear()
    await env.create()
    await env.settle()
    await env.verified_secret()
    assert env.server_writes() == ["POST clients"]
    assert len(env.server_client().secrets) == 1
