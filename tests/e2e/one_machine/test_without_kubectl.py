"""Start from `moorage init` and an imported domain file, using only Moorage's own commands."""

import json
import os

import pytest
from tests.cli.runner import run_moorage

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(900)]

DOMAIN_FILE = """[identity]
driver = ldap
[ldap]
url = {url}
user = cn=reader,$suffix
password = {password}
suffix = dc=planetexpress,dc=com
user_tree_dn = ou=people,$suffix
user_id_attribute = uid
user_name_attribute = uid
"""


@pytest.mark.acceptance
def test_init_import_apply_logs_and_delete(moorage_up, tmp_path):
    def moorage(*words, given=""):
        done = run_moorage(words, tmp_path, given=given, env=os.environ | {"KUBECONFIG": str(moorage_up.kubeconfig)})
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout

    moorage("init", "keystone", "--out", "cloud")
    assert "keystone/keystone created" in moorage("apply", "-f", "cloud")
    moorage("wait", "Keystone", "keystone", "-n", "openstack")

    text = DOMAIN_FILE.format(url=moorage_up.directory.url, password=moorage_up.bind_password)
    moorage("keystone", "import", "-", "--domain", "crew", "--out", "cloud", given=text)
    backend = tmp_path / "cloud" / "crew.yaml"
    backend.write_text(backend.read_text().replace("Adopt", "Manage"))  # this Keystone has no such domain yet
    assert "keystone/keystone unchanged" in moorage("apply", "-f", "cloud")
    moorage("wait", "KeystoneIdentityBackend", "crew", "-n", "openstack")
    assert "/v3" in moorage("logs", "KeystoneIdentityBackend", "crew", "-n", "openstack")

    container = {
        "name": "main",
        "image": "moorage/keystone:30.0.0-trixie",
        "command": ["sh", "-c", "echo one; echo two"],
    }
    job = {
        "apiVersion": "batch/v1",
        "kind": "Job",
        "metadata": {"name": "echo", "namespace": "openstack"},
        "spec": {"template": {"spec": {"restartPolicy": "Never", "containers": [container]}}},
    }
    moorage("apply", "-", given=json.dumps(job))
    assert moorage("logs", "job", "echo", "-n", "openstack", "-f") == "one\ntwo\n"
    assert moorage("logs", "job", "echo", "-n", "openstack", "--tail", "1") == "two\n"

    assert moorage("delete", "-f", "cloud").splitlines() == [
        "keystoneidentitybackend/crew deleted",
        "keystone/keystone deleted",
        "secret/crew-bind deleted",
        "secret/keystone-admin deleted",
        "namespace/openstack kept",
    ]

    # The same files find the database again, and in it the domain, which a new backend can adopt.
    backend.write_text(backend.read_text().replace("Manage", "Adopt"))
    moorage("apply", "-f", "cloud")
    moorage("wait", "KeystoneIdentityBackend", "crew", "-n", "openstack")
