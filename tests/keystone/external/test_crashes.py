"""The controllers converge after a crash at any write to Kubernetes or the cloud."""

from contextlib import asynccontextmanager, suppress
from itertools import count

import pytest
from tests.crashpoints import Fence, Killed, every_crash_point
from tests.keystone.external.harness import Harness, stub_harness
from tests.keystone.external.scenarios import DELETE, STEPS
from tests.keystone.external.stub_cloud import BIND_PASSWORD

from moorage.kube.resources import SECRETS

pytestmark = pytest.mark.slow

PROVIDER = "https://idp.example.org/realms/acme/authorizationEndpoint"


async def snapshot(env):
    cloud, backend = env.cloud, await env.get()
    names = {id: domain["name"] for id, domain in cloud.domains.items()}
    secrets = (await env.client.list(SECRETS)).items
    return {
        "domains": sorted((domain["name"], domain["enabled"]) for domain in cloud.domains.values()),
        "configs": {names.get(id): config for id, config in cloud.configs.items()},
        "providers": {id: provider["enabled"] for id, provider in cloud.federated.providers.items()},
        "mappings": {id: mapping["rules"] for id, mapping in cloud.federated.mappings.items()},
        "grants": len(cloud.federated.grants),
        "secrets": {secret["metadata"]["name"]: sorted(secret.get("data") or ()) for secret in secrets},
        "conditions": backend and {item["type"]: item["reason"] for item in backend["status"]["conditions"]},
    }


async def check(tmp_path, prepare):
    numbers = count()

    @asynccontextmanager
    async def fresh():
        async with stub_harness(tmp_path / str(next(numbers))) as env:
            await prepare(env)
            yield env

    async def final_state(env):
        state = await snapshot(env)
        assert state["conditions"] is None or state["conditions"]["Ready"] == "AllReady"
        return state

    assert await every_crash_point(fresh, Harness.converge, final_state) > 0


@pytest.mark.parametrize("step", STEPS)
@pytest.mark.parametrize("domain", [DELETE, {"mode": "Adopt"}], ids=["manage", "adopt"])
@pytest.mark.sample(2)
async def test_api_backend_converges(tmp_path, domain, step):
    async def prepare(env):
        if domain != DELETE:
            env.cloud.add("corp")
        await env.add_keystone(domainConfig="API")
        await env.add_ldap(domain=domain)
        await step(env)

    await check(tmp_path, prepare)


@pytest.mark.parametrize("step", STEPS)
async def test_file_backend_converges(tmp_path, step):
    async def prepare(env):
        env.cloud.from_database = False
        env.cloud.files["corp"] = {"url": "ldap://directory.test", "password": BIND_PASSWORD}
        await env.add_keystone()
        await env.add_ldap()
        await step(env)

    await check(tmp_path, prepare)


@pytest.mark.parametrize("step", ["attach", "change", "detach"])
@pytest.mark.sample(1)
async def test_federated_backend_converges(tmp_path, step):
    async def prepare(env):
        env.cloud.redirect = PROVIDER
        await env.add_keystone()
        await env.add_oidc("corp", domain=DELETE)
        if step != "attach":
            await env.converge()
            await (env.delete() if step == "detach" else env.edit(groups=[{"name": "staff"}], oidc={"clientID": "new"}))

    await check(tmp_path, prepare)


async def test_deletion_after_an_interrupted_attach_leaves_nothing(tmp_path):
    for allowed in count():
        async with stub_harness(tmp_path / str(allowed)) as env:
            env.cloud.add("corp")
            await env.add_keystone(domainConfig="API")
            await env.add_ldap(domain={"mode": "Adopt"})
            fence = Fence(allowed)
            with suppress(Killed):
                await env.converge(fence)
            await env.delete()
            await env.converge()
            assert (await env.get(), env.cloud.configs, len(env.cloud.domains)) == (None, {}, 2), allowed
        if not fence.killed.is_set():
            return
