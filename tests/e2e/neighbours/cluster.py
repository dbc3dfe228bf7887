"""kube-apiserver with cert-manager, the chart and Moorage's node as its kubelet.

The node cannot run the chart's pod. So the operator is a process with that pod's ServiceAccount, behind the chart's
webhook Service. A hosts file replaces cluster DNS, and `mount_webhook_secret` replaces the pod's volume.
"""

import asyncio
import contextlib
import json
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, replace
from pathlib import Path

from tests.e2e.kubernetes.cluster import ROOT, running_node
from tests.real.cert_manager import Certificate, ClusterIssuer, cert_manager, create_issuer
from tests.real.kubectl import MATCHING, Kubectl
from tests.real.kubernetes import BIN, Kubernetes, kubernetes, write_kubeconfig
from tests.real.process import Command, running

from moorage.app.wait.watch import objects
from moorage.core.meta import key_of
from moorage.demo.servers.ports import children, free_address, free_port, holds
from moorage.kube.client import Client
from moorage.kube.config import load_kubeconfig
from moorage.kube.resources import SERVICES
from moorage.node.network import addresses
from moorage.node.network.names import service_lines

SYSTEM = "moorage-system"
WEBHOOK = "moorage-webhook"


@dataclass(frozen=True)
class Cluster:
    folder: Path
    api: Kubernetes
    kubectl: Kubectl
    webhook_issuer: ClusterIssuer
    webhook_address: str

    @property
    def system(self):
        return replace(self.kubectl, namespace=SYSTEM)

    @property
    def webhook_certificate(self):
        return Certificate(self.system, WEBHOOK)

    def node(self):
        """Run pods. Start this after the servers that they use, because Cinder is slow to stop without them."""
        return running_node(self.api, self.folder)

    def mount_webhook_secret(self):
        files = self.folder / WEBHOOK
        files.mkdir(exist_ok=True)
        for name, content in self.webhook_certificate.files().items():
            (files / name).write_bytes(content)
        return files


def _install_chart(cluster):
    values = ["replicas=1", f"webhooks.certManagerIssuer={cluster.webhook_issuer.name}"]
    values += ["webhooks.certManagerIssuerKind=ClusterIssuer"]
    argv = [BIN / "helm", "install", "moorage", ROOT / "deploy", "--namespace", SYSTEM, "--create-namespace"]
    argv += ["--kubeconfig", cluster.kubectl.kubeconfig, *(f"--set={value}" for value in values)]
    subprocess.run(argv, env=cluster.kubectl.environment, check=True, stdout=subprocess.DEVNULL)

    outside = {"spec": {"type": "ExternalName", "externalName": cluster.webhook_address}}
    cluster.system("scale", "deployment/moorage", "--replicas=0")
    cluster.system("patch", "service", WEBHOOK, "--type=merge", "-p", json.dumps(outside))
    cluster.webhook_certificate.wait()


async def _follow_services(kubeconfig, hosts):
    services = {}
    async with Client(load_kubeconfig(str(kubeconfig))) as client:
        async for service, _exists in objects(client, SERVICES, ""):
            services[key_of(service)] = service

            # The file is bind-mounted, so it is changed in place. It only grows, because deleted Services stay.
            with hosts.open("r+") as file:
                file.write("127.0.0.1 localhost\n" + service_lines(services.values(), {}))


@contextlib.contextmanager
def _hosts_file(cluster):
    hosts = cluster.folder / "hosts"
    hosts.touch()

    loop = asyncio.new_event_loop()
    task = loop.create_task(_follow_services(cluster.kubectl.kubeconfig, hosts))
    with contextlib.closing(loop), ThreadPoolExecutor(1) as thread:
        thread.submit(loop.run_until_complete, asyncio.wait([task]))
        try:
            yield hosts
        finally:
            loop.call_soon_threadsafe(task.cancel)


@contextlib.contextmanager
def _operator(cluster, url, hosts):
    token = cluster.system("create", "token", "moorage", "--duration=6h").strip()
    kubeconfig = write_kubeconfig(cluster.folder / "operator.kubeconfig", url, token)

    argv = ["bwrap", "--dev-bind", "/", "/", "--bind", str(hosts), "/etc/hosts", "--die-with-parent"]
    argv += [sys.executable, "-m", "moorage.cli", "run", "--kubeconfig", str(kubeconfig)]
    argv += [
        f"--webhook-bind={cluster.webhook_address}:443",
        f"--webhook-certificates={cluster.mount_webhook_secret()}",
    ]
    argv += [f"--{name}-bind=127.0.0.1:{free_port()}" for name in ("metrics", "health")]

    with running(Command("operator", argv, cluster.folder)) as process:
        process.wait_until(lambda: any(holds(pid, 443) for pid in children(process.pid)))
        yield


@contextlib.contextmanager
def running_cluster(folder):
    with contextlib.ExitStack() as stack:
        block = stack.enter_context(contextlib.closing(addresses.claim(addresses.SERVICES, folder / "services"))).block
        api = stack.enter_context(kubernetes(folder, extra=("--service-cluster-ip-range", str(block))))
        kubectl = Kubectl(api.kubeconfig, folder, "openstack", MATCHING)
        stack.enter_context(cert_manager(kubectl, folder))

        cluster = Cluster(folder, api, kubectl, create_issuer(kubectl, "webhooks"), free_address(443))
        _install_chart(cluster)

        hosts = stack.enter_context(_hosts_file(cluster))
        stack.enter_context(_operator(cluster, api.url, hosts))
        yield cluster
