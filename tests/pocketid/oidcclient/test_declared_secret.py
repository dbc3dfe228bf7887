"""Secrets from `clientSecretRef`: the declared value works and replaced ones are retired, even with equal prefixes."""

from typing import Any

import pytest
from tests.crashpoints import reconcile_until_stable

from moorage.core.meta import Key
from moorage.kube.errors import Forbidden
from moorage.kube.resources import SECRETS
from moorage.pocketid.oidcclient.controller import CONTROLLER
from moorage.pocketid.types.oidcclient import KIND
from moorage.runtime.context import ReconcileContext

from .harness import KEY, NAMESPACE, SECRET, Harness, sync_cache

REF = {"name": "source", "key": "value"}
OLD, NEW, NEXT = (f"prod-secret-value-000{number}" for number in (4, 5, 6))
"""Values chosen by users often share a prefix, as these do."""
MODES: dict[str, dict[str, Any]] = {
    "stored": {},
    "not-stored": {"secret": {"storeClientSecret": False}},
    "off": {"secret": {"enabled": False}},
}
each_mode = pytest.mark.parametrize("spec", MODES.values(), ids=MODES.keys())


async def declare(env: Harness, value: str) -> None:
    """Set the declared value, and reconcile."""
    await env.set_secret("source", value=value)
    await env.settle()


async def create_and_replace(
    env: Harness, by: str = NEW, *, overlap: str | None = "1h", old: str = OLD, **spec: Any
) -> None:
    """Create a client that declares `old`, then declare `by`, reconciling after each step."""
    await env.set_secret("source", value=old)
    await env.create(clientSecretRef=REF, **({"clientSecretOverlap": overlap} if overlap else {}), **spec)
    await env.settle()
    await declare(env, by)


async def touch(env: Harness, note: str) -> None:
    """Give the source Secret a new revision with the same value, as Secret replicators do."""
    await env.client.patch(SECRETS, Key(NAMESPACE, "source"), {"metadata": {"annotations": {"touched": note}}})
    await env.settle()


async def authenticate(env: Harness, *values: str) -> list[bool]:
    """Return whether each value authenticates."""
    return [await env.login(env.server_client().id, value) == 200 for value in values]


@each_mode
async def test_replaced_value_is_retired_immediately_without_an_overlap(env: Harness, spec: dict[str, Any]) -> None:
    await create_and_replace(env, overlap=None, **spec)
    assert await authenticate(env, OLD, NEW) == [False, True]
    assert [item.get("current") for item in (await env.status())["secrets"]] == [True]
    env.fake.journal.clear()
    await env.settle()
    assert env.server_writes() == []


@each_mode
async def test_replaced_value_is_retired_after_the_overlap(env: Harness, spec: dict[str, Any]) -> None:
    await create_and_replace(env, **spec)
    assert await authenticate(env, OLD, NEW) == [True, True]
    assert [item.get("current", False) for item in (await env.status())["secrets"]] == [False, True]
    env.advance(hours=2)
    await env.settle()
    assert await authenticate(env, OLD, NEW) == [False, True]


@each_mode
async def test_new_revisions_do_not_extend_the_overlap(env: Harness, spec: dict[str, Any]) -> None:
    await create_and_replace(env, **spec)
    for note in "abc":
        env.advance(minutes=25)
        await touch(env, note)
    assert await authenticate(env, OLD, NEW) == [False, True]
    env.advance(hours=2)
    await env.settle()
    assert await authenticate(env, NEW) == [True]
    assert len(env.server_client().secrets) == 1


@pytest.mark.slow
@each_mode
@pytest.mark.parametrize("old", ["olds" + OLD, OLD], ids=["other", "alike"])
@pytest.mark.case("PIDS13", "PIDD2")
async def test_new_revisions_do_not_shorten_the_overlap(env: Harness, spec: dict[str, Any], old: str) -> None:
    """Each revision is handled by a newly started operator, which knows only the stored state."""
    await create_and_replace(env, overlap="24h", old=old, **spec)
    for number in range(23):
        env.advance(hours=1)
        await touch(env, str(number))
        assert await authenticate(env, old, NEW) == [True, True]
        assert len(env.server_client().secrets) <= (20 if spec else 3)
    env.advance(hours=2)
    await env.settle()
    assert await authenticate(env, old, NEW) == [False, True]
    env.advance(hours=24)
    await env.settle()
    assert len(env.server_client().secrets) == 1


