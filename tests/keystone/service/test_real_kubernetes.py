"""A real kube-apiserver admits every manifest, and its defaults cause no further writes."""

from pathlib import Path

import pytest
from tests.crashpoints import Fence
from tests.keystone.service import given
from tests.keystone.service.federated_steps import THREE_REPLICAS, affinity, attach_oidc, attach_saml, request_rollover
from tests.keystone.service.harness import KeystoneHarness, established, keystone_harness
from tests.real.kubernetes import kubernetes

from moorage.core.meta import Key
from moorage.keystone.service.keys import repository
from moorage.keystone.types.backend import KIND as BACKEND
from moorage.keystone.types.service import KIND
from moorage.kube.client import Client
from moorage.kube.config import load_kubeconfig
from moorage.kube.resources import CRDS
from moorage.openstack.kinds import SECRET


@pytest.mark.conformance
@pytest.mark.case("P1")
async def test_attach_rotate_and_detach_on_a_real_server(tmp_path: Path) -> None:
    with kubernetes(tmp_path) as server:
        async with Client(load_kubeconfig(server.kubeconfig)) as client:
            for kind in (KIND, BACKEND):
                await client.apply(CRDS, kind.crd())
                await established(client, kind)
            async with keystone_harness(client, "real") as env:
                await _ldap_lifecycle(env)


async def _ldap_lifecycle(env: KeystoneHarness) -> None:
    await env.put(BACKEND.resource, given.backend({"name": "acme"}))
    policy = {"networkPolicy": {"ingress": [{"podSelector": {}}]}}
    await env.client.patch(KIND.resource, env.key, {"spec": policy})
    await env.drive()
    assert (await env.conditions())["Ready"] == ("True", "AllReady")
    assert await _writes(env) == 0
    for name in ("fernet", "credential"):
        old = {"annotations": {repository.ROTATED_AT: given.OLD}}
        await env.client.patch(SECRET, Key(env.namespace, f"keystone-{name}-keys"), {"metadata": old})
    await env.drive()
    assert (await env.state())["credential"] == ["0", "1", "2"]
    await env.client.delete(BACKEND.resource, Key(env.namespace, "acme"))
    await env.drive()
    assert not [name for name in (await env.state())["Secret"] if "-domains-" in name]
    assert await _writes(env) == 0


@pytest.mark.acceptance
@pytest.mark.conformance
@pytest.mark.case("P1")
@pytest.mark.case("K22")
async def test_both_federated_types_at_three_replicas_on_a_real_server(tmp_path: Path) -> None:
    with kubernetes(tmp_path) as server:
        async with Client(load_kubeconfig(server.kubeconfig)) as client:
            for kind in (KIND, BACKEND):
                await client.apply(CRDS, kind.crd())
                await established(client, kind)
            async with keystone_harness(
                client, "real", spec={**THREE_REPLICAS, "networkPolicy": {"ingress": [{"podSelector": {}}]}}
            ) as env:
                await _federated_lifecycle(env)


async def _federated_lifecycle(env: KeystoneHarness) -> None:
    await env.drive()
    await attach_oidc(env)
    await attach_saml(env)
    await env.drive()
    assert (await env.conditions())["Ready"] == ("True", "AllReady")
    assert await affinity(env) == "ClientIP"
    assert await _writes(env) == 0
    for word in ("stage", "switch"):
        await request_rollover(env, word)
        await env.drive()
    assert await _writes(env) == 0
    for name in ("acme", "corp"):
        await env.client.delete(BACKEND.resource, Key(env.namespace, name))
    await env.drive()
    left = await env.state()
    assert (left["Deployment"], left["Service"]) == (["keystone"], ["keystone"])
    assert not [name for name in left["Secret"] if "-federation-" in name]
    assert await affinity(env) == "None"
    assert await _writes(env) == 0


async def _writes(env: KeystoneHarness) -> int:
    fence = Fence()
    await env.drive(fence)
    return fence.writes
