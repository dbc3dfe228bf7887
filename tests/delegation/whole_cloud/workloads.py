"""A whole cloud that accepts workloads, and a gophercloud program that logs in as one."""

import json
import subprocess
import sys
import time
from contextlib import contextmanager
from datetime import datetime

import requests
from tests.real.cloud.services import merge
from tests.real.delegation.deployment import BIN
from tests.real.environments import ROOT
from tests.real.etcd import built
from tests.real.kubectl import MATCHING
from tests.real.process import Command, running
from tools.testbeds.conformance import SERVERS

from .deployment import WholeCloud
from .stacks import wait_for

ACCESS_TOKEN_LIFETIME = 15
AGENT = (sys.executable, str(ROOT / "packages" / "moorage-agent" / "moorage_agent.py"))


class WorkloadCloud(WholeCloud):
    """Its delegation service runs without SPIFFE, so it has no internal listener."""

    unused_services = ("barbican", "heat")
    init_options = "--workload-role member --workload-role reader"

    def __init__(self, folder, cloud):
        super().__init__(folder, cloud)
        self.svid_options = ""
        self.variables["PATH"] += f":{MATCHING.parent}"

    def accept_workloads(self):
        self.deploy_delegation()
        self.accept_tokens("nova", "neutron", "glance", "cinder")

    def start_delegation(self):
        merge(self.config, {"delegation": {"service_token_lifetime": ACCESS_TOKEN_LIFETIME}})

        argv = [str(BIN / "moorage"), "delegation", "serve", "--config", str(self.config)]
        port = int(self.public_address.rpartition(":")[2])
        self._delegation.enter_context(running(Command("delegation", argv, self.folder), port=port))


class Workload:
    """A new member's grant to a service account, limited to `services` if there are any."""

    name = "csi"

    def __init__(self, whole, account, services=()):
        self.whole = whole
        self.account = account
        self.grantor = whole.cloud.user("member")
        whole.add_cloud("grantor", auth=whole.account(self.grantor.name, project_id=self.grantor.project_id))

        options = f"--kubeconfig {account.cluster.kubeconfig} --service-account {account.namespace}/{account.name}"
        options += "".join(f" --service {service}" for service in services)
        self.grant = json.loads(self._grant_command(f"create --workload {self.name} {options} -f json"))
        self.url = self.grant["workload_url"]

    def _grant_command(self, arguments):
        return self.whole.run(f"openstack --os-cloud grantor service grant {arguments}")

    def revoke(self):
        self._grant_command(f"delete --workload {self.name}")

    def variables(self, token):
        return {
            "OS_AUTH_URL": self.grant["auth_url"],
            "OS_APPLICATION_CREDENTIAL_ID": self.grant["application_credential_id"],
            "OS_APPLICATION_CREDENTIAL_SECRET": token,
        }

    def log_in(self):
        credential = {"id": self.grant["application_credential_id"], "secret": self.account.token(self.url)}
        identity = {"methods": ["application_credential"], "application_credential": credential}
        return requests.post(f"{self.grant['auth_url']}/auth/tokens", json={"auth": {"identity": identity}})

    def access_token(self):
        response = self.log_in()
        assert response.ok, response.text
        return response.headers["X-Subject-Token"]

    def _logins(self):
        return [
            event for event in self.whole.audit("service_grant.redeem") if event["target"]["id"] == self.grant["id"]
        ]

    def login_pods(self):
        """For each login, the pod to which the service account's token was bound."""
        return [event["attachments"][0]["content"]["workload_token"]["pod"] for event in self._logins()]

    def outlive_access_token(self):
        """Wait until all access tokens have expired, and return their number. The client must be idle."""
        logins = self._logins()
        expiry = datetime.fromisoformat(logins[-1]["eventTime"]).timestamp() + ACCESS_TOKEN_LIFETIME
        wait_for(lambda: time.time() > expiry, "the access token has expired")
        return len(logins)


def write_token(workload, folder, pod=""):
    """Replace the token file atomically, as the kubelet does."""
    staged = folder / "token.new"
    staged.write_text(workload.account.token(workload.url, lifetime=3600, pod=pod))
    return staged.replace(folder / "token")


@contextmanager
def sidecar(workload, token_file):
    clouds_file = token_file.parent / "shared" / "clouds.yaml"
    argv = [*AGENT, workload.url, "--token-file", str(token_file), "--dir", str(clouds_file.parent)]
    with running(Command("agent", argv, token_file.parent, env={}), ready=clouds_file.exists):
        yield clouds_file


class ClientError(Exception):
    """A command of the client failed."""


class Client:
    """One process of tools/go/gophercloud-client."""

    def __init__(self, process):
        self.process = process

    def __call__(self, *command):
        print(*command, file=self.process.stdin, flush=True)

        outcome, _, result = self.process.stdout.readline().strip().partition(" ")
        assert outcome, "the client has exited"
        if outcome != "ok":
            raise ClientError(result)
        return result

    def settled_status(self, kind, id):
        busy = ("BUILD", "creating", "downloading", "reserved", "attaching")
        wait_for(lambda: self(f"{kind}-status", id) not in busy, f"the {kind} has settled")
        return self(f"{kind}-status", id)


@contextmanager
def gophercloud(variables, wrapper=()):
    """The program gets only these variables. It exits at the end of its input."""
    argv = [*wrapper, built(SERVERS["gophercloud"].bin / "gophercloud-client")]
    with subprocess.Popen(argv, env=variables, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:
        yield Client(process)
