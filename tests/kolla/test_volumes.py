"""An exported Ceph backend, and a workload that uses it under a grant. Each test continues from the one before."""

import json
import re
import time

import pytest
import yaml
from joserfc import jwt
from joserfc.jwk import ECKey
from tests.docs.commands import blocks
from tests.export.manifests import TEMPLATE_TEXT, ceph_key, nfs, rbd, read_options
from tests.kolla.harness import follow, reconfigure, run, scripts, wait_for_api, write

GUIDE = "docs/guides/kolla-ansible-maintenance.md"
GRANTS = "docs/delegation/kolla-ansible.md"
VALUES = {
    "ceph.example.org": "10.77.0.5",
    "cloud.example.org": "cloud.test",
    "registry.example.org": "registry.test:4000",
    "192.0.2.11": "10.77.0.2",
    "192.0.2.0/24": "10.77.0.0/24",
    "quay.io/openstack.kolla": "localhost/kolla",
    "2026.1-debian-trixie": "local",
    " glance-api neutron-server nova-api": "",
}
EXPORT = "moorage export cloud --layout kolla-native --out /etc/kolla"
MEMBER_LOGIN = "OS_CLIENT_CONFIG_FILE=/root/member.yaml"
MEMBER = f"{MEMBER_LOGIN} openstack --os-cloud member"
TYPE_PASSWORD = """
spawn bash -e account.sh
expect -timeout 300 Password: { send account-secret\\r; exp_continue } eof
exit [lindex [wait] 3]
"""
ISSUER = "https://cluster.test"
KEY = ECKey.generate_key("P-256", {"kid": "first"})


@pytest.fixture(scope="module", autouse=True)
def member():
    auth = {"auth_url": "https://cloud.test:5000/v3", "project_name": "demo", "project_domain_id": "default"}
    auth |= {"username": "staff-1", "password": "pw", "user_domain_name": "corp"}
    write("member.yaml", yaml.safe_dump({"clouds": {"member": {"auth": auth, "cacert": "/srv/ca.crt"}}}))


def workload():
    """Return an `openstack` command whose only credential is a new token of the workload's own issuer."""
    project = run(f"{MEMBER} token issue -f value -c project_id").strip()
    url = f"https://cloud.test:8443/v4/workloads/{project}/backup"
    now = int(time.time())
    claims = {"iss": ISSUER, "sub": "backup", "aud": url, "iat": now, "exp": now + 600}
    write("token", jwt.encode({"alg": "ES256", "kid": KEY.kid}, claims, KEY))
    return f"OS_CACERT=/srv/ca.crt moorage-agent {url} --token-file token -- openstack"


def until(condition):
    run(f"until {condition}; do ((SECONDS < 180)); done")


def assert_creates_volume(client, volume_type="ssd", pool="ssd"):
    wait_for_api(8776)
    until(f"openstack --os-cloud kolla-admin volume backend pool list -f value | grep @{volume_type}")

    volume = run(f"{client} volume create --type {volume_type} --size 1 test -f value -c id").split()[-1]
    status = f"{MEMBER} volume show {volume} -f value -c status"
    until(f"{status} | grep -v creating")

    assert run(status).strip() == "available"
    assert volume in run(f"rbd ls {pool}")


def test_exported_backend_serves_a_volume():
    digests = run("find /etc/kolla/{globals.yml,passwords.yml,config/cinder} -type f -exec sha256sum {} +")
    follow(GUIDE, "Add a Ceph backend", VALUES | {"CEPH_KEY": run("ceph auth get-key client.cinder")})

    assert_creates_volume(MEMBER)
    run("sha256sum --check", stdin=digests)


def test_existing_backend_still_serves():
    run("openstack --os-cloud kolla-admin volume type create rbd-1 --property volume_backend_name=rbd-1")
    assert_creates_volume(MEMBER, "rbd-1", "volumes")


def test_second_export_changes_nothing():
    digests = run("find /etc/kolla/{globals.d,config} -type f -exec sha256sum {} +")
    assert "volume type" not in run(EXPORT)
    run("sha256sum --check", stdin=digests)


