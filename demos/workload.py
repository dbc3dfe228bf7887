"""`make demo DEMO=workload`: a Kubernetes service account uses a real Glance, with no stored OpenStack credential.

KEEP=1 leaves everything running and prints how to use it.
"""

import json
import shlex
import subprocess
import sys
import textwrap
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

import requests

sys.path.insert(0, str(Path(__file__).resolve().parent.parent))

from tests.real.delegation.cloud import Cloud, User, running_cloud
from tests.real.delegation.deployment import BIN, Deployment
from tests.real.glance import OpenStackClient, environment, glance
from tests.real.kubectl import MATCHING
from tests.real.kubernetes import kubernetes
from tests.real.process import Command, poll, running
from tests.real.service_accounts import ServiceAccount
from tools.testbeds import conformance

from demos.steps import expect, keep_running, log, run_demo

WORKLOAD = "publisher"
IMAGE = bytes(range(256)) * 4096
FILTER_CONF = """\
[paste_deploy]
config_file = {paste_file}
[delegation_auth]
public_endpoint = http://{address}
service_types = image
"""


class Demo(Deployment):
    """The delegation service runs without SPIFFE, so it has no internal listener."""

    init_options = "--workload-role member --workload-role reader"
    spiffe_note = "without SPIFFE"

    def __init__(self, folder: Path, cloud: Cloud, client: OpenStackClient, account: ServiceAccount) -> None:
        super().__init__(folder, cloud, client, log)
        self.kubernetes_account = account
        self.variables["PATH"] = f"{MATCHING.parent}:{self.variables['PATH']}"
        self.variables["KUBECONFIG"] = str(account.cluster.kubeconfig)

        self.bob = cloud.user("member", name="bob", project_id=self.alice.project_id)
        self.add_cloud("bob", auth=self.account("bob", project_id=self.bob.project_id))

    @contextmanager
    def servers(self) -> Iterator[None]:
        log("Start an unmodified Glance, with Moorage's filter in its paste file")
        stock = (environment() / "etc/glance/glance-api-paste.ini").read_text()
        paste_file = self.folder / "glance-api-paste.ini"
        paste_file.write_text(stock.replace("keystonemiddleware.auth_token:", "moorage_auth.middleware:"))

        conf = FILTER_CONF.format(paste_file=paste_file, address=self.public_address)
        authtoken = self.service_account("glance") | {"interface": "public"}
        api = glance(self.folder / "glance", authtoken, conf, PYTHONPATH=self.variables["PYTHONPATH"])
        with api as self.glance_url, self._delegation:
            self.add_endpoint(self.cloud.services["image"], self.glance_url)
            self.deploy_delegation()
            yield

    def start_delegation(self) -> None:
        argv = [str(BIN / "moorage"), "delegation", "serve", "--config", str(self.config)]
        port = int(self.public_address.rpartition(":")[2])
        self._delegation.enter_context(running(Command("delegation", argv, self.folder), port=port))

    def grant_command(self, user: User) -> str:
        account = self.kubernetes_account
        return (
            f"openstack --os-cloud {user.name} service grant create --workload {WORKLOAD} "
            f"--kubeconfig {account.cluster.kubeconfig} --service-account {account.namespace}/{account.name}"
        )

    def create_grant(self, user: User) -> dict[str, str]:
        grant = json.loads(self.run(f"{self.grant_command(user)} -f json"))
        expect(grant["enabled"], f"grant {grant['id']} is enabled")
        return grant

    def show(self, command: str) -> str:
        output = self.run(command)
        print(textwrap.indent(output, "    "), end="", flush=True)
        return output

    def glance_status(self, token: str) -> int:
        return requests.get(f"{self.glance_url}/v2/images", headers={"X-Auth-Token": token}).status_code


class Workload:
    """The stock `openstack` command, in a folder of its own that has neither moorage-auth nor a clouds.yaml."""

    def __init__(self, folder: Path, program: Path, grant: dict[str, str], token: str) -> None:
        folder.mkdir()
        (folder / "disk.raw").write_bytes(IMAGE)
        self.client = OpenStackClient(program, folder)
        self.token = token
        self.settings = {
            "OS_AUTH_TYPE": "v3applicationcredential",
            "OS_AUTH_URL": grant["auth_url"],
            "OS_APPLICATION_CREDENTIAL_ID": grant["application_credential_id"],
        }

    def attempt(self, arguments: str, token: str = "") -> subprocess.CompletedProcess[str]:
        log(f"  workload$ openstack {arguments}")
        secret = token or self.token
        return self.client.run(*shlex.split(arguments), **self.settings, OS_APPLICATION_CREDENTIAL_SECRET=secret)

    def run(self, arguments: str) -> str:
        result = self.attempt(arguments)
        if result.returncode:
            raise SystemExit(f"The demo failed at `openstack {arguments}`:\n{result.stdout}{result.stderr}")
        return result.stdout

    def log_in(self) -> dict[str, str]:
        return json.loads(self.run("token issue -f json"))

    def is_refused(self, token: str = "") -> bool:
        result = self.attempt("image list", token)
        return result.returncode != 0 and "(HTTP 401)" in result.stderr


