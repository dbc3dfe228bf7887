"""Traefik as a process that implements one Gateway."""

from contextlib import contextmanager

import yaml
from tests.cluster.argocd import BIN
from tests.real.etcd import CACHE
from tests.real.ports import free_port
from tests.real.process import Command, running

CRDS = CACHE / "gateway-api-1.6.1.yaml"
GATEWAY = {"parentRef": {"name": "traefik"}, "hostname": "localhost"}
"""A service's `spec.gateway`."""

_OBJECTS = """
- apiVersion: gateway.networking.k8s.io/v1
  kind: GatewayClass
  metadata: {{name: traefik}}
  spec: {{controllerName: traefik.io/gateway-controller}}
- apiVersion: gateway.networking.k8s.io/v1
  kind: Gateway
  metadata: {{name: traefik}}
  spec:
    gatewayClassName: traefik
    listeners: [{{name: web, protocol: HTTP, port: {port}}}]
"""


@contextmanager
def traefik(cluster, namespace, folder):
    """Yield the URL of a Gateway in the namespace."""
    port = free_port()
    cluster.kubectl("apply", "--server-side", "--filename", CRDS)
    cluster.kubectl("wait", "--for", "condition=Established", "crds", "--all")
    cluster.apply(namespace, *yaml.safe_load(_OBJECTS.format(port=port)))

    argv = [
        BIN / "traefik",
        "--global.checknewversion=false",
        "--global.sendanonymoususage=false",
        f"--entrypoints.web.address=127.0.0.1:{port}",
        "--providers.kubernetesgateway=true",
    ]
    with running(Command("traefik", argv, folder, cluster.environment), port=port):
        yield f"http://localhost:{port}"
