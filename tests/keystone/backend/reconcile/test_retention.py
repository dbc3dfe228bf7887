"""Deleting a federated backend disables its provider and locks its users, and a returning backend gets them back."""

import pytest
from tests.keystone.clouds import open_cloud
from tests.keystone.external.harness import BACKENDS
from tests.keystone.stub_provider import ISSUER, StubProvider

from moorage.apiserver.patch import merge_patch
from moorage.core.edits import FORCE_ROLLOUT, held_change_of
from moorage.keystone.access.accounts import rules_in_effect
from moorage.keystone.backend.settings.mappings.exported import NOBODY
from moorage.keystone.types.backend import ADOPT

pytestmark = pytest.mark.slow
both_kinds = pytest.mark.parametrize("env", ["Keystone", "ExternalKeystone"], indirect=True)
both_modes = pytest.mark.parametrize("mode", ["Manage", "Adopt"])


@pytest.fixture
async def env(request, tmp_path):
    async with open_cloud(tmp_path, is_external=getattr(request, "param", "") != "Keystone") as opened:
        opened.provider = StubProvider()
        yield opened


def is_usable(user):
    return rules_in_effect(user) != (("password",),)


async def create(env, spec, name="staff", annotations=None):
    await env.create(BACKENDS, name, metadata={"annotations": annotations or {}}, spec=spec)
    await env.settle()


async def delete(env, name="staff"):
    await env.delete(name)
    await env.settle()
    assert await env.get(name) is None


async def attach(env, mode="Manage", **changes):
    """Bring the backend `staff` to Ready, and return its spec."""
    await env.attach("staff", "OIDC")
    spec = merge_patch((await env.get("staff"))["spec"], changes)
    spec["domain"]["mode"] = mode
    await env.delete("staff")
    if mode == "Adopt":
        env.cloud.add("staff")

    await create(env, spec)
    assert await env.reason("Ready", "staff") == "AllReady"
    return spec


@both_kinds
@both_modes
async def test_users_are_locked_and_return_with_their_backend(env, mode):
    spec = await attach(env, mode)
    found = env.cloud.federated
    ann, suspended, leaver = (found.log_in("staff", name) for name in ("ann", "suspended", "leaver"))
    found.users["a" * 32] = linked = ann | {"id": "a" * 32}
    ann["options"] = {"multi_factor_auth_rules": [["openid", "totp"]]}
    suspended["enabled"] = False

    await delete(env)
    assert [is_usable(user) for user in (ann, suspended, leaver, linked)] == [False, True, False, True]
    assert (found.providers["staff"]["enabled"], ann["enabled"], len(found.protocols)) == (False, True, 1)
    leaver["enabled"] = False

    await create(env, spec)
    assert await env.reason("Ready", "staff") == "AllReady"
    assert (found.providers["staff"]["enabled"], found.providers["staff"]["remote_ids"]) == (True, [ISSUER])
    assert (ann["options"]["multi_factor_auth_rules"], is_usable(leaver)) == ([["openid", "totp"]], False)

    await env.edit("staff", groups=[{"name": "staff"}])
    await env.settle()
    assert not found.granted()


@both_kinds
@both_modes
async def test_backend_with_other_user_ids_is_held_until_forced(env, mode):
    spec = await attach(env, mode)
    ann = env.cloud.federated.log_in("staff", "ann")
    await delete(env)

    spec["mappings"][0]["local"][0]["user"]["name"] = "x-{0}"
    await create(env, spec, annotations={ADOPT: "true"})
    held = held_change_of(await env.get("staff"))
    assert (held.cause, is_usable(ann), env.cloud.federated.providers["staff"]["enabled"]) == (
        "AdoptionDiffers",
        False,
        False,
    )

    await env.edit("staff", annotations={FORCE_ROLLOUT: held.revision})
    await env.settle()
    assert (await env.reason("Ready", "staff"), is_usable(ann)) == ("AllReady", True)


async def test_held_backend_deletes_no_retained_user(env):
    spec = await attach(env, "Adopt")
    env.cloud.federated.log_in("staff", "ann")
    await delete(env)

    await create(env, merge_patch(spec, {"oidc": {"protocolID": "mapped"}, "onDelete": "Delete"}))
    await delete(env)

    assert len(env.cloud.federated.users) == len(env.cloud.federated.providers) == 1


async def test_backend_of_another_domain_does_not_get_the_provider(env):
    spec = await attach(env)
    ann = env.cloud.federated.log_in("staff", "ann")
    await delete(env)

    await create(env, merge_patch(spec, {"domain": {"name": "other"}, "oidc": {"protocolID": "mapped"}}))

    assert (await env.reason("FederationObjectsReady", "staff"), is_usable(ann)) == ("ForeignFederationObject", False)


@both_kinds
async def test_issuer_is_free_for_another_backend(env):
    spec = await attach(env)
    await delete(env)

    await create(
        env, merge_patch(spec, {"domain": {"name": "other"}, "oidc": {"identityProviderName": "other"}}), "other"
    )

    assert await env.reason("Ready", "other") == "AllReady"


@both_kinds
@pytest.mark.parametrize("setting", [{"onDelete": "Delete"}, {"domain": {"deletionPolicy": "Delete"}}])
async def test_stated_deletion_leaves_no_direct_role(env, setting):
    await attach(env, "Adopt", **setting)
    found = env.cloud.federated
    found.user_assignments.append({"user": found.log_in("staff", "ann"), "role": {"id": "1"}, "scope": {"system": {}}})

    await delete(env)

    assert (found.providers, found.mappings, found.users, found.user_assignments) == ({}, {}, {}, [])


async def test_shared_provider_stays_enabled_and_admits_only_its_other_users(env):
    spec = await attach(env)
    found = env.cloud.federated
    found.protocols["staff", "saml2"] = {"id": "saml2", "mapping_id": "theirs"}
    ann, bob = found.log_in("staff", "ann"), found.log_in("staff", "bob", "saml2")

    await delete(env)
    assert (found.providers["staff"]["enabled"], found.providers["staff"]["remote_ids"]) == (True, [ISSUER])
    assert (found.mappings["staff-mapping"]["rules"], is_usable(ann), is_usable(bob)) == (NOBODY, False, True)

    await create(env, spec)
    assert (await env.reason("Ready", "staff"), is_usable(ann)) == ("AllReady", True)


async def test_deletion_waits_until_the_users_are_locked(env):
    await attach(env)
    ann = env.cloud.federated.log_in("staff", "ann")
    env.cloud.fail("PATCH /v3/users", 500, times=1000)

    await env.delete("staff")
    await env.settle()
    assert await env.reason("Ready", "staff") == "FederationTeardownFailed"

    env.cloud.failures.clear()
    await env.settle()
    assert (await env.get("staff"), is_usable(ann)) == (None, False)


async def test_user_whom_keystone_protects_is_reported(env):
    await attach(env)
    env.cloud.federated.log_in("staff", "ann")
    env.cloud.fail("PATCH /v3/users", 403, times=1000)

    await delete(env)

    assert ("Warning", "FederatedUsersChanged") in [(event.type, event.reason) for event in env.events]
