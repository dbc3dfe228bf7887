"""Mapping rules that name objects which do not exist. Each `settle` starts a new operator."""

from copy import deepcopy

import pytest
from tests.keystone.clouds import open_cloud
from tests.keystone.roles import group
from tests.keystone.stub_provider import StubProvider

from moorage.core.edits import FORCE_ROLLOUT, held_change_of
from moorage.core.health import health_of

pytestmark = pytest.mark.slow
OWN = {"name": "staff"}


def project(*roles, name="lab"):
    return {"projects": [{"name": name, "roles": [{"name": role} for role in roles]}]}


def rule(env, excluded="nobody", **local):
    [built] = env.rules("OIDC", excluded)
    built["local"][0] |= {"group": {"name": "staff", "domain": OWN}} | project("member") | local
    return built


@pytest.fixture
async def env(request, tmp_path):
    async with open_cloud(tmp_path, is_external=getattr(request, "param", "") != "Keystone") as opened:
        opened.provider = StubProvider()
        await opened.attach("staff", "OIDC")
        assert await declare(opened, rule(opened)) is None
        opened.cloud.federated.project("lab", await domain_id(opened))
        yield opened


async def domain_id(env):
    return (await env.get("staff"))["status"]["domainID"]


async def held(env):
    await env.settle()
    return held_change_of(await env.get("staff"))


async def declare(env, *rules, **spec):
    await env.edit("staff", mappings=list(rules), **spec)
    return await held(env)


async def force(env, revision):
    await env.edit("staff", annotations={FORCE_ROLLOUT: revision})
    return await held(env)


async def verdict(env):
    await env.settle()
    return health_of(await env.get("staff")).verdict


def in_effect(env):
    return deepcopy(env.cloud.federated.mappings["staff-mapping"]["rules"])


@pytest.mark.parametrize("env", ["Keystone", "ExternalKeystone"], indirect=True)
async def test_typos_keep_the_working_rules(env):
    before = in_effect(env)
    typos = {
        "no role membr": project("member", "membr"),
        "no project lba": project("member", name="lba"),
        "no group staf,": {"group": {"name": "staf", "domain": OWN}},
        "no domain stuff": {"group": {"name": "staff", "domain": {"name": "stuff"}}},
        "no group has the ID 12": {"group": {"id": "12"}},
    }

    for message, local in typos.items():
        assert (await declare(env, rule(env, **local))).cause == "MappingRejected"
        assert message in str(await env.condition("Ready", "staff"))
        assert (await verdict(env), in_effect(env)) == ("Working", before)

    assert await declare(env, rule(env)) is None
    assert await env.reason("Ready", "staff") == "AllReady"


async def test_names_that_need_not_exist_yet(env):
    env.cloud.federated.role("ours", domain=await domain_id(env))
    added = {"projects": project("member")["projects"] + project("ours", name="new")["projects"]}

    assert await declare(env, rule(env, groups="later", domain=OWN, **added)) is None
    assert await declare(env, rule(env, **project("{0}", name="home-{0}"))) is None
    assert await declare(env, rule(env, group={"name": "team", "domain": OWN}), groups=[{"name": "team"}]) is None


async def test_hold_outlasts_failed_lookups_and_ends_with_the_role(env):
    before = in_effect(env)
    await declare(env, rule(env, **project("octavia")))

    for path, status in (("/roles", 503), ("/domains", 503), ("/roles", 403)):
        env.cloud.fail(f"GET /v3{path}", status, times=1000)
        assert ((await held(env)).cause, in_effect(env)) == ("MappingRejected", before)
        env.cloud.failures.clear()

    env.cloud.federated.role("octavia")
    assert await held(env) is None
    assert "octavia" in repr(in_effect(env))


@pytest.mark.parametrize(
    ("path", "status", "waits"), [("/roles", 503, True), ("/domains", 503, True), ("/roles", 403, False)]
)
async def test_edit_while_lookups_fail(env, path, status, waits):
    before = in_effect(env)
    env.cloud.fail(f"GET /v3{path}", status, times=1000)
    await declare(env, rule(env, **project("membr")), groups=[OWN])
    env.cloud.failures.clear()

    assert await verdict(env) == ("Working" if waits else "Failing")
    assert (in_effect(env) == before) is waits


