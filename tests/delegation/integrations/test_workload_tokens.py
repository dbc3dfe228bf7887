"""A workload's login with openstacksdk, and its token at the filters of this release and of 0.3.0."""

import json
import subprocess
import sys
from asyncio import to_thread

import pytest
from tests.delegation.integrations.wsgi import protect
from tests.delegation.workloads.harness import CEILING, Issuer, audience, grant, log_in
from tests.real.environments import ROOT
from tests.real.keystone import PASSWORD

import openstack
from moorage_auth.middleware import filter_factory

pytestmark = pytest.mark.e2e
RELEASE_0_3_0 = "c38b39f"


@pytest.fixture
async def service(start):
    return await start(workloads=CEILING)


@pytest.fixture
def filter_options(service, cloud):
    account = {"auth_type": "password", "user_id": cloud.account.id, "password": PASSWORD, "interface": "public"}
    account |= {"project_id": cloud.account.project_id, "auth_url": cloud.url, "www_authenticate_uri": cloud.url}
    return account | {"delegation_public_endpoint": service.public}


@pytest.fixture
def released(tmp_path):
    """A folder with the package of 0.3.0."""
    archive = subprocess.check_output(["git", "archive", f"{RELEASE_0_3_0}:packages/moorage-auth/src"], cwd=ROOT)
    subprocess.run(["tar", "-x"], input=archive, cwd=tmp_path, check=True)
    return tmp_path


def sdk_token(auth):
    options = {"load_yaml_config": False, "load_envvars": False}
    with openstack.connect(auth_type="v3applicationcredential", auth=auth, **options) as connection:
        return connection.authorize()


@pytest.mark.filterwarnings("ignore::PendingDeprecationWarning:openstack")
async def test_openstacksdk_logs_in_and_the_filter_accepts_its_token(service, alice, filter_options, filter_clock):
    cluster = Issuer()
    created = await grant(service, alice, cluster.grantee())
    call = protect(filter_factory, **filter_options)

    auth = {
        "auth_url": f"{service.public}/v3",
        "application_credential_id": f"workload.{alice.project_id}.csi",
        "application_credential_secret": cluster.token(audience(service, alice.project_id)),
    }
    token = await to_thread(sdk_token, auth)

    expected = {"X-User-Id": alice.id, "X-Project-Id": alice.project_id, "X-Roles": "member,reader,actor:workload"}
    expected |= {"X-Actor-Id": f"{alice.project_id}/csi", "X-Grant-Id": created["id"]}
    assert expected.items() <= (await to_thread(call, token)).json.items()

    assert (await service.delete(created, token=alice.token)).status == 204
    filter_clock.advance(5)
    assert (await to_thread(call, token)).status_code == 401


@pytest.mark.acceptance
async def test_released_filter_refuses_only_a_workloads_token(service, cloud, alice, filter_options, released):
    cluster = Issuer()
    await grant(service, alice, cluster.grantee())
    tokens = [
        (await log_in(service, alice.project_id, cluster)).headers["X-Subject-Token"],
        (await service.redeem(await service.grant(alice))).token,
        (await service.exchange(alice.token)).token,
        alice.token,
    ]
    request = {
        "plugins": [("admin_token", {"endpoint": cloud.url, "token": token}) for token in tokens],
        "filters": [
            ("moorage_auth.middleware", filter_options | {"delegation_resolve_tokens": resolve})
            for resolve in (False, True)
        ],
    }

    argv = [sys.executable, "-m", "tests.delegation.releases.inside"]
    options = {"cwd": ROOT, "env": {"PYTHONPATH": str(released)}, "text": True}
    output = await to_thread(subprocess.check_output, argv, input=json.dumps(request), **options)

    assert json.loads(output) == ["401 Unauthorized", alice.id, alice.id, alice.id] * 2
