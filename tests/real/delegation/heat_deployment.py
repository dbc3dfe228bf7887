"""Add Heat to a deployment, with a stack whose webhook adds one Glance image."""

import configparser
import contextlib
import json
import sys
from collections.abc import Callable, Iterator
from pathlib import Path

import requests
from tests.real import heat
from tests.real.delegation.cloud import Cloud, User
from tests.real.delegation.deployment import Deployment
from tests.real.glance import OpenStackClient
from tests.real.keystone import PASSWORD
from tests.real.ports import free_port
from tests.real.process import Command, poll, running

TEMPLATE = """\
heat_template_version: wallaby
resources:
  group:
    type: OS::Heat::AutoScalingGroup
    properties:
      min_size: 0
      max_size: 99
      resource:
        type: OS::Glance::WebImage
        properties: {location: "http://127.0.0.1:%d/disk", disk_format: raw, container_format: bare}
  up:
    type: OS::Heat::ScalingPolicy
    properties:
      auto_scaling_group_id: {get_resource: group}
      adjustment_type: change_in_capacity
      scaling_adjustment: 1
outputs:
  webhook: {value: {get_attr: [up, alarm_url]}}
"""


def section(name: str, options: dict[str, str]) -> str:
    return f"[{name}]\n" + "".join(f"{option} = {value}\n" for option, value in options.items())


class Stack:
    """One stack through Heat's API, as `user`."""

    def __init__(self, deployment: HeatDeployment, name: str, user: User) -> None:
        self.name, self.user = name, user
        self.collection = f"http://127.0.0.1:{deployment.heat.ports['api']}/v1/{user.project_id}/stacks"
        self.url, self.template = f"{self.collection}/{name}", deployment.template

    def request(self, method: str, url: str, token: str = "", **options: object) -> requests.Response:
        return requests.request(method, url, headers={"X-Auth-Token": token or self.user.token}, timeout=200, **options)

    def show(self) -> dict | None:
        response = self.request("GET", self.url, params={"resolve_outputs": "false"})
        assert response.status_code in (200, 404), response.text
        return response.json().get("stack")

    def events(self, **filters: str) -> list[dict]:
        return self.request("GET", f"{self.url}/events", params=filters).json()["events"]

    def create(self, token: str = "") -> requests.Response:
        body = {"stack_name": self.name, "template": self.template}
        return self._finish(self.request("POST", self.collection, token, json=body), "CREATE")

    def update(self, token: str = "", **changes: object) -> requests.Response:
        return self._finish(self.request("PATCH", f"{self.url}/{self.show()['id']}", token, json=changes), "UPDATE")

    def delete(self, token: str = "") -> requests.Response:
        response = self.request("DELETE", f"{self.url}/{self.show()['id']}", token)
        poll(lambda: not response.ok or self.show() is None, what="the stack is deleted", limit=120)
        return response

    def _finish(self, response: requests.Response, action: str) -> requests.Response:
        if response.ok:
            poll(lambda: not self.show()["stack_status"].endswith("IN_PROGRESS"), what="the stack settles", limit=120)
            stack = self.show()
            assert stack["stack_status"] == f"{action}_COMPLETE", stack["stack_status_reason"]
        return response

    def webhook(self) -> str:
        url = f"{self.url}/{self.show()['id']}/outputs/webhook"
        return self.request("GET", url).json()["output"]["output_value"]

    def scale_up(self, webhook: str = "") -> requests.Response:
        """Call the webhook without a token. If Heat accepts the signal, wait until it has handled it."""
        before = len(self.events(resource_name="up"))
        response = requests.post(webhook or self.webhook(), timeout=200)
        if response.ok:
            poll(lambda: len(self.events(resource_name="up")) > before, what="the group has grown", limit=120)
        return response


class HeatDeployment(Deployment):
    """Heat is configured for trusts until `use_grants`, but has no trustee until `add_trustee`."""

    heat_lock = heat.LOCK

    def __init__(self, folder: Path, cloud: Cloud, report_progress: Callable[[str], None] = lambda _: None) -> None:
        super().__init__(folder, cloud, OpenStackClient.install(folder, heat.environment()), report_progress)
        self.files_port = free_port()
        self.glance_conf = (
            f"[import_filtering_opts]\nallowed_hosts = [127.0.0.1]\nallowed_ports = [{self.files_port}]\n"
        )
        self.template = TEMPLATE % self.files_port

    @contextlib.contextmanager
    def servers(self) -> Iterator[None]:
        (self.folder / "files").mkdir()
        (self.folder / "files" / "disk").write_bytes(bytes(65536))
        files = [sys.executable, "-m", "http.server", "--bind", "127.0.0.1", str(self.files_port)]
        self.report_progress("Start MariaDB and RabbitMQ, and create Heat's database")
        with (
            running(Command("files", files, self.folder / "files"), port=self.files_port),
            heat.heat(self.folder / "heat", self.folder / "plugins", self.heat_lock) as self.heat,
            super().servers(),
        ):
            self._add_heat_to_keystone()
            yield

    def _add_heat_to_keystone(self) -> None:
        cloud, ports = self.cloud, self.heat.ports
        urls = {"orchestration": f"{ports['api']}/v1/%(project_id)s", "cloudformation": f"{ports['cfn']}/v1"}
        for kind, url in urls.items():
            self.add_endpoint(cloud.create("service", type=kind), f"http://127.0.0.1:{url}")
        cloud.create("role", name="heat_stack_user")
        domain_id = cloud.create("domain", name="heat")
        cloud.user(name="stack_admin", domain_id=domain_id).assign("admin", on=f"domains/{domain_id}")
        domain = {"stack_user_domain_id": domain_id, "stack_domain_admin": "stack_admin"}
        account = self.service_account("heat")
        self.heat.configure(
            "1-keystone",
            section("DEFAULT", domain | {"stack_domain_admin_password": PASSWORD})
            + section("keystone_authtoken", account | {"interface": "public"})
            + section("ec2authtoken", account | {"endpoint_override": cloud.url.removesuffix("/v3")}),
        )

    def add_trustee(self) -> None:
        self.heat.configure("2-trustee", section("trustee", self.account("heat", auth_type="password")))

    def use_grants(self) -> None:
        """Register and configure Heat exactly as `moorage delegation configure` says."""
        for snippet in json.loads(self.run(f"moorage delegation configure heat {self.svid_options} -o json")):
            if snippet["target"] == "shell":
                self.run(" ".join(snippet["text"].replace("\\\n", "").split()) + " --os-cloud admin")
            elif snippet["target"] == "api-paste.ini":
                paste = configparser.ConfigParser(interpolation=None)
                paste.read(self.heat.venv / "etc/heat/api-paste.ini")
                paste.read_string(snippet["text"])
                with (self.heat.folder / "api-paste.ini").open("w") as file:
                    paste.write(file)

                self.heat.configure("3-paste", section("paste_deploy", {"api_paste_config": file.name}))
            else:
                self.heat.configure("3-grants", snippet["text"])

    def forbid_trusts(self) -> None:
        with (self.cloud.server.folder / "etc" / "policy.yaml").open("a") as policy:
            policy.write(self.run("moorage delegation policy keystone-no-trusts"))

    def new_stack(self) -> Stack:
        """A stack of a new member of a new project."""
        stack = Stack(self, "web", self.cloud.user("member"))
        stack.create().raise_for_status()
        return stack

    def image_count(self, user: User) -> int:
        url = f"{self.glance_url}/v2/images?limit=1000&owner={user.project_id}"
        return len(requests.get(url, headers={"X-Auth-Token": self.cloud.admin_token}).json()["images"])
