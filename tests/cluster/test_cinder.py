"""Cinder beside the guide's Keystone: a volume on real Ceph, and the NFS sidecar's mount propagation."""

import pytest
from tests.cluster.clients import ADMIN_PROJECT, Volumes
from tests.cluster.cluster import eventually

from moorage.demo.servers.ceph import ceph

NAMESPACE = "openstack"
SHARE = "nfs.example.com:/volumes"


@pytest.fixture(scope="module")
def storage(cluster, volumes, tmp_path_factory):
    with ceph(tmp_path_factory.mktemp("ceph"), host=cluster.host) as server:
        server.create_pool("volumes")
        yield server


@pytest.fixture(scope="module")
def volumes(cluster, keystone):
    # This image differs from Cinder's only in its mount.nfs.
    documents = cluster.example("cinder/*.yaml", ("moorage/cinder", "moorage-test/cinder-nfs"))
    cluster.apply(NAMESPACE, *(item for item in documents if item["kind"] != "Keystone"))
    cluster.wait(NAMESPACE, "cinder/cinder")
    yield Volumes(f"{cluster.url(NAMESPACE, 'cinder', 8776)}/v3", keystone.login(scope=ADMIN_PROJECT)[0])
    cluster.delete(NAMESPACE, "cinderbackends", "--all")
    cluster.delete(NAMESPACE, "cinder/cinder")
    cluster.delete(NAMESPACE, "deployment/mariadb", "deployment/rabbitmq", "pvc/mariadb")


def test_a_volume_is_created_on_ceph_under_restricted_pod_security(cluster, volumes, storage):
    cluster.store_secret(NAMESPACE, "ceph-client-cinder", userKey=storage.create_user("cinder", "volumes"))
    [backend] = cluster.example("cinder-backends/rbd.yaml")
    backend["spec"]["rbd"] |= {"monitors": [storage.monitor], "networks": [f"{cluster.host}/32"]}
    cluster.apply(NAMESPACE, backend)
    cluster.wait(NAMESPACE, "cinderbackend/rbd-a", "ServiceUp")

    identifier = volumes.create("rbd-a")
    assert storage.images("volumes") == [f"volume-{identifier}"]
    volumes.delete(identifier)
    assert storage.images("volumes") == []
    cluster.delete(NAMESPACE, "cinderbackend/rbd-a")


def test_the_nfs_sidecars_mount_reaches_the_unprivileged_volume_service(cluster, volumes):
    def messages():
        status = cluster.get(NAMESPACE, "cinderbackend/nfs-a").get("status", {})
        return " ".join(item["message"] for item in status.get("conditions", ()))

    cluster.apply(NAMESPACE, *cluster.example("cinder-backends/nfs.yaml"))
    eventually(lambda: "PodSecurity" in messages(), 60)

    cluster.follow("1. Prepare the mount", "docs/guides/cinder-nfs.md")
    cluster.wait(NAMESPACE, "cinderbackend/nfs-a", "ServiceUp")
    identifier = volumes.create("nfs-a")

    selector = "cinder.openstack.c5c3.io/backend=nfs-a,app.kubernetes.io/component=volume"
    [pod] = cluster.get(NAMESPACE, "pods", "--selector", selector)["items"]
    service = pod["spec"]["containers"][0]
    assert not service["securityContext"].get("privileged")
    inside = ("--namespace", NAMESPACE, "exec", pod["metadata"]["name"], "--container", service["name"], "--")
    mounts = dict(line.split()[:2] for line in cluster.kubectl(*inside, "cat", "/proc/mounts").splitlines())
    assert f"volume-{identifier}" in cluster.kubectl(*inside, "ls", mounts[SHARE])

    volumes.delete(identifier)
    cluster.delete(NAMESPACE, "cinderbackend/nfs-a")
    # The kubelet cannot remove a pod whose sidecar has left a mount behind.
    eventually(lambda: not cluster.get(NAMESPACE, "pods", "--selector", selector)["items"], 120)
    cluster.create_namespace(NAMESPACE)
