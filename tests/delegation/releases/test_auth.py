"""moorage-auth with every extra, added to the libraries of each supported release."""

import json
import os
import subprocess
from asyncio import to_thread

import pytest
from tests.delegation.harness import HEAT, TRUST_DOMAIN
from tests.delegation.releases.hosts import AUTH, EXTRAS, ROOT, run_self_contained_tests
from tests.real.keystone import PASSWORD
from tests.real.process import poll
from tests.real.spire import spire
from tests.real.wheels import build_wheel, run, user_environment
from uv import find_uv_bin

from moorage.delegation.spiffe.dev import DevAuthority
from moorage_auth.exceptions import Unavailable
from moorage_auth.plugins.workload_api import jwt_svid

pytestmark = [pytest.mark.acceptance, pytest.mark.timeout(900)]


def installed(venv):
    return set(run(find_uv_bin(), "pip", "freeze", "--python", venv).splitlines())


@pytest.fixture(scope="session")
def wheel(tmp_path_factory):
    return build_wheel(AUTH, tmp_path_factory.mktemp("dist"))


@pytest.fixture(scope="session")
def host(release, wheel, tmp_path_factory):
    """The release's environment, to which moorage-auth is added without constraints, and the packages it had before."""
    venv = tmp_path_factory.mktemp("host")
    release.create_environment(venv)
    before = installed(venv)
    run(find_uv_bin(), "pip", "install", "--python", venv, f"{wheel}[{','.join(EXTRAS)}]")
    return venv, before


@pytest.fixture
def agent(tmp_path):
    """The address of a SPIRE agent that gives this user Heat's SVID. A service started later trusts it."""

    def is_attested():
        try:
            return bool(jwt_svid(socket, "probe", 10))
        except Unavailable:
            return False

    with spire(tmp_path / "spire", TRUST_DOMAIN) as real:
        selector, socket = f"unix:uid:{os.getuid()}", f"unix://{real.agent_socket}"
        real.server("entry", "create", "-parentID", real.agent_id, "-spiffeID", HEAT, "-selector", selector)
        poll(is_attested, what="the agent has the entry")
        DevAuthority.create(tmp_path / "service/dev", TRUST_DOMAIN)
        (tmp_path / "service/dev/bundle.json").write_text(real.server("bundle", "show", "-format", "spiffe"))
        yield socket


def test_installation_changes_no_other_package(host):
    venv, before = host
    [changed] = before ^ installed(venv)
    assert changed.startswith("moorage-auth ")


def test_self_contained_tests_pass(host, tmp_path):
    run_self_contained_tests(host[0], tmp_path)


async def test_tokens_from_the_workload_api_pass_the_middleware(host, agent, start, cloud, alice):
    # This SPIRE release cannot put a jti into JWT-SVIDs.
    service = await start(spiffe={"assertion_jti": "hash_fallback"})
    account = {"auth_type": "password", "user_id": cloud.account.id, "password": PASSWORD, "interface": "public"}
    account |= {"project_id": cloud.account.project_id, "www_authenticate_uri": cloud.url}
    filters = [
        ("moorage_auth.middleware", account | {"auth_url": cloud.url, "delegation_public_endpoint": service.public}),
        ("keystonemiddleware.auth_token", account | {"auth_url": f"{service.public}/services/image/v3"}),
    ]
    shared = {"auth_url": service.internal, "domain_id": "default", "bundle": str(service.directory / "dev/ca.pem")}

    async def users_seen(*plugins):
        argv = [host[0] / "bin/python", "-m", "tests.delegation.releases.inside"]
        options = {"input": json.dumps({"plugins": plugins, "filters": filters}), "env": user_environment()}
        result = await to_thread(subprocess.run, argv, cwd=ROOT, capture_output=True, text=True, **options)
        assert result.returncode == 0, result.stderr
        return json.loads(result.stdout)

    x509 = shared | {"workload_api_socket": agent}
    assert [alice.id] * 6 == await users_seen(
        ("v4servicegrant", x509 | {"grant_id": (await service.grant(alice))["id"]}),
        ("v4onbehalfof", x509 | {"token": alice.token}),
        ("admin_token", {"endpoint": cloud.url, "token": alice.token}),
    )
    await service.admin("DELETE", "clients/heat")
    await service.register("magnum", jwt=True, spiffe_ids=[HEAT])
    jwt = shared | {"assertion_source": agent, "grant_id": (await service.grant(alice, "magnum"))["id"]}
    assert [alice.id] * 2 == await users_seen(("v4servicegrant", jwt))


async def test_commands_manage_a_grant(host, service, cloud, alice, tmp_path):
    login = {"OS_AUTH_URL": cloud.url, "OS_USER_ID": alice.id, "OS_PASSWORD": PASSWORD}
    login |= {"OS_PROJECT_ID": alice.project_id, "OS_DELEGATION_ENDPOINT": service.public}
    environment = user_environment() | login | {"HOME": str(tmp_path)}

    async def openstack(words):
        return await to_thread(run, host[0] / "bin/openstack", *words.split(), cwd=tmp_path, env=environment)

    grant = json.loads(await openstack("service grant create heat --role member -f json"))
    assert (grant["grantee"], grant["roles"]) == ("heat", ["member"])
    assert json.loads(await openstack(f"service grant show {grant['id']} -f json")) == grant
    assert (await openstack("service grant list -f value -c ID")).split() == [grant["id"]]
    await openstack(f"service grant delete {grant['id']}")
    assert (await service.redeem(grant)).error == (400, "invalid_grant")
