"""The lifecycle of an LDAP backend on the embedded API server, with a stub Keystone."""

import asyncio
import contextlib
import copy
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any
from unittest.mock import ANY

import pytest
from tests.crashpoints import Fence, every_crash_point, reconcile_until_stable
from tests.keystone.backend.harness import BACKENDS, KEY, KEYSTONE_KEY, NAMESPACE, Harness, conditions, harness
from tests.keystone.backend.ldap_steps import attached, deleted
from tests.keystone.backend.waiting import settle, sync_cache

from moorage.core.meta import JsonObject, Key, Ref, owner_reference
from moorage.core.outcome import Done, Failed, Waiting
from moorage.keystone.backend.controller import CONTROLLER
from moorage.keystone.backend.reconcile.state import domain_id_of
from moorage.keystone.types.backend import FINALIZER
from moorage.keystone.types.service import KIND as KEYSTONE
from moorage.kube.resources import DEPLOYMENTS, SECRETS
from moorage.runtime.reconciler import Reconciler
from moorage.runtime.spec import Event


@pytest.fixture
async def env(tmp_path: Path) -> AsyncIterator[Harness]:
    async with harness(tmp_path) as opened:
        yield opened


async def test_a_backend_becomes_ready_step_by_step(env: Harness) -> None:
    """The conditions turn True in order: domain, projection, rollout."""
    created = await env.backend(description="Corporate directory")
    assert await settle(env) == Waiting("WaitingForProjection", "keystone.corp.conf is not mounted yet", after=15.0)
    stored = await env.stored()
    assert stored is not None
    assert stored["metadata"]["finalizers"] == [FINALIZER]
    assert stored["status"]["domainID"] == domain_id_of(created["metadata"]["uid"])
    domain = env.stub.domains[stored["status"]["domainID"]]
    assert domain == {
        "tags": [ANY],
        "id": domain["id"],
        "name": "corp",
        "enabled": True,
        "description": "Corporate directory",
    }
    await env.project(KEY.name)
    await env.rolled_out(done=False)
    await settle(env)
    assert conditions(await env.stored())["ConfigProjected"] == "False/WaitingForRollout"
    await env.rolled_out()
    await settle(env)
    assert conditions(await env.stored()) == {
        "DomainReady": "True/DomainProvisioned",
        "ConfigProjected": "True/ConfigProjected",
        "Ready": "True/AllReady",
        "DirectoryReachable": "False/AddressUnreachable",
    }


@pytest.mark.case("P1", "B09")
async def test_steady_reconcile_makes_one_read_and_no_write(env: Harness) -> None:
    await attached(env)
    async with env.context() as ctx:
        reconciler = Reconciler(CONTROLLER, ctx)
        await reconciler(KEY)
        env.stub.requests.clear()
        env.client.calls.clear()
        assert isinstance(await reconciler(KEY), Done)
        assert env.stub.count() == {"GET": 1}
        assert env.stub.writes() == []
        assert sum(n for (method, _), n in env.client.calls.items() if method != "WATCH") == 0


async def test_attach_needs_one_login_and_three_writes(env: Harness) -> None:
    await env.backend()
    async with env.context() as ctx:
        env.client.calls.clear()
        await Reconciler(CONTROLLER, ctx)(KEY)
        assert env.stub.count() == {"login": 1, "POST": 1}
        writes = {call: n for call, n in env.client.calls.items() if call[0] not in ("GET", "WATCH")}
        assert writes == {("PATCH", BACKENDS.plural): 1, ("PATCH", f"{BACKENDS.plural}/status"): 1}


@pytest.mark.case("B09", "C4")
async def test_changed_bind_password_is_pending_until_rolled_out(env: Harness) -> None:
    await attached(env)
    await env.secret("corp-ldap-bind", username="cn=svc,dc=corp", password="rotated")
    await settle(env)
    assert conditions(await env.stored())["ConfigProjected"] == "False/WaitingForProjection"
    await env.project(KEY.name)
    await env.rolled_out(done=False)
    await settle(env)
    assert conditions(await env.stored())["ConfigProjected"] == "False/WaitingForRollout"
    await env.rolled_out()
    await settle(env)
    assert conditions(await env.stored())["Ready"] == "True/AllReady"


