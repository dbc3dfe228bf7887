"""Backends that become ready together cause one rollout, with a bounded delay."""

from collections.abc import AsyncIterator
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import pytest
from tests.keystone.service import given
from tests.keystone.service.harness import KeystoneHarness, api_server, keystone_harness

from moorage.core.meta import JsonObject, Key
from moorage.keystone.service.rules.rollout_batching import (
    BATCH_SECONDS,
    DISABLE_SECONDS,
    NEW_BACKEND_SECONDS,
    POLL_SECONDS,
    pause,
)
from moorage.keystone.types.backend import KIND as BACKEND
from moorage.openstack.kinds import DEPLOYMENT


@pytest.fixture
async def env(tmp_path: Path) -> AsyncIterator[KeystoneHarness]:
    async with api_server(tmp_path) as client, keystone_harness(client, "gather") as found:
        found.later = EARLIER
        await found.drive()
        yield found


EARLIER = -timedelta(hours=1)
"""The operator's clock runs behind, so that new backends count as new however slow the machine is."""
AHEAD = timedelta(minutes=5)


def ready(now: datetime, *, status: str = "True") -> JsonObject:
    """A status with a DomainReady condition that changed at `now`."""
    since = f"{now:%Y-%m-%dT%H:%M:%SZ}"
    condition = {"type": "DomainReady", "status": status, "reason": "x", "message": "", "lastTransitionTime": since}
    return {"conditions": [{**condition, "observedGeneration": 1}]}


async def apply(env: KeystoneHarness, name: str, *, is_ready: bool) -> None:
    status = ready(datetime.now(UTC) + env.later + AHEAD) if is_ready else {"conditions": []}
    await env.put(BACKEND.resource, {**given.backend({"name": name}), "status": status})


async def becomes_ready(env: KeystoneHarness, name: str) -> None:
    status = ready(datetime.now(UTC) + env.later + AHEAD)
    await env.client.patch(BACKEND.resource, Key(env.namespace, name), {"status": status}, subresource="status")


async def rollout_count(env: KeystoneHarness) -> int:
    """The number of rollouts since the Keystone was created."""
    found = await env.client.get(DEPLOYMENT, env.key)
    return int(found["metadata"]["generation"]) - 1


@pytest.mark.slow
async def test_backends_created_together_cause_one_rollout(env: KeystoneHarness) -> None:
    await apply(env, "a", is_ready=True)
    await apply(env, "b", is_ready=False)
    await env.drive()
    assert await rollout_count(env) == 0
    await becomes_ready(env, "b")
    await env.drive()
    assert await rollout_count(env) == 1
    assert (await env.conditions())["IdentityBackendsReady"] == ("True", "AllBackendsProjected")


async def test_single_backend_is_projected_at_once(env: KeystoneHarness) -> None:
    await apply(env, "a", is_ready=True)
    await env.drive()
    assert await rollout_count(env) == 1


@pytest.mark.slow
async def test_ready_backend_waits_at_most_two_seconds(env: KeystoneHarness) -> None:
    await apply(env, "a", is_ready=True)
    await apply(env, "b", is_ready=False)
    await env.drive()
    assert await rollout_count(env) == 0
    env.later = EARLIER + 2 * AHEAD
    await env.drive()
    assert await rollout_count(env) == 1
    await becomes_ready(env, "b")
    await env.drive()
    assert await rollout_count(env) == 2


NOW = given.time(given.NOW)


def seconds_ago(seconds: float) -> str:
    return f"{NOW - timedelta(seconds=seconds):%Y-%m-%dT%H:%M:%SZ}"


def new_backend(name: str, *, age: float = 1.0, since: float | None = None, projected: bool = False) -> JsonObject:
    """A backend that is `age` seconds old. Its domain has been ready for `since` seconds, or is not ready."""
    manifest = given.backend({"name": name, "conditions": ["ConfigProjected"] if projected else []})
    manifest["metadata"]["creationTimestamp"] = seconds_ago(age)
    (domain, *others) = manifest["status"]["conditions"]
    domain |= {"status": "True", "lastTransitionTime": seconds_ago(since)} if since is not None else {"status": "False"}
    return {**manifest, "status": {"conditions": [domain, *others]}}


@pytest.mark.parametrize(
    ("backends", "expected"),
    [
        ([new_backend("a", since=0), new_backend("b")], POLL_SECONDS),
        ([new_backend("a", since=1), new_backend("b")], POLL_SECONDS),
        ([new_backend("a", since=BATCH_SECONDS), new_backend("b")], 0.0),
        ([new_backend("a", since=0), new_backend("b", age=NEW_BACKEND_SECONDS)], 0.0),
        ([new_backend("a", since=0)], 0.0),
        ([new_backend("a", since=0), new_backend("b", since=0)], 0.0),
        ([new_backend("b")], 0.0),
        ([new_backend("a", since=500, projected=True), new_backend("b")], 0.0),
        ([new_backend("a", since=500), new_backend("c", since=0), new_backend("b")], 0.0),
        ([new_backend("a", since=500, projected=True), new_backend("c", since=0), new_backend("b")], POLL_SECONDS),
    ],
)
def test_rollout_pauses_only_briefly_and_only_for_new_backends(backends: list[JsonObject], expected: float) -> None:
    case: dict[str, Any] = {"backends": backends, "world": "settled", "before": {"backends": []}}
    case["keystone"] = {"metadata": {"name": "keystone"}, "spec": BASE}
    assert pause(given.snapshot(case)) == expected


BASE = {
    "image": {"repository": "moorage/keystone", "tag": "30.0.0"},
    "database": {"embedded": {}},
    "bootstrap": {"adminPasswordSecretRef": {"name": "keystone-admin"}},
}


def test_new_keystone_does_not_pause() -> None:
    """Without a Deployment there is nothing to roll."""
    case = {
        "keystone": {"metadata": {"name": "keystone"}, "spec": BASE},
        "backends": [new_backend("a", since=0), new_backend("b")],
    }
    assert pause(given.snapshot(case)) == 0.0


def terminating_backend(*, type_: str = "OIDC", since: float = 0, closed: bool = False) -> JsonObject:
    """A projected backend that was deleted `since` seconds ago. `closed` means that its provider is disabled."""
    reached = ["ConfigProjected", *([] if closed else ["FederationObjectsReady"])]
    manifest = given.backend({"name": "a", "type": type_, "deleting": True, "conditions": reached})
    manifest["metadata"]["deletionTimestamp"] = seconds_ago(since)
    return manifest


@pytest.mark.case("S1")
@pytest.mark.parametrize(
    ("backend", "expected"),
    [
        (terminating_backend(), POLL_SECONDS),
        (terminating_backend(type_="SAML", since=DISABLE_SECONDS - 1), POLL_SECONDS),
        (terminating_backend(closed=True), 0.0),
        (terminating_backend(since=DISABLE_SECONDS), 0.0),
        (terminating_backend(type_="LDAP", closed=True), 0.0),
    ],
)
def test_rollout_pauses_briefly_until_a_deleted_provider_is_disabled(backend: JsonObject, expected: float) -> None:
    """The pause is bounded, so an unreachable Keystone cannot block the detach."""
    case: dict[str, Any] = {"backends": [backend], "world": "settled", "before": {"backends": [backend]}}
    case["keystone"] = {"metadata": {"name": "keystone"}, "spec": BASE}
    assert pause(given.snapshot(case)) == expected
