"""The status of a Keystone that cannot start names the cause that the kubelet or the control plane reports."""

import pytest
from tests.cluster.cluster import QUOTA, condition, eventually

NAMESPACE, FULL = "moorage-test-causes", "moorage-test-full"
MEMORY = {"requests": {"cpu": "50m", "memory": "16Mi"}, "limits": {"memory": "16Mi"}}
CASES = {
    "quota": ({}, ["exceeded quota"]),
    "claim": ({"database": {"embedded": {"storageClassName": "absent"}}}, ["unbound"]),
    "node": ({"deployment": {"replicas": 1, "nodeSelector": {"absent": "label"}}}, ["unschedulable", "selector"]),
    "image": (
        {"image": {"repository": "localhost/absent", "tag": "30.0.0"}},
        ["cannot pull image", "localhost/absent"],
    ),
    "memory": ({"deployment": {"replicas": 1, "resources": MEMORY}}, ["oomkilled"]),
    "crash": ({"extraConfig": {"token": {"provider": "absent"}}}, ["crashloopbackoff", "unable to find 'absent'"]),
}


def namespace_of(case):
    return FULL if case == "quota" else NAMESPACE


@pytest.fixture(scope="module")
def broken(cluster, operator):
    for namespace, quota in ((NAMESPACE, QUOTA), (FULL, {"requests.memory": "1Mi"})):
        cluster.create_namespace(namespace, quota)
        cluster.store_secret(namespace, "keystone-admin", password="change-me-please")
    for case, (changes, _) in CASES.items():
        [resource] = cluster.example("keystone-ldap/20-keystone.yaml")
        resource["metadata"]["name"] = case
        resource["spec"] |= changes
        cluster.apply(namespace_of(case), resource)
    yield
    for namespace in (NAMESPACE, FULL):
        cluster.delete(namespace, "keystones", "--all")
        cluster.kubectl("delete", "namespace", namespace, "--wait=false")


@pytest.mark.parametrize("case", CASES)
def test_the_ready_condition_names_the_cause(cluster, broken, case):
    def check():
        ready = condition(cluster.get(namespace_of(case), f"keystone/{case}"))
        assert all(fragment in ready["message"].lower() for fragment in CASES[case][1]), ready
        return ready

    assert eventually(check, 180)["status"] == "False"