@each_mode
async def test_repeated_pushes_by_one_process_do_not_accumulate(env: Harness, spec: dict[str, Any]) -> None:
    """The first push is kept, because the overlap of the replaced value starts with it."""
    await env.set_secret("source", value=OLD)
    await env.create(clientSecretRef=REF, clientSecretOverlap="24h", **spec)
    async with env.context() as ctx:
        await reconcile_until_stable(CONTROLLER, ctx, KEY)
        for number in range(4):
            await env.set_secret("source", value=NEW)
            note = {"metadata": {"annotations": {"touched": str(number)}}}
            await env.client.patch(SECRETS, Key(NAMESPACE, "source"), note)
            await sync_cache(env, ctx)
            await reconcile_until_stable(CONTROLLER, ctx, KEY)
            assert len(env.server_client().secrets) == min(number + 2, 3)
        first = env.server_client().secrets[1].id
    assert (await env.status())["clientSecret"]["first"] == first
    assert await authenticate(env, OLD, NEW) == [True, True]
    env.advance(hours=25)
    await env.settle()
    assert await authenticate(env, OLD, NEW) == [False, True]
    assert len(env.server_client().secrets) == 1


async def test_crash_between_secret_and_status_keeps_the_overlap(env: Harness) -> None:
    await env.set_secret("source", value=OLD)
    await env.create(clientSecretRef=REF, clientSecretOverlap="24h")
    await env.settle()
    before = await env.status()
    await declare(env, NEW)
    marks = {name: before[name] for name in ("clientSecret", "clientSecretSourceVersion")}
    await env.client.patch(KIND.resource, KEY, {"status": marks}, subresource="status")
    await env.settle()
    assert await authenticate(env, OLD, NEW) == [True, True]


@pytest.mark.case("PIDX1")
async def test_truncated_stored_value_is_replaced_despite_a_matching_prefix(env: Harness) -> None:
    old, new = (f"prod-secret-value-which-is-quite-long-{number}" for number in ("0001", "0002"))
    await create_and_replace(env, new, old=old)
    await env.edit(clientSecretRef=None)
    await env.settle()
    await env.set_secret(SECRET, client_secret=new[:20])
    await env.settle()
    assert await env.verified_secret() not in (old, new, new[:20])
    env.advance(hours=2)
    await env.settle()
    await env.verified_secret()
    assert await authenticate(env, old, new) == [False, False]


@each_mode
async def test_invalid_value_does_not_extend_the_overlap(env: Harness, spec: dict[str, Any]) -> None:
    await create_and_replace(env, "other-" + NEW, **spec)
    await declare(env, "short")
    assert await authenticate(env, OLD, "other-" + NEW) == [True, True]
    env.advance(hours=2)
    await env.settle()
    assert (await env.ready_status())[0] == "False/ClientSecretSyncError"
    assert await authenticate(env, OLD, "other-" + NEW) == [False, True]
    await declare(env, NEXT)
    assert await authenticate(env, OLD, NEXT) == [False, True]


@each_mode
async def test_removing_the_reference_still_retires_the_replaced_value(env: Harness, spec: dict[str, Any]) -> None:
    await create_and_replace(env, **spec)
    await env.edit(clientSecretRef=None)
    await env.settle()
    assert await authenticate(env, OLD, NEW) == [True, True]
    env.advance(hours=2)
    await env.settle()
    assert await authenticate(env, OLD, NEW) == [False, True]
    if not spec:
        await env.annotate(regenerate_client_secret="true")
        await env.settle()
        env.advance(hours=2)
        await env.settle()
        assert await authenticate(env, NEW) == [False]


async def test_switching_to_external_management_still_retires_the_replaced_value(env: Harness) -> None:
    await create_and_replace(env)
    await env.edit(clientSecretRef=None, secret={"storeClientSecret": False})
    await env.settle()
    env.advance(hours=2)
    await env.settle()
    assert await env.verified_secret() == NEW
    assert await authenticate(env, OLD, NEW) == [False, True]


