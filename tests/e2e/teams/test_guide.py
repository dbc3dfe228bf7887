"""Follow "Onboard and offboard a team" on one machine, and compare the output with the page."""

import re
from pathlib import Path

import pytest
import yaml
from tests import docs
from tests.docs.commands import ROOT, TEAMS, blocks
from tests.docs.newcomer import Newcomer
from tests.real.directory import slapd
from tests.real.ports import free_port

from moorage.demo.cloud import read_example
from moorage.demo.servers.ceph import ceph

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(900)]

STORAGE = "2. Set quotas and volume types"
CREDENTIALS = blocks("docs/guides/keystone.md", "3. Use it")[0].partition("openstack domain list")[0]


@pytest.fixture
def reader(tmp_path):
    """The reader has written the manifests of a Keystone and a directory, and has started the machine."""
    tree = Path(docs.__file__).with_name("directory.ldif")
    with slapd(tmp_path / "directory", tree, "dc=example,dc=org", settings="moduleload memberof\n") as directory:
        reader = Newcomer(tmp_path / "home")
        reader.home.mkdir()
        (reader.home / "ca.crt").write_bytes(directory.authority.pem)
        (reader.home / "bind-password").write_text("reader-password")

        reader.addresses |= {"ldaps://ldap.example.org": directory.tls_url, "keystone=5000": f"keystone={free_port()}"}
        reader.answers["init ldap"] = "--password-file bind-password"
        try:
            reader.run(blocks("docs/guides/tutorial.md")[0])
            reader.run("moorage init keystone --out ~/cloud")
            reader.run(blocks("docs/guides/ldap.md")[0])
            yield reader
        finally:
            reader.run("moorage down")


def finish_earlier_pages(reader):
    reader.run(blocks("docs/guides/ldap.md", "2. Check and apply")[-1])
    reader.run(CREDENTIALS)
    reader.run(blocks("docs/guides/ldap.md", "3. Create the project")[0])


def add_cinder(reader, cluster):
    cluster.create_pool("volumes")
    (reader.home / "key").write_text(cluster.create_user("cinder", "volumes"))

    manifests = [item for item in read_example("cinder") if not item["metadata"]["name"].startswith("keystone")]
    (backend,) = read_example("cinder-backends/rbd.yaml")
    backend["spec"]["rbd"] |= {"monitors": [cluster.monitor], "networks": ["127.0.0.0/8"]}
    (reader.home / "cinder.yaml").write_text(yaml.safe_dump_all(manifests))
    (reader.home / "rbd.yaml").write_text(yaml.safe_dump(backend))

    reader.run("moorage secret create ceph-client-cinder -n openstack --from-file userKey=key")
    reader.run("moorage apply --wait -f cinder.yaml -f rbd.yaml")
    reader.run(CREDENTIALS)


def test_steps_without_storage(reader):
    finish_earlier_pages(reader)

    for heading in re.findall(r"^## (.+)$", (ROOT / TEAMS).read_text(), re.MULTILINE):
        if heading != STORAGE:
            assert list(reader.follow(TEAMS, heading=heading))


@pytest.mark.acceptance
def test_whole_page(reader, tmp_path):
    finish_earlier_pages(reader)

    with ceph(tmp_path / "ceph") as cluster:
        add_cinder(reader, cluster)
        list(reader.follow(TEAMS))
