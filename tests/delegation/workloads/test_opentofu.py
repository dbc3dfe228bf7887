"""OpenTofu uploads images to Glance under the agent, while the delegation service restarts.

The service and Glance use TLS with a private CA, which the filter knows only from `[keystone_authtoken] cafile`.
"""

import asyncio
import os
import time
from contextlib import ExitStack, contextmanager
from subprocess import Popen

import pytest
import requests
from tests.agent.harness import COMMAND as AGENT
from tests.delegation.harness import configure
from tests.delegation.workloads.harness import CEILING, Issuer
from tests.real.certificates import Authority
from tests.real.delegation.cloud import running_cloud
from tests.real.delegation.deployment import BIN
from tests.real.environments import install_moorage_auth
from tests.real.etcd import built
from tests.real.glance import environment, glance
from tests.real.ports import free_port
from tests.real.process import Command, poll, running
from tools.testbeds.conformance import PROVIDER, SERVERS

from moorage.delegation.bootstrap import create_store

pytestmark = [pytest.mark.acceptance, pytest.mark.timeout(600)]

ACCESS_TOKEN_LIFETIME = 15
CLI_CONFIG = """\
provider_installation {
  dev_overrides { "terraform-provider-openstack/openstack" = "%s" }
}
"""
MODULE = """\
terraform {
  required_providers {
    openstack = { source = "terraform-provider-openstack/openstack" }
  }
}

resource "openstack_images_image_v2" "before" {
  name             = "before"
  local_file_path  = "disk.raw"
  container_format = "bare"
  disk_format      = "raw"
}

resource "terraform_data" "pause" {
  depends_on = [openstack_images_image_v2.before]
  provisioner "local-exec" { command = "touch paused && cat resume" }
}

resource "openstack_images_image_v2" "after" {
  depends_on       = [terraform_data.pause]
  name             = "after"
  local_file_path  = "disk.raw"
  container_format = "bare"
  disk_format      = "raw"
}
"""


class TlsCloud:
    def __init__(self, folder, keystone, stack):
        self.folder = folder
        self.keystone = keystone
        self.port = free_port()
        self.url = f"https://127.0.0.1:{self.port}"

        authority = Authority()
        self.ca = folder / "ca.pem"
        self.ca.write_bytes(authority.pem)
        self.cert, self.key = authority.issue(folder, "server")

        self._service = stack.enter_context(ExitStack())
        self._configure_service()

        self.glance_url = stack.enter_context(self._glance()).replace("http:", "https:")
        endpoint = {"url": self.glance_url, "interface": "public", "region_id": "RegionOne"}
        keystone.create("endpoint", service_id=keystone.services["image"], **endpoint)

    def _configure_service(self):
        config = configure(
            self.folder / "service",
            self.keystone.url,
            oauth2={"public_endpoint": self.url},
            interface_public={"tcp_address": f"127.0.0.1:{self.port}", "cert_file": self.cert, "key_file": self.key},
            delegation={"service_token_lifetime": ACCESS_TOKEN_LIFETIME},
            workloads=CEILING,
        )
        asyncio.run(create_store(config))

    def _glance(self):
        stock = (environment() / "etc/glance/glance-api-paste.ini").read_text()
        paste_file = self.folder / "paste.ini"
        paste_file.write_text(stock.replace("keystonemiddleware.auth_token:", "moorage_auth.middleware:"))

        return glance(
            self.folder / "glance",
            self.keystone.authtoken_options | {"cafile": self.ca},
            f"[paste_deploy]\nconfig_file = {paste_file}\n[delegation_auth]\npublic_endpoint = {self.url}\n",
            PYTHONPATH=str(install_moorage_auth(environment(), self.folder / "plugins")),
            GUNICORN_CMD_ARGS=f"--certfile {self.cert} --keyfile {self.key}",
        )

    def start_service(self):
        argv = [str(BIN / "moorage"), "delegation", "serve", "--config", str(self.folder / "service/delegation.conf")]
        self._service.enter_context(running(Command("delegation", argv, self.folder), port=self.port))

    def stop_service(self):
        self._service.close()

    def call(self, user, method, url, body=None):
        response = requests.request(method, url, json=body, headers={"X-Auth-Token": user.token}, verify=str(self.ca))
        assert response.ok, response.text
        return response.json()


class Job:
    """A new member's workload, with the module in its working directory."""

    def __init__(self, cloud, folder):
        self.cloud = cloud
        self.folder = folder
        self.log = folder / "apply.log"
        self.member = cloud.keystone.user("member")

        issuer = Issuer()
        body = {"service_grant": {"project_id": self.member.project_id, "grantee_workload": issuer.grantee()}}
        grant = cloud.call(self.member, "POST", f"{cloud.url}/v4/service-grants", body)["service_grant"]
        self.url = grant["links"]["workload"]

        (folder / "token").write_text(issuer.token(self.url))
        (folder / ".tofurc").write_text(CLI_CONFIG % built(SERVERS["tofu-provider"].bin / PROVIDER).parent)
        (folder / "main.tf").write_text(MODULE)
        (folder / "disk.raw").write_bytes(bytes(range(256)) * 4096)
        os.mkfifo(folder / "resume")

    @contextmanager
    def applying(self, *agent_options):
        tofu = built(SERVERS["opentofu"].home / "bin/tofu")
        argv = [
            *AGENT,
            self.url,
            "--token-file=token",
            *agent_options,
            "--",
            tofu,
            "apply",
            "-auto-approve",
            "-no-color",
        ]
        env = {"PATH": os.defpath, "HOME": self.folder, "OS_CACERT": self.cloud.ca}

        with self.log.open("w") as log, Popen(argv, cwd=self.folder, env=env, stdout=log, stderr=log) as self.process:
            try:
                yield
            finally:
                self.process.terminate()

    def wait_until(self, condition, what):
        poll(lambda: condition() or self.process.poll() is not None, what=what, limit=120)
        assert condition(), self.log.read_text()

    def stop_service_at_renewal(self):
        self.wait_until((self.folder / "paused").exists, "the first image exists")

        expiry = time.time() + ACCESS_TOKEN_LIFETIME
        self.wait_until(lambda: time.time() > expiry, "the access token has expired")

        self.cloud.stop_service()
        (self.folder / "resume").write_text("")

    def images(self):
        images = self.cloud.call(self.member, "GET", f"{self.cloud.glance_url}/v2/images")["images"]
        return sorted((image["name"], image["status"]) for image in images)


@pytest.fixture(scope="module")
def tls_cloud(tmp_path_factory):
    folder = tmp_path_factory.mktemp("tls")
    with running_cloud(folder / "keystone") as keystone, ExitStack() as stack:
        yield TlsCloud(folder, keystone, stack)


@pytest.fixture
def job(tls_cloud, tmp_path):
    tls_cloud.start_service()
    yield Job(tls_cloud, tmp_path)
    tls_cloud.stop_service()


def test_apply_survives_a_restart_at_a_renewal(job, tls_cloud):
    with job.applying():
        job.stop_service_at_renewal()
        job.wait_until(lambda: "Retrying in" in job.log.read_text(), "a login has failed")
        tls_cloud.start_service()

        assert job.process.wait() == 0, job.log.read_text()

    assert job.images() == [("after", "active"), ("before", "active")]


def test_apply_fails_without_retries(job):
    with job.applying("--retry-for=0"):
        job.stop_service_at_renewal()

        assert job.process.wait() == 1

    assert "Unable to re-authenticate" in job.log.read_text()
    assert job.images() == [("before", "active")]
