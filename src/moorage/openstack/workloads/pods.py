"""Build hardened pod templates that run unchanged on Kubernetes and in one-machine mode."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Final

from moorage.core.digest import content_hash
from moorage.core.expansion import literal
from moorage.core.meta import JsonObject
from moorage.openstack.database.connection import CHECK_COMMAND, TLS_CHECK_COMMAND, connection_env
from moorage.openstack.database.tls import tls_directory, tls_volume_source
from moorage.openstack.profile import ServiceInstance, ServiceProfile
from moorage.openstack.types import Deployment, Image, Jobs, Uwsgi

from . import placement, uwsgi

API: Final = "api"
"""Component label of the API pods."""
PORT_NAME: Final = "public"
"""Services select the port by name, so its number can change during a rollout."""
SECURITY_CONTEXT: Final = {
    "allowPrivilegeEscalation": False,
    "readOnlyRootFilesystem": True,
    "capabilities": {"drop": ["ALL"]},
}
SECRET_MODE: Final = 0o400
_DEFAULT_RESOURCES: Final = {
    "requests": {"cpu": "100m", "memory": "256Mi"},
    "limits": {"cpu": "500m", "memory": "512Mi"},
}


@dataclass(frozen=True, slots=True)
class Volume:
    """A pod volume and its mount path in the main container."""

    name: str
    path: str
    source: JsonObject
    read_only: bool = True

    @property
    def mount(self) -> JsonObject:
        return {"name": self.name, "mountPath": self.path, **({"readOnly": True} if self.read_only else {})}


TMP: Final = Volume("tmp", "/tmp", {"emptyDir": {}}, read_only=False)  # noqa: S108 - private to the pod


def config_volume(profile: ServiceProfile, config_map: str) -> Volume:
    return Volume("config", profile.config_dir, {"configMap": {"name": config_map}})


def secret_volume(name: str, path: str, secret: str, files: Mapping[str, str] | None = None) -> Volume:
    """Mount a Secret. `files` maps file names to data keys; by default, each key is a file."""
    items = [{"key": key, "path": file} for file, key in sorted((files or {}).items())]
    source = {"secretName": secret, "defaultMode": SECRET_MODE, **({"items": items} if items else {})}
    return Volume(name, path, {"secret": source})


def database_tls_volumes(instance: ServiceInstance) -> list[Volume]:
    source = tls_volume_source(instance.database)
    return [Volume("db-tls", tls_directory(instance), source)] if source else []


def api_container(
    instance: ServiceInstance, settings: Deployment, server: Uwsgi, env: Sequence[JsonObject] = ()
) -> JsonObject:
    """Build the uWSGI container for `deployment_template`."""
    profile = instance.profile
    health = {"path": profile.health_path, "port": profile.port}
    return {
        "name": profile.name,
        "command": uwsgi.command(profile, server, settings),
        "env": [
            {"name": "POD_IP", "valueFrom": {"fieldRef": {"fieldPath": "status.podIP"}}},
            connection_env(instance),
            *env,
        ],
        "ports": [{"name": PORT_NAME, "containerPort": profile.port, "protocol": "TCP"}],
        "resources": resources(settings),
        # uWSGI accepts connections before the application has loaded, so a TCP probe is not enough.
        "startupProbe": {"httpGet": health, "periodSeconds": 2, "timeoutSeconds": 8, "failureThreshold": 150},
        "readinessProbe": {"httpGet": health, "periodSeconds": 5, "timeoutSeconds": 8, "failureThreshold": 3},
        "livenessProbe": {"tcpSocket": {"port": profile.port}, "initialDelaySeconds": 15, "periodSeconds": 20},
        "lifecycle": {"preStop": {"exec": {"command": uwsgi.drain_hook(settings, profile.port)}}},
    }


def deployment_template(
    instance: ServiceInstance,
    settings: Deployment,
    container: JsonObject,
    volumes: Sequence[Volume],
    *,
    connection: str,
    component: str = API,
) -> JsonObject:
    """Build the template of a long-running component. A new database `connection` URL restarts its pods."""
    pod = {**_pod_spec(instance, settings, container, volumes), "terminationGracePeriodSeconds": settings.grace}
    pod = placement.with_spread(pod, instance, settings)

    metadata = {
        "labels": {**instance.labels, **instance.selector(component)},
        "annotations": connection_annotation(instance, connection),
    }
    return {"metadata": metadata, "spec": pod}


def connection_annotation(instance: ServiceInstance, connection: str) -> dict[str, str]:
    """Identify the database URL with which a long-running pod was created."""
    return {f"{instance.profile.name}.c5c3.io/db-connection-hash": content_hash({"connection": connection.encode()})}


def manage_template(
    instance: ServiceInstance,
    settings: Deployment,
    volumes: Sequence[Volume],
    argv: Sequence[str],
    env: Sequence[JsonObject] = (),
    *,
    program: Sequence[str] | None = None,
) -> JsonObject:
    """Build the template of a Job that runs the service's management command."""
    profile = instance.profile
    settings = _job_settings(instance.jobs, settings)
    container = {
        "name": profile.manage_command,
        "command": manage_argv(profile, argv, program),
        "env": [connection_env(instance), *env],
        "resources": resources(settings),
    }
    pod = {**_pod_spec(instance, settings, container, volumes), "restartPolicy": "Never"}
    return with_pull_policy({"metadata": {"labels": instance.labels}, "spec": pod}, instance.image)


