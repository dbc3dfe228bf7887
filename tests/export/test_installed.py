"""Install exported files, unchanged, on real services that Moorage does not manage."""

import shutil
import subprocess
from pathlib import Path
from urllib.parse import urlsplit

import pytest
from tests.e2e import example
from tests.export import manifests
from tests.export.manifests import BIND_PASSWORD, export, secret_files
from tests.keystone.external import federated
from tests.real.directory import slapd
from tests.real.existing_cloud import existing_cloud

import moorage.cinder
from moorage.demo.servers.ceph import ceph
from moorage.node.images.store import ImageStore, Recipe, default_cache

pytestmark = pytest.mark.timeout(600)

DOMAIN = "planetexpress"
CREATE_VOLUME = """\
import importlib, types
from cinder import objects
objects.register_all()
from cinder.volume import configuration, manager
from oslo_config import cfg

cfg.CONF([], project="cinder")
options = configuration.Configuration(manager.volume_backend_opts, config_group="fast")
module, _, name = options.volume_driver.rpartition(".")
driver = getattr(importlib.import_module(module), name)(configuration=options)
driver.do_setup(None)
driver.check_for_setup_error()
driver.create_volume(types.SimpleNamespace(name="volume-1", size=1, encryption_key_id=None, volume_type=None))
"""


@pytest.fixture
def directory(tmp_path):
    with slapd(tmp_path / "slapd") as served:
        served.set_password(example.READER, BIND_PASSWORD)
        yield served


def install(exported, source, target):
    """Copy the plain layout's files below `source`, secret or not."""
    for tree in (exported.out / source, exported.out / "secrets" / source):
        shutil.copytree(tree, target, dirs_exist_ok=True)


@pytest.mark.e2e
def test_directory_user_logs_in(tmp_path, directory):
    with existing_cloud(tmp_path / "cloud") as cloud:
        cloud.admin("POST", "/domains", {"domain": {"name": DOMAIN}})
        assert cloud.login("leela", "leela", DOMAIN).status == 401
        install(
            export(tmp_path, [manifests.cloud(authURL=cloud.url), *manifests.ldap(directory.url)]),
            "etc/keystone",
            cloud.etc,
        )
        cloud.restart()
        assert cloud.login("leela", "leela", DOMAIN).status == 201
        assert cloud.login("leela", "wrong", DOMAIN).status == 401


@pytest.mark.acceptance
def test_helm_values_work_on_keystone(tmp_path, directory):
    """The chart sends `ks_domains` to the API, and loads the federation files outside the virtual host."""
    with existing_cloud(tmp_path / "cloud", prefix="", domain_configurations_from_database=True) as cloud:
        keystone = manifests.cloud(authURL=cloud.url, domainConfig="API")
        documents = [keystone, *manifests.ldap(directory.url), *manifests.oidc()]
        result = export(tmp_path, documents, "openstack-helm")
        values = result.yaml("secrets/keystone-values.yaml")
        secrets, lists = manifests.helm_mounts(result, "keystone")
        domain = cloud.admin("POST", "/domains", {"domain": {"name": DOMAIN}})["domain"]["id"]
        cloud.admin("PUT", f"/domains/{domain}/config", {"config": values["conf"]["ks_domains"][DOMAIN]})
        web, include = map(secret_files, secrets)
        for item in lists["mounts"]["keystone_api"]["keystone_api"]["volumes"][0]["secret"]["items"]:
            file = cloud.etc / "moorage-federation" / item["path"]
            file.parent.mkdir(parents=True, exist_ok=True)
            file.write_bytes(web[item["key"]])
        with (cloud.apache / "apache2.conf").open("ab") as conf:
            conf.write(include["include"])
        cloud.restart()

        assert cloud.login("leela", "leela", DOMAIN).status == 201
        websso = "/auth/OS-FEDERATION/identity_providers/acme/protocols/openid/websso"
        first = urlsplit(cloud.request("GET", websso, headers={"Accept": "text/html"}).headers["Location"])
        second = cloud.request(
            "GET", f"{first.path.removeprefix('/v3')}?{first.query}", headers={"Accept": "text/html"}
        )
        assert second.headers["Location"].startswith(f"{federated.ISSUER}/auth?")


@pytest.mark.acceptance
async def test_cinder_driver_creates_a_volume(tmp_path):
    recipe = Recipe(("moorage/cinder",), Path(moorage.cinder.__file__).with_name("image"))
    image = await ImageStore((recipe,), default_cache(), report_progress=print).prepare("moorage/cinder")
    with ceph(tmp_path / "ceph") as cluster:
        cluster.create_pool("volumes")
        documents = manifests.rbd(key=cluster.create_user("cinder", "volumes"), monitors=[cluster.monitor])
        install(export(tmp_path, documents), "etc", tmp_path / "etc")
        run_in_image(image, tmp_path / "etc", CREATE_VOLUME)
        assert cluster.images("volumes") == ["volume-1"]


def run_in_image(image, etc, script):
    sandbox = ["bwrap", "--ro-bind", image.root, "/", "--proc", "/proc", "--dev", "/dev", "--tmpfs", "/tmp"]
    for name in ("ceph", "cinder"):
        sandbox += ["--ro-bind", etc / name, f"/etc/{name}"]
    environment = {"PATH": "/usr/local/bin:/usr/bin", **image.environment}
    argv = [*sandbox, "--unshare-pid", "--die-with-parent", "python3", "-c", script]
    subprocess.run(argv, env=environment, check=True, timeout=60)
