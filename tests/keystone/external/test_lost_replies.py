"""A write to Keystone whose reply is lost leaves no duplicate, no orphan and no undeclared access."""

import pytest
from tests.keystone.clouds import GROUP_TREE
from tests.keystone.external import in_use
from tests.keystone.external.lost_replies import Scenario, force_any_hold, run
from tests.keystone.roles import group

DELETE = {"deletionPolicy": "Delete"}


async def nothing(_env):
    """Leave the backend as it is."""


async def delete(env):
    await env.delete()


def edit(**spec):
    async def step(env):
        await env.edit(**spec)

    return step


async def attach_provider(env):
    env.cloud.redirect = in_use.LOGIN_PAGE
    await env.add_oidc("corp", domain=DELETE)


async def attach_retained_provider(env):
    """It has no roles, because those of a retained domain depend on how far the backend got."""
    env.cloud.redirect = in_use.LOGIN_PAGE
    await env.add_oidc("corp", groups=[{"name": "staff"}])


async def attach_directory(env):
    ldap = {"groups": GROUP_TREE}
    await env.add_ldap(domain=DELETE, ldap=ldap, groups=[group("staff", "member")])


async def rename(env):
    """The new name changes the users' IDs, so it needs consent."""
    await env.edit(oidc={"identityProviderName": "renamed"})
    await env.converge()
    await force_any_hold(env)


def adopt(kind):
    async def step(env):
        env.cloud.federated.roles.clear()
        env.cloud.federated.role("member")
        in_use.populate(env.cloud, kind)
        await in_use.declare(env, kind, onDelete="Restore")

    return step


def adopt_and_narrow(kind):
    async def step(env):
        await adopt(kind)(env)
        await env.converge()
        await env.edit(**in_use.NARROWER[kind])

    return step


add_roles = edit(groups=[group("staff", "member", "reader"), group("ops", "reader")])
replace_role = edit(groups=[group("staff", "reader")])
restore_role = edit(groups=[group("staff", "member")])
narrow_rules = edit(**in_use.NARROWER["OIDC"])
restore_rules = edit(mappings=in_use.rules())
rename_back = edit(oidc={"identityProviderName": "corp"})
add_filter = edit(**in_use.NARROWER["LDAP"])
remove_filter = edit(ldap={"users": {"filter": None}}, extraOptions=None)

PROVIDER, MAPPING = "/OS-FEDERATION/identity_providers/*", "/OS-FEDERATION/mappings/*"
PROTOCOL, ROLE, CONFIG = f"{PROVIDER}/protocols/*", "/domains/*/groups/*/roles/*", "/domains/*/config"


def quick(name, scenario, *writes):
    """Together, these scenarios send every kind of write in `moorage.openstack.identity`. Each lists its share."""
    return pytest.param(scenario, writes, id=name, marks=pytest.mark.slow)


def further(name, scenario):
    return pytest.param(scenario, (), id=name, marks=pytest.mark.acceptance)