def upload_image(demo: Demo, workload: Workload) -> None:
    log("The stock openstack command uploads an image. Its only secret is a service account token")
    for name, value in workload.settings.items():
        log(f"  {name}={value}")
    log("  OS_APPLICATION_CREDENTIAL_SECRET=(the token, from kube-apiserver)")

    image = json.loads(workload.run("image create from-workload --file disk.raw -f json"))
    expect(image["owner"] == demo.alice.project_id, "the image belongs to Alice's project")

    download = requests.get(demo.glance_url + image["file"], headers={"X-Auth-Token": demo.alice.token})
    expect(download.content == IMAGE, "Alice downloads the same bytes with her Keystone token")


def hand_over(demo: Demo, workload: Workload, first_grant_id: str) -> None:
    log("Bob, another member, grants the same service account")
    second_grant = demo.create_grant(demo.bob)
    expect(workload.log_in()["user_id"] == demo.alice.id, "the workload still acts for Alice, whose grant is older")

    log("Alice deletes her grant. Nothing changes in the cluster")
    output = demo.show(f"openstack --os-cloud alice service grant delete {first_grant_id}")
    expect(second_grant["id"] in output, "the command reports that Bob's grant remains")
    expect(workload.log_in()["user_id"] == demo.bob.id, "the workload now acts for Bob")
    expect("from-workload" in workload.run("image list -f value -c Name"), "it still sees its image")


def revoke(demo: Demo, workload: Workload) -> None:
    log("Bob revokes the last grant while the workload holds an access token")
    access_token = workload.log_in()["id"]
    expect(demo.glance_status(access_token) == 200, "Glance accepts that token")

    demo.run(f"openstack --os-cloud bob service grant delete --workload {WORKLOAD}")
    expect(workload.is_refused(), "the workload can no longer log in")

    poll(lambda: demo.glance_status(access_token) == 401, what="Glance rejects the access token", limit=60)
    log("  Glance rejects the access token too, within five seconds")


def show_audit_trail(demo: Demo) -> None:
    log("The workload's audit trail")
    trail = demo.show(f"moorage delegation audit --workload {demo.alice.project_id}/{WORKLOAD}")

    logins = "".join(line for line in trail.splitlines() if "service_grant.redeem" in line)
    expect(demo.alice.id in logins and demo.bob.id in logins, "it shows for whom each login acted")


def scenario(folder: Path, stack: ExitStack) -> None:
    log("Install etcd, Kubernetes, Glance and the openstack command (cached after the first run)")
    if conformance.main(["etcd", "kubernetes"]):
        raise SystemExit("The demo needs etcd and Kubernetes. See the error above")
    client = OpenStackClient.install(folder)

    log(f"Start kube-apiserver, and create the service account default/{WORKLOAD}")
    cluster = stack.enter_context(kubernetes(folder / "kubernetes", controllers=""))
    account = ServiceAccount(cluster, "default", WORKLOAD)

    log("Start Keystone")
    demo = Demo(folder, stack.enter_context(running_cloud(folder / "keystone")), client, account)
    stack.enter_context(demo.servers())

    log("Alice, a member of the project, grants the service account her roles")
    grant = demo.create_grant(demo.alice)
    workload = Workload(folder / "workload", client.program, grant, account.token(grant["workload_url"], lifetime=3600))
    upload_image(demo, workload)

    log("Another service account of the cluster requests a token with the same audience")
    other_token = ServiceAccount(cluster, "default", "other").token(grant["workload_url"])
    expect(workload.is_refused(other_token), "its login is refused")

    hand_over(demo, workload, grant["id"])
    revoke(demo, workload)
    show_audit_trail(demo)

    auth = {name: grant[name] for name in ("auth_url", "application_credential_id")}
    demo.add_cloud("workload", auth_type="v3applicationcredential", auth=auth)
    keep_running(
        demo,
        "The workload has no grant now.",
        demo.grant_command(demo.alice),
        f"token=$(kubectl create token {WORKLOAD} --audience {grant['workload_url']} --duration 10m)",
        "OS_APPLICATION_CREDENTIAL_SECRET=$token openstack --os-cloud workload image list",
        f"openstack --os-cloud alice service grant delete --workload {WORKLOAD}",
    )


if __name__ == "__main__":
    run_demo(scenario)