@each_mode
async def test_lost_value_is_pushed_again_despite_a_matching_prefix(env: Harness, spec: dict[str, Any]) -> None:
    await env.set_secret("source", value=OLD)
    await env.create(clientSecretRef=REF, **spec)
    await env.settle()
    env.server_client().secrets.clear()
    env.fake.place_legacy_secret(env.server_client().id, NEXT)
    env.server_client().secrets[-1].prefix = OLD[:4]
    await env.settle()
    assert await authenticate(env, OLD, NEXT) == [True, False]


async def test_unwritable_secret_keeps_the_old_value_and_pushes_once(
    env: Harness, monkeypatch: pytest.MonkeyPatch
) -> None:
    await env.create()
    await env.settle()
    before = await env.verified_secret()
    replace = ReconcileContext.replace

    async def forbidden(*_: Any) -> Any:
        raise Forbidden(403, "Forbidden", "exceeded quota")

    monkeypatch.setattr(ReconcileContext, "replace", forbidden)
    await env.set_secret("source", value=NEW)
    await env.edit(clientSecretRef=REF)
    env.fake.journal.clear()
    for _ in range(3):
        await env.reconcile_once()
    assert [line.partition(" ")[0] for line in env.server_writes()] == ["POST"]
    assert await env.verified_secret() == before
    assert "clientSecretSourceVersion" not in await env.status()
    monkeypatch.setattr(ReconcileContext, "replace", replace)
    await env.settle()
    assert await env.verified_secret() == NEW
    assert await authenticate(env, before) == [False]
    assert (await env.status())["clientSecretSourceVersion"].startswith("source/value@")


async def test_overlap_still_ends_after_storing_is_disabled(env: Harness) -> None:
    first, second = await env.create_and_regenerate()
    await env.edit(secret={"storeClientSecret": False})
    env.fake.place_legacy_secret(env.server_client().id, NEXT)
    env.advance(hours=2)
    await env.settle()
    assert await authenticate(env, first, second, NEXT) == [False, True, True]


@pytest.mark.parametrize("marked", ["Secret", "status"])
async def test_truncated_value_is_detected_by_the_annotation_or_the_status(env: Harness, marked: str) -> None:
    await env.create()
    await env.settle()
    before = await env.verified_secret()
    await env.set_secret(SECRET, client_secret=before[:20])
    if marked == "status":
        gone = {"metadata": {"annotations": {"pocketid.internal/client-secret-mark": None}}}
        await env.client.patch(SECRETS, Key(NAMESPACE, SECRET), gone)
    else:
        await env.client.patch(KIND.resource, KEY, {"status": {"clientSecret": None}}, subresource="status")
    await env.settle()
    assert await env.verified_secret() not in (before, before[:20])


async def test_removed_mark_annotation_is_restored_without_a_rotation(env: Harness) -> None:
    await env.create()
    await env.settle()
    before, marks = await env.verified_secret(), await env.annotations()
    env.fake.journal.clear()
    gone = {"metadata": {"annotations": {"pocketid.internal/client-secret-mark": None}}}
    await env.client.patch(SECRETS, Key(NAMESPACE, SECRET), gone)
    await env.settle()
    assert env.server_writes() == []
    assert await env.verified_secret() == before
    assert await env.annotations() == marks


async def test_status_reveals_no_part_of_a_secret(env: Harness) -> None:
    """A declared value gets no digest either, because it may be short enough to guess."""
    await env.create()
    await env.settle()
    drawn = await env.status()
    assert drawn["clientSecret"]["id"] == env.server_client().secrets[0].id
    assert env.fake.prefix_of(await env.verified_secret())[-4:] not in str(drawn)
    await env.set_secret("source", value=OLD)
    await env.edit(clientSecretRef=REF)
    await env.settle()
    assert sorted((await env.status())["clientSecret"]) == ["id", "source"]
    await env.edit(clientSecretRef=None)
    await env.settle()
    assert sorted((await env.status())["clientSecret"]) == ["id", "source"]
    assert OLD[:4] not in str(await env.status())
