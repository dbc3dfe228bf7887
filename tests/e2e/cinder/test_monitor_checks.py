"""The monitor's checks and the key test, in the Cinder image against real Ceph and RabbitMQ."""

import json
from dataclasses import dataclass
from pathlib import Path

import pytest
from tests.e2e.cinder.ceph_releases import CURRENT, DEFAULT, NEWER_SERVER
from tests.e2e.cinder.image_python import python
from tests.real.certificates import Authority
from tests.real.ports import free_port
from tests.real.process import poll
from tests.real.rabbitmq import rabbitmq

from moorage.cinder import ceph as files
from moorage.cinder.types.ceph import CephPool
from moorage.core.secret import SecretText
from moorage.demo.servers.ceph import Ceph

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(1200)]
WRONG = "AQAAAAAAAAAAABAAAAECAwQFBgcICQoLDA0ODw=="
CHECK = """
import argparse, json, sys
from moorage.cinder.scripts.monitors.faults import Fault, Full
from moorage.cinder.scripts.monitors.monitor_ceph import check_rbd
try:
    found = check_rbd(argparse.Namespace(cluster="ceph", user=sys.argv[1], pool=sys.argv[1], field="spec.rbd"))
except Fault as fault:
    found = {"reason": fault.reason, "message": fault.message, **(fault.facts if isinstance(fault, Full) else {})}
print(json.dumps(found))
"""
LOGIN = """
import configparser, os, sys
from moorage.cinder.scripts.monitors.faults import Fault
from moorage.cinder.scripts.monitors.monitor_broker import check_broker
os.environ["OS_DEFAULT__TRANSPORT_URL"] = open("/mnt/url").read()
config = configparser.ConfigParser()
config.read("/mnt/cinder.conf")
try:
    check_broker(config)
except Fault as fault:
    print(fault.reason, fault.message)
"""


@dataclass
class Pod:
    """Runs the scripts as a user that has the name of its pool."""

    cluster: Ceph
    root: Path
    folder: Path

    def create(self, name):
        self.cluster.create_pool(name)
        return self.cluster.create_user(name, name)

    def check(self, name, key, monitors=None):
        self._write("ceph", name, key, monitors, files.keyring_name("ceph", name))
        result = python(self.root, self.folder, "-c", CHECK, name)
        assert result.returncode == 0, result.stderr
        return json.loads(result.stdout)

    def test_key(self, name, new, running, monitors=None):
        self._write("new", name, new, monitors)
        self._write("running", name, running, monitors)
        pool = {"user": name, "pool": name}
        versions = (json.dumps({**pool, "directory": f"/mnt/{role}"}) for role in ("new", "running"))
        return python(self.root, self.folder, "/opt/check_storage.py", "spec.rbd", *versions)

    def _write(self, directory, name, key, monitors, keyring="keyring"):
        access = {"monitors": monitors or [self.cluster.monitor], "networks": ["127.0.0.0/8"]}
        pool = CephPool.model_validate({"pool": name, "user": name, "keySecretRef": {"name": name}, **access})
        (self.folder / directory).mkdir(exist_ok=True)
        (self.folder / directory / "ceph.conf").write_text(files.config_file(pool))
        (self.folder / directory / keyring).write_text(files.keyring_file(name, SecretText(key)))


@pytest.fixture(scope="module", params=[DEFAULT, CURRENT], ids=str)
def pair(request):
    return request.param


@pytest.fixture(scope="module")
def root(pair):
    return pair.image_root()


@pytest.fixture(scope="module")
def cluster(pair, tmp_path_factory):
    with pair.server(tmp_path_factory.mktemp("ceph")) as running:
        yield running


@pytest.fixture
def pod(cluster, root, tmp_path):
    return Pod(cluster, root, tmp_path)


def test_write_probe_leaves_nothing(cluster, pod):
    key = pod.create("clean")
    before = cluster.run("rados", "--pool", "clean", "ls")
    assert "reason" not in pod.check("clean", key)
    assert cluster.run("rados", "--pool", "clean", "ls") == before


def test_read_only_caps_are_denied(cluster, pod):
    key = pod.create("reader")
    cluster.run("ceph", "auth", "caps", "client.reader", "mon", "profile rbd", "osd", "profile rbd-read-only")
    assert pod.check("reader", key)["reason"] == "CephAccessDenied"


@pytest.mark.parametrize("quota", ["max_bytes", "max_objects"])
def test_reached_quota_is_reported_until_it_is_raised(cluster, pod, quota):
    key = pod.create(quota)
    cluster.run("ceph", "osd", "pool", "set-quota", quota, quota, "1")
    poll(lambda: "reason" in pod.check(quota, key), what="the pool is full")
    found = pod.check(quota, key)
    assert (found["reason"], found["freeBytes"]) == ("CephPoolFull", 0)
    assert "set-quota" in found["message"]
    cluster.run("ceph", "osd", "pool", "set-quota", quota, quota, "0")
    poll(lambda: "reason" not in pod.check(quota, key), what="the pool has space")


