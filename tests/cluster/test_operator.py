"""The operator's availability."""

import itertools

from tests.cluster.clients import continuously
from tests.cluster.cluster import SYSTEM, eventually

BACKEND = "keystoneidentitybackend/planetexpress"


def leader(cluster):
    return cluster.get(SYSTEM, "lease/moorage")["spec"].get("holderIdentity", "").partition("_")[0]


def webhook_writes(cluster):
    """Keep writing to a resource, so that the API server keeps calling both webhooks."""
    numbers = itertools.count()
    return continuously(
        lambda: cluster.patch("openstack", BACKEND, {"metadata": {"labels": {"write": str(next(numbers))}}})
    )


def test_another_replica_takes_over_from_a_deleted_leader(cluster, keystone):
    before = eventually(lambda: leader(cluster))

    with webhook_writes(cluster) as writes:
        cluster.delete(SYSTEM, f"pod/{before}")
        eventually(lambda: leader(cluster) not in ("", before), 60)
    cluster.patch("openstack", BACKEND, {"spec": {"domain": {"description": f"Edited after {before}"}}})

    cluster.wait("openstack", BACKEND)
    assert writes.failures == []


def test_no_write_fails_and_no_workload_restarts_during_helm_upgrade(cluster, keystone):
    def names(pods):
        return {pod["metadata"]["name"] for pod in pods}

    operators = names(cluster.settle(SYSTEM, "deployment/moorage"))
    workloads = names(cluster.settle("openstack", "deployment/keystone"))

    with webhook_writes(cluster) as writes:
        replaced = names(cluster.upgrade(podAnnotations={"replaces": min(operators)}))

    assert replaced.isdisjoint(operators)
    assert writes.failures == []
    assert writes.attempts > 50
    assert names(cluster.settle("openstack", "deployment/keystone")) == workloads
