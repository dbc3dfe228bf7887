"""Argo CD with the guide's settings: commits alone repair mistakes, and what was applied stays in sync."""

import os
import shutil

import pytest
from tests.cluster.argocd import Application, argo_cd
from tests.cluster.clients import SYSTEM_SCOPE, Keystone, call, continuously
from tests.cluster.cluster import SYSTEM, condition, eventually
from tests.cluster.delegation import SPIFFE_FILES
from tests.cluster.mariadb_keystone import documents
from tests.cluster.traefik import GATEWAY, traefik
from tests.docs.commands import ROOT
from tests.real.mariadb import mariadb

from moorage.app.systems import KINDS

NAMESPACE = "moorage-test-gitops"
BACKEND = "KeystoneIdentityBackend"
WAVE = "argocd.argoproj.io/sync-wave"
PATCHES = ("argocd", "workloads")
"""Examples that configure other software."""
EXTENDS = {"cinder-backends": "cinder"}
APPLY_MODES = pytest.mark.parametrize("options", [(), ("ServerSideApply=true",)], ids=["client-side", "server-side"])


@pytest.fixture(scope="module", autouse=True)
def argo(cluster, operator, tmp_path_factory):
    if "CLUSTER_SECOND_DOMAIN" not in os.environ:
        pytest.skip("needs the built-in cluster")

    with argo_cd(cluster, tmp_path_factory.mktemp("argocd")):
        yield


def placed(manifests, **metadata):
    return [item | {"metadata": item["metadata"] | metadata} for item in manifests]


def consumer(version):
    """An object in the last wave, for which a sync waits until Moorage's resources are healthy."""
    metadata = {"name": "consumer", "annotations": {WAVE: "1"}}
    return [{"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": {"version": version}}]


def second_backend(app, name):
    [backend] = placed(app.read("backend"), name=name)
    backend["spec"]["domain"]["name"] = name
    return backend


def user_id(api, domain="planetexpress"):
    _, token = api.login("fry", "fry", domain)
    return token["user"]["id"]


class TestRecovery:
    @pytest.fixture(scope="class")
    @classmethod
    def api(cls, cluster, tmp_path_factory):
        cluster.create_namespace(NAMESPACE)
        with traefik(cluster, NAMESPACE, tmp_path_factory.mktemp("traefik")) as url:
            yield Keystone(url)

    @pytest.fixture(scope="class")
    @classmethod
    def app(cls, cluster, api, directory, tmp_path_factory):
        with mariadb(tmp_path_factory.mktemp("mariadb"), host=cluster.host) as database:
            manifests = documents(cluster, database, directory, gateway=GATEWAY)
            *secrets, keystone, backend = placed(manifests, namespace=NAMESPACE)
            del backend["spec"]["domain"]["deletionPolicy"]

            app = Application.create(cluster, "openstack", tmp_path_factory.mktemp("git"), NAMESPACE)
            try:
                app.commit(secrets=placed(secrets, annotations={WAVE: "-1"}), keystone=[keystone], backend=[backend])
                app.wait_until_healthy()
                yield app
            finally:
                app.delete()
                cluster.delete(SYSTEM, "namespace", NAMESPACE)

    def test_the_timeout_ends_a_sync_that_waits_for_a_typo(self, app, api):
        typo = second_backend(app, "crew")
        typo["spec"]["ldap"]["bindCredentialsSecretRef"]["name"] = "planetexpress-bindd"

        with continuously(lambda: user_id(api), 0.5) as logins:
            app.commit(crew=[typo], consumer=consumer("crew"))
            app.wait_for_operation("Running", "waiting for healthy state of keystone")

            app.commit(crew=[second_backend(app, "crew")])
            app.wait_until_healthy()

        assert user_id(api, "crew")
        assert logins.failures == []
        assert logins.attempts > 20

    def test_a_lasting_fault_and_a_refused_edit_do_not_block_the_fix(self, app, api):
        token, _ = api.login(scope=SYSTEM_SCOPE)
        call("POST", f"{api.url}/v3/domains", token, json={"domain": {"name": "foreign"}})

        with continuously(lambda: user_id(api), 0.5) as logins:
            app.commit(foreign=[second_backend(app, "foreign")], consumer=consumer("foreign"))
            eventually(lambda: app.health_of("Keystone") == {"keystone": "Degraded"}, 60)

            [refused] = app.read("foreign")
            refused["spec"]["domain"]["mode"] = "Adopt"
            app.commit(foreign=[refused])
            eventually(lambda: "immutable" in app.status["operationState"].get("message", ""))

            app.commit(foreign=[], consumer=consumer("fixed"))
            app.wait_until_healthy()

        assert logins.failures == []
        assert logins.attempts > 0

    def test_a_revert_restores_a_pruned_backend_with_the_same_users(self, app, api):
        before = user_id(api)

        with continuously(api.login, 0.5) as other_logins:
            app.commit(backend=[])
            app.wait_until_healthy()
            assert "planetexpress" not in app.health_of(BACKEND)
            with pytest.raises(AssertionError, match=": 401 "):
                user_id(api)

            app.revert()
            app.wait_until_healthy()

        assert user_id(api) == before
        assert other_logins.failures == []
        assert other_logins.attempts > 5


