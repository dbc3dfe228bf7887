"""A Keystone or a Cinder whose database is a `clusterRef`."""

from dataclasses import dataclass

import pytest
from tests.cinder.harness import CINDER, deployed, example
from tests.e2e.cloud import condition
from tests.keystone.service import optional_apis as apis
from tests.keystone.service.harness import api_server, keystone_harness

from moorage.core.meta import Key, ResourceType, owner_reference, ref_of
from moorage.keystone.types.service import KIND as KEYSTONE
from moorage.openstack.external.kinds import DATABASE, GRANT, MARIADB, PUSH_SECRET, USER

CHILDREN = (DATABASE, USER, GRANT)
only_keystone = pytest.mark.parametrize("service", ["keystone"], indirect=True)


@dataclass
class Service:
    harness: object
    kind: ResourceType
    key: Key

    @property
    def client(self):
        return self.harness.client

    async def get(self, kind):
        return await self.client.get(kind, self.key)

    async def inherit(self, kind, spec, suffix=""):
        """Create a child as another operator leaves it. The finalizer keeps it readable after its deletion."""
        key = self.key._replace(name=self.key.name + suffix)
        owner = owner_reference(ref_of(await self.get(self.kind)))
        metadata = {**key._asdict(), "ownerReferences": [owner], "finalizers": ["example.com/cleanup"]}
        await self.client.create(kind, {"metadata": metadata, "spec": spec})
        return key

    async def become_ready_on(self, server):
        await self.harness.drive()
        for kind in CHILDREN:
            assert (await self.get(kind))["spec"]["mariaDbRef"]["name"] == server
            await apis.report(self.client, kind, self.key, apis.condition("Ready"))
        await self.harness.drive()
        assert condition(await self.get(self.kind), "Ready")[0] == "True"


@pytest.fixture(params=["keystone", "cinder"])
async def service(request, tmp_path):
    database = {"clusterRef": {"name": "db"}, "database": "data", "secretRef": {"name": f"{request.param}-db"}}
    if request.param == "keystone":
        async with api_server(tmp_path) as client, keystone_harness(client, "ns", spec={"database": database}) as env:
            await apis.install(client, (MARIADB, PUSH_SECRET, *CHILDREN))
            yield Service(env, KEYSTONE.resource, env.key)
    else:
        async with deployed(tmp_path) as env:
            await apis.install(env.client, (MARIADB, *CHILDREN))
            spec = {**example("cinder/40-cinder.yaml")[0]["spec"], "database": database}
            await env.client.create(CINDER, {"metadata": env.key("managed")._asdict(), "spec": spec})
            yield Service(env, CINDER, env.key("managed"))
