"""After the removal of its image is forced, the sidecar denies logins until every provider is disabled."""

from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import pytest
from tests.keystone.service import federated, given
from tests.keystone.service.federated_steps import SPEC, backends_ready, deployment, sidecar_files
from tests.keystone.service.harness import KeystoneHarness, api_server, keystone_harness

from moorage.core.edits import FORCE_ROLLOUT, held_change_of
from moorage.core.meta import JsonObject, Key
from moorage.keystone.types.backend import KIND as BACKEND
from moorage.keystone.types.service import KIND

pytestmark = pytest.mark.slow


@pytest.fixture
async def env(tmp_path: Path) -> AsyncIterator[KeystoneHarness]:
    async with api_server(tmp_path) as client, keystone_harness(client, "proxy", spec=SPEC) as found:
        yield found


async def set_federation(env: KeystoneHarness, federation: JsonObject | None) -> None:
    await env.client.patch(KIND.resource, env.key, {"spec": {"federation": federation}})


async def set_true_conditions(env: KeystoneHarness, *open_: str) -> None:
    """Set the backend's True conditions, as its own controller would."""
    status = given.backend({"name": "acme", "type": "OIDC", "conditions": list(open_)})["status"]
    await env.client.patch(BACKEND.resource, Key(env.namespace, "acme"), {"status": status}, subresource="status")


def containers(live: JsonObject) -> list[Any]:
    return [item["name"] for item in live["spec"]["template"]["spec"]["containers"]]


@pytest.mark.case("S1")
async def test_sidecar_denies_logins_until_the_provider_is_disabled(env: KeystoneHarness) -> None:
    await env.put(BACKEND.resource, given.backend({"name": "acme", "type": "OIDC"}))
    await env.drive()
    await set_true_conditions(env, "FederationObjectsReady", "ConfigProjected")
    await env.drive()
    assert "acme.client" in await sidecar_files(env)
    await set_federation(env, None)
    await env.drive()
    revision = held_change_of(await env.client.get(KIND.resource, env.key)).revision
    await env.client.patch(KIND.resource, env.key, {"metadata": {"annotations": {FORCE_ROLLOUT: revision}}})
    await env.drive()
    assert containers(await deployment(env)) == ["keystone", "federation-proxy"]
    left = await sidecar_files(env)
    assert "acme.client" not in left
    assert b"Require all denied" in left["proxy.conf"]
    assert await backends_ready(env) == ("False", "WaitingForBackends")
    assert [event.reason for event in env.events].count("FederationProxyImageMissing") == 1
    await set_true_conditions(env)
    await env.drive()
    assert containers(await deployment(env)) == ["keystone"]
    assert await sidecar_files(env) == {}
    assert await backends_ready(env) == ("False", "WaitingForBackends")
    await set_federation(env, federated.FEDERATION)
    await env.drive()
    assert "acme.client" in await sidecar_files(env)
    assert await backends_ready(env) == ("True", "AllBackendsProjected")
