"""The delegation service from the chart, on two replicas with etcd."""

import re

import pytest
import yaml
from tests.cluster.clients import continuously
from tests.cluster.cluster import SYSTEM, eventually
from tests.cluster.delegation import GUIDE, SPIFFE_FILES, WORKLOAD
from tests.docs.commands import ROOT, blocks, commands
from tests.real.certificates import Authority
from tests.real.etcd import Tls, etcd
from tests.real.process import Command, running


@pytest.fixture(scope="module")
def deployed(cluster, delegation, tmp_path_factory):
    """Run the service, and yield its values."""
    folder, authority = tmp_path_factory.mktemp("etcd"), Authority()
    (delegation.files / "etcd-ca.pem").write_bytes(authority.pem)
    authority.issue(delegation.files, "etcd-client")
    delegation.store_files()

    tls = Tls(delegation.files / "etcd-ca.pem", *authority.issue(folder, "member", (cluster.host,)))
    with etcd(folder, tls=tls, host=cluster.host) as store:
        # The guide's values, with files in place of SPIRE's CSI driver.
        values = yaml.safe_load(re.search(r"```yaml\n(.*?)```", (ROOT / GUIDE).read_text(), re.DOTALL)[1])
        service = values["delegationService"] | {"extraVolumes": [], "extraVolumeMounts": []}
        service["config"] |= SPIFFE_FILES
        service["config"]["storage"]["endpoints"] = [store.url]
        # This Keystone has no cache and half a core. While a replica starts, a read can queue for over three seconds.
        service["config"]["keystone"]["timeout"] = 30
        cluster.write_values(delegationService=service)
        assert "ok: Keystone account" in cluster.follow("3. Create the store and start", GUIDE)
        yield service
        cluster.delete("openstack", "delegatableservices", "--all")
        cluster.upgrade()
        cluster.delete(SYSTEM, "persistentvolumeclaims", "--all")  # a later run has another master key


def test_a_grant_is_redeemed_and_revoked_on_both_replicas(cluster, delegation, deployed, tmp_path):
    grant = delegation.grant(delegation.register_heat("openstack"))
    service_ip = delegation.service_ip

    def redeem_through_the_service():
        response = delegation.redeem(service_ip, grant)
        assert "access_token" in response, response

    # Dropping createStore replaces both pods.
    follow = ["moorage", "logs", "--follow", *WORKLOAD.split("/"), "--namespace", SYSTEM]
    with (
        running(Command("logs", follow, tmp_path, cluster.environment)) as logs,  # the old pods' logs name any cause
        continuously(redeem_through_the_service, 0.1) as redemptions,
    ):
        cluster.upgrade(delegationService=deployed)
        pods = cluster.settle(SYSTEM, WORKLOAD)
    assert redemptions.failures == [], logs.tail()
    assert [pod["spec"].get("initContainers") for pod in pods] == [None, None]

    ips = [pod["status"]["podIP"] for pod in pods]
    assert [delegation.redeem(ip, grant)["scope"] for ip in ips] == ["member reader"] * 2
    delegation.revoke(grant)
    assert [delegation.redeem(ip, grant)["error"] for ip in ips] == ["invalid_grant", "invalid_grant"]

    for pod in pods:
        assert grant in delegation.command(pod, "audit", "--grant", grant)


def test_the_master_key_rotates_while_both_replicas_run(cluster, delegation, deployed):
    grant = delegation.grant(delegation.register_heat("openstack"))
    add, status = blocks("docs/delegation/rotate-secrets.md", "With Helm", "shell")
    pods = cluster.settle(SYSTEM, WORKLOAD)

    cluster.run("bash", "-euo", "pipefail", "-c", add)
    eventually(lambda: all(" new " in delegation.command(pod, "master-key", "status") for pod in pods))
    delegation.command(pods[0], "master-key", "rotate")

    assert cluster.run("bash", "-ec", status).splitlines()[-1].split()[1] == "active"
    for pod in pods:
        assert "access_token" in delegation.redeem(pod["status"]["podIP"], grant)


def test_the_restore_job_keeps_the_revocations(cluster, delegation, deployed):
    client = delegation.register_heat("openstack")
    kept = delegation.grant(client)
    revoked = delegation.grant(client)
    back_up, *restore = commands(GUIDE, "Restore a backup")
    cluster.run("bash", "-ec", back_up)
    delegation.revoke(revoked)

    deployed["config"]["storage"]["prefix"] = "/restored/"
    cluster.write_values(delegationService=deployed)
    assert "grants deleted: 1" in cluster.run("bash", "-ec", "\n".join(restore))

    cluster.upgrade(delegationService=deployed)
    for pod in cluster.settle(SYSTEM, WORKLOAD):
        assert "access_token" in delegation.redeem(pod["status"]["podIP"], kept)
        assert delegation.redeem(pod["status"]["podIP"], revoked)["error"] == "invalid_grant"
