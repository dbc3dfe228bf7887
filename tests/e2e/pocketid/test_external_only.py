"""An operator without rights to workloads serves external instances, on a real kube-apiserver."""

import pytest
from tests.e2e.cloud import Cloud, cloud, condition, holds
from tests.e2e.pocketid.cluster_operator import operator
from tests.fakes.pocketid import API_KEY, Fake, running
from tests.real.kubernetes import kubernetes

from moorage import pocketid
from moorage.core.meta import Key
from moorage.kube.resources import CLUSTER_ROLES, DEPLOYMENTS, SECRETS
from moorage.pocketid.rbac import DEPLOYING
from moorage.pocketid.types.instance import KIND as INSTANCE
from moorage.pocketid.types.oidcclient import KIND as CLIENT
from moorage.runtime.install import rules

pytestmark = [pytest.mark.e2e, pytest.mark.conformance, pytest.mark.timeout(300)]


async def declare(api, kind, name, spec):
    metadata = {"name": name, "namespace": api.namespace}
    manifest = {"apiVersion": kind.resource.api_version, "kind": kind.kind, "metadata": metadata, "spec": spec}
    await api.client.apply(kind.resource, manifest)


async def test_only_a_deployed_instance_needs_rights_to_workloads(tmp_path):
    fake = Fake()
    reduced = rules(pocketid.SYSTEM.kinds, (item for item in pocketid.SYSTEM.rules if item not in DEPLOYING))

    with (
        running(fake) as url,
        kubernetes(tmp_path / "api") as server,
        operator(server, tmp_path, "--systems=pocketid") as run,
    ):
        async with cloud(server.kubeconfig) as opened:
            api = Cloud(opened.client, "default")
            await api.client.patch(CLUSTER_ROLES, Key("", "moorage-operator"), {"rules": reduced})
            run.restart()

            key = {"metadata": {"name": "key", "namespace": api.namespace}, "stringData": {"token": API_KEY}}
            await api.client.apply(SECRETS, key)
            external = {"url": url, "apiKeySecretRef": {"name": "key", "key": "token"}}
            await declare(api, INSTANCE, "main", {"external": external})
            await declare(api, CLIENT, "wiki", {"callbackUrls": ["https://wiki.example.org/cb"]})

            wiki = await api.until(CLIENT.resource, "wiki", holds("Ready"), 60)
            assert list(fake.store.clients) == [wiki["status"]["clientID"]]

            await declare(api, INSTANCE, "deployed", {"encryptionKey": {"value": "0123456789abcdef"}})
            deployed = await api.until(INSTANCE.resource, "deployed", holds("Ready", "False", "MissingPermission"), 60)
            assert 'cannot list resource "deployments"' in condition(deployed, "Ready")[2]
            assert not await api.exists(DEPLOYMENTS, "deployed")

            await api.client.delete(INSTANCE.resource, api.key("deployed"))
            await api.gone(INSTANCE.resource, "deployed", 60)
