"""`moorage delegation` against a running service and a real Keystone."""

import asyncio
import json
import re
import subprocess
import sys

import pytest
import requests
from click.testing import CliRunner
from tests.delegation.commands import invoke
from tests.delegation.harness import configure, spiffe_id
from tests.delegation.workloads import harness as workloads
from tests.real.keystone import PASSWORD
from tests.real.ports import free_port
from tests.real.process import Command, running

from moorage.cli.delegation import command
from moorage.core.errors import InputError, RefusedError
from moorage.delegation import server
from moorage.delegation.bootstrap import create_store
from moorage.delegation.config import load_config

# openstacksdk warns about its own InfluxDB defaults whenever it reads a cloud.
pytestmark = [pytest.mark.e2e, pytest.mark.filterwarnings("ignore:.*[Ii]nflux")]


@pytest.fixture
def run(service, cloud, tmp_path):
    """Run a command as the system administrator from clouds.yaml, or as a user from the OS_* variables."""
    auth = {"auth_url": cloud.url, "username": "admin", "password": PASSWORD, "user_domain_id": "default"}
    (tmp_path / "clouds.yaml").write_text(json.dumps({"clouds": {"system": {"auth": auth | {"system_scope": "all"}}}}))

    def run(line, user=None, **options):
        env = {"OS_CLOUD": "system", "OS_CLIENT_CONFIG_FILE": str(tmp_path / "clouds.yaml")}
        if user:
            env = {
                "OS_AUTH_URL": cloud.url,
                "OS_USER_ID": user.id,
                "OS_PASSWORD": PASSWORD,
                "OS_PROJECT_ID": user.project_id,
            }
        return asyncio.to_thread(invoke, line, OS_DELEGATION_ENDPOINT=service.public, **env, **options)

    return run


async def test_a_workloads_grants_follow_keystone_and_appear_in_commands(start, cloud, run, service):
    cluster = workloads.Issuer()
    first = cloud.user("member", "operator")
    second = cloud.user("member", project_id=first.project_id)
    node = await start(workloads=workloads.CEILING, oauth2={"public_endpoint": service.public})
    grants = [await workloads.grant(node, user, cluster.grantee()) for user in (first, second, second)]

    token = (await workloads.log_in(node, first.project_id, cluster))["token"]
    assert (token["user"]["id"], [role["name"] for role in token["roles"]]) == (
        first.id,
        ["member", "reader", "actor:workload"],
    )
    cloud.call("DELETE", f"/users/{first.id}")
    assert (await workloads.log_in(node, first.project_id, cluster))["token"]["user"]["id"] == second.id

    assert (await run("grant list --workload csi", second)).count("workload csi") == 3
    assert grants[2]["id"] in await run(f"grant delete {grants[1]['id']}", second, stream="stderr")
    assert (await node.request("DELETE", f"/v4/workloads/{first.project_id}/gone", token=second.token)).status == 404
    assert (await node.events("service_grant.revoke"))[-1]["target"]["id"] == f"{first.project_id}/gone"
    by_name = CliRunner().invoke(command, ["audit", "--workload=csi", f"--config={node.directory}/delegation.conf"])
    assert by_name.exit_code == 2
    log = await run(f"audit --workload {first.project_id}/csi --config {node.directory}/delegation.conf")
    assert log.count("service_grant.redeem") == 2


