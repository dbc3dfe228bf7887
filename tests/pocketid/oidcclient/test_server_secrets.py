"""The controller against unusual server-side secrets ("rows"): migrated, expired, colliding, or twenty of them.

test_secrets.py tests the same rules alone.
"""

from dataclasses import replace
from typing import Any

import pytest
from tests.fakes.pocketid import COMPARED
from tests.fakes.pocketid.model import Secret, digest

from moorage.core.meta import Key
from moorage.kube.resources import SECRETS
from moorage.pocketid.types.oidcclient import KIND, REGENERATE

from .harness import DECLARED, KEY, NAMESPACE, SECRET, Harness, create_ready_client, rejected

PAST = "2020-01-01T00:00:00Z"


def row(env: Harness, prefix: str, value: str = "", **more: Any) -> str:
    """Add a secret to the client in Pocket-ID, and return its ID."""
    created = Secret(digest(value or f"unknown-{prefix}-{len(rows(env))}"), prefix, env.fake.clock.now(), **more)
    rows(env).append(created)
    return created.id


def rows(env: Harness) -> list[Secret]:
    found: list[Secret] = env.server_client().secrets
    return found


def deletions(env: Harness) -> list[str]:
    """Ids of secrets in the order in which they were deleted."""
    return [line.rpartition("/")[2] for line in env.server_writes() if line.startswith("DELETE")]


async def regenerate(env: Harness) -> None:
    await env.annotate(regenerate_client_secret="true")


@pytest.mark.case("PIDS1")
async def test_prefix_match_is_kept_and_a_prefixless_row_is_retired(env: Harness) -> None:
    mine = await create_ready_client(env)
    env.fake.place_legacy_secret(env.server_client().id, "carried-over-by-an-upgrade")
    await env.settle()
    assert await env.verified_secret() == mine
    assert await rejected(env, "carried-over-by-an-upgrade")
    assert len(rows(env)) == 1


@pytest.mark.case("PIDS2", "PIDS17")
@pytest.mark.pocketid(*COMPARED)
async def test_ambiguous_rows_are_kept_until_the_next_rotation(env: Harness) -> None:
    mine = await create_ready_client(env)
    row(env, env.fake.prefix_of(mine))
    await env.settle()
    assert env.server_writes() == []
    assert await env.verified_secret() == mine
    assert (await env.ready_status())[0] == "True/Reconciled"
    await regenerate(env)
    await env.settle()
    assert await env.verified_secret() != mine
    assert len(rows(env)) == 1


@pytest.mark.case("PIDS3")
async def test_single_prefixless_row_is_assumed_to_be_the_stored_secret(env: Harness) -> None:
    """A server upgrade migrates secrets without their prefix."""
    mine = await create_ready_client(env)
    rows(env)[:] = []
    env.fake.place_legacy_secret(env.server_client().id, mine)
    await env.settle()
    assert env.server_writes() == []
    assert await env.verified_secret() == mine


@pytest.mark.case("PIDS4")
async def test_expired_secret_is_replaced(env: Harness) -> None:
    mine = await create_ready_client(env)
    rows(env)[:] = [replace(item, expires=PAST) for item in rows(env)]
    await env.settle()
    assert await env.verified_secret() != mine
    assert len(rows(env)) == 1


@pytest.mark.case("PIDS4")
async def test_expired_row_with_the_same_prefix_is_not_ambiguous(env: Harness) -> None:
    mine = await create_ready_client(env)
    stale = row(env, env.fake.prefix_of(mine), expires=PAST)
    await env.settle()
    assert deletions(env) == [stale]
    assert await env.verified_secret() == mine


@pytest.mark.case("PIDS5", "PIDX11")
@pytest.mark.parametrize("garbage", ["abcd", "a", "\u00fc\u00fc\u00fc\u00fc\u00fc"])
async def test_invalid_stored_value_is_replaced(env: Harness, garbage: str) -> None:
    await create_ready_client(env)
    await env.set_secret(SECRET, client_secret=garbage)
    await env.settle()
    assert await env.verified_secret() != garbage
    assert len(rows(env)) == 1


