"""Deployed instances on a real kube-apiserver: every manifest is admitted, and server defaults cause no rewrites."""

from pathlib import Path
from typing import Any

import pytest
import yaml
from tests.keystone.folders import CASES
from tests.pocketid.base_harness import wait_until_served
from tests.real.kubernetes import kubernetes

from moorage.app.systems import KINDS, RULES
from moorage.core.meta import JsonObject, Key, ResourceType
from moorage.core.outcome import Done, Failed
from moorage.kube.client import Client
from moorage.kube.config import load_kubeconfig
from moorage.kube.resources import CLUSTER_ROLES, CONFIG_MAPS, CRDS, PVCS, SECRETS, STATEFUL_SETS
from moorage.pocketid.instance.workload.children import HTTP_ROUTES
from moorage.pocketid.types.instance import KIND
from moorage.runtime.install import rbac

from .harness import NAME, Harness, harness
from .previous_operator import create_inherited

pytestmark = [pytest.mark.conformance, pytest.mark.timeout(600)]
STORAGE_CLASSES = ResourceType("storage.k8s.io", "v1", "StorageClass", "storageclasses", namespaced=False)
USER_SECRETS: dict[str, dict[str, str]] = {
    "enc": {"key": "a-key-of-more-than-sixteen"},
    "database": {"url": "postgres://id@db/id"},
    "s3": {"id": "me", "key": "mine"},
    "mail": {"password": "mine"},
    "ldap": {"password": "mine"},
    "geo": {"key": "mine"},
}


def _everything() -> JsonObject:
    """Return the spec that sets every field, without TLS, which this test's fake does not serve."""
    given = yaml.safe_load((CASES / "pocketid-instance" / "render" / "everything" / "given.yaml").read_text())
    spec: JsonObject = given["spec"]
    return {name: value for name, value in spec.items() if name != "tls"}


def _route_crd() -> JsonObject:
    """Build a minimal HTTPRoute CRD."""
    rt = HTTP_ROUTES
    free: JsonObject = {"type": "object", "x-kubernetes-preserve-unknown-fields": True}
    schema = {"openAPIV3Schema": {"type": "object", "properties": {"spec": free}}}
    version = {"name": rt.version, "served": True, "storage": True, "schema": schema}
    approved = {"api-approved.kubernetes.io": "unapproved, for a test"}
    return {
        "apiVersion": "apiextensions.k8s.io/v1",
        "kind": "CustomResourceDefinition",
        "metadata": {"name": rt.group_resource, "annotations": approved},
        "spec": {
            "group": rt.group,
            "names": {"kind": rt.kind, "plural": rt.plural, "singular": "httproute", "listKind": "HTTPRouteList"},
            "scope": "Namespaced",
            "versions": [version],
        },
    }


async def test_deployment_statefulset_and_takeover_lifecycles(tmp_path: Path) -> None:
    with kubernetes(tmp_path) as server:
        async with Client(load_kubeconfig(server.kubeconfig)) as client:
            await client.apply(CRDS, KIND.crd())
            await wait_until_served(client, KIND.resource)
            await _grant(client, "alice")
            async with Client(load_kubeconfig(server.user_kubeconfig("alice"))) as operator:
                async with harness(client, tmp_path / "small", "small") as env:
                    env.operator = operator
                    await _small(env)
                async with harness(client, tmp_path / "large", "large") as env:
                    env.operator = operator
                    await _large(env)
                async with harness(client, tmp_path / "inherited", "inherited") as env:
                    env.operator = operator
                    await _inherited(env)


async def _grant(client: Client, user: str) -> None:
    """Give the user exactly the operator's cluster-wide permissions from `moorage crds`."""
    named = {item["kind"]: item for item in rbac(KINDS, RULES) if item["metadata"]["name"] == "moorage-operator"}
    subject = {"kind": "User", "name": user, "apiGroup": "rbac.authorization.k8s.io"}
    await client.apply(CLUSTER_ROLES, named["ClusterRole"])
    bindings = CLUSTER_ROLES._replace(kind="ClusterRoleBinding", plural="clusterrolebindings")
    await client.apply(bindings, {**named["ClusterRoleBinding"], "subjects": [subject]})


