"""The whole cloud with Magnum and Octavia, in a network namespace. Heat and workloads use grants."""

import sqlite3
import subprocess
from contextlib import closing, contextmanager

from tests.real import keystone
from tests.real.cloud import cluster_apis, services, settings
from tests.real.delegation.cloud import running_cloud
from tests.real.environments import ROOT
from tests.real.kubectl import MATCHING
from tests.real.network import loopback_only
from tests.real.ports import free_port

from .deployment import WholeCloud
from .stacks import wait_for

CATALOG = {"magnum": ("container-infra", "/v1"), "octavia": ("load-balancer", "")}
FINISH_PENDING = """
UPDATE {table} SET provisioning_status = iif(provisioning_status = 'PENDING_DELETE', 'DELETED', 'ACTIVE')
WHERE provisioning_status LIKE 'PENDING%'
"""


class ClusterCloud(WholeCloud):
    unused_services = ("barbican",)
    init_options = "--dev --workload-role member --workload-role reader"

    def __init__(self, folder, cloud):
        super().__init__(folder, cloud)
        self.variables["PATH"] += f":{MATCHING.parent}"
        self.nova_policy = folder / "nova-policy.yaml"
        self._ports = {name: free_port() for name in CATALOG}

    def url(self, api):
        return f"http://127.0.0.1:{self._ports[api]}{CATALOG[api][1]}" if api in CATALOG else super().url(api)

    def _fill_keystone(self):
        super()._fill_keystone()
        for name, (service_type, _) in CATALOG.items():
            self.cloud.user("service", "admin", name=name, project_id=self.cloud.account.project_id)
            self.add_endpoint(self.cloud.create("service", name=name, type=service_type), self.url(name))

    @contextmanager
    def servers(self):
        with super().servers():
            self.nova_policy.write_text("{}")
            services.merge(self.services.conf("nova"), {"oslo_policy": {"policy_file": self.nova_policy}})
            # The cloud controller lists floating IPs, even for an internal balancer.
            services.merge(self.services.conf("neutron"), {"DEFAULT": {"service_plugins": "router"}})

            self.deploy_delegation()
            self.register("heat")
            self.accept_tokens("nova", "neutron", "glance", "cinder", "heat")
            self.configure_heat()

            with self._serve("magnum", cluster_apis.magnum), self._serve_octavia():
                yield self

    def _serve(self, name, launcher, **options):
        folder = self.folder / name
        folder.mkdir()

        options["keystone_authtoken"] = settings.common(self.services, name)["keystone_authtoken"]
        printed = [(part["target"], part["text"]) for part in self.printed_configuration(name)]
        return launcher(folder, options, printed, self._ports[name])

    def _serve_octavia(self):
        """The network driver is the real one, which passes the caller's token on to Neutron."""
        account = settings.service_account(self.services, "octavia")
        drivers = {"network_driver": "allowed_address_pairs_driver", "compute_driver": "compute_noop_driver"}
        neutron = account | {"valid_interfaces": "public"}
        return self._serve(
            "octavia", cluster_apis.octavia, controller_worker=drivers, service_auth=account, neutron=neutron
        )

    def finish_octavia_work(self):
        """Set the statuses that a real provider would report."""
        with closing(sqlite3.connect(self.folder / "octavia/octavia.db", timeout=60)) as database, database:
            for table in ("member", "pool", "listener", "load_balancer"):
                database.execute(FINISH_PENDING.format(table=table))

    def create_server(self, user):
        server = {"name": "node", "flavorRef": "1", "imageRef": self.image_id, "networks": [{"uuid": self.network_id}]}
        server_id = self.call(user, "POST", "nova", "/servers", {"server": server})["server"]["id"]

        wait_for(lambda: "BUILD" not in self.server_states(user), "the server has booted")
        assert self.server_states(user) == ["ACTIVE"]
        return server_id

    @contextmanager
    def delegation_release(self, commit, folder):
        """Serve the same store, at the same addresses, with the code of `commit`."""
        source = subprocess.check_output(["git", "archive", commit, "src"], cwd=ROOT)
        subprocess.run(["tar", "-x"], input=source, cwd=folder, check=True)

        try:
            self._restart_delegation("env", f"PYTHONPATH={folder}/src")
            yield
        finally:
            self._restart_delegation()

    def _restart_delegation(self, *launcher):
        self.stop_delegation()
        self.delegation_launcher = launcher
        self.start_delegation()


@contextmanager
def cluster_cloud(folder):
    # Nothing can be downloaded inside the namespace.
    keystone.image()
    services.environment()
    for name in CATALOG:
        cluster_apis.environment(name)

    with (
        loopback_only(),
        running_cloud(folder / "keystone") as identity,
        ClusterCloud(folder, identity).servers() as cloud,
    ):
        yield cloud