@pytest.mark.case("PIDX11")
async def test_undecodable_stored_value_is_replaced(env: Harness) -> None:
    await create_ready_client(env)
    await env.client.patch(SECRETS, Key(NAMESPACE, SECRET), {"data": {"client_secret": "/wD/AP8A/wD/AP8A"}})
    await env.settle()
    await env.verified_secret()


@pytest.mark.case("PIDX11")
async def test_removed_key_is_restored_with_a_new_secret(env: Harness) -> None:
    old = await create_ready_client(env)
    await env.client.patch(SECRETS, Key(NAMESPACE, SECRET), {"data": {"client_secret": None, "client_id": None}})
    await env.settle()
    assert await env.verified_secret() != old
    assert await rejected(env, old)


@pytest.mark.case("PIDX11")
async def test_deleted_credentials_secret_is_recreated(env: Harness) -> None:
    old = await create_ready_client(env)
    await env.client.delete(SECRETS, Key(NAMESPACE, SECRET))
    await env.settle()
    assert await env.verified_secret() != old
    assert await rejected(env, old)


@pytest.mark.case("PIDS7")
async def test_three_collisions_are_reported_and_leave_no_extra_row(env: Harness) -> None:
    old = await create_ready_client(env)
    env.fake.forced_prefixes.extend([env.fake.prefix_of(old)] * 3)
    await regenerate(env)
    await env.reconcile_once()
    assert (await env.ready_status())[0] == "False/SecretReconcileError"
    assert len(rows(env)) == 1
    assert await env.verified_secret() == old
    await env.settle()
    assert await env.verified_secret() != old


@pytest.mark.case("PIDS8")
async def test_expired_row_is_not_a_collision(env: Harness) -> None:
    old = await create_ready_client(env)
    taken = env.fake.prefix_of(old)[:-4] + "Zz9z"
    row(env, taken, expires=PAST)
    env.fake.forced_prefixes.append(taken)
    await regenerate(env)
    await env.settle()
    new = await env.verified_secret()
    assert env.fake.prefix_of(new) == taken
    assert new != old
    assert len([line for line in env.server_writes() if line.startswith("POST")]) == 1


@pytest.mark.case("PIDS9", "PIDS11")
async def test_rows_are_retired_oldest_first(env: Harness) -> None:
    await create_ready_client(env)
    ids = [row(env, prefix) for prefix in ("aaa1", "aaa2", "aaa3")]
    for age, id in zip((10.0, 1000.0, 100.0), ids, strict=True):
        env.fake.age_secret(env.server_client().id, id, age)
    await env.settle()
    assert deletions(env) == [ids[1], ids[2], ids[0]]


@pytest.mark.case("PIDS12")
async def test_failed_delete_is_reported_and_retried(env: Harness) -> None:
    mine = await create_ready_client(env)
    for prefix in ("aaa1", "aaa2", "aaa3"):
        row(env, prefix)
    env.fake.faults.add("status", method="DELETE", path="*/secrets/*", skip=1)
    await env.reconcile_once()
    assert (await env.ready_status())[0] == "False/SecretReconcileError"
    assert len(rows(env)) == 3
    assert await env.verified_secret() == mine
    await env.settle()
    assert len(rows(env)) == 1
    assert (await env.ready_status())[0] == "True/Reconciled"


@pytest.mark.case("PIDS14")
async def test_twenty_ambiguous_rows_block_rotation(env: Harness) -> None:
    mine = await create_ready_client(env)
    while len(rows(env)) < 20:
        row(env, env.fake.prefix_of(mine))
    await regenerate(env)
    await env.settle()
    ready, message = await env.ready_status()
    assert ready == "False/SecretReconcileError"
    assert "delete" in message
    assert len(rows(env)) == 20
    assert await env.verified_secret() == mine
    del rows(env)[1:3]
    await env.settle()
    assert await env.verified_secret() != mine


@pytest.mark.case("PIDS13")
async def test_only_the_oldest_row_is_evicted_at_the_limit(env: Harness) -> None:
    await create_ready_client(env, clientSecretOverlap="24h")
    living = [row(env, f"b{number:03}") for number in range(17)]
    dead = [row(env, f"c{number:03}", expires=PAST) for number in range(2)]
    for age, ids in ((3600, living), (7200, dead)):
        for id in ids:
            env.fake.age_secret(env.server_client().id, id, age)
    await regenerate(env)
    await env.settle()
    assert deletions(env) == dead[:1]
    assert {item.id for item in rows(env)} >= set(living)


