"""Attach and detach federated backends, and read the Keystone's children."""

import base64
from typing import Any

from tests.keystone.service import federated, given
from tests.keystone.service.harness import KeystoneHarness

from moorage.core.meta import JsonObject, Key
from moorage.keystone.delivery.assembly.federation import CONFIG_VOLUME
from moorage.keystone.service.state import mounted
from moorage.keystone.types.backend import KIND as BACKEND
from moorage.keystone.types.backend import ROLLOVER
from moorage.openstack.kinds import DEPLOYMENT, SECRET, SERVICE

SPEC: JsonObject = {
    "federation": federated.FEDERATION,
    "bootstrap": {
        "adminPasswordSecretRef": {"name": "keystone-admin"},
        "publicEndpoint": "https://keystone.acme.test/v3",
    },
}
THREE_REPLICAS: JsonObject = {
    **SPEC,
    "database": {"host": "db.acme.test", "database": "keystone", "secretRef": {"name": "keystone-db"}},
    "deployment": {"replicas": 3},
}


async def attach_oidc(env: KeystoneHarness, **short: Any) -> None:
    await env.put(BACKEND.resource, given.backend({"name": "acme", "type": "OIDC", **short}))


async def attach_saml(env: KeystoneHarness, **short: Any) -> None:
    await env.put(BACKEND.resource, given.backend({"name": "corp", "type": "SAML", **short}))


async def detach(env: KeystoneHarness, name: str) -> None:
    await env.client.delete(BACKEND.resource, Key(env.namespace, name))


async def secret_contents(env: KeystoneHarness, name: str) -> dict[str, bytes]:
    found = await env.client.get(SECRET, Key(env.namespace, name))
    return {key: base64.b64decode(value) for key, value in found["data"].items()}


async def names(env: KeystoneHarness, rt: Any = SECRET) -> set[str]:
    return {item["metadata"]["name"] for item in (await env.client.list(rt, env.namespace)).items}


async def deployment(env: KeystoneHarness, name: str = "keystone") -> JsonObject:
    return await env.client.get(DEPLOYMENT, Key(env.namespace, name))


async def sidecar_files(env: KeystoneHarness) -> dict[str, bytes]:
    """The files that the sidecar mounts, or none if there is no sidecar."""
    name = mounted(await deployment(env), CONFIG_VOLUME)
    return await secret_contents(env, name) if name else {}


async def request_rollover(env: KeystoneHarness, word: str | None) -> None:
    await env.client.patch(
        BACKEND.resource, Key(env.namespace, "corp"), {"metadata": {"annotations": {ROLLOVER: word}}}
    )


async def backends_ready(env: KeystoneHarness) -> tuple[str, str]:
    return (await env.conditions())["IdentityBackendsReady"]


async def affinity(env: KeystoneHarness) -> str:
    return str((await env.client.get(SERVICE, env.key))["spec"]["sessionAffinity"])
