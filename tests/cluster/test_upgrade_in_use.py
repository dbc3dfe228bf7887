"""The previous release's examples are upgraded, go back and are upgraded again, while a login and a volume are in use."""

import pytest
import yaml
from tests.cluster.clients import ADMIN_PROJECT, Keystone, Volumes, continuously
from tests.cluster.cluster import SYSTEM, eventually
from tests.cluster.releases import install_release
from tests.compatibility.releases import COMMITS, PREVIOUS
from tests.docs.commands import KUBERNETES, commands

from moorage.apiserver.patch import merge_patch
from moorage.demo.example_files import with_passwords
from moorage.demo.servers.ceph import ceph

RELEASE = COMMITS[PREVIOUS]
NAMESPACE = "openstack"
DOMAIN = "planetexpress"
BACKEND = f"keystoneidentitybackend/{DOMAIN}"
RESOURCES = ("keystone/keystone", BACKEND, "cinder/cinder", "cinderbackend/rbd-a")


class Cloud:
    def __init__(self, cluster, directory, storage):
        self.cluster = cluster
        self.storage = storage
        self.tree = install_release(cluster, RELEASE)
        self.documents = {}

        for pattern in ("cinder/*.yaml", "keystone-ldap/*.yaml", "cinder-backends/rbd.yaml"):
            for file in sorted((self.tree / "examples").glob(pattern)):
                text = with_passwords(file.read_text()).replace(": moorage/", f": {cluster.registry}/moorage/")
                for item in yaml.safe_load_all(text):
                    self.documents[f"{item['kind'].lower()}/{item['metadata']['name']}"] = item
        del self.documents[f"namespace/{NAMESPACE}"]

        cluster.create_namespace(NAMESPACE)
        cluster.store_secret(NAMESPACE, "ceph-client-cinder", userKey=storage.create_user("cinder", "volumes"))

        self.edit(BACKEND, ldap={"url": directory.url})
        self.edit("cinderbackend/rbd-a", rbd={"monitors": [storage.monitor], "networks": [f"{cluster.host}/32"]})
        self.apply()

        self.keystone = Keystone(cluster.url(NAMESPACE, "keystone", 5000))
        admin_token, _ = self.keystone.login(scope=ADMIN_PROJECT)
        self.volumes = Volumes(f"{cluster.url(NAMESPACE, 'cinder', 8776)}/v3", admin_token)

    def edit(self, name, **spec):
        self.documents[name] = merge_patch(self.documents[name], {"spec": spec})

    def apply(self):
        eventually(lambda: self.cluster.apply(NAMESPACE, *self.documents.values()) is None, 60)
        for name in RESOURCES:
            self.cluster.wait(NAMESPACE, name)
        self.wait_for_rollouts()

    def wait_for_rollouts(self):
        for deployment in self.cluster.kubectl("--namespace", NAMESPACE, "get", "deployments", "-o", "name").split():
            self.cluster.kubectl("--namespace", NAMESPACE, "rollout", "status", deployment, "--timeout", "10m")

    def log_in(self, user):
        return self.keystone.login(user, user, DOMAIN)

    def can_log_in(self, user):
        try:
            self.log_in(user)
        except AssertionError:
            return False
        return True

    def shut_out(self, *users):
        """Narrow the directory's filter, and wait until that is in effect."""
        self.edit(BACKEND, ldap={"users": {"filter": f"(&{''.join(f'(!(uid={user}))' for user in users)})"}})
        self.apply()
        eventually(lambda: not any(map(self.can_log_in, users)))
        self.cluster.settle(NAMESPACE, "deployment/keystone")

    def upgrade_without_crds(self):
        self.cluster.write_values()
        *_, upgrade_chart = commands(KUBERNETES, "Upgrade")
        self.cluster.run("bash", "-euc", upgrade_chart)
        self.cluster.settle(SYSTEM, "deployment/moorage")

        selector = f"reason=CRDOutdated,involvedObject.name={DOMAIN}"
        eventually(lambda: self.cluster.get(NAMESPACE, "events", "--field-selector", selector)["items"])
        self.wait_for_rollouts()

    def go_back(self):
        """Follow the guide: the same commands as for an upgrade, with the previous release's files."""
        self.cluster.kubectl("apply", "--server-side", "--force-conflicts", "--filename", self.tree / "deploy/crds")
        install_release(self.cluster, RELEASE)
        self.cluster.settle(SYSTEM, "deployment/moorage")


@pytest.fixture
def cloud(cluster, directory, tmp_path):
    with ceph(tmp_path / "ceph", host=cluster.host) as storage:
        storage.create_pool("volumes")
        cluster.create_namespace(SYSTEM)
        try:
            yield Cloud(cluster, directory, storage)
        finally:
            cluster.delete(NAMESPACE, "cinderbackend/rbd-a")
            cluster.delete(NAMESPACE, *RESOURCES)
            cluster.follow("Remove the chart")
            cluster.delete(SYSTEM, "namespace", NAMESPACE, SYSTEM)
            cluster.delete(SYSTEM, "--filename", "deploy/crds")


@pytest.mark.parametrize("follows_steps", [True, False], ids=["with the steps", "without them"])
def test_no_request_fails_and_no_removal_is_undone(cluster, cloud, follows_steps):
    token, fry = eventually(lambda: cloud.log_in("fry"))
    volume = cloud.volumes.create("rbd-a")
    image = f"volumes/volume-{volume}"
    cloud.storage.run("rbd", "bench", "--io-type", "write", "--io-total", "1M", image)
    written = cloud.storage.run("rbd", "diff", image)
    shut_out = []

    def use_cloud():
        assert cloud.log_in("fry")[1]["user"] == cloud.keystone.validate(token)["user"] == fry["user"]
        assert volume in cloud.volumes.statuses()
        assert not any(map(cloud.can_log_in, list(shut_out))), shut_out

    def remove(user):
        cloud.shut_out(*shut_out, user)
        shut_out.append(user)

    with continuously(use_cloud, 1) as requests:
        if not follows_steps:
            cloud.upgrade_without_crds()

        cluster.upgrade()
        remove("bender")
        cloud.volumes.extend(volume)

        cloud.go_back()
        remove("leela")
        cloud.volumes.extend(volume)

        cluster.upgrade()
        remove("zoidberg")
        cloud.volumes.extend(volume)

    assert requests.failures == []
    assert requests.attempts > 20
    assert cloud.storage.run("rbd", "diff", image) == written
    cloud.volumes.delete(volume)
