"""Deleting backends and whole namespaces on one machine leaves nothing behind."""

import asyncio
from collections.abc import Mapping

import pytest
from tests.e2e import example
from tests.e2e.cloud import BACKEND, KEYSTONE, Cloud, cloud, holds
from tests.e2e.one_machine.machine import Machine
from tests.real.kubectl import MACHINE, Kubectl

from moorage.core.meta import Key
from moorage.kube import resources

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(900)]


NAMESPACE = "leaving"
"""Shared by both tests, which work in either order."""


async def _attached(moorage_up: Machine, api: Cloud, policies: Mapping[str, str]) -> None:
    """A Keystone with backends of these names, each with its deletionPolicy, Ready."""
    documents = example.manifests(moorage_up.directory, api.namespace)
    example.of_kind(documents, "Keystone")["spec"] |= example.QUICK
    backends = [
        example.backend(moorage_up.directory, name, {"domain": {"deletionPolicy": policy}}, namespace=api.namespace)
        for name, policy in policies.items()
    ]
    await api.apply([item for item in documents if item["kind"] != "KeystoneIdentityBackend"] + backends)
    for name in policies:
        await api.ready(name)


@pytest.mark.case("P6", "B08", "C15")
async def test_detach_follows_the_deletion_policy_and_leaves_no_secret(moorage_up: Machine) -> None:
    async with cloud(moorage_up.kubeconfig, NAMESPACE) as api:
        await _attached(moorage_up, api, {"fleeting": "Delete", "lasting": "Retain"})
        assert (await api.login("fry", "fry", domain="fleeting")).status == 201
        jobs = await api.jobs()
        for name in ("fleeting", "lasting"):
            await api.client.delete(BACKEND, api.key(name))
        for name in ("fleeting", "lasting"):
            await api.gone(BACKEND, name)
        assert "domains" not in await api.mounted()
        await api.until(KEYSTONE, "keystone", holds("Ready"))
        assert await api.projected() == []
        assert await api.domain("fleeting") is None
        kept = await api.domain("lasting")
        assert kept is not None
        assert kept["enabled"]
        assert (await api.login("fry", "fry", domain="lasting")).status == 401
        assert (await api.administrator()).status == 201
        after = await api.jobs()
        assert after == jobs


@pytest.mark.case("B80", "P6")
async def test_namespace_deletion_removes_objects_and_processes(moorage_up: Machine) -> None:
    async with cloud(moorage_up.kubeconfig, NAMESPACE) as api:
        await _attached(moorage_up, api, {"attached": "Delete"})
        pods = (await api.client.list(resources.PODS, api.namespace)).items
        running = {item["metadata"]["uid"] for item in pods}
        if MACHINE.exists():
            kubectl = Kubectl(moorage_up.kubeconfig, moorage_up.folder, NAMESPACE)
            await asyncio.to_thread(kubectl, "delete", "namespace", NAMESPACE, "--timeout=400s", limit=450)
        else:
            await api.client.delete(resources.NAMESPACES, Key("", NAMESPACE))
        await api.gone(resources.NAMESPACES, NAMESPACE)
        for rt in (KEYSTONE, BACKEND, resources.SECRETS, resources.PODS, resources.PVCS):
            assert not (await api.client.list(rt, NAMESPACE)).items
        assert not [words for words in moorage_up.pods().values() if any(uid in words for uid in running)]