async def test_domain_drift_is_repaired_with_one_patch(env: Harness) -> None:
    stored = await attached(env, description="ours")
    domain = env.stub.domains[stored["status"]["domainID"]]
    domain.update(name="renamed", enabled=False, description="theirs")
    env.stub.requests.clear()
    events: list[Event] = []
    await settle(env, events)
    assert [body for _, _, body in env.stub.writes()] == [
        {"domain": {"name": "corp", "description": "ours", "enabled": True}}
    ]
    assert [event.type for event in events if event.reason == "DomainUpdated"] == ["Warning"]


async def test_ineffective_patch_fails_the_reconcile(env: Harness) -> None:
    """The queue then backs off instead of repeating the PATCH."""
    stored = await attached(env, description="ours")
    env.stub.domains[stored["status"]["domainID"]]["description"] = "theirs"
    ignored = '{"domain": {"id": "x", "name": "corp", "enabled": true, "description": "theirs"}}'
    env.stub.fail("PATCH", 200, times=99, body=ignored)
    env.stub.requests.clear()
    async with env.context() as ctx:
        outcome = await Reconciler(CONTROLLER, ctx)(KEY)
    assert isinstance(outcome, Failed)
    assert "did not apply description" in outcome.message
    assert env.stub.count()["PATCH"] == 1


async def test_adopted_domain_is_never_written(env: Harness) -> None:
    await env.backend(mode="Adopt", deletionPolicy="Delete", description="ignored")
    await settle(env)
    assert conditions(await env.stored())["DomainReady"] == "False/DomainNotFound"
    theirs = env.stub.add("corp", enabled=False, description="theirs")
    events: list[Event] = []
    await settle(env, events)
    await env.attach(KEY.name)
    await settle(env, events)
    stored = await env.stored()
    assert stored is not None
    assert stored["status"]["domainID"] == theirs["id"]
    assert [event.reason for event in events if event.type == "Normal"] == ["DomainAdopted"]
    await env.client.delete(BACKENDS, KEY)
    await env.detach_all()
    await settle(env)
    assert await env.stored() is None
    assert env.stub.writes() == []


async def test_foreign_domain_is_reported_and_left_alone(env: Harness) -> None:
    env.stub.add("corp")
    before = copy.deepcopy(env.stub.domains)
    await env.backend(deletionPolicy="Delete")
    await settle(env)
    assert conditions(await env.stored())["DomainReady"] == "False/DomainAlreadyExists"
    env.stub.requests.clear()
    await settle(env)
    await env.client.delete(BACKENDS, KEY)
    await settle(env)
    assert await env.stored() is None
    assert env.stub.writes() == []
    assert env.stub.domains == before


async def test_domain_created_concurrently_is_reported_as_a_conflict(env: Harness) -> None:
    await attached(env)
    env.stub.domains.clear()
    await env.client.patch(BACKENDS, KEY, {"status": {"domainLost": True}}, subresource="status")
    env.stub.after = lambda request: env.stub.add("corp") and None if request == "GET /v3/domains" else None  # type: ignore[func-returns-value]
    await settle(env)
    assert conditions(await env.stored())["DomainReady"] == "False/DomainAlreadyExists"


async def test_name_differing_only_in_case_is_a_conflict(env: Harness) -> None:
    """MySQL compares domain names without regard to case."""
    env.stub.add("CORP")
    before = copy.deepcopy(env.stub.domains)
    await env.backend()
    await settle(env)
    assert conditions(await env.stored())["DomainReady"] == "False/DomainAlreadyExists"
    env.stub.requests.clear()
    await settle(env)
    assert env.stub.writes() == []
    assert env.stub.domains == before


@pytest.mark.case("K5", "C3")
async def test_backend_restored_without_status_recognizes_its_domain(env: Harness) -> None:
    """The domain ID is derived from the backend's UID, which proves ownership."""
    await attached(env)
    before = copy.deepcopy(env.stub.domains)
    await env.lose_status()
    env.stub.requests.clear()
    await settle(env)
    assert conditions(await env.stored())["Ready"] == "True/AllReady"
    assert env.stub.domains == before


