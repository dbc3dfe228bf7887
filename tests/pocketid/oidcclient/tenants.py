"""Helpers for objects in other namespaces.

A tenant is a namespace that the instance allows, but does not list in `adminNamespaces`.
"""

import base64
from typing import Any

from tests.fakes.pocketid import Fake
from tests.pocketid.base_harness import create_namespace

from moorage.core.meta import JsonObject, Key
from moorage.kube.resources import SECRETS
from moorage.pocketid.types.instance import KIND as INSTANCE
from moorage.pocketid.types.oidcclient import KIND

from .harness import CALLBACK, INSTANCE_KEY, Harness, resource

TENANT = Key("team", "wiki")
MODES = {"generated": {}, "kept": {"secret": {"storeClientSecret": False}}, "declared": {"clientID": "wiki-app"}}
SELECT_NOTHING = {"instanceSelector": {"matchLabels": {"team": "none"}}}


async def create_in(env: Harness, namespace: str, kind: Any, name: str, spec: JsonObject) -> None:
    """Create an object in any namespace."""
    obj = resource(kind, name, spec)
    obj["metadata"]["namespace"] = namespace
    await env.client.create(kind.resource, obj)


async def create_namespaces(env: Harness, *names: str) -> None:
    for name in names:
        await create_namespace(env.client, name)


async def create_own_instance(env: Harness, namespace: str, url: str, fake: Fake, **labels: str) -> None:
    """Create and reconcile an instance named "own" in a namespace, with its API key."""
    secret = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "pocketid-key", "namespace": namespace}}
    await env.client.create(SECRETS, {**secret, "stringData": {"token": fake.api_key}})
    obj = resource(
        INSTANCE, "own", {"external": {"url": url, "apiKeySecretRef": {"name": "pocketid-key", "key": "token"}}}
    )
    obj["spec"]["allowedNamespaces"] = []
    obj["metadata"] |= {"namespace": namespace, "labels": labels}
    await env.client.create(INSTANCE.resource, obj)
    await env.reconcile_instance(Key(namespace, "own"))


async def label_instance(env: Harness, **labels: str) -> None:
    """Label the harness's instance."""
    await env.client.patch(INSTANCE.resource, INSTANCE_KEY, {"metadata": {"labels": labels}})


async def create_tenant_client(env: Harness, **spec: Any) -> JsonObject:
    """Create and reconcile the tenant's client, and return the resource."""
    await create_in(env, TENANT.namespace, KIND, TENANT.name, {"callbackUrls": [CALLBACK], **spec})
    return await reconcile_tenant(env)


async def reconcile_tenant(env: Harness) -> JsonObject:
    """Reconcile the tenant's client, and return the resource."""
    await env.settle(TENANT)
    return await env.client.get(KIND.resource, TENANT)


def ready_status(found: JsonObject) -> str:
    """`Status/Reason` of Ready."""
    (ready,) = found["status"]["conditions"]
    return f"{ready['status']}/{ready['reason']}"


async def tenant_secret_works(env: Harness) -> bool:
    """Return whether the tenant's stored secret authenticates."""
    found = await env.client.get(SECRETS, Key(TENANT.namespace, "wiki-oidc-credentials"))
    data = {key: base64.b64decode(text).decode() for key, text in found["data"].items()}
    return env.fake.authenticates(data["client_id"], data["client_secret"])
