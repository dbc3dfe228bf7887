"""Upgrade the chart of the previous release, with running services, to this checkout."""

import configparser

import pytest
import yaml
from tests.cluster.clients import Keystone
from tests.cluster.cluster import SYSTEM, eventually
from tests.cluster.delegation import HOST, SPIFFE_FILES, WORKLOAD, Delegation
from tests.cluster.releases import install_release
from tests.compatibility.releases import COMMITS, PREVIOUS

from moorage.demo.example_files import with_passwords

NAMESPACE = "moorage-test-released"
BACKEND = "keystoneidentitybackend/planetexpress"
DELEGATION_SERVICE = {
    "enabled": True,
    "config": {
        "oauth2": {"public_endpoint": "https://delegation.example.com", "internal_endpoint": f"https://{HOST}:8444"},
        "keystone": {"auth_url": f"http://keystone.{NAMESPACE}.svc:5000/v3", "timeout": 30},
        **SPIFFE_FILES,
    },
}


def deploy_example(cluster, tree, directory):
    """Deploy a release's Keystone and LDAP backend. The quota follows with the upgrade."""
    cluster.create_namespace(NAMESPACE, quota=None)
    for file in sorted((tree / "examples/keystone-ldap").glob("*.yaml")):
        text = with_passwords(file.read_text()).replace("repository: ", f"repository: {cluster.registry}/")
        documents = yaml.safe_load_all(text.replace("ldap://127.0.0.1:10389", directory.url))
        wanted = [item for item in documents if item["kind"] != "Namespace"]
        eventually(lambda wanted=wanted: cluster.apply(NAMESPACE, *wanted) is None)
    cluster.wait(NAMESPACE, BACKEND)
    cluster.wait(NAMESPACE, "keystone/keystone")
    return Keystone(cluster.url(NAMESPACE, "keystone", 5000))


def upgrade(cluster, **values):
    """Follow the guide's upgrade, and wait until the new operator has rolled out the Keystone."""
    cluster.set_quota(NAMESPACE)
    cluster.upgrade(**values)
    # Only the new operator is left to observe this generation.
    cluster.patch(NAMESPACE, "keystone/keystone", {"spec": {"logging": {"level": "WARNING"}}})
    cluster.wait(NAMESPACE, "keystone/keystone")
    cluster.wait(NAMESPACE, BACKEND)
    cluster.settle(NAMESPACE, "deployment/keystone")


@pytest.fixture
def empty_cluster(cluster):
    """Helm never replaces CRDs, so each test removes them for the next one to start from its own release's."""
    cluster.create_namespace(SYSTEM)
    yield
    cluster.delete(NAMESPACE, "delegatableservices", "--all")
    cluster.delete(NAMESPACE, BACKEND, "keystone/keystone")
    cluster.follow("Remove the chart")
    cluster.delete(SYSTEM, "namespace", NAMESPACE, SYSTEM)
    cluster.delete(SYSTEM, "--filename", "deploy/crds")


@pytest.mark.usefixtures("empty_cluster")
def test_tokens_grants_and_revocations_survive_an_upgrade(cluster, directory, tmp_path):
    release = COMMITS[PREVIOUS]
    keystone = deploy_example(cluster, install_release(cluster, release), directory)
    token, before = eventually(lambda: keystone.login("fry", "fry", "planetexpress"))
    delegation = Delegation.prepare(cluster, keystone, tmp_path)
    delegation.store_files()
    install_release(cluster, release, delegationService=DELEGATION_SERVICE | {"createStore": True})
    client = delegation.register_heat(NAMESPACE)
    revoked = delegation.grant(client)
    delegation.revoke(revoked)
    kept = delegation.grant(client)
    assert eventually(lambda: delegation.redeem(delegation.service_ip, kept))["scope"] == "member reader"

    upgrade(cluster, delegationService=DELEGATION_SERVICE)

    assert eventually(lambda: keystone.validate(token), 30)["user"] == before["user"]
    assert keystone.login("fry", "fry", "planetexpress")[1]["user"] == before["user"]

    [pod] = cluster.settle(SYSTEM, WORKLOAD)
    assert not pod["spec"]["containers"][0]["image"].endswith(f":{release}")
    assert cluster.wait(NAMESPACE, "delegatableservice/heat")["status"]["clientID"] == client
    assert delegation.redeem(pod["status"]["podIP"], kept)["scope"] == "member reader"
    assert delegation.redeem(pod["status"]["podIP"], revoked)["error"] == "invalid_grant"
    assert "service_grant.create" in delegation.command(pod, "audit", "--grant", revoked)

    # The chart keeps the lines that its earlier release wrote, and adds none that would delete events or disable grants.
    config = configparser.ConfigParser()
    config.read_string(cluster.get(SYSTEM, "configmap/moorage-delegation")["data"]["delegation.conf"])
    assert config.getint("delegation", "audit_retention_days", fallback=0) == 0
    assert not config.getboolean("delegation", "cascade_app_cred", fallback=False)