async def test_renamed_domain_is_recognized_without_status(env: Harness) -> None:
    """Creation conflicts on the ID, which identifies the domain, so its name is restored."""
    await attached(env)
    await env.lose_status()
    (id,) = [id for id, domain in env.stub.domains.items() if domain["name"] == "corp"]
    env.stub.domains[id]["name"] = "stolen"
    await settle(env)
    assert conditions(await env.stored())["Ready"] == "True/AllReady"
    assert env.stub.domains[id]["name"] == "corp"


# --- deletion


@pytest.mark.case("B11", "C18")
async def test_deletion_waits_for_the_rollout_then_disables_then_deletes(env: Harness) -> None:
    """The status reports what each deletion step waits for."""
    await deleted(env, deletionPolicy="Delete")
    events: list[Event] = []
    await settle(env)
    stored = await env.stored()
    assert stored is not None
    assert conditions(stored)["Ready"] == "False/Deleting"
    assert "no longer mounts keystone.corp.conf" in stored["status"]["conditions"][2]["message"]
    await env.project()
    await env.rolled_out(done=False)
    await settle(env)
    stored = await env.stored()
    assert stored is not None
    assert "every replica runs without" in stored["status"]["conditions"][2]["message"]
    assert env.stub.writes() == []
    await env.rolled_out()
    assert await settle(env, events) == Done()
    assert await env.stored() is None
    assert [(method, body) for method, _, body in env.stub.writes()] == [
        ("PATCH", {"domain": {"enabled": False}}),
        ("DELETE", None),
    ]
    assert list(env.stub.domains) == ["default"]
    assert [event.reason for event in events] == ["DomainDisabled", "DomainDeleted"]


async def test_deletion_also_waits_for_the_saml_pod(env: Harness) -> None:
    """That pod is a Keystone with the same domain files (ADR 0012)."""
    await attached(env, deletionPolicy="Delete")
    main = await env.client.get(DEPLOYMENTS, KEYSTONE_KEY)
    uid = (await env.client.get(KEYSTONE.resource, KEYSTONE_KEY))["metadata"]["uid"]
    owner = owner_reference(Ref(KEYSTONE.resource.api_version, KEYSTONE.kind, KEYSTONE_KEY, uid))
    meta = {"name": "keystone-saml", "namespace": NAMESPACE, "ownerReferences": [owner]}
    await env.client.create(DEPLOYMENTS, {"metadata": meta, "spec": main["spec"]})
    await env.client.delete(BACKENDS, KEY)
    await env.detach_all()
    env.stub.requests.clear()
    await settle(env)
    assert await env.stored() is not None
    assert env.stub.writes() == []
    await env.client.delete(DEPLOYMENTS, Key(NAMESPACE, "keystone-saml"))
    await settle(env)
    assert await env.stored() is None
    assert list(env.stub.domains) == ["default"]


async def test_retain_makes_no_request_to_keystone(env: Harness) -> None:
    await deleted(env)
    await env.detach_all()
    await settle(env)
    assert await env.stored() is None
    assert env.stub.requests == []


@pytest.mark.case("B11")
@pytest.mark.parametrize("status", [403, 500])
async def test_failing_deletion_warns_once_and_never_enables(env: Harness, status: int) -> None:
    """LP#1801873: the finalizer stays and the domain stays disabled until a retry succeeds."""
    await deleted(env, deletionPolicy="Delete")
    await env.detach_all()
    env.stub.fail("DELETE", status, "shadow users", times=3)
    events: list[Event] = []
    async with env.context() as ctx:
        reconciler = Reconciler(CONTROLLER, ctx, lambda _ref, event: events.append(event))
        for _ in range(3):
            assert isinstance(await reconciler(KEY), Failed)
        stored = await env.stored()
        assert stored is not None
        assert conditions(stored)["Ready"] == "False/DomainDeleteFailed"
        assert stored["metadata"]["finalizers"] == [FINALIZER]
        assert [event.reason for event in events].count("DomainDeleteFailed") == 1
        assert await reconciler(KEY) == Done()
    assert await env.stored() is None
    assert [body for method, _, body in env.stub.writes() if method == "PATCH"] == [{"domain": {"enabled": False}}]


