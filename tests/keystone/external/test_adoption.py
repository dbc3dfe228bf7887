"""Adopting a directory or a provider changes nothing unannounced."""

import pytest
from tests.keystone.external.harness import BACKENDS, NAMESPACE
from tests.keystone.external.in_use import (
    DOMAIN,
    ENTITY_ID,
    ISSUER,
    LOGIN_PAGE,
    NARROWER,
    adopt,
    objects,
    populate,
    remove,
    rules,
    settings_in_effect,
)
from tests.keystone.external.stub_cloud import BIND_PASSWORD

from moorage.app.resources.deletion_effects import effects
from moorage.core.edits import FORCE_ROLLOUT
from moorage.core.meta import Key
from moorage.keystone.types.backend import ADOPT, ADOPT_CONFIG
from moorage.kube.resources import SECRETS

HOLDS = {"LDAP": "ConfigProjected", "OIDC": "FederationObjectsReady"}


@pytest.fixture(autouse=True)
async def keystone(env):
    await env.add_keystone(domainConfig="API")


@pytest.mark.parametrize(("kind", "marked"), [("LDAP", "domains"), ("OIDC", "providers")])
async def test_equivalent_manifest_adds_only_the_marker(env, kind, marked):
    before = populate(env.cloud, kind)

    await adopt(env, kind)
    await env.edit(annotations={ADOPT: None, ADOPT_CONFIG: None})
    await env.converge()

    assert await env.reason("Ready") == "AllReady"
    assert [name for name, table in objects(env.cloud).items() if table != before[name]] == [marked]
    assert all(
        body["identity_provider"].keys() == {"description"}
        for _, path, body in env.cloud.writes()
        if "providers" in path
    )
    assert BIND_PASSWORD not in repr([await env.get(), env.events])


@pytest.mark.parametrize(
    ("kind", "spec", "path"),
    [
        ("LDAP", {"ldap": {"users": {"filter": None}}}, "spec.ldap.users.filter"),
        ("LDAP", NARROWER["LDAP"], "spec.ldap.users.filter"),
        ("LDAP", {"extraOptions": {"query_scope": "sub"}}, "spec.extraOptions[query_scope]"),
        ("OIDC", {"mappings": rules("OIDC-email")}, "spec.mappings"),
        ("OIDC", NARROWER["OIDC"], "spec.mappings"),
        ("OIDC", {"oidc": {"issuer": "https://other.example.org"}}, "spec.oidc.issuer"),
        ("OIDC", {"oidc": {"protocolID": "oidc"}}, "spec.oidc.protocolID"),
        ("OIDC", {"groups": [{"name": "new", "roleAssignments": [{"role": "member", "domain": True}]}]}, "spec.groups"),
    ],
)
async def test_difference_is_held_until_forced(env, kind, spec, path):
    populate(env.cloud, kind)
    env.cloud.methods += ("oidc",)

    await adopt(env, kind, **spec)
    condition = await env.condition(HOLDS[kind])
    assert condition["reason"] == "ChangeHeldBack"
    assert path in condition["message"]
    assert env.cloud.writes() == []

    await env.follow_advice(FORCE_ROLLOUT)
    assert await env.reason("Ready") == "AllReady"


@pytest.mark.parametrize(("option", "value"), [("page_size", 100), ("user_enabled_mask", 2)])
async def test_omitted_option_is_held(env, option, value):
    populate(env.cloud, "LDAP")
    env.cloud.configs[DOMAIN]["ldap"][option] = value

    await adopt(env, "LDAP")

    assert f"spec.extraOptions[{option}]" in (await env.condition("ConfigProjected"))["message"]
    assert env.cloud.writes() == []


@pytest.mark.parametrize("kind", HOLDS)
async def test_deleting_a_held_adoption_writes_nothing(env, kind):
    populate(env.cloud, kind)
    await adopt(env, kind, onDelete="Delete", **NARROWER[kind])
    assert all(line.startswith("keeps") for line in await effects(env.client, await env.get()))

    await remove(env)

    assert env.cloud.writes() == []


async def test_only_the_trial_gets_a_timeout(env):
    populate(env.cloud, "LDAP")

    await adopt(env, "LDAP")

    sent = [body["config"]["ldap"] for method, _, body in env.cloud.writes() if method == "PUT"]
    assert [ldap.get("pool_connection_timeout") for ldap in sent] == ["10", None]


async def test_edit_keeps_options_without_a_field(env):
    populate(env.cloud, "LDAP")
    await adopt(env, "LDAP")
    env.cloud.configs[DOMAIN]["identity"]["list_limit"] = 70

    await env.edit(**NARROWER["LDAP"])
    await env.converge()

    config = env.cloud.configs[DOMAIN]
    assert "narrow" in config["ldap"]["user_filter"]
    assert (config["identity"]["list_limit"], config["ldap"]["tls_req_cert"]) == (70, "allow")


