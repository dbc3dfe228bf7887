import pytest
import requests
from tests.keystone.external.harness import NAMESPACE, Harness, stub_harness
from tests.keystone.plan.clouds import PROVIDER

from moorage.app.connection.cluster import FIELD_MANAGER, resource_named
from moorage.app.plan.resources import load
from moorage.app.plan.simulation import simulate
from moorage.app.plan.transport import Reader
from moorage.openstack.clouds.cloud_session import json_of
from moorage.openstack.identity.judging import error_of
from moorage.runtime.manifests.files import Manifest

TOKEN = {"user": {"id": "reader"}, "system": {"all": True}}


class Planning(Harness):
    async def plan(self, objects, *, delete=False, cluster=True, complete=lambda resources: resources):
        """Every plan is checked to write nothing."""
        manifests = [Manifest("cloud.yaml", number, obj) for number, obj in enumerate(objects, 1)]
        writes = self.cloud.writes()

        resources = await load(manifests, self.auth_url, self.client if cluster else None, NAMESPACE, delete=delete)
        report = await simulate(complete(resources), Reader(self.auth_url, TOKEN, self._read))

        assert self.cloud.writes() == writes
        return report

    def _read(self, path, query):
        response = requests.get(self.auth_url + path, query, headers={"X-Auth-Token": "reader"})
        if not response.ok:
            raise error_of(f"GET {path}", response.status_code, json_of(response), ())
        return response.json()

    async def apply(self, objects):
        for obj in objects:
            await self.client.apply(resource_named(obj["kind"]), obj, force=True, field_manager=FIELD_MANAGER)
        await self.converge()


@pytest.fixture
async def env(tmp_path):
    """The cloud's web server is set up for every provider."""
    async with stub_harness(tmp_path) as stub:
        cloud = stub.cloud
        cloud.tokens.add("reader")
        cloud.federated.role("reader")
        cloud.redirect = f"{PROVIDER}/authorizationEndpoint"
        yield Planning(stub.client, stub.auth_url, cloud)
