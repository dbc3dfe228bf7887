"""The rendered cinder.conf, the broker check and the guards, in Cinder's image on one RabbitMQ node with TLS."""

import asyncio
import shutil
from ipaddress import IPv4Address
from pathlib import Path

import pytest
from tests.cinder.harness import example
from tests.e2e.cinder.image_python import python
from tests.real.certificates import Authority
from tests.real.clusters import DEBIAN_13, RABBITMQ_4_3, rabbitmq_cluster

from moorage.app.machine.run import IMAGES
from moorage.cinder.service.config.conf import config_files
from moorage.cinder.types.service import KIND
from moorage.node.images.store import ImageStore, default_cache

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(1200)]
GUARDED = """
from moorage.cinder.scripts.patches.catalog import PATCHES
for change in next(patch for patch in PATCHES if patch.name == "broker-failover").changes["api"]:
    change()
"""
CALL = "import runpy; runpy.run_path('/mnt/rpc_call.py', run_name='__main__')"
CAST = """
import oslo_messaging as messaging
from oslo_config import cfg
cfg.CONF()
messaging.get_rpc_client(messaging.get_rpc_transport(cfg.CONF), messaging.Target(topic="t"), retry=1).cast({}, "m")
"""


@pytest.mark.parametrize(
    ("suite", "queue_type"),
    [(DEBIAN_13, "Quorum"), (DEBIAN_13, "Classic"), (RABBITMQ_4_3, "Quorum")],
    ids=["4.0", "4.0-classic", "4.3"],
)
def test_the_defaults_work_and_verify_the_broker(tmp_path, monkeypatch, suite, queue_type):
    image = asyncio.run(ImageStore(IMAGES, default_cache(), print).prepare("moorage/cinder"))
    [cinder] = example("production/40-cinder.yaml")
    cinder["spec"]["extraConfig"] = {"oslo_messaging_rabbit": {"ssl_ca_file": "/mnt/ca.crt"}}
    (tmp_path / "cinder.conf").write_bytes(config_files(KIND.parse(cinder), None, "", queue_type)["cinder.conf"])
    shutil.copy(Path(__file__).parents[1] / "cinder" / "rpc_call.py", tmp_path)

    authority = Authority()
    (tmp_path / "ca.crt").write_bytes(authority.pem)

    def use_hosts(*hosts):
        brokers = ",".join(f"cinder:change-me-broker@{host}:5671" for host in hosts)
        monkeypatch.setenv("OS_DEFAULT__TRANSPORT_URL", f"rabbit://{brokers}/cinder")

    def service(script):
        return python(image.root, tmp_path, "-c", script, "--config-file", "/mnt/cinder.conf")

    def check():
        return python(image.root, tmp_path, "check_broker.py", "/mnt/cinder.conf", "/mnt/ca.crt")

    with rabbitmq_cluster(tmp_path, authority, suite, size=1) as [broker]:
        use_hosts(broker.host)
        with monkeypatch.context() as earlier_release:  # it leaves its queues behind
            earlier_release.setenv("OS_OSLO_MESSAGING_RABBIT__HEARTBEAT_TIMEOUT_THRESHOLD", "60")
            assert service(CALL).stdout == "fanout call\n"

        wrong_name = int(IPv4Address(broker.host))  # the same address, written as its certificate does not have it
        use_hosts(wrong_name, broker.host)
        assert check().returncode == 0
        assert service(GUARDED + CALL).stdout == "fanout call\n"

        use_hosts(wrong_name, wrong_name)
        assert "Hostname mismatch" in check().stderr
        assert "Hostname mismatch" in service(GUARDED + CAST).stderr

        use_hosts(broker.host)
        (tmp_path / "ca.crt").write_bytes(Authority("Another authority").pem)
        assert "certificate verify failed" in service(GUARDED + CAST).stderr
