"""Tokens from real kube-apiservers that have the same issuer URL and the same service account."""

from contextlib import contextmanager

import pytest
from joserfc import jws
from orjson import loads
from osc_lib.exceptions import CommandError
from tests.delegation.static_keystone import static_user
from tests.delegation.workloads.harness import ACCOUNT, CLUSTER, audience, grant, grant_id, present, validate
from tests.real.certificates import signing_pair
from tests.real.kubernetes import BIN, kubernetes
from tests.real.service_accounts import ServiceAccount

from moorage_auth.osc.cluster import Cluster

pytestmark = pytest.mark.acceptance

REFUSED = (401, "unauthorized")


@contextmanager
def running_cluster(folder, *signing_keys):
    with kubernetes(folder, controllers="", signing_keys=signing_keys) as cluster:
        yield ServiceAccount(cluster)


@pytest.fixture(scope="module")
def east(tmp_path_factory):
    folder = tmp_path_factory.mktemp("east")
    with running_cluster(folder, signing_pair(folder, "sa", "RS256")) as account:
        yield account


@pytest.fixture(scope="module")
def west(tmp_path_factory):
    folder = tmp_path_factory.mktemp("west")
    with running_cluster(folder, signing_pair(folder, "sa", "RS256")) as account:
        yield account


async def log_in(node, account, project_id="ada", name="csi", **options):
    return await present(node, project_id, account.token(audience(node, project_id, name), **options), name)


def payload(token):
    return loads(jws.extract_compact(token.encode()).payload)


def details(event):
    return event["attachments"][0]["content"]


def header(token):
    return jws.extract_compact(token.encode()).protected


def test_only_the_keys_distinguish_the_clusters(east, west):
    for account in (east, west):
        claims = payload(account.token("anyone"))
        assert (claims["iss"], claims["sub"]) == (CLUSTER, ACCOUNT)

    assert east.public_keys() != west.public_keys()


@pytest.mark.parametrize("west_workload", [("ada", "other"), ("bob", "csi")], ids=["same project", "another project"])
async def test_clusters_cannot_use_each_others_grants(node, east, west, west_workload):
    workloads = {east: ("ada", "csi"), west: west_workload}
    grants = {
        account: await grant(node, static_user(project_id), account.grantee(name))
        for account, (project_id, name) in workloads.items()
    }
    urls = [audience(node, *workload) for workload in workloads.values()]

    for account, other in ((east, west), (west, east)):
        assert grant_id(await log_in(node, account, *workloads[account])) == grants[account]["id"]

        project_id, name = workloads[other]
        for audiences in (urls[:1], urls[1:], urls, [CLUSTER], []):
            assert (await present(node, project_id, account.token(*audiences), name)).error == REFUSED, audiences


async def test_clusters_that_share_a_name_keep_their_own_roles(node, ada, east, west):
    older = await grant(node, ada, east.grantee())
    newer = await grant(node, ada, west.grantee(), role_ids=["reader"])

    login = await log_in(node, west)
    assert grant_id(login) == newer["id"]
    assert [role["name"] for role in login["token"]["roles"]] == ["reader", "actor:workload"]

    assert (await node.delete(newer, token=ada.token)).status == 204
    assert (await log_in(node, west)).error == REFUSED
    assert grant_id(await log_in(node, east)) == older["id"]


async def test_a_key_id_does_not_stand_for_a_key(node, ada, east, west):
    """Bob's grant has his cluster's key under the ID of Ada's. No cache may confuse the two, in either order."""
    [east_key] = east.public_keys()
    [west_key] = west.public_keys()
    await grant(node, static_user("bob"), west.grantee() | {"keys": [west_key | {"kid": east_key["kid"]}]})
    created = await grant(node, ada, east.grantee())

    assert (await log_in(node, east, "bob")).error == REFUSED
    assert grant_id(await log_in(node, east)) == created["id"]
    assert (await log_in(node, east, "bob")).error == REFUSED


async def test_a_token_opens_one_of_a_clusters_workloads(node, ada, east):
    await grant(node, ada, east.grantee())
    await grant(node, ada, east.grantee("other"))
    await grant(node, static_user("bob"), east.grantee())
    token = east.token(audience(node, "ada"))

    assert (await present(node, "ada", token)).status == 201
    assert (await present(node, "ada", token, "other")).error == REFUSED
    assert (await present(node, "bob", token)).error == REFUSED


