"""Federated backends of an ExternalKeystone."""

import pytest
from tests.keystone.external.harness import BACKENDS, NAMESPACE

from moorage.core.meta import Key
from moorage.kube.resources import SECRETS

PROVIDER = "https://idp.example.org/realms/acme/authorizationEndpoint?client_id=keystone"


@pytest.fixture(autouse=True)
async def keystone(env):
    await env.add_keystone()


@pytest.fixture
async def attached(env):
    env.cloud.redirect = PROVIDER
    await env.add_oidc()
    await env.converge()
    env.cloud.requests.clear()


def is_enabled(env):
    return env.cloud.federated.providers["acme"]["enabled"]


@pytest.mark.parametrize(
    "cloud",
    [
        {},
        {"redirect": "https://other.example.org/login"},
        {"redirect": PROVIDER, "methods": ("password",)},
        {"redirect": PROVIDER, "has_lua": False},
    ],
)
async def test_provider_is_disabled_until_the_cloud_is_configured(env, cloud):
    vars(env.cloud).update(cloud)
    await env.add_oidc()
    await env.converge()
    assert await env.reason("ConfigProjected", "acme") == "WaitingForWebServer"
    assert not is_enabled(env)
    assert b"acme" in (await env.files("cloud-federation"))["apache.conf"]


async def test_configured_cloud_is_ready(env, attached):
    assert await env.reason("Ready", "acme") == "AllReady"
    assert is_enabled(env)
    assert "HTTP_" not in repr([env.cloud.federated.mappings, env.cloud.federated.protocols])


async def test_steady_state_writes_nothing(env, attached):
    before = await env.get("cloud-federation", SECRETS)
    await env.converge()
    assert env.cloud.writes() == []
    assert await env.get("cloud-federation", SECRETS) == before


async def test_failed_check_keeps_logins_enabled(env, attached):
    env.cloud.redirect = ""
    await env.converge()
    assert await env.reason("ConfigProjected", "acme") == "WaitingForWebServer"
    assert is_enabled(env)


async def test_apache_without_lua_is_reported_until_its_checks_are_waived(env, attached):
    env.cloud.has_lua = False

    for oidc, reason in [
        ({}, "WaitingForWebServer"),
        ({"valueDelimiter": ";"}, "ConfigProjected"),
        ({"oauth2JWT": {"enabled": True}}, "WaitingForWebServer"),
        ({"oauth2JWT": {"maxTokenAgeSeconds": 0}}, "ConfigProjected"),
    ]:
        await env.edit("acme", oidc=oidc)
        await env.converge()
        assert (await env.reason("ConfigProjected", "acme"), is_enabled(env)) == (reason, True), oidc


async def test_age_limit_that_is_not_in_effect_waits_for_a_stated_value(env, attached):
    await env.edit("acme", oidc={"oauth2JWT": {"enabled": True}})
    await env.converge()
    record = {"accepted": {"settings": {"oidc": {"oauth2JWT": {"maxTokenAgeSeconds": None}}}}}
    await env.client.patch(BACKENDS, Key(NAMESPACE, "acme"), {"status": record}, subresource="status")

    await env.converge()
    assert (await env.get("acme"))["status"]["heldChange"]["fields"] == ["spec.oidc.oauth2JWT.maxTokenAgeSeconds"]
    assert "token-age.lua" not in await env.files("cloud-federation")
    assert is_enabled(env)

    await env.edit("acme", oidc={"oauth2JWT": {"maxTokenAgeSeconds": 300}})
    await env.converge()
    assert await env.reason("Ready", "acme") == "AllReady"
    assert "token-age.lua" in await env.files("cloud-federation")


async def test_edited_client_waits_for_the_web_server(env, attached):
    await env.edit("acme", oidc={"clientID": "new"})
    await env.converge()
    assert await env.reason("ConfigProjected", "acme") == "WaitingForWebServer"
    assert is_enabled(env)


async def test_header_mapping_that_bypassed_admission_is_not_sent(env):
    env.cloud.redirect = PROVIDER
    await env.add_oidc(mappings=[{"remote": [{"type": "HTTP_OIDC_SUB"}], "local": [{"user": {"name": "{0}"}}]}])
    await env.converge()
    assert "HTTP_OIDC_SUB" not in repr(env.cloud.requests)
    assert (await env.condition("Ready", "acme"))["status"] == "False"


async def test_foreign_provider_is_left_alone(env):
    env.cloud.federated.mappings["acme-mapping"] = {"id": "acme-mapping", "rules": []}
    env.cloud.add("acme")
    await env.add_oidc(domain={"mode": "Adopt"})
    await env.converge()
    assert await env.reason("FederationObjectsReady", "acme") == "ForeignFederationObject"
    await env.delete("acme")
    await env.converge()
    assert env.cloud.writes() == []


async def test_deletion_removes_objects_and_keeps_the_include_file(env, attached):
    await env.edit("acme", onDelete="Delete")
    await env.delete("acme")
    await env.converge()
    assert (env.cloud.federated.providers, env.cloud.federated.mappings) == ({}, {})
    assert b"acme" not in (await env.files("cloud-federation"))["apache.conf"]


async def test_redirect_outside_the_api_path_is_followed(env, attached):
    env.cloud.via_redirect_uri = True
    await env.converge()
    assert await env.reason("Ready", "acme") == "AllReady"
