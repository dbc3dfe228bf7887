"""Drains and the loss of a node, on two nodes without zone labels."""

import os
from contextlib import contextmanager

import pytest
from tests.cluster.clients import Keystone, continuously
from tests.cluster.cluster import SYSTEM, condition, eventually
from tests.cluster.mariadb_keystone import documents
from tests.real.mariadb import mariadb

NAMESPACE = "moorage-test-nodes"
FIRST = "node"
SECOND = "node2"
API = "deployment/keystone"
BACKEND = "keystoneidentitybackend/planetexpress"


@pytest.fixture(scope="module", autouse=True)
def second_node(cluster):
    if "CLUSTER_SECOND_DOMAIN" not in os.environ or len(cluster.get(SYSTEM, "nodes")["items"]) < 2:
        pytest.skip("needs the built-in cluster with NODES=2")

    cluster.kubectl("uncordon", SECOND)
    yield
    drain(cluster)


@pytest.fixture(scope="module")
def log_in(cluster, operator, directory, tmp_path_factory):
    with mariadb(tmp_path_factory.mktemp("mariadb"), host=cluster.host) as database:
        cluster.create_namespace(NAMESPACE)
        cluster.apply(NAMESPACE, *documents(cluster, database, directory, deployment={"replicas": 2}))
        yield connect(cluster, NAMESPACE)
        cluster.delete(SYSTEM, "namespace", NAMESPACE)


def connect(cluster, namespace):
    cluster.wait(namespace, BACKEND)
    keystone = Keystone(cluster.url(namespace, "keystone", 5000))
    return lambda: keystone.login("fry", "fry", "planetexpress")


def nodes_of(pods):
    return sorted(pod["spec"]["nodeName"] for pod in pods)


def drain(cluster):
    cluster.kubectl("drain", SECOND, "--ignore-daemonsets", "--delete-emptydir-data", "--timeout", "5m")


@contextmanager
def cordoned(cluster, node):
    cluster.kubectl("cordon", node)
    try:
        yield
    finally:
        cluster.kubectl("uncordon", node)


def test_a_drain_and_an_upgrade_fail_no_login_and_rollouts_spread_again(cluster, log_in):
    assert nodes_of(cluster.settle(NAMESPACE, API)) == [FIRST, SECOND]

    with continuously(log_in, 0.3) as logins:
        with cordoned(cluster, SECOND):
            drain(cluster)
            assert nodes_of(cluster.settle(NAMESPACE, API)) == [FIRST, FIRST]

        cluster.kubectl("--namespace", NAMESPACE, "rollout", "restart", API)
        assert nodes_of(cluster.upgrade(podAnnotations={"after": "drain"})) == [FIRST, SECOND]
        assert nodes_of(cluster.settle(NAMESPACE, API)) == [FIRST, SECOND]

    assert logins.failures == []
    assert logins.attempts > 20


def test_logins_succeed_as_soon_as_a_lost_node_is_not_ready(cluster, log_in):
    pods = cluster.settle(NAMESPACE, API)
    assert nodes_of(pods) == [FIRST, SECOND]
    [lost_address] = [pod["status"]["podIP"] for pod in pods if pod["spec"]["nodeName"] == SECOND]

    def status_names_the_node():
        keystone = cluster.get(NAMESPACE, "keystone/keystone")
        assert f'node "{SECOND}"' in condition(keystone, "DeploymentReady")["message"]
        return True

    with continuously(log_in, 0.3):
        cluster.run("ip", "link", "set", SECOND, "down")
        try:
            cluster.kubectl("wait", f"node/{SECOND}", "--for", "condition=Ready=Unknown", "--timeout", "2m")
            eventually(lambda: f"{lost_address}:" not in cluster.run("iptables-save", "--table", "nat"), 15)

            for _ in range(30):
                log_in()
            eventually(status_names_the_node, 60)
        finally:
            cluster.run("ip", "link", "set", SECOND, "up")

    after = cluster.settle(NAMESPACE, API)
    assert {pod["metadata"]["uid"] for pod in after} == {pod["metadata"]["uid"] for pod in pods}


@pytest.fixture
def movable_volume(cluster, operator, tmp_path):
    """Yield a namespace whose Keystone gets a volume that both nodes can mount."""
    name = "moorage-test-movable"
    tmp_path.chmod(0o777)
    spec = {
        "capacity": {"storage": "20Gi"},
        "accessModes": ["ReadWriteOnce"],
        "hostPath": {"path": str(tmp_path)},
        "claimRef": {"namespace": name, "name": "keystone-data"},
    }
    cluster.create_namespace(name)
    cluster.apply(name, {"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": name}, "spec": spec})
    yield name
    cluster.delete(SYSTEM, f"namespace/{name}", f"persistentvolume/{name}")


def test_a_drain_moves_a_keystone_with_an_embedded_database(cluster, directory, movable_volume):
    namespace = movable_volume
    with cordoned(cluster, FIRST):
        cluster.apply(namespace, *cluster.example("keystone-ldap/*.yaml", ("ldap://127.0.0.1:10389", directory.url)))
        log_in = connect(cluster, namespace)
        assert nodes_of(cluster.settle(namespace, API)) == [SECOND]
    _, before = log_in()

    with cordoned(cluster, SECOND):
        drain(cluster)
        eventually(lambda: cluster.get(namespace, "pods", "--field-selector", f"spec.nodeName={FIRST}")["items"], 15)

    _, after = eventually(log_in)
    assert after["user"] == before["user"]