def manage_argv(profile: ServiceProfile, args: Sequence[str], program: Sequence[str] | None = None) -> list[str]:
    """Build the command line of the service's management command, or of `program` in its place."""
    return [*(program or [profile.manage_command]), f"--config-dir={profile.config_dir}", *map(literal, args)]


def with_pull_policy(template: JsonObject, image: Image | None) -> JsonObject:
    """Return the template with the image's pull policy, if it has one, on each container that runs it."""
    if image is None or image.pull_policy is None:
        return template
    pod = template["spec"]
    policy = {"imagePullPolicy": image.pull_policy}
    containers = {
        group: [{**item, **policy} if item["image"] == image.reference else item for item in pod[group]]
        for group in ("initContainers", "containers")
        if group in pod
    }
    return {**template, "spec": {**pod, **containers}}


def _job_settings(jobs: Jobs | None, inherited: Deployment) -> Deployment:
    """Merge the declared Job settings over those that Jobs inherit from the Deployment.

    Anti-affinity is not inherited: it is meant to spread replicas, and could leave no node for a Job.
    """
    affinity = inherited.affinity and inherited.affinity.model_copy(update={"pod_anti_affinity": None})
    declared = {name: value for name, value in jobs or () if value is not None}
    return inherited.model_copy(update={"affinity": affinity, **declared})


def resources(settings: Deployment) -> JsonObject:
    return settings.resources.to_wire() if settings.resources is not None else _DEFAULT_RESOURCES


def _pod_spec(
    instance: ServiceInstance, settings: Deployment, container: JsonObject, volumes: Sequence[Volume]
) -> JsonObject:
    uid = instance.profile.uid
    embedded = instance.database.embedded is not None
    pod: JsonObject = {
        "automountServiceAccountToken": False,
        "enableServiceLinks": False,
        "securityContext": {
            "runAsNonRoot": True,
            "runAsUser": uid,
            "runAsGroup": uid,
            "fsGroup": uid,
            "seccompProfile": {"type": "RuntimeDefault"},
        },
        **placement.node_fields(instance, settings),
    }
    if embedded:
        claim = {"persistentVolumeClaim": {"claimName": f"{instance.name}-data"}}
        volumes = [*volumes, Volume("state", instance.profile.state_dir, claim, read_only=False)]
    volumes = [*volumes, *database_tls_volumes(instance)]
    pod["volumes"] = [{"name": volume.name, **volume.source} for volume in volumes]
    if not embedded:
        pod["initContainers"] = [_database_check(instance, settings)]
    defaults = {
        "image": instance.image.reference,
        "volumeMounts": [volume.mount for volume in volumes],
        "securityContext": SECURITY_CONTEXT,
        "terminationMessagePolicy": "FallbackToLogsOnError",
    }
    return {**pod, "containers": [{**defaults, **container}]}


def _database_check(instance: ServiceInstance, settings: Deployment) -> JsonObject:
    mounts = [volume.mount for volume in database_tls_volumes(instance)]
    return {
        **({"volumeMounts": mounts} if mounts else {}),
        "name": "database",
        "image": instance.image.reference,
        "command": list(TLS_CHECK_COMMAND if instance.database.active_tls else CHECK_COMMAND),
        "env": [connection_env(instance)],
        "resources": resources(settings),
        "securityContext": SECURITY_CONTEXT,
        "terminationMessagePolicy": "FallbackToLogsOnError",
    }
