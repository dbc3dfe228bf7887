"""The settings and traps of a client that differ between Pocket-ID 2 and 3."""

import pytest
from tests.fakes.pocketid import COMPARED, LAST_2X, LATEST, Fake
from tests.fakes.pocketid.model import BUILT_IN_API

from moorage.pocketid.types.instance import KIND as INSTANCE
from moorage.pocketid.types.oidcclient import KIND

from .harness import CALLBACK, INSTANCE_KEY, KEY, add_server_client, create_ready_client, harness
from .tenants import TENANT, create_namespaces, create_tenant_client, ready_status, reconcile_tenant

READY = "True/Reconciled"
SCIM = {"endpoint": "https://wiki.example.org/scim", "tokenSecretRef": {"name": "scim", "key": "token"}}
on_each_version = pytest.mark.parametrize("version", COMPARED)
on_version_2 = pytest.mark.parametrize("version", [LAST_2X])


@pytest.fixture
def version():
    return LATEST


@pytest.fixture
async def env(tmp_path, version):
    async with harness(tmp_path, Fake(version)) as created:
        await created.set_secret("scim", token="first-token")
        yield created


async def settled(env):
    await env.settle()
    return (await env.ready_status())[0]


def provider(env):
    (only,) = env.fake.store.providers.values()
    return only


@on_each_version
@pytest.mark.parametrize("field", ["notes", "description"])
async def test_second_reconcile_writes_nothing(env, field):
    secret = await create_ready_client(
        env, scim=SCIM, callbackUrls=[CALLBACK, CALLBACK], **{field: "Ask the wiki team"}
    )

    assert await settled(env) == READY
    assert env.server_writes() == []
    assert await env.verified_secret() == secret
    assert env.server_client().settings["description"] == "Ask the wiki team"


@on_each_version
async def test_declared_secret_that_looks_generated_is_pushed_once(env):
    await env.set_secret("own", value="pid_cs_0123456789abcdef")
    await create_ready_client(env, clientSecretRef={"name": "own", "key": "value"})

    assert await settled(env) == READY
    assert env.server_writes() == []


@on_each_version
async def test_scim_token_follows_its_secret(env):
    await create_ready_client(env, scim=SCIM)

    await env.set_secret("scim", token="second-token")
    assert (await settled(env), provider(env).token) == (READY, "second-token")

    provider(env).token = ""
    assert (await settled(env), provider(env).token) == (READY, "second-token")

    await env.edit(scim={"tokenSecretRef": None})
    assert (await settled(env), provider(env).token) == (READY, "")


@pytest.mark.parametrize(("field", "attribute"), [("disabled", "disabled"), ("skipGroups", "skip_groups")])
async def test_scim_restriction_stays_until_it_is_lifted(env, field, attribute):
    await create_ready_client(env, scim={**SCIM, field: True})
    assert getattr(provider(env), attribute)

    await env.edit(scim={field: None, "endpoint": "https://other.example.org/scim"})
    assert await settled(env) == "False/RestrictionKept"
    assert (provider(env).endpoint, getattr(provider(env), attribute)) == ("https://other.example.org/scim", True)

    await env.edit(scim={field: False})
    assert (await settled(env), getattr(provider(env), attribute)) == (READY, False)


async def test_certificate_check_returns_when_its_line_is_removed(env):
    await create_ready_client(env, scim={**SCIM, "skipCertVerify": True})
    assert provider(env).skip_cert_verify

    await env.edit(scim={"skipCertVerify": None})
    assert (await settled(env), provider(env).skip_cert_verify) == (READY, False)


@pytest.mark.parametrize(("version", "field"), [(LAST_2X, "disabled"), ("3.1.0", "skipGroups")])
async def test_old_server_gets_no_provider_without_its_restriction(env, field):
    await env.create(scim={**SCIM, field: True})

    assert await settled(env) == "False/UnsupportedVersion"
    assert env.fake.store.providers == {}


@on_version_2
async def test_old_server_gets_no_client_without_its_restriction(env):
    await env.create(deviceCodeEnabled=False)

    assert await settled(env) == "False/UnsupportedVersion"
    assert env.fake.store.clients == {}


async def test_old_build_without_a_version_gets_no_client_without_its_restriction(tmp_path):
    async with harness(tmp_path, Fake("unknown", level=(2, 19))) as env:
        await env.create(deviceCodeEnabled=False)

        assert (await settled(env)).startswith("False/")
        assert env.fake.store.clients == {}


@on_version_2
@pytest.mark.parametrize("spec", [{"deviceCodeEnabled": False}, {"tokenSigningAlg": "ES256"}, {"notes": "n" * 151}])
async def test_unsupported_field_delays_no_other_edit(env, spec):
    await create_ready_client(env)

    await env.edit(callbackUrls=[], **spec)

    assert await settled(env) == "False/UnsupportedVersion"
    assert env.server_client().settings["callbackURLs"] == []


