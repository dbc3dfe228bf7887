"""A second installation changes nothing until it is told to reclaim the first one's objects."""

import pytest
from tests.keystone.external.harness import harness
from tests.keystone.external.in_use import LOGIN_PAGE, NARROWER, adopt, objects, populate, remove
from tests.keystone.external.scenarios import DELETE
from tests.keystone.external.stub_cloud import BIND_PASSWORD

from moorage.app.resources.deletion_effects import effects
from moorage.core.reclaim import RECLAIM

both_kinds = pytest.mark.parametrize("kind", ["LDAP", "OIDC"])


@pytest.fixture
async def second(env, tmp_path, request):
    env.cloud.redirect = LOGIN_PAGE
    async with harness(tmp_path / "second", env.cloud.url, cloud=env.cloud, probe=env.probe) as other:
        for installation in (env, other):
            await installation.add_keystone(domainConfig=getattr(request, "param", "API"))
        yield other


async def create(env, kind, **spec):
    await (env.add_ldap if kind == "LDAP" else env.add_oidc)("corp", domain=DELETE, **spec)
    await env.converge()


@both_kinds
async def test_conflict_changes_nothing(env, second, kind):
    populate(env.cloud, kind)
    await adopt(env, kind)
    env.cloud.requests.clear()

    await adopt(second, kind, onDelete="Delete", **NARROWER[kind])
    assert await second.reason("Ready") == "OwnedByAnotherBackend"
    assert all(line.startswith("keeps") for line in await effects(second.client, await second.get()))
    await remove(second)

    assert env.cloud.writes() == []


@both_kinds
async def test_reclaimed_adoption_is_released(env, second, kind):
    before = populate(env.cloud, kind)
    await adopt(env, kind)
    await adopt(second, kind)

    await second.follow_advice(RECLAIM)
    assert await second.reason("Ready") == "AllReady"
    await remove(second)

    assert objects(env.cloud) == before


@both_kinds
@pytest.mark.parametrize("tagged", [True, False], ids=["current", "release-0.3"])
async def test_one_annotation_reclaims_created_objects(env, second, kind, tagged):
    await create(env, kind)
    if not tagged:
        env.cloud.domains[env.cloud.domain_id("corp")]["tags"] = []
    await create(second, kind)
    assert await second.reason("DomainReady") == "DomainAlreadyExists"

    await second.follow_advice(RECLAIM)
    assert await second.reason("Ready") == "AllReady"

    env.cloud.requests.clear()
    await env.converge()
    assert await env.reason("Ready") == "OwnedByAnotherBackend"
    await remove(env)
    assert env.cloud.writes() == []

    await remove(second)
    assert list(env.cloud.domains) == ["default"]


@both_kinds
async def test_reclaim_with_an_outdated_manifest_is_held(env, second, kind):
    await create(env, kind, **NARROWER[kind])
    await create(second, kind)

    await second.follow_advice(RECLAIM)

    assert "ChangeHeldBack" in {item["reason"] for item in (await second.get())["status"]["conditions"]}
    assert "narrow" in repr(objects(env.cloud))


@pytest.mark.parametrize("second", ["Files"], indirect=True)
async def test_reclaimed_file_is_published(env, second):
    env.cloud.from_database = False
    env.cloud.files["corp"] = {"url": "ldap://directory.test", "password": BIND_PASSWORD}
    await create(env, "LDAP")
    await create(second, "LDAP")

    await second.follow_advice(RECLAIM)
    await env.converge()

    assert await second.reason("Ready") == "AllReady"
    assert await second.files() == await env.files() != {}


@both_kinds
@pytest.mark.slow
async def test_only_the_same_installation_inherits_a_retained_domain(env, second, kind):
    await create(env, kind)
    domain = env.cloud.domain_id("corp")
    await remove(env, domain={"deletionPolicy": "Retain"})

    await create(second, kind)
    assert await second.reason("DomainReady") == "DomainAlreadyExists"

    await create(env, kind)
    assert await env.reason("Ready") == "AllReady"
    assert env.cloud.domain_id("corp") == domain


@pytest.mark.slow
async def test_another_directory_does_not_inherit_a_retained_domain(env):
    await env.add_keystone(domainConfig="API")
    await create(env, "LDAP")
    await remove(env, domain={"deletionPolicy": "Retain"})
    env.cloud.requests.clear()

    await create(env, "LDAP", ldap={"users": {"treeDN": "ou=guests,dc=corp,dc=example,dc=org"}})
    assert await env.reason("DomainReady") == "ChangeHeldBack"
    await remove(env)

    assert env.cloud.writes() == []