SCENARIOS = [
    quick(
        "provider-attach-delete",
        Scenario(nothing, attach_provider, delete),
        *("POST /domains", "PATCH /domains/*", "POST /groups"),
        *(f"PUT {PROVIDER}", f"PUT {MAPPING}", f"PUT {PROTOCOL}", f"PATCH {PROVIDER}"),
    ),
    quick(
        "provider-role-revert", Scenario(attach_provider, replace_role, restore_role), f"PUT {ROLE}", f"DELETE {ROLE}"
    ),
    quick("provider-rules-revert", Scenario(attach_provider, narrow_rules, restore_rules), f"PATCH {MAPPING}"),
    quick(
        "provider-delete",
        Scenario(attach_provider, delete, nothing),
        *(f"DELETE {PROTOCOL}", f"DELETE {MAPPING}", f"DELETE {PROVIDER}", "DELETE /domains/*"),
    ),
    quick("adopted-provider-rules-delete", Scenario(adopt("OIDC"), narrow_rules, delete), f"PATCH {PROTOCOL}"),
    quick("directory-attach-delete", Scenario(nothing, attach_directory, delete), f"PUT {CONFIG}", f"DELETE {CONFIG}"),
    quick("directory-role-revert", Scenario(attach_directory, replace_role, restore_role), f"PUT {ROLE}"),
    quick(
        "directory-restore",
        Scenario(adopt_and_narrow("LDAP"), delete, nothing),
        *(f"PATCH {CONFIG}", f"DELETE {CONFIG}/ldap/*"),
    ),
    further("provider-attach-role", Scenario(nothing, attach_provider, replace_role)),
    further(
        "provider-attach-rename", Scenario(nothing, attach_provider, edit(oidc={"identityProviderName": "renamed"}))
    ),
    further("provider-roles-revert", Scenario(attach_provider, add_roles, restore_role)),
    further("provider-roles-delete", Scenario(attach_provider, add_roles, delete)),
    further("provider-rename-revert", Scenario(attach_provider, rename, rename_back)),
    further("provider-adopt-delete", Scenario(nothing, adopt("OIDC"), delete)),
    further("provider-restore", Scenario(adopt_and_narrow("OIDC"), delete, nothing)),
    further("directory-attach-role", Scenario(nothing, attach_directory, replace_role)),
    further("directory-attach-filter", Scenario(nothing, attach_directory, add_filter)),
    further("directory-roles-revert", Scenario(attach_directory, add_roles, restore_role)),
    further("directory-roles-delete", Scenario(attach_directory, add_roles, delete)),
    further("directory-filter-revert", Scenario(attach_directory, add_filter, remove_filter)),
    further("directory-filter-delete", Scenario(attach_directory, add_filter, delete)),
    further("directory-delete", Scenario(attach_directory, delete, nothing)),
    further("directory-adopt-delete", Scenario(nothing, adopt("LDAP"), delete)),
    further("adopted-directory-filter-delete", Scenario(adopt("LDAP"), add_filter, delete)),
]


@pytest.mark.parametrize(("scenario", "required_writes"), SCENARIOS)
@pytest.mark.sample(3)
async def test_lost_reply_changes_no_outcome(tmp_path, scenario, required_writes):
    writes, expected = await run(tmp_path / "undisturbed", scenario)
    assert writes
    assert set(writes) >= set(required_writes)
    assert expected["ready"] in (None, "AllReady")

    for lost, write in enumerate(writes):
        _, state = await run(tmp_path / str(lost), scenario, lost)
        assert state == expected, f"after losing the reply to write {lost}, {write}"


@pytest.mark.acceptance
@pytest.mark.parametrize(
    ("scenario", "had_users"),
    [
        pytest.param(Scenario(nothing, attach_retained_provider, delete), False, id="attach"),
        pytest.param(Scenario(attach_retained_provider, rename, delete), True, id="rename"),
    ],
)
async def test_lost_reply_leaves_only_whole_and_disabled_providers(tmp_path, scenario, had_users):
    """A retained provider keeps its users, so which ones remain depends on how far the backend got."""
    writes, expected = await run(tmp_path / "undisturbed", scenario)
    assert len(expected["providers"]) == 1

    for lost, write in enumerate(writes):
        _, state = await run(tmp_path / str(lost), scenario, lost)
        providers = state["providers"]

        assert (state["domains"], state["roles"], state["ready"]) == (expected["domains"], set(), None), write
        assert providers or not had_users, write
        assert state["protocols"] == {(name, "openid"): f"{name}-mapping" for name in providers}, write
        assert set(state["mappings"]) == set(state["protocols"].values()), write
        for is_enabled, remote_ids, _ in providers.values():
            assert not is_enabled, write
            assert all(id.startswith("moorage:none:") for id in remote_ids), write


@pytest.mark.slow
async def test_retained_domain_of_an_unanswered_create_is_inherited(tmp_path):
    async def recreate(env):
        await env.delete()
        await env.converge()
        await attach_retained_provider(env)

    _, state = await run(tmp_path, Scenario(nothing, attach_retained_provider, recreate), lost=0)

    assert state["ready"] == "AllReady"


@pytest.mark.slow
async def test_released_domain_of_an_unanswered_create_gets_no_tag(tmp_path):
    async def release(env):
        await env.edit(onDelete="Release")
        await env.delete()

    _, state = await run(tmp_path, Scenario(nothing, attach_retained_provider, release), lost=0)

    assert (state["ready"], state["domains"]) == (None, [("Default", True, []), ("corp", True, [])])
