"""Both controllers hold back an edit that changes IDs. Every reconcile starts without memory, as after a restart."""

import pytest
from tests.keystone.backend.harness import BACKENDS, KEY, RULES, conditions, harness
from tests.keystone.backend.waiting import settle
from tests.keystone.service import federated, given
from tests.keystone.service.harness import api_server, keystone_harness

from moorage.apiserver.patch import merge_patch
from moorage.app.resources.status import held_change
from moorage.core.edits import FORCE_ROLLOUT
from moorage.core.meta import Key, annotations_of
from moorage.core.spent_force import force_annotations
from moorage.keystone.backend.admission import _edit_warnings
from moorage.keystone.backend.rollout.identity_gate import gate
from moorage.keystone.service.config.conf import ConfigInputs, config_files, overridden
from moorage.keystone.types.backend import KIND
from moorage.keystone.types.service import KIND as KEYSTONE
from moorage.openstack.config.oslo import ConfigFault
from moorage.openstack.kinds import DEPLOYMENT

HELD, PROJECTED = "False/ChangeHeldBack", "True/ConfigProjected"
BY_MAIL = {"users": {"idAttribute": "mail"}}
BY_SUBJECT = [{"remote": [{"type": "HTTP_OIDC_SUB"}], "local": [{"user": {"name": "{0}"}}]}]


@pytest.fixture
async def env(tmp_path):
    async with harness(tmp_path) as opened:
        yield opened


async def roll_out(env):
    await settle(env)
    await env.attach(KEY.name)
    await settle(env)
    assert await projected(env) == PROJECTED


async def projected(env):
    await settle(env)
    return conditions(await env.stored())["ConfigProjected"]


async def annotate(env, value):
    await env.client.patch(BACKENDS, KEY, {"metadata": {"annotations": {FORCE_ROLLOUT: value}}})


async def force(env):
    await annotate(env, held_change(await env.stored()).revision)
    await roll_out(env)


async def test_an_id_attribute_is_held_while_the_directory_is_unreachable(env):
    await env.backend()
    await roll_out(env)
    await env.edit(ldap=BY_MAIL)
    events = []
    await settle(env, events)
    assert await projected(env) == HELD
    assert "ChangeHeldBack" in [event.reason for event in events]
    assert (await env.stored())["status"]["heldChange"]["fields"] == ["spec.ldap.users.idAttribute"]
    await env.edit(ldap={"users": {"idAttribute": None}})
    assert await projected(env) == PROJECTED


async def test_a_revision_forces_only_its_own_edit(env):
    await env.backend()
    await roll_out(env)
    await env.edit(ldap=BY_MAIL)
    assert await projected(env) == HELD
    await force(env)
    await env.edit(ldap={"users": {"idAttribute": "uid"}})
    assert await projected(env) == HELD


async def test_true_forces_nothing(env):
    await env.backend()
    await roll_out(env)
    await annotate(env, "true")

    stored = await env.stored()
    edited = KIND.parse(merge_patch(stored, {"spec": {"ldap": BY_MAIL}}))
    assert "held back until forced" in " ".join(_edit_warnings(edited, stored))

    await env.edit(ldap=BY_MAIL)
    assert await projected(env) == HELD


async def name_the_revision(env):
    await settle(env)
    await annotate(env, (await env.stored())["status"]["heldChange"]["revision"])


async def test_only_user_ids_in_effect_need_confirmation(env):
    await env.backend()
    await env.edit(ldap={"groups": {"treeDN": "ou=groups"}})
    await roll_out(env)

    await env.edit(ldap={"groups": {"idAttribute": "gidNumber"}})
    assert await projected(env) == HELD
    await force(env)
    assert "IDChangeForced" not in str(await env.stored())

    await env.edit(ldap=BY_MAIL)
    await name_the_revision(env)
    await settle(env)
    assert "IDChangeForced" not in str(await env.stored())

    await roll_out(env)
    assert "IDChangeForced" in str(await env.stored())


async def force_by_command(env):
    stored = await env.stored()
    annotations = force_annotations(stored, held_change(stored).revision)
    await env.client.patch(BACKENDS, KEY, {"metadata": {"annotations": annotations}})
    await roll_out(env)


@pytest.mark.parametrize(("changed", "stays"), [("users", True), ("groups", False)])
async def test_later_edit_ends_a_force_unless_user_ids_await_confirmation(env, changed, stays):
    await env.backend()
    await env.edit(ldap={"groups": {"treeDN": "ou=groups"}})
    await roll_out(env)

    await env.edit(ldap={changed: {"idAttribute": "entryUUID"}})
    assert await projected(env) == HELD
    await force_by_command(env)
    assert FORCE_ROLLOUT in annotations_of(await env.stored())

    await env.edit(ldap={"pool": {"size": 7}})
    await roll_out(env)

    stored = await env.stored()
    assert conditions(stored)["Ready"].startswith("True")
    assert (FORCE_ROLLOUT in annotations_of(stored)) == stays
    assert ("IDChangeForced" in str(stored)) == stays