@pytest.mark.case("B11")
async def test_retain_unblocks_a_failing_deletion(env: Harness) -> None:
    await deleted(env, deletionPolicy="Delete")
    await env.detach_all()
    env.stub.fail("DELETE", 500, times=99)
    async with env.context() as ctx:
        await Reconciler(CONTROLLER, ctx)(KEY)
    await env.client.patch(BACKENDS, KEY, {"spec": {"domain": {"deletionPolicy": "Retain"}}})
    await settle(env)
    assert await env.stored() is None


@pytest.mark.case("B80")
@pytest.mark.parametrize("gone", ["keystone", "terminating", "admin secret"])
async def test_backend_is_released_with_a_warning_when_its_keystone_is_torn_down(env: Harness, gone: str) -> None:
    await deleted(env, deletionPolicy="Delete")
    if gone == "terminating":
        await env.client.patch(KEYSTONE.resource, KEYSTONE_KEY, {"metadata": {"finalizers": ["example.org/hold"]}})
    if gone == "admin secret":
        await env.detach_all()
        await env.client.delete(SECRETS, Key(NAMESPACE, "keystone-admin"))
    else:
        await env.client.delete(KEYSTONE.resource, KEYSTONE_KEY)
    events: list[Event] = []
    await settle(env, events)
    assert await env.stored() is None
    assert [(event.type, event.reason) for event in events] == [("Warning", "DomainDeleteFailed")]
    assert env.stub.writes() == []
    assert len(env.stub.domains) == 2


@pytest.mark.case("B78")
async def test_other_finalizers_are_kept(env: Harness) -> None:
    await attached(env, deletionPolicy="Delete")
    await env.client.patch(BACKENDS, KEY, {"metadata": {"finalizers": [FINALIZER, "example.org/other"]}})
    await env.client.delete(BACKENDS, KEY)
    await env.detach_all()
    await settle(env)
    stored = await env.stored()
    assert stored is not None
    assert stored["metadata"]["finalizers"] == ["example.org/other"]
    env.stub.requests.clear()
    await settle(env)
    assert env.stub.writes() == []


# --- failures


async def test_waiting_backend_quotes_the_current_cause(env: Harness) -> None:
    shared = {"status": "False", "reason": "Waiting", "lastTransitionTime": "2026-01-01T00:00:00Z"}
    causes = {"KeystoneAPIReady": "earlier cause", "Ready": "current cause"}
    status = {"conditions": [shared | {"type": name, "message": cause} for name, cause in causes.items()]}
    await env.client.patch(KEYSTONE.resource, KEYSTONE_KEY, {"status": status}, subresource="status")

    await env.backend()
    await settle(env)

    stored = (await env.stored())["status"]["conditions"]
    assert "current cause" in next(item["message"] for item in stored if item["type"] == "Ready")


@pytest.mark.case("P3", "C16")
async def test_transient_failures_keep_ready_and_write_nothing(env: Harness) -> None:
    await attached(env)
    env.stub.requests.clear()
    for fault, repair in ((env.api(up=False), env.api(up=True)), (_lose_admin(env), _regain_admin(env))):
        await fault
        events: list[Event] = []
        async with env.context() as ctx:
            reconciler = Reconciler(CONTROLLER, ctx, lambda _ref, event: events.append(event))  # noqa: B023
            await reconciler(KEY)
            assert conditions(await env.stored())["Ready"] == "True/AllReady"
            await repair
            await sync_cache(env, ctx)
            assert isinstance(await reconciler(KEY), Done)
    env.stub.fail("GET", 500, times=2)
    async with env.context() as ctx:
        assert isinstance(await Reconciler(CONTROLLER, ctx)(KEY), Failed)
        assert conditions(await env.stored())["Ready"] == "True/AllReady"
    assert env.stub.writes() == []


async def _lose_admin(env: Harness) -> None:
    await env.client.delete(SECRETS, Key(NAMESPACE, "keystone-admin"))


async def _regain_admin(env: Harness) -> None:
    await env.secret("keystone-admin", password="admin-password\n")


