"""A search for grants finds every match or says that it may not, and only a complete search deletes."""

import io
from itertools import product
from types import SimpleNamespace

import pytest
from keystoneauth1.exceptions import BadRequest
from osc_lib.exceptions import CommandError
from tests.delegation.commands import login_of, run
from tests.delegation.workloads.harness import Issuer, grant, log_in, serving_keys
from tests.delegation.workloads.members import member

pytestmark = pytest.mark.slow

SYSTEM = SimpleNamespace(token="system", project_id=None)
ADA, BOB, MANAGER, ZOE = member("ada"), member("bob"), member("manager"), member("zoe", "zoe")


@pytest.fixture
async def cloud(restart, facts, cluster, tmp_path):
    """Grants of every kind in two projects. Each has the name of its grantor and its grantee."""
    ci = Issuer()
    async with serving_keys(ci, tmp_path) as server:
        listed = server.options | {"jwks_uri": f"{ci.url}/keys"}
        node = await restart(**{"workload_issuer.ci": listed}, delegation={"human_grantees": True})
        facts.assigned["manager"] = {"manager", "member"}
        await node.register()

        grants = {}
        for user in (ADA, BOB, ZOE):
            other = ZOE if user is ADA else ADA
            grants[f"{user.id}-heat"] = await node.grant(user)
            grants[f"{user.id}-{other.id}"] = await node.grant(user, grantee_user_id=other.id)
            grants[f"{user.id}-csi"] = await grant(node, user, cluster.grantee())
            grants[f"{user.id}-job"] = await grant(node, user, {"name": "job", "issuer": "ci", "subject": "job"})

        async def search(user, **query):
            page = await node.request("GET", "/v4/service-grants", token=user.token, params=query)
            ids = {item["id"] for item in page["service_grants"]}
            return {name for name, item in grants.items() if item["id"] in ids}, page["complete"]

        yield SimpleNamespace(node=node, search=search, issuer=ci.url, names=set(grants))


def to(grantee):
    return {f"{user}-{grantee}" for user in ("ada", "bob", "zoe")}


async def test_administrator_finds_the_grants_of_an_issuer_a_key_or_a_user(cloud, cluster):
    for issuer in ("ci", cloud.issuer, f"{cloud.issuer}/"):
        assert await cloud.search(SYSTEM, issuer=issuer) == (to("job"), True)

    assert await cloud.search(SYSTEM, key_id=cluster.kid) == (to("csi"), True)
    assert await cloud.search(SYSTEM, key_id=cluster.kid, issuer="ci") == (set(), True)
    assert await cloud.search(SYSTEM, user_id="zoe") == ({"ada-zoe", "zoe-ada", "zoe-heat", "zoe-csi", "zoe-job"}, True)


async def test_complete_search_finds_what_an_administrator_finds(cloud, cluster):
    things = [
        {},
        {"issuer": "ci"},
        {"key_id": cluster.kid},
        {"workload": "csi"},
        {"grantee_client_id": cloud.node.client_ids["heat"]},
        *({parameter: user} for parameter in ("user_id", "grantor_user_id") for user in ("ada", "zoe")),
    ]
    complete = set()

    for thing, project in product(things, [{}, {"project_id": "ada"}]):
        everything, _ = await cloud.search(SYSTEM, **thing, **project)
        for user in (ADA, MANAGER, ZOE):
            found, is_complete = await cloud.search(user, **thing, **project)
            assert found == everything if is_complete else found <= everything, (user.id, thing, project)
            if is_complete:
                complete.add((user.id, *thing, *project))

    assert {("ada", "user_id"), ("ada", "issuer", "project_id"), ("manager", "user_id", "project_id")} <= complete


async def openstack(cloud, user, line):
    return await run(cloud.node, user, line, login_of(user))


async def test_incomplete_search_warns_and_deletes_nothing(cloud):
    _, warning = await openstack(cloud, MANAGER, "list --issuer ci")
    assert "system scope" in warning

    with pytest.raises(CommandError, match="system scope"):
        await openstack(cloud, MANAGER, "delete --issuer ci --yes")
    assert await cloud.search(SYSTEM) == (cloud.names, True)


@pytest.mark.parametrize(
    ("is_terminal", "answer", "deletes"), [(True, "y\n", True), (True, "\n", False), (False, "y\n", False)]
)
async def test_deletion_by_a_search_asks_first(cloud, monkeypatch, is_terminal, answer, deletes):
    monkeypatch.setattr("sys.stdin", SimpleNamespace(isatty=lambda: is_terminal, readline=io.StringIO(answer).readline))

    if deletes:
        _, shown = await openstack(cloud, SYSTEM, "delete --issuer ci")
        assert ("match: 3" in shown, "deleted: 3" in shown) == (True, True)
    else:
        with pytest.raises(CommandError):
            await openstack(cloud, SYSTEM, "delete --issuer ci")

    assert await cloud.search(SYSTEM) == (cloud.names - to("job") if deletes else cloud.names, True)


async def test_stolen_key_logs_in_nowhere_after_one_command(cloud, cluster):
    assert {(await log_in(cloud.node, project, cluster)).status for project in ("ada", "zoe")} == {201}

    await openstack(cloud, SYSTEM, f"delete --key-id={cluster.kid} --yes")

    assert {(await log_in(cloud.node, project, cluster)).status for project in ("ada", "zoe")} == {401}


@pytest.mark.parametrize("search", ["--issuer=", "--key-id=", "--user=", "--project ada", "--issuer ci GRANT"])
async def test_empty_or_mixed_search_deletes_nothing(cloud, search):
    with pytest.raises((CommandError, BadRequest)):
        await openstack(cloud, SYSTEM, f"delete --yes {search}")

    assert await cloud.search(SYSTEM) == (cloud.names, True)