def test_full_osds_are_reported(cluster, pod):
    key = pod.create("crowded")
    ratios = {"full": "0.95", "backfillfull": "0.9", "nearfull": "0.85"}  # an OSD is never full below the other two
    for name in ratios:
        cluster.run("ceph", "osd", f"set-{name}-ratio", "0.00001")
    try:
        poll(lambda: "reason" in pod.check("crowded", key), what="the pool is full")
        found = pod.check("crowded", key)
    finally:
        for name, default in ratios.items():
            cluster.run("ceph", "osd", f"set-{name}-ratio", default)
    assert found["reason"] == "CephPoolFull"
    assert "full OSDs" in found["message"]
    poll(lambda: "reason" not in pod.check("crowded", key), what="the pool has space")


@pytest.mark.parametrize("monitors", [["{}"], ["{}:3300"], ["{}:3301", "{}:3300"]], ids=["bare", "port", "one-down"])
def test_wrong_key_is_not_taken_for_an_outage(cluster, pod, monitors):
    pod.create("mistyped")
    found = pod.check("mistyped", WRONG, [monitor.format(cluster.address) for monitor in monitors])
    assert found["reason"] == "CephAuthenticationFailed"


def test_causes_name_the_key_type(tmp_path):
    with NEWER_SERVER.server(tmp_path / "server") as cluster:
        old_client = Pod(cluster, DEFAULT.image_root(), tmp_path)
        new_client = Pod(cluster, CURRENT.image_root(), tmp_path)
        aes = old_client.create("typed")
        aes256k = cluster.run("ceph-authtool", "--gen-print-key").strip()

        held = old_client.test_key("typed", aes256k, aes)
        assert held.returncode == 230
        assert "type aes256k" in held.stderr.splitlines()[-1]
        assert aes256k not in held.stdout + held.stderr
        assert CURRENT.tag in old_client.check("typed", aes256k)["message"]
        assert "aes" not in new_client.check("typed", aes256k)["message"]

        for setting in ("auth_preferred_cipher", "auth_allowed_ciphers"):
            cluster.run("ceph", "mon", "set", setting, "aes256k")
        for client in (old_client, new_client):
            assert "auth_allowed_ciphers" in client.check("typed", aes)["message"]


def test_new_and_running_keys_are_reported(cluster, pod):
    old = pod.create("rotated")
    refused = pod.test_key("rotated", WRONG, old)
    assert refused.returncode == 230
    assert refused.stderr.splitlines()[-1].startswith("Ceph rejects the key of client.rotated")
    assert not [key for key in (old, WRONG) if key in refused.stdout + refused.stderr]
    new = cluster.rotate_key("rotated")
    assert pod.test_key("rotated", new, old).returncode == 0
    assert pod.test_key("rotated", WRONG, old).returncode == 233


def test_outage_is_reported_for_both_keys(cluster, pod):
    result = pod.test_key("offline", WRONG, pod.create("offline"), [f"{cluster.address}:3301"])
    assert result.returncode == 222
    assert "do not respond" in result.stderr.splitlines()[-1]


def test_broker_login_is_checked_over_tls(root, tmp_path):
    def login(url, ca="ca.crt"):
        (tmp_path / "url").write_text(url)
        (tmp_path / "cinder.conf").write_text(f"[oslo_messaging_rabbit]\nssl = true\nssl_ca_file = /mnt/{ca}\n")
        result = python(root, tmp_path, "-c", LOGIN)
        assert result.returncode == 0, result.stderr
        return result.stdout

    authority, port = Authority(), free_port()
    certificate, key = authority.issue(tmp_path, "broker")
    (tmp_path / "ca.crt").write_bytes(authority.pem)
    (tmp_path / "other.crt").write_bytes(Authority("Another authority").pem)
    tls = f"listeners.ssl.1 = 127.0.0.1:{port}\nssl_options.certfile = {certificate}\nssl_options.keyfile = {key}\n"
    with rabbitmq(tmp_path / "broker", settings=f"{tls}ssl_options.cacertfile = {tmp_path}/ca.crt\n") as broker:
        url = broker.transport_url.replace(f":{broker.port}/", f":{port}/")
        assert login(url) == ""
        assert login(url.replace("//", f"//other:login@127.0.0.1:{free_port()},")) == ""
        refused = login(f"rabbit://openstack:mistyped@127.0.0.1:{port}/")
        assert refused.startswith("BrokerLoginRefused")
        assert "mistyped" not in refused
        assert login(f"{url}absent").startswith("BrokerLoginRefused")
        assert login(url, "other.crt").startswith("BrokerUnreachable TLS")
    assert login(url).startswith("BrokerUnreachable")
