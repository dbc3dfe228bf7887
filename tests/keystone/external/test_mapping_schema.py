"""An adopted mapping keeps its schema version, which decides whether a login revokes roles."""

import pytest
from tests.keystone.external.harness import BACKENDS, NAMESPACE
from tests.keystone.external.in_use import NARROWER, objects, remove, rules
from tests.keystone.external.mappings import PROJECT, adopt_with, edit, in_effect, with_project

from moorage.core.edits import FORCE_ROLLOUT
from moorage.core.meta import Key

OWN = "corp-moorage-mapping"


@pytest.mark.parametrize(("version", "with_domain"), [("1.0", "2.0"), ("2.0", "2.0"), ("3.0", "3.0")])
async def test_edits_keep_the_version(env, version, with_domain):
    env.cloud.federated.default_schema = "3.0" if version == "1.0" else "1.0"
    await adopt_with(env, version)

    await edit(env, mappings=with_project({"name": "lab", "domain": {"name": "corp"}}))
    assert (in_effect(env)["id"], in_effect(env)["schema_version"]) == (OWN, with_domain)

    await edit(env, **NARROWER["OIDC"])
    assert in_effect(env)["schema_version"] == version


@pytest.mark.parametrize(("entry", "domain"), [({"domain": {"name": "tenants"}}, "tenants"), ({}, "corp")])
async def test_users_and_projects_keep_their_default_domain(env, entry, domain):
    await adopt_with(env, "2.0", with_project(PROJECT, domain={"name": domain}))

    await edit(env, mappings=with_project(PROJECT, {"type": "OIDC-ou"}, **entry))

    [local] = in_effect(env)["rules"][0]["local"]
    assert local["user"]["domain"] == local["projects"][0]["domain"] == {"name": domain}


async def test_version_raised_by_hand_survives_a_reverted_edit(env):
    await adopt_with(env, "1.0")
    await edit(env, **NARROWER["OIDC"])
    in_effect(env)["schema_version"] = "3.0"

    await edit(env, mappings=rules())
    await env.follow_advice(FORCE_ROLLOUT)  # the revert omits a condition

    assert in_effect(env)["schema_version"] == "3.0"
    assert "narrow" not in repr(in_effect(env))


async def test_renamed_provider_keeps_the_version(env):
    await adopt_with(env, "3.0")

    await edit(env, oidc={"identityProviderName": "renamed"})
    await env.follow_advice(FORCE_ROLLOUT)

    assert env.cloud.federated.mappings["renamed-mapping"]["schema_version"] == "3.0"


async def test_restore_recreates_a_deleted_mapping_with_its_version(env):
    await adopt_with(env, "3.0")
    await edit(env, **NARROWER["OIDC"])
    original = env.cloud.federated.mappings.pop("corp-mapping")

    await remove(env, onDelete="Restore")

    assert in_effect(env) == original


async def test_restore_onto_a_downgraded_mapping_is_refused(env):
    await adopt_with(env, "3.0")
    await edit(env, onDelete="Restore", **NARROWER["OIDC"])
    env.cloud.federated.mappings["corp-mapping"]["schema_version"] = "2.0"

    await env.delete()
    await env.converge()

    assert await env.reason("Ready") == "RestoreRefused"


async def test_downgrade_by_an_earlier_release_is_repaired(env):
    await adopt_with(env, "3.0")
    await edit(env, **NARROWER["OIDC"])
    expected = objects(env.cloud)

    in_effect(env)["schema_version"] = "2.0"
    status = {"adoption": {"original": {"schema_version": None}}}
    await env.client.patch(BACKENDS, Key(NAMESPACE, "corp"), {"status": status}, subresource="status")
    await env.converge()

    assert objects(env.cloud) == expected
    assert (await env.get())["status"]["adoption"]["original"]["schema_version"] == "3.0"