@pytest.mark.case("P2", "B77")
async def test_status_annotations_and_events_hold_no_password(env: Harness) -> None:
    await env.backend()
    events: list[Event] = []
    env.stub.fail("POST /v3/domains", 500, "admin-password bind-password echoed", times=1)
    async with env.context() as ctx:
        reconciler = Reconciler(CONTROLLER, ctx, lambda _ref, event: events.append(event))
        await reconciler(KEY)
        await reconciler(KEY)
    stored = await env.stored()
    assert stored is not None
    assert "admin-password" not in f"{stored}{events}"
    assert "annotations" not in stored["metadata"]


# --- scale and crashes


@pytest.mark.slow
@pytest.mark.case("P1")
async def test_forty_backends_share_one_login_and_stop_writing(env: Harness) -> None:
    names = [f"b{number}" for number in range(40)]
    for name in names:
        await env.backend(name, domain=name)
    async with env.context() as ctx:
        reconciler = Reconciler(CONTROLLER, ctx)
        await asyncio.gather(*(reconciler(Key(NAMESPACE, name)) for name in names))
        assert env.stub.count()["login"] == 1
        assert env.stub.count()["POST"] == 40
        await env.attach(*names)
        await sync_cache(env, ctx)
        await asyncio.gather(*(reconciler(Key(NAMESPACE, name)) for name in names))
        env.stub.requests.clear()
        before = env.client.calls.total()
        await asyncio.gather(*(reconciler(Key(NAMESPACE, name)) for name in names))
        assert env.stub.count() == {"GET": 40}
        assert env.client.calls.total() == before
    stored = [await env.stored(name) for name in names]
    assert {conditions(item)["Ready"] for item in stored} == {"True/AllReady"}


@pytest.mark.slow
@pytest.mark.parametrize("policy", ["Retain", "Delete"])
async def test_every_crash_point_of_attach_and_detach_converges(tmp_path: Path, policy: str) -> None:
    count = 0

    @contextlib.asynccontextmanager
    async def new_harness() -> AsyncIterator[Harness]:
        nonlocal count
        count += 1
        async with harness(tmp_path / str(count)) as env:
            await env.backend(deletionPolicy=policy, description="ours")
            yield env

    async def drive(env: Harness, fence: Fence) -> None:
        if await env.stored() is None:
            return
        async with env.context(fence) as ctx:
            await reconcile_until_stable(CONTROLLER, ctx, KEY)
            if not (await _live(env))["metadata"].get("deletionTimestamp"):
                await env.attach(KEY.name)
                await sync_cache(env, ctx)
                await reconcile_until_stable(CONTROLLER, ctx, KEY)
                await env.client.delete(BACKENDS, KEY)
                await sync_cache(env, ctx)
                await reconcile_until_stable(CONTROLLER, ctx, KEY)
            await env.detach_all()
            await sync_cache(env, ctx)
            await reconcile_until_stable(CONTROLLER, ctx, KEY)

    async def state(env: Harness) -> Any:
        names = sorted((item["name"], item["enabled"]) for item in env.stub.domains.values())
        return await env.stored(), names

    assert await every_crash_point(new_harness, drive, state) == (8 if policy == "Retain" else 10)


async def _live(env: Harness) -> JsonObject:
    return await env.stored() or {"metadata": {"deletionTimestamp": "gone"}}


@pytest.mark.parametrize(("generation", "message"), [
    (2, "keystone.corp.conf is not mounted; Keystone keystone last reported: its own :-("),
    (1, "keystone.corp.conf is not mounted yet"),
])  # fmt: skip
async def test_skipped_backend_shows_the_keystones_reason(env: Harness, generation: int, message: str) -> None:
    """Only the message for this backend's current generation is relayed."""
    await env.backend()
    await env.client.patch(CONTROLLER.kind.resource, KEY, {"spec": {"ldap": {"url": "ldap://repaired"}}})
    causes = {"a": f"one); {KEY.name} (forged", KEY.name: "its own :-("}
    skipped = [{"name": name, "observedGeneration": generation, "message": why} for name, why in causes.items()]
    status = {"status": {"skippedBackends": skipped}}
    await env.client.patch(KEYSTONE.resource, KEYSTONE_KEY, status, subresource="status")
    assert await settle(env) == Waiting("WaitingForProjection", message, after=15.0)
