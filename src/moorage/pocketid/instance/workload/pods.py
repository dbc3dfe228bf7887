"""Render a deployed server's pod template.

Two annotations restart the pod when secrets change. They are keyed digests, so they cannot be used to test guesses.
"""

import json
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Final

from moorage.core.digest import concealed_digest
from moorage.core.meta import JsonObject, text_at
from moorage.core.secret import SecretText
from moorage.pocketid.types.instance import KEY_HASH, PORT, SETTINGS_HASH, PocketIDInstance

from . import merging, security
from .children import DATA, labels, name_of, selector
from .environment import CERTIFICATE_FILE, TLS_FOLDER, env, listen_variables

CONTAINER: Final = "pocket-id"
PUBLIC: Final = "http"
METRICS: Final = "metrics"
REFERENCE: Final = "<reference>"
_LISTEN_ENV: Final = "moorage.internal/listen-env"
"""Makes the one-machine node, whose pods share the host's network, narrow these variables to the pod's address."""
_READ_ONLY: Final = 0o440
_RESOURCES: Final[JsonObject] = {
    "requests": {"cpu": "50m", "memory": "64Mi"},
    "limits": {"cpu": "1", "memory": "512Mi"},
}


@dataclass(frozen=True, slots=True)
class Keys:
    """A server's secrets. `settings` holds the sensitive variables, and `pair` the TLS certificate and key."""

    encryption: SecretText
    api: SecretText
    settings: Mapping[str, str] = field(default_factory=dict, repr=False)
    pair: tuple[str, ...] = field(default=(), repr=False)
    env_secrets: tuple[str, ...] = field(default=(), repr=False)


def template(instance: PocketIDInstance, image: str, keys: Keys) -> JsonObject:
    """Render the template and merge `podTemplate` into it, which may raise `TemplateError`."""
    spec = instance.spec
    name = instance.metadata.name
    pod: JsonObject = {
        "automountServiceAccountToken": False,
        "enableServiceLinks": False,
        "securityContext": security.pod_context(instance),
        "terminationGracePeriodSeconds": 30,
        "containers": [_container(instance, image, keys)],
        "volumes": _volumes(instance),
    }
    if not spec.host_users:
        pod["hostUsers"] = False
    ours = {"metadata": {"labels": labels(instance), "annotations": dict(spec.annotations or {})}, "spec": pod}
    result = merging.merged(ours, spec.pod_template, merging.POD_TEMPLATE)
    if spec.resources is None:
        _default_resources(result)
    meta = result.get("metadata") or {}
    chosen = {**(meta.get("labels") or {}), **selector(name)}
    noted = {**(meta.get("annotations") or {}), **_hashes(keys), _LISTEN_ENV: ",".join(listen_variables(spec))}
    return {**result, "metadata": {**meta, "labels": chosen, "annotations": noted}}


def _default_resources(merged: JsonObject) -> None:
    """Set default resources on the server's container if it has none.

    This is applied after the merge, because a default limit could be lower than a request in `podTemplate`.
    """
    with suppress(AttributeError, KeyError, TypeError):  # podTemplate has no schema; the API server names the fault
        server_container(merged).setdefault("resources", _RESOURCES)


def server_container(pod_template: JsonObject) -> JsonObject:
    """Find the Pocket-ID container in a pod template, falling back to the first one."""
    containers: list[JsonObject] = (pod_template.get("spec") or {}).get("containers") or [{}]
    return next((item for item in containers if item.get("name") == CONTAINER), containers[0])


def server_env(pod_template: JsonObject) -> dict[str, str]:
    """Return the server's environment variables, with a placeholder for each referenced value."""
    return _values(server_container(pod_template))


def tls_secret_name(pod_template: JsonObject) -> str | None:
    """Return the Secret that `spec.tls` named when the template was rendered."""
    if server_env(pod_template).get("TLS_CERT_FILE") != CERTIFICATE_FILE:
        return None
    volumes = pod_template["spec"].get("volumes") or ()
    return next((text_at(item, "secret", "secretName") for item in volumes if item["name"] == "tls"), None)


