"""OIDC logins at a Keystone with two replicas on MariaDB, and rollouts that lose no request."""

import asyncio

import pytest
from tests.cluster.clients import Keystone, call, continuously
from tests.cluster.cluster import eventually
from tests.real.keycloak import keycloak, oidc_client, realm, users

NAMESPACE = "moorage-test-federation"
BACKEND = "keystoneidentitybackend/acme"


@pytest.fixture(scope="module")
def replicated(cluster, operator):
    cluster.create_namespace(NAMESPACE)
    cluster.store_secret(NAMESPACE, "keystone-admin", password="change-me-please")
    cluster.store_secret(NAMESPACE, "keystone-db", username="keystone", password="database-password")
    database = cluster.example(
        "cinder/20-database.yaml", ("value: cinder", "value: keystone"), ("cinder-db", "keystone-db")
    )
    [resource] = cluster.example("keystone-oidc/20-keystone.yaml")
    resource["spec"]["deployment"]["replicas"] = 2
    resource["spec"]["uwsgi"] = {"processes": 1}
    resource["spec"]["database"] = {"host": "mariadb", "database": "keystone", "secretRef": {"name": "keystone-db"}}
    cluster.apply(NAMESPACE, *database, resource)
    yield Keystone(eventually(lambda: cluster.url(NAMESPACE, "keystone", 5000)))
    cluster.delete(NAMESPACE, "keystoneidentitybackends,keystones", "--all")
    cluster.kubectl("delete", "namespace", NAMESPACE, "--wait=false")


@pytest.fixture(scope="module")
def provider(cluster, replicated, tmp_path_factory):
    acme = realm("acme", users(("alice", ["eng"])), [oidc_client("keystone", audience="keystone")])
    with keycloak(tmp_path_factory.mktemp("keycloak"), [acme], host=cluster.host) as server:
        yield server


def federated_login(keystone, provider):
    bearer = asyncio.run(provider.token("acme", "alice", "keystone"))
    url = f"{keystone.url}/v3/OS-FEDERATION/identity_providers/acme/protocols/openid/auth"
    return call("POST", url, headers={"Authorization": f"Bearer {bearer}"}).json()["token"]


def containers(cluster):
    """The container names of each pod, once the rollout has finished."""
    cluster.wait(NAMESPACE, "keystone/keystone")
    pods = cluster.settle(NAMESPACE, "deployment/keystone")
    return [{item["name"] for item in pod["spec"]["containers"]} for pod in pods]


def test_adding_and_removing_the_only_oidc_backend_loses_no_request(cluster, replicated, provider):
    assert containers(cluster) == [{"keystone"}] * 2
    token, _ = replicated.login()
    cluster.store_secret(NAMESPACE, "acme-client", clientSecret="keystone-secret")
    cluster.store_secret(NAMESPACE, "acme-ca", **{"ca.crt": provider.authority.pem.decode()})

    with continuously(lambda: replicated.validate(token), 0.1) as validations:
        cluster.apply(NAMESPACE, *cluster.example("keystone-oidc/30-*", ("https://127.0.0.11:8443", provider.url)))
        cluster.wait(NAMESPACE, BACKEND)
        assert containers(cluster) == [{"keystone", "federation-proxy"}] * 2
        user = eventually(lambda: federated_login(replicated, provider), 60)["user"]
        assert (user["name"], len(user["OS-FEDERATION"]["groups"])) == ("alice", 1)

        cluster.delete(NAMESPACE, BACKEND)
        eventually(lambda: containers(cluster) == [{"keystone"}] * 2)

    assert validations.failures == []
    assert validations.attempts > 50
