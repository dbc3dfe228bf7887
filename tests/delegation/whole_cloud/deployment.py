"""A whole cloud that runs on trusts, and the steps of the migration guide."""

import json
from contextlib import contextmanager

import requests
from tests.real.cloud import services
from tests.real.cloud.settings import CATALOG, SERVICES
from tests.real.delegation.deployment import Deployment
from tests.real.glance import OpenStackClient

from .stacks import wait_for


class WholeCloud(Deployment):
    unused_services: tuple[str, ...] = ()
    """These are in the catalog, but are not started."""

    def __init__(self, folder, cloud, report_progress=lambda _: None):
        super().__init__(folder, cloud, OpenStackClient.install(folder, services.environment()), report_progress)
        self.admin = cloud.user("admin", name="operator")
        self.add_cloud("operator", auth=self.account("operator", project_id=self.admin.project_id))

    @contextmanager
    def servers(self):
        self.report_progress("Start MariaDB and RabbitMQ, and create the databases")
        with (
            services.services(self.folder / "cloud", self.folder / "plugins", self.cloud.url) as self.services,
            self._delegation,
        ):
            self.report_progress("Start unmodified Nova, Placement, Neutron, Glance, Cinder, Barbican and Heat")
            self._fill_keystone()
            self.services.start_all(without=self.unused_services)
            self._add_shared_resources()
            yield self

    def _fill_keystone(self):
        cloud = self.cloud
        for name in SERVICES:
            cloud.user("service", "admin", name=name, project_id=cloud.account.project_id)

        for unused in cloud.services.values():
            cloud.call("DELETE", f"/services/{unused}")

        [identity] = cloud.call("GET", "/services")["services"]
        internal = {"interface": "internal", "region_id": "RegionOne"}
        cloud.create("endpoint", service_id=identity["id"], url=cloud.url, **internal)
        for name, (service_type, _) in CATALOG.items():
            service_id = cloud.create("service", name=name, type=service_type)
            self.add_endpoint(service_id, self.services.url(name))
            cloud.create("endpoint", service_id=service_id, url=self.services.url(name), **internal)

        cloud.create("role", name="heat_stack_user")
        domain_id = cloud.create("domain", name="heat")
        cloud.user(name="stack_admin", domain_id=domain_id).assign("admin", on=f"domains/{domain_id}")

    def _add_shared_resources(self):
        def create(api, path, body):
            return self.call(self.admin, "POST", api, path, body)

        network = create("neutron", "/v2.0/networks", {"network": {"name": "shared", "shared": True}})
        self.network_id = network["network"]["id"]
        subnet = {"network_id": self.network_id, "cidr": "192.0.2.0/24", "ip_version": 4}
        create("neutron", "/v2.0/subnets", {"subnet": subnet})

        create("nova", "/flavors", {"flavor": {"name": "tiny", "id": "1", "ram": 64, "vcpus": 1, "disk": 1}})

        image = {"name": "empty", "disk_format": "raw", "container_format": "bare", "visibility": "public"}
        self.image_id = create("glance", "/v2/images", image)["id"]
        headers = {"X-Auth-Token": self.admin.token, "Content-Type": "application/octet-stream"}
        url = f"{self.services.url('glance')}/v2/images/{self.image_id}/file"
        requests.put(url, bytes(1 << 20), headers=headers).raise_for_status()

        self.add_encrypted_type()
        wait_for(self._volume_pools, "Cinder's scheduler knows the backend")

    def _volume_pools(self):
        return self.call(self.admin, "GET", "cinder", "/scheduler-stats/get_pools")["pools"]

    def add_encrypted_type(self):
        created = self.call(self.admin, "POST", "cinder", "/types", {"volume_type": {"name": "encrypted"}})
        luks = {"provider": "luks", "cipher": "aes-xts-plain64", "key_size": 256, "control_location": "front-end"}
        self.call(
            self.admin, "POST", "cinder", f"/types/{created['volume_type']['id']}/encryption", {"encryption": luks}
        )

    # --- the operator's steps

    def printed_configuration(self, service):
        return json.loads(self.run(f"moorage delegation configure {service} {self.svid_options} -o json", quiet=True))

    def register(self, service):
        for part in self.printed_configuration(service):
            if part["target"] == "shell" and "client create" in part["text"]:
                self.run(" ".join(part["text"].replace("\\\n", "").split()) + " --os-cloud admin")

    def accept_tokens(self, *names):
        """Install the filter as `configure` prints it. heat-engine gets its options in `configure_heat`."""
        for name in names:
            self.report_progress(f"  $ moorage delegation configure {name}")
            for part in self.printed_configuration(name):
                file = self.services.folder / name / part["target"]
                _, header, options = part["text"].partition("[delegation_auth]\n")
                if file.name.endswith("paste.ini"):
                    services.merge(file, part["text"])
                elif header:
                    services.merge(file, header + options)

        self.services.start(*names)
        if "neutron" in names:  # its first requests return empty lists if they are concurrent
            self.call(self.admin, "GET", "neutron", "/v2.0/networks")

    def configure_heat(self, **options):
        """Restart heat-engine with the printed configuration, and these options in `[service_grants]`."""
        conf = self.services.conf("heat")
        for part in self.printed_configuration("heat"):
            if part["target"] == conf.name:
                services.merge(conf, part["text"])

        services.merge(conf, {"service_grants": options})
        for name, value in options.items():
            self.report_progress(f"  heat.conf: [service_grants] {name} = {value}")
        self.services.start("heat-engine")

    def check_services(self, options="", **expectations):
        command = f"moorage delegation check-services Heat --os-cloud alice {self.svid_options} {options}"
        return self.run(command.strip(), **expectations)

    def list_stacks(self, options=""):
        return self.run(f"moorage delegation stacks --os-cloud operator {options}".strip())

    # --- users' requests

    def url(self, api):
        return self.services.url(api)

    def send(self, user, method, api, path, body=None, token=""):
        url = self.url(api) % {"project_id": user.project_id} + path
        return requests.request(method, url, json=body, headers={"X-Auth-Token": token or user.token}, timeout=400)

    def call(self, *request, **options):
        response = self.send(*request, **options)
        assert response.ok, response.text
        return response.json() if response.text.startswith("{") else None

    def server_states(self, user):
        return [server["status"] for server in self.call(user, "GET", "nova", "/servers/detail")["servers"]]

    def boot_server(self, user, token=""):
        """Boot a server from a new volume, which involves every service. Return its final status."""
        disk = {"source_type": "image", "uuid": self.image_id, "destination_type": "volume", "volume_size": 1}
        server = {
            "name": "single",
            "flavorRef": "1",
            "networks": [{"uuid": self.network_id}],
            "block_device_mapping_v2": [disk | {"boot_index": 0}],
        }
        created = self.call(user, "POST", "nova", "/servers", {"server": server}, token=token)["server"]

        def status():
            return self.call(user, "GET", "nova", f"/servers/{created['id']}")["server"]["status"]

        wait_for(lambda: status() != "BUILD", "the server has booted")
        return status()

    def credentials(self, user):
        """One word for each of the user's trusts and grants."""
        return ["trust"] * len(self.trusts(user)) + ["grant"] * len(self.grants(user))


@contextmanager
def reconfigured(whole, program, change):
    conf = whole.services.conf(program.partition("-")[0])
    before = conf.read_text()
    services.merge(conf, change)
    whole.services.start(program)
    try:
        yield
    finally:
        conf.write_text(before)
        whole.services.start(program)