async def _small(env: Harness) -> None:
    meta, provisioner = {"name": "growing"}, "example.org/nobody"
    body = {"apiVersion": "storage.k8s.io/v1", "kind": "StorageClass", "metadata": meta, "provisioner": provisioner}
    await env.client.create(STORAGE_CLASSES, {**body, "allowVolumeExpansion": True})
    await env.create(encryptionKey={"generate": True}, persistence={"storageClass": "growing"})
    assert isinstance(await env.drive(), Done)
    assert (await env.ready_status())[0] == "True/Ready"
    assert await env.count_writes() == 0
    await env.edit(image="pocket-id:v2.17.0", persistence={"size": "2Gi"})
    assert isinstance(await env.drive(), Done)
    assert (await env.status())["version"] == "2.17.0"
    assert await env.count_writes() == 0
    await env.edit(route={"enabled": True})
    assert isinstance(await env.reconcile_once(), Failed)
    assert (await env.ready_status())[0] == "False/RouteUnavailable"
    await env.edit(route=None)
    await env.drive()
    await env.delete()
    left = {"Secret": [f"{NAME}-held-encryption-key"], "PersistentVolumeClaim": [f"{NAME}-data"]}
    assert {kind: names for kind, names in (await env.names()).items() if names} == left
    spec = {"deletionPolicy": "Delete", "persistence": {"storageClass": "growing", "size": "2Gi"}}
    await env.create(encryptionKey={"generate": True}, image="pocket-id:v2.17.0", **spec)
    assert isinstance(await env.drive(), Done)
    assert await env.count_writes() == 0
    await env.delete()
    assert [names for names in (await env.names()).values() if names] == []


async def _inherited(env: Harness) -> None:
    """Both forms of the untyped fields can be applied, and another manager's variables do not mix with ours."""
    await create_inherited(env, {"DB_CONNECTION_STRING": "old.db", "OTHER": "x"}, databaseUrl={"value": "old.db"})
    for proxies, url, expected in (
        ({"enabled": True, "cidrs": ["192.0.2.0/24"]}, {"value": "https://example.org/db"}, "192.0.2.0/24"),
        ("true", "https://example.org/db", "true"),
    ):
        spec = {"trustedProxies": proxies, "geoip": {"dbUrl": url}, "webauthn": {"allowSyncedPasskeys": False}}
        spec |= {"persistence": {"size": 2**30}, "serviceTemplate": {"type": "NodePort"}}
        await env.client.apply(KIND.resource, {"metadata": {"name": NAME, "namespace": env.namespace}, "spec": spec})
        assert isinstance(await env.drive(), Done)
        assert (env.pod_env["TRUST_PROXY"], env.pod_env["GEOLITE_DB_URL"]) == (expected, "https://example.org/db")
        assert "OTHER" not in env.pod_env
        assert await env.count_writes() == 0


async def _large(env: Harness) -> None:
    await env.client.apply(CRDS, _route_crd())
    await wait_until_served(env.client, HTTP_ROUTES)
    for name, data in USER_SECRETS.items():
        await env.set_secret(name, **data)
    await env.client.create(CONFIG_MAPS, {"metadata": {"name": "brand", "namespace": env.namespace}})
    spec: dict[str, Any] = _everything()
    await env.create(**spec)
    assert isinstance(await env.drive(), Done)
    assert (await env.ready_status())[0] == "True/Ready"
    assert env.pod_env["DB_CONNECTION_STRING"] == "postgres://id@db/id"
    assert (await env.status())["routeName"] == "id"
    assert await env.count_writes() == 0
    await env.edit(route={"name": "renamed"})
    await env.drive()
    assert await env.get(HTTP_ROUTES, "id") is None
    assert await env.get(HTTP_ROUTES, "renamed") is not None
    await env.edit(route={"enabled": False})
    await env.drive()
    assert await env.get(HTTP_ROUTES, "renamed") is None
    assert "routeName" not in await env.status()
    live = await env.workload(STATEFUL_SETS)
    await env.client.patch(STATEFUL_SETS, Key(env.namespace, NAME), {"spec": {"replicas": 3}})
    await env.drive()
    again = await env.workload(STATEFUL_SETS)
    assert (again["spec"]["replicas"], again["metadata"]["uid"]) == (1, live["metadata"]["uid"])
    assert await env.count_writes() == 0
    await env.delete()
    assert await env.get(SECRETS, f"{NAME}-held-encryption-key") is None
    assert await env.get(PVCS, f"{NAME}-data") is None
