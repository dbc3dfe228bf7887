"""The model of history.py with two state files on the stub cloud. tests/e2e/teams runs it on a real one."""

from dataclasses import dataclass, replace

import pytest
from tests.keystone.project.harness import add_services, project
from tests.keystone.project.history import DOMAINS, History
from tests.keystone.state.harness import directory, open_site

from moorage.apiserver.patch import merge_patch

pytestmark = [pytest.mark.acceptance, pytest.mark.filterwarnings("ignore:Support for InfluxDB")]

COLLECTIONS = {"volumes": "block-storage", "servers": "compute", "floatingips": "network"}


@dataclass
class Stub:
    cloud: object
    sites: dict

    async def settle(self, domain, specs, _gone):
        backend = merge_patch(directory(), {"spec": {"domain": {"name": domain}}})
        self.sites[domain].declare(backend, *(project(name, **spec) for name, spec in specs.items()))
        await self.sites[domain].change("apply", "--yes", "--prune", status=None)

    async def projects(self):
        return {id: (item["name"], item["enabled"]) for id, item in self.cloud.federated.projects.items()}

    async def roles(self, id):
        keystone = self.cloud.federated
        found = ((keystone.groups[group], keystone.roles[role]) for _, on, group, role in keystone.grants if on == id)
        return {(self.cloud.domains[group["domain_id"]]["name"], group["name"], role["name"]) for group, role in found}

    async def add_data(self, id, rng):
        key = (rng.choice(sorted(COLLECTIONS)), id)
        self.cloud.openstack.contents[key] = ["thesis"]
        return key

    async def remove_data(self, key):
        del self.cloud.openstack.contents[key]

    async def break_service(self, key, rng):
        async def repair():
            self.cloud.failures.clear()
            self.cloud.openstack.is_cell_down = False

        collection, _ = key
        if collection == "servers" and rng.random() < 0.5:
            self.cloud.openstack.is_cell_down = True
        else:
            status, body = rng.choice([(503, ""), (404, "<html>"), (200, "{}")])
            self.cloud.fail(f"GET /{COLLECTIONS[collection]}/", status, times=-1, body=body)
        return repair


@pytest.mark.parametrize("seed", range(8))
async def test_two_installations_lose_and_leak_nothing(tmp_path, seed):
    async with open_site(tmp_path / DOMAINS[0]) as site:
        add_services(site.cloud)
        site.cloud.directory_groups["2"] = "ops"
        (tmp_path / DOMAINS[1]).mkdir()
        sites = {domain: replace(site, folder=tmp_path / domain) for domain in DOMAINS}

        history = History(Stub(site.cloud, sites), ("staff", "ops"), seed)
        await history.run(rounds=2)

    assert {"returned project", "blocked name", "deleted project"} <= history.seen.keys()
