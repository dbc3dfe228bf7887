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
from moorage.pocketid.types.instance import KEY_HASH, PORT, SETTINGS_HASH, PocketIDInstance, Spec
from moorage.pocketid.types.instance_deployment import Volume

from . import merging, security, version_3
from .children import CACHE, DATA, labels, name_of, selector
from .environment import CERTIFICATE_FILE, TLS_FOLDER, env, listen_variables
from .images import is_version_2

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
    """Render the template for the version in `spec.image`. Merging `podTemplate` may raise `TemplateError`."""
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
    with suppress(AttributeError, KeyError, TypeError):  # podTemplate has no schema; the API server names the fault
        _complete(spec, server_container(result), image)

    meta = result.get("metadata") or {}
    chosen = {**(meta.get("labels") or {}), **selector(name)}
    noted = {**(meta.get("annotations") or {}), **_hashes(keys), _LISTEN_ENV: ",".join(listen_variables(spec))}
    return {**result, "metadata": {**meta, "labels": chosen, "annotations": noted}}


def _complete(spec: Spec, container: JsonObject, image: str) -> None:
    """Set the fields of the server's container that depend on what `podTemplate` has merged into it."""
    container["image"] = image
    if spec.resources is None:
        container.setdefault("resources", _RESOURCES)  # a default limit could be lower than a merged request
    if not is_version_2(spec.image):
        container["env"] = _version_3_env(container)


def _version_3_env(container: JsonObject) -> list[JsonObject]:
    """Translate the final variables, so that those of `spec.env` and `podTemplate` keep their meaning too."""
    values = _values(container)
    found = {item["name"]: item for item in container["env"]}

    for item in container["env"]:
        name = version_3.renamed(item["name"])
        found.setdefault(name, {**item, "name": name})
    for name, value in version_3.implied_variables(values, is_complete=not container.get("envFrom")):
        found.setdefault(name, {"name": name, "value": value})

    database = found.get(version_3.DATABASE, {})
    if database.get("value"):
        found[version_3.DATABASE] = {**database, "value": version_3.sqlite_folder(database["value"])}
    return list(found.values())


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


def written_image(spec: Spec) -> str | None:
    """Return the image that the manifest names. One in `podTemplate` takes priority."""
    with suppress(AttributeError, KeyError, TypeError):  # podTemplate has no schema
        for container in (spec.pod_template or {})["spec"]["containers"]:
            if container.get("name") == CONTAINER and isinstance(container.get("image"), str):
                return str(container["image"])
    return spec.image


def desired_env(instance: PocketIDInstance, *, partial: bool = False, implied: bool = True) -> dict[str, str]:
    """Return the non-secret variables that the server would get, or nothing if they cannot be determined.

    With `partial`, return them even though `envFrom` may add more. Without `implied`, leave out those that are only
    added for version 3.
    """
    if not all(isinstance(item.get("name"), str) for item in instance.spec.env or ()):
        return {}
    base = {"spec": {"containers": [{"name": CONTAINER, "env": env(instance, ())}]}}
    try:
        container = server_container(merging.merged(base, instance.spec.pod_template, merging.POD_TEMPLATE))
        if implied and not is_version_2(instance.spec.image):
            container = {**container, "env": _version_3_env(container)}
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

    The default allows ten minutes for startup, which may migrate a large database. Version 3 answers at /livez during
    a migration, so it may take longer.
    """
    spec = instance.spec
    lookup = {"port": PUBLIC, **({"scheme": "HTTPS"} if spec.tls is not None else {})}
    ready = {"httpGet": {"path": "/healthz", **lookup}, "timeoutSeconds": 5}
    alive = ready if is_version_2(spec.image) else {**ready, "httpGet": {"path": "/livez", **lookup}}
    return {
        "startupProbe": spec.startup_probe or {**alive, "periodSeconds": 2, "failureThreshold": 300},
        "readinessProbe": spec.readiness_probe or {**ready, "periodSeconds": 5, "failureThreshold": 3},
        "livenessProbe": spec.liveness_probe or {**alive, "periodSeconds": 20, "failureThreshold": 3},
    }


def storage_volumes(spec: Spec) -> dict[str, Volume]:
    """The volumes that may have a claim, by the suffix of its name. Only version 3 has a cache."""
    return {DATA: spec.volume} if is_version_2(spec.image) else {DATA: spec.volume, CACHE: spec.cache}


def _mounts(instance: PocketIDInstance) -> list[JsonObject]:
    found: list[JsonObject] = []
    for suffix, volume in storage_volumes(instance.spec).items():
        below = {"subPath": volume.sub_path} if volume.sub_path else {}
        found.append({"name": suffix.removeprefix("-"), "mountPath": volume.path, **below})

    found.append({"name": "tmp", "mountPath": "/tmp"})  # noqa: S108 - a volume of the pod's own
    if instance.spec.tls is not None:
        found.append({"name": "tls", "mountPath": TLS_FOLDER, "readOnly": True})
    return [*found, *(instance.spec.volume.extra_volume_mounts or ())]


def _volumes(instance: PocketIDInstance) -> list[JsonObject]:
    found: list[JsonObject] = []
    for suffix, volume in storage_volumes(instance.spec).items():
        claim = {"claimName": volume.existing_claim or name_of(instance, suffix)}
        source = {"persistentVolumeClaim": claim} if volume.enabled else {"emptyDir": {}}
        found.append({"name": suffix.removeprefix("-"), **source})

    found.append({"name": "tmp", "emptyDir": {}})
    if instance.spec.tls is not None:
        secret = {"secretName": instance.spec.tls.secret_ref.name, "defaultMode": _READ_ONLY}
        found.append({"name": "tls", "secret": secret})
    return found
