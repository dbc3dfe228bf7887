"""Add the federation sidecar to the API pod template.

uWSGI moves to a Unix socket, so clients can reach it only through the sidecar.
"""

from dataclasses import dataclass
from typing import Final

from moorage.core.meta import JsonObject
from moorage.keystone.backend_settings.federation.sidecar import FOLDER
from moorage.keystone.delivery.apache.proxy import SOCKET
from moorage.keystone.delivery.assembly.federation import MELLON_VOLUME, Mount
from moorage.keystone.types.service import PROFILE, Keystone
from moorage.openstack.workloads import uwsgi
from moorage.openstack.workloads.listening import listening
from moorage.openstack.workloads.pods import PORT_NAME, SECURITY_CONTEXT, with_pull_policy

from . import draining

PORT: Final = 5050
NAME: Final = "federation-proxy"
BASE: Final = f"{FOLDER}/httpd-base.conf"
SAML: Final = "saml"
"""Component label of the pod that handles SAML when there are several replicas (ADR 0012)."""
_RESOURCES: Final = {"requests": {"cpu": "25m", "memory": "64Mi"}, "limits": {"cpu": "1", "memory": "256Mi"}}


@dataclass(frozen=True, slots=True)
class Sidecar:
    """The sidecar's image and files.

    Args:
        secret: name of the Secret that contains the files.
        forwards_saml: the Deployment `<keystone>-saml` handles SAML for the API pods.
    """

    image: str
    secret: str
    mounts: tuple[Mount, ...]
    forwards_saml: bool = False

    @property
    def saml(self) -> bool:
        return any(mount.volume == MELLON_VOLUME for mount in self.mounts)


def proxy_of(deployment: JsonObject | None) -> JsonObject | None:
    """Return the sidecar container of a live Deployment."""
    pods_spec = ((deployment or {}).get("spec") or {}).get("template", {}).get("spec") or {}
    return next((item for item in pods_spec.get("containers") or () if item["name"] == NAME), None)


def image_of(deployment: JsonObject | None) -> str:
    """Return the sidecar image of a live Deployment, or ""."""
    proxy = proxy_of(deployment)
    return proxy["image"] if proxy else ""


def federated(keystone: Keystone, plain: JsonObject, sidecar: Sidecar, *, component: str = "api") -> JsonObject:
    """Return the template with the sidecar added. `component` selects the API or SAML Deployment."""
    pod = plain["spec"]
    api, *others = pod["containers"]
    serves_saml = sidecar.saml and (component == SAML or not sidecar.forwards_saml)
    containers = [_on_socket(keystone, api), *others, _proxy(keystone, sidecar, serves_saml=serves_saml)]
    labels = {**plain["metadata"]["labels"], "app.kubernetes.io/component": component}
    template = {
        "metadata": {**plain["metadata"], "labels": labels},
        "spec": {**pod, "containers": containers, "volumes": [*pod["volumes"], *_volumes(sidecar)]},
    }
    return with_pull_policy(template, keystone.spec.federation.proxy_image if keystone.spec.federation else None)


def _on_socket(keystone: Keystone, api: JsonObject) -> JsonObject:
    """Move Keystone to the socket. The sidecar's readiness probe covers both containers."""
    plain = {name: value for name, value in api.items() if name not in ("ports", "readinessProbe")}
    return {
        **plain,
        "command": uwsgi.command(PROFILE, keystone.spec.uwsgi, keystone.spec.pods, socket=SOCKET),
        "volumeMounts": [*api["volumeMounts"], _RUN],
        "startupProbe": {**_exec(_HTTP_PROBE), "periodSeconds": 2, "timeoutSeconds": 8, "failureThreshold": 150},
        "livenessProbe": {**_exec(_CONNECT_PROBE), "initialDelaySeconds": 15, "periodSeconds": 20, "timeoutSeconds": 8},
        "lifecycle": {"preStop": {"exec": {"command": draining.uwsgi_hook(keystone.spec, PORT)}}},
    }