@pytest.mark.case("PIDS15")
async def test_declared_value_may_evict_an_ambiguous_row(env: Harness) -> None:
    """The declared value can always be pushed again."""
    await env.set_secret("source", value=DECLARED)
    await create_ready_client(env)
    rows(env)[:] = []
    while len(rows(env)) < 20:
        row(env, DECLARED[:4])
    oldest = rows(env)[0].id
    await env.edit(clientSecretRef={"name": "source", "key": "value"})
    await env.settle()
    assert await env.verified_secret() == DECLARED
    assert deletions(env)[0] == oldest


@pytest.mark.case("PIDS20", "PIDX12")
async def test_disabling_the_secret_keeps_a_foreign_one_with_our_label(env: Harness) -> None:
    await env.set_secret(SECRET, password="mine")
    await env.client.patch(
        SECRETS, Key(NAMESPACE, SECRET), {"metadata": {"labels": {"managed-by": "pocket-id-operator"}}}
    )
    await env.create(secret={"enabled": False})
    await env.settle()
    assert await env.credentials() == {"password": "mine"}
    assert (await env.ready_status())[0] == "True/Reconciled"


@pytest.mark.case("PIDS21")
async def test_removed_managed_by_label_is_restored(env: Harness) -> None:
    await create_ready_client(env)
    await env.client.patch(SECRETS, Key(NAMESPACE, SECRET), {"metadata": {"labels": {"managed-by": None}}})
    await env.settle()
    found = await env.client.get(SECRETS, Key(NAMESPACE, SECRET))
    assert found["metadata"]["labels"] == {"managed-by": "pocket-id-operator"}


@pytest.mark.case("PIDS22")
async def test_labels_and_annotations_follow_the_spec(env: Harness) -> None:
    rotated = "pocketid.internal/last-rotated-at"
    desired = {"additionalLabels": {"team": "a"}, "additionalAnnotations": {"reflect": "yes", rotated: "never"}}
    await create_ready_client(env, secret=desired)
    before = await env.annotations()
    assert before["reflect"] == "yes"
    assert before[rotated] != "never"
    await env.client.patch(SECRETS, Key(NAMESPACE, SECRET), {"metadata": {"annotations": {"foreign": "x"}}})
    await env.edit(secret={"additionalLabels": {"team": None, "tier": "1"}, "additionalAnnotations": None})
    await env.settle()
    found = (await env.client.get(SECRETS, Key(NAMESPACE, SECRET)))["metadata"]
    assert found["labels"] == {"tier": "1", "managed-by": "pocket-id-operator"}
    assert not {"reflect", "foreign"} & found["annotations"].keys()
    assert found["annotations"][rotated] == before[rotated]


@pytest.mark.case("PIDD2", "PIDD3")
async def test_declared_value_is_pushed_for_each_new_revision(env: Harness) -> None:
    await env.set_secret("source", value=DECLARED)
    await env.create(clientSecretRef={"name": "source", "key": "value"})
    await env.settle()
    await env.client.patch(SECRETS, Key(NAMESPACE, "source"), {"metadata": {"annotations": {"touched": "yes"}}})
    await env.settle()
    assert len([line for line in env.server_writes() if line.startswith("POST")]) == 3
    assert len(rows(env)) == 1
    assert await env.verified_secret() == DECLARED
    await env.set_secret("source", value="another-declared-value-0123")
    await env.settle()
    assert len(rows(env)) == 1
    assert await rejected(env, DECLARED)


@pytest.mark.case("PIDD5")
async def test_a_declared_secret_in_the_credentials_secret_itself_is_refused(env: Harness) -> None:
    mine = await create_ready_client(env)
    await env.edit(clientSecretRef={"name": SECRET, "key": "client_secret"})
    await env.settle()
    ready, message = await env.ready_status()
    assert ready == "False/ClientSecretSyncError"
    assert "another Secret" in message
    assert env.server_writes() == []
    assert await env.verified_secret() == mine