def _values(container: JsonObject) -> dict[str, str]:
    return {
        item["name"]: REFERENCE if item.get("valueFrom") else item.get("value", "")
        for item in container.get("env") or ()
    }


def desired_env(instance: PocketIDInstance, *, partial: bool = False) -> dict[str, str]:
    """Return the non-secret variables that the server would get, or nothing if they cannot be determined.

    With `partial`, return them even though `envFrom` may add more.
    """
    if not all(isinstance(item.get("name"), str) for item in instance.spec.env or ()):
        return {}
    base = {"spec": {"containers": [{"name": CONTAINER, "env": env(instance, ())}]}}
    try:
        container = server_container(merging.merged(base, instance.spec.pod_template, merging.POD_TEMPLATE))
        return {} if container.get("envFrom") and not partial else _values(container)
    except merging.TemplateError, AttributeError, KeyError, TypeError:  # podTemplate has no schema
        return {}


def _hashes(keys: Keys) -> dict[str, str]:
    api = keys.api.reveal()
    found = {KEY_HASH: concealed_digest(api, keys.encryption.reveal().encode())}
    if keys.settings or keys.pair or keys.env_secrets:
        parts = [dict(keys.settings), keys.pair, *([keys.env_secrets] if keys.env_secrets else [])]
        text = json.dumps(parts, sort_keys=True)
        found[SETTINGS_HASH] = concealed_digest(text, api.encode())
    return found


def _container(instance: PocketIDInstance, image: str, keys: Keys) -> JsonObject:
    spec = instance.spec
    ports: list[JsonObject] = [{"name": PUBLIC, "containerPort": PORT, "protocol": "TCP"}]
    if spec.metrics is not None and spec.metrics.enabled:
        ports.append({"name": METRICS, "containerPort": spec.metrics.port, "protocol": "TCP"})
    result: JsonObject = {
        "name": CONTAINER,
        "image": image,
        "env": env(instance, keys.settings, key_is_stored=bool(keys.encryption.reveal())),
        "ports": ports,
        "volumeMounts": _mounts(instance),
        "securityContext": security.container_context(instance),
        "terminationMessagePolicy": "FallbackToLogsOnError",
        **_probes(instance),
    }
    if spec.resources:
        result["resources"] = spec.resources
    return result


def _probes(instance: PocketIDInstance) -> JsonObject:
    """The container's declared probes, or their defaults.

    The default allows ten minutes for startup, which may migrate a large database.
    """
    spec = instance.spec
    lookup: JsonObject = {"path": "/healthz", "port": PUBLIC}
    if spec.tls is not None:
        lookup["scheme"] = "HTTPS"
    probe = {"httpGet": lookup, "timeoutSeconds": 5}
    return {
        "startupProbe": spec.startup_probe or {**probe, "periodSeconds": 2, "failureThreshold": 300},
        "readinessProbe": spec.readiness_probe or {**probe, "periodSeconds": 5, "failureThreshold": 3},
        "livenessProbe": spec.liveness_probe or {**probe, "periodSeconds": 20, "failureThreshold": 3},
    }


def _mounts(instance: PocketIDInstance) -> list[JsonObject]:
    desired = instance.spec.volume
    data: JsonObject = {"name": "data", "mountPath": desired.path}
    if desired.sub_path:
        data["subPath"] = desired.sub_path
    found = [data, {"name": "tmp", "mountPath": "/tmp"}]  # noqa: S108 - a volume of the pod's own
    if instance.spec.tls is not None:
        found.append({"name": "tls", "mountPath": TLS_FOLDER, "readOnly": True})
    return [*found, *(desired.extra_volume_mounts or ())]


def _volumes(instance: PocketIDInstance) -> list[JsonObject]:
    desired = instance.spec.volume
    data: JsonObject = {"name": "data", "emptyDir": {}}
    if desired.enabled:
        claim = desired.existing_claim or name_of(instance, DATA)
        data = {"name": "data", "persistentVolumeClaim": {"claimName": claim}}
    found = [data, {"name": "tmp", "emptyDir": {}}]
    if instance.spec.tls is not None:
        secret = {"secretName": instance.spec.tls.secret_ref.name, "defaultMode": _READ_ONLY}
        found.append({"name": "tls", "secret": secret})
    return found
