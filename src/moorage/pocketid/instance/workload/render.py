"""Render a deployed instance's Secrets, volume claim, Service, workload and route."""

import base64
from collections.abc import Mapping
from typing import Final

from moorage.core.meta import JsonObject
from moorage.core.secret import SecretText
from moorage.core.urls import host_of
from moorage.pocketid.types.instance import KEY_SUFFIX, KEY_TOKEN, PORT, PocketIDInstance

from . import merging, pods
from .children import (
    DATA,
    ENCRYPTION_KEY,
    LAST_IMAGE,
    LAST_INSTANCE,
    SETTINGS,
    child,
    name_of,
    retained_child,
    selector,
)

GATEWAY: Final = "gateway.networking.k8s.io/v1"


def address(instance: PocketIDInstance, *, serves_tls: bool = False) -> str:
    """`serves_tls` describes the running server, which keeps its certificate while the loss of `spec.tls` is held."""
    scheme = "https" if serves_tls or instance.spec.tls is not None else "http"
    return f"{scheme}://{instance.metadata.name}.{instance.metadata.namespace}.svc:{PORT}"


def _data(values: Mapping[str, str]) -> dict[str, str]:
    return {name: base64.b64encode(values[name].encode()).decode() for name in sorted(values)}


def encryption_key(instance: PocketIDInstance, key: SecretText) -> JsonObject:
    """Render the encryption key Secret, which is immutable because the data depends on it."""
    data = _data({KEY_TOKEN: key.reveal()})
    return {
        **retained_child(instance, "v1", "Secret", ENCRYPTION_KEY),
        "type": "Opaque",
        "immutable": True,
        "data": data,
    }


def api_key(instance: PocketIDInstance, key: SecretText) -> JsonObject:
    return {**child(instance, "v1", "Secret", KEY_SUFFIX), "type": "Opaque", "data": _data({KEY_TOKEN: key.reveal()})}


def settings(instance: PocketIDInstance, values: Mapping[str, str]) -> JsonObject | None:
    """Render the Secret with the sensitive variables, or None if there are none."""
    if not values:
        return None
    return {**child(instance, "v1", "Secret", SETTINGS), "type": "Opaque", "data": _data(values)}


def volume_claim(instance: PocketIDInstance, suffix: str = DATA, image: str = "") -> JsonObject | None:
    """Render the claim of the data or the cache. It records `image`, because it may outlive the workload."""
    desired = pods.storage_volumes(instance.spec)[suffix]
    if not desired.enabled or desired.existing_claim is not None:
        return None
    spec: JsonObject = {
        "accessModes": list(desired.access_modes),
        "resources": {"requests": {"storage": str(desired.size)}},
    }
    if desired.storage_class is not None:
        spec["storageClassName"] = desired.storage_class

    claim = retained_child(instance, "v1", "PersistentVolumeClaim", suffix)
    if image:
        claim["metadata"].setdefault("annotations", {}).update(
            {LAST_IMAGE: image, LAST_INSTANCE: instance.metadata.uid}
        )
    return {**claim, "spec": spec}


def service(instance: PocketIDInstance) -> JsonObject:
    ports = [{"name": pods.PUBLIC, "port": PORT, "targetPort": pods.PUBLIC, "protocol": "TCP"}]
    if instance.spec.tls is not None:
        ports[0]["appProtocol"] = "https"
    metrics = instance.spec.metrics
    if metrics is not None and metrics.enabled:
        ports.append({"name": pods.METRICS, "port": metrics.port, "targetPort": pods.METRICS, "protocol": "TCP"})
    base = child(instance, "v1", "Service")
    patch, fields = merging.split(instance.spec.service_template)
    ours = [port["name"] for port in ports]
    ports += [port for port in merging.items(fields, "ports") if port.get("name") not in ours]
    spec = {"type": "ClusterIP", **fields, "selector": selector(instance.metadata.name), "ports": ports}
    result = merging.merged({**base, "spec": spec}, patch, merging.SERVICE)
    return _restore_identity(base, result)


def workload(instance: PocketIDInstance, image: str, keys: pods.Keys) -> JsonObject:
    """Render one replica. Two servers on one SQLite file, or two versions on one database, would corrupt the data."""
    kind = instance.spec.deployment_type
    chosen = selector(instance.metadata.name)
    spec: JsonObject = {
        "replicas": 1,
        "revisionHistoryLimit": 3,
        "selector": {"matchLabels": chosen},
        "template": pods.template(instance, image, keys),
    }
    if kind == "Deployment":
        spec["strategy"] = {"type": "Recreate"}
    else:
        spec["serviceName"] = instance.metadata.name
    return {**child(instance, "apps/v1", kind), "spec": spec}


def route_name(instance: PocketIDInstance) -> str | None:
    desired = instance.spec.route
    return (desired.name or name_of(instance)) if desired is not None and desired.enabled else None


def route(instance: PocketIDInstance, name: str) -> JsonObject:
    desired = instance.spec.route
    assert desired is not None

    base = child(instance, GATEWAY, "HTTPRoute")
    meta = {**base["metadata"], "name": name, "labels": {**(desired.labels or {}), **base["metadata"]["labels"]}}
    if desired.annotations:
        meta["annotations"] = {**meta.get("annotations", {}), **desired.annotations}

    patch, fields = merging.split(desired.template)
    default_rule = {"backendRefs": [{"name": name_of(instance), "port": PORT}]}
    spec: JsonObject = {**fields, "rules": [default_rule, *merging.items(fields, "rules")]}
    if desired.parent_refs:
        spec["parentRefs"] = list(desired.parent_refs)

    hosts = [host_of(url or "") for url in (instance.spec.app_url, instance.spec.previous_app_url)]
    if hostnames := list(desired.hostnames or filter(None, hosts)):
        spec["hostnames"] = hostnames

    base = {**base, "metadata": meta}
    return _restore_identity(base, merging.merged({**base, "spec": spec}, patch, merging.PLAIN))


def _restore_identity(base: JsonObject, result: JsonObject) -> JsonObject:
    """Restore the kind, name, owner and labels, which a template must not override."""
    ours = base["metadata"]
    found = result["metadata"]
    meta = {**found, "labels": {**(found.get("labels") or {}), **ours["labels"]}}
    meta |= {name: ours[name] for name in ("name", "namespace", "ownerReferences")}
    return {**result, "apiVersion": base["apiVersion"], "kind": base["kind"], "metadata": meta}
