"""Fixtures for `make cluster`. The files run in the order of ORDER, and share one installation and one Keystone."""

import pytest
from tests.cluster.clients import Keystone
from tests.cluster.cluster import Cluster
from tests.cluster.delegation import Delegation
from tests.real.directory import slapd

ORDER = (
    "release_upgrade",
    "upgrade_in_use",
    "keystone",
    "federation",
    "operator",
    "pocketid",
    "cinder",
    "delegation",
    "agent",
    "causes",
    "nodes",
    "gitops",
    "uninstall",
)
"""Files that are not listed run last, on a cluster without Moorage."""


@pytest.hookimpl(trylast=True)
def pytest_collection_modifyitems(items):
    names = [f"test_{name}.py" for name in ORDER]
    items.sort(key=lambda item: names.index(item.path.name) if item.path.name in names else len(names))
    for item in items:
        item.add_marker(pytest.mark.timeout(1200))


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item, call):
    report = yield
    if report.failed and (cluster := item.funcargs.get("cluster")):
        report.sections.append(("cluster", cluster.diagnose()))
    return report


@pytest.fixture(scope="session")
def cluster(tmp_path_factory):
    return Cluster.from_environment(tmp_path_factory.mktemp("reader"))


@pytest.fixture(scope="session")
def directory(cluster, tmp_path_factory):
    with slapd(tmp_path_factory.mktemp("ldap"), host=cluster.host) as server:
        yield server


@pytest.fixture(scope="session")
def operator(cluster):
    """The chart with default values. A cluster that was kept from an earlier run has it already."""
    if cluster.is_installed():
        cluster.upgrade()
    else:
        assert "The operator manages cinder, delegation, keystone, pocketid" in cluster.install()


@pytest.fixture(scope="session")
def keystone(cluster, operator, directory):
    """The guide's Keystone and LDAP backend, in the namespace `openstack`."""
    cluster.create_namespace("openstack")
    cluster.follow("3. Deploy a Keystone", LDAP_URL=directory.url)
    cluster.wait("openstack", "keystoneidentitybackend/planetexpress")
    return Keystone(cluster.url("openstack", "keystone", 5000))


@pytest.fixture(scope="module")
def delegation(cluster, keystone, tmp_path_factory):
    return Delegation.prepare(cluster, keystone, tmp_path_factory.mktemp("delegation"))
