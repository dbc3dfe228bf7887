"""The layout for Red Hat OpenStack Services on OpenShift: Secrets, and the fields of the OpenStackControlPlane."""

from collections.abc import Iterator, Sequence
from typing import Final

from moorage.cinder.ceph import CONFIG_DIR as CEPH_DIR
from moorage.cinder.export import CephFiles, VolumeBackend
from moorage.cinder.types.backend import DEFAULT_MOUNT_OPTIONS
from moorage.core.meta import JsonObject
from moorage.keystone.export import Identity
from moorage.openstack.offline import Skipped
from moorage.render.ini import render_ini

from . import conflicts, horizon_parts, identity_parts, volume_parts
from .current.deployment import Deployment
from .manifests import federation_objects, mount, secret, to_yaml, volume
from .model import Cloud, Conflict, File, Output, Step
from .reasons import Reason

_DOMAINS: Final = "moorage-keystone-domains"
_FEDERATION: Final = "moorage-keystone-federation"
_INCLUDE: Final = "moorage-keystone-include"
_CEPH: Final = "moorage-cinder-ceph"
_APPLY: Final = (
    "Apply it in the control plane's namespace. After a later change, restart the pods that mount its Secrets."
)
_MERGE: Final = "Merge into the OpenStackControlPlane by hand. As a patch, it would replace your snippets and mounts."


def layout(cloud: Cloud) -> Output:
    secrets: list[JsonObject] = []
    spec: JsonObject = {}

    if cloud.identity:
        if template := _keystone_template(cloud.identity, secrets):
            spec["keystone"] = {"template": template}
            yield Step("Check the release: Keystone's extraMounts need RHOSO 18.0 feature release 3 or later.")
        yield from conflicts.other_domain_folder(cloud.identity, cloud.current)
        yield from identity_parts.domain_requests(cloud.identity)
        yield from identity_parts.create_domains(cloud.identity, cloud.current)
        yield from identity_parts.identity_steps(cloud.identity, cloud.current)

    if cloud.logins:
        spec["horizon"] = {"template": {"customServiceConfig": horizon_parts.settings(cloud.logins)}}
        yield from horizon_parts.steps(cloud.logins)

    if cloud.volumes:
        yield from _refusals(cloud.volumes)
        spec["cinder"] = {"template": _cinder_template(cloud.volumes, secrets)}

    if secrets:
        yield File("secrets.yaml", to_yaml(_APPLY, *secrets), _APPLY, secret=True)
    if spec:
        yield File("add-to-control-plane.yaml", to_yaml(_MERGE, {"spec": spec}), _MERGE)

    yield from _shared_mounts({obj["metadata"]["name"] for obj in secrets}, cloud.current)
    yield from volume_parts.volume_steps(cloud.volumes, cloud.current)


def _keystone_template(identity: Identity, secrets: list[JsonObject]) -> JsonObject:
    """Return the fields of `spec.keystone.template`, and add the Secrets that they name."""
    settings: JsonObject = {}
    template: JsonObject = {}
    volumes = []
    mounts = []

    if files := identity_parts.domain_files(identity):
        settings |= identity_parts.DOMAIN_DRIVERS
        secrets.append(secret(_DOMAINS, files))
        volumes.append(volume(_DOMAINS))
        mounts.append(mount(_DOMAINS, identity_parts.DOMAINS_DIR))

    if identity.federation:
        settings |= identity.federation.settings
        web_secret, web_volume, web_mount = federation_objects(_FEDERATION, identity.federation)
        # The operator renders `customConfigSecret` as a Go template, so it gets no text from the manifests.
        secrets += [web_secret, secret(_INCLUDE, {"moorage.conf": f"{identity_parts.INCLUDE}\n".encode()})]
        volumes.append(web_volume)
        mounts.append(web_mount)
        template["httpdCustomization"] = {"customConfigSecret": _INCLUDE}

    if not settings:
        return {}
    extra = {"propagation": ["Keystone"], "volumes": volumes, "mounts": mounts}
    return {"customServiceConfig": render_ini(settings), "extraMounts": _extra_mounts(extra), **template}


def _cinder_template(backends: Sequence[VolumeBackend], secrets: list[JsonObject]) -> JsonObject:
    """Return the fields of `spec.cinder.template`, and add the Secrets that they name."""
    services = {
        backend.name: {
            "networkAttachments": ["storage"],
            "customServiceConfig": render_ini({backend.name: _options(backend)}),
        }
        for backend in backends
    }
    template: JsonObject = {"cinderVolumes": services}
    if files := {name: content for backend in backends for name, content in volume_parts.ceph_files(backend).items()}:
        secrets.append(secret(_CEPH, files))
        pods = [backend.name for backend in backends if isinstance(backend.storage, CephFiles)]
        extra = {
            "propagation": [*pods, "CinderBackup"],
            "extraVolType": "Ceph",
            "volumes": [volume(_CEPH)],
            "mounts": [mount(_CEPH, CEPH_DIR)],
        }
        template["extraMounts"] = _extra_mounts(extra)
    return template


def _options(backend: VolumeBackend) -> dict[str, str]:
    options = volume_parts.container_options(backend)
    if isinstance(backend.storage, CephFiles):
        return options
    del options["nfs_mount_options"]
    return options | volume_parts.NAS_INSECURE


def _refusals(backends: Sequence[VolumeBackend]) -> Iterator[Skipped]:
    for backend in backends:
        if "." in backend.name:
            yield backend.refusal("metadata.name: becomes part of a pod's host name in RHOSO; remove the dots")
        if not isinstance(backend.storage, CephFiles) and backend.storage.mount_options != DEFAULT_MOUNT_OPTIONS:
            yield backend.refusal("spec.nfs.mountOptions: RHOSO supports only its own mount options; remove the field")
        for option, value in _options(backend).items():
            if "{{" in value:
                yield backend.refusal(volume_parts.field_of(option) + ": RHOSO may read {{ as a Go template; remove it")


def _extra_mounts(extra: JsonObject) -> list[JsonObject]:
    return [{"name": "moorage", "extraVol": [extra]}]


def _shared_mounts(secrets: set[str], current: Deployment) -> Output:
    for name, path in ((_DOMAINS, identity_parts.DOMAINS_DIR), (_CEPH, CEPH_DIR)):
        if name in secrets:
            fix = f"project the Secret {name} into that volume instead"
            yield from conflicts.mounts_in_use(current, {path}, fix)
            yield Step(f"If the control plane already mounts {path}, {fix}.")

    if _INCLUDE in secrets:
        fix = f"keep it and add the entry of {_INCLUDE} to that Secret"
        existing = current.variable("httpdCustomization").get("customConfigSecret")
        included = any(identity_parts.INCLUDE in source.text for source in current.apache)
        if existing.text() not in ("", _INCLUDE) and not included:
            yield Conflict(Reason.SETTING_INCOMPATIBLE, existing.place, f"the export replaces this field; {fix}")
        yield Step(f"If customConfigSecret is already set, {fix}.")
