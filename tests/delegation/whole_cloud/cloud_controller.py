"""openstack-cloud-controller-manager, as a process beside the agent."""

from contextlib import contextmanager

from tests.delegation.workloads.existing_conf import convert
from tests.real.etcd import built
from tests.real.network import has_only_loopback
from tests.real.ports import free_port
from tests.real.process import Command, running
from tools.testbeds.conformance import SERVERS

from .workloads import sidecar, write_token

NO_METADATA_SERVICE = "[Metadata]\nsearch-order = configDrive\n"


@contextmanager
def cloud_conf(workload, folder, sections=""):
    """Run the agent, and yield a cloud.conf that the guide's commands have converted for it."""
    with sidecar(workload, write_token(workload, folder)) as clouds_file:
        converted = convert(NO_METADATA_SERVICE + sections, folder)
        conf = folder / "cloud.conf"
        conf.write_text(converted.replace("/run/openstack/clouds.yaml", str(clouds_file)))
        yield conf


@contextmanager
def cloud_controller(workload, folder, controllers):
    assert has_only_loopback(), "start the cloud controller inside `loopback_only()`"

    [subnet] = workload.whole.call(workload.grantor, "GET", "neutron", "/v2.0/subnets")["subnets"]
    balancers = f"[LoadBalancer]\nlb-provider = noop_driver\ninternal-lb = true\nsubnet-id = {subnet['id']}\n"
    port = free_port()

    with cloud_conf(workload, folder, balancers) as conf:
        argv = [
            str(built(SERVERS["cinder-csi"].bin / "openstack-cloud-controller-manager")),
            *("--cloud-provider=openstack", f"--cloud-config={conf}", f"--controllers={controllers}"),
            *(f"--kubeconfig={workload.account.cluster.kubeconfig}", "--leader-elect=false"),
            *("--bind-address=127.0.0.1", f"--secure-port={port}"),
        ]
        with running(Command("cloud-controller", argv, folder, env={}), port=port) as process:
            yield process
