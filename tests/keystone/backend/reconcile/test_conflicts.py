"""If conflicting backends bypass admission, one is served, the other reports it, and both can be deleted."""

from collections.abc import AsyncIterator
from pathlib import Path

import pytest
from tests.keystone.backend.harness import BACKENDS, KEY, NAMESPACE, Harness, conditions, harness, oidc
from tests.keystone.backend.waiting import SECOND, reconcile_and_get, settle

from moorage.core.meta import JsonObject
from moorage.keystone.backend_settings.compare.precedence import EDITED, NEW, SERVED, serving_rank
from moorage.keystone.types.backend import KIND


@pytest.fixture
async def env(tmp_path: Path) -> AsyncIterator[Harness]:
    async with harness(tmp_path) as opened:
        yield opened


def condition_message(obj: JsonObject | None, type_: str) -> str:
    assert obj is not None
    return next(item["message"] for item in obj["status"]["conditions"] if item["type"] == type_)


@pytest.mark.case("B28")
async def test_duplicate_issuer_is_reported_on_the_newer_backend(env: Harness) -> None:
    await env.oidc()
    await settle(env)
    await env.attach(KEY.name)
    await settle(env)
    env.stub.requests.clear()
    await env.client.create(BACKENDS, oidc("second", domain={"name": "other"}, oidc={"identityProviderName": "second"}))
    obj, events = await reconcile_and_get(env)
    assert conditions(obj)["ConfigProjected"] == "False/WaitingForProjection"
    assert condition_message(obj, "ConfigProjected") == (
        "backend corp-ldap takes priority and is in use: spec.oidc.issuer is the remote id of backend corp-ldap already (scheme and trailing slash are"
        " ignored). Change this backend, or delete one of them"
        " after checking the effects with `moorage delete --dry-run`"
    )
    assert condition_message(obj, "ConfigProjected") in [
        event.message for event in events if event.reason == "IdentityBackendSkipped"
    ]
    assert env.stub.federated.providers["acme"]["enabled"] is True
    first, events = await reconcile_and_get(env, KEY)
    assert conditions(first)["Ready"] == "True/AllReady"
    assert events == []


@pytest.mark.case("B28", "P6")
async def test_skipped_backend_is_deleted_while_its_sibling_stays_mounted(env: Harness) -> None:
    env.stub.add("corp")
    await env.backend(mode="Adopt")
    await settle(env)
    await env.attach(KEY.name)
    await settle(env)
    assert conditions(await env.stored())["Ready"] == "True/AllReady"
    await env.secret("other-bind", username="cn=other", password="other")
    body = (await env.stored()) or {}
    spec = {**body["spec"], "ldap": {**body["spec"]["ldap"], "bindCredentialsSecretRef": {"name": "other-bind"}}}
    meta = {"name": "second", "namespace": NAMESPACE}
    await env.client.create(BACKENDS, {**{k: body[k] for k in ("apiVersion", "kind")}, "metadata": meta, "spec": spec})
    obj, events = await reconcile_and_get(env)
    assert "backend corp-ldap takes priority and is in use: spec.domain.name" in condition_message(
        obj, "ConfigProjected"
    )
    assert "IdentityBackendSkipped" in [event.reason for event in events]
    await env.client.delete(BACKENDS, SECOND)
    obj, _ = await reconcile_and_get(env)
    assert obj is None
    assert conditions(await env.stored())["Ready"] == "True/AllReady"


@pytest.mark.case("P6")
async def test_served_backend_waits_for_unmount_despite_a_conflict(env: Harness) -> None:
    env.stub.add("corp")
    await env.backend(mode="Adopt")
    await settle(env)
    await env.attach(KEY.name)
    await settle(env)
    await env.backend("second", mode="Adopt")
    await env.client.delete(BACKENDS, KEY)
    obj, _ = await reconcile_and_get(env, KEY)
    assert "no longer mounts keystone.corp.conf" in condition_message(obj, "Ready")
    await env.detach_all()
    obj, _ = await reconcile_and_get(env, KEY)
    assert obj is None


@pytest.mark.parametrize(
    ("found", "leaving", "expected"),
    [
        ([("ConfigProjected", "True", "ConfigProjected", 2)], False, SERVED),
        ([("ConfigProjected", "False", "WaitingForRollout", 2)], False, SERVED),
        ([("ConfigProjected", "True", "ConfigProjected", 1)], False, EDITED),
        ([("ConfigProjected", "False", "WaitingForProjection", 2)], False, NEW),
        ([("ConfigProjected", "False", "WaitingForProjection", 2), ("FederationObjectsReady", "True", "x", 2)], False, EDITED),
        ([], False, NEW),
        ([], True, EDITED),
        ([("ConfigProjected", "True", "ConfigProjected", 2)], True, SERVED),
    ],
)  # fmt: skip
def test_serving_rank_follows_from_the_conditions(
    found: list[tuple[str, str, str, int]], leaving: bool, expected: int
) -> None:
    since = "2026-01-01T00:00:00Z"
    rows = [
        {"type": t, "status": s, "reason": r, "message": "", "lastTransitionTime": since, "observedGeneration": g}
        for t, s, r, g in found
    ]
    meta = {"name": "a", "namespace": "n", "generation": 2, **({"deletionTimestamp": since} if leaving else {})}
    obj = {**oidc("a"), "metadata": meta, "status": {"conditions": rows}}
    assert serving_rank(KIND.parse(obj)) == expected