def test_first_backend_renders_beside_the_operators_options(tmp_path):
    """This cloud has no Ceph yet. It is only rendered, from a folder of its own."""
    variables = yaml.safe_load(run("grep -v cinder_backend_ceph /fixture/globals.yml"))
    write("first/globals.yml", yaml.safe_dump(variables | {"node_config_directory": "/root/first-node"}))
    run("cp -a /etc/kolla/{passwords.yml,certificates} first; mkdir -p first-node/haproxy/services.d")
    run("cat >> first/passwords.yml", stdin=f"fast_key: {ceph_key()}\n")
    own = "first/config/cinder/cinder-volume.conf"
    write(own, "[DEFAULT]\nown = kept\n")

    pool = rbd(
        user="fast",
        monitors=["10.77.0.5"],
        networks=["10.77.0.0/24"],
        spec={"extraOptions": {"goodness_function": TEMPLATE_TEXT}},
    )
    write("first.yaml", yaml.safe_dump_all([*pool, *nfs(server="10.77.0.5")]))
    steps = run("moorage export first.yaml --layout kolla-native --out first")
    run(f"cat >> {own}", stdin=re.search(r"\{%.*%\}", steps)[0])
    run("kolla-ansible genconfig -i inventory --configdir /root/first --tags cinder")

    conf = run("cat first-node/cinder-volume/cinder.conf")
    uuid = run("grep ^cinder_rbd_secret_uuid first/passwords.yml").split()[1]
    for section, options in {
        "DEFAULT": {"own": "kept", "enabled_backends": "fast,filer"},
        "fast": {"goodness_function": TEMPLATE_TEXT, "rbd_secret_uuid": uuid},
    }.items():
        assert read_options(tmp_path, conf, section, *options) == options
    assert ceph_key() in run("cat first-node/cinder-volume/ceph/ceph.client.fast.keyring")


def test_delegation_service_starts():
    [unit] = blocks("docs/delegation/deployment.md", "Run it as a systemd service", "ini")
    write("/etc/systemd/system/moorage-delegation.service", unit)
    write("password", "account-secret\n")

    account, service = scripts(GRANTS, "1. Start the service", VALUES)
    write("account.sh", account)
    run("expect -", stdin=TYPE_PASSWORD)
    run(service)
    run(". /fixture/inside.sh; wait_for http://10.77.0.2:8443/readyz")


def test_images_build():
    follow(GRANTS, "2. Add the filter to the images", VALUES)
    run("podman rmi registry.test:4000/moorage/cinder-api:local")  # so that it is pulled, as on any other host


def test_apis_accept_delegated_tokens():
    follow(GRANTS, "3. Reconfigure", VALUES)
    wait_for_api(8776)

    [check] = scripts(GRANTS, "4. Check")
    assert "cinder" in run(f"{MEMBER_LOGIN} {check}")


def test_workload_creates_a_volume():
    write("keys.json", json.dumps({"keys": [KEY.as_dict(private=False)]}))
    run(f"{MEMBER} service grant create --workload backup --issuer {ISSUER} --subject backup --keys keys.json")
    assert_creates_volume(workload())


def test_grant_survives_a_reconfigure():
    run("systemctl stop kolla-cinder_api-container; podman rm cinder_api")
    reconfigure("loadbalancer,cinder")
    assert_creates_volume(workload())


def test_users_do_not_need_the_delegation_service():
    run("systemctl stop moorage-delegation; systemctl restart kolla-cinder_api-container")
    assert_creates_volume(MEMBER)


def test_pull_reports_an_image_that_was_not_rebuilt():
    output = run(
        "kolla-ansible pull -i inventory --tags cinder -e cinder_api_tag=next -e service_images_pull_retries=0",
        status=None,
    )
    assert "failed: [localhost] (item=cinder-api)" in output
    run(f"{MEMBER} volume list")


def test_way_back():
    follow(GRANTS, "Go back", VALUES)

    assert "moorage" not in run("podman exec cinder_api cat /etc/cinder/api-paste.ini")
    assert ":8443" not in run("ss --listening --tcp --numeric")
    assert_creates_volume(MEMBER)