@pytest.mark.case("PIDD4")
async def test_missing_declared_secret_is_an_error_even_if_optional(env: Harness) -> None:
    mine = await create_ready_client(env)
    await env.edit(clientSecretRef={"name": "absent", "key": "value", "optional": True})
    await env.settle()
    ready, message = await env.ready_status()
    assert ready == "False/ClientSecretSyncError"
    assert "absent/value" in message
    assert await env.verified_secret() == mine


@pytest.mark.case("PIDD6")
async def test_revision_is_recorded_only_after_the_secret_is_written(env: Harness) -> None:
    await env.set_secret("source", value=DECLARED)
    await env.set_secret("taken", password="mine")
    await env.create(clientSecretRef={"name": "source", "key": "value"}, secret={"name": "taken"})
    await env.settle()
    assert (await env.ready_status())[0] == "False/ForeignSecret"
    assert "clientSecretSourceVersion" not in await env.status()
    await env.edit(secret={"name": "free"})
    await env.settle()
    assert (await env.credentials("free"))["client_secret"] == DECLARED
    assert (await env.status())["clientSecretSourceVersion"].startswith("source/value@")


@pytest.mark.case("PIDX17")
@pytest.mark.parametrize("overlap", [None, "24h"])
async def test_client_switched_back_from_public_gets_a_new_secret(env: Harness, overlap: str | None) -> None:
    old = await create_ready_client(env)
    await env.edit(isPublic=True)
    await env.settle()
    assert await env.login(env.server_client().id, old) != 200
    await env.edit(isPublic=False, clientSecretOverlap=overlap)
    await env.settle()
    assert await env.verified_secret() != old
    assert await rejected(env, old) is (overlap is None)


@pytest.mark.case("PIDX18")
async def test_toggling_storing_keeps_the_secret(env: Harness) -> None:
    mine = await create_ready_client(env)
    for stores in (False, True):
        await env.edit(secret={"storeClientSecret": stores})
        await env.settle()
        assert await env.verified_secret() == mine
    assert env.server_writes() == []


@pytest.mark.case("PIDX18", "PIDD9")
async def test_regenerate_annotation_is_ignored_with_storing_disabled(env: Harness) -> None:
    mine = await create_ready_client(env)
    await env.edit(secret={"storeClientSecret": False})
    await regenerate(env)
    await env.settle()
    assert await env.verified_secret() == mine
    stored = await env.client.get(KIND.resource, KEY)
    assert REGENERATE not in (stored["metadata"].get("annotations") or {})
    assert "storeClientSecret" in next(event.message for event in env.events if event.reason == "RequestIgnored")


@pytest.mark.case("PIDX19")
async def test_repeated_renames_move_the_value(env: Harness) -> None:
    mine = await create_ready_client(env)
    for name, key in (("one", "password"), ("two", "token"), (SECRET, "client_secret")):
        await env.edit(secret={"name": name, "keys": {"clientSecret": key}})
        await env.settle()
        assert (await env.credentials(name))[key] == mine
    assert env.server_writes() == []
    for name in ("one", "two"):
        assert await env.credentials(name) == {}


@pytest.mark.case("PIDX19")
async def test_swapped_keys_keep_their_values(env: Harness) -> None:
    mine = await create_ready_client(env)
    await env.edit(secret={"keys": {"clientSecret": "client_id", "clientID": "client_secret"}})
    await env.settle()
    found = await env.credentials()
    assert (found["client_id"], found["client_secret"]) == (mine, env.server_client().id)
    assert env.server_writes() == []


@pytest.mark.case("PIDX12")
async def test_rename_onto_a_foreign_secret_changes_neither(env: Harness) -> None:
    mine = await create_ready_client(env)
    await env.set_secret("taken", password="theirs")
    await env.edit(secret={"name": "taken"})
    await env.settle()
    assert (await env.ready_status())[0] == "False/ForeignSecret"
    assert await env.credentials("taken") == {"password": "theirs"}
    assert (await env.credentials())["client_secret"] == mine
    await env.edit(secret={"name": SECRET})
    await env.settle()
    assert await env.verified_secret() == mine
    assert env.server_writes() == []
