"""Build the pod templates and Deployments of Cinder's services and Jobs.

No shell interprets text from a resource, and no argument contains a secret.
"""

from collections.abc import Sequence
from typing import Final

from moorage.cinder.types.service import PROFILE, Cinder
from moorage.core.expansion import literal
from moorage.core.meta import JsonObject
from moorage.openstack.database.connection import connection_env
from moorage.openstack.profile import ServiceInstance
from moorage.openstack.types import Deployment, Resources
from moorage.openstack.workloads import manifests, pods
from moorage.openstack.workloads.pods import TMP, Volume

from .baseline import ANNOTATION, Baseline

CONFIG_FILE: Final = f"{PROFILE.config_dir}cinder.conf"
SCRIPTS_DIR: Final = "/opt/moorage"
BROKER_CA_DIR: Final = "/etc/cinder/broker-ca"
TRANSPORT_SECRET: Final = "transport"  # noqa: S105 - a name suffix
AUTHTOKEN_SECRET: Final = "authtoken"  # noqa: S105 - a name suffix
RECREATE: Final = {"type": "Recreate"}
POD_IP: Final = {"name": "POD_IP", "valueFrom": {"fieldRef": {"fieldPath": "status.podIP"}}}
MONITOR_PORT: Final = 8777
_STATE: Final = Volume("state", PROFILE.state_dir, {"emptyDir": {}}, read_only=False)
_RESOURCES: Final = Resources(requests={"cpu": "100m", "memory": "512Mi"}, limits={"cpu": "1", "memory": "1Gi"})
_DRAIN_SECONDS: Final = 60
"""Default grace period of the services that copy data."""


def instance_of(cinder: Cinder, baseline: Baseline) -> ServiceInstance:
    database = cinder.spec.database.model_copy(update={"tls": baseline.database_tls})
    return ServiceInstance(PROFILE, cinder.ref, baseline.image, database, cinder.spec.jobs)


def with_defaults(declared: Deployment | None, *, copies_data: bool = False) -> Deployment:
    settings = declared or Deployment()
    grace = settings.termination_grace_period_seconds or (_DRAIN_SECONDS if copies_data else None)
    return settings.model_copy(
        update={"resources": settings.resources or _RESOURCES, "termination_grace_period_seconds": grace}
    )


def scripts_volume(config_map: str) -> Volume:
    return Volume("scripts", SCRIPTS_DIR, {"configMap": {"name": config_map, "defaultMode": 0o555}})


def volumes(baseline: Baseline) -> list[Volume]:
    found = [pods.config_volume(PROFILE, baseline.config), scripts_volume(baseline.scripts), _STATE, TMP]
    if baseline.broker_ca:
        files = {"ca.crt": baseline.broker_ca_key or "ca.crt"}
        found.append(pods.secret_volume("broker-ca", BROKER_CA_DIR, baseline.broker_ca, files))
    return found


def secret_env(name: str, secret: str, key: str) -> JsonObject:
    return {"name": name, "valueFrom": {"secretKeyRef": {"name": secret, "key": key}}}


def credentials_env(instance: ServiceInstance) -> list[JsonObject]:
    """The broker URL and the service user's password, which oslo.config reads from the environment."""
    authtoken = f"{instance.name}-{AUTHTOKEN_SECRET}"
    return [
        secret_env("OS_DEFAULT__TRANSPORT_URL", f"{instance.name}-{TRANSPORT_SECRET}", "transport_url"),
        secret_env("OS_KEYSTONE_AUTHTOKEN__PASSWORD", authtoken, "escaped-password"),
        secret_env("OS_SERVICE_USER__PASSWORD", authtoken, "escaped-password"),
    ]


def script(name: str, *arguments: str) -> list[str]:
    return ["python3", f"{SCRIPTS_DIR}/{name}", *map(literal, arguments)]


def rpc_container(
    instance: ServiceInstance, baseline: Baseline, settings: Deployment, binary: str, config_files: Sequence[str] = ()
) -> JsonObject:
    """Build the container of a service that is reached through the broker.

    Files are named one by one, because oslo.privsep passes only the last `--config-dir` to its helper process.
    """
    ports = sorted({address.rpartition(":")[2] for address in baseline.brokers})
    connected = {"exec": {"command": script("broker_probe.py", *ports)}, "timeoutSeconds": 10}
    return {
        "name": binary,
        "command": [binary, *(word for path in (CONFIG_FILE, *config_files) for word in ("--config-file", path))],
        "env": [connection_env(instance), *credentials_env(instance)],
        "resources": pods.resources(settings),
        "readinessProbe": {**connected, "periodSeconds": 5, "successThreshold": 2},
    }


def service_template(
    instance: ServiceInstance,
    baseline: Baseline,
    settings: Deployment,
    component: str,
    container: JsonObject,
    extra_volumes: Sequence[Volume] = (),
) -> JsonObject:
    mounted = [*volumes(baseline), *extra_volumes]
    template = pods.deployment_template(instance, settings, container, mounted, connection="", component=component)
    digests = {f"cinder.c5c3.io/{name}-hash": digest for name, digest in baseline.digests.items()}
    template["metadata"]["annotations"] = {**digests, "cinder.c5c3.io/installed-release": baseline.release}
    return template


def add_check(template: JsonObject, name: str, command: list[str]) -> None:
    """Run a check with the service's settings before it starts. The last line of a failed one appears in the status."""
    service = template["spec"]["containers"][0]
    shared = ("image", "imagePullPolicy", "env", "resources", "securityContext", "terminationMessagePolicy")
    check = {"name": name, "command": command, "volumeMounts": list(service["volumeMounts"])}
    template["spec"]["initContainers"].append(
        {**{field: service[field] for field in shared if field in service}, **check}
    )


def mount_sudo(template: JsonObject) -> None:
    """Replace sudo, which the drivers call although the pod has no privileges to gain."""
    mount = {"name": "scripts", "mountPath": "/usr/local/sbin/sudo", "subPath": "sudo", "readOnly": True}
    template["spec"]["containers"][0]["volumeMounts"].append(mount)


def deployment(
    instance: ServiceInstance,
    baseline: Baseline,
    template: JsonObject,
    component: str,
    replicas: int = 1,
    strategy: JsonObject | None = RECREATE,
) -> JsonObject:
    manifest = manifests.deployment(instance, template, replicas, strategy, component=component)
    manifest["metadata"]["annotations"] = {ANNOTATION: baseline.annotation}
    return manifest


def manage_template(cinder: Cinder, baseline: Baseline, argv: Sequence[str]) -> JsonObject:
    """Build the template of a Job that runs `cinder-manage`."""
    settings = with_defaults(cinder.spec.scheduler.deployment)
    return pods.manage_template(instance_of(cinder, baseline), settings, volumes(baseline), argv)