def assert_stays_synced(app):
    """Self-heal would hide a difference, but would also start another sync.

    The first sync is no baseline, because Argo CD repeats it for objects that its cache does not have yet.
    """
    last_sync = app.wait_until_synced()["operationState"]["startedAt"]

    for _ in range(5):
        app.refresh()
        status = app.status
        assert status["sync"]["status"] == "Synced", status["resources"]
        assert status["operationState"]["startedAt"] == last_sync


@pytest.fixture
def examples(cluster):
    """Yield the documents of all examples, in namespaces where no pod can start."""
    hosts = [(host, cluster.host) for host in ("id.example.org", "nfs.example.com", "ceph-mon.example.com")]
    hosts += [(f"{kind}-{n}.example.com", f"127.0.0.{n}") for kind in ("db", "mq", "cache") for n in (1, 2, 3)]
    manifests = []
    for folder in sorted((ROOT / "examples").iterdir()):
        if folder.name not in PATCHES:
            namespace = f"{NAMESPACE}-{EXTENDS.get(folder.name, folder.name)}"
            manifests += placed(cluster.example(f"{folder.name}/*.yaml", *hosts), namespace=namespace)

    namespaces = {item["metadata"]["namespace"] for item in manifests}
    for namespace in namespaces:
        cluster.create_namespace(namespace, {"pods": "0", "persistentvolumeclaims": "0"})
    yield manifests
    cluster.delete(SYSTEM, "namespace", *namespaces)


@APPLY_MODES
def test_every_example_stays_synced(cluster, examples, options, tmp_path):
    def all_reconciled():
        stored = cluster.get(SYSTEM, ",".join(kind.kind for kind in KINDS), "--all-namespaces")["items"]
        return all(condition(item)["status"] for item in stored if item["metadata"]["namespace"].startswith(NAMESPACE))

    # Argo CD applies the examples' own claims, which then stay unbound.
    for claim in (item for item in examples if item["kind"] == "PersistentVolumeClaim"):
        claim["spec"]["storageClassName"] = "none"
        cluster.set_quota(claim["metadata"]["namespace"], {"pods": "0"})

    app = Application.create(cluster, "examples", tmp_path, "default", *options)
    try:
        app.commit(examples=examples)
        app.wait_for_operation("Succeeded")
        eventually(all_reconciled)

        assert_stays_synced(app)
        assert len(app.status["resources"]) == len(examples)
    finally:
        app.delete()


@pytest.mark.parametrize(
    ("kind", "list_name", "item", "field", "default", "other"),
    [
        ("Keystone", "middleware", {"name": "audit", "filterFactory": "audit:factory"}, "position", "before", "after"),
        ("PocketIDAPI", "permissions", {"key": "orders.read", "name": "Read orders"}, "cimdAccess", False, True),
    ],
    ids=["middleware", "permissions"],
)
def test_defaults_in_lists_stay_synced_and_hide_no_edit(
    cluster, examples, tmp_path, kind, list_name, item, field, default, other
):
    resource = next(found for found in examples if found["kind"] == kind)
    namespace, name = resource["metadata"]["namespace"], resource["metadata"]["name"]

    def sync(declared):
        """Return the value that the API server has stored."""
        resource["spec"][list_name] = [declared]
        app.commit(resource=[resource])
        assert_stays_synced(app)

        [stored] = cluster.get(namespace, f"{kind}/{name}")["spec"][list_name]
        return stored[field]

    app = Application.create(cluster, "defaults", tmp_path, "default", "ServerSideApply=true")
    try:
        assert sync(item) == default
        assert sync(item | {field: other}) == other
        assert sync(item) == default
    finally:
        app.delete()


class TestChart:
    @pytest.fixture(scope="class", autouse=True)
    @classmethod
    def without_helm(cls, cluster):
        cluster.run("helm", "uninstall", "moorage", "--namespace", SYSTEM, "--wait")
        cluster.set_quota(SYSTEM, {"persistentvolumeclaims": "0"})  # keeps the delegation service's pod from starting
        yield
        cluster.install()

    @APPLY_MODES
    def test_chart_with_the_delegation_service_stays_synced(self, cluster, options, tmp_path):
        app = Application.create(cluster, "moorage", tmp_path, SYSTEM, *options)
        shutil.copytree(ROOT / "deploy", tmp_path, dirs_exist_ok=True)

        [values] = app.read("values")
        values["image"]["repository"] = f"{cluster.registry}/moorage"
        config = {
            "oauth2": {"public_endpoint": "https://localhost:8443", "internal_endpoint": "https://localhost:8444"},
            "keystone": {"auth_url": "http://keystone.openstack.svc:5000/v3"},
        }
        values["delegationService"]["enabled"] = True
        for section, settings in (config | SPIFFE_FILES).items():
            values["delegationService"]["config"].setdefault(section, {}).update(settings)

        try:
            app.commit(values=[values])
            app.wait_for_operation("Succeeded")
            cluster.settle(SYSTEM, "deployment/moorage")  # the operator has added its CA to the webhooks

            assert_stays_synced(app)
            assert "moorage-delegation" in app.health_of("StatefulSet")
        finally:
            app.delete(cascade=True)
