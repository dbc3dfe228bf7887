"""The rendered cinder.conf and the broker check, with real oslo.messaging on RabbitMQ 4."""

import subprocess
from pathlib import Path

import pytest
from tests.cinder.harness import example
from tests.real.etcd import built
from tests.real.glance import environment
from tests.real.rabbitmq import AS_4_3, VERSION_4, rabbitmq

from moorage.cinder import scripts
from moorage.cinder.service.config.conf import config_files
from moorage.cinder.types.service import KIND

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(900)]
CHECK, CALL = Path(scripts.__file__).parent / "commands/check_broker.py", Path(__file__).with_name("rpc_call.py")


class Services:
    """Cinder's use of one virtual host. Glance's environment has the oslo.messaging of Cinder's image."""

    def __init__(self, folder, broker, queue_type, vhost="", **options):
        [cinder] = example("cinder/40-cinder.yaml")
        cinder["spec"]["extraConfig"] = {"oslo_messaging_rabbit": options}
        self.config, self.url = folder / f"{queue_type}{len(options)}.conf", broker.transport_url + (vhost or "%2F")
        self.config.write_bytes(config_files(KIND.parse(cinder), None, "", queue_type)["cinder.conf"])

    def _run(self, *argv):
        python, variables = environment() / "bin" / "python", {"OS_DEFAULT__TRANSPORT_URL": self.url}
        return subprocess.run([python, *argv], env=variables, capture_output=True, text=True, timeout=120, check=False)

    def fault(self):
        result = self._run(CHECK, self.config)
        assert bool(result.returncode) == bool(result.stderr), result.stderr
        return result.stderr

    def communicate(self):
        return self._run(CALL, "--config-file", self.config).stdout == "fanout call\n"


def add_vhost(broker, name, configure=".*"):
    broker.control("add_vhost", name)
    broker.control("set_permissions", "-p", name, "openstack", configure, ".*", ".*")


def test_a_new_cinder_works_where_classic_queues_are_refused(tmp_path):
    with rabbitmq(tmp_path / "broker", built(VERSION_4), AS_4_3) as broker:
        assert "refuses classic queues" in Services(tmp_path, broker, "Classic").fault()
        mixed = Services(tmp_path, broker, "Quorum", rabbit_transient_quorum_queue="false")
        assert "refuses classic queues" in mixed.fault()
        new = Services(tmp_path, broker, "Quorum")
        assert new.fault() == ""
        assert new.communicate()
        assert new.fault() == ""

        add_vhost(broker, "locked", configure="^$")
        assert "does not let this user declare queues" in Services(tmp_path, broker, "Quorum", "locked").fault()


def test_an_existing_cinder_switches_on_an_empty_virtual_host(tmp_path):
    with rabbitmq(tmp_path / "broker", built(VERSION_4)) as broker:
        old = Services(tmp_path, broker, "Classic")
        assert old.communicate()
        assert "set spec.messaging.queueType to Classic" in Services(tmp_path, broker, "Quorum").fault()
        assert old.fault() == ""
        assert old.communicate()

        add_vhost(broker, "cinder")
        switched = Services(tmp_path, broker, "Quorum", "cinder")
        assert switched.fault() == ""
        assert switched.communicate()
        assert "set spec.messaging.queueType to Quorum" in Services(tmp_path, broker, "Classic", "cinder").fault()