async def test_clients_grants_keys_and_audit(service, alice, run):
    svid, config = spiffe_id("aodh"), f"--config {service.directory}/delegation.conf"
    await run(f"client create aodh --jwt --spiffe-id {svid} --service-grants --max-role reader --max-grant-lifetime 1h")
    policy = (await run("client update aodh --unset max-grant-lifetime --rate-burst 5 -o json"))["delegation"]
    assert (policy["max_grant_lifetime"], policy["token_rate_limit"]["burst"]) == (None, 5)
    assert svid in await run("client list")
    for line in ("client list", "key rotate"):
        with pytest.raises(RefusedError, match="not its name"):
            await run(f"{line} --domain Nowhere")
    assert svid in await run("client show aodh")
    grant = await run("grant create aodh --expires-in 2h -o json", alice)
    assertion = invoke(f"dev-svid {svid} {config} --audience {service.public}/v4/oauth2/default/token").strip()
    assert (await service.redeem(grant, assertion=assertion))["scope"] == "reader"
    listed = await run("grant list --enabled", alice)
    assert grant["id"] in listed
    assert grant["grantee"]["client_id"] not in listed, "a service is shown by name"
    assert alice.id in listed
    assert not {alice.id, alice.project_id} & set((await run("grant list --enabled --names", alice)).split())
    with pytest.raises(RefusedError, match="system-scoped"):
        await run("key rotate", alice)
    assert (await run("key rotate -o json"))["kid"] in await run("key list")
    for flags, withdraws in {"--keep-previous": False, "--revoke-jti stolen": False, "": True}.items():
        staged = (await run(f"key rotate --emergency {flags} -o json"))["emergency"]
        assert staged["withdraw_previous"] == withdraws
    with pytest.raises(RefusedError, match="another administrator"):
        await run(f"key confirm {staged['rotation_id']}")
    await run("client delete aodh --yes")
    assert "grantee_removed" in await run(f"grant show {grant['id']}", alice)
    assert grant["id"] in await run(f"grant delete {grant['id']}", alice, stream="stderr")
    (line,) = [line for line in invoke(f"audit {config} --grant {grant['id']}").splitlines() if "redeem" in line]
    assert {alice.id, svid} <= set(line.split())
    named = await run(f"audit {config} --grant {grant['id']} --names --os-cloud system")
    assert not {alice.id, svid, grant["grantee"]["client_id"]} & set(named.split())


async def test_a_replaced_ceiling_is_reported_and_can_be_corrected(service, alice, run):
    with pytest.raises(InputError, match="no ceiling"):
        await run("client update heat --add-max-role admin")
    await run("client update heat --max-role member --max-role reader")
    grant = await service.grant(alice)
    assert "no longer hold member, reader" in await run("client update heat --max-role admin", stream="stderr")
    assert (await service.redeem(grant)).error == (403, "grant_disabled")
    assert "paused: role_above_ceiling" in await run("grant list", alice)
    for role, problem in (("admin", "last role"), ("member", "not in the ceiling")):
        with pytest.raises(InputError, match=problem):
            await run(f"client update heat --remove-max-role {role}")
    assert await run("client update heat --add-max-role member --add-max-role reader", stream="stderr") == ""
    assert (await service.redeem(grant))["scope"] == "member reader"
    await run("client update heat --remove-max-role member")
    assert (await service.redeem(grant))["scope"] == "reader"


@pytest.mark.parametrize("scope", ["system", "project"])
async def test_a_new_configuration_revokes_the_grants_of_a_deleted_credential(start, cloud, alice, tmp_path, scope):
    account, directory = cloud.account, tmp_path / "new"
    if scope == "system":
        account = cloud.user()
        for role in ("reader", "service"):
            account.assign(role, on="system")
    (tmp_path / "password").write_text(PASSWORD)
    flags = f"--auth-url {cloud.url} --username {account.name} --password-file {tmp_path}/password"
    flags += " --project-name service" if scope == "project" else ""
    await asyncio.to_thread(invoke, f"init {directory} --dev {flags}")
    config = load_config(directory / "delegation.conf")
    assert not config.delegation.model_fields_set, "init must write no protection that another file would lack"
    keystone = config.keystone.model_dump(include={"username", "project_name"})
    service = await start(keystone=keystone)
    id, token = alice.application_credential(unrestricted=True)
    grant, unrelated = await service.grant(alice, token=token), await service.grant(alice)
    issued = (await service.redeem(grant)).token
    cloud.call("DELETE", f"/users/{alice.id}/application_credentials/{id}")
    assert not (await service.introspect(issued))["active"]
    assert (await service.redeem(grant)).error == (403, "grant_disabled")
    assert (await service.state(grant), (await service.redeem(unrelated)).status) == ("revoked", 200)


@pytest.mark.parametrize("off", [(), ("cascade_app_cred", "actor_labels")])
def test_check_warns_only_about_protections_that_are_turned_off(cloud, tmp_path, off):
    asyncio.run(create_store(configure(tmp_path, cloud.url, delegation=dict.fromkeys(off, False))))
    argv = [sys.executable, "-m", "moorage.cli", "delegation", "check"]
    result = subprocess.run(argv, cwd=tmp_path, capture_output=True, text=True, check=True)
    assert re.findall(r"warning: delegation\.(\w+)", result.stderr) == list(off)