async def test_an_edit_is_held_while_the_backend_is_not_mounted(env):
    await env.backend()
    await roll_out(env)
    await env.detach_all()
    await env.edit(ldap=BY_MAIL)
    assert await projected(env) == HELD


async def test_a_group_attribute_is_remembered_without_groups(env):
    await env.backend()
    for groups in ({"treeDN": "ou=groups,dc=corp"}, None):
        await env.edit(ldap={"groups": groups})
        await roll_out(env)
    await env.edit(ldap={"groups": {"treeDN": "ou=groups,dc=corp", "idAttribute": "gidNumber"}})
    assert await projected(env) == HELD


@pytest.mark.parametrize(("edit", "result"), [({}, PROJECTED), (BY_MAIL, HELD)])
async def test_a_backend_of_an_earlier_release_is_compared_with_its_files(env, edit, result):
    await env.backend()
    await roll_out(env)
    await env.client.patch(BACKENDS, KEY, {"status": {"accepted": None}}, subresource="status")
    await env.edit(ldap=edit)
    assert await projected(env) == result


async def test_a_provider_of_an_earlier_release_is_not_renamed(env):
    await env.oidc()
    await roll_out(env)
    await env.client.patch(BACKENDS, KEY, {"status": {"accepted": None}}, subresource="status")
    await env.edit(oidc={"identityProviderName": "other"})
    assert await projected(env) == HELD
    assert list(env.stub.federated.providers) == ["acme"]


async def test_an_unreadable_ldap_option_is_held_even_if_forced(env):
    await env.backend()
    await roll_out(env)
    await env.edit(extraOptions={"use_auth_pool": "maybe"})
    await annotate(env, "true")
    assert await projected(env) == HELD


async def test_a_backend_that_was_never_served_is_not_held(env):
    await env.oidc()
    await settle(env)
    await env.edit(mappings=BY_SUBJECT)
    await roll_out(env)


@pytest.mark.parametrize(
    "edit",
    [
        {"oidc": {"identityProviderName": "other"}},
        {"oidc": {"protocolID": "mapped"}},
        {"oidc": {"issuer": "https://127.0.0.1:1/other"}},
        {"mappings": BY_SUBJECT, "groups": [{"name": "new", "roleAssignments": [{"role": "reader", "domain": True}]}]},
    ],
)
async def test_a_held_federation_edit_writes_nothing_to_keystone(env, edit):
    await env.oidc()
    await roll_out(env)
    env.stub.requests.clear()
    await env.edit(**edit)
    assert await projected(env) == HELD
    assert env.stub.writes() == []
    await force(env)
    assert env.stub.writes()


async def test_a_force_of_a_new_issuer_lasts_until_it_is_rolled_out(env):
    await env.oidc()
    await roll_out(env)
    await env.edit(oidc={"issuer": "https://127.0.0.1:1/other"})
    await name_the_revision(env)
    await settle(env)

    await roll_out(env)

    assert env.stub.federated.providers["acme"]["remote_ids"] == ["https://127.0.0.1:1/other"]


async def test_removing_all_rules_disables_logins_during_a_hold(env):
    await env.oidc()
    await roll_out(env)
    await env.edit(oidc={"identityProviderName": "other"}, mappings=None)
    assert await projected(env) == HELD
    assert {name: item["enabled"] for name, item in env.stub.federated.providers.items()} == {"acme": False}


def for_teams(*teams):
    return [{**RULES[0], "remote": [*RULES[0]["remote"], {"type": "HTTP_OIDC_GROUPS", "anyOneOf": list(teams)}]}]


async def test_a_narrower_rule_applies_during_a_hold(env):
    await env.oidc(mappings=for_teams("staff", "contractors"))
    await roll_out(env)

    await env.edit(oidc={"protocolID": "mapped"}, mappings=for_teams("staff"))

    assert await projected(env) == HELD
    assert "contractors" not in str(env.stub.federated.mappings)
    assert "staff" in str(env.stub.federated.mappings)
    assert (await env.stored())["status"]["accepted"]["settings"]["mappings"] == for_teams("staff")


@pytest.mark.parametrize("request_", ["GET /v3/domains", "PATCH /v3/OS-FEDERATION/mappings"])
async def test_a_removal_is_recorded_only_once_keystone_has_it(env, request_):
    await env.oidc(mappings=for_teams("staff", "contractors"))
    await roll_out(env)
    before = (await env.stored())["status"]["accepted"]

    env.stub.fail(request_, 500, times=-1)
    await env.edit(oidc={"protocolID": "mapped"}, mappings=for_teams("staff", "auditors"))
    await settle(env)
    assert (await env.stored())["status"]["accepted"] == before

    env.stub.failures.clear()
    await settle(env)
    assert (await env.stored())["status"]["accepted"]["settings"]["mappings"] == for_teams("staff")