async def test_device_flow_stays_off_until_it_is_turned_on(env):
    await create_ready_client(env, deviceCodeEnabled=False)
    settings = lambda: env.server_client().settings  # noqa: E731
    assert settings()["deviceCodeEnabled"] is False

    await env.edit(deviceCodeEnabled=None)
    assert (await settled(env), settings()["deviceCodeEnabled"]) == ("False/RestrictionKept", False)

    await env.edit(deviceCodeEnabled=True)
    assert (await settled(env), settings()["deviceCodeEnabled"]) == (READY, True)


async def test_signing_algorithm_changes_only_when_it_is_declared(env):
    await create_ready_client(env, tokenSigningAlg="ES256")

    for declared, expected in ((None, "ES256"), ("", "")):
        await env.edit(tokenSigningAlg=declared)
        assert (await settled(env), env.server_client().settings["tokenSigningAlg"]) == (READY, expected)


async def test_disabled_client_stays_disabled_and_is_not_ready(env):
    await create_ready_client(env)
    env.server_client().settings["disabled"] = True

    await env.edit(notes="edited")

    assert await settled(env) == "False/RestrictionKept"
    assert env.server_client().settings["disabled"]


async def test_policy_and_grant_on_the_built_in_api_are_never_erased(env):
    await create_ready_client(env, apiAccess=[])
    id = env.server_client().id
    env.fake.store.policies["minimal"] = {"id": "minimal", "name": "Minimal"}
    env.server_client().settings["claimMappingPolicyId"] = "minimal"
    env.fake.grant_built_in_api(id, ["users:read"])

    await env.edit(notes="edited")

    assert await settled(env) == READY
    assert env.server_client().settings["claimMappingPolicyId"] == "minimal"
    assert (BUILT_IN_API, id) in env.fake.store.grants
    assert "AccessRevoked" not in [event.reason for event in env.events]


async def test_stored_duplicate_callback_delays_no_removal(env):
    add_server_client(env, "web", callbackURLs=[CALLBACK, CALLBACK])

    await env.create(clientID="web", callbackUrls=None, allowedUserGroups=[])

    assert await settled(env) == READY
    assert env.server_client().settings["isGroupRestricted"]


async def test_tenant_cannot_edit_a_client_that_administers_the_server(env):
    await create_namespaces(env, TENANT.namespace)
    await create_tenant_client(env)
    env.fake.grant_built_in_api(env.server_client().id, ["users:write"])
    env.fake.journal.clear()

    await env.client.patch(KIND.resource, TENANT, {"spec": {"callbackUrls": ["https://elsewhere.example.org/cb"]}})
    assert ready_status(await reconcile_tenant(env)) == "False/NotPermitted"
    assert env.server_writes() == []

    await env.client.patch(INSTANCE.resource, INSTANCE_KEY, {"spec": {"adminNamespaces": [TENANT.namespace]}})
    await env.reconcile_instance()
    assert ready_status(await reconcile_tenant(env)) == READY


@pytest.mark.parametrize(
    ("version", "url", "is_reported"),
    [
        (LATEST, "http://wiki.example.org/cb", True),
        (LATEST, "http://localhost:8000/cb", False),
        (LAST_2X, "http://wiki.example.org/cb", False),
    ],
)
async def test_callback_that_the_login_refuses_is_reported(env, url, is_reported):
    await create_ready_client(env, callbackUrls=[url])

    assert ("InsecureCallbackURL" in [event.reason for event in env.events]) == is_reported


@pytest.mark.parametrize(("version", "has_key"), [("3.4.0", False), ("3.5.0", True)])
async def test_secret_has_the_revocation_endpoint_if_the_server_has(env, has_key):
    await create_ready_client(env)

    assert ("revocation_url" in await env.credentials()) == has_key


async def use_client_credentials(env):
    env.fake.place_admin_client("moorage", "secret-of-the-operator")
    await env.set_secret("operator", secret="secret-of-the-operator")
    credentials = {"clientID": {"value": "moorage"}, "clientSecretRef": {"name": "operator", "key": "secret"}}
    external = {"apiKeySecretRef": None, "clientCredentials": credentials}
    await env.client.patch(INSTANCE.resource, INSTANCE_KEY, {"spec": {"external": external}})
    await env.reconcile_instance()


async def test_resource_cannot_lock_the_operator_out(env):
    await use_client_credentials(env)

    await env.create(clientID="moorage")
    assert await settled(env) == "False/AdoptionBlocked"

    await env.edit(secret={"storeClientSecret": False})
    assert await settled(env) == READY

    await env.client.delete(KIND.resource, KEY)
    await env.settle()
    assert await env.stored() is None
    assert env.fake.authenticates("moorage", "secret-of-the-operator")


async def test_client_cannot_read_the_operators_client_secret(env):
    await use_client_credentials(env)

    await env.create(scim={**SCIM, "tokenSecretRef": {"name": "operator", "key": "secret"}})

    assert await settled(env) == "False/SCIMReconcileError"
    assert env.fake.store.providers == {}
