"""Detaching LDAP, OIDC and SAML backends in any order preserves the others and leaves nothing behind."""

import itertools
from collections.abc import AsyncIterator
from dataclasses import replace
from datetime import timedelta
from pathlib import Path

import pytest
from tests.keystone.service import given
from tests.keystone.service.attached_backends import SETTINGS, backend
from tests.keystone.service.federated_steps import (
    THREE_REPLICAS,
    backends_ready,
    deployment,
    detach,
    names,
    secret_contents,
)
from tests.keystone.service.harness import KeystoneHarness, api_server, keystone_harness

from moorage.core.meta import JsonObject, Key
from moorage.keystone.delivery.assembly.attached import AttachedBackend
from moorage.keystone.delivery.assembly.federation import CONFIG_VOLUME, project_all
from moorage.keystone.service.state import mounted
from moorage.keystone.types.backend import FINALIZER
from moorage.keystone.types.backend import KIND as BACKEND
from moorage.kube.client import Client
from moorage.openstack.kinds import DEPLOYMENT

pytestmark = pytest.mark.slow

TYPES = {"corp-ldap": "LDAP", "acme": "OIDC", "corp": "SAML"}
_NAMES = iter(f"orders-{number}" for number in range(10_000))


@pytest.fixture
async def client(tmp_path: Path) -> AsyncIterator[Client]:
    async with api_server(tmp_path) as found:
        yield found


async def _files(env: KeystoneHarness, left: set[str]) -> dict[str, bytes]:
    """The mounted files of these backends, by data key."""
    live = await deployment(env)
    found: dict[str, bytes] = {}
    for volume in ("domains", CONFIG_VOLUME):
        name = mounted(live, volume)
        found |= await secret_contents(env, name) if name else {}
    return {key: value for key, value in found.items() if any(_belongs(key, name) for name in left)}


def _belongs(key: str, name: str) -> bool:
    return key.startswith(f"{name}.") or key == f"keystone.{name}.conf"


def _containers(live: JsonObject) -> list[str]:
    return [item["name"] for item in live["spec"]["template"]["spec"]["containers"]]


@pytest.mark.acceptance
@pytest.mark.case("P1", "S1")
@pytest.mark.parametrize("order", list(itertools.permutations(TYPES)), ids="-".join)
async def test_each_detach_rolls_once_and_removes_only_its_own_parts(client: Client, order: tuple[str, ...]) -> None:
    async with keystone_harness(client, next(_NAMES), spec=THREE_REPLICAS) as env:
        for name, type_ in TYPES.items():
            await env.put(BACKEND.resource, given.backend({"name": name, "type": type_}))
        await env.drive()
        left = set(TYPES)
        assert await backends_ready(env) == ("True", "AllBackendsProjected")
        for name in order:
            left -= {name}
            before, generation = await _files(env, left), (await deployment(env))["metadata"]["generation"]
            await detach(env, name)
            await env.drive()
            live, kinds = await deployment(env), {TYPES[item] for item in left}
            assert await _files(env, left) == before
            assert live["metadata"]["generation"] == generation + 1
            assert _containers(live) == ["keystone", *(["federation-proxy"] if kinds & {"OIDC", "SAML"} else [])]
            assert (mounted(live, "domains") is not None) == ("LDAP" in kinds)
            assert ("keystone-saml" in await names(env, DEPLOYMENT)) == ("SAML" in kinds)
            assert await backends_ready(env) == (
                "True",
                "AllBackendsProjected" if left else "IdentityBackendsNotRequired",
            )
        assert not [name for name in await names(env) if "-federation-" in name or "-domains-" in name]


@pytest.mark.case("S1")
async def test_last_federated_detach_rolls_once_after_the_provider_is_disabled(client: Client) -> None:
    async with keystone_harness(client, next(_NAMES), spec=THREE_REPLICAS) as env:
        env.later = -timedelta(hours=1)
        conditions = ["FederationObjectsReady", "ConfigProjected"]
        open_ = given.backend({"name": "acme", "type": "OIDC", "conditions": conditions})
        open_["metadata"]["finalizers"] = [FINALIZER]
        await env.put(BACKEND.resource, open_)
        await env.drive()
        before = await deployment(env)
        await detach(env, "acme")
        await env.drive()
        assert (await deployment(env))["spec"] == before["spec"]
        assert (await env.conditions())["IdentityBackendsReady"] == ("False", "WaitingForBackends")
        key = Key(env.namespace, "acme")
        status = (await client.get(BACKEND.resource, key))["status"]
        closed = {"status": "False", "reason": "IdentityProviderDisabled"}
        updated = [item | closed if item["type"] == conditions[0] else item for item in status["conditions"]]
        await client.patch(BACKEND.resource, key, {"status": {"conditions": updated}}, subresource="status")
        await env.drive()
        live = await deployment(env)
        assert live["metadata"]["generation"] == before["metadata"]["generation"] + 1
        assert _containers(live) == ["keystone"]


def _with_false_condition(item: AttachedBackend, type_: str, reason: str) -> AttachedBackend:
    status = item.backend.status
    updated = status.conditions[0].model_copy(update={"type": type_, "status": "False", "reason": reason})
    conditions = (*(one for one in status.conditions if one.type != type_), updated)
    changed = item.backend.model_copy(update={"status": status.model_copy(update={"conditions": conditions})})
    return replace(item, backend=changed)


@pytest.mark.case("S1")
def test_sidecar_stays_until_the_last_provider_is_disabled() -> None:
    leaving = backend("a", deleting=True, conditions=["DomainReady", "FederationObjectsReady", "ConfigProjected"])
    assert project_all([leaving], SETTINGS).files
    assert project_all([_with_false_condition(leaving, "FederationObjectsReady", "IdentityAPIError")], SETTINGS).files
    assert not project_all(
        [_with_false_condition(leaving, "FederationObjectsReady", "IdentityProviderDisabled")], SETTINGS
    ).files