async def test_removed_clients_and_shorter_limits_apply_during_a_hold(env):
    await env.oidc(oidc={"oauth2JWT": {"enabled": True, "audiences": ["ci", "old"], "clientIDs": ["cli"]}})
    await roll_out(env)
    before = (await env.stored())["status"]["accepted"]

    bearer = {"audiences": ["ci", "new"], "clientIDs": None, "maxTokenAgeSeconds": 300}
    await env.edit(oidc={"protocolID": "mapped", "sessionSeconds": 120, "oauth2JWT": bearer})
    assert await projected(env) == HELD
    assert (await env.stored())["status"]["accepted"] == before

    served = gate(KIND.parse(await env.stored())).backend
    assert gate(served).backend == served
    await env.mount(served)
    await env.rolled_out()

    assert await projected(env) == HELD
    oidc = (await env.stored())["status"]["accepted"]["settings"]["oidc"]
    assert oidc["oauth2JWT"] == {"enabled": True, "audiences": ["ci"], "maxTokenAgeSeconds": 300}
    assert (oidc["protocolID"], oidc["sessionSeconds"]) == ("openid", 120)


async def test_the_claim_is_remembered_without_rules(env):
    await env.oidc()
    await roll_out(env)
    await env.edit(mappings=None)
    await settle(env)
    await env.edit(mappings=BY_SUBJECT)
    assert await projected(env) == HELD
    assert not env.stub.federated.providers["acme"]["enabled"]
    await env.edit(mappings=RULES)
    await roll_out(env)


@pytest.mark.parametrize(
    ("short", "edit"),
    [
        ({"url": "ldap://127.0.0.1:1"}, {"ldap": {**BY_MAIL, "bindCredentialsSecretRef": {"name": "missing"}}}),
        ({"url": "ldap://127.0.0.1:1"}, {"extraOptions": {"use_auth_pool": "maybe"}}),
        ({"type": "OIDC"}, {"oidc": {"identityProviderName": "other", "clientSecretRef": {"name": "missing"}}}),
    ],
)
async def test_the_pods_keep_the_accepted_settings(tmp_path, short, edit):
    async with (
        api_server(tmp_path) as client,
        keystone_harness(client, "held", spec={"federation": federated.FEDERATION}) as cluster,
    ):
        backend, key = given.backend({"name": "corp", **short}), Key("held", "corp")
        if backend["spec"].get("oidc"):
            endpoints = dict.fromkeys(("authorizationEndpoint", "tokenEndpoint", "jwksURI"), "https://127.0.0.1:1/")
            backend["spec"]["oidc"] |= {"endpoints": endpoints}
            backend["spec"]["oidc"].pop("providerMetadataURL", None)
        settings = {
            name: value for name, value in backend["spec"].items() if name not in ("keystoneRef", "domain", "type")
        }
        await cluster.put(KIND.resource, backend | {"status": backend["status"] | {"accepted": {"settings": settings}}})
        await cluster.drive()
        assert (await cluster.conditions())["IdentityBackendsReady"] == ("True", "AllBackendsProjected")
        before = await client.get(DEPLOYMENT, cluster.key)
        await client.patch(KIND.resource, key, {"spec": edit})
        await cluster.drive()
        assert await client.get(DEPLOYMENT, cluster.key) == before


@pytest.mark.slow
async def test_the_pods_keep_their_id_generator_until_forced(tmp_path):
    async with api_server(tmp_path) as client, keystone_harness(client, "held") as cluster:
        await cluster.drive()
        before = await client.get(DEPLOYMENT, cluster.key)
        edit = {"spec": {"extraConfig": {"identity_mapping": {"generator": "other"}}}}
        await client.patch(KEYSTONE.resource, cluster.key, edit)
        await cluster.drive()
        assert (await cluster.conditions())["SecretsReady"] == ("False", "ConfigError")
        assert await client.get(DEPLOYMENT, cluster.key) == before
        forced = {FORCE_ROLLOUT: held_change(await cluster.keystone()).revision}
        await client.patch(KEYSTONE.resource, cluster.key, {"metadata": {"annotations": forced}})
        await cluster.drive()
        assert (await cluster.conditions())["Ready"] == ("True", "AllReady")


def rendered(extra, running="", **metadata):
    keystone = given.keystone({"extraConfig": extra}, **metadata)
    return config_files(keystone, ConfigInputs(running=running))["keystone.conf"].decode()


def test_another_id_generator_is_held_until_forced():
    extra, running = {"identity_mapping": {"generator": "other"}}, rendered({})
    with pytest.raises(ConfigFault) as held:
        rendered(extra, running)
    forced = rendered(extra, running, annotations={FORCE_ROLLOUT: held.value.held.revision})
    assert rendered(extra, forced) == forced
    with pytest.raises(ConfigFault):
        rendered({}, forced, annotations={FORCE_ROLLOUT: held.value.held.revision})


def test_an_unreadable_option_is_held_unless_it_already_runs():
    extra = {"token": {"cache_time": "1h"}}
    with pytest.raises(ConfigFault, match="cache_time"):
        rendered(extra, rendered({}))
    assert "cache_time = 1h" in rendered(extra, "[token]\ncache_time = 1h\n")


def test_a_stored_admin_token_is_dropped_and_reported():
    extra = {"DEFAULT": {"admin_token": "hunter2"}}
    assert rendered(extra) == rendered({})
    [reported] = overridden(given.keystone({"extraConfig": extra}), ConfigInputs())
    assert reported.startswith("[DEFAULT] admin_token")
