"""Both command lines take a name wherever they take an ID, and refuse one that is unknown or ambiguous."""

import json
import uuid
from asyncio import to_thread

import pytest
from keystoneauth1.identity.v3 import Token
from osc_lib.exceptions import CommandError
from tests.delegation.commands import invoke, run
from tests.delegation.workloads import harness as workloads

from moorage.core.errors import InputError, RefusedError

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.filterwarnings("ignore:.*[Ii]nflux")]
REFUSED = (InputError, CommandError)


@pytest.fixture
async def service(start):
    service = await start(workloads=workloads.CEILING, delegation={"human_grantees": True})
    await service.set_policy(display_name="Heat")
    return service


@pytest.fixture
def user(cloud):
    """Their project has their name, which is an email address."""
    name = f"{uuid.uuid4().hex[:8]}@example.org"
    return cloud.user("member", name=name, project_id=cloud.create("project", name=name))


@pytest.fixture
def moorage(service, cloud):
    def moorage(line, user=None, output="-o json"):
        env = {"OS_AUTH_TYPE": "v3token", "OS_AUTH_URL": cloud.url, "OS_DELEGATION_ENDPOINT": service.public}
        if user:
            env |= {"OS_TOKEN": user.token, "OS_PROJECT_ID": user.project_id}
        else:
            env |= {"OS_TOKEN": cloud.system_token, "OS_SYSTEM_SCOPE": "all"}
        return to_thread(invoke, f"{line} {output}", **env)

    return moorage


@pytest.fixture(params=[pytest.param("moorage", marks=pytest.mark.acceptance), "openstack"])
def listed(request, service, cloud, moorage):
    """The IDs of the grants that a user or the system administrator lists."""

    async def listed(options, user=None):
        if request.param == "moorage":
            return [grant["id"] for grant in await moorage(f"grant list {options}", user)]

        auth = None if user else Token(cloud.url, cloud.system_token, system_scope="all")
        output, _ = await run(service, user, f"list {options.replace('--client', '--service')} -f json", auth)
        return [row["ID"] for row in json.loads(output)]

    return listed


async def test_filters_take_names(service, listed, user, alice):
    filters = f"--grantor {user.name} --project {user.name}@Default --client heat"
    await service.grant(alice)
    assert await listed(filters, user) == []

    grant = await service.grant(user)
    to_cluster = await workloads.grant(service, user, workloads.Issuer().grantee())
    await service.update(enabled=False)
    assert await listed(filters) == await listed(filters, user) == [grant["id"]]
    assert await listed(f"--workload {user.name}/csi", user) == [to_cluster["id"]]


async def test_unknown_values_are_errors(listed, alice):
    for option in ("--grantor", "--project", "--client"):
        for value in ("nobody", "''"):
            with pytest.raises(REFUSED, match=f"^({option}|--service): "):
                await listed(f"{option} {value}", alice)

    with pytest.raises(REFUSED, match="--grantor: no user"):
        await listed(f"--grantor {alice.project_id}")
    with pytest.raises(REFUSED, match="--workload: is empty"):
        await listed("--workload ''", alice)


async def test_scripts_can_confirm_that_no_grant_is_left(service, cloud, listed, user, alice):
    await service.grant(alice)
    cloud.call("DELETE", f"/users/{user.id}")

    assert await listed(f"--grantor {user.id}") == []
    assert await listed("--workload stopped", alice) == []

    _, warnings = await run(service, alice, "list --workload stopped")
    assert warnings.startswith("Warning: --workload: ")


@pytest.mark.parametrize("listed", ["openstack"], indirect=True)
async def test_a_shared_name_needs_its_domain(service, cloud, listed, user):
    grant = await service.grant(user)
    twin = cloud.user(name=user.name, domain_id=cloud.create("domain", name=f"of-{user.id}"))

    with pytest.raises(REFUSED, match=f"--grantor: several users.*{twin.id}"):
        await listed(f"--grantor {user.name}")
    assert await listed(f"--grantor {user.name}@Default --domain Default") == [grant["id"]]
    assert await listed(f"--grantor {user.name}@of-{user.id}") == []


@pytest.mark.parametrize("listed", ["moorage"], indirect=True)
async def test_deleted_users_and_projects_are_found(service, cloud, listed, user):
    grant = await service.grant(user)
    cloud.call("DELETE", f"/users/{user.id}")
    cloud.call("DELETE", f"/projects/{user.project_id}")
    cloud.user(name=user.id)

    assert await listed(f"--grantor {user.id} --project {user.project_id}") == [grant["id"]]
    assert await listed(f"--grantor {user.name} --project {user.name}") == [grant["id"]]

    cloud.user(name=user.name)
    with pytest.raises(REFUSED, match="--grantor: several users"):
        await listed(f"--grantor {user.name}")


@pytest.mark.acceptance
async def test_other_arguments_take_names(service, cloud, moorage, user):
    grant = await moorage(f"grant create heat --role {cloud.roles['member']}", user)
    assert (await moorage("client show Heat --domain Default"))["provider_id"] == "heat"
    assert (await moorage(f"client update {service.client_ids['heat']} --enable"))["provider_id"] == "heat"
    assert await moorage("key list --domain Default")

    await service.set_policy(display_name="Orchestration")
    audit = f"audit --config {service.directory}/delegation.conf --user {user.name}"
    assert {event["target"]["id"] for event in await moorage(f"{audit} --client heat")} == {grant["id"]}
    with pytest.raises(InputError, match=r"--user: .*--os-cloud"):
        invoke(audit)
    with pytest.raises(InputError, match="--map: no user"):
        await moorage("trusts --map nobody=heat")

    to_user = await moorage(f"grant create --user {user.name}", cloud.user("admin"))
    assert to_user["grantee"]["user_id"] == user.id

    await workloads.grant(service, user, workloads.Issuer().grantee())
    await run(service, user, f"delete --workload csi --project {user.name}")
    assert [item["id"] for item in await moorage("grant list", user)] == [grant["id"]]


@pytest.mark.parametrize("program", ["moorage", "openstack"])
async def test_one_command_deletes_the_grants_from_and_to_a_user(service, cloud, user, alice, moorage, program):
    kept = await service.grant(alice)
    ended = [await service.grant(user), await service.grant(alice, grantee_user_id=user.id)]
    line = f"delete --user {user.id} --yes"

    def delete(caller):
        if program == "moorage":
            return moorage(f"grant {line}", caller, output="")
        return run(service, caller, line, None if caller else Token(cloud.url, cloud.system_token, system_scope="all"))

    with pytest.raises((RefusedError, CommandError), match="system scope"):
        await delete(alice)
    await delete(None)

    assert [(await service.redeem(ended[0])).status, (await service.redeem(kept)).status] == [400, 200]
    assert (await service.show(ended[1], token=alice.token)).status == 404
