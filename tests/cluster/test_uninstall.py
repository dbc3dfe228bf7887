"""Uninstall, reinstall for one namespace and one system, and remove everything."""

import os

from tests.cluster.cluster import SYSTEM, eventually

ACCOUNT = f"system:serviceaccount:{SYSTEM}:moorage"
BACKEND = "keystoneidentitybackend/planetexpress"
CLUSTER_WIDE = "clusterroles,clusterrolebindings,mutatingwebhookconfigurations,validatingwebhookconfigurations"


def allowed(cluster, verb, resource, *scope):
    command = ("kubectl", "--kubeconfig", cluster.kubeconfig, "auth", "can-i", "--as", ACCOUNT, verb, resource, *scope)
    return cluster.run("bash", "-c", '"$@" || true', "-", *command).strip() == "yes"


def leftovers(cluster):
    return [name for name in cluster.kubectl("get", CLUSTER_WIDE, "--output", "name").split() if "/moorage" in name]


def test_keystone_outlives_the_chart_and_a_namespaced_installation_takes_it_over(cluster, keystone):
    token, _ = keystone.login("fry", "fry", "planetexpress")

    cluster.follow("Remove the chart")
    assert leftovers(cluster) == []
    assert keystone.validate(token)["user"]["name"] == "fry"

    domain = os.environ.get("CLUSTER_SECOND_DOMAIN", "cluster.local")
    systems = {"cinder": False, "pocketid": False, "delegation": False}
    cluster.install(watchNamespace="openstack", systems=systems, clusterDomain=domain)
    assert allowed(cluster, "get", "secrets", "--namespace", "openstack")
    for verb in ("get", "list", "watch"):
        assert not allowed(cluster, verb, "secrets", "--namespace", "kube-system")
        assert not allowed(cluster, verb, "secrets/moorage-delegation", "--namespace", SYSTEM)
    assert not allowed(cluster, "list", "cinders", "--namespace", "openstack")

    cluster.patch("openstack", BACKEND, {"spec": {"domain": {"description": "Taken over"}}})
    cluster.wait("openstack", BACKEND)
    endpoint = f"http://keystone.openstack.svc.{domain}:5000/v3"
    eventually(lambda: cluster.wait("openstack", "keystone/keystone")["status"]["endpoint"] == endpoint)
    assert eventually(lambda: keystone.validate(token))["user"]["name"] == "fry"
    log = cluster.kubectl("--namespace", SYSTEM, "logs", "--selector", "app.kubernetes.io/name=moorage", "--tail=-1")
    assert "forbidden" not in log.lower()

    cluster.follow("Delete the example")
    cluster.follow("Remove the chart")
    assert leftovers(cluster) == []
    cluster.kubectl("delete", "--filename", "deploy/crds", "--timeout", "2m")
    cluster.delete(SYSTEM, "namespace", SYSTEM)
