"""Adopt, reclaim, release and restore on a hand-run Keystone that is in use."""

from contextlib import asynccontextmanager

import pytest
from tests.keystone.external.harness import harness
from tests.real.cloud_in_use import ENDPOINTS, ISSUER, USER_FILTER, cloud_in_use, cloud_objects
from tests.real.directory import CORP, CORP_DOMAIN_CONF, CORP_PASSWORD, CORP_READER

from moorage.core.reclaim import RECLAIM
from moorage.keystone.types.backend import ADOPT, ADOPT_CONFIG

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(900)]

NAMES = ("corp", "acme")


@pytest.fixture(scope="module", params=[30, 25])
def in_use(request, tmp_path_factory):
    with cloud_in_use(tmp_path_factory.mktemp("in-use"), release=request.param) as served:
        yield served


@asynccontextmanager
async def installation(folder, in_use, domain_config="API"):
    async with harness(folder, in_use.cloud.url) as env:
        await env.secret("bind", username=CORP_READER, password=CORP_PASSWORD)
        await env.add_keystone(domainConfig=domain_config)
        yield env


def rules(claim="OIDC-email", *conditions):
    local = {"user": {"name": "{0}"}, "group": {"name": "staff", "domain": {"name": "acme"}}}
    return [{"remote": [{"type": claim}, *conditions], "local": [local]}]


async def declare(env, in_use, user_filter=USER_FILTER, claim="OIDC-email"):
    domain = {"mode": "Adopt"}
    ldap = {"url": in_use.directory.url, "users": {"filter": user_filter}, "groups": {"treeDN": f"ou=empty,{CORP}"}}
    await env.add_ldap(
        annotations={ADOPT_CONFIG: "true"}, domain=domain, ldap=ldap, extraOptions={"pool_retry_max": "2"}
    )

    oidc = {"issuer": ISSUER, "endpoints": ENDPOINTS}
    await env.add_oidc(annotations={ADOPT: "true"}, domain=domain, oidc=oidc, mappings=rules(claim), groups=None)
    await env.converge()


async def reasons(env):
    return {await env.reason("Ready", name) for name in NAMES}


async def delete_all(env):
    for name in NAMES:
        await env.delete(name)
    await env.converge()
    assert [await env.get(name) for name in NAMES] == [None, None]


async def test_adopt_reclaim_and_release(tmp_path, in_use):
    before = cloud_objects(in_use.cloud)
    ids = in_use.user_ids()
    async with installation(tmp_path / "a", in_use) as first, installation(tmp_path / "b", in_use) as second:
        await declare(first, in_use)
        assert (await reasons(first), in_use.user_ids()) == ({"AllReady"}, ids)

        await declare(second, in_use)
        assert await reasons(second) == {"OwnedByAnotherBackend"}
        for name in NAMES:
            await second.follow_advice(RECLAIM, name)
        await first.converge()
        assert (await reasons(first), await reasons(second)) == ({"OwnedByAnotherBackend"}, {"AllReady"})

        await delete_all(second)

    assert (cloud_objects(in_use.cloud), in_use.user_ids()) == (before, ids)


async def test_hold_edit_and_restore(tmp_path, in_use):
    before = cloud_objects(in_use.cloud)
    ids = in_use.user_ids()
    async with installation(tmp_path, in_use) as env:
        await declare(env, in_use, user_filter=None, claim="OIDC-preferred_username")
        assert cloud_objects(in_use.cloud) == before

        await env.edit(ldap={"users": {"filter": USER_FILTER}}, onDelete="Restore")
        await env.edit("acme", mappings=rules(), onDelete="Restore")
        await env.converge()

        await env.edit(ldap={"users": {"filter": "(uid=u0)"}}, extraOptions={"auth_pool_size": "50"})
        await env.edit("acme", mappings=rules("OIDC-email", {"type": "OIDC-preferred_username", "anyOneOf": ["alice"]}))
        await env.converge()
        assert (await reasons(env), in_use.user_ids()) == ({"AllReady"}, ids)
        assert in_use.federated_login("bob").status == in_use.cloud.login("u1", "u1-password", "corp").status == 401

        await delete_all(env)

    assert (cloud_objects(in_use.cloud), in_use.user_ids()) == (before, ids)


@pytest.fixture
def file_domain(in_use):
    cloud = in_use.cloud
    cloud.admin("POST", "/domains", {"domain": {"name": "files"}})
    conf = CORP_DOMAIN_CONF.format(url=in_use.directory.url).replace("id_attribute = uid", "id_attribute = entryUUID")
    (cloud.domains / "keystone.files.conf").write_text(conf)
    cloud.domain_configurations_from_database = False
    cloud.restart()
    yield "files"
    cloud.domain_configurations_from_database = True
    cloud.restart()


async def test_file_with_another_id_attribute_is_held(tmp_path, in_use, file_domain):
    async with installation(tmp_path, in_use, "Files") as env:
        await env.add_ldap(file_domain, domain={"mode": "Adopt"}, ldap={"url": in_use.directory.url})
        await env.converge()
        assert (await env.reason("DomainReady", file_domain), await env.files()) == ("ChangeHeldBack", {})

        await env.edit(file_domain, ldap={"users": {"idAttribute": "entryUUID"}})
        await env.converge()
        assert await env.reason("Ready", file_domain) == "AllReady"
