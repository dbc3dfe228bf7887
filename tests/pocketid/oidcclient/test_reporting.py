"""Metrics, events and conditions of clients and external instances, none of which may contain a secret."""

import json
from datetime import timedelta

import pytest
from prometheus_client import REGISTRY, generate_latest
from tests.crashpoints import reconcile_until_stable

from moorage.core.meta import Key
from moorage.core.outcome import Done, Waiting
from moorage.kube.resources import SECRETS
from moorage.pocketid.lifecycle.client_factory import server_cache
from moorage.pocketid.oidcclient.controller import CONTROLLER
from moorage.pocketid.oidcclient.credentials.render import ROTATED_AT
from moorage.pocketid.types.instance import KIND as INSTANCE
from moorage.pocketid.types.oidcclient import KIND

from .harness import INSTANCE_KEY, KEY, NAMESPACE, SECRET, Harness

PREFIX = "pocketid_operator_"


def metric(name: str, **labels: str) -> float | None:
    """Return the value of one of the client's metrics."""
    return REGISTRY.get_sample_value(PREFIX + name, {"namespace": NAMESPACE, "name": KEY.name, **labels})


@pytest.mark.case("PIDR14", "PIDR15")
async def test_rotation_metrics_are_exported_and_dropped_with_the_client(env: Harness) -> None:
    rotation = {"enabled": True, "interval": "1h", "window": {"opens": "0 0 1 1 *", "closesAfter": "5m"}}
    env.set_time("2027-06-01T12:00:00")
    deferred = metric("oidcclient_rotation_deferred_total", reason="window_closed") or 0
    await env.create(clientSecretRotation=rotation)
    await env.settle()
    before = metric("oidcclient_secret_rotations_total", result="success", trigger="initial")
    assert before is not None
    assert before >= 1
    then = (env.now() - timedelta(hours=2)).strftime("%Y-%m-%dT%H:%M:%SZ")
    await env.client.patch(SECRETS, Key(NAMESPACE, SECRET), {"metadata": {"annotations": {ROTATED_AT: then}}})
    await env.reconcile_once()
    assert metric("oidcclient_rotation_deferred_total", reason="window_closed") == deferred + 1
    assert metric("oidcclient_rotation_enabled") == 1
    assert metric("oidcclient_rotation_interval_seconds") == 3600
    assert metric("oidcclient_secrets") == 1
    assert metric("resource_ready", kind=KIND.kind) == 1
    await env.client.delete(KIND.resource, KEY)
    await env.settle()
    ours = f'name="{KEY.name}",namespace="{KEY.namespace}"'
    assert [line for line in generate_latest(REGISTRY).decode().splitlines() if ours in line] == []


@pytest.mark.case("P2")
async def test_secrets_appear_in_no_status_event_metric_or_log(env: Harness, caplog: pytest.LogCaptureFixture) -> None:
    first, second = await env.create_and_regenerate()
    output = json.dumps(await env.stored()) + repr(env.events) + caplog.text + generate_latest(REGISTRY).decode()
    output += json.dumps(await env.annotations())
    for value in (first, second, env.fake.api_key):
        assert value not in output
    assert f'"{env.fake.prefix_of(second)}"' not in output


# --- the instance


async def test_an_attached_server_is_ready_with_its_version(env: Harness) -> None:
    found = await env.client.get(INSTANCE.resource, INSTANCE_KEY)
    assert found["status"]["version"] == env.fake.version
    assert found["status"]["url"] == env.url
    assert isinstance(await env.reconcile_instance(), Done)


@pytest.mark.parametrize("version", ["2.13.0", "4.0.0"])
async def test_unsupported_version_is_reported_on_the_instance(env: Harness, version: str) -> None:
    env.fake.upgrade(version)
    await env.reconcile_instance()
    found = await env.client.get(INSTANCE.resource, INSTANCE_KEY)
    assert [item["reason"] for item in found["status"]["conditions"]] == ["UnsupportedVersion"]
    await env.create()
    await env.settle()
    assert (await env.ready_status())[0] == "False/InstanceNotReady"
    assert env.server_writes() == []


async def test_client_is_not_working_while_its_server_is_unsupported(env: Harness) -> None:
    supported = env.fake.version
    await env.create()
    await env.settle()

    for version, expected in (("4.0.0", ("Unknown", "UnsupportedVersion")), (supported, ("Working", "ChecksPass"))):
        env.fake.upgrade(version)
        await env.reconcile_instance()
        await env.settle()

        for obj in (await env.stored(), await env.client.get(INSTANCE.resource, INSTANCE_KEY)):
            health = obj["status"]["health"]
            assert (health["verdict"], health["reason"]) == expected


@pytest.mark.parametrize(("urls", "warnings"), [([], 1), (["https://app.example.org/callback"], 0)])
async def test_new_client_without_a_callback_gets_one_warning(env: Harness, urls: list[str], warnings: int) -> None:
    await env.create(callbackUrls=urls)
    await env.settle()
    await env.reconcile_once()

    state, message = await env.ready_status()
    assert state == "True/Reconciled"
    assert message.count("spec.callbackUrls") == repr(env.events).count("NoCallbackURL") == warnings


@pytest.mark.case("PIDX13")
async def test_rejected_key_and_unreachable_server_have_different_reasons(env: Harness) -> None:
    await env.set_secret("pocketid-key", token="wrong")
    outcome = await env.reconcile_instance()
    assert isinstance(outcome, Waiting)
    assert outcome.reason == "APIClientError"
    env.fake.faults.add("drop_before", times=-1)
    outcome = await env.reconcile_instance()
    assert isinstance(outcome, Waiting)
    assert outcome.reason == "Unreachable"
    assert outcome.after is not None
    assert outcome.after <= 5


async def test_missing_api_key_secret_is_named(env: Harness) -> None:
    await env.client.delete(SECRETS, Key(NAMESPACE, "pocketid-key"))
    env.advance(seconds=30)
    outcome = await env.reconcile_instance()
    assert isinstance(outcome, Waiting)
    assert "apps/pocketid-key" in outcome.message
    await env.create()
    await env.settle()
    assert (await env.ready_status())[0] == "False/InstanceNotReady"


async def test_unmatched_selector_lists_the_instances(env: Harness) -> None:
    await env.create(instanceSelector={"matchLabels": {"at": "nowhere"}})
    await env.settle()
    ready, message = await env.ready_status()
    assert ready == "False/InstanceSelectionError"
    assert "apps/pocketid (no labels)" in message


async def test_exceeded_memory_budget_is_reported_and_changes_nothing(env: Harness) -> None:
    await env.create()
    await env.settle()
    async with env.context() as ctx:
        budget = server_cache(ctx, env.url).scale.budget
        budget.limit, before = 1000, budget.limit
        env.fake.journal.clear()
        await reconcile_until_stable(CONTROLLER, ctx, KEY)
        status, message = await env.ready_status()
        assert (status, "would take more than" in message) == ("False/GetError", True)
        assert env.server_writes() == []
        budget.limit = before
        env.advance(minutes=1)
        await reconcile_until_stable(CONTROLLER, ctx, KEY)
        assert (await env.ready_status())[0] == "True/Reconciled"