async def test_held_group_causes_no_repeated_bind(env):
    await declare(env, rule(env, group={"id": "12"}))
    env.cloud.fail("GET /v3/groups/12", 500, times=1000)
    env.cloud.requests.clear()

    assert [(await held(env)).cause for _ in range(2)] == ["MappingRejected"] * 2
    assert [path for _, path, _ in env.cloud.requests].count("/v3/groups/12") == 1


async def test_removals_do_not_wait(env):
    await declare(env, rule(env, "guests", **project("reader", name="secrets")), rule(env))

    assert await declare(env, rule(env, "mallory", **project("membr")), groups=[OWN])

    [kept] = in_effect(env)
    assert kept["local"][0]["projects"] == [item | {"domain": OWN} for item in project("member")["projects"]]
    assert "mallory" in repr(kept["remote"])
    assert not env.cloud.federated.granted()


async def test_rule_that_a_held_one_restricts_waits_too(env):
    before = in_effect(env)
    assert await declare(env, rule(env), rule(env, **project("reader")), rule(env, "staff", **project("membr")))
    assert in_effect(env) == before


async def test_merged_rules_both_stay(env):
    await declare(env, rule(env, "ann"), rule(env, "bob"))
    assert await declare(env, rule(env, **project("membr")))
    assert len(in_effect(env)) == 2


@pytest.mark.parametrize("env", ["Keystone"], indirect=True)
async def test_claim_of_a_kept_rule_stays_protected(env):
    guarded = rule(env)
    guarded["remote"].append({"type": "HTTP_TEAM", "anyOneOf": ["ops"]})
    await declare(env, guarded)
    files = await env.served_files()

    assert await declare(env, rule(env, **project("membr")))
    assert await env.served_files() == files


async def test_corrected_rule_is_not_held_for_the_condition_that_it_replaced(env):
    assert await declare(env, rule(env, "mallory", **project("membr")))

    assert await declare(env, rule(env, "mallory")) is None


async def test_one_force_covers_rules_and_secret(env):
    await env.secret("client", clientSecret="mistyped")
    change = await declare(env, rule(env, **project("membr")))
    assert [item.cause for item in change.each] == ["ProviderRejects", "MappingRejected"]

    assert await force(env, change.revision) is None
    assert health_of(await env.get("staff")).reason == "MappedObjectMissing"


@pytest.mark.parametrize("ids_first", [False, True])
async def test_force_covers_rules_and_ids(env, ids_first):
    change = await declare(env, rule(env, user={"name": "x-{0}"}, **project("membr")))
    if ids_first:
        change = await force(env, change.each[0].revision)

    assert await force(env, change.revision) is None
    assert "membr" in repr(in_effect(env))


async def test_deleted_role_fails_and_holds_no_repair(env):
    role = env.cloud.federated.role("octavia")
    await declare(env, rule(env, **project("octavia")))
    del env.cloud.federated.roles[role]
    assert await verdict(env) == "Failing"

    env.cloud.fail("GET /v3/roles", 503, times=1000)
    assert await verdict(env) == "Failing"
    env.cloud.failures.clear()

    assert await declare(env, rule(env, **project("membr"))) is None
    assert await declare(env, rule(env)) is None
    assert await verdict(env) == "Working"


@pytest.mark.parametrize("env", ["Keystone", "ExternalKeystone"], indirect=True)
async def test_misspelt_group_keeps_its_roles_until_forced(env):
    for typo in ("staf", "stuff"):
        change = await declare(env, rule(env), groups=[group(typo, "member")])
        assert env.cloud.federated.granted() == {("staff", "member", "")}
        assert (change.cause, await env.reason("MappingsReady", "staff")) == ("SuspectedTypo", "ChangeHeldBack")
    assert [item["name"] for item in env.cloud.federated.groups.values()] == ["staff"]

    assert await force(env, change.revision) is None
    assert env.cloud.federated.granted() == {("stuff", "member", "")}


async def test_renamed_group_keeps_its_roles_while_its_rule_is_held(env):
    await declare(env, rule(env, group={"name": "taem", "domain": OWN}), groups=[group("team", "member")])
    assert env.cloud.federated.granted() == {("staff", "member", "")}

    assert await declare(env, rule(env, group={"name": "team", "domain": OWN})) is None
    assert env.cloud.federated.granted() == {("team", "member", "")}
