"""The real `openstack` command against the real service."""

import json
from asyncio import to_thread
from datetime import UTC, datetime, timedelta

import pytest
from keystoneauth1.session import Session
from keystoneauth1.token_endpoint import Token
from tests.real.glance import OpenStackClient
from tests.real.keystone import PASSWORD

from moorage_auth.osc.client import Client

pytestmark = pytest.mark.e2e


@pytest.fixture(scope="module")
def program(tmp_path_factory):
    return OpenStackClient.install(tmp_path_factory.mktemp("openstack"))


@pytest.fixture
async def service(start):
    return await start(delegation={"human_grantees": True})


@pytest.fixture
def run(program, service, cloud):
    """Run `openstack service grant ...`, and return its JSON output or, if it should fail, its error message."""

    async def run(arguments, user=cloud.alice, *, noun="grant", fails=False, endpoint=service.public):
        login = {
            "OS_AUTH_URL": cloud.url,
            "OS_USER_ID": user.id,
            "OS_PASSWORD": PASSWORD,
            "OS_PROJECT_ID": user.project_id,
        }
        words = f"service {noun} {arguments} {'-f json' if noun == 'grant' and not fails else ''}".split()
        result = await to_thread(program.run, *words, **login, OS_DELEGATION_ENDPOINT=endpoint)
        assert bool(result.returncode) == fails, result.stderr
        return result.stderr if fails else json.loads(result.stdout or "null")

    return run


async def test_create_show_list_and_delete(run, service, cloud):
    day = (datetime.now(UTC) + timedelta(days=2)).date()
    grant = await run(
        f"create {service.client_ids['heat']} --role member --role {cloud.roles['operator']} --expiration {day} --description stack"
    )
    assert (grant["grantee"], sorted(grant["roles"]), grant["description"]) == ("heat", ["member", "operator"], "stack")
    assert grant["expires_at"].startswith(f"{day}T00:00:00")
    assert await run(f"show {grant['id']} --os-delegation-endpoint {service.public}/v4", endpoint="") == grant

    to_bob = await run(f"create --user {cloud.bob.id}")
    assert [row["ID"] for row in await run("list --received", cloud.bob)] == [to_bob["id"]]
    assert [row["Description"] for row in await run("list --service heat --enabled --long")] == ["stack"]

    assert "1 of 2" in await run(f"delete unknown {grant['id']}", fails=True)
    assert (await service.redeem(grant)).error == (400, "invalid_grant")


@pytest.mark.acceptance
async def test_revoke_operations(run, service, cloud):
    user = cloud.user("member")
    first, second = [await service.exchange(user.login(user.scope)) for _ in range(2)]
    await run(f"revoke --audit-id={first.claims['delegation_context']['root_jti']}", user, noun="operation")
    assert [(await service.renew(chain.token)).status for chain in (first, second)] == [400, 200]
    await run("revoke heat", user, noun="operation")
    assert (await service.renew(second.token)).error == (400, "invalid_grant")


@pytest.mark.acceptance
async def test_errors_name_the_fix(run, service):
    assert "OS_DELEGATION_ENDPOINT" in await run("list", endpoint="", fails=True)
    await service.register("twin", delegation={"display_name": "heat"})
    assert service.client_ids["twin"] in await run("create heat", fails=True)


@pytest.mark.acceptance
async def test_lists_follow_pagination(service, alice):
    created = [(await service.grant(alice))["id"] for _ in range(3)]
    client = Client(Session(Token(service.public, alice.token)), service.public)
    assert sorted(grant["id"] for grant in await to_thread(list, client.grants(limit="2"))) == sorted(created)
