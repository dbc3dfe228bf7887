"""A drain, an assigned UID and the loss of the cluster, with a Keystone whose database is outside the cluster."""

import re

import pytest
import yaml
from tests.cluster.clients import ADMIN_PROJECT, Keystone, call
from tests.cluster.cluster import SYSTEM, eventually
from tests.cluster.mariadb_keystone import documents
from tests.docs.commands import blocks
from tests.real.mariadb import mariadb

BACKUP = "docs/guides/backup-kubernetes.md"
KEYSTONE = "keystone/keystone"
BACKEND = "keystoneidentitybackend/planetexpress"
API_PODS = "app.kubernetes.io/name=keystone,app.kubernetes.io/component=api"


@pytest.fixture(scope="module")
def database(cluster, tmp_path_factory):
    with mariadb(tmp_path_factory.mktemp("mariadb"), host=cluster.host) as server:
        yield server


@pytest.fixture(scope="module")
def deployed(cluster, database, directory):
    """The LDAP example on MariaDB. With `deletionPolicy: Delete`, its keys have an owner, whose UID a restore changes."""
    cluster.install()
    cluster.create_namespace("openstack")
    found = documents(cluster, database, directory, deletionPolicy="Delete")
    cluster.apply("openstack", *found)
    cluster.wait("openstack", BACKEND)

    yield [item | {"metadata": item["metadata"] | {"namespace": "openstack"}} for item in found]
    lose_everything(cluster)


def connect(cluster):
    return Keystone(cluster.url("openstack", "keystone", 5000))


def follow(cluster, heading):
    """These blocks are marked `shell`, because tests/docs runs the page's `bash` blocks on one machine."""
    [script] = blocks(BACKUP, heading, "shell")
    cluster.run("bash", "-euo", "pipefail", "-c", script)


def lose_everything(cluster):
    """Remove Moorage as a lost cluster would: no finalizer runs, so nothing is deleted in Keystone."""
    cluster.follow("Remove the chart")
    eventually(lambda: not cluster.get(SYSTEM, "pods")["items"])

    for name in (BACKEND, KEYSTONE):
        cluster.patch("openstack", name, {"metadata": {"finalizers": None}})
    cluster.delete(SYSTEM, "namespace", "openstack", SYSTEM)
    cluster.kubectl("delete", "--filename", "deploy/crds", "--timeout", "2m")


def unready_pods(cluster):
    """Only running pods count, because a budget never protects a pending one."""
    pods = cluster.get("openstack", "pods", "--selector", API_PODS, "--field-selector", "status.phase=Running")
    return [pod for pod in pods["items"] if not all(item["ready"] for item in pod["status"]["containerStatuses"])]


def test_a_drain_finishes_with_an_unready_pod(cluster, deployed):
    token, _ = connect(cluster).login("fry", "fry", "planetexpress")
    cluster.settle("openstack", "deployment/keystone")

    # Without the old pod, no ready pod is left, and so the budget allows no disruption.
    broken = {"extraConfig": {"catalog": {"driver": "missing"}}, "deployment": {"strategy": {"type": "Recreate"}}}
    cluster.patch("openstack", KEYSTONE, {"spec": broken})
    [pod] = eventually(lambda: [pod for pod in unready_pods(cluster) if "deletionTimestamp" not in pod["metadata"]])
    eventually(lambda: cluster.get("openstack", "pdb/keystone")["status"]["disruptionsAllowed"] == 0)

    # The operator's pods stay, because their replacements would need a second node.
    node = pod["spec"]["nodeName"]
    try:
        output = cluster.kubectl("drain", node, "--pod-selector", API_PODS, "--delete-emptydir-data", "--timeout", "2m")
    finally:
        cluster.patch("openstack", KEYSTONE, {"spec": {"extraConfig": None}})
        cluster.kubectl("uncordon", node)

    assert f"pod/{pod['metadata']['name']} evicted" in output
    cluster.wait("openstack", KEYSTONE)
    assert eventually(lambda: connect(cluster).validate(token))["user"]["name"] == "fry"


def test_the_operator_works_under_an_assigned_uid(cluster, deployed):
    for pod in cluster.upgrade(platformAssignsUIDs=True):
        assert "runAsUser" not in pod["spec"]["securityContext"]

    # OpenShift's admission adds IDs like these, and its runtime uses the root group.
    assigned = {"runAsUser": 1000680000, "runAsGroup": 0, "fsGroup": 1000680000}
    cluster.patch(SYSTEM, "deployment/moorage", {"spec": {"template": {"spec": {"securityContext": assigned}}}})
    cluster.settle(SYSTEM, "deployment/moorage")
    cluster.patch("openstack", BACKEND, {"spec": {"domain": {"description": "Edited under another UID"}}})

    cluster.wait("openstack", BACKEND)
    assert cluster.kubectl("--namespace", SYSTEM, "exec", "deployment/moorage", "--", "id", "-u") == "1000680000\n"


def test_an_old_token_validates_after_a_restore_into_an_empty_cluster(cluster, deployed):
    old = connect(cluster)
    token, issued = old.login("fry", "fry", "planetexpress")
    admin_token, admin = old.login(scope=ADMIN_PROJECT)
    credential = {"type": "cert", "blob": "stored before the loss", "user_id": admin["user"]["id"]}
    call("POST", f"{old.url}/v3/credentials", admin_token, json={"credential": credential})
    follow(cluster, "1. Back up")

    lose_everything(cluster)
    remaining = cluster.kubectl("get", "namespaces,crds,clusterroles", "--output", "name").split()
    assert [name for name in remaining if re.search("openstack|pocketid|moorage", name) and "-test-" not in name] == []

    follow(cluster, "2. Restore")
    cluster.install()
    cluster.kubectl("-n", "openstack", "wait", KEYSTONE, "--for=jsonpath={.status.conditions[0].reason}=Paused")
    assert cluster.get("openstack", "pods")["items"] == []
    (cluster.folder / "cloud").mkdir()
    (cluster.folder / "cloud/all.yaml").write_text(yaml.safe_dump_all(deployed))
    follow(cluster, "3. Resume")

    new = connect(cluster)
    assert new.validate(token)["user"] == issued["user"]
    assert new.login("fry", "fry", "planetexpress")[1]["user"] == issued["user"]
    [stored] = call("GET", f"{new.url}/v3/credentials", admin_token).json()["credentials"]
    assert stored["blob"] == credential["blob"]