async def test_id_edit_is_held_before_the_web_server_is_configured(env):
    populate(env.cloud, "OIDC")
    env.cloud.redirect = ""
    await adopt(env, "OIDC")

    await env.edit(mappings=rules("OIDC-email"))
    await env.converge()

    assert "OIDC-email" not in settings_in_effect(env.cloud)
    assert env.cloud.federated.providers["corp"]["enabled"]


async def test_issuer_edits_keep_other_remote_ids(env):
    populate(env.cloud, "OIDC")
    await adopt(env, "OIDC")

    for issuer in ("https://second.example.org", "https://third.example.org", ISSUER):
        await env.edit(oidc={"issuer": issuer})
        await env.converge()
        await env.follow_advice(FORCE_ROLLOUT)
        assert set(env.cloud.federated.providers["corp"]["remote_ids"]) == {ENTITY_ID, issuer}


async def test_forced_rename_keeps_other_protocols(env):
    populate(env.cloud, "OIDC")
    await adopt(env, "OIDC")

    await env.edit(oidc={"identityProviderName": "new"})
    await env.converge()
    await env.follow_advice(FORCE_ROLLOUT)

    assert await env.reason("Ready") == "AllReady"
    assert env.cloud.federated.protocols.keys() == {("corp", "mapped"), ("new", "openid")}
    assert env.cloud.federated.providers["corp"]["enabled"]


@pytest.mark.parametrize(
    ("change", "type_", "reason"),
    [
        (lambda found: found.providers["corp"].update(enabled=False), HOLDS["OIDC"], "AdoptedProviderDisabled"),
        (lambda found: found.providers.clear(), HOLDS["OIDC"], "IdentityProviderNotFound"),
        (lambda found: found.domains[DOMAIN].update(name="renamed"), "Ready", "DomainRenamed"),
    ],
)
async def test_change_by_hand_is_only_reported(env, change, type_, reason):
    populate(env.cloud, "OIDC")
    await adopt(env, "OIDC")
    env.cloud.requests.clear()

    change(env.cloud.federated)
    await env.converge()

    assert await env.reason(type_) == reason
    assert env.cloud.writes() == []


async def test_enabling_created_objects_again_warns(env):
    env.cloud.redirect = LOGIN_PAGE
    await env.add_oidc("corp")
    await env.converge()

    env.cloud.federated.providers["corp"]["enabled"] = False
    env.cloud.domains[env.cloud.domain_id("corp")]["enabled"] = False
    await env.converge()

    assert {"DomainUpdated", "IdentityProviderEnabled"} <= {
        item.reason for item in env.events if item.type == "Warning"
    }


@pytest.mark.parametrize("reconciled", [True, False])
@pytest.mark.parametrize("kind", HOLDS)
async def test_adoption_by_release_0_3_is_released(env, kind, reconciled):
    """That release left the same objects as after creating them, with no tag and another word in the marker."""
    domain = env.cloud.add("corp", id=DOMAIN)
    env.cloud.redirect = LOGIN_PAGE
    await adopt(env, kind)
    domain["tags"] = []
    for provider in env.cloud.federated.providers.values():
        provider["description"] = provider["description"].replace("created", "kept")
    before = settings_in_effect(env.cloud)

    if reconciled:
        await env.converge()
        assert await env.reason("Ready") == "AllReady"
    await remove(env)

    assert settings_in_effect(env.cloud) == before


@pytest.mark.parametrize("kind", HOLDS)
async def test_marker_replaces_a_lost_status(env, kind):
    before = populate(env.cloud, kind)
    await adopt(env, kind)
    await env.client.patch(BACKENDS, Key(NAMESPACE, "corp"), {"status": None}, subresource="status")
    await env.delete("corp-served-status", SECRETS)

    await remove(env, annotations={ADOPT: None, ADOPT_CONFIG: None})

    assert objects(env.cloud) == before


async def test_immutable_domain_is_adopted_without_a_tag(env):
    populate(env.cloud, "LDAP")
    env.cloud.domains[DOMAIN]["options"] = {"immutable": True}
    env.cloud.fail(f"PATCH .*/{DOMAIN}$", 403, times=100)

    await adopt(env, "LDAP")
    await env.edit(**NARROWER["LDAP"])
    await env.converge()

    assert await env.reason("Ready") == "AllReady"


@pytest.mark.parametrize(
    ("attribute", "reason"), [("HTTP_OIDC_ISS", "MappingsApplied"), ("OIDC_CLAIM_iss", "ChangeHeldBack")]
)
async def test_remote_id_attribute_must_be_one_that_apache_sets(env, attribute, reason):
    populate(env.cloud, "OIDC")
    env.cloud.federated.protocols["corp", "openid"]["remote_id_attribute"] = attribute

    await adopt(env, "OIDC")

    condition = await env.condition("MappingsReady")
    assert condition["reason"] == reason
    assert ("spec.oidc.remoteIDAttribute" in condition["message"]) == (reason == "ChangeHeldBack")
