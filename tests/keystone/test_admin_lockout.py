"""The controllers send a refused administrator's password once. Each `settle` is a newly started operator."""

import pytest
from tests.keystone.clouds import open_cloud
from tests.keystone.external.harness import CLOUDS, stub_harness
from tests.keystone.login.harness import explained, problems

from moorage.core.health import PROBE_AT, health_of
from moorage.keystone.backend.controller import CONTROLLER as BACKEND_CONTROLLER
from moorage.keystone.types.service import KIND

pytestmark = pytest.mark.slow

BACKENDS = {"corp": "LDAP", "lab": "LDAP", "staff": "OIDC"}
LOCKOUT = {"security_compliance": {"lockout_failure_attempts": "3"}}
only_deployed = pytest.mark.parametrize("env", ["Keystone"], indirect=True)


@pytest.fixture(params=["Keystone", "ExternalKeystone"])
async def env(request, tmp_path):
    async with open_cloud(tmp_path, is_external=request.param == "ExternalKeystone", domainConfig="API") as opened:
        if not opened.is_external:
            await opened.edit("keystone", KIND.resource, extraConfig=LOCKOUT)
        for name, type_ in BACKENDS.items():
            await opened.attach(name, type_)

        await opened.settle()
        yield opened


async def are_ready(env):
    return {await env.reason("Ready", name) for name in BACKENDS} == {"AllReady"}


async def test_refusal_is_shared_and_survives_restarts(env):
    keystone = ("cloud", CLOUDS) if env.is_external else ("keystone", KIND.resource)
    password = env.cloud.password
    env.cloud.password = "changed"

    await env.settle()
    await env.attach("late", "LDAP")
    await env.settle()
    assert env.cloud.refused_logins == 1
    assert health_of(await env.get(*keystone)).is_failing

    env.cloud.password = password
    await env.edit(*keystone, {PROBE_AT: "now"})
    await env.settle()
    assert await are_ready(env)


@only_deployed
async def test_current_password_in_the_secret_ends_the_refusal(env):
    env.cloud.password = "changed"
    await env.settle()

    await env.secret("keystone-admin", password="changed")
    await env.settle()
    assert await are_ready(env)
    assert env.cloud.refused_logins == 1


@only_deployed
@pytest.mark.parametrize("secrets", [["keystone-admin"], ["keystone-admin", "keystone-bootstrap"]])
async def test_new_password_is_not_sent_before_bootstrap(env, secrets):
    for name in secrets:
        await env.secret(name, password="next")

    await env.settle(only=BACKEND_CONTROLLER)
    assert env.cloud.refused_logins == 0


@only_deployed
async def test_refusal_is_retried_without_a_lockout_policy(env):
    password = env.cloud.password
    env.cloud.password = "changed"
    await env.settle()

    env.cloud.password = password
    await env.edit("keystone", KIND.resource, extraConfig=None)
    await env.settle()
    assert await are_ready(env)


async def test_external_refusal_survives_an_unusable_ca_bundle(tmp_path):
    async with stub_harness(tmp_path) as env:
        env.cloud.password = "changed"
        await env.add_keystone()

        for reference in (None, {"name": "missing"}, None):
            await env.edit("cloud", CLOUDS, caBundleSecretRef=reference)
            await env.converge()
        assert env.cloud.refused_logins == 1


@only_deployed
async def test_explain_login_does_not_repeat_the_password(env, tmp_path):
    env.cloud.password = "changed"
    await env.settle()

    result = await explained(env, tmp_path, "nobody", "--backend", "corp")
    assert problems(result)["keystone"] == "KeystoneNotAsked"
    assert "spec.bootstrap.adminPasswordSecretRef" in str(result)
