"""Edits that cannot be served keep the previous configuration. tests/guarantees covers broken references."""

import json

import pytest
from tests.keystone.clouds import LOGIN_PAGE, open_cloud
from tests.keystone.service import federated

from moorage.app.wait.condition import is_met
from moorage.keystone.types.service import KIND as KEYSTONE
from moorage.kube.resources import SECRETS

HELD = "ChangeHeldBack"
ISSUER = "https://idp.acme.test/staff"
PERSISTENT = {"sessionType": "client-cookie-persistent"}
TYPO = {"clientSecretRef": {"name": "typo"}}
on_both = pytest.mark.parametrize("env", ["Keystone", "ExternalKeystone"], indirect=True)
on_keystone = pytest.mark.parametrize("env", ["Keystone"], indirect=True)


@pytest.fixture
async def env(request, tmp_path):
    """The default is an ExternalKeystone, which reconciles faster."""
    async with open_cloud(tmp_path, is_external=getattr(request, "param", "") != "Keystone") as opened:
        yield opened


async def serve(env, *names, type_="OIDC", **block):
    for name in names:
        await env.attach(name, type_, **block)
    await env.settle()
    assert {await env.reason("Ready", name) for name in names} == {"AllReady"}
    return await env.served_files()


async def assert_held(env, files=None):
    await env.settle()
    assert await env.reason("ConfigProjected", "staff") == HELD
    assert all(provider["enabled"] for provider in env.cloud.federated.providers.values())
    if files is not None:
        assert await env.served_files() == files


async def served_text(env):
    return b"".join((await env.served_files()).values()).decode()


@pytest.mark.slow
@on_both
async def test_shared_setting_is_held_until_all_backends_agree(env):
    before = await serve(env, "staff", "partners")
    await env.edit("staff", oidc=PERSISTENT, mappings=env.rules("OIDC", excluded="mallory"))
    await assert_held(env, before)
    assert "mallory" in str(env.cloud.federated.mappings)

    await env.edit("partners", oidc=PERSISTENT)
    await env.settle()
    assert "client-cookie:persistent" in await served_text(env)
    assert {await env.reason("Ready", name) for name in ("staff", "partners")} == {"AllReady"}


@pytest.mark.slow
@on_both
async def test_other_changes_roll_out_during_a_hold(env):
    await serve(env, "staff", "visitors")
    await env.edit("staff", oidc=PERSISTENT)
    await env.edit("visitors", oidc={"scopes": ["openid", "badge"]})
    await env.secret("client", clientSecret="rotated")
    await assert_held(env)

    text = await served_text(env)
    assert "badge" in text
    assert text.count("rotated") == 2
    assert "client-cookie:persistent" not in text
    assert await env.reason("Ready", "visitors") == "AllReady"


async def test_agreed_setting_waits_for_a_backend_with_a_fault(env):
    before = await serve(env, "staff", "partners")
    await env.edit("staff", oidc=PERSISTENT)
    await env.edit("partners", oidc=PERSISTENT | TYPO)
    await assert_held(env, before)


async def test_rules_for_a_conflicting_issuer_are_held_with_it(env):
    before = await serve(env, "staff", "partners")
    env.cloud.requests.clear()
    rules = env.rules("OIDC")
    rules[0]["remote"].append({"type": "OIDC-sub", "anyOneOf": ["a-partner"]})
    await env.edit("staff", oidc={"issuer": "https://idp.acme.test/partners"}, mappings=rules)
    await assert_held(env, before)
    assert env.cloud.writes() == []
    assert "pending" in (await env.condition("Ready", "staff"))["message"]
    assert not is_met(await env.get("staff"), "MappingsReady")

    await env.edit("staff", mappings=None)
    await env.settle()
    assert not env.cloud.federated.providers["staff"]["enabled"]


async def test_previous_client_keeps_its_own_secret(env):
    before = await serve(env, "staff")
    await env.secret("client", clientSecret="of-the-new-client")
    await env.edit("staff", oidc={"clientID": "new", "caBundleSecretRef": {"name": "typo"}})
    await assert_held(env, before)


async def test_misspelled_key_is_held_after_the_previous_secret_was_pruned(env):
    before = await serve(env, "staff")
    await env.secret("typo", client_secret="new")
    await env.delete("client", SECRETS)
    await env.edit("staff", oidc=TYPO)
    await assert_held(env, before)


@pytest.mark.slow
@on_both
async def test_metadata_url_is_held_until_it_responds(env):
    endpoints = dict.fromkeys(("authorization_endpoint", "token_endpoint", "jwks_uri"), LOGIN_PAGE)
    document = json.dumps({"issuer": ISSUER, **endpoints}).encode()
    env.documents[f"{ISSUER}/.well-known/openid-configuration"] = document
    before = await serve(env, "staff", endpoints=None)

    for edit in ({"issuer": f"{ISSUER}x"}, {"issuer": ISSUER, "providerMetadataURL": f"{ISSUER}/moved"}):
        await env.edit("staff", oidc=edit)
        await assert_held(env, before)

    env.documents[f"{ISSUER}/moved"] = document
    await env.settle()
    assert await env.reason("Ready", "staff") == "AllReady"

    env.documents.clear()
    await env.settle()
    assert await env.reason("Ready", "staff") == "AllReady"


async def test_expired_metadata_is_not_kept(env):
    await serve(env, "staff", type_="SAML")
    expired = federated.idp_metadata().replace("entityID=", 'validUntil="2020-01-01T00:00:00Z" entityID=')
    await env.secret("metadata", **{"idp-metadata.xml": expired})
    await env.settle()
    assert "saml-idp-metadata.xml" not in await env.served_files()


@pytest.mark.slow
@on_keystone
async def test_conflicting_tls_settings_displace_no_directory(env):
    await env.attach("staff", "LDAP")
    await env.attach("lab", "LDAP", url=env.directory_url("ldaps"))
    await env.edit("lab", extraOptions={"tls_req_cert": "never"})
    await env.settle()
    before = await env.served_files()

    await env.edit("staff", ldap={"url": env.directory_url("ldaps")})
    await assert_held(env, before)
    assert await env.reason("Ready", "lab") == "AllReady"


@on_keystone
async def test_public_endpoint_that_cannot_serve_logins_is_held(env):
    before = await serve(env, "staff")
    await env.edit("keystone", KEYSTONE.resource, bootstrap={"publicEndpoint": "https://keystone.acme.test/a~b/v3"})
    await env.settle()
    assert await env.reason("SecretsReady", "keystone", KEYSTONE.resource) == "ConfigError"
    assert await env.served_files() == before
    assert env.cloud.federated.providers["staff"]["enabled"]


async def test_rejected_administrator_fails_the_wait_only_after_an_edit(env):
    await serve(env, "staff")
    env.cloud.password = "changed"
    await env.settle()
    assert is_met(await env.get("staff"), "Ready")

    await env.edit("staff", mappings=env.rules("OIDC", excluded="mallory"))
    await env.settle()
    assert not is_met(await env.get("staff"), "Ready")
    assert not is_met(await env.get("staff"), "MappingsReady")


async def test_backend_is_not_ready_until_its_files_are_published(env):
    await serve(env, "staff")
    await env.delete("cloud-federation", SECRETS)
    await env.secret("cloud-federation", foreign="data")
    await env.edit("staff", oidc={"clientID": "new"})
    await env.settle()
    assert await env.reason("ConfigProjected", "staff") == "WaitingForProjection"
