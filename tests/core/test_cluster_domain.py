"""Names that are valid only inside a cluster."""

import pytest

from moorage.core import cluster_domain

LOCAL = [
    "ldap",
    "ldap.infra.svc",
    "ldap.infra.svc.cluster.local",
    "ldap.infra.svc.k8s.test",
    "LDAP.infra.SVC.K8s.test.",
    "user@ldap-0.ldap.infra.svc.k8s.test",
    "10-0-0-1.infra.pod.k8s.test",
]
OUTSIDE = ["ldap.corp.test", "ldap.k8s.test", "ldap.svc.corp.test", "localhost", "[::1]", "127.0.0.1"]


@pytest.mark.parametrize("host", LOCAL + OUTSIDE)
def test_cluster_local_names(monkeypatch, host):
    monkeypatch.setattr(cluster_domain, "_domain", "k8s.test")

    assert cluster_domain.is_cluster_local(f"ldaps://{host}:636") is (host in LOCAL)
