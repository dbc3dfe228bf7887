"""The kube-apiserver and the Keystone that all histories share, in a network namespace with only loopback."""

import http.client
import json
import os
import subprocess
import sys
from contextlib import ExitStack, closing, contextmanager
from dataclasses import dataclass
from functools import cached_property
from urllib.parse import urlsplit

from tests.real.keystone import PASSWORD, image, keystone
from tests.real.kubectl import MATCHING, Kubectl
from tests.real.kubernetes import Kubernetes, kubernetes
from tests.real.login import DEFAULT_DOMAIN, password_login
from tests.real.network import loopback_only


@dataclass(frozen=True)
class Servers:
    """Sends an administrator's requests. `operator_token` belongs to the ServiceAccount from `moorage crds`."""

    cluster: Kubernetes
    operator_token: str
    keystone_port: int
    keystone_token: str

    @property
    def api_port(self):
        return urlsplit(self.cluster.url).port

    @cached_property
    def _trust(self):
        return self.cluster.trust

    def kubernetes(self, method, path, body=None):
        content_type = "application/merge-patch+json" if method == "PATCH" else "application/json"
        headers = {"Authorization": f"Bearer {self.cluster.token}", "Content-Type": content_type}
        connection = http.client.HTTPSConnection("127.0.0.1", self.api_port, context=self._trust, timeout=60)
        return _request(connection, method, path, body, headers)

    def keystone(self, method, path, body=None):
        headers = {"X-Auth-Token": self.keystone_token, "Content-Type": "application/json"}
        connection = http.client.HTTPConnection("127.0.0.1", self.keystone_port, timeout=120)
        return _request(connection, method, f"/v3{path}", body, headers)


def _request(connection, method, path, body, headers):
    with closing(connection):
        connection.request(method, path, body and json.dumps(body), headers)
        response = connection.getresponse()
        content = response.read()

    assert response.status < 300, f"{method} {path}: {response.status} {content}"
    return json.loads(content)


@contextmanager
def shared_servers(folder):
    image()  # a missing one is built now, while the package mirror can be reached

    with loopback_only(), ExitStack() as stack:
        with _high_priority():
            flags = ("--advertise-address", "127.0.0.1")  # the namespace has no default route to derive it from
            cluster = stack.enter_context(kubernetes(folder / "kubernetes", extra=flags, controllers=""))
        cloud = stack.enter_context(keystone(folder / "keystone", conf="[auth]\nmethods = password,token,openid\n"))

        scope = {"project": {"name": "admin", "domain": DEFAULT_DOMAIN}}
        login = password_login(cloud.url, "admin", PASSWORD, DEFAULT_DOMAIN, scope)
        yield Servers(cluster, _install(cluster), urlsplit(cloud.url).port, login.headers["X-Subject-Token"])


@contextmanager
def _high_priority():
    """Favor the processes that the block starts. On a busy machine, a slow API server would end terms at random."""
    before = os.getpriority(os.PRIO_PROCESS, 0)
    os.setpriority(os.PRIO_PROCESS, 0, before - 10)
    try:
        yield
    finally:
        os.setpriority(os.PRIO_PROCESS, 0, before)


def _install(cluster):
    """Install the CRDs and roles without the webhooks, and return a token for the operator."""
    kubectl = Kubectl(cluster.kubeconfig, cluster.folder, "moorage-system", MATCHING)
    manifests = subprocess.check_output([sys.executable, "-m", "moorage.cli", "crds"], text=True)

    kubectl("apply", "-f", "-", given=manifests)
    kubectl("wait", "--for=condition=Established", "crd", "--all", "--timeout=60s")
    kubectl("delete", "validatingwebhookconfigurations,mutatingwebhookconfigurations", "--all")
    return kubectl("create", "token", "moorage", "--duration=24h").strip()