@pytest.mark.parametrize("other", [{"name": "other"}, {"namespace": "default"}], ids=["name", "namespace"])
async def test_another_service_account_is_refused(node, ada, east, other):
    await grant(node, ada, east.grantee())

    assert (await log_in(node, ServiceAccount(east.cluster, **other))).error == REFUSED
    assert (await log_in(node, east)).status == 201


async def refused_claims(node):
    events = await node.events("service_grant.redeem")
    return [details(event)["message"].partition(":")[0] for event in events if event["outcome"] == "failure"]


async def test_a_token_that_the_cluster_accepts_is_refused(node, ada, east):
    await grant(node, ada, east.grantee())
    default = east.token()
    both = east.token(audience(node, "ada"), *payload(default)["aud"])

    for token in (default, both):
        assert (await present(node, "ada", token)).error == REFUSED
    assert await refused_claims(node) == ["aud", "aud"]


async def test_a_token_may_live_for_an_hour(node, ada, east):
    await grant(node, ada, east.grantee())

    assert (await log_in(node, east, lifetime=3600)).status == 201
    for lifetime in (3601, 365 * 86400):
        assert (await log_in(node, east, lifetime=lifetime)).error == REFUSED
    assert await refused_claims(node) == ["exp", "exp"]


async def test_audit_names_the_pod(node, ada, east):
    created = await grant(node, ada, east.grantee())
    pod_uid = east.create_pod("controller-0")
    token = east.token(audience(node, "ada"), pod="controller-0")

    assert grant_id(await present(node, "ada", token)) == created["id"]

    [event] = await node.events("service_grant.redeem")
    assert details(event)["workload_token"] == {
        "issuer": CLUSTER,
        "subject": ACCOUNT,
        "key_id": east.public_keys()[0]["kid"],
        "jti": payload(token)["jti"],
        "pod": "controller-0",
        "pod_uid": pod_uid,
    }


async def test_signing_key_rotates_by_create_switch_delete(node, ada, tmp_path):
    old_key = signing_pair(tmp_path, "old", "RS256")
    new_key = signing_pair(tmp_path, "new", "ES256")
    folder = tmp_path / "cluster"
    url = audience(node, "ada")

    with running_cluster(folder, old_key, new_key) as account:
        old_token = account.token(url)
        keys = {key["alg"]: key for key in account.public_keys()}
        old_grant = await grant(node, ada, account.grantee() | {"keys": [keys["RS256"]]})
        new_grantee = account.grantee() | {"keys": [keys["ES256"]]}

    with running_cluster(folder, new_key, old_key) as account:
        new_token = account.token(url)

    assert (header(old_token)["alg"], header(new_token)["alg"]) == ("RS256", "ES256")
    assert (await present(node, "ada", new_token)).error == REFUSED

    # With both grants, pods can switch to the new key one by one.
    new_grant = await grant(node, ada, new_grantee)
    old_login = await present(node, "ada", old_token)
    new_login = await present(node, "ada", new_token)
    assert grant_id(old_login) == old_grant["id"]
    assert grant_id(new_login) == new_grant["id"]

    assert (await node.delete(old_grant, token=ada.token)).status == 204
    assert (await present(node, "ada", old_token)).error == REFUSED
    assert (await validate(node, old_login)).status == 404
    assert grant_id(await present(node, "ada", new_token)) == new_grant["id"]
    assert (await validate(node, new_login)).status == 200


def test_command_explains_a_missing_account_and_missing_discovery(tmp_path, monkeypatch):
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.setenv("PATH", str(BIN), prepend=":")
    monkeypatch.setattr("tests.real.kubernetes.ISSUER", "kubernetes.default.svc")

    with running_cluster(tmp_path) as account:
        cluster = Cluster(str(account.cluster.kubeconfig))

        assert not cluster.lacks_service_account("kube-system", "csi")
        assert cluster.lacks_service_account("kube-system", "cis")
        assert cluster.lacks_service_account("kube-sytem", "csi")
        with pytest.raises(CommandError, match="--service-account-issuer"):
            cluster.issuer()
