"""The model of projects on a real cloud with two regions. One installation is a state file, and the other an operator."""

import os
from contextlib import asynccontextmanager
from dataclasses import dataclass

import pytest
import yaml
from tests.e2e.cloud import cloud as api_server
from tests.e2e.teams.regions import KINDS, TwoRegions, two_regions
from tests.e2e.teams.site import OPTIONS, OTHER_GROUP, REFERENCE
from tests.keystone.project.history import DOMAINS, History
from tests.real.cloud_in_use import GROUP
from tests.waiting import until

from moorage.app.connection.selection import Named
from moorage.app.resources.status import state_of
from moorage.app.resources.triggers import request_fresh_status
from moorage.core.meta import Key, is_terminating, key_of
from moorage.core.reconcile_request import is_unacknowledged
from moorage.keystone.types.project import KIND
from moorage.kube.client import Client

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(3000)]

MEMBERS = {GROUP: "u0", OTHER_GROUP: "u1"}
AT_REST = ("AllReady", "ProjectAlreadyExists", "OwnedByAnotherInstallation", "OwnedByAnotherResource", "NameTaken")


@dataclass
class RealCloud:
    cloud: TwoRegions
    operator: Client

    @property
    def keystone(self):
        return self.cloud.teams.cloud

    async def settle(self, domain, specs, gone):
        if domain == DOMAINS[0]:
            self._apply_with_state(specs)
        else:
            await self._apply_to_operator(specs)
            await until(lambda: self._is_at_rest(gone), seconds=240)

    def _apply_with_state(self, specs):
        teams = self.cloud.teams
        for file in teams.folder.glob("manifests/project-*.yaml"):
            file.unlink()
        for name, spec in specs.items():
            teams.declare(name, **spec)

        output = teams.show(f"apply {OPTIONS} --yes", status=None)
        assert "did not show" not in output

    async def _apply_to_operator(self, specs):
        for obj in await self._stored():
            if key_of(obj).name not in specs:
                await self.operator.delete(KIND.resource, key_of(obj))

        for name, spec in specs.items():
            metadata = {"name": name, "namespace": "openstack"}
            manifest = {"apiVersion": KIND.resource.api_version, "kind": KIND.kind, "metadata": metadata}
            await self.operator.apply(KIND.resource, manifest | {"spec": {"keystoneRef": REFERENCE, **spec}})
            await request_fresh_status(self.operator, Named(KIND.resource, Key("openstack", name)))

    async def _stored(self):
        return (await self.operator.list(KIND.resource, "openstack")).items

    async def _is_at_rest(self, gone):
        def is_at_rest(obj):
            if is_terminating(obj):
                return key_of(obj).name not in gone and state_of(obj).held is not None

            roles = [item["reason"] for item in state_of(obj).conditions if item["type"] == "RolesReady"]
            return not is_unacknowledged(obj) and state_of(obj).reason in AT_REST and "WaitingForBackend" not in roles

        return all(map(is_at_rest, await self._stored()))

    async def projects(self):
        found = self.keystone.admin("GET", "/projects")["projects"]
        return {
            item["id"]: (item["name"], item["enabled"]) for item in found if item["name"] not in ("admin", "service")
        }

    async def roles(self, id):
        """Also check that each member's login has exactly these roles."""
        listed = self.keystone.admin("GET", f"/role_assignments?scope.project.id={id}&include_names")[
            "role_assignments"
        ]
        found = {(item["group"]["domain"]["name"], item["group"]["name"], item["role"]["name"]) for item in listed}

        for domain in DOMAINS:
            for group, user in MEMBERS.items():
                login = self.keystone.login(user, f"{user}-password", domain, {"project": {"id": id}})
                roles = set() if login.status == 401 else {role["name"] for role in login.body["token"]["roles"]}
                given = {role for *member, role in found if member == [domain, group]}
                assert roles == (given | {"reader"} if given else set())
        return found

    async def add_data(self, id, rng):
        region = rng.choice(self.cloud.regions)
        return region, region.add(rng.choice(sorted(KINDS)), id)

    async def remove_data(self, handle):
        region, data = handle
        region.remove(data)

    async def break_service(self, handle, rng):
        region, data = handle
        switches = {
            "down": lambda works: region.start(data.api) if works else region.stop(data.api),
            "disabled in its region": lambda works: region.set_endpoints(data.api, enabled=works),
            "disabled": lambda works: region.set_service(data.api, enabled=works),
        }
        fault = rng.choice(sorted(switches))
        switch = switches[fault]
        if data.api == "nova" and rng.random() < 0.7:
            fault, switch = "without its cell", lambda works: region.set_cell(is_up=works)

        async def repair():
            switch(True)

        print(f"{data.api} of {region.name} has a {data.kind}, and is {fault}")
        switch(False)
        return repair


@asynccontextmanager
async def operator(teams):
    """Run an operator that has the same manifests as the state, except for its backend's domain."""
    keystone, secret, backend = yaml.safe_load_all((teams.folder / "manifests/cloud.yaml").read_text())
    backend["spec"]["domain"]["name"] = DOMAINS[1]
    keystone["spec"]["adminCredential"] = {"passwordSecretRef": {"name": "admin"}}
    admin = secret | {
        "metadata": secret["metadata"] | {"name": "admin"},
        "stringData": {"password": teams.cloud.password},
    }
    namespace = {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "openstack"}}
    (teams.folder / "operator.yaml").write_text(yaml.safe_dump_all([namespace, admin, secret, keystone, backend]))

    teams.moorage("up --detach --data data --allow-private-networks 127.0.0.1/32")
    try:
        teams.moorage("apply --wait -f operator.yaml")
        async with api_server(teams.folder / "data/kubeconfig") as api:
            yield api.client
    finally:
        teams.moorage("down --data data")


@pytest.mark.parametrize("release", [30, 25])
async def test_two_installations_lose_and_leak_nothing(tmp_path, release):
    """MOORAGE_SEEDS names another seed."""
    with two_regions(tmp_path, release) as cloud:
        cloud.teams.apply()

        async with operator(cloud.teams) as client:
            history = History(RealCloud(cloud, client), tuple(MEMBERS), int(os.environ.get("MOORAGE_SEEDS", release)))
            await history.run(rounds=2)

    print(history.seen)
    assert {"returned project", "blocked name", "deleted project"} <= history.seen.keys()