async def test_the_trust_report_proposes_grants_that_work(service, cloud, alice, run):
    trustee = cloud.user()
    plain, counted = alice.trust(trustee), alice.trust(trustee, remaining_uses=3, roles=[{"name": "operator"}])
    await service.set_policy(max_role_ids=["member", "reader"])
    rows = {row["trust_id"]: row for row in await run(f"trusts --map {trustee.name}=heat -o json")}
    assert (rows[counted]["service_grant"], len(rows[counted]["notes"])) == (None, 2)
    assert await service.ctx.store.scan("grant/", limit=1) == []
    assert (await service.redeem(await service.grant(alice, **rows[plain]["service_grant"])))[
        "scope"
    ] == "member reader"


def test_the_policy_override_stops_new_trusts_only(cloud, alice):
    existing, path = alice.trust(cloud.bob), cloud.server.folder / "etc" / "policy.yaml"
    original = path.read_text()
    path.write_text(original + invoke("policy keystone-no-trusts"))
    try:
        with pytest.raises(AssertionError, match="identity:create_trust"):
            alice.trust(cloud.bob)
        assert cloud.bob.login({"OS-TRUST:trust": {"id": existing}})
    finally:
        path.write_text(original)


async def test_check_accepts_a_system_reader_and_names_what_others_lack(cloud, tmp_path):
    account, passed = cloud.user(), []
    config = configure(tmp_path, cloud.url, keystone={"username": account.name, "project_name": None})
    await create_store(config)
    for role, problem in (("reader", "refused the login"), ("service", "denied identity:list_revoke_events")):
        with pytest.raises(InputError, match=problem):
            await server.check(config, passed.append)
        account.assign(role, on="system")
    await server.check(config, passed.append)
    assert passed.count("Keystone account") == 1


def test_init_and_serve_start_a_service_even_while_keystone_is_down(tmp_path):
    (tmp_path / "password").write_text("secret\n")
    public, internal, monitoring, keystone = (f"127.0.0.{number}:{free_port()}" for number in range(1, 5))
    init = f"init {tmp_path} --dev --auth-url http://{keystone} --password-file {tmp_path}/password"
    invoke(f"{init} --public-address {public} --internal-address {internal}")
    key = (tmp_path / "master.key").read_bytes()
    with pytest.raises(InputError, match="already exists"):
        invoke(init)
    invoke(f"init {tmp_path}")
    assert (tmp_path / "master.key").read_bytes() == key
    with (tmp_path / "delegation.conf").open("a") as file:
        file.write(f"[interface_metrics]\ntcp_address = {monitoring}\n")
    serve = Command("serve", [sys.executable, "-m", "moorage.cli", "delegation", "serve"], tmp_path)
    with running(serve, port=int(monitoring.partition(":")[2])) as process:
        assert requests.get(f"http://{public}/readyz").status_code == 200
        assert requests.get(f"http://{public}/v4/service-grants", headers={"X-Auth-Token": "x"}).status_code == 503
        assert "/v4/service-grants" in requests.get(f"http://{public}/v4/openapi.json").json()["paths"]
        assert requests.get(f"http://{public}/metrics").status_code == 404
        assert 'dependency="Keystone"' in requests.get(f"http://{monitoring}/metrics").text
        assert process.stop() == 0


async def test_a_grant_is_limited_to_a_service(run, service, alice):
    created = await run(f"grant create {service.client_ids['heat']} --service image -o json", alice)

    assert (await service.redeem(created)).claims["aud"] == ["openstack-apis:default:image"]
    assert "image" in await run("grant list", alice)


def test_check_names_a_role_that_imitates_a_label(cloud, tmp_path):
    role_id = cloud.create("role", name="actor:robot")
    asyncio.run(create_store(configure(tmp_path, cloud.url)))

    argv = [sys.executable, "-m", "moorage.cli", "delegation", "check"]
    result = subprocess.run(argv, cwd=tmp_path, capture_output=True, text=True, check=True)
    cloud.call("DELETE", f"/roles/{role_id}")

    assert "'actor:robot'" in result.stderr