_RUN: Final = {"name": "run", "mountPath": draining.SHARED}
_CONNECT_PROBE: Final = f"""\
import socket
link = socket.socket(socket.AF_UNIX)
link.settimeout(7)
try:
    link.connect("{SOCKET}")
except OSError as error:
    raise SystemExit(f"{SOCKET}: {{error.strerror or error}}")
"""
_HTTP_PROBE: Final = (
    _CONNECT_PROBE
    + """\
try:
    link.sendall(b"GET /v3 HTTP/1.0\\r\\nHost: localhost\\r\\n\\r\\n")
    said = link.makefile("rb").readline().decode(errors="replace").strip()
except OSError as error:
    raise SystemExit(f"no answer to GET /v3: {error.strerror or error}")
if " 200 " not in said:
    raise SystemExit(f"GET /v3: {said or 'the connection was closed'}")
"""
)


def _exec(script: str) -> JsonObject:
    return {"exec": {"command": ["python3", "-I", "-S", "-c", script]}}


def _proxy(keystone: Keystone, sidecar: Sidecar, *, serves_saml: bool) -> JsonObject:
    resources = keystone.spec.federation.proxy_resources if keystone.spec.federation else None
    mounts = [
        *(
            _mount(volume, part)
            for volume, part in sorted({(m.volume, m.path.partition("/")[0]) for m in sidecar.mounts})
        ),
        {"name": "federation-proxy-tmp", "mountPath": "/tmp"},  # noqa: S108 - private to the pod
        _RUN,
    ]
    return {
        "name": NAME,
        "image": sidecar.image,
        "command": listening(["apache2", "-DFOREGROUND", "-f", BASE, *(["-D", "SAML_HERE"] if serves_saml else [])]),
        "env": [{"name": "POD_IP", "valueFrom": {"fieldRef": {"fieldPath": "status.podIP"}}}],
        # Pods without a sidecar use the same port name, so the Service matches both during a rollout.
        "ports": [{"name": PORT_NAME, "containerPort": PORT, "protocol": "TCP"}],
        "resources": _RESOURCES if resources is None else resources.to_wire(),
        # Detects Keystone's first response sooner than the readiness probe's five-second period.
        "startupProbe": {
            "httpGet": {"path": "/v3", "port": PORT},
            "periodSeconds": 2,
            "timeoutSeconds": 8,
            "failureThreshold": 150,
        },
        "readinessProbe": {
            "httpGet": {"path": "/v3", "port": PORT},
            "periodSeconds": 5,
            "timeoutSeconds": 8,
            "failureThreshold": 3,
        },
        "livenessProbe": {"tcpSocket": {"port": PORT}, "initialDelaySeconds": 15, "periodSeconds": 20},
        "lifecycle": {"preStop": {"exec": {"command": draining.proxy_hook(keystone.spec)}}},
        "volumeMounts": mounts,
        "securityContext": SECURITY_CONTEXT,
        "terminationMessagePolicy": "FallbackToLogsOnError",
    }


def _mount(volume: str, part: str) -> JsonObject:
    """Use subPath, so that Apache sees regular files instead of a Secret volume's symlinks."""
    return {"name": volume, "mountPath": f"{FOLDER}/{part}", "subPath": part, "readOnly": True}


def _volumes(sidecar: Sidecar) -> list[JsonObject]:
    names = sorted({mount.volume for mount in sidecar.mounts})
    return [
        *(_volume(name, sidecar) for name in names),
        {"name": "federation-proxy-tmp", "emptyDir": {}},
        {"name": "run", "emptyDir": {}},
    ]


def _volume(name: str, sidecar: Sidecar) -> JsonObject:
    items = sorted((mount.key, mount.path) for mount in sidecar.mounts if mount.volume == name)
    paths = [{"key": key, "path": path} for key, path in items]
    return {"name": name, "secret": {"secretName": sidecar.secret, "defaultMode": 0o400, "items": paths}}
