"""Upgrade the chart of release 0.1.0, with a running Keystone, to this checkout."""

import os
from pathlib import Path

import pytest
import yaml
from tests.cluster.clients import Keystone
from tests.cluster.cluster import SYSTEM, eventually

RELEASE = "b078949"
NAMESPACE = "moorage-test-released"
BACKEND = "keystoneidentitybackend/planetexpress"


@pytest.fixture
def released(cluster, directory):
    """The release's chart, image and example. Its Jobs have no resources, so there is no quota yet."""
    if ":" in cluster.get("default", "service/kubernetes")["spec"]["clusterIP"]:
        pytest.skip("that release does not work on IPv6")
    tree = Path(os.environ["CLUSTER_HOME"], RELEASE)
    cluster.create_namespace(SYSTEM)
    image = f"image.repository={cluster.registry}/moorage,image.tag={RELEASE}"
    cluster.run("helm", "install", "moorage", tree / "deploy", "--namespace", SYSTEM, "--set", image, "--wait")
    cluster.create_namespace(NAMESPACE, quota=None)
    for file in sorted((tree / "examples/keystone-ldap").glob("*.yaml")):
        text = file.read_text().replace("repository: ", f"repository: {cluster.registry}/")
        documents = yaml.safe_load_all(text.replace("ldap://127.0.0.1:10389", directory.url))
        wanted = [item for item in documents if item["kind"] != "Namespace"]
        # That release reports ready before the API server trusts its webhook.
        eventually(lambda wanted=wanted: cluster.apply(NAMESPACE, *wanted) is None)
    cluster.wait(NAMESPACE, BACKEND)
    cluster.wait(NAMESPACE, "keystone/keystone")
    return Keystone(cluster.url(NAMESPACE, "keystone", 5000))


def test_users_and_tokens_survive_an_upgrade_from_the_first_release(cluster, released):
    token, before = eventually(lambda: released.login("fry", "fry", "planetexpress"))
    cluster.set_quota(NAMESPACE)

    cluster.upgrade()
    # Only the new operator is left to observe this generation.
    cluster.patch(NAMESPACE, "keystone/keystone", {"spec": {"logging": {"level": "WARNING"}}})
    cluster.wait(NAMESPACE, "keystone/keystone")
    cluster.wait(NAMESPACE, BACKEND)
    cluster.settle(NAMESPACE, "deployment/keystone")

    assert eventually(lambda: released.validate(token), 30)["user"] == before["user"]
    assert released.login("fry", "fry", "planetexpress")[1]["user"] == before["user"]

    cluster.delete(NAMESPACE, BACKEND, "keystone/keystone")
    cluster.kubectl("delete", "namespace", NAMESPACE, "--wait=false")
    cluster.follow("Remove the chart")
